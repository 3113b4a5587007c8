// Whom a learner asks about its silent leader (quorum.md 7.14). peer/silent_leader_test.ts has what
// follows from the answers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NOBODY } from "../../lib/zab/election/election.ts";
import { LateAnswers } from "../../lib/zab/election/late_answers.ts";
import { Silence } from "../../lib/zab/election/silence.ts";
import { at } from "../support/fakes/zab.ts";

/** The questions in the first 3 s of a silence of leader 3, each with its time. */
function questionsOf(sid, link) {
  const voters = new Set([1n, 2n, 3n]);
  const silence = new Silence(
    { leader: 3n, silenceMs: 1500, tickMs: 2000, lateAnswers: new LateAnswers() },
    { silentSince: 0, ...link },
    () => ({ sid, voters, isVoter: voters.has(sid), isQuorum: ({ size }) => size >= 2 }),
    { electionMs: 0, canFollow: () => true },
    at(0),
  );
  const questions = [];
  for (let now = silence.deadline; now <= 3000; now = silence.deadline) {
    for (const { type, to, epoch } of silence.step({ type: "time" }, at(now))) {
      if (type === "ask") questions.push([now, to, epoch]);
    }
  }
  return questions;
}

describe("about a silent leader", () => {
  const AGREED = { epoch: 5n, isReplaceable: true };

  it("a follower asks the other voters once a second, and names the leader's epoch", () => {
    assert.deepEqual(questionsOf(1n, AGREED), [[1500, [2n, 3n], 5n], [2500, [2n, 3n], 5n]]);
  });

  it("an observer asks all voters ten times a second", () => {
    assert.deepEqual(
      questionsOf(4n, AGREED),
      Array.from({ length: 16 }, (_, i) => [1500 + 100 * i, [1n, 2n, 3n], 5n]),
    );
  });

  it("a learner waits a tick and names no epoch, if the leader has not agreed to be replaced", () => {
    assert.deepEqual(questionsOf(1n, { epoch: 5n, isReplaceable: false }), [
      [2000, [2n, 3n], NOBODY],
      [3000, [2n, 3n], NOBODY],
    ]);
  });

  it("a learner that is not synced does not ask that leader, which might give up", () => {
    assert.deepEqual(questionsOf(1n, { epoch: null, isReplaceable: false }), [
      [2000, [2n], NOBODY],
      [3000, [2n], NOBODY],
    ]);
  });
});
