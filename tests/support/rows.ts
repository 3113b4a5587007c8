// Chooses the rows of a long matrix in tests/interop. Each file names the rows that always run, and
// `tests/run.ts --all-rows` runs the others too.

import assert from "node:assert/strict";
import process from "node:process";

export const runsAllRows = (): boolean => process.env.ZKTEST_ALL_ROWS === "1";

/** The named rows, in the order of `all`. `nameOf` names a row that is more than a plain value. */
export function rows<T>(
  all: readonly T[],
  named: readonly unknown[],
  nameOf: (row: T) => unknown = (row) => row,
): T[] {
  const names = all.map((row) => nameOf(row));
  assert.ok(named.length > 0, "name at least one row");
  for (const name of named) {
    assert.ok(names.includes(name), `${name} is not among the rows: ${names.join("; ")}`);
  }
  return all.filter((_, at) => runsAllRows() || named.includes(names[at]));
}
