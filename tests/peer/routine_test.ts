// When a self-test runs, and what its results count for (status.md, "Self-tests").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Routine } from "../../lib/server/peer/self_test/routine.ts";
import { failure } from "../support/fakes/self_test_reports.ts";
import { FakeTime } from "../support/fakes/time.ts";

const FAILURE = failure("disk-fails");

/** A number among the events is a pause in ms. "begins" waits for the next run. */
function play(events) {
  const time = new FakeTime();
  const seen = { begins: [], failures: [], closed: 0 };
  let end = null;
  const routine = new Routine(time.newClock(), {
    about: { code: FAILURE.code, other: null },
    run(done, failures) {
      seen.begins.push(time.now);
      seen.failures.push(failures);
      end = (result) => (end = null, done(result));
      return { close: () => seen.closed++ };
    },
  });
  const actions = {
    begins: () => time.until(() => end !== null),
    passes: () => end({ failure: null }),
    fails: () => end({ failure: FAILURE }),
    rests: () => end({ failure: null, restMs: 60_000 }),
    outdate: () => routine.outdate(),
    renew: () => routine.renew(time.now),
    "renew if old": () => routine.renew(time.now - 30_000),
    stop: () => routine.stop(),
  };
  for (const event of events.match(/\w[\w ]*/g) ?? []) {
    if (/^\d/.test(event)) time.pass(Number(event));
    else actions[event]();
  }
  return { ...seen, failure: routine.failure, doubt: routine.doubt };
}

const [PASS, FAIL] = ["begins, passes", "begins, fails"];
const THREE_FAIL = `${FAIL}, ${FAIL}, ${FAIL}`;
const OVERTAKEN = "begins, 5, outdate";

describe("a self-test reports", () => {
  const OPEN = { ...FAILURE, why: "a test has not ended yet" };
  const RESULTS = {
    nothing: [null, null],
    "a doubt": [null, FAILURE],
    "a failure": [FAILURE, null],
    "an open question": [null, OPEN],
    "a failure and an open question": [FAILURE, OPEN],
  };
  const ROWS = [
    ["nothing", "before its first run", ""],
    ["nothing", "during a run that nobody waits for", "begins"],
    ["a doubt", "after one failure", FAIL],
    ["a doubt", "after two failures", `${FAIL}, ${FAIL}`],
    ["a failure", "after three failures", THREE_FAIL],
    ["a doubt", "after three failures that are not in a row", `${FAIL}, ${FAIL}, ${PASS}, ${FAIL}`],
    ["nothing", "as soon as a run passes again", `${THREE_FAIL}, ${PASS}`],
    [
      "a failure and an open question",
      "while a failure is tested again",
      `${THREE_FAIL}, 5, renew`,
    ],
    ["an open question", "when asked before its first run", "renew if old"],
    ["nothing", "when asked, if its result is 30 s old", "begins, rests, 30000, renew if old"],
    [
      "an open question",
      "when asked, if its result is older",
      "begins, rests, 30001, renew if old",
    ],
    ["nothing", "after the run that was asked for", `renew, ${PASS}`],
    ["an open question", "after a run from before the question", "begins, 5, renew, passes"],
    [
      "an open question",
      "if a later question is content with less",
      "begins, 5, renew, renew if old, passes",
    ],
    ["an open question", "if a later question wants more", "renew, begins, 5, renew, passes"],
    ["nothing", "after a change, while nobody asks", `${PASS}, 5, outdate`],
    ["an open question", "when asked after a change", `${PASS}, 5, outdate, renew if old`],
    [
      "an open question",
      "when asked after a run from before a change",
      `${OVERTAKEN}, passes, renew if old`,
    ],
    [
      "an open question",
      "when asked during a run from before a change",
      `${OVERTAKEN}, renew if old, passes`,
    ],
    [
      "nothing",
      "after the first run since a change",
      `${OVERTAKEN}, passes, renew if old, ${PASS}`,
    ],
    ["nothing", "of a run that ends after the stop", "begins, stop, fails"],
  ];
  for (const [result, when, events] of ROWS) {
    it(`${result} ${when}`, () => {
      const { failure, doubt } = play(events);
      assert.deepEqual([failure, doubt], RESULTS[result]);
    });
  }
});

describe("a self-test runs", () => {
  /** The times at which the runs begin. */
  const ROWS = [
    ["every 10 s", PASS, [10_000, 20_000]],
    ["again soon, until a failure counts", THREE_FAIL, [10_000, 10_500, 11_000, 21_000]],
    ["after the pause that it asks for", "begins, rests", [10_000, 70_000]],
    ["at once for a question", "7, renew", [7]],
    ["once a second, however often it is asked", `renew, ${PASS}, 5, renew`, [0, 1000]],
    ["a second after a run that came too early", "begins, 5, renew, passes", [
      10_000,
      11_000,
    ]],
    ["no later for a question", `${FAIL}, 5, renew`, [10_000, 10_500]],
    ["within 10 s after a change", "begins, rests, 5, outdate", [10_000, 20_005]],
    ["within 10 s after a change during a run", `${OVERTAKEN}, rests`, [10_000, 20_005]],
    ["no later after a change", "5000, outdate", [10_000]],
    ["only once at a time", "renew, begins, 5000, renew, outdate", [0]],
    ["never after the stop", "stop, renew, outdate", []],
    ["never after a stop during a run", "begins, stop, fails", [10_000]],
  ];
  for (const [when, events, begins] of ROWS) {
    it(when, () => assert.deepEqual(play(`${events}, 100000`).begins, begins));
  }

  it("with the number of failures just before", () => {
    assert.deepEqual(play(`${FAIL}, ${FAIL}, ${PASS}, begins`).failures, [0, 1, 2, 0]);
  });

  it("until the stop, which closes only a run in progress", () => {
    assert.deepEqual([play("begins, stop").closed, play(`${PASS}, stop`).closed], [1, 0]);
  });
});
