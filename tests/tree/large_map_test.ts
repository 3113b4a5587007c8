// The map with shards, held against a plain one.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LargeMap } from "../../lib/server/tree/large_map.ts";
import { seeded } from "../support/data/tree_txns.ts";

for (const keyOf of [Number, String]) {
  it(`a large map with ${keyOf.name} keys agrees with a Map while it grows and shrinks`, () => {
    const [large, plain, below] = [new LargeMap(), new Map(), seeded(1)];
    for (const setsInTen of [9, 1, 7]) {
      for (let step = 0; step < 50_000; step++) {
        const key = keyOf(below(40_000) - 100);
        assert.equal(large.get(key), plain.get(key));
        if (below(10) < setsInTen) { for (const map of [large, plain]) map.set(key, step); }
        else assert.equal(large.delete(key), plain.delete(key));
      }
      assert.equal(large.size, plain.size);
      assert.deepEqual(large.values().sort(), [...plain.values()].sort());
    }
  });
}
