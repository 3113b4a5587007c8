// The tools that show how much the simulator can find: deliberate bugs (tools/mutants.ts) and
// code that never ran (tools/branches.ts). A few bugs are tried on their scenarios.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { unreachedIn } from "../../tools/branches.ts";
import { build, MUTANTS, tryScript } from "../../tools/mutants.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

describe("a deliberate bug", () => {
  const TRIED: readonly (readonly [mutant: string, script: string, what: RegExp])[] = [
    [
      "a learner accepts an older epoch than it has accepted before",
      "older_epoch_offered",
      /its epochs went back/,
    ],
    ["a leader counts itself before the flush", "quorum_of_disks", /only 1 of 3 have on disk/],
    [
      "a leader omits deletions from the digest that it proposes",
      "full_restart",
      /the tree differs from what the transaction says/,
    ],
    [
      "a snapshot is read without the data of its ephemerals",
      "writes_beside_snapshot",
      /the tree differs from the one its leader had/,
    ],
  ];
  for (const [name, script, what] of TRIED) {
    it(`is found by its scenario: ${name}`, async () => {
      const mutant = MUTANTS.find((each) => each.name === name);
      assert.ok(mutant !== undefined);
      const built = await build(mutant);
      try {
        assert.match(tryScript(built, `${script}.txt`) ?? "nothing", what);
      } finally {
        built.remove();
      }
    });
  }

  it("has a row in MUTANTS.md, and there are no other rows", () => {
    const rows = readFileSync(join(ROOT, "tests", "MUTANTS.md"), "utf8").split("\n")
      .filter((line) => line.startsWith("| ")).slice(1)
      .map((line) => line.slice(2, line.indexOf(" | ")));
    assert.deepEqual(rows, MUTANTS.map(({ name }) => name));
  });
});

describe("code that never ran", () => {
  it("consists of lines, branches and functions of a report; adjacent ones are joined", () => {
    const source = ["a();", "if (b) return;", "function c() {", "  d();", "}", "", "e();"];
    const lcov = "SF:/x/lib/zab/a.ts\nFN:3,c\nFNDA:0,c\nBRDA:2,1,0,0\nBRDA:7,2,0,4\n" +
      "DA:1,2\nDA:2,2\nDA:4,0\nDA:5,0\nDA:7,1\nend_of_record\n";
    assert.deepEqual(unreachedIn(lcov, () => source), [
      { file: "/x/lib/zab/a.ts", line: 2, length: 3, source: "if (b) return;" },
    ]);
  });
});
