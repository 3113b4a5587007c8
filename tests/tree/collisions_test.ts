// Names whose checksums collide in the index of paths. They must not cost more than others, and
// must behave in the same way.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crc32, CRC32_START } from "../../lib/base/crc32.ts";
import { NodeStore } from "../../lib/server/tree/node_store.ts";
import { DISTANCE_MAX, PathIndex, SAME_MAX } from "../../lib/server/tree/path_index.ts";
import { collidingNames, sumFor } from "./colliding.ts";
import { ZERO_STAT } from "../support/data/stats.ts";
import { seeded } from "../support/data/tree_txns.ts";

const STAT = { ...ZERO_STAT, czxid: 1n, mzxid: 1n, pzxid: 1n };
const NO_DATA = new Uint8Array(0);
const COUNT = 2000;

function newStore(): NodeStore {
  return new NodeStore({ digest: true, extendedTypes: false, emulate353Ttl: false });
}

function make(store: NodeStore, path: string): void {
  store.locate(path);
  assert.equal(store.node, 0, `${path} does not exist yet`);
  store.make(path, NO_DATA, store.acls.use(null), STAT);
}

const unmake = (store: NodeStore, path: string): void =>
  store.remove(store.find(path), path, () => {});

describe("colliding names", () => {
  it("collide", () => {
    const sums = collidingNames(100, "sum").map((name) =>
      crc32(CRC32_START, new TextEncoder().encode(`/${name}`))
    );
    assert.equal(new Set(sums).size, 1);
    assert.equal(new Set(collidingNames(COUNT, "sum")).size, COUNT);
    assert.equal(new Set(collidingNames(COUNT, "bucket")).size, COUNT);
  });

  for (const how of ["sum", "bucket"] as const) {
    it(`are found, deleted and created again like others (one ${how})`, () => {
      const store = newStore();
      const names = collidingNames(COUNT, how);
      for (const name of names) make(store, `/${name}`);
      const digest = store.digestSum.value;
      const nodes = names.map((name) => store.find(`/${name}`));
      assert.equal(new Set(nodes).size, COUNT);
      names.forEach((name, i) => assert.equal(store.nodes.path(nodes[i]), `/${name}`));
      // Also below them and next to them.
      make(store, `/${names[COUNT - 1]}/child`);
      assert.notEqual(store.find(`/${names[COUNT - 1]}/child`), 0);
      assert.equal(store.find(`/${names[0]}x`), 0);
      unmake(store, `/${names[COUNT - 1]}/child`);
      const gone = names.filter((_, i) => i % 3 !== 1);
      for (const name of gone) unmake(store, `/${name}`);
      names.forEach((name, i) => {
        assert.equal(store.find(`/${name}`) !== 0, i % 3 === 1, name);
      });
      for (const name of gone.toReversed()) make(store, `/${name}`);
      for (const name of names) assert.notEqual(store.find(`/${name}`), 0);
      assert.equal(store.digestSum.value, digest);
    });

    it(`make no search longer than its limit (one ${how})`, () => {
      const sums = collidingNames(COUNT, how).map((name) =>
        crc32(CRC32_START, new TextEncoder().encode(`/${name}`))
      );
      const index = new PathIndex();
      const refused = sums.filter((sum, i) => !index.add(i + 1, sum | 0)).length;
      const limit = how === "sum" ? SAME_MAX : DISTANCE_MAX;
      assert.equal(refused, COUNT - limit);
    });
  }
});

describe("the path index", () => {
  const homes = {
    "anywhere": (n) => Math.imul(n, 0x2545f491),
    "all over one shard": (n) => sumFor(n << 14) | 0,
    "around the end of one shard": (n) => sumFor((n - 512) << 12) | 0,
  };
  for (const [where, sumOf] of Object.entries(homes)) {
    it(`agrees with a Map while entries come and go ${where}`, () => {
      const below = seeded(5);
      const index = new PathIndex();
      const held = new Map();
      for (let step = 0; step < 20_000; step++) {
        const node = 1 + below(10 + (step >> 5));
        const sum = held.get(node) ?? sumOf(below(1024));
        const found = [];
        for (let at = index.find(sum); at !== 0; at = index.find(sum, at)) found.push(at);
        const expected = [...held.keys()].filter((other) => held.get(other) === sum);
        assert.deepEqual(found.sort(), expected.sort(), `step ${step}`);
        assert.equal(index.remove(node, sum), held.has(node));
        if (held.delete(node)) continue;
        assert.ok(index.add(node, sum));
        held.set(node, sum);
      }
    });
  }
});
