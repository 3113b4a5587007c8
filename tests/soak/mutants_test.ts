// Tests the simulator's checks: they must find each deliberate bug of tests/tools/mutants.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { hunt, MUTANTS } from "../tools/mutants.ts";

const SEEDS_OF_A_MUTANT = 400;

describe("simulated ensembles", () => {
  for (const mutant of MUTANTS) {
    it(`break a guarantee when ${mutant.name}`, async () => {
      assert.notEqual(await hunt(mutant, SEEDS_OF_A_MUTANT), null);
    });
  }
});
