// Where a run of deletions begins and ends (docs/protocol/accidents.md). stories.ts explains the words.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { atOnce } from "../../lib/base/steps.ts";
import { finder, txnsIn } from "./stories.ts";

const runText = ({ session, first, last, count }) =>
  `${session.toString(16)} ${first}-${last}: ${count}`;

function runsIn(story, isOver) {
  const { runs, falls } = finder();
  atOnce(runs.read(txnsIn(story), isOver));
  return falls.flatMap((fall) => fall.runs);
}

describe("a run", () => {
  const ROWS = [
    ["needs a deletion by a client", "a+/x a=/x 0^/x", ""],
    ["goes on after a minute", "a-/x 60000 a-/y-/z 60000 a-/w", "a 1-3: 4"],
    ["ends after a longer pause", "a-/x 60001 a-/y", "a 1-1: 1, a 2-2: 1"],
    [
      "ends by its own pause, while an older one goes on",
      "a-/x b-/y 30000 a-/z 30001 b-/w",
      "a 1-3: 2, b 2-2: 1, b 4-4: 1",
    ],
    ["ends when its session creates a znode", "a-/x-/y a+/z a-/w", "a 1-1: 2, a 3-3: 1"],
    ["goes on when its session sets one", "a-/x a=/z a-/w", "a 1-3: 2"],
    ["goes on when another session creates one", "a-/x b+/z a-/w", "a 1-3: 2"],
    ["takes a newer znode while its fall lasts", "a-/x-/y b+/z a-/z", "a 1-3: 3"],
    ["ends at a newer znode when its fall is over", "a-/x b+/z a-/z", "a 1-1: 1, a 3-3: 1"],
    ["ends at a newer znode beside an older one", "a-/x b+/z a-/y-/z", "a 1-1: 1, a 3-3: 2"],
    [
      "ends at a newer znode when another fall has begun",
      "a-/x b+/z c-/y a-/z",
      "a 1-1: 1, c 3-3: 1, a 4-4: 1",
    ],
  ];
  for (const [claim, story, runs] of ROWS) {
    it(claim, () => assert.equal(runsIn(story).map(runText).join(", "), runs));
  }

  it("has its times, and the first of the paths that are nearest to the root", () => {
    const [{ from, until, top }] = runsIn("a-/x/y/z 5 a-/x/w/z-/x/y 7 a-/x/w-/x/v/z");
    assert.deepEqual([until - from, top], [12, "/x/y"]);
  });
});

describe("the reader of runs", () => {
  it("stops after the transaction at which its caller has enough", () => {
    const runs = runsIn("a-/x a-/y a-/z", (_, change) => change.deleted[0].path === "/y");
    assert.deepEqual(runs.map(runText), ["a 1-2: 2"]);
  });

  it("pauses after each 5,000 transactions", () => {
    const [txn] = txnsIn("a=/x");
    const pauses = [4999, 5000, 10_000].map((n) =>
      [...finder().runs.read(Array(n).fill(txn))].length
    );
    assert.deepEqual(pauses, [0, 1, 2]);
  });

  it("keeps the ages of znodes only while a fall may go on", () => {
    const ages = [];
    runsIn(
      "a+/x a-/x a+/y a-/y",
      (_, { deleted }) => void ages.push(...deleted.map((z) => z.czxid)),
    );
    assert.deepEqual(ages, [0n, 3n]);
  });
});
