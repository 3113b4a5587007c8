// Says what has changed: in a run, compared with the file of known failures, and in that file when
// it is written again.

import { countText } from "../../base/text/amounts.ts";
import { isFlaky, type Known, newSymptoms } from "./expect.ts";
import { isTested, type Outcome } from "./outcome.ts";
import { idList } from "./report.ts";
import { isDropped, type Rules, verdictOf } from "./verdict.ts";

/** How many symptoms of a case are shown. */
const SYMPTOMS_MAX = 3;

/** A line about some cases; none when there are none. */
export const about = (what: string, ids: readonly string[]): string[] =>
  ids.length === 0 ? [] : [`${what}: ${countText(ids.length, "case")} (${idList(ids)})`];

/** The lines that open a report. `trouble` is why the run cannot be judged. */
export function changesOf(
  outcomes: readonly Outcome[],
  rules: Rules,
  file: string,
  trouble: string | null,
): string[] {
  const are = (verdict: string): Outcome[] =>
    outcomes.filter((outcome) => verdictOf(outcome, rules) === verdict);
  const [failed, unrun] = [are("failed"), are("unrun")];
  // Only the repeats show that a pass was no chance, and a trouble cuts them short.
  const fixed = trouble === null ? are("fixed") : [];
  const count = failed.length + unrun.length + fixed.length;
  const tested = new Set(outcomes.filter(isTested).map((one) => one.case.id));
  const dropped = outcomes.filter((outcome) => isDropped(outcome, rules));
  const listed = [...rules.known];
  const loose = listed.filter(([, entries]) => entries.some(({ mark }) => mark === null));
  return [
    trouble === null
      ? `${count === 0 ? "no change" : countText(count, "change")} since ${file}`
      : `this run cannot be compared with ${file}: ${trouble}`,
    ...failed.flatMap((outcome) => failureLines(outcome, rules.known)),
    ...about("not run", unrun.filter(isTested).map((one) => one.case.id)),
    ...about("tested before, but skipped now", dropped.map((one) => one.case.id)),
    ...fixed.map((one) => `${one.case.id} passes now: remove it from the list of known failures`),
    ...rules.excused.values(),
    ...about("listed, but not tested", listed.map(([id]) => id).filter((id) => !tested.has(id))),
    ...about("listed without a mark, so any failure is accepted", loose.map(([id]) => id)),
  ];
}

function failureLines(outcome: Outcome, known: Known): string[] {
  const entries = known.get(outcome.case.id) ?? [];
  const [first, ...others] = newSymptoms(outcome, entries).slice(0, SYMPTOMS_MAX);
  return [
    `${outcome.case.id} fails ${entries.length === 0 ? "now" : "in a new way"}: ${first}`,
    ...others.map((symptom) => `  and: ${symptom}`),
    ...entries.slice(0, SYMPTOMS_MAX).map(({ pattern }) => `  known: ${pattern ?? "no crash"}`),
  ];
}

/** What writing the file has done to it. */
export function editsOf(
  before: Known,
  after: Known,
  tries: ReadonlyMap<string, readonly Outcome[]>,
  file: string,
): string[] {
  const ids = [...after.keys()];
  const flaky = ids.filter((id) => isFlaky(after.get(id) ?? []));
  const isSame = (id: string): boolean =>
    JSON.stringify(before.get(id)) === JSON.stringify(after.get(id));
  return [
    `wrote ${file}: ${countText(ids.length, "case")}, ${flaky.length} of them flaky`,
    ...about("added", ids.filter((id) => !before.has(id))),
    ...about("changed", ids.filter((id) => before.has(id) && !isSame(id))),
    ...about("removed", [...before.keys()].filter((id) => !after.has(id))),
    ...about("kept, but not tested", ids.filter((id) => !tries.has(id))),
    ...about(
      "kept as flaky, but passed each time",
      flaky.filter((id) => tries.get(id)?.every(({ end }) => end === "passed")),
    ),
  ];
}
