// Each rule of quorum.md 7.16, on connections that are only records. leases_test.ts has a server.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Leases } from "../../lib/server/leases.ts";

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

  constructor(facts = {}) {
    Object.assign(this, facts);
    this.leases.look(this.mono);
  }

  note = (level, area, _, facts) => this.notes.push({ level, area, ...facts });

  close(conn) {
    conn.isOpen = false;
    this.closed.push(conn.timeoutMs);
  }

  /** `later` changes the connection after its lease has begun. */
  connect(facts = {}, later = {}) {
    const conn = {
      ...{ sessionId: BigInt(this.connections.size), timeoutMs: T, session: null, ephemerals: 0 },
      ...{ isOpen: true, isLocal: false, needsLease: false, out: null, reportedIn: -1, usedAt: 0 },
      ...facts,
    };
    this.connections.add(conn);
    if (!conn.isLocal) this.leases.begin(conn, this.mono);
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

describe("the lapse of a lease", () => {
  const [HOLDER, THIRD] = [{ ephemerals: 1 }, T / 3];
  const tracked = (ms) => ({ ...HOLDER, session: { deadline: START + ms } });
  const ROWS = [
    ["is none a third of the timeout after the proof", HOLDER, true, THIRD, 0, null],
    ["is the missing proof after that", tracked(2 * T), true, THIRD + 1, 0, "unproved"],
    ["is none for a local session", { isLocal: true }, true, 9 * T, 0, null],
    ["is the missing receipt, however new the proof is", {}, false, THIRD + 1, THIRD, "unproved"],
    ["is the silence of a client with an ephemeral", HOLDER, true, THIRD + 1, THIRD, "silent"],
    ["is none for a silent client without one", {}, true, THIRD + 1, THIRD, null],
    ["is none while the leader's own count lasts", tracked(T + 5), true, THIRD + 5, THIRD, null],
    ["is silence after that count", tracked(T + 5), true, THIRD + 6, THIRD, "silent"],
  ];
  for (const [claim, facts, hasReceipt, ms, provedMs, lapse] of ROWS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect(facts);
      server.leases.report(0);
      if (hasReceipt) server.leases.arrived();
      assert.equal(server.at(ms, provedMs).leases.lapseOf(conn, server.mono), lapse);
    });
  }

  it("is none in a role that proves nothing", () => {
    const server = new Server({ backend: {} });
    const conn = server.connect();
    server.at(9 * T).leases.tick();
    assert.deepEqual(server.closed, []);
    assert.deepEqual([server.leases.lapseOf(conn, 9 * START), server.leases.renewals], [null, 0]);
    assert.deepEqual([server.leases.closesAt(conn), server.leases.deadline], [Infinity, null]);
  });
});

it("a lease may be longer after a newer proof or a receipt, and not after an older proof", () => {
  const server = new Server();
  const counts = [0, -1, 1].map((ms) => server.at(5, ms).leases.renewals);
  server.leases.arrived();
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
    const untils = [300, 400].map((ms) => (server.at(ms).leases.arrived(), conn.countedUntil));
    assert.deepEqual(untils, [START + T + 150, START + T + 250]);
  });

  const EARLY = [
    ["is not hastened for a session of three ticks", 3 * TICK, [0], [false]],
    ["is hastened for a shorter one", 3 * TICK - 1, [0], [true]],
    ["is hastened at most 16 times in its timeout", 1600, [0, 99, 100, 199], [
      true,
      false,
      true,
      false,
    ]],
  ];
  for (const [claim, timeoutMs, times, requests] of EARLY) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect({ timeoutMs });
      const asked = times.map((
        ms,
      ) => (server.at(ms).leases.used(conn), server.leases.takeRenewalRequest()));
      assert.deepEqual([...asked, server.leases.takeRenewalRequest()], [...requests, false]);
    });
  }
});

describe("the next leader", () => {
  const use = (conn, { leases }) => leases.used(conn);
  const sent = (conn, { leases }) => (leases.used(conn), leases.report(0));
  const ROWS = [
    ["hears nothing of an idle client", () => {}, {}, []],
    ["hears of a use that was not reported", use, {}, [0]],
    ["hears of a use whose report had no receipt", sent, {}, [0]],
    ["hears of a client whose replies wait", () => {}, { out: {} }, [0]],
    ["hears nothing of a closed connection", use, { isOpen: false }, []],
    ["hears nothing of a local session", () => {}, { isLocal: true, out: {} }, []],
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
      assert.equal(conn.countedUntil, START + 300 + T);
      assert.deepEqual(server.report(), reported);
      assert.equal(conn.countedUntil, START + (reported.length > 0 ? 900 : 300) + T);
    });
  }
});

describe("a client without a proof is closed", () => {
  const ROWS = [
    ["5/8 of its timeout after the last one", T, (s) => s.at(900, 300), 300 + 15_000],
    ["that long after the server's start, if there was none", T, () => {}, 15_000, -Infinity],
    ["at the earliest a tick after the last one", 800, (s) => s.at(900, 300), 300 + TICK],
    [
      "at the earliest a tick after the start of a role",
      T,
      (s) => s.at(14_000).leases.roleChanged(),
      16_000,
    ],
  ];
  for (const [claim, timeoutMs, happen, ms, provedAt = START] of ROWS) {
    it(claim, () => {
      const server = new Server({ provedAt });
      const conn = server.connect({ timeoutMs });
      happen(server);
      assert.deepEqual([server.leases.closesAt(conn), server.leases.deadline], [
        START + ms,
        START + ms,
      ]);
      const closed = [ms - 1, ms].map((at) => (server.at(at).leases.tick(), server.closed.length));
      assert.deepEqual([closed, server.leases.deadline], [[0, 1], null]);
    });
  }

  it("before those with longer timeouts, and the log counts them", () => {
    const server = new Server();
    for (const timeoutMs of [T, 8000, 16_000, 8000, 2 * T]) server.connect({ timeoutMs });
    server.connect({ timeoutMs: 4000, isLocal: true });
    server.connect({ timeoutMs: 4000 }, { isOpen: false });
    server.at(2600, 100).leases.tick();
    assert.deepEqual([server.notes, server.leases.deadline], [[], START + 5100]);
    server.at(5100).leases.tick();
    assert.deepEqual([server.closed, server.leases.deadline], [[8000, 8000], START + 10_100]);
    const [{ hint: _, ...line }] = server.notes;
    assert.deepEqual(line, { level: "warn", area: "server", closed: 2, unheardMs: 5000 });
  });

  it("with a hint at the other side of the quorum", () => {
    const hints = [null, {}].map((tracker) => {
      const server = new Server({ tracker });
      server.connect();
      server.at(T).leases.tick();
      return server.notes[0].hint.split(",")[0];
    });
    assert.deepEqual(hints, ["check the leader", "check the followers"]);
  });

  it("only after a last look at the proof", () => {
    const server = new Server();
    server.connect();
    server.mono = server.provedAt = START + T;
    server.leases.tick();
    assert.deepEqual(server.closed, []);
  });
});

describe("a silent client", () => {
  const [HOLDER, DUE] = [{ ephemerals: 1 }, T - T / 8];
  const ROWS = [
    ["is left alone until an eighth of its timeout remains", HOLDER, {}, DUE - 1, false, DUE],
    ["with an ephemeral is reset then", HOLDER, {}, DUE, true, Infinity],
    ["without one is looked at again a sixteenth later", {}, {}, DUE, false, DUE + T / 16],
    ["gets the time of its last use", HOLDER, { usedAt: START + 9000 }, DUE, false, DUE + 9000],
    [
      "gets the time of its last report",
      HOLDER,
      { countedUntil: START + T + 9000 },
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
    ["shares the next look with others", HOLDER, { usedAt: START + 1 }, DUE, false, DUE + T / 16],
    ["is forgotten when it has left", HOLDER, { isOpen: false }, DUE, false, Infinity],
    ["is forgotten when it needs no lease", HOLDER, { needsLease: false }, DUE, false, Infinity],
  ];
  for (const [claim, facts, later, ms, isReset, nextMs] of ROWS) {
    it(claim, () => {
      const server = new Server();
      const conn = server.connect(facts, later);
      assert.deepEqual(server.at(ms).leases.silentHolders(), isReset ? [conn] : []);
      assert.equal(server.leases.silenceAt, START + nextMs);
      assert.deepEqual(server.notes, isReset ? [{ level: "info", area: "server", closed: 1 }] : []);
    });
  }
});
