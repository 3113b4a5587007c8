// Freed memory is used again: under seeded churn, gaps stay small and every moved byte stays right.
// Runs in its own process: after other files, its long paths take much longer to encode.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { NodeStore } from "../../lib/server/tree/node_store.ts";
import { ROOT } from "../../lib/server/tree/nodes.ts";
import { Seeded } from "../support/generate.ts";

/** Empty pages, the last page of each size, and the gaps of two rounds. */
const SLACK = 9 * MIB;

/** As `Buffer.alloc(length, text)`, which is slow on Deno. */
const filled = (length, text) => Buffer.from("".padEnd(length, text));

function newStore() {
  const store = new NodeStore({ digest: false });
  const stat = store.nodes.stat(ROOT);
  return {
    store,
    create(path, data) {
      store.locate(path);
      store.make(path, data, -1, stat);
    },
    remove: (path) => store.remove(store.find(path), path, assert.fail),
  };
}

for (const seed of [1, 2, 3]) {
  it(`znodes of changing sizes leave few gaps, and keep their data (seed ${seed})`, () => {
    const [dice, sizes] = [new Seeded(seed), new Map()];
    const { store, create, remove } = newStore();
    for (let round = 0; round < 8; round++) {
      const [size, spread] = [
        dice.pick([200, 900, 4000, 25_000]) * (1 + round / 10),
        dice.below(2),
      ];
      for (let n = 0; n < Math.min(20_000, 20 * MIB / size); n++) {
        const path = `/${round}-${n}`;
        sizes.set(path, Math.floor(size) - spread * dice.below(size));
        create(path, filled(sizes.get(path), path));
      }
      for (const path of sizes.keys()) {
        const choice = dice.below(path.startsWith(`/${round}-`) ? 20 : 2);
        if (choice === 1) {
          sizes.set(path, dice.below(sizes.get(path)));
          store.setData(store.find(path), filled(sizes.get(path), path));
        } else if (choice > 1) {
          sizes.delete(path);
          remove(path);
        }
      }
      const { held, used } = store.nodes;
      assert.ok(held < used * 1.05 + SLACK, `round ${round}: ${held} for ${used}`);
      for (const [path, length] of sizes) {
        assert.ok(filled(length, path).equals(store.nodes.data(store.find(path))), path);
      }
    }
  });
}

it("the records of deleted znodes go back, and those between survivors count as idle", () => {
  const { store, create, remove } = newStore();
  const paths = Array.from({ length: 100_000 }, (_, n) => `/${n}`);
  for (let round = 0; round < 2; round++) {
    for (const path of paths) create(path, null);
    paths.filter((_, n) => n % 100 > 0).forEach(remove);
    assert.ok(store.nodes.idle > 3 * MIB);
    paths.filter((_, n) => n % 100 === 0).forEach(remove);
    assert.ok(store.nodes.idle < MIB / 2);
    assert.deepEqual([store.nodes.count, store.nodes.bound], [1, paths.length + 2]);
  }
});
