// Each rule of quorum.md 7.16, on connections that are only records. leases_test.ts has a server.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Lease } from "../../lib/server/requests/connection.ts";
import { LapsedHolders } from "../../lib/server/requests/lapsed_holders.ts";
import { Leases } from "../../lib/server/requests/leases.ts";
import { SessionTracker } from "../../lib/server/requests/sessions.ts";

const [T, TICK, START] = [24_000, 2000, 100_000];

/** A learner that was made at `START`, and has a proof of that time. All other times count from it. */
class Server {
  mono = START;
  provedAt = START;
  connections = new Set();
  closed = [];
  notes = [];
  tracker = null;
  options = { tickTimeMs: TICK };
  backend = { provedAt: () => this.provedAt };
  tree = { ephemeralCountOf: (id) => [...this.connections][Number(id)].ephemerals };
  leases = new Leases(this);
  lapsed = new LapsedHolders(this);

  constructor(facts = {}) {
    Object.assign(this, facts);
    this.leases.look(this.mono);
  }

  note = (level, area, _, facts) => this.notes.push({ level, area, ...facts });

  close(conn) {
    conn.isOpen = false;
    this.closed.push(conn.timeoutMs);
  }

  /** A holder. `later` changes the connection and its lease after that has begun. */
  connect(facts = {}, { lease, ...later } = {}) {
    const conn = {
      ...{ sessionId: BigInt(this.connections.size), timeoutMs: T, session: null, ephemerals: 1 },
      ...{ isOpen: true, isLocal: false, lease: new Lease() },
      ...facts,
    };
    this.connections.add(conn);
    this.leases.asked(conn);
    if (!conn.isLocal) this.leases.begin(conn);
    this.lapsed.watch(conn);
    Object.assign(conn.lease, lease);
    return Object.assign(conn, later);
  }

  at(ms, provedMs = this.provedAt - START) {
    [this.mono, this.provedAt] = [START + ms, START + provedMs];
    this.leases.look(this.mono);
    return this;
  }

  /** A report with its receipt. Returns the reported sessions. */
  report(spareMs = 0) {
    const sessions = this.leases.report(spareMs);
    this.leases.arrived();
    return sessions.map(([id]) => Number(id));
  }
}

describe("a lease", () => {
  const [PLAIN, THIRD] = [{ ephemerals: 0 }, T / 3];
  const tracked = (ms) => ({ session: { deadline: START + ms } });
  const ROWS = [
    ["lasts a third of the timeout after the proof", {}, true, THIRD, 0, true],
    ["lacks a proof after that", tracked(2 * T), true, THIRD + 1, 0, false],
    ["is not needed by a local session", { isLocal: true }, true, 9 * T, 0, true],
    ["lacks the receipt, however new the proof is", {}, false, THIRD + 1, THIRD, false],
    ["ends a third of the timeout after the last reported use", {}, true, THIRD + 1, THIRD, false],
    ["is not needed by an idle client without an ephemeral", PLAIN, true, THIRD + 1, THIRD, true],
    ["is not needed by such a client without any proof or receipt", PLAIN, false, 9 * T, 0, true],
    ["lasts as long as the leader's own count", tracked(T + 5), true, THIRD + 5, THIRD, true],
    ["ends with that count", tracked(T + 5), true, THIRD + 6, THIRD, false],
  ];
  for (const [claim, facts, hasReceipt, ms, provedMs, covers] of ROWS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect(facts);
      server.leases.report(0);
      if (hasReceipt) server.leases.arrived();
      assert.equal(server.at(ms, provedMs).leases.covers(conn, server.mono), covers);
      assert.equal(server.leases.obtain(conn, server.mono), covers);
    });
  }

  it("counts from the question to the leader, and not from its late answer", () => {
    const server = new Server();
    const conn = server.connect({ isLocal: true });
    server.at(THIRD + 1, THIRD + 1).leases.begin(Object.assign(conn, { isLocal: false }));
    assert.equal(server.leases.covers(conn, server.mono), false);
  });

  it("is needed for the last bytes of a client that had an ephemeral when it was closed", () => {
    const server = new Server();
    const covers = [1, 0].map((ephemerals) => {
      const conn = server.connect({ ephemerals });
      server.leases.closing(conn);
      return server.leases.covers(Object.assign(conn, { isOpen: false, ephemerals: 0 }), START + T);
    });
    assert.deepEqual(covers, [false, true]);
  });

  it("takes no proof from the future, and no receipt without a report", () => {
    assert.throws(() => new Server().at(5, 6), /no proof lies in the future/);
    assert.throws(() => new Server().leases.arrived(), /the report of a receipt/);
  });

  it("is not needed in a role that proves nothing", () => {
    const server = new Server({ backend: {} });
    const conn = server.connect();
    server.at(9 * T).lapsed.tick();
    assert.deepEqual(server.closed, []);
    assert.deepEqual([server.leases.covers(conn, 9 * START), server.leases.renewals], [true, 0]);
    assert.deepEqual([server.lapsed.closesAt(conn), server.lapsed.deadline], [Infinity, null]);
  });
});

it("a lease may be longer after a newer proof or a receipt, and not after an older proof", () => {
  const server = new Server();
  const counts = [0, -1, 1].map((ms) => server.at(5, ms).leases.renewals);
  server.report();
  assert.deepEqual([...counts, server.leases.renewals], [1, 1, 2, 3]);
});

describe("a report", () => {
  it("has each used session once, and a new one only on a learner", () => {
    const [learner, leader] = [new Server(), new Server({ tracker: {} })];
    const [, second] = [learner, learner, leader].map((server) => server.connect());
    assert.deepEqual([learner.report(), learner.report(), leader.report()], [[0, 1], [], []]);
    for (const _ of [1, 2]) learner.leases.used(second);
    assert.deepEqual(learner.report(), [1]);
  });

  it("asks for whole milliseconds that fit an int", () => {
    const server = new Server();
    for (const timeoutMs of [T, 0x7fffffff]) server.connect({ timeoutMs });
    assert.deepEqual(server.at(0.5).leases.report(100), [[0n, T + 99], [1n, 0x7fffffff]]);
  });

  it("counts from the time at which it was made, and only with its own receipt", () => {
    const server = new Server();
    const conn = server.connect();
    for (const ms of [100, 200]) {
      server.at(ms).leases.used(conn);
      server.leases.report(50);
    }
    const untils = [300, 400].map((
      ms,
    ) => (server.at(ms).leases.arrived(), conn.lease.countedUntil));
    assert.deepEqual(untils, [START + T + 150, START + T + 250]);
  });

  const [OPEN_WRITE, PLAIN] = [{ ephemerals: 0, isWaiting: true }, { ephemerals: 0 }];
  const RECEIPTS = [
    ["counts if its receipt comes before the session can expire", {}, T - 1, 9000, []],
    ["closes a holder if its receipt comes later", {}, T, 0, [T]],
    ["does not count then for a client with an open request", OPEN_WRITE, T, 0, []],
    ["counts then for any other client", PLAIN, T, 9000, []],
  ];
  for (const [claim, facts, ms, gainedMs, closed] of RECEIPTS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect(facts);
      server.at(9000).leases.report(0);
      server.lapsed.reportedLate(server.at(ms).leases.arrived());
      assert.deepEqual([conn.lease.countedUntil, server.closed], [START + T + gainedMs, closed]);
      assert.equal(server.notes.length, closed.length);
    });
  }

  const EARLY = [
    ["is not hastened for a session of three ticks", 3 * TICK, [0], [false]],
    ["is hastened for a shorter one", 3 * TICK - 1, [0], [true]],
    ["is not hastened for a client without an ephemeral", TICK, [0], [false], 0],
    ["is hastened at most 16 times in its timeout", 1600, [0, 99, 100, 199], [
      true,
      false,
      true,
      false,
    ]],
  ];
  for (const [claim, timeoutMs, times, requests, ephemerals = 1] of EARLY) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect({ timeoutMs, ephemerals });
      const asked = times.map((
        ms,
      ) => (server.at(ms).leases.used(conn), server.leases.takeRenewalRequest()));
      assert.deepEqual([...asked, server.leases.takeRenewalRequest()], [...requests, false]);
    });
  }
});

describe("bytes for an idle holder", () => {
  // What they need is two thirds of the timeout, and 3/16 in which a silent holder is closed.
  const ROWS = [
    ["need no extension while the session lasts long enough", 3500, null, true],
    ["extend it, and leave at once, if they put off the next ping", 3501, T + 1, true],
    ["wait for the extension after a third of the timeout", 8001, T + 4501, false],
    ["extend it by no more than a third of the timeout", 16_000, T + 8000, false],
    ["extend nothing after two thirds without a sign of life", 16_001, null, false],
  ];
  for (const [claim, ms, untilMs, leaveAtOnce] of ROWS) {
    it(`${claim}, at a learner`, () => {
      const server = new Server();
      const { leases } = server, conn = server.connect();
      server.report();
      server.at(ms, ms);
      assert.equal(leases.obtain(conn, server.mono), leaveAtOnce);
      assert.equal(leases.takeRenewalRequest(), untilMs !== null && !leaveAtOnce);
      assert.deepEqual(leases.report(0), untilMs === null ? [] : [[0n, untilMs - ms]]);
      assert.equal(leases.obtain(conn, server.mono), leaveAtOnce);
      assert.deepEqual(leases.report(0), []);
      leases.arrived();
      assert.equal(leases.obtain(conn, server.mono), leaveAtOnce || untilMs !== null);
    });

    it(`${claim}, at a leader`, () => {
      const server = new Server({ tracker: new SessionTracker(1, START) });
      const conn = server.connect({ session: server.tracker.track(0n, T - 1, START) });
      const leave = server.at(ms, ms).leases.obtain(conn, server.mono);
      assert.equal(leave, leaveAtOnce || untilMs !== null);
      assert.equal(conn.session.deadline - START, untilMs === null ? T : untilMs + 1);
    });
  }

  it("ask for two round trips more on a slow link", () => {
    const server = new Server();
    const conn = server.connect();
    server.leases.report(0);
    server.at(1000).leases.arrived();
    server.at(9000, 9000).leases.obtain(conn, server.mono);
    assert.deepEqual(server.leases.report(0), [[0n, 20_500 + 2000]]);
  });

  it("ask for the whole timeout where less could shorten a session that has moved", () => {
    const server = new Server();
    server.backend.mayShortenSessions = true;
    const conn = server.connect();
    server.report();
    server.at(16_000, 16_000).leases.obtain(conn, server.mono);
    assert.deepEqual(server.leases.report(1000), [[0n, T]]);
  });

  it("extend nothing without an ephemeral, or if its connection is closing", () => {
    const server = new Server();
    const conns = [server.connect({ ephemerals: 0 }), server.connect({}, { isOpen: false })];
    server.report();
    const leave = conns.map((conn) => server.at(9000, 9000).leases.obtain(conn, server.mono));
    assert.deepEqual([leave, server.report()], [[true, false], []]);
  });
});

describe("the next leader", () => {
  const use = (conn, { leases }) => leases.used(conn);
  const sent = (conn, { leases }) => (leases.used(conn), leases.report(0));
  const ROWS = [
    ["hears nothing of an idle client", () => {}, {}, []],
    ["hears of a use that was not reported", use, {}, [0]],
    ["hears of a use whose report had no receipt", sent, {}, [0]],
    ["hears nothing of a closed connection", use, { isOpen: false }, []],
    ["hears nothing of a local session", use, { isLocal: true }, []],
    [
      "needs no report if it is this server",
      (conn, server) => (use(conn, server), server.tracker = {}),
      {},
      [],
    ],
  ];
  for (const [claim, happen, facts, reported] of ROWS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect();
      server.report(5000);
      happen(Object.assign(conn, facts), server);
      server.at(900, 300).leases.roleChanged();
      assert.equal(conn.lease.countedUntil, START + 300 + T);
      assert.deepEqual(server.report(), reported);
      assert.equal(conn.lease.countedUntil, START + (reported.length > 0 ? 900 : 300) + T);
    });
  }

  it("hears of a holder whose replies wait", () => {
    const server = new Server();
    const conn = server.connect();
    server.report(5000);
    server.at(T / 2, 300).leases.roleChanged();
    assert.equal(server.at(T / 2, T / 2).leases.obtain(conn, server.mono), false);
    assert.deepEqual([server.report(), server.leases.obtain(conn, server.mono)], [[0], true]);
  });
});

describe("a holder without a proof is closed", () => {
  const ROWS = [
    ["5/8 of its timeout after the last one", T, (s) => s.at(900, 300), 300 + 15_000],
    ["that long after the server's start, if there was none", T, () => {}, 15_000, -Infinity],
    ["at the earliest a tick after the last one", 800, (s) => s.at(900, 300), 300 + TICK],
    [
      "at the earliest a tick after the start of a role",
      T,
      (s) => s.at(14_000).lapsed.roleChanged(),
      16_000,
    ],
  ];
  for (const [claim, timeoutMs, happen, ms, provedAt = START] of ROWS) {
    it(claim, () => {
      const server = new Server({ provedAt });
      const conn = server.connect({ timeoutMs });
      happen(server);
      server.at(ms - 1).lapsed.tick();
      const times = [server.lapsed.closesAt(conn), server.lapsed.deadline];
      assert.deepEqual([times, server.closed], [[START + ms, START + ms], []]);
      server.at(ms).lapsed.tick();
      assert.deepEqual([server.closed, server.lapsed.deadline], [[timeoutMs], null]);
    });
  }

  it("before those with longer timeouts, and the log counts them", () => {
    const server = new Server();
    for (const timeoutMs of [T, 8000, 16_000, 8000, 2 * T]) server.connect({ timeoutMs });
    server.connect({ timeoutMs: 4000, isLocal: true });
    server.connect({ timeoutMs: 4000 }, { isOpen: false });
    server.at(2600, 100).lapsed.tick();
    assert.deepEqual([server.notes, server.lapsed.deadline], [[], START + 5100]);
    server.at(5100).lapsed.tick();
    assert.deepEqual([server.closed, server.lapsed.deadline], [[8000, 8000], START + 10_100]);
    const [{ hint: _, ...line }] = server.notes;
    assert.deepEqual(line, { level: "warn", area: "server", closed: 2, unheardMs: 5000 });
  });

  it("within a sixteenth of its timeout if it becomes one only then", () => {
    const server = new Server();
    const conn = server.connect({ ephemerals: 0 });
    server.at(T).lapsed.tick();
    assert.deepEqual([server.closed, server.lapsed.deadline], [[], START + T + T / 16]);
    conn.ephemerals = 1;
    server.at(T + T / 16).lapsed.tick();
    assert.deepEqual(server.closed, [T]);
  });

  it("with a hint at the other side of the quorum", () => {
    const hints = [null, {}].map((tracker) => {
      const server = new Server({ tracker });
      server.connect();
      server.at(T).lapsed.tick();
      return server.notes[0].hint.split(",")[0];
    });
    assert.deepEqual(hints, ["check the leader", "check the followers"]);
  });

  it("only after a last look at the proof", () => {
    const server = new Server();
    server.connect();
    server.mono = server.provedAt = START + T;
    server.lapsed.tick();
    assert.deepEqual(server.closed, []);
  });
});

describe("a silent client", () => {
  const [HOLDER, DUE] = [{ ephemerals: 1 }, T - T / 8];
  const ROWS = [
    ["is left alone until an eighth of its timeout remains", HOLDER, {}, DUE - 1, false, DUE],
    ["with an ephemeral is reset then", HOLDER, {}, DUE, true, Infinity],
    [
      "without one is looked at again a sixteenth later",
      { ephemerals: 0 },
      {},
      DUE,
      false,
      DUE + T / 16,
    ],
    [
      "gets the time of its last use",
      HOLDER,
      { lease: { usedAt: START + 9000 } },
      DUE,
      false,
      DUE + 9000,
    ],
    [
      "gets the time of its last report",
      HOLDER,
      { lease: { countedUntil: START + T + 9000 } },
      DUE,
      false,
      DUE + 9000,
    ],
    [
      "gets the time of the leader's own count",
      HOLDER,
      { session: { deadline: START + T + 9000 } },
      DUE,
      false,
      DUE + 9000,
    ],
    [
      "shares the next look with others",
      HOLDER,
      { lease: { usedAt: START + 1 } },
      DUE,
      false,
      DUE + T / 16,
    ],
    ["is forgotten when it has left", HOLDER, { isOpen: false }, DUE, false, Infinity],
    [
      "is forgotten when it needs no lease",
      HOLDER,
      { lease: { applies: false } },
      DUE,
      false,
      Infinity,
    ],
  ];
  for (const [claim, facts, later, ms, isReset, nextMs] of ROWS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect(facts, later);
      assert.deepEqual(server.at(ms).lapsed.silent(), isReset ? [conn] : []);
      assert.equal(server.lapsed.silenceAt, START + nextMs);
      assert.deepEqual(server.notes, isReset ? [{ level: "info", area: "server", closed: 1 }] : []);
    });
  }
});
