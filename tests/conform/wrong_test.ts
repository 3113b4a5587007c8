// The kit decides by what was wrong, and not by the words for it. So no text that a tested program
// sends can earn it a second try or another cause.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { deservesRetry } from "../../lib/tools/conform/again.ts";
import { oneOf } from "../../lib/tools/conform/case.ts";
import { causesOf } from "../../lib/tools/conform/causes.ts";
import { sentenceOf } from "../../lib/tools/conform/sentences.ts";
import { symptomsOf } from "../../lib/tools/conform/symptoms.ts";
import { differences } from "../../lib/tools/conform/value.ts";
import { PLAIN_RULES } from "../../lib/tools/conform/verdict.ts";
import { reason } from "../../lib/tools/conform/wrong.ts";

const SCOPE = { node: "/n", owner: "", release: "3.9.6", answers: new Map() };
const field = (name, got, wanted) => differences(got, wanted, SCOPE, name)[0];
const failed = (wrong) => ({
  case: { id: "a/1", level: "must" },
  end: "failed",
  wrong: [wrong],
  said: [],
  lastAsked: "sync",
});
const causeOf = (wrong) => causesOf([failed(wrong)], PLAIN_RULES)[0].text.replace(": 1 case", "");
const timeout = (awaited) => ({ kind: "timeout", ms: 500, others: "", awaited });
const events = (until) => ({ kind: "event count", count: 0, wanted: [[2, "/a"]], until });

/** What was wrong, whether it gets a second try, its cause, and its sentence in release 1.1.0. */
const ROWS = [
  [
    field("header.err", -6, 0),
    false,
    "lacks sync",
    "header.err is -6 (UNIMPLEMENTED); Java sends 0 (OK)",
  ],
  [
    field("header.err", -102, 0),
    true,
    "answers sync with NOAUTH",
    "header.err is -102 (NOAUTH); Java sends 0 (OK)",
  ],
  [
    field("header.err", 0, oneOf(-102)),
    true,
    "accepts sync where Java refuses it",
    "header.err is 0 (OK); Java sends -102 (NOAUTH)",
  ],
  [
    field("parts[1].version", -102, 0),
    false,
    "gets parts.version wrong",
    "parts[1].version is -102; Java sends 0",
  ],
  [
    timeout({ what: "reply", error: 0 }),
    true,
    "does not answer sync",
    "nothing came within 0.5 s; Java answers with error 0 (OK)",
  ],
  [
    { kind: "no client", inner: timeout({ what: "connect response" }) },
    true,
    "a client gets no session: nothing came within 0.5 s",
    "a client gets no session: nothing came within 0.5 s; Java answers with a connect response",
  ],
  [
    events(500),
    true,
    "sends other watch events",
    "0 watch events came within 0.5 s; Java sends 1: 2 (deleted) /a",
  ],
  [
    events("reply"),
    false,
    "sends other watch events",
    "0 watch events came before the reply; Java sends 1: 2 (deleted) /a",
  ],
  [
    { kind: "lasting", ms: 9000, inner: field("header.err", 0, -101) },
    true,
    "accepts sync where Java refuses it",
    "header.err is 0 (OK); Java sends -101 (NONODE) within 9 s",
  ],
  [
    { kind: "unchanged", ms: 3000 },
    true,
    "that did not change within 3 s",
    "that did not change within 3 s",
  ],
];

describe("what was wrong", () => {
  for (const [wrong, isRetried, cause, sentence] of ROWS) {
    it(`decides, and its words do not: ${sentence}`, () => {
      assert.deepEqual(
        [deservesRetry(failed(wrong)), causeOf(wrong), sentenceOf(wrong)],
        [isRetried, cause, sentence],
      );
      const quoting = [field("path", sentence, "/a"), reason(sentence)];
      assert.deepEqual(quoting.map(causeOf), ["gets path wrong", sentence]);
      for (const outcome of quoting.map(failed)) {
        assert.deepEqual([deservesRetry(outcome), symptomsOf(outcome).length], [false, 1]);
      }
    });
  }
});
