// How often cases are repeated, and when a run says too little, with outcomes that the test makes up.
// system/conform/false_green_test.ts and system/conform/expect_test.ts have real servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { readExpect } from "../../lib/tools/conform/expect.ts";
import { judge } from "../../lib/tools/conform/judge.ts";
import { reason } from "../../lib/tools/conform/wrong.ts";

const SESSION = [{ message: { layout: { of: "connectResponse" } } }];
const PASSES = { end: "passed" };
const FAILS = { end: "failed", wrong: [reason("it is wrong")] };
const SKIPPED = { end: "does not apply", wrong: [reason("it does not apply")] };
const UNRUN = { end: "set-up failed", wrong: [reason("its set-up failed")] };
const WITH_SESSION = { ...PASSES, said: SESSION };
const WRITE = { writes: true };

/**
 * Judges the cases a/1, a/2 … Each row is the outcome of one, or a function from the number of the
 * round to that. `ofRound` adds to the result of a round. `runs` counts the tries of each case.
 */
async function judged(
  rows,
  { known = null, writes = false, level = "must", ofRound, ...options } = {},
) {
  const cases = rows.map((_, i) => ({ id: `a/${i + 1}`, level, title: "", see: "client.md 1" }));
  const groups = [{ name: "a", about: "", cases }];
  const runs = rows.map(() => 0);
  let [rounds, written] = [0, null];
  const run = (due) => {
    const round = rounds++;
    const outcomes = due.map((one) => {
      const row = rows[cases.indexOf(one)];
      runs[cases.indexOf(one)] += 1;
      return { case: one, wrong: [], said: [], ms: 1, ...(row.call ? row(round) : row) };
    });
    return Promise.resolve({ outcomes, release: "3.9.4", ...ofRound?.(round, outcomes) });
  };
  const named = { name: "known.txt", file: readExpect(known ?? "", "peer", groups, "known.txt") };
  const results = await judge({ mode: "peer", groups, cases, tested: "", run }, options, {
    read: known === null ? null : named,
    written: writes ? { ...named, replace: (text) => written = text } : null,
  });
  return { ...results, runs, rounds, written };
}

describe("a run that writes the known failures", () => {
  it("repeats a case ten times, and twice if it is always slow or crashes", async () => {
    const { runs } = await judged([
      { ...PASSES, ms: 999 },
      { ...PASSES, ms: 1000 },
      { ...FAILS, hasCrashed: true },
      (round) => ({ ...PASSES, ms: round === 1 ? 1 : 5000 }),
      SKIPPED,
    ], WRITE);
    assert.deepEqual(runs, [11, 3, 3, 11, 1]);
  });

  it("repeats as often as it is told, and a slow case at least once", async () => {
    for (const [repeat, runs] of [[0, [1, 1]], [1, [2, 2]], [6, [7, 3]]]) {
      const rows = [PASSES, { ...PASSES, ms: 1000 }];
      assert.deepEqual((await judged(rows, { ...WRITE, repeat })).runs, runs);
    }
  });

  it("repeats a case of the level should only if it is listed or the run is strict", async () => {
    const options = { ...WRITE, level: "should", repeat: 1 };
    assert.deepEqual((await judged([FAILS, FAILS], { ...options, known: "a/2" })).runs, [1, 2]);
    assert.deepEqual((await judged([PASSES], { ...options, strict: true })).runs, [2]);
    const quiet = await judged([FAILS], options);
    assert.deepEqual([quiet.rounds, /^a\/1/m.test(quiet.written)], [1, false]);
  });

  it("passes although cases fail, and lists one that fails only in a repeat", async () => {
    const rows = [FAILS, (round) => round === 3 ? FAILS : PASSES, PASSES];
    const { hasPassed, written } = await judged(rows, WRITE);
    assert.deepEqual(
      [hasPassed, written.match(/^a\S+ +\S+/gm)],
      [true, [
        "a/1  [fails]",
        "a/2  [flaky]",
      ]],
    );
  });

  it("names as tested no case that was skipped in any try, unless the user left it out", async () => {
    const sometimes = (round) => round === 2 ? SKIPPED : PASSES;
    const rows = [PASSES, SKIPPED, sometimes, { ...SKIPPED, end: "left out" }, SKIPPED];
    const { written, notes } = await judged(rows, { ...WRITE, known: "# Tested cases: a/2-4" });
    assert.match(written, /^# Tested cases: a\/1,4$/m);
    assert.equal(notes.at(-1), "no longer tested: 2 cases (a/2 a/3)");
  });

  for (
    const [trouble, ofRound] of [
      ["the server was gone at the end", () => ({ isGone: true })],
      [
        "the server was gone for some cases",
        (all) => ({ outcomes: [all[0], { ...all[1], ...UNRUN, end: "gone" }] }),
      ],
      ["the test was stopped; 1 cases were not run", (all) => ({ outcomes: all.slice(1) })],
      [
        "2 of 2 cases could not be set up",
        (all) => ({ outcomes: all.map((one) => ({ ...one, ...UNRUN })) }),
      ],
      ["the cases could not be repeated: no server", () => {
        throw new Fault("LINK", "no server");
      }],
    ]
  ) {
    it(`stops and writes nothing if in a repeat ${trouble}`, async () => {
      const results = await judged([PASSES, PASSES], {
        ...WRITE,
        ofRound: (round, outcomes) => round === 2 ? ofRound(outcomes) : {},
      });
      assert.equal(results.trouble, `known.txt was not written, because ${trouble}`);
      assert.deepEqual([results.hasPassed, results.written, results.rounds], [false, null, 3]);
    });
  }

  it("does not take a bug of the kit for a trouble of the server", async () => {
    const ofRound = (round) => round === 1 ? assert.fail("a bug") : {};
    await assert.rejects(judged([PASSES], { ...WRITE, ofRound }), /a bug/);
  });
});

describe("a run whose failures are all listed", () => {
  const LACKS = { ...UNRUN, end: "not judged", lacks: "multi" };
  for (
    const [when, rows, trouble] of [
      ["half of its cases are not set up", [WITH_SESSION, UNRUN], null],
      [
        "most are not set up",
        [WITH_SESSION, UNRUN, UNRUN, SKIPPED],
        "2 of 3 cases could not be set up",
      ],
      ["most only use a missing operation", [WITH_SESSION, LACKS, LACKS], null],
      [
        "most fail in a step of their set-up",
        [WITH_SESSION, { ...LACKS, lacks: undefined }, { ...LACKS, end: "set-up failed" }],
        "2 of 3 cases could not be set up",
      ],
      ["all are skipped", [SKIPPED, SKIPPED], "nothing was tested, because all cases were skipped"],
      ["none is set up", [SKIPPED, LACKS], "no case could be set up"],
      [
        "one is not set up, and none has a session",
        [PASSES, PASSES, UNRUN],
        "no case got a session",
      ],
      ["none needs a session", [PASSES, FAILS], null],
    ]
  ) {
    it(`${trouble === null ? "passes" : "does not pass"} if ${when}`, async () => {
      const known = rows.flatMap(({ end }, i) => end === "passed" ? [] : `a/${i + 1}`).join(
        "\n",
      );
      const results = await judged(rows, { known });
      assert.deepEqual([results.trouble, results.hasPassed], [trouble, trouble === null]);
    });
  }

  it("does not pass after an abort, also if every case has run", async () => {
    const { trouble, hasPassed } = await judged([PASSES], { signal: AbortSignal.abort() });
    assert.deepEqual([trouble, hasPassed], ["the test was stopped", false]);
  });

  it("repeats a listed case that passes, only until it fails as listed", async () => {
    const rows = [(round) => round === 2 ? FAILS : PASSES, FAILS, PASSES];
    const ofRound = (round) => ({ left: round === 1 ? ["/node"] : [] });
    const { runs, hasPassed, notes } = await judged(rows, { known: "a/1\na/2", ofRound });
    assert.deepEqual([runs, hasPassed], [[3, 1, 1], true]);
    assert.deepEqual(notes, ["/node could not be removed; please delete it"]);
    assert.equal((await judged([PASSES], { known: "a/1" })).hasPassed, false);
  });
});

it("a failure of the level should counts only in a strict run", async () => {
  for (const strict of [false, true]) {
    assert.equal((await judged([FAILS], { level: "should", strict })).hasPassed, !strict);
  }
});
