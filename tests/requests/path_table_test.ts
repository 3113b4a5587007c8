import assert from "node:assert/strict";
import { it } from "node:test";
import { PathTable } from "../../lib/server/requests/path_table.ts";
import { SeededRandom } from "../support/data/store_kit.ts";

for (const sums of [1, 20, 300]) {
  it(`a table of 300 paths with ${sums} checksums behaves as a Map, with short chains`, () => {
    const random = new SeededRandom(sums);
    const table = new PathTable();
    const model = new Map();
    for (let step = 0; step < 20_000; step++) {
      const i = random.below(300);
      const entry = { path: `/n${i}`, pathSum: i % sums, chain: null };
      const found = table.get(entry.path, entry.pathSum);
      assert.equal(found, model.get(i));
      if (found === undefined) {
        table.add(entry);
        model.set(i, entry);
      } else {
        table.remove(found);
        model.delete(i);
      }
      assert.equal(table.size, model.size);
      let length = 0;
      for (let at = entry; at !== null; at = at.chain) length += 1;
      assert.ok(length <= 8);
    }
  });
}
