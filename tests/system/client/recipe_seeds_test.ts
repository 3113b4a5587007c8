// The recipes under the simulator's faults.

import assert from "node:assert/strict";
import { it } from "node:test";
import { runRecipes } from "./recipe_seeds.ts";

it("recipes keep their promises in three seeds, in which locks are granted, kept and lost", async () => {
  const runs = [];
  for (let seed = 1; seed <= 3; seed++) runs.push(await runRecipes(seed));
  assert.deepEqual(runs.map(({ wrong }) => wrong), runs.map(() => []));
  assert.ok(runs.some(({ grants, losses }) => grants > 20 && losses > 0));
  assert.ok(runs.some(({ outlived }) => outlived > 0));
});
