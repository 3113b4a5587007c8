// The lists of the mutation tools still fit the code and the tests, and load finds no mutant.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { it } from "node:test";
import { AREAS, filesOf, nearestTests, repeatedFailures, sourcesFrom } from "./draw_mutants.ts";
import { GUARD_MUTANTS, RECIPE_MUTANTS } from "./guard_mutants.ts";
import { sourcesOf } from "./mutants.ts";

it("the text of each guard occurs once in its file, and its test exists", () => {
  for (const mutant of [...GUARD_MUTANTS, ...RECIPE_MUTANTS]) sourcesOf(mutant);
  for (const { by } of GUARD_MUTANTS) {
    assert.ok(existsSync(new URL(`../${by}_test.ts`, import.meta.url)), by);
  }
});

it("each area of a draw has its sources and its tests", () => {
  for (const [sources, tests] of AREAS) {
    for (const start of sources) assert.notDeepEqual(filesOf("lib", [start], ".ts"), [], start);
    for (const start of tests) {
      assert.notDeepEqual(filesOf("tests", [start], "_test.ts"), [], start);
    }
  }
});

it("a draw can be limited to some sources of the areas, and refuses any other", () => {
  assert.deepEqual(sourcesFrom(["cli/step", "client/connection.ts"]), [
    "client/connection.ts",
    "cli/step_down.ts",
  ]);
  assert.throws(() => sourcesFrom(["tls/", "zab/leader/"]), /no area has .* zab\/leader\//);
});

it("a source's own test runs first, unless its area has quicker ones before it", () => {
  assert.equal(nearestTests("client/watches.ts")[0], "client/watches_test.ts");
  assert.deepEqual(nearestTests("peer/step_down.ts"), [
    "peer/hand_over_test.ts",
    "peer/step_down_test.ts",
  ]);
});

it("a drawn mutant is found only by a failure that repeats under the present load", async () => {
  const outcome = (...runs: { seconds: number; failed: string[] }[]) =>
    repeatedFailures(
      (limitMs) => {
        const [{ seconds, failed }] = runs.splice(0, 1);
        const wallSeconds = Math.min(seconds, limitMs / 1000);
        return Promise.resolve({ wallSeconds, failed: wallSeconds < seconds ? ["hang"] : failed });
      },
      10_000,
      () => Promise.resolve(30_000),
    );
  const [fails, passes] = [{ seconds: 1, failed: ["a"] }, { seconds: 1, failed: [] }];
  const [slow, hangs] = [{ seconds: 20, failed: [] }, { seconds: Infinity, failed: [] }];
  assert.deepEqual(await outcome(fails, fails), ["a"]);
  assert.deepEqual(await outcome(fails, passes), []);
  assert.deepEqual(await outcome(slow, slow), []);
  assert.deepEqual(await outcome(hangs, hangs), ["hang"]);
});
