// Rare states of a connection at the end of a role. tests/peer/keeping_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe } from "node:test";
import { expiryRequest, LOCAL } from "../../lib/server/requests/request.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { decodeTxn } from "../../lib/codec/txn/txn.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";
import { readers, setFrame } from "../support/fakes/crowd.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { endTurn, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";

const create = (client, op = OpCode.create) => client.raw(frameOf(7, op, createBody("/a")));

/** The last txn of the leader reaches the learner, which may be between two roles. */
const commitLast = (learner) =>
  learner.server.committed(decodeTxn(learner.leader.log.at(-1).bytes.slice()));
const sync = (client) => client.ask(OpCode.sync, (out) => out.ustring("/"));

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

  it("is kept without a REVALIDATE, which would take its session from another member", () => {
    const learner = new FakeLearner();
    create(learner.connect());
    const asked = [];
    const outcome = changeRole(learner, { revalidate: (id) => asked.push(id) });
    assert.deepEqual([outcome, asked], [{ closed: [], forwarded: [OpCode.create] }, []]);
  });

  it("is closed if a leader of 3.4 could read only some of its writes", () => {
    for (const ops of [[OpCode.create, OpCode.create2], [OpCode.create2, OpCode.create]]) {
      const learner = new FakeLearner();
      const client = learner.connect();
      for (const op of ops) create(client, op);
      const outcome = changeRole(learner, { isLeaderBefore35: true });
      assert.deepEqual(outcome, { closed: ["unsafe_request"], forwarded: [] });
    }
  });

  for (const [unprovedMs, closed] of [[6000, []], [6300, ["timeout"]]]) {
    it(`with a session of 10 s is ${closed.length ? "closed" : "kept"} ${unprovedMs} ms after the last proof`, () => {
      for (const hasAsked of [false, true]) {
        const learner = new FakeLearner();
        learner.mono += 60_000;
        learner.prove();
        const client = learner.connect(10_000);
        if (hasAsked) client.raw(PING);
        learner.mono += unprovedMs;
        assert.deepEqual(changeRole(learner).closed, closed);
      }
    });
  }

  it("is closed if its write waits for memory, because its client may have left unseen", () => {
    const learner = new FakeLearner("follower", { limits: { inTransitBytes: 1 << 20 } });
    const [first, second] = readers(learner, 2);
    learner.limits.budgetBytes = 0;
    for (const one of [first, second]) one.says(setFrame("/", 300_000).subarray(0, 50_000));
    assert.deepEqual(changeRole(learner).closed, ["unsafe_request"]);
    assert.deepEqual([first.client.isClosed, second.client.isClosed], [false, true]);
  });

  it("is closed while its handshake is open", () => {
    const learner = new FakeLearner();
    const client = learner.dial();
    client.connect(10_000);
    assert.deepEqual(changeRole(learner), { closed: ["handshake"], forwarded: [] });
    assert.deepEqual([client.isClosed, learner.server.inspection.outstanding], [true, 0]);
  });

  it("is closed while the leader is asked about its session", () => {
    const learner = new FakeLearner();
    const { sessionId } = learner.leader.connect();
    learner.deliver();
    learner.dial().connect(10_000, { id: sessionId });
    assert.deepEqual(changeRole(learner).closed, ["handshake"]);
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

  it("is closed if its write was sent during the election before, but not if after that", () => {
    const [during, after] = [new FakeLearner(), new FakeLearner()];
    const [early, late] = [during.connect(), after.connect()];
    const write = frameOf(7, OpCode.create, createBody("/a"));
    changeRole(during, { meanwhile: () => during.server.bytes(early.conn, write) });
    changeRole(after);
    after.mono += 1;
    create(late);
    for (const { server, mono } of [during, after]) server.hold(mono, 5000);
    assert.deepEqual([early.isClosed, late.isClosed], [true, false]);
  });

  it("is closed as moved if the leader has refused its write for that reason", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    create(client);
    learner.leader.tracker.setOwner(client.sessionId, { name: "another learner" });
    learner.hear();
    const meanwhile = () => commitLast(learner);
    assert.deepEqual(changeRole(learner, { meanwhile }).closed, ["session_moved"]);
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
      leader.tracker.setOwner(id, LOCAL);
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
    ["nothing", [], 0],
    ["pings", [PING, PING], 2],
    ["a write behind a ping", [PING, WRITE], 1, "closed"],
    ["a ping without its last byte", [PING.subarray(0, -1)], 0],
    ["a frame too short for an op", [Uint8Array.of(0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0)], 0, "closed"],
    ["more pings than are read", [Buffer.concat(Array(100_000).fill(PING))], 100_000],
    ["the beginning of a request", [PING.subarray(0, 6)], 0],
  ];
  for (const [what, frames, answered, outcome = "kept"] of UNREAD) {
    it(`is ${outcome} by an observer of a follower if it has sent ${what} meanwhile`, () => {
      const learner = new FakeLearner("observer");
      const client = learner.connect();
      const meanwhile = () => frames.forEach((one) => learner.server.bytes(client.conn, one));
      assert.deepEqual(changeRole(learner, { meanwhile, hidesMoves: true }).forwarded, []);
      endTurn(learner);
      assert.deepEqual([client.isClosed, client.take().length], [
        outcome === "closed",
        20 * answered,
      ]);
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

describe("a hold", () => {
  it("ends at its own limit, or a quarter of the timeout after the leader was last heard", () => {
    for (const [agoMs, maxMs, leftMs] of [[0, 300, 300], [2000, 5000, 500], [2099, 5000, 401]]) {
      const learner = new FakeLearner();
      learner.connect();
      learner.mono += 3000;
      learner.server.hold(learner.mono - agoMs, maxMs);
      assert.equal(learner.server.deadline - learner.mono, leftMs);
    }
  });

  it("lasts 400 ms after a long silence, or 1.6 s more if a quorum has left too", () => {
    for (const [timeoutMs, listensMs, prolongedMs] of [[20_000, 400, 2000], [10_000, 400, 1000]]) {
      const learner = new FakeLearner();
      learner.connect(timeoutMs);
      learner.server.hold(learner.mono - 10_000, 5000);
      assert.equal(learner.server.deadline - learner.mono, listensMs);
      learner.server.prolongHold();
      assert.equal(learner.server.deadline - learner.mono, prolongedMs);
    }
  });

  it("closes a client at once whose session may soon expire, also if its request is newer", () => {
    const learner = new FakeLearner();
    learner.prove();
    const client = learner.connect();
    learner.mono += 6250;
    create(client);
    learner.server.hold(learner.mono - 2500, 5000);
    assert.deepEqual([client.isClosed, learner.server.deadline], [true, null]);
    assert.deepEqual([...learner.server.abandon("not_serving").closed], [["timeout", 1]]);
  });

  it("goes on only in the next epoch", () => {
    const learner = new FakeLearner();
    learner.server.hold(learner.mono, 5000);
    const refusals = [0n, 2n, 1n].map((epoch) =>
      learner.server.changeRole(epoch, { role: "follower" }, null)
    );
    assert.deepEqual(refusals, ["same_epoch", "skipped_epoch", null]);
  });

  it("counts each client once, with the first reason for which it was closed", () => {
    const learner = new FakeLearner();
    const [gone, earlier] = [1, 2, 3, 4].map(() => learner.connect());
    earlier.close();
    learner.server.hold(learner.mono, 5000);
    gone.close();
    const { kept, closed } = learner.server.abandon("tree_replaced");
    assert.deepEqual([kept, Object.fromEntries(closed)], [0, { tree_replaced: 2, client_left: 1 }]);
  });

  it("counts the clients that it has kept, also those with a local session", () => {
    const learner = new FakeLearner("follower", {}, true);
    const clients = [1, 2, 3].map(() => learner.connect());
    const { session } = clients[1].conn;
    learner.server.hold(learner.mono, 5000);
    clients[0].close();
    learner.server.changeRole(1n, { role: "follower" }, null);
    const { kept, closed } = learner.server.release();
    assert.deepEqual([kept, [...closed]], [2, [["client_left", 1]]]);
    assert.ok(
      session !== null && clients[1].conn.session === session,
      "its pings must still count",
    );
  });

  it("lets a new leader count the pings of its kept clients", () => {
    const learner = new FakeLearner();
    const { conn, sessionId } = learner.connect();
    const { tracker } = learner.leader;
    learner.server.hold(learner.mono, 5000);
    learner.server.changeRole(1n, { role: "leader" }, tracker);
    learner.server.release();
    assert.ok(conn.session !== null && conn.session === tracker.get(sessionId));
  });

  it("closes a client whose session has written through another server before", () => {
    const learner = new FakeLearner();
    const moved = learner.leader.dial();
    moved.connect(10_000, { id: learner.connect().sessionId });
    learner.leader.tracker.setOwner(moved.sessionId, LOCAL);
    create(moved);
    learner.deliver();
    learner.server.hold(learner.mono, 5000);
    assert.equal(learner.server.deadline, null);
    assert.deepEqual([...learner.server.abandon("timeout").closed], [["session_moved", 1]]);
  });

  it("closes a client whose events would take more than 16 MiB, and sends it none", () => {
    const learner = new FakeLearner();
    const [watcher, idle] = [learner.connect(), learner.connect()];
    watcher.call(OpCode.addWatch, (out) => {
      out.ustring("/");
      out.int(1);
    });
    const meanwhile = () => {
      for (let i = 1; i <= 17; i++) {
        assert.equal(watcher.isClosed, false, `before event ${i}`);
        const path = `/${i}`.padEnd(1_000_000, "x");
        learner.server.committed(txnOf(createPart(path), { zxid: 10n + BigInt(i) }));
      }
    };
    assert.deepEqual(changeRole(learner, { meanwhile }).closed, ["too_much_output"]);
    assert.deepEqual([watcher.isClosed, watcher.take().length, idle.isClosed], [true, 0, false]);
  });

  it("answers a sync before a write that commits, and sends a later sync again", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    sync(client);
    client.ask(OpCode.create, (out) => out.raw(createBody("/a")));
    sync(client);
    learner.leader.standalone.submit({ ...learner.sent[1].request, owner: learner.owner });
    const syncs = [];
    const { forwarded } = changeRole(learner, {
      meanwhile: () => commitLast(learner),
      sync: ({ cxid }) => syncs.push(cxid),
    });
    const answered = client.replies().map(({ header }) => header.xid);
    assert.deepEqual([answered, syncs, forwarded], [[1, 2], [3], []]);
  });

  it("counts a write as unanswered only if its reply was dropped", () => {
    for (
      const [leaves, unanswered] of [["never", 0], ["before its txn", 0], ["after its txn", 1]]
    ) {
      const learner = new FakeLearner();
      const client = learner.connect();
      create(client);
      learner.hear();
      const meanwhile = () => {
        if (leaves === "before its txn") learner.server.ended(client.conn);
        commitLast(learner);
        if (leaves === "after its txn") learner.server.ended(client.conn);
      };
      changeRole(learner, { meanwhile });
      assert.equal(client.conn.withheldWrites, unanswered, `the client leaves ${leaves}`);
    }
  });

  it("at an observer of a follower closes a client with an open write, but not with a sync", () => {
    for (const [ask, closed] of [[create, ["unsafe_request"]], [sync, []]]) {
      const learner = new FakeLearner("observer");
      ask(learner.connect());
      assert.deepEqual(changeRole(learner, { hidesMoves: true, sync() {} }).closed, closed);
    }
  });
});
