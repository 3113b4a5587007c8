// The tools that show how much the simulator can find: deliberate bugs (tools/mutants.ts) and
// code that never ran (tools/branches.ts). A few bugs are tried on their scenarios.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { judge, readList, unreachedIn } from "../../tools/branches.ts";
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

  it("is listed for files that exist, and each reason is used", () => {
    const text = readFileSync(join(ROOT, "fixtures", "unreached.txt"), "utf8");
    const { reasons, files } = readList(text);
    assert.ok(files.size > 0);
    for (const path of files.keys()) assert.ok(existsSync(join(ROOT, path)), path);
    const used = [...files.values()].flat().map(({ reason }) => reason);
    assert.deepEqual(new Set(used), new Set(reasons.keys()));
  });

  const REASONS = "= rare: It is rare.\n= unexplained: No reason yet.\n";

  function judged(list: string, ...files: string[]) {
    const places = files.map((file, i) => ({ file, line: i + 1, length: 1, source: "f();" }));
    return judge(places, readList(REASONS + list), { unexplainedMax: 1, showsAll: false });
  }

  it("fails the check when a file has more of it, and is then printed with the reasons", () => {
    assert.deepEqual(judged("a.ts: 1 rare\nb.ts: 1 rare", "a.ts", "a.ts", "b.ts"), {
      isGood: false,
      lines: [
        "a.ts: 2 never ran, 1 listed",
        "  a.ts:1  f();",
        "  a.ts:2  f();",
        "  = 1 rare: It is rare.",
        "3 places never ran; 1 are not in fixtures/unreached.txt, " +
        "and 0 have no reason there (at most 1)",
      ],
    });
  });

  it("is judged for each file alone, and needs a reason", () => {
    const rows: [list: string, files: string[], isGood: boolean][] = [
      ["a.ts: 1 rare, 1 unexplained", ["a.ts", "a.ts"], true],
      ["a.ts: 2 rare", ["a.ts", "b.ts"], false],
      ["a.ts: 2 unexplained", ["a.ts", "a.ts"], false],
      ["d/: all rare", ["d/a.ts", "d/b.ts"], true],
      ["d/: all unexplained", ["d/a.ts", "d/b.ts"], false],
    ];
    for (const [list, files, isGood] of rows) {
      assert.equal(judged(list, ...files).isGood, isGood, list);
    }
  });

  it("passes the check when a file has less of it, and the count is named", () => {
    const { lines, isGood } = judged("a.ts: 2 rare", "a.ts");
    assert.deepEqual([lines[0], isGood], ["a.ts: 1 never ran, 2 listed; lower the count", true]);
  });

  it("cannot be listed without a count, with an unknown reason, or twice", () => {
    assert.throws(() => judged("a.ts: rare"), /not a count and the name of a reason/);
    assert.throws(() => judged("a.ts: 1 odd"), /not a count and the name of a reason/);
    assert.throws(() => judged("a.ts: 1 rare\na.ts: 1 rare"), /listed twice/);
    assert.throws(() => judged("a.ts"), /neither a reason nor a file/);
  });
});
