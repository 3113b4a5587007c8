// Each guard of tools/guard_mutants.ts is taken out of a copy of the code, and its test must fail.

import assert from "node:assert/strict";
import { after, it } from "node:test";
import { GUARD_MUTANTS } from "../tools/guard_mutants.ts";
import { sourcesOf } from "../tools/mutants.ts";
import { ProjectCopy } from "../tools/project_copy.ts";

const LIMIT_MS = 120_000;
const copy = new ProjectCopy();
after(() => copy.remove());

for (const test of new Set(GUARD_MUTANTS.map(({ by }) => by))) {
  it(`${test} passes in a copy without a bug`, async () => {
    assert.deepEqual((await copy.run([`${test}_test.ts`], LIMIT_MS)).failed, []);
  });
}

for (const mutant of GUARD_MUTANTS) {
  it(`${mutant.by} fails when ${mutant.name}`, async (t) => {
    const tests = [`${mutant.by}_test.ts`];
    const { failed, reasons } = await copy.run(tests, LIMIT_MS, sourcesOf(mutant));
    // A file that hangs or cannot be loaded gives no reason.
    assert.ok(reasons.length > 0, failed[0] ?? "every test passes");
    t.diagnostic(failed[0]);
  });
}
