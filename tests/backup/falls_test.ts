// Where a fall ends, and what it counts (docs/protocol/accidents.md). stories.ts explains the words.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { atOnce } from "../../lib/base/steps.ts";
import { finder, txnsIn } from "./stories.ts";

/** The state in mind lacks the znodes whose names begin with `l`. */
function fallsIn(story) {
  const { runs, falls } = finder();
  runs.falls.isLacked = ({ path }) => path.startsWith("/l");
  atOnce(runs.read(txnsIn(story)));
  return falls;
}

/** The run of `a` goes on after its fall was over, and takes in the fall of `b`. */
const merged = (meanwhile = "") => `a-/x c+/z b-/y ${meanwhile}a-/w`;

describe("the next session's deletion", () => {
  const ROWS = [
    ["the subtree is smaller", "a-/x-/y c+/z", true],
    ["it has its size again", "a-/x-/y c+/z+/w", false],
    ["it is larger", "a-/x c+/z+/w", false],
    ["a new container has filled it, and has expired", "a-/x c+/z 0^/z", true],
    ["it is full, and an old container has expired", "a-/x c+/z 0^/old", false],
    ["the only written znode has expired", "a-/x c=/z 0^/z 999999999", true],
    ["the only written znode was deleted", "a-/x c=/z a-/z 999999999", true],
    ["two merged falls lack a znode", `${merged()} c+/v`, true],
    ["two merged falls lack none", `${merged()} c+/v+/u`, false],
  ];
  for (const [when, story, isSame] of ROWS) {
    it(`${isSame ? "continues the fall" : "begins a fall"} if ${when}`, () =>
      assert.equal(fallsIn(`${story} e-/last`).length, isSame ? 1 : 2));
  }
});

describe("a fall ends after a pause", () => {
  const sets = (count) => `c${Array.from({ length: count }, (_, at) => `=/${at}`).join("")}`;
  const ROWS = [
    ["of ten minutes if as many znodes were written as lost", "a-/x-/y c=/z=/w", 600_000],
    ["of twice that if half as many were created", "a-/x-/y c+/z", 1_200_000],
    ["of over a minute, however many were written", `a-/x ${sets(20)}`, 60_001],
    ["that counts from the last loss", "a-/x c=/z 500000 b-/y", 1_200_000],
    [
      "that a deletion of a newer znode does not interrupt",
      "a-/x-/y c=/z c+/n 500000 b-/n",
      700_000,
    ],
    ["that counts the writes of a merged fall", merged("c=/v "), 900_000],
    [
      "that counts from the last loss of a merged fall",
      "a-/x-/w c+/n b-/y c+/z+/v 30000 d-/u b-/n",
      1_200_000,
    ],
  ];
  for (const [claim, story, ms] of ROWS) {
    it(claim, () => {
      const counts = [ms - 1, ms].map((pause) => fallsIn(`${story} ${pause} e-/last`).length);
      assert.deepEqual(counts, [1, 2]);
    });
  }
});

describe("a fall", () => {
  const ROWS = [
    ["of one session is not shared", "a-/x 60001 a-/y", { isShared: false, runCount: 2, count: 2 }],
    ["stays shared", "a-/x b-/y b-/z", { isShared: true, runCount: 2, session: 0xbn }],
    ["spans its deletions", "c=/z a-/x 5 b-/y 7 c=/z", { first: 2n, last: 3n, until: 1_000_005 }],
    ["counts the writes between them", "c=/z a-/x-/w c=/z=/v c+/n a-/y c=/z", { writes: 3 }],
    ["counts the znodes that came meanwhile", "a-/x-/w c+/z+/v-/u b-/z-/y", {
      count: 5,
      unsaved: 1,
    }],
    ["counts the znodes that a state lacks", "a-/x-/l1 b-/l2", { count: 3, lacked: 2 }],
    ["has the path that is nearest to the root", "a-/x/y/z b-/x/y c-/x/w", { top: "/x/y" }],
    ["has the sums of a merged one", "a-/x/y c+/z b-/l1-/l2 c+/n b-/n a-/x/w", {
      count: 5,
      lacked: 2,
      unsaved: 1,
      top: "/l1",
      runCount: 2,
      isShared: true,
    }],
    ["takes in several later ones", "a-/x c+/z b-/y c+/v d-/u a-/w", { count: 4, runCount: 3 }],
  ];
  for (const [claim, story, facts] of ROWS) {
    it(claim, () => {
      const falls = fallsIn(story);
      assert.deepEqual(falls, [{ ...falls[0], ...facts }]);
    });
  }

  it("takes in no earlier one", () =>
    assert.deepEqual(fallsIn("a-/x c+/z b-/y b-/w").map(({ count }) => count), [1, 2]));

  it("keeps six runs: its first, its last, and the largest between them", () => {
    const story = "1-/a 2-/a-/b 3-/a 4-/a-/b-/c 5-/a-/b 6-/a-/b";
    const kept = (words) => fallsIn(words)[0].runs.map(({ session }) => session).join("");
    assert.deepEqual([kept(story), kept(`${story} 7-/a`)], ["123456", "124567"]);
  });
});

describe("the falls that may still go on", () => {
  const ROWS = [
    ["include one that is over, for a minute", "a-/x c+/z 60000", [1n]],
    ["do not include it for longer", "a-/x c+/z 60001", []],
    ["include one that lacks a znode, for longer", "a-/x 60001", [1n]],
    ["include two within a minute", "a-/x c+/z b-/y 60000", [1n, 3n]],
    ["include only the later one after that", "a-/x c+/z b-/y 60001", [3n]],
  ];
  for (const [claim, story, firsts] of ROWS) {
    it(claim, () => {
      const { runs } = finder();
      let recent;
      atOnce(runs.read(txnsIn(`${story} e=/last`), () => void (recent = runs.falls.recent)));
      assert.deepEqual([recent.map(({ first }) => first), runs.falls.recent], [firsts, []]);
    });
  }
});

it("no deletion counts as lacked unless the caller has a state in mind", () => {
  const { runs, falls } = finder();
  atOnce(runs.read(txnsIn("a-/l")));
  assert.equal(falls[0].lacked, 0);
});
