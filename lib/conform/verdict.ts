// Decides what the result of a case means for the exit code: its level, the list of known failures
// and a reference server count. Reads and writes that list: lines of an id and a reason.

import { Fault } from "../base/errors.ts";
import type { Outcome } from "./outcome.ts";

export interface Rules {
  /** Failures of `should` cases count too. */
  readonly isStrict: boolean;
  /** The reasons of known failures by id. */
  readonly known: ReadonlyMap<string, string>;
  /** Results of the same cases on a reference server by id; null: there is none. */
  readonly reference: ReadonlyMap<string, Outcome> | null;
}

export const PLAIN_RULES: Rules = { isStrict: false, known: new Map(), reference: null };

export type Verdict =
  | "passed"
  | "skipped"
  /** Counts for the exit code. */
  | "failed"
  /** The rule is untested, because the set-up failed or the program was gone. Counts too. */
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
  if (outcome.isGone === true) return "unrun";
  if (outcome.isUnjudged === true && outcome.hasCrashed !== true && !rules.known.has(id)) {
    // It counts only where a failure of the case would.
    if (isAlike(outcome, rules.reference?.get(id))) return "alike";
    if (level === "should" && !rules.isStrict) return "skipped";
  }
  if (outcome.isUnrun === true) return rules.known.has(id) ? "known" : "unrun";
  if (outcome.result === "skipped") return "skipped";
  if (outcome.result === "passed") return rules.known.has(id) ? "fixed" : "passed";
  if (rules.known.has(id)) return "known";
  if (isAlike(outcome, rules.reference?.get(id))) return "alike";
  // Whatever the level of the case, no client may end a server.
  const endsServer = outcome.hasCrashed === true && !id.startsWith("client/");
  return level === "must" || rules.isStrict || endsServer ? "failed" : "told";
}

/** True when the exit code is 0. */
export const hasPassed = (outcomes: readonly Outcome[], rules: Rules = PLAIN_RULES): boolean =>
  outcomes.every((outcome) => !["failed", "unrun", "fixed"].includes(verdictOf(outcome, rules)));

/** Names of nodes and ids differ between two runs. */
const withoutNames = ({ wrong }: Outcome): string =>
  wrong.join("\n").replace(/\/zkpeer-conform-\w+/g, "").replace(/0x[0-9a-f]+/g, "0x");

const isAlike = (outcome: Outcome, reference: Outcome | undefined): boolean =>
  (reference?.result === "failed" || reference?.isUnjudged === true) &&
  withoutNames(reference) === withoutNames(outcome);

// ---- the list of known failures -----------------------------------------------------------------

/**
 * `text` has an id and a reason in each line; lines with `#` at the front are comments. Throws Fault
 * "CONFIG" for a line without an id of `ids`.
 */
export function readKnown(
  text: string,
  ids: ReadonlySet<string>,
  file: string,
): Map<string, string> {
  const known = new Map<string, string>();
  for (const [at, line] of text.split("\n").entries()) {
    const [id, ...reason] = line.trim().split(/\s+/);
    if (id === "" || id.startsWith("#")) continue;
    if (!ids.has(id)) {
      throw new Fault("CONFIG", `there is no case ${id}`, { where: `${file}, line ${at + 1}` });
    }
    known.set(id, reason.join(" "));
  }
  return known;
}

/**
 * The list after this run: all failures that count, with the reasons that are already known.
 * Entries of cases that did not run stay.
 */
export function writtenKnown(outcomes: readonly Outcome[], rules: Rules): string {
  const left = new Map(rules.known);
  for (const outcome of outcomes) {
    const { id } = outcome.case;
    const verdict = verdictOf(outcome, rules);
    if (verdict === "fixed") left.delete(id);
    const reason = outcome.wrong.join("; ").replace(/\s+/g, " ");
    if (verdict === "failed") left.set(id, reason);
    if (verdict === "unrun") left.set(id, `not run: ${reason}`);
  }
  const width = Math.max(0, ...Array.from(left.keys(), (id) => id.length));
  return Array.from(left, ([id, reason]) => `${id.padEnd(width)}  ${reason}`.trimEnd() + "\n")
    .join("");
}
