// For how long a server sends bytes to a client with a session of 9 s (quorum.md 7.16).
// tests/system/peer/client_lease_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { expiryRequest } from "../../lib/server/requests/request.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { endTurn, FakeServer, TICK } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";

const TIMEOUT_MS = 9000;

const createLock = (client) =>
  client.ask(OpCode.create, (out) => {
    out.raw(createBody(`/lock-${client.sessionId}`).subarray(0, -4));
    out.int(1);
  });

function holderAt(learner, timeoutMs = TIMEOUT_MS) {
  const client = learner.connect(timeoutMs);
  createLock(client);
  learner.hear();
  learner.deliver();
  assert.equal(client.replies().length, 1);
  return client;
}

function provedLearner(options, isLocal) {
  const learner = new FakeLearner("follower", options, isLocal, isLocal);
  learner.prove();
  return learner;
}

/** A learner, and a client with an ephemeral. */
function connected(options) {
  const learner = provedLearner(options);
  return [learner, holderAt(learner)];
}

const isAnswered = (client) => {
  client.raw(frameOf(-2, OpCode.ping, new Uint8Array()));
  return client.take().length > 0;
};

/** The learner answers a PING, and gets the receipt. Returns the timeouts that it has reported. */
function report(learner, spareMs = 0) {
  const sessions = learner.server.touched(spareMs);
  learner.server.reportArrived();
  learner.prove();
  return sessions.map(([, timeoutMs]) => timeoutMs);
}

const watchAll = (client) => client.call(OpCode.addWatch, (out) => (out.ustring("/"), out.int(1)));
function change(learner, path) {
  learner.server.committed(txnOf(createPart(path), { zxid: learner.tree.lastZxid + 1n }));
  endTurn(learner);
}

describe("a holder is answered", () => {
  const ROWS = [
    ["for a third of its timeout after the last proof", (learner, client) => {
      isAnswered(client);
      report(learner, 5000);
    }, 3000],
    ["for a third after its last reported request, however new the proof is", (learner) => {
      report(learner);
      learner.prove(Infinity);
    }, 3000],
    ["for longer, if the report has asked for more time", (learner) => {
      report(learner, 500);
      learner.prove(Infinity);
    }, 3500],
    ["for no longer, if that report has no receipt", (learner) => {
      learner.server.touched(500);
      learner.prove(Infinity);
    }, 3000],
  ];
  for (const [claim, arrange, lastMs] of ROWS) {
    it(claim, () => {
      const [learner, client] = connected();
      arrange(learner, client);
      learner.mono += lastMs;
      assert.equal(isAnswered(client), true);
      learner.mono += 1;
      assert.deepEqual([isAnswered(client), client.isClosed], [false, false]);
    });
  }

  it("as soon as the receipt comes, for which it asks meanwhile", () => {
    const [learner, client] = connected();
    learner.mono += 4000;
    assert.deepEqual([isAnswered(client), isAnswered(client)], [false, false]);
    learner.server.touched();
    learner.prove();
    assert.deepEqual([client.take().length, learner.urgentProbes], [0, 3]);
    learner.server.reportArrived();
    endTurn(learner);
    assert.equal(client.take().length, 40);
  });

  it("at any time while its session is local, but not after its upgrade", () => {
    const learner = provedLearner({}, true);
    const client = learner.connect(TIMEOUT_MS);
    learner.mono += 5000;
    assert.equal(isAnswered(client), true);
    createLock(client);
    learner.hear();
    learner.deliver();
    assert.equal(client.take().length, 0);
    learner.prove();
    assert.equal(client.replies().length, 1);
  });

  it("without a lease when it has closed its session", () => {
    const [learner, client] = connected();
    learner.mono += 4000;
    client.ask(OpCode.closeSession, () => {});
    learner.hear();
    learner.deliver();
    assert.deepEqual([client.replies().length, client.isClosed], [1, true]);
  });
});

describe("a client without an ephemeral", () => {
  function plain() {
    const learner = provedLearner();
    return [learner, learner.connect(TIMEOUT_MS)];
  }

  it("gets its replies and events without a proof, and is not closed", () => {
    const [learner, client] = plain();
    watchAll(client);
    learner.mono += 7000;
    learner.server.tick();
    change(learner, "/a");
    assert.deepEqual([client.replies().length, isAnswered(client)], [1, true]);
    assert.deepEqual([client.isClosed, learner.urgentProbes], [false, 0]);
  });

  it("needs a lease for the reply to its first one, and none after it has deleted that", () => {
    const [learner, client] = plain();
    learner.mono += 4000;
    const repliesAfter = (
      ask,
    ) => (ask(), learner.hear(), learner.deliver(), client.replies().length);
    assert.equal(repliesAfter(() => createLock(client)), 0);
    const remove = (out) => (out.ustring(`/lock-${client.sessionId}`), out.int(-1));
    assert.equal(repliesAfter(() => client.ask(OpCode.delete, remove)), 2);
  });

  it("does not hear of its first one if its session has expired meanwhile", () => {
    const [learner, client] = plain();
    createLock(client);
    learner.hear();
    learner.leader.standalone.submit(expiryRequest(client.sessionId, learner.owner));
    learner.mono += 4000;
    learner.deliver();
    assert.deepEqual([client.take().length, client.isReset], [0, true]);
  });

  it("is closed as by Java when its session expires", () => {
    const [learner, client] = plain();
    learner.leader.standalone.submit(expiryRequest(client.sessionId, learner.owner));
    learner.mono += TIMEOUT_MS;
    learner.deliver();
    assert.deepEqual([client.isClosed, client.isReset], [true, false]);
  });
});

describe("a holder that has not pinged for over a third of its timeout", () => {
  it("gets an event at a learner as soon as the leader has extended its session", () => {
    const [learner, client] = connected();
    watchAll(client);
    report(learner);
    learner.mono += 6000;
    learner.prove();
    change(learner, "/a");
    assert.deepEqual([client.take().length, learner.urgentProbes], [0, 1]);
    assert.deepEqual([report(learner, 500), client.replies().length], [[6500], 1]);
  });

  it("gets the reply to a write whose flush has taken that long", () => {
    const server = new FakeServer({ instant: false });
    const client = server.connect(TIMEOUT_MS);
    createLock(client);
    server.mono += 6000;
    server.flush();
    assert.equal(client.replies().length, 1);
  });
});

describe("a holder gets no event after two thirds of its timeout without a ping", () => {
  it("at a learner, until the next ping has its receipt", () => {
    const [learner, client] = connected();
    watchAll(client);
    report(learner);
    learner.mono += 6001;
    learner.prove();
    change(learner, "/a");
    assert.deepEqual([client.take().length, learner.urgentProbes], [0, 0]);
    assert.deepEqual([isAnswered(client), learner.urgentProbes], [false, 1]);
    report(learner);
    assert.deepEqual(client.replies().map(({ header }) => header.xid), [-1, -2]);
  });

  it("at a standalone server, until the next ping", () => {
    const server = new FakeServer();
    const [client, writer] = [server.connect(TIMEOUT_MS), server.connect(20_000)];
    createLock(client);
    client.replies();
    watchAll(client);
    const eventsAfter = (ms, path) => {
      server.mono += ms;
      writer.create(path);
      return client.replies().length;
    };
    // The session expires at the next whole tick, so its lease is that much longer.
    const counts = [eventsAfter(6000, "/a"), eventsAfter(TICK, "/b"), eventsAfter(1, "/c")];
    assert.deepEqual(counts, [1, 1, 0]);
    client.raw(frameOf(-2, OpCode.ping, new Uint8Array()));
    assert.deepEqual(client.replies().map(({ header }) => header.xid), [-1, -2]);
  });

  it("and is closed if its events take half of the memory for clients", () => {
    const server = new FakeServer({ limits: { inTransitBytes: 1 << 20 } });
    const client = server.connect(TIMEOUT_MS);
    createLock(client);
    client.replies();
    watchAll(client);
    server.limits.budgetBytes = 0;
    server.mono += 6001;
    const closed = [1, 2].map((i) => {
      change(server, `/${i}`.padEnd(300_000, "x"));
      return client.isClosed;
    });
    assert.deepEqual(closed, [false, true]);
  });
});

it("a report asks for the spare time from the last use on, and never for less than the timeout", () => {
  const [learner, client] = connected();
  const reported = [0, 200, 500, 4000].flatMap((agoMs) => {
    isAnswered(client);
    learner.mono += agoMs;
    return report(learner, 500);
  });
  assert.deepEqual([reported, report(learner, 500)], [[9500, 9300, 9000, 9000], []]);
});

it("clients are closed 5/8 of their timeout after the last proof, without what has waited", () => {
  const [learner, short] = connected();
  const long = holderAt(learner, 16_000);
  const began = learner.mono;
  learner.mono += 5500;
  for (const client of [short, long]) isAnswered(client);
  const closedAfter = (ms) => {
    learner.mono = began + ms;
    learner.server.tick();
    endTurn(learner);
    return [short, long].filter(({ isClosed }) => isClosed).length;
  };
  assert.equal(learner.server.deadline <= began + 5625, true);
  assert.deepEqual([5624, 5625, 9999, 10_000].map(closedAfter), [0, 1, 1, 2]);
  assert.deepEqual([short.take().length, long.take().length], [0, 0]);
  assert.deepEqual([short.isReset, long.isReset], [true, true]);
});

it("a holder that gives up while its reply waits for a proof is logged, once a minute", () => {
  const learner = provedLearner();
  const [early, idle, ...waiting] = [1, 2, 3, 4].map(() => holderAt(learner));
  const plain = learner.connect(TIMEOUT_MS);
  const countAfter = (client) => {
    learner.server.closed(client.conn);
    return learner.notes.filter((text) => text.includes("give up")).length;
  };
  assert.equal(countAfter(early), 0);
  learner.mono += 4000;
  for (const client of [plain, ...waiting]) isAnswered(client);
  assert.deepEqual([idle, plain, ...waiting].map(countAfter), [0, 0, 1, 1]);
});

it("a hold that fails resets the clients whose replies are still on their way, and no other", () => {
  const [learner, slow] = connected();
  const idle = learner.connect(TIMEOUT_MS);
  slow.queued = 100;
  learner.server.hold(learner.mono, 5000);
  learner.mono += 2500;
  learner.server.tick();
  const states = [slow, idle].map(({ isClosed, isReset }) => [isClosed, isReset]);
  assert.deepEqual(states, [[true, true], [true, false]]);
});

it("the next leader hears of a client whose report had no receipt, and of no idle one", () => {
  const [learner, active] = connected();
  const idle = holderAt(learner);
  report(learner, 5000);
  isAnswered(active);
  learner.server.touched();
  learner.server.hold(learner.mono, 5000);
  learner.server.changeRole(1n, learner.backend, null);
  learner.server.release();
  assert.deepEqual(learner.server.touched().map(([id]) => id), [active.sessionId]);
  // It counts from its own start, so the spare time of the old reports is void.
  learner.mono += 3001;
  learner.prove();
  assert.equal(isAnswered(idle), false);
});

it("events that wait for a lease take no more than the memory for clients", () => {
  const [learner, watcher] = connected({ limits: { inTransitBytes: 1 << 20 } });
  const idle = learner.connect(TIMEOUT_MS);
  watchAll(watcher);
  learner.limits.budgetBytes = 0;
  learner.mono += 4000;
  const closed = [1, 2, 3, 4].map((i) => {
    change(learner, `/${i}`.padEnd(600_000, "x"));
    return watcher.isClosed;
  });
  assert.deepEqual([closed, idle.isClosed], [[false, false, false, true], false]);
});

it("a planned stop waits for the reply to a write that waits for its lease", () => {
  const [learner, client] = connected();
  learner.mono += 4000;
  client.ask(OpCode.create, (out) => out.raw(createBody("/a")));
  learner.hear();
  learner.deliver();
  const parting = learner.server.part();
  assert.deepEqual([parting.closeAnswered(), parting.unansweredWrites], [false, 1]);
  report(learner);
  assert.deepEqual([parting.closeAnswered(), parting.unansweredWrites], [true, 0]);
  assert.equal(client.replies().length, 1);
});
