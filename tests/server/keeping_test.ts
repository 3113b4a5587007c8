// Rare states of a connection at the end of a role. tests/peer/keeping_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { expiryRequest, LOCAL } from "../../lib/server/request.ts";
import { OpCode } from "../../lib/txn/opcodes.ts";
import { decodeTxn } from "../../lib/txn/txn.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";

const create = (client, op = OpCode.create) => client.raw(frameOf(7, op, createBody("/a")));

/** Ends the role, and begins one in the next epoch. Returns the reasons for closed connections. */
function changeRole(home, { meanwhile = () => {}, ...leader } = {}) {
  const { server } = home;
  const forwarded = [];
  const submit = (request) => forwarded.push(request);
  server.hold(home.mono, 5000);
  meanwhile();
  home.mono += 10;
  assert.equal(server.changeRole(1n, { role: "follower", submit, ...leader }, null), null);
  const { closed } = server.release();
  server.flushTurn();
  return { closed: [...closed.keys()], forwarded: forwarded.map(({ op }) => op) };
}

describe("a connection at the end of a role", () => {
  it("is closed if a leader of 3.4 could not read its write", () => {
    for (const [op, closed] of [[OpCode.create, []], [OpCode.create2, ["unsafe_request"]]]) {
      const learner = new FakeLearner();
      create(learner.connect(), op);
      const forwarded = closed.length === 0 ? [op] : [];
      assert.deepEqual(changeRole(learner, { isLeaderBefore35: true }), { closed, forwarded });
      assert.equal(learner.server.inspection.outstanding, forwarded.length);
    }
  });

  it("is closed while its handshake is open", () => {
    const learner = new FakeLearner();
    const client = learner.dial();
    client.connect(10_000);
    assert.deepEqual(changeRole(learner), { closed: ["handshake"], forwarded: [] });
    assert.deepEqual([client.isClosed, learner.server.inspection.outstanding], [true, 0]);
  });

  it("is closed while its local session becomes a global one", () => {
    const learner = new FakeLearner("follower", {}, true, true);
    const client = learner.connect();
    client.ask(OpCode.create, (out) => {
      out.raw(createBody("/a").subarray(0, -4));
      out.int(1);
    });
    assert.deepEqual(changeRole(learner), { closed: ["handshake"], forwarded: [] });
  });

  it("is closed if the leader was ending its session, and has dropped a request", () => {
    const leader = new FakeServer({ instant: false });
    const client = leader.connect();
    leader.server.backend.submit(expiryRequest([...leader.tree.sessions.keys()][0], LOCAL));
    create(client);
    assert.deepEqual(changeRole(leader), { closed: ["session_ended"], forwarded: [] });
  });

  it("is closed if the leader knew that its session had moved", () => {
    const leader = new FakeServer();
    leader.connect();
    leader.tracker.setOwner([...leader.tree.sessions.keys()][0], { name: "a learner" });
    assert.deepEqual(changeRole(leader).closed, ["session_moved"]);
  });

  it("is closed if its client has stopped sending", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    create(client);
    const meanwhile = () => learner.server.ended(client.conn);
    assert.deepEqual(changeRole(learner, { meanwhile }), {
      closed: ["client_left"],
      forwarded: [],
    });
  });

  it("is closed if its write has waited through an election before", () => {
    const learner = new FakeLearner();
    create(learner.connect());
    assert.deepEqual(changeRole(learner).forwarded, [OpCode.create]);
    assert.deepEqual(changeRole(learner), { closed: ["skipped_epoch"], forwarded: [] });
  });

  it("is closed without being counted if it has sent nothing", () => {
    const learner = new FakeLearner();
    const probe = learner.dial();
    assert.deepEqual([changeRole(learner).closed, probe.isClosed], [[], true]);
  });

  it("is closed if its client had stopped sending before", () => {
    const learner = new FakeLearner();
    learner.server.ended(learner.connect().conn);
    assert.deepEqual(changeRole(learner).closed, ["client_left"]);
  });

  it("is closed while its reconfig is open", () => {
    const learner = new FakeLearner();
    learner.connect().ask(OpCode.reconfig, (out) => {
      for (const servers of [null, "3", null]) out.ustring(servers);
      out.long(-1n);
    });
    assert.deepEqual(changeRole(learner), { closed: ["unsafe_request"], forwarded: [] });
  });

  it("is kept while its client closes the session", () => {
    const leader = new FakeServer({ instant: false });
    leader.connect().ask(OpCode.closeSession, () => {});
    assert.deepEqual(changeRole(leader), { closed: [], forwarded: [OpCode.closeSession] });
  });

  const ELSEWHERE = {
    session_moved: (leader, id) => {
      const moved = leader.dial();
      moved.connect(10_000, { id });
      create(moved);
    },
    session_ended: (leader, id) => leader.server.backend.submit(expiryRequest(id, LOCAL)),
  };
  for (const [reason, happen] of Object.entries(ELSEWHERE)) {
    it(`is closed if a txn of the change shows ${reason}`, () => {
      const learner = new FakeLearner();
      const [client, other] = [learner.connect(), learner.connect()];
      happen(learner.leader, client.sessionId);
      const meanwhile = () => learner.server.committed(decodeTxn(learner.leader.log.at(-1).bytes));
      assert.deepEqual(changeRole(learner, { meanwhile }).closed, [reason]);
      assert.deepEqual([client.isClosed, other.isClosed], [true, false]);
    });
  }

  it("waits a quarter of its timeout at most, from its oldest open request on", () => {
    const learner = new FakeLearner();
    const clients = [learner.connect(), learner.connect(), learner.connect()];
    const began = learner.mono;
    for (const client of [clients[1], clients[0]]) {
      create(client);
      learner.mono += 1000;
    }
    learner.server.hold(learner.mono, 5000);
    const closedAfter = (ms) => {
      learner.mono = began + ms;
      learner.server.tick();
      return clients.map(({ isClosed }) => Number(isClosed)).join("");
    };
    assert.deepEqual([2499, 2500, 3500, 4500].map(closedAfter), ["000", "010", "110", "111"]);
  });

  it("is closed if its time ends just before the next role serves", () => {
    const learner = new FakeLearner();
    create(learner.connect());
    const meanwhile = () => (learner.mono += 2495);
    assert.deepEqual(changeRole(learner, { meanwhile }), { closed: ["timeout"], forwarded: [] });
  });

  const PING = frameOf(-2, OpCode.ping, new Uint8Array());
  const WRITE = frameOf(7, OpCode.create, createBody("/a"));
  const UNREAD = [
    ["nothing", [], []],
    ["pings", [PING, PING], []],
    ["a write behind a ping", [PING, WRITE], ["unsafe_request"]],
    ["the beginning of a request", [PING.subarray(0, 6)], ["unsafe_request"]],
  ];
  for (const [what, frames, closed] of UNREAD) {
    const fate = closed.length === 0 ? "kept" : "closed";
    it(`is ${fate} by an observer of a follower if it has sent ${what} meanwhile`, () => {
      const learner = new FakeLearner("observer");
      const client = learner.connect();
      const meanwhile = () => frames.forEach((one) => learner.server.bytes(client.conn, one));
      assert.deepEqual(changeRole(learner, { meanwhile, sharesOwner: true }).closed, closed);
      assert.equal(client.take().length, closed.length === 0 ? 20 * frames.length : 0);
    });
  }

  it("gets no byte before the next role, and its reply then", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    create(client);
    learner.hear();
    const meanwhile = () => {
      learner.server.committed(decodeTxn(learner.leader.log.at(-1).bytes.slice()));
      learner.server.bytes(client.conn, frameOf(-2, OpCode.ping, new Uint8Array()));
      assert.equal(client.take().length, 0);
    };
    assert.deepEqual(changeRole(learner, { meanwhile }), { closed: [], forwarded: [] });
    assert.equal(client.take().length, 26 + 20);
  });
});
