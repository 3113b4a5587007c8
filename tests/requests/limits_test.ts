// Each limit, set low: what it refuses, what it still allows, and what makes room again.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe } from "node:test";
import { GIB, MIB } from "../../lib/base/memory.ts";
import {
  writeCreateRequest,
  writeSetDataRequest,
  writeSetWatches,
} from "../../lib/codec/records/client.ts";
import { limitsFor, WIDE_LIMITS } from "../../lib/server/requests/limits.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { collidingNames } from "../tree/colliding.ts";

const { SYSTEMERROR, MARSHALLINGERROR, NONODE } = ErrorCode;
const KB = "x".repeat(1000);
const ownList = (i) => [...OPEN, { perms: 1, id: { scheme: "digest", id: `user${i}:x` } }];
const refusals = (world) => world.notes.filter((text) => text.startsWith("refused"));

function limited(limits, instant = true) {
  const world = new FakeServer({ limits, instant });
  return [world, world.connect()];
}

/** How many requests get the usual answer before one is refused. */
function untilRefused(ask, usual = 0) {
  for (let count = 0; count < 100_000; count++) {
    const err = ask(count);
    if (err === SYSTEMERROR) return count;
    assert.equal(err, usual);
  }
  assert.fail("nothing was refused");
}

function askCreates(client, count) {
  const request = { path: "/n", data: new Uint8Array(1000), acl: OPEN, flags: 2 };
  for (let i = 0; i < count; i++) {
    client.ask(OpCode.create, (out) => writeCreateRequest(out, request));
  }
}

function errorsAfterFlushes(world, client) {
  while (world.server.inspection.outstanding > 0) world.flush();
  return client.replies().map(({ header }) => header.err);
}

describe("a full tree", () => {
  const LOGGED = {
    dataBytes: /their share/,
    budgetBytes: /fill the memory/,
    pagedBytes: /maxPagedMemory/,
  };
  for (const [name, logged] of Object.entries(LOGGED)) {
    it(`refuses only growth at ${name}, until znodes are deleted`, () => {
      const [world, client] = limited({ [name]: 6 * MIB });
      const data = KB.repeat(16);
      const count = untilRefused((i) => client.create(`/n${i}`, data));
      assert.ok(count > 300 && count <= 384, `${count}`);
      assert.equal(world.log.at(-1).header.type, OpCode.error);
      assert.equal(client.set("/n0", `${data}x`), SYSTEMERROR);
      assert.equal(client.setAcl("/n0", ownList(0)), SYSTEMERROR);
      assert.equal(client.create("/n0"), ErrorCode.NODEEXISTS);
      assert.deepEqual([client.set("/n0", data), client.setAcl("/n0", OPEN)], [0, 0]);
      assert.equal(world.connect().read(OpCode.getData, "/n0", true).err, 0);
      assert.equal(refusals(world).length, 1);
      assert.match(refusals(world)[0], logged);
      for (let i = 0; i < count; i++) assert.equal(client.delete(`/n${i}`), 0);
      assert.equal(client.create("/again", data), 0);
      assert.equal(world.tree.check.mismatches, 0);
    });
  }

  it("refuses first changes of znodes when they have used up the reserve", () => {
    const [world, client] = limited({ budgetBytes: 3 * MIB });
    untilRefused((i) => client.create(`/n${i}`));
    assert.equal(client.set("/n0", ""), 0);
    const count = untilRefused((i) => client.setAcl(`/n${i}`, OPEN));
    assert.ok(count > 20_000 && world.tree.usedBytes < 5.1 * MIB);
    assert.equal(client.set(`/n${count}`, ""), SYSTEMERROR);
    const allowed = [client.set("/n0", ""), client.setAcl("/", OPEN), client.delete("/n1")];
    assert.deepEqual(allowed, [0, 0, 0]);
  });

  it("takes shorter data, and closes the gaps that it leaves", () => {
    const [world, client] = limited({ budgetBytes: 16 * MIB });
    const count = untilRefused((i) => client.create(`/n${i}`, KB.repeat(16)));
    for (let i = 0; i < count; i += 2) assert.equal(client.set(`/n${i}`, KB.repeat(14)), 0);
    assert.ok(world.tree.memory.held < 18.5 * MIB);
  });

  it("lets a create wait for the deletion before it", () => {
    const [world, client] = limited({ dataBytes: 100_000 }, false);
    askCreates(client, 200);
    assert.equal(errorsAfterFlushes(world, client).at(-1), SYSTEMERROR);
    askCreates(client, 1);
    assert.deepEqual(errorsAfterFlushes(world, client), [SYSTEMERROR], "the tree is really full");
    client.ask(OpCode.delete, (out) => (out.ustring("/n0000000001"), out.int(-1)));
    askCreates(client, 1);
    assert.deepEqual(errorsAfterFlushes(world, client), [0, 0]);
  });

  it("lets no create wait for writes that add nothing", () => {
    const [world, client] = limited({ dataBytes: 100_000 }, false);
    askCreates(client, 1);
    world.flush();
    const logged = world.log.length;
    const request = { path: "/n0000000000", data: new Uint8Array(1000), version: -1 };
    for (let i = 0; i < 200; i++) {
      client.ask(OpCode.setData, (out) => writeSetDataRequest(out, request));
    }
    askCreates(client, 1);
    assert.equal(world.log.length - logged, 201);
    assert.deepEqual(errorsAfterFlushes(world, client), Array(202).fill(0));
  });

  it("counts the writes that are not applied yet", () => {
    const [world, client] = limited({ dataBytes: 100_000 }, false);
    askCreates(client, 500);
    world.flush();
    assert.ok(Math.abs(world.tree.usedBytes - 100_000) < 5000, `${world.tree.usedBytes}`);
  });
});

describe("writes under way", () => {
  it("wait beyond the limit of proposals, until others are applied", () => {
    const [world, client] = limited({ proposedBytes: 20_000 }, false);
    for (let round = 0; round < 2; round++) {
      const logged = world.log.length;
      askCreates(client, 15);
      assert.equal(world.log.length - logged, 10);
      assert.deepEqual(errorsAfterFlushes(world, client), Array(15).fill(0));
    }
  });

  it("wait in their socket beyond the limit of bytes", () => {
    const [world, client] = limited({ requestBytes: 10_000 }, false);
    askCreates(client, 15);
    assert.deepEqual([client.isHeld, world.server.inspection.outstanding], [true, 10]);
    world.flush();
    world.flush();
    assert.equal(client.replies().filter(({ header }) => header.err === 0).length, 15);
  });
});

describe("a full table", () => {
  for (const limits of [{ tableSize: 20 }, { heapBytes: 20_000 }]) {
    it(`refuses only new access lists at ${Object.keys(limits)}`, () => {
      const [, client] = limited(limits);
      const count = untilRefused((i) => client.create(`/n${i}`, "", 0, ownList(i)));
      assert.ok(count >= 19 && count < 25, `${count}`);
      assert.equal(client.setAcl("/n0", ownList(-1)), SYSTEMERROR);
      assert.equal(client.create("/known", "", 0, ownList(0)), 0);
      assert.equal(client.delete(`/n${count - 1}`), 0);
      assert.equal(client.create("/new", "", 0, ownList(-1)), 0);
    });
  }

  it("of quotas refuses creates", () => {
    const [, client] = limited({ tableSize: 20 });
    const addQuota = (i) =>
      client.create(`/zookeeper/quota/q${i}`) ||
      client.create(`/zookeeper/quota/q${i}/zookeeper_limits`, "count=1,bytes=-1");
    assert.equal(untilRefused(addQuota), 20);
  });

  it("of colliding paths refuses creates", () => {
    const [[, client], names] = [limited({ tableSize: 20 }), collidingNames(60, "sum")];
    assert.equal(untilRefused((i) => client.create(`/${names[i]}`)), 32 + 20);
  });
});

it("too many ephemerals cost only their session", () => {
  const [world, client] = limited({ ephemerals: 10 });
  assert.equal(untilRefused((i) => client.create(`/e${i}`, "", 1)), 10);
  assert.deepEqual([client.create("/plain"), world.connect().create("/other", "", 1)], [0, 0]);
});

describe("too many watches", () => {
  const watch = (client, path) => client.read(OpCode.exists, path, true).err;
  const leak = (client) =>
    untilRefused((i) => watch(client, `/${client.sessionId}${KB}${i}`), NONODE);

  it("are refused to the client that leaks them, and end with it", () => {
    const [world, client] = limited({ watchBytes: MIB });
    const count = leak(client);
    for (const op of [OpCode.getData, OpCode.getChildren]) {
      assert.deepEqual([client.read(op, "/", true).err, client.read(op, "/").err], [
        SYSTEMERROR,
        0,
      ]);
    }
    const added = client.call(OpCode.addWatch, (out) => (out.ustring("/"), out.int(0)));
    assert.equal(added.err, SYSTEMERROR);
    const other = world.connect();
    assert.deepEqual([watch(other, "/"), other.create("/a")], [0, 0]);
    client.close();
    assert.ok(leak(other) >= count - 1);
  });

  /** Returns how many watches the client has brought back when it is closed, or 1000. */
  function bringBack(client) {
    let count = 0;
    for (; !client.isClosed && count < 1000; count++) {
      const existWatches = [`/${client.sessionId}-${KB}${count}`];
      const lists = { relativeZxid: 0n, dataWatches: [], existWatches, childWatches: [] };
      client.ask(OpCode.setWatches, (out) => writeSetWatches(out, lists), -8);
    }
    return count;
  }

  function isLetIn(world, { sessionId }) {
    const again = world.dial();
    again.connect(10_000, { id: sessionId });
    return !again.isClosed;
  }

  for (const name of ["watchBytes", "budgetBytes"]) {
    it(`are refused to everybody at ${name}, and last to those who bring them back`, () => {
      const [world, late] = limited({ [name]: 2 * MIB });
      const others = Array.from({ length: 10 }, () => world.connect());
      assert.equal(others.map(leak).at(-1), 0);
      assert.ok(world.tree.watches.usedBytes < 2 * MIB + 2000);
      world.wall += 10_000; // the others were here before that client lost its member
      const count = bringBack(late);
      assert.ok(count > 20 && count < 300, `${count}`);
      assert.ok(!isLetIn(world, late) && others.every(({ isClosed }) => !isClosed));
      for (const other of others) other.close();
      assert.ok(isLetIn(world, late));
    });

    it(`of a new client give way to those that come back, at ${name}`, () => {
      const [world, late] = limited({ [name]: 2 * MIB });
      const [modest, greedy] = [world.connect(), world.connect()];
      watch(modest, "/");
      leak(greedy);
      assert.equal(bringBack(late), 1000);
      assert.deepEqual([greedy.isClosed, modest.isClosed], [true, false]);
      assert.ok(!isLetIn(world, greedy));
    });
  }

  it("that have come back do not give way to others that come back", () => {
    const [world, first] = limited({ budgetBytes: 1.5 * MIB });
    assert.equal(bringBack(first), 1000);
    assert.ok(bringBack(world.connect()) < 1000 && !first.isClosed);
  });

  it("cost only their client when the tree needs the memory", () => {
    const [world, greedy] = limited({ budgetBytes: 32 * MIB });
    const writer = world.connect();
    watch(writer, "/");
    leak(greedy);
    let most = 0;
    const count = untilRefused((i) => {
      most = Math.max(most, world.tree.usedBytes + world.tree.watches.usedBytes);
      return writer.create(`/n${i}`, KB.repeat(16));
    });
    assert.ok(count > 1900 && most < 35.1 * MIB, `${count} znodes, ${most} bytes`);
    assert.deepEqual([greedy.isClosed, writer.isClosed], [true, false]);
    assert.match(refusals(world).join(), /to keep the connection with the most watches/);
  });

  it("stay if they have less than half of the budget, and the tree stops", () => {
    const [world, cache] = limited({ budgetBytes: 16 * MIB });
    for (let i = 0; i < 7000; i++) watch(cache, `/${KB}${i}`);
    const writer = world.connect();
    assert.ok(untilRefused((i) => writer.create(`/n${i}`, KB.repeat(16))) < 600);
    assert.ok(!cache.isClosed);
  });

  it("may take the budget that znodes leave, and give it back", () => {
    const [world, client] = limited({ budgetBytes: 8 * MIB });
    const other = world.connect();
    assert.ok(leak(client) > 7000);
    assert.deepEqual([watch(other, "/"), other.create("/a")], [0, 0]);
    client.close();
    assert.ok(untilRefused((i) => other.create(`/n${i}`, KB)) > 7000);
  });
});

it("sessions stop before the budget is full, and writes go on", () => {
  // The last connection falls into the last 64th of this budget, so only its session is refused.
  const [world, client] = limited({ budgetBytes: 357_000 });
  while (!world.connect().isClosed) assert.ok(world.tree.sessions.size < 47);
  assert.ok(world.tree.sessions.size > 40);
  assert.match(refusals(world)[0], /a session: .* fill the memory/);
  assert.equal(client.create("/a"), 0);
});

it("a session beyond the limit is refused without a txn, and an old one may reconnect", () => {
  const [world, client] = limited({ sessions: 1 });
  assert.deepEqual([world.connect().isClosed, world.log.length], [true, 1]);
  assert.match(refusals(world)[0], /a session/);
  const again = world.dial();
  again.connect(10_000, { id: client.sessionId });
  assert.equal(again.create("/a"), 0);
});

it("local sessions count for the limit of sessions", () => {
  const world = new FakeServer({ limits: { sessions: 2 }, server: { localSessions: true } });
  assert.deepEqual([1, 2, 3].map(() => world.connect().isClosed), [false, false, true]);
  assert.equal(world.tree.sessions.size, 0);
});

it("a connection beyond the limit is closed, unless it is a probe", () => {
  const [world, client] = limited({ connections: 1 });
  assert.ok(world.connect().isClosed);
  assert.match(refusals(world)[0], /a connection/);
  const silent = Array.from({ length: 100 }, (_, i) => world.dial(`10.0.0.${i}`));
  const probe = world.dial();
  probe.raw(new TextEncoder().encode("ruok"));
  assert.equal(new TextDecoder().decode(probe.take()), "ruok\n");
  assert.equal(silent.filter(({ isClosed }) => !isClosed).length, 63);
  client.close();
  assert.ok(!world.connect().isClosed);
});

it("a list beyond the limit is refused, and sets no watch", () => {
  const [world, client] = limited({ listBytes: 2500 });
  const list = () => [
    client.read(OpCode.getChildren2, "/", true).err,
    client.call(OpCode.getEphemerals, (out) => out.ustring("/")).err,
    world.tree.watches.child.size,
  ];
  for (const i of [1, 2, 3]) client.create(`/${KB}${i}`, "", 1);
  assert.deepEqual(list(), [MARSHALLINGERROR, MARSHALLINGERROR, 0]);
  client.delete(`/${KB}1`);
  assert.deepEqual(list(), [0, 0, 1]);
});

it("the limits follow the memory as the manual says", () => {
  const manual = readFileSync(new URL("../../docs/operate/sizing.md", import.meta.url), "utf8");
  const settings = { maxDataMemoryKb: 0, maxWatchMemoryKb: 0, maxTableSize: 4e6 };
  const machines = [1, 8, 32].map((gib) => limitsFor(settings, gib * GIB, gib * GIB / 2));
  for (const name of ["budgetBytes", "heapBytes", "listBytes", "diffBytes"]) {
    const cells = machines.map((limits) => Math.floor(limits[name] / MIB).toLocaleString("en"));
    assert.ok(manual.includes(`| ${cells.join(" MiB | ")} MiB |`), `${name}: ${cells.join(" ")}`);
  }
  assert.equal(limitsFor(settings, 272 * MIB).budgetBytes, 128 * MIB);
  const raised = limitsFor({ ...settings, maxDataMemoryKb: 300 * 1024 }, 272 * MIB);
  assert.deepEqual([raised.dataBytes, raised.budgetBytes], [300 * MIB, 320 * MIB]);
});

it("the keys set their limits, and data and watches together raise the budget", () => {
  const keys = {
    maxDataMemoryKb: 200 * 1024,
    maxWatchMemoryKb: 100 * 1024,
    maxPagedMemoryKb: 1024,
  };
  const { budgetBytes, watchBytes, pagedBytes } = limitsFor(keys, 272 * MIB);
  assert.deepEqual([budgetBytes, watchBytes, pagedBytes], [320 * MIB, 100 * MIB, MIB]);
  assert.equal(limitsFor({ ...keys, maxWatchMemoryKb: 0 }).watchBytes, 16 * GIB);
  assert.ok(WIDE_LIMITS.budgetBytes > 500 * GIB);
});

it("ephemerals and writes under way may grow with the memory, up to a fixed limit", () => {
  for (const [gib, ...wanted] of [[1, 2 ** 20, 8 * MIB, 2 * MIB], [32, 4e6, 64 * MIB, 8 * MIB]]) {
    const limits = limitsFor({ maxTableSize: 4e6 }, gib * GIB, gib * GIB / 2);
    assert.deepEqual([limits.ephemerals, limits.proposedBytes, limits.requestBytes], wanted);
  }
  const diffBytes = (heap) => limitsFor({}, GIB, heap).diffBytes;
  assert.deepEqual([GIB / 4, 4 * GIB].map(diffBytes), [16 * MIB, 32 * MIB]);
});
