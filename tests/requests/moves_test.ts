// Each decision about a session that moves, on one server (quorum.md 7.17).
// tests/system/peer/moves_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { Move } from "../../lib/server/requests/connection.ts";
import { Moves } from "../../lib/server/requests/moves.ts";
import { LOCAL, moveRequest } from "../../lib/server/requests/request.ts";
import { ErrorCode, MOVE_XID, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { decodeTxn, isMove } from "../../lib/codec/txn/txn.ts";
import { closePart, createPart, errorPart, openPart, txnOf } from "../support/data/tree_txns.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { endTurn, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";

const ELSEWHERE = { name: "another learner" };
const create = (client, xid) => client.ask(OpCode.create, (out) => out.raw(createBody("/a")), xid);
const exists = (client) =>
  client.ask(OpCode.exists, (out) => (out.ustring("/a"), out.boolean(false)));
const ping = (client) => client.raw(frameOf(-2, OpCode.ping, new Uint8Array()));
const errorsOf = (client) => client.replies().map(({ header }) => header.err);

/** A new connection of this session, whose handshake the leader has answered. */
function arrive(learner, id) {
  const client = learner.dial();
  client.connect(10_000, { id });
  learner.hear(1);
  assert.ok(client.welcome(), "the handshake is answered at once");
  return client;
}

/** Ends the role, and begins the next. Returns the reasons for closed connections. */
function elect(learner, next = {}) {
  const { server, backend } = learner;
  server.hold(learner.mono, 5000);
  learner.mono += 10;
  learner.sent.length = 0;
  server.changeRole(1n, Object.assign(backend, { forgetsMoves: false }, next), null);
  const { closed } = server.release();
  endTurn(learner);
  return [...closed.keys()];
}

describe("the first read after a reconnect waits for a write of the old connection", () => {
  it("at another member", () => {
    const learner = new FakeLearner();
    const old = learner.leader.connect();
    learner.deliver();
    create(old);
    const client = arrive(learner, old.sessionId);
    exists(client);
    assert.deepEqual(errorsOf(client), []);
    learner.hear();
    assert.deepEqual(errorsOf(client), [0]);
  });

  it("at a standalone server whose flush is under way", () => {
    const server = new FakeServer({ instant: false });
    const old = server.connect();
    create(old);
    const client = server.dial();
    client.connect(10_000, { id: old.sessionId });
    exists(client);
    assert.deepEqual([client.sessionId, errorsOf(client)], [old.sessionId, []]);
    server.flush();
    assert.deepEqual(errorsOf(client), [0]);
  });

  it("of a local session", () => {
    const learner = new FakeLearner("follower", {}, true);
    const old = learner.connect();
    create(old);
    const client = learner.dial();
    client.connect(10_000, { id: old.sessionId });
    exists(client);
    assert.deepEqual(errorsOf(client), []);
    learner.hear();
    learner.deliver();
    assert.equal(errorsOf(client).length, 1);
  });
});

describe("while a reconnect waits for the disk", () => {
  const xidsOf = (client) => client.replies().map(({ header }) => header.xid);
  const setWatches = (client) =>
    client.ask(
      OpCode.setWatches,
      (out) => (out.long(0n), [0, 0, 0].forEach((n) => out.int(n))),
      -8,
    );
  const SERVERS = {
    "a learner"() {
      const learner = new FakeLearner();
      const old = learner.leader.connect();
      learner.deliver();
      return [arrive(learner, old.sessionId), () => learner.hear()];
    },
    "a standalone server"() {
      const server = new FakeServer({ instant: false });
      const old = server.connect();
      create(old);
      const client = server.dial();
      client.connect(10_000, { id: old.sessionId });
      client.welcome();
      return [client, () => server.flush()];
    },
  };
  for (const [name, reconnect] of Object.entries(SERVERS)) {
    it(`${name} answers the client's watches and pings`, () => {
      const [client] = reconnect();
      for (const ask of [setWatches, ping, ping]) ask(client);
      assert.deepEqual(xidsOf(client), [-8, -2, -2]);
    });

    it(`${name} lets no ping pass a read`, () => {
      const [client, commit] = reconnect();
      exists(client);
      ping(client);
      assert.deepEqual(xidsOf(client), []);
      commit();
      assert.deepEqual(xidsOf(client), [1, -2]);
    });
  }
});

it("a client whose read waits for its move keeps its session without a ping", () => {
  const learner = new FakeLearner();
  const old = learner.leader.connect();
  learner.deliver();
  exists(arrive(learner, old.sessionId));
  const reported = [1, 2].map(() => learner.server.touched().map(([id]) => id));
  assert.deepEqual(reported, [[old.sessionId], [old.sessionId]]);
});

it("an expired session causes no sync and no txn", () => {
  const learner = new FakeLearner();
  learner.dial().connect(10_000, { id: 77n });
  learner.hear();
  assert.deepEqual([learner.sent, learner.leader.log], [[], []]);
});

it("a session has its new owner from the txn of its move on", () => {
  const leader = new FakeServer();
  const { sessionId } = leader.connect();
  const write = { sessionId, cxid: 1, op: OpCode.create, auth: [], owner: LOCAL };
  leader.standalone.submit({ ...write, body: createBody("/before") });
  leader.standalone.submit(moveRequest(sessionId, ELSEWHERE));
  leader.standalone.submit({ ...write, body: createBody("/after") });
  const errors = leader.log.slice(1).map(({ body }) => body.record.err);
  assert.deepEqual(errors, [undefined, ErrorCode.OK, ErrorCode.SESSIONMOVED]);
});

it("a move is not the answer to a client's write with the same xid", () => {
  const learner = new FakeLearner();
  const client = learner.connect();
  learner.leader.standalone.submit(moveRequest(client.sessionId, learner.owner));
  create(client, MOVE_XID);
  create(client, MOVE_XID);
  learner.hear();
  learner.deliver();
  assert.deepEqual(learner.leader.log.slice(1).map(isMove), [true, false, false]);
  assert.deepEqual(errorsOf(client), [0, ErrorCode.NODEEXISTS]);
});

describe("at an election, a connection that has taken over its session", () => {
  const submit = (learner, request) => learner.leader.standalone.submit(request);
  const move = (learner, id) => submit(learner, moveRequest(id, ELSEWHERE));
  const write = (owner) => (learner, sessionId) => {
    const body = createBody("/a");
    submit(learner, { sessionId, cxid: 1, op: OpCode.create, body, auth: [], owner });
  };
  const stale = (learner, id) => write(ELSEWHERE)(learner, id);
  const failed = (learner, id) => {
    const other = learner.leader.connect();
    create(other);
    write(learner.owner)(learner, id);
  };
  const upgrade = (learner, session) => {
    learner.deliver();
    learner.server.committed(txnOf(openPart(4000), { zxid: 99n, session }));
  };
  const nothing = () => {};
  const MOVED = ["session_moved"];
  const ROWS = [
    ["is kept after its own move", nothing, nothing, []],
    ["is kept if the old connection wrote before that", write(LOCAL), nothing, []],
    ["is kept if a write of the old connection was refused", nothing, stale, []],
    ["is kept after a createSession, which no client sends", nothing, upgrade, []],
    ["is closed after a later move", nothing, move, MOVED],
    ["is closed after two moves, because its own may be the first", move, nothing, MOVED],
    ["is closed after a write that it has not sent", nothing, failed, MOVED],
  ];
  for (const [claim, before, after, closed] of ROWS) {
    it(claim, () => {
      const learner = new FakeLearner();
      const { sessionId } = learner.leader.connect();
      learner.deliver();
      before(learner, sessionId);
      arrive(learner, sessionId);
      after(learner, sessionId);
      learner.hear();
      assert.deepEqual(elect(learner), closed);
    });
  }

  it("is closed while its move is not known to be committed", () => {
    const learner = new FakeLearner();
    arrive(learner, learner.leader.connect().sessionId);
    assert.deepEqual(elect(learner), ["handshake"]);
  });

  it("does not take a move of the next epoch for its own, if its leader logged none", () => {
    const learner = new FakeLearner();
    learner.backend.forgetsMoves = true;
    const { sessionId } = learner.leader.connect();
    arrive(learner, sessionId);
    learner.hear();
    assert.deepEqual(elect(learner), []);
    move(learner, sessionId);
    learner.server.committed(decodeTxn(learner.leader.log.at(-1).bytes));
    assert.deepEqual(elect(learner), MOVED);
  });
});

describe("after an election, a write", () => {
  const JAVA = { forgetsMoves: true };
  const SHIELD = { role: "observer", before: JAVA, host: "127.0.0.1", onLoopback: true };
  const wait = (ms) => (_, learner) => learner.mono += ms;
  const ROWS = [
    ["is forwarded if the last leader has logged moves", {}, true],
    ["is closed if it has not", { before: JAVA }, false],
    ["is closed if the next role may have missed a move", { next: { hidesMoves: true } }, false],
    ["is closed however late it comes alone", { before: JAVA, steps: [wait(9000)] }, false],
    ["is closed soon after a ping", { before: JAVA, steps: [ping, wait(6666), ping] }, false],
    ["is forwarded once a ping is 2/3 of the timeout old", {
      before: JAVA,
      steps: [ping, wait(6667)],
    }, true],
    ["of a local session is forwarded", { before: JAVA, isLocal: true }, true],
    ["at an observer that listens only on loopback is forwarded", SHIELD, true],
    [
      "at an observer that listens elsewhere too is closed",
      { ...SHIELD, onLoopback: false },
      false,
    ],
    ["at such an observer is closed after its port moved", { ...SHIELD, host: "10.0.0.1" }, false],
    ["at a follower on loopback is closed", { ...SHIELD, role: "follower" }, false],
  ];
  for (const [claim, row, isForwarded] of ROWS) {
    it(claim, () => {
      const { role = "follower", host, onLoopback = false, isLocal = false, steps = [] } = row;
      const server = { listensOnLoopbackOnly: onLoopback };
      const learner = new FakeLearner(role, { server }, isLocal);
      const client = learner.connect(10_000, host);
      Object.assign(learner.backend, row.before);
      assert.deepEqual(elect(learner, row.next), []);
      for (const step of steps) step(client, learner);
      assert.equal(client.isClosed, false);
      create(client);
      assert.deepEqual([learner.sent.length, client.isClosed], [+isForwarded, !isForwarded]);
      assert.equal(learner.notes.some((text) => /may be older/.test(text)), !isForwarded);
    });
  }

  it("that closes the session is forwarded, open or new", () => {
    const learner = new FakeLearner();
    const [early, late] = [learner.connect(), learner.connect()];
    learner.backend.forgetsMoves = true;
    early.ask(OpCode.closeSession, () => {});
    assert.deepEqual(elect(learner), []);
    late.ask(OpCode.closeSession, () => {});
    assert.deepEqual(learner.sent.map(({ id }) => id), [early.sessionId, late.sessionId]);
  });

  it("at an observer on loopback is closed if a close may wait unread in its socket", () => {
    const learner = new FakeLearner("observer", { server: { listensOnLoopbackOnly: true } });
    const client = learner.connect(10_000, "127.0.0.1");
    learner.backend.forgetsMoves = true;
    create(client);
    client.conn.flow.isHeld = true;
    assert.deepEqual(elect(learner), ["unsafe_request"]);
  });
});

/** The rules alone, with one connection of the session 7 and a timeout of 9 s. */
function rules(facts) {
  const conn = { sessionId: 7n, timeoutMs: 9000, move: Object.assign(new Move(), facts) };
  const state = { mono: 1000, bySession: new Map([[7n, conn]]), closed: [], notes: [] };
  state.close = (one) => state.closed.push(one);
  state.note = (level, area, _, facts) => state.notes.push({ level, area, ...facts });
  return { moves: new Moves(state), state, conn };
}

describe("a txn that this server has not sent", () => {
  const txn = (part, session = 7n) => txnOf(part, { zxid: 1n, session });
  const error = txn(errorPart(0));
  const move = { ...error, header: { ...error.header, cxid: MOVE_XID } };
  const write = txn(createPart("/a"));
  const ROWS = [
    ["of another session shows no rival", txn(createPart("/a"), 8n), 0, false, false, false],
    ["that begins the session shows none", txn(openPart(9000)), 0, false, false, false],
    ["that ends the session shows none", txn(closePart([])), 0, false, false, false],
    ["that was refused as moved shows none", write, ErrorCode.SESSIONMOVED, false, false, false],
    ["that writes shows a rival", write, 0, false, true, false],
    ["that writes does not end the wait for our move", write, 0, true, true, true],
    ["is our move if we wait for one", move, 0, true, false, false],
    ["is the move of a rival otherwise", move, 0, false, true, false],
  ];
  for (const [claim, sent, err, awaitsTxn, hasRival, stillAwaits] of ROWS) {
    it(claim, () => {
      const { moves, conn } = rules({ awaitsTxn });
      assert.equal(moves.rivalledBy(sent, { err, parts: null }), hasRival ? conn : null);
      assert.deepEqual([conn.move.hasRival, conn.move.awaitsTxn], [hasRival, stillAwaits]);
    });
  }
});

describe("a request at 1 s on a connection in doubt", () => {
  const ROWS = [
    ["lets the doubt end after 2/3 of the timeout", OpCode.getData, Infinity, true, 7000],
    ["does not prolong the doubt", OpCode.ping, 1001, true, 1001],
    ["is refused if it writes before that end", OpCode.setData, 1001, false, 1001],
    ["may write at that end", OpCode.setData, 1000, true, 0],
    ["may close the session", OpCode.closeSession, 1001, true, 1001],
  ];
  for (const [claim, op, doubtedUntil, isAdmitted, until] of ROWS) {
    it(claim, () => {
      const { moves, conn, state } = rules({ doubtedUntil });
      assert.deepEqual([moves.admits(conn, op), conn.move.doubtedUntil], [isAdmitted, until]);
      assert.deepEqual(state.closed, isAdmitted ? [] : [conn]);
    });
  }

  it("is logged once a minute if it is refused, with a count", () => {
    const { moves, conn, state } = rules({ doubtedUntil: Infinity });
    for (state.mono of [1000, 60_999, 61_000]) moves.admits(conn, OpCode.create);
    const line = { level: "info", area: "server", session: "0x7" };
    assert.deepEqual(state.notes, [{ ...line, times: 1 }, { ...line, times: 2 }]);
  });
});

it("a member that takes a session sends a sync of the root, behind which the requests wait", () => {
  const { moves, conn, state } = rules();
  const calls = [];
  state.pending = { awaitSync: (...args) => calls.push(args) };
  state.backend = { sync: (request) => calls.push(request) };
  moves.holdRequests(conn);
  const body = Uint8Array.of(0, 0, 0, 1, "/".charCodeAt(0));
  const sync = { sessionId: 7n, cxid: 0, op: OpCode.sync, body, auth: [], owner: LOCAL };
  assert.deepEqual([calls, conn.move.awaitsSync], [[[conn, 1000], sync], true]);
});
