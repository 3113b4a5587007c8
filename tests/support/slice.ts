// Chooses which row of a long matrix runs. tests/run.ts sets ZKTEST_SLICE to the commit's hash, so a
// commit always runs the same rows, and the next one runs others. `deno task soak` runs all rows, and
// so does a file that is started without the runner.

import { createHash } from "node:crypto";
import process from "node:process";

/** One of the rows, or all of them. */
export function sliceOf<T>(rows: readonly T[], slice = process.env.ZKTEST_SLICE ?? "all"): T[] {
  if (slice === "all") return [...rows];
  const hash = createHash("sha256").update(JSON.stringify([slice, rows])).digest();
  return rows.filter((_, at) => at === hash.readUInt32BE() % rows.length);
}

/** Every nth row, from a first one that the slice chooses. */
export function shareOf<T>(rows: readonly T[], n: number, slice?: string): T[] {
  const firsts = sliceOf([...Array(n).keys()], slice);
  return rows.filter((_, at) => firsts.includes(at % n));
}

/** The last row, which is that of the newest release, and a slice of the others. */
export const newestAndSlice = <T>(rows: readonly T[]): T[] => [
  ...sliceOf(rows.slice(0, -1)),
  ...rows.slice(-1),
];
