// Each limit, set low: what it refuses, what it still allows, and what makes room again.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { GIB, MIB } from "../../lib/base/memory.ts";
import { writeCreateRequest, writeSetWatches } from "../../lib/records/client.ts";
import { limitsFor } from "../../lib/server/limits.ts";
import { ErrorCode, OpCode } from "../../lib/txn/opcodes.ts";
import { FakeServer, OPEN } from "../support/fakes/server.ts";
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
  for (let count = 0; count < 20_000; count++) {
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

describe("a full tree", () => {
  const LOGGED = { dataBytes: /their share/, heldBytes: /the gaps/, pagedBytes: /maxPagedMemory/ };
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

  it("refuses changes that need memory when they have used up the reserve", () => {
    const [world, client] = limited({ heldBytes: 8 * MIB });
    const [long, short] = [KB.repeat(16), KB.repeat(14)];
    untilRefused((i) => client.create(`/n${i}`, long));
    assert.ok(untilRefused((i) => client.set(`/n${2 * i}`, short)) > 100);
    assert.ok(world.tree.memory.held < 10.5 * MIB);
    assert.deepEqual([client.set("/n1", long), client.setAcl("/n1", OPEN)], [
      SYSTEMERROR,
      SYSTEMERROR,
    ]);
    assert.deepEqual([client.set("/n0", short), client.setAcl("/", OPEN), client.delete("/n1")], [
      0,
      0,
      0,
    ]);
  });

  it("counts the writes that are not applied yet", () => {
    const [world, client] = limited({ dataBytes: 100_000 }, false);
    askCreates(client, 500);
    world.flush();
    assert.ok(Math.abs(world.tree.usedBytes - 100_000) < 5000, `${world.tree.usedBytes}`);
  });
});

describe("writes under way", () => {
  it("are refused beyond the limit of changes, until they are applied", () => {
    const [world, client] = limited({ changes: 20 }, false);
    for (let round = 0; round < 2; round++) {
      askCreates(client, 15);
      world.flush();
      assert.equal(client.replies().filter(({ header }) => header.err === 0).length, 10);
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
  for (const limits of [{ tableSize: 20 }, { tableBytes: 15_000 }]) {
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

  it("are refused to everybody at the limit, where setWatches closes its connection", () => {
    const [world] = limited({ watchBytes: MIB });
    while (leak(world.connect()) > 0) assert.ok(world.tree.watches.usedBytes < MIB + 2000);
    const late = world.connect();
    const lists = { relativeZxid: 0n, dataWatches: [], existWatches: ["/a"], childWatches: [] };
    late.ask(OpCode.setWatches, (out) => writeSetWatches(out, lists), -8);
    assert.ok(late.isClosed);
  });
});

it("a session beyond the limit is refused without a txn, and an old one may reconnect", () => {
  const [world, client] = limited({ sessions: 1 });
  assert.deepEqual([world.connect().isClosed, world.log.length], [true, 1]);
  assert.match(refusals(world)[0], /a session/);
  const again = world.dial();
  again.connect(10_000, { id: client.sessionId });
  assert.equal(again.create("/a"), 0);
});

it("a connection beyond the limit is closed", () => {
  const [world, client] = limited({ connections: 1 });
  assert.ok(world.dial().isClosed);
  assert.match(refusals(world)[0], /a connection/);
  client.close();
  assert.ok(!world.dial().isClosed);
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
  const settings = { maxDataMemoryKb: 0, maxWatchMemoryKb: 0, maxSessions: 500_000 };
  const shown = (...memory) => {
    const { dataBytes, watchBytes, sessions, connections } = limitsFor(settings, ...memory);
    return [Math.floor(dataBytes / MIB), watchBytes / MIB, sessions, connections];
  };
  assert.deepEqual(shown(512 * MIB), [256, 48, 65_536, 16_384]);
  assert.equal(limitsFor(settings, 256 * MIB).heldBytes, 100 * MIB);
  assert.deepEqual(shown(32 * GIB, 4 * GIB), [21_760, 4080, 500_000, 262_144]);
});
