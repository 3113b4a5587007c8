// Which names share a row when there are too many.

import assert from "node:assert/strict";
import { it } from "node:test";
import { foldedNames } from "../../lib/server/usage/folding.ts";
import { widerPath } from "../../lib/server/usage/names.ts";
import { Seeded } from "../support/generate.ts";

const many = (count, nameOf) => Array.from({ length: count }, (_, i) => nameOf(i));

it("a busy subtree keeps its row beside thousands of names that share only the root", () => {
  const names = [...many(3000, (i) => `/p/n${i}`), ...many(3000, (i) => `/gone${i}/y`)];
  assert.deepEqual(
    foldedNames(names, 50, widerPath),
    [...many(3000, () => "/p/**"), ...many(3000, () => "/**")],
  );
});

it("the rows fit, each covers its names, and no subtree with a tenth of them goes to /**", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new Seeded(seed);
    const parents = many(1 + random.below(30), (i) => `/a${i % 7}` + `/b${i}`.repeat(i % 3));
    const sizes = parents.map(() => 1 + random.below(1 + random.below(400)));
    const names = [
      ...new Set(parents.flatMap((parent, at) => many(sizes[at], (i) => `${parent}/n${i}`))),
      ...many(random.below(1000), (i) => `/lone${i}`),
    ];
    const rowsMax = 50 + random.below(200);
    const rows = foldedNames(names, rowsMax, widerPath);
    assert.ok(new Set(rows).size <= rowsMax, `seed ${seed}`);
    names.forEach((name, i) => assert.ok(name.startsWith(rows[i].replace(/\*\*$/, "")), name));
    for (const top of many(7, (i) => `/a${i}/`)) {
      const lost = names.filter((name, i) => name.startsWith(top) && rows[i] === "/**");
      assert.ok(lost.length < names.length / 10, `seed ${seed}, ${top}`);
    }
  }
});
