// Freed memory of watched paths is used again: under seeded churn, gaps stay small.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MIB } from "../../../lib/base/memory.ts";
import { PathWatches } from "../../../lib/server/tree/path_watches.ts";
import { Seeded } from "../../support/generate.ts";

/** Empty pages, the last page of each size, and the gaps of two rounds. */
const SLACK = 9 * MIB;

it("watched paths of changing lengths leave few gaps, and keep their watchers", () => {
  const [dice, watches, model] = [new Seeded(1), new PathWatches(), new Map()];
  for (const length of [500, 700, 900, 1100]) {
    const paths = Array.from({ length: 12_000 }, (_, n) => `/${n}`.padEnd(length, "p"));
    for (const path of paths) {
      model.set(path, Array.from({ length: 1 + dice.below(30) }, (_, n) => 8 * n + dice.below(8)));
      for (const slot of model.get(path).toReversed()) {
        watches.set(watches.findOrAdd(path), slot, 1);
      }
    }
    for (const path of paths.filter(() => dice.below(20) > 0)) {
      watches.update(watches.find(path), () => 0);
      model.delete(path);
    }
    assert.ok(watches.slab.reserved < watches.used + SLACK);
    for (const [path, slots] of model) {
      const found = [];
      watches.update(watches.find(path), (slot, modes) => found.push(slot) && modes);
      assert.deepEqual(found, slots);
    }
  }
});
