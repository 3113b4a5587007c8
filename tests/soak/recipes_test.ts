// More seeds of the client's recipes, and planted faults which show that their checks can fail.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Leases } from "../../lib/server/requests/leases.ts";
import { runRecipes } from "../system/client/recipe_seeds.ts";
import { changedClient } from "../support/planted_faults/changed_client.ts";
import { RECIPE_MUTANTS } from "../tools/guard_mutants.ts";

const SEEDS = 150;

/** A Java follower that is cut off goes on answering, so only the client can prevent two holders. */
const answerAsJava = (test) => test.mock.method(Leases.prototype, "begin", () => {});

for (const isAsJava of [false, true]) {
  const members = isAsJava ? "answer as long as Java's" : "keep their leases";
  it(`recipes keep their promises in ${SEEDS} seeds, if members ${members}`, async (test) => {
    if (isAsJava) answerAsJava(test);
    for (let seed = 1; seed <= SEEDS; seed++) {
      assert.deepEqual((await runRecipes(seed)).wrong, [], `seed ${seed}`);
    }
  });
}

for (const { name, file, changes: [[right, wrong]], by: finding } of RECIPE_MUTANTS) {
  it(`a seed finds ${name}`, async (test) => {
    answerAsJava(test);
    const Client = await changedClient(file.replace("client/", ""), right, wrong);
    for (let seed = 1; seed <= SEEDS; seed++) {
      if (finding.test((await runRecipes(seed, Client)).wrong.join())) return;
    }
    assert.fail("no seed finds it");
  });
}
