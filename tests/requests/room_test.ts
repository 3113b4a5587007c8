// Where each limit of docs/operate/sizing.md begins to refuse. The tree is only a set of
// numbers here, so a test can stand on both sides of a limit. limits_test.ts fills real servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { ClientRoom } from "../../lib/server/requests/client_room.ts";
import { WIDE_LIMITS } from "../../lib/server/requests/limits.ts";
import { Refusals } from "../../lib/server/requests/refusals.ts";
import { CONNECTION_BYTES, SESSION_BYTES, Usage } from "../../lib/server/requests/usage.ts";
import { WriteRoom } from "../../lib/server/requests/write_room.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";

const [BUDGET, HEAP] = [64 * MIB, 32 * MIB];
const MANY_WATCHES = 64 * 1024;
const TIMEOUT_MS = 1000;
const [KNOWN_LIST, NEW_LIST] = [[], []];

/** A server that holds these amounts. `dead` is the part of `watches` that a sweep frees. */
function holding(amounts = {}, someLimits = {}) {
  const { data = 0, heap = 0, paged = 0, watches = 0, dead = 0, sessions = 0 } = amounts;
  const limits = { ...WIDE_LIMITS, budgetBytes: BUDGET, heapBytes: HEAP, ...someLimits };
  const table = (name) => ({ size: 0, heapBytes: 0, ...amounts[name] });
  const tree = {
    usedBytes: data,
    heapBytes: heap,
    memory: { paged, idle: amounts.idle ?? 0, collisions: table("collisions") },
    quotas: table("quotas"),
    acls: { ...table("acls"), hasList: (list) => list === KNOWN_LIST },
    sessions: { size: sessions, has: () => true },
    ephemeralCountOf: () => amounts.ephemerals ?? 0,
    watches: {
      usedBytes: watches,
      heapBytes: amounts.watchHeap ?? 0,
      idleBytes: amounts.watchIdle ?? 0,
      needsSweep: dead > 0,
      bytesOf: (conn) => conn.watchBytes,
      sweep() {
        this.usedBytes -= dead;
        this.needsSweep = false;
      },
    },
  };
  const [notes, connections, outstanding] = [[], new Set(), { size: 0 }];
  const note = (_level, _area, _text, fields) => notes.push(fields);
  const close = (conn) => {
    conn.isOpen = false;
    connections.delete(conn);
    tree.watches.usedBytes -= conn.watchBytes;
    clients.closed(conn);
  };
  const state = {
    limits,
    tree,
    connections,
    local: amounts.local ?? null,
    note,
    close,
    mono: 0,
    wall: 5000,
  };
  const clients = new ClientRoom(state);
  const usage = new Usage(tree, limits, () => clients.ownBytes);
  const writes = new WriteRoom(tree, outstanding, limits, usage, note);
  const open = (watchBytes = 0, ageMs = 0) => {
    const conn = { ...connection(watchBytes), establishedWall: state.wall - ageMs };
    connections.add(conn);
    tree.watches.usedBytes += watchBytes;
    return conn;
  };
  return Object.assign(state, { notes, outstanding, clients, usage, writes, open });
}

let lastSession = 0n;
const connection = (watchBytes = 0) => ({
  watchBytes,
  sessionId: ++lastSession,
  timeoutMs: TIMEOUT_MS,
  isOpen: true,
  client: { host: "h" },
});

/** In each row, `refuses` changes its answer when one amount reaches `edge`, and logs `limit`. */
function itRefuses(who, rows) {
  for (const [what, refuses, amount, edge, limit, others = {}, limits = {}] of rows) {
    it(`refuses ${what} for ${limit}, from ${amount} = ${edge} on`, () => {
      const [below, at] = [edge - 1, edge].map((n) => holding({ ...others, [amount]: n }, limits));
      assert.deepEqual([refuses(below), below.notes, refuses(at)], [false, [], true]);
      const [{ hint, ...fields }] = at.notes;
      assert.deepEqual(fields, { limit: at.limits[limit], ...who, times: 1 }, hint);
    });
  }
}

describe("the usage of memory", () => {
  it("adds up znodes, watches, sessions and connections", () => {
    const amounts = { data: 1, watches: 2, heap: 4, watchHeap: 8, sessions: 3, local: { size: 2 } };
    const { usage, open, tree, limits } = holding(amounts);
    open(), open();
    const [sessions, own] = [3 * SESSION_BYTES, 2 * SESSION_BYTES + 2 * CONNECTION_BYTES];
    assert.equal(usage.bytes, 1 + 2 + sessions + own);
    assert.equal(usage.heapBytes, 4 + 8 + sessions + 0.6 * own);
    assert.equal(new Usage(tree, limits).bytes, 1 + 2 + sessions);
  });

  it("counts idle records only beyond a 32nd of the budget", () => {
    const bytes = (idle) => holding({ idle, watchIdle: idle }).usage.bytes;
    assert.deepEqual([2 * MIB - 1, 2 * MIB + 5].map(bytes), [0, 10]);
  });
});

describe("the room for clients", () => {
  const leak = ({ clients }) => clients.refusesWatch(connection(MANY_WATCHES));
  const watch = ({ clients }) => clients.refusesWatch(connection(MANY_WATCHES - 1));
  const session = ({ clients }) => clients.refusesConnect(connection(), 0n);
  const bringBack = ({ clients }) => clients.refusesReturningWatches(connection());
  const reconnect = ({ clients, open }) => {
    const conn = open();
    clients.accepted(conn);
    return clients.refusesConnect(conn, conn.sessionId);
  };
  const isTurnedAway = ({ clients }, conn) => clients.refusesConnect(connection(), conn.sessionId);
  const areOpen = (conns) => conns.map(({ isOpen }) => isOpen);
  const KEY = { watchBytes: 8 * MIB };

  itRefuses({ client: "h" }, [
    ["one of many watches", leak, "watches", 62 * MIB, "budgetBytes"],
    ["a watch", watch, "watches", 63 * MIB, "budgetBytes"],
    ["a session", session, "watches", 53 * MIB, "budgetBytes", { data: 10 * MIB }],
    ["returning watches", bringBack, "watches", BUDGET, "budgetBytes"],
    ["a connection", reconnect, "watches", BUDGET - CONNECTION_BYTES, "budgetBytes"],
    ["clients of a full tree", bringBack, "watches", BUDGET / 16, "budgetBytes", { data: BUDGET }],
    ["clients of a full tree", bringBack, "watchHeap", HEAP / 16, "heapBytes", { heap: HEAP }],
    ["a session", session, "watchHeap", HEAP * 63 / 64, "heapBytes"],
    ["a session", session, "sessions", 3, "sessions", { local: { size: 2 } }, { sessions: 5 }],
    ["one of many watches", leak, "watches", 7 * MIB, "watchBytes", {}, KEY],
    ["a watch", watch, "watches", 8 * MIB, "watchBytes", {}, KEY],
    ["returning watches", bringBack, "watches", 9 * MIB, "watchBytes", {}, KEY],
    ["a watch after a sweep", watch, "watches", 9 * MIB, "watchBytes", { dead: MIB }, KEY],
    ["a session after a sweep", session, "watches", 64 * MIB, "budgetBytes", { dead: MIB }],
  ]);

  it("keeps the newest 64 open connections beyond the limit, and does not count them", () => {
    const { clients, open, close, notes } = holding({}, { connections: 1 });
    const accept = (conn = open()) => (clients.accepted(conn), conn);
    const [first, closing] = [accept(), accept()];
    closing.isOpen = false;
    const probes = Array.from({ length: 65 }, () => accept());
    assert.deepEqual(areOpen([first, probes[0], probes[1]]), [true, false, true]);
    assert.equal(clients.ownBytes, CONNECTION_BYTES);
    close(first);
    const refuses = (conn) => clients.refusesConnect(conn, 0n);
    assert.deepEqual([refuses(probes[1]), refuses(probes[2]), notes[0].limit], [false, true, 1]);
  });

  it("closes the largest newcomers for returning watches, but only as many as needed", () => {
    const server = holding({}, KEY);
    const conns = [2, 4].map((mib) => server.open(mib * MIB));
    conns.push(server.open(3 * MIB - 1));
    assert.deepEqual([bringBack(server), areOpen(conns)], [false, [true, true, true]]);
    server.open(1);
    const late = connection();
    assert.equal(server.clients.refusesReturningWatches(late), false);
    assert.deepEqual(areOpen(conns), [true, false, true]);
    assert.deepEqual([conns[1], late].map((conn) => isTurnedAway(server, conn)), [true, false]);
  });

  it("spares connections that are old, have few watches, or have returned themselves", () => {
    const server = holding({}, KEY);
    const { open, clients } = server;
    const conns = [open(MIB), open(MANY_WATCHES - 1), open(MANY_WATCHES, TIMEOUT_MS - 1)];
    clients.refusesReturningWatches(conns[0]);
    conns.push(open(9 * MIB, TIMEOUT_MS));
    assert.deepEqual([bringBack(server), areOpen(conns)], [true, [true, true, false, true]]);
  });

  it("closes connections when the tree exceeds the budget by a 32nd, and by at least 3 MiB", () => {
    for (const [budgetBytes, excess] of [[BUDGET, 3 * MIB], [128 * MIB, 4 * MIB]]) {
      const { clients, open, tree, usage } = holding({ watches: 20 * MIB }, { budgetBytes });
      const conns = [open(MIB / 2), open(excess - MIB), open(MIB)];
      tree.usedBytes = budgetBytes + excess - usage.bytes;
      clients.makeRoomForTree();
      assert.deepEqual(areOpen(conns), [true, true, true]);
      tree.usedBytes += 1;
      clients.makeRoomForTree();
      assert.deepEqual(areOpen(conns), [true, false, false]);
    }
  });

  const crowded = [
    ["leaves the clients their sixteenth", { data: 2 * BUDGET }, [4, 5], [true, false]],
    ["closes no connection without watches", { watches: 2 * BUDGET }, [0, 1], [true, false]],
    ["sweeps before it closes a connection", { watches: BUDGET, dead: BUDGET }, [5], [true]],
  ];
  for (const [claim, amounts, mibs, wanted] of crowded) {
    it(`${claim} when the tree needs room`, () => {
      const { clients, open } = holding(amounts);
      const conns = mibs.map((mib) => open(mib * MIB));
      clients.makeRoomForTree();
      assert.deepEqual(areOpen(conns), wanted);
    });
  }

  it("turns a session away for three timeouts, unless it ends or there is ample room", () => {
    const ample = BUDGET * 31 / 32 - 4 * MIB;
    const rows = [
      [(server) => server.mono = 3 * TIMEOUT_MS - 1, true],
      [(server) => server.mono = 3 * TIMEOUT_MS, false],
      [({ tree }) => tree.watches.usedBytes = ample, true],
      [({ tree }) => tree.watches.usedBytes = ample - 1, false],
      [({ tree }) => tree.sessions.has = () => false, false],
    ];
    for (const [change, wanted] of rows) {
      const [server, conn] = [holding({ watches: BUDGET }), connection(MIB)];
      assert.ok(server.clients.refusesReturningWatches(conn));
      change(server);
      assert.equal(isTurnedAway(server, conn), wanted, `${change}`);
    }
  });

  it("remembers only the last 100,000 sessions that it has turned away", () => {
    const [server, conn] = [holding({ watches: BUDGET }), connection()];
    for (conn.sessionId = 1n; conn.sessionId <= 100_001n; conn.sessionId++) {
      server.clients.refusesReturningWatches(conn);
    }
    assert.deepEqual([1n, 2n].map((sessionId) => isTurnedAway(server, { sessionId })), [
      false,
      true,
    ]);
  });
});

describe("the room for writes", () => {
  const znode = (stat = {}, childCount = 0) => ({
    dataLength: 5,
    childCount,
    stat: { version: 0, aversion: 0, ...stat },
  });
  const create = ({ writes }, list = KNOWN_LIST) => writes.refusesCreate(0xan, list, false);
  const ephemeral = ({ writes }) => writes.refusesCreate(0xan, KNOWN_LIST, true);
  const grow = ({ writes }) => writes.refusesData(0xan, znode(), 6);
  const set = ({ writes }, node = znode()) => writes.refusesData(0xan, node, 5);
  const setAcl = ({ writes }, node = znode()) => writes.refusesAcl(0xan, node, KNOWN_LIST);
  const newAcl = ({ writes }) => writes.refusesAcl(0xan, znode(), NEW_LIST);
  const txn = (zxid, op, length) => ({ header: { zxid, type: OpCode[op] }, bytes: { length } });
  const LARGE = { heapBytes: HEAP / 64 };

  itRefuses({ session: "0xa" }, [
    ["a create", create, "data", BUDGET, "budgetBytes"],
    ["a create", create, "data", MIB, "dataBytes", {}, { dataBytes: MIB }],
    ["a create", create, "paged", MIB, "pagedBytes", {}, { pagedBytes: MIB }],
    ["a create beside watches", create, "data", 54 * MIB, "budgetBytes", { watches: 10 * MIB }],
    ["a create beside a leak", create, "data", BUDGET / 2, "budgetBytes", { watches: BUDGET }],
    ["a create after a sweep", create, "data", BUDGET, "budgetBytes", { watches: 1, dead: 1 }],
    ["a create beside many quotas", create, "heap", HEAP, "heapBytes", { quotas: LARGE }],
    ["an ephemeral", ephemeral, "ephemerals", 7, "ephemerals", {}, { ephemerals: 7 }],
    ["longer data", grow, "data", BUDGET, "budgetBytes"],
    ["a new list", newAcl, "data", BUDGET, "budgetBytes"],
    ["a new list", newAcl, "heap", HEAP, "heapBytes", { acls: LARGE }],
    ["a first setACL", setAcl, "data", 66 * MIB, "budgetBytes"],
    ["a first setData", set, "data", 66 * MIB, "budgetBytes"],
    ["a first setData", set, "data", 260 * MIB, "budgetBytes", {}, { budgetBytes: 256 * MIB }],
  ]);

  it("allows changes that need no record, and first changes beside a leak of watches", () => {
    const full = holding({ data: 2 * BUDGET });
    assert.equal(set(full, znode({ version: 1 })), false);
    assert.equal(setAcl(full, znode({ aversion: 1 })), false);
    assert.equal(setAcl(full, znode({}, 1)), false);
    assert.equal(set(holding({ watches: 2 * BUDGET })), false);
  });

  it("allows a known list in a full table, and a small table in a full heap", () => {
    const full = holding({ acls: { size: 7 } }, { tableSize: 7 });
    assert.deepEqual([create(full), create(full, NEW_LIST)], [false, true]);
    assert.equal(newAcl(holding({ heap: HEAP, acls: { heapBytes: HEAP / 64 - 1 } })), false);
  });

  it("refuses growth when no quorum has room, but not in the middle of a multi", () => {
    const server = holding();
    assert.equal(create(server), false);
    server.writes.hasQuorum = () => false;
    assert.equal(create(server), false);
    server.writes.prepared(txn(1n, "multi", 10));
    assert.deepEqual([create(server), set(server)], [true, false]);
    assert.match(server.notes[0].hint, /start the voters that are down/);
  });

  it("delays every write while txns and their changes fill the window", () => {
    const { writes, outstanding } = holding({}, { proposedBytes: 2 * 512 + 100 });
    outstanding.size = 2;
    writes.prepared(txn(1n, "setData", 1));
    writes.prepared(txn(2n, "setData", 99));
    const delaysAfter = (zxid) => (writes.applied(zxid), writes.delays(OpCode.delete));
    assert.deepEqual([0n, 1n].map(delaysAfter), [true, false]);
  });

  it("delays growth of a full tree only behind txns that may change its size", () => {
    const rows = [
      // A txn of 10 bytes, its changes, the room before it, and whether growth waits.
      ["create", 1, 10, true],
      ["create", 1, 11, false],
      ["delete", 1, 0, true],
      ["delete", 1, 1, false],
      ["multi", 1, 0, true],
      ["closeSession", 1, 0, true],
      ["closeSession", 0, 0, false],
      ["setData", 1, 0, false],
    ];
    for (const [op, changes, room, waits] of rows) {
      const server = holding({ data: BUDGET - room });
      if (op === "create") create(server);
      server.writes.prepared(txn(1n, op, 10));
      server.outstanding.size = changes;
      const delayed = () =>
        ["create", "multi", "delete"].filter((op) => server.writes.delays(OpCode[op]));
      assert.deepEqual(delayed(), waits ? ["create", "multi"] : [], `${op} with room ${room}`);
      server.writes.applied(1n);
      assert.deepEqual(delayed(), []);
    }
  });
});

it("each kind of refusal is logged with advice, and again after ten seconds with its count", () => {
  const windows = [
    "proposedBytes",
    "requestBytes",
    "inTransitBytes",
    "sharedFromBytes",
    "diffBytes",
  ];
  const notes = [];
  const refusals = new Refusals(WIDE_LIMITS, (...note) => notes.push(note));
  for (const limit of ["quorum", ...Object.keys(WIDE_LIMITS)]) {
    if (windows.includes(limit)) continue;
    for (const now of [0, 9999, 10_000]) refusals.tell("a write", limit, now, {});
    assert.deepEqual(notes.map((note) => note[3].times), [1, 2]);
    const [[level, area, text, fields]] = notes.splice(0);
    assert.deepEqual([level, area, "limit" in fields], ["error", "server", limit !== "quorum"]);
    assert.match(text, /^refused a write: \S+ \w/);
    assert.match(fields.hint, /^(delete|spread|find) /);
  }
});
