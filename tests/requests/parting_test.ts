// For which clients a planned stop waits. tests/peer/planned_stop_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { decodeTxn } from "../../lib/codec/txn/txn.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { it } from "../support/fakes/story.ts";
import { createBody } from "../support/safety/hazards.ts";

const create = (client) => client.ask(OpCode.create, (out) => out.raw(createBody("/a")));
const sync = (client) => client.ask(OpCode.sync, (out) => out.ustring("/"));

/** One turn of the stop. True when it waits for nobody. */
function turn(learner, parting) {
  const isOver = parting.closeAnswered();
  learner.server.flushTurn();
  return isOver;
}

describe("a planned stop", () => {
  it("answers a client whose session is being created", () => {
    const learner = new FakeLearner();
    const client = learner.dial();
    client.connect(10_000);
    const parting = learner.server.part();
    assert.deepEqual([turn(learner, parting), client.isClosed], [false, false]);
    learner.hear();
    learner.deliver();
    assert.deepEqual([turn(learner, parting), client.isClosed, client.welcome()], [
      true,
      true,
      true,
    ]);
  });

  it("answers a client whose session the leader is asked about", () => {
    const learner = new FakeLearner();
    const { sessionId } = learner.leader.connect();
    learner.deliver();
    const client = learner.dial();
    client.connect(10_000, { id: sessionId });
    const parting = learner.server.part();
    assert.deepEqual([turn(learner, parting), client.isClosed], [false, false]);
    learner.hear();
    assert.deepEqual([turn(learner, parting), client.welcome()], [true, true]);
    assert.equal(client.sessionId, sessionId);
  });

  for (const [what, ask, writes] of [["write", create, 1], ["sync", sync, 0]]) {
    it(`answers an open ${what}, and closes an idle client at once`, () => {
      const learner = new FakeLearner();
      const [client, idle] = [learner.connect(), learner.connect()];
      ask(client);
      const parting = learner.server.part();
      assert.deepEqual([turn(learner, parting), client.isClosed, idle.isClosed], [
        false,
        false,
        true,
      ]);
      assert.equal(parting.unansweredWrites, writes);
      learner.hear();
      learner.deliver();
      assert.deepEqual([turn(learner, parting), client.isClosed], [true, true]);
      assert.deepEqual([client.replies().length, parting.unansweredWrites], [1, 0]);
    });
  }

  it("passes on no request that comes after it has begun", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    const parting = learner.server.part();
    create(client);
    assert.deepEqual([learner.sent, turn(learner, parting)], [[], true]);
  });

  it("does not wait for the write of a client that has gone", () => {
    const learner = new FakeLearner();
    const [before, after] = [learner.connect(), learner.connect()];
    for (const client of [before, after]) create(client);
    before.close();
    const parting = learner.server.part();
    after.close();
    assert.deepEqual([turn(learner, parting), parting.unansweredWrites], [true, 1]);
  });

  it("waits for a reply that a hold withholds, until the hold drops it", () => {
    const learner = new FakeLearner();
    create(learner.connect());
    learner.hear();
    learner.server.hold(learner.mono, 5000);
    learner.server.committed(decodeTxn(learner.leader.log.at(-1).bytes.slice()));
    const parting = learner.server.part();
    assert.deepEqual([parting.closeAnswered(), parting.unansweredWrites], [false, 1]);
    learner.server.abandon("timeout");
    assert.deepEqual([parting.closeAnswered(), parting.unansweredWrites], [true, 1]);
  });

  it("does not wait for an event that a hold withholds", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    client.read(OpCode.exists, "/a", true);
    learner.server.hold(learner.mono, 5000);
    const other = learner.leader.connect();
    other.create("/a");
    for (const { bytes } of learner.leader.log.slice(-2)) {
      learner.server.committed(decodeTxn(bytes.slice()));
    }
    assert.notEqual(client.conn.out, null);
    assert.deepEqual([learner.server.part().closeAnswered(), client.isClosed], [true, true]);
  });

  it("counts as slow only the clients that are still there and have bytes queued", () => {
    const learner = new FakeLearner();
    const [slow, gone] = [learner.connect(), learner.connect(), learner.connect()];
    const parting = learner.server.part();
    slow.queued = gone.queued = 1;
    gone.close();
    assert.equal(parting.slowReaders, 1);
  });
});
