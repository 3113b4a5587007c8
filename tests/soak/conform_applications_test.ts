// What `zkpeer conform server` says about applications comes true. A proxy takes an operation away
// from a Java server, and the kit tests that. Then the real programs run through such a proxy: the
// recipes that the report calls broken fail, and the others do their job.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findingsOf } from "../../lib/tools/conform/applications/findings.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { outcomesWithout } from "../system/conform/without.ts";
import { JAVA, PROGRAMS, runRecipes, withJava } from "../support/applications/programs.ts";
import { javaUnavailable } from "../support/servers/java.ts";

const { SYSTEMERROR, UNIMPLEMENTED } = ErrorCode;
/** The recordings were made with UNIMPLEMENTED, so the rows with another error are new to them. */
const ROWS = [
  ["createContainer", SYSTEMERROR],
  ["createTTL", UNIMPLEMENTED],
  ["check in a multi", SYSTEMERROR],
  ["sequential nodes", SYSTEMERROR],
  ["addWatch", SYSTEMERROR],
  ["setWatches", SYSTEMERROR],
  ["getChildren", SYSTEMERROR],
];
const skip = javaUnavailable(JAVA) ??
  PROGRAMS.find(({ installed }) => installed.why)?.installed.why;

describe("the report names just the recipes that fail", { skip: skip ?? false }, () => {
  for (const [operation, error] of ROWS) {
    it(`without ${operation}`, async () => {
      const outcomes = await withJava((port) => outcomesWithout(port, operation, error));
      const named = findingsOf(outcomes).filter(({ kind }) => kind === "breaks")
        .flatMap(({ applications }) => applications)
        .map(({ program, recipe }) => `${program} ${recipe}`);
      const failed = [];
      for (const program of PROGRAMS) {
        const runs = await runRecipes(program, program.recipes, operation, error);
        for (const [recipe, { result }] of runs) {
          if (result !== "ok") failed.push(`${program.name} ${program.version} ${recipe}`);
        }
      }
      assert.notDeepEqual(failed, []);
      assert.deepEqual(named, failed);
    });
  }
});
