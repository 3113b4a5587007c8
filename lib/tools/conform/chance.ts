// Decides whether a listed case differs from the file of known failures only by chance. Each function
// gets all outcomes of one case, the first one first. A case that is not listed is never excused,
// because a new bug may be flaky too.

import { newSymptoms } from "./expect.ts";
import type { Outcome } from "./outcome.ts";
import { counts, type Rules, verdictOf } from "./verdict.ts";

/**
 * A symptom that comes more often than this is new: the runs that wrote the file would have seen
 * it. Eleven runs miss a symptom of every third run once in a hundred times.
 */
const RARE_ONE_IN = 3;

const agrees = (outcome: Outcome, rules: Rules): boolean =>
  ["passed", "known"].includes(verdictOf(outcome, rules));

const newFailures = (all: readonly Outcome[], rules: Rules): Outcome[] =>
  all.filter((outcome) => outcome.end !== "passed" && counts(outcome, rules));

const mayBeChance = (all: readonly Outcome[], rules: Rules): boolean =>
  rules.known.has(all[0].case.id) && counts(all[0], rules) &&
  !newFailures(all, rules).some(({ hasCrashed }) => hasCrashed);

/** One listed failure shows that a pass was chance. Only all repeats show that a symptom is rare. */
export const needsRepeat = (all: readonly Outcome[], rules: Rules): boolean =>
  mayBeChance(all, rules) &&
  (newFailures(all, rules).length > 0 || !all.some((outcome) => agrees(outcome, rules)));

/** The line of the report for a case that differed by chance; null for any other case. */
export function excuseOf(all: readonly Outcome[], rules: Rules): string | null {
  if (!mayBeChance(all, rules) || !all.some((outcome) => agrees(outcome, rules))) return null;
  const { id } = all[0].case;
  const failures = newFailures(all, rules);
  if (failures.length === 0) {
    return `${id} passed, but failed as listed when it was repeated: mark it [flaky]`;
  }
  if (failures.length * RARE_ONE_IN > all.length) return null;
  const [symptom] = newSymptoms(failures[0], rules.known.get(id) ?? []);
  const share = `${failures.length} of ${all.length} runs`;
  return `${id} failed in a new way, but in only ${share}: ${symptom}`;
}
