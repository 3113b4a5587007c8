// Decides what the result of a case means for the exit code: its level, the list of known failures
// and a reference server count.

import { isFlaky, type Known, newSymptoms } from "./expect.ts";
import { isTested, isUnrun, type Outcome } from "./outcome.ts";
import { areAlike } from "./wrong.ts";

export interface Rules {
  /** Failures of `should` cases count too. */
  readonly isStrict: boolean;
  readonly known: Known;
  /** The cases that were tested when the list was written. */
  readonly tested: ReadonlySet<string>;
  /** Listed cases that differed from the list by chance, each with its line of the report. */
  readonly excused: ReadonlyMap<string, string>;
  /** Results of the same cases on a reference server by id; null: there is none. */
  readonly reference: ReadonlyMap<string, Outcome> | null;
}

export const PLAIN_RULES: Rules = {
  isStrict: false,
  known: new Map(),
  tested: new Set(),
  excused: new Map(),
  reference: null,
};

export type Verdict =
  | "passed"
  | "skipped"
  /** Counts for the exit code. */
  | "failed"
  /** The rule is untested: the set-up failed, or the program was gone or dropped it. Counts too. */
  | "unrun"
  /** A failure that is only shown. */
  | "told"
  /** Fails, as the list of known failures says. */
  | "known"
  /** Passes, although the list says that it fails. Counts for the exit code. */
  | "fixed"
  /** Fails in the same way as on the reference server. */
  | "alike";

export function verdictOf(outcome: Outcome, rules: Rules): Verdict {
  const { id, level } = outcome.case;
  if (outcome.end === "gone") return "unrun";
  if (!isTested(outcome)) return isDropped(outcome, rules) ? "unrun" : "skipped";
  const entries = rules.known.get(id);
  const isExcused = rules.excused.has(id);
  if (outcome.end === "passed") {
    return entries === undefined || isFlaky(entries) || isExcused ? "passed" : "fixed";
  }
  if (entries !== undefined && (isExcused || newSymptoms(outcome, entries).length === 0)) {
    return "known";
  }
  if (outcome.end === "not judged" && outcome.hasCrashed !== true) {
    // It counts only where a failure of the case would.
    if (isAlike(outcome, rules.reference?.get(id))) return "alike";
    if (level === "should" && !rules.isStrict) return "skipped";
  }
  if (isUnrun(outcome)) return "unrun";
  if (isAlike(outcome, rules.reference?.get(id))) return "alike";
  // Whatever the level of the case, no client may end a server.
  const endsServer = outcome.hasCrashed === true && !id.startsWith("client/");
  return level === "must" || rules.isStrict || endsServer ? "failed" : "told";
}

/** The case was tested when the list was written, and the tested program makes it skipped now. */
export const isDropped = (outcome: Outcome, rules: Rules): boolean =>
  outcome.end === "does not apply" && rules.tested.has(outcome.case.id);

/** True when the outcome makes the exit code 1. */
export const counts = (outcome: Outcome, rules: Rules): boolean =>
  ["failed", "unrun", "fixed"].includes(verdictOf(outcome, rules));

export const hasPassed = (outcomes: readonly Outcome[], rules: Rules): boolean =>
  !outcomes.some((outcome) => counts(outcome, rules));

/** Names of nodes and ids differ between two runs. */
const withoutNames = (value: string): string =>
  value.replace(/\/zkpeer-conform-\w+/g, "").replace(/0x[0-9a-f]+/g, "0x");

const isAlike = (outcome: Outcome, reference: Outcome | undefined): boolean =>
  (reference?.end === "failed" || reference?.end === "not judged") &&
  areAlike(reference.wrong, outcome.wrong, withoutNames);
