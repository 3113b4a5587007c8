// Prints one part of `bench scale`: a row for each figure, and a column for each entrant. The bounds
// apply to the first entrant.

import { aligned, numeral } from "../support/table.ts";
import type { Bound, Outcome, Part } from "./trial.ts";

export function reportOf(part: Pick<Part, "name">, outcomes: readonly Outcome[]): string {
  const java = outcomes.findIndex(({ isJava }) => isJava);
  const rows = new Map(outcomes.flatMap(({ figures }) => figures).map((one) => [one.title, one]));
  const lines = [...rows.values()].map(({ title, unit, bound }) => {
    const values = outcomes.map(({ figures }) => figures.find((one) => one.title === title)?.value);
    const cells = values.map((value) => value === undefined ? "-" : numeral(value));
    return [title, ...cells, unit, ...verdictOf(bound, values[0], values[java])];
  });
  const head = [part.name, ...outcomes.map(({ label }) => label), "", "expected", ""];
  const remarks = outcomes.flatMap(({ label, notes, failure }) => [
    ...failure === null ? [] : [`${label} FAILED: ${failure}\n`],
    ...notes.map((note) => `${label}: ${note}\n`),
  ]);
  return aligned([head, ...lines], [false, ...outcomes.map(() => true)]) + remarks.join("");
}

function verdictOf(bound: Bound | null, own = Infinity, java = 0): [string, string] {
  if (bound === null) return ["", ""];
  const most = Math.max(bound.atMost, bound.orJava === true ? java : 0);
  return [`≤ ${most === bound.atMost ? most : numeral(most)}`, own <= most ? "met" : "MISSED"];
}
