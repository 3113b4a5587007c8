// Names the applications that the results of a server bear on. An application breaks if the server
// lacks an operation without which it failed in a recording. Any other failed case shows only that
// the application uses an operation that is wrong somewhere. No result shows that one will work.

import type { Operation } from "../operations.ts";
import type { Outcome } from "../outcome.ts";
import type { Application } from "./application.ts";
import { APPLICATIONS } from "./table.ts";

export interface Finding {
  readonly kind: "breaks" | "usesWrong";
  readonly operation: Operation;
  /** The cases that show it. */
  readonly ids: readonly string[];
  readonly applications: readonly Application[];
}

/** Those that break come first. An application that breaks is in no finding of the other kind. */
export function findingsOf(outcomes: readonly Outcome[]): Finding[] {
  // The cases that are about an operation show best that it is missing.
  const failed = outcomes.filter(({ end }) => end === "failed");
  const all = new Set([...failed, ...outcomes]);
  const breaks = gathered(
    "breaks",
    all,
    ({ lacks }) => lacks === undefined ? [] : [lacks],
    (one) => one.needs,
  );
  const broken = new Set(breaks.flatMap(({ applications }) => applications));
  const wrong = gathered(
    "usesWrong",
    failed,
    wrongIn,
    (one) => broken.has(one) ? [] : [...one.needs, ...one.alsoUses],
  );
  return [...breaks, ...wrong];
}

/** Applications live with what Java gets wrong too. */
const wrongIn = ({ lacks, case: { java, about = [] } }: Outcome): readonly Operation[] =>
  java !== undefined ? [] : lacks === undefined ? about : [lacks];

function gathered(
  kind: Finding["kind"],
  outcomes: Iterable<Outcome>,
  shownBy: (outcome: Outcome) => readonly Operation[],
  usedBy: (application: Application) => readonly Operation[],
): Finding[] {
  const cases = new Map<Operation, string[]>();
  for (const outcome of outcomes) {
    for (const operation of shownBy(outcome)) {
      cases.set(operation, [...cases.get(operation) ?? [], outcome.case.id]);
    }
  }
  return Array.from(cases, ([operation, ids]) => {
    const applications = APPLICATIONS.filter((one) => usedBy(one).includes(operation));
    return { kind, operation, ids, applications };
  }).filter(({ applications }) => applications.length > 0);
}
