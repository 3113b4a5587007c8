// The results of the check of a release. They are committed, so that the check goes on in another
// clone. The file has one line for each part, with its newest result.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Refusal, RESULTS_FILE } from "./checkout.ts";

export interface Result {
  readonly name: string;
  readonly version: string;
  readonly commit: string;
  /** A hash of the product's files. Unlike the commit, it outlasts a rebase and a shallow clone. */
  readonly product: string;
  /** Null: the part has begun, and has not ended on an unchanged checkout. */
  readonly hasPassed: boolean | null;
  /** How often the part has failed for this version, with this run. */
  readonly failures: number;
  readonly seconds: number;
  /** The last totals that the tests have printed, if any. */
  readonly totals: string;
  /** For drawn mutants: the first run of this version. Later runs have tests written for it. */
  readonly firstDraw?: { readonly survived: number; readonly of: number };
}

/** Undefined for a line that a merge or an edit has spoiled. */
function resultIn(line: string): Result | undefined {
  try {
    const result = JSON.parse(line);
    const { name, version, commit, product, totals, failures, seconds, hasPassed } = result ?? {};
    const isSound = [name, version, commit, product, totals].every((s) => typeof s === "string") &&
      [failures, seconds].every(Number.isFinite) && [true, false, null].includes(hasPassed);
    return isSound ? result : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function readResults(root: string): Map<string, Result> {
  const results = new Map<string, Result>();
  for (const [at, line] of readFileSync(join(root, RESULTS_FILE), "utf8").split("\n").entries()) {
    if (line.trim() === "") continue;
    const result = resultIn(line);
    if (result !== undefined && !results.has(result.name)) {
      results.set(result.name, result);
      continue;
    }
    const what = result === undefined ? "is not a result" : `is a second result of ${result.name}`;
    throw new Refusal(
      `line ${at + 1} of ${RESULTS_FILE} ${what}; remove the lines of that part, and it runs again`,
    );
  }
  return results;
}

/** Reads the file again, because another check may have written to it. `names` gives the order. */
export function writeResult(root: string, result: Result, names: readonly string[]): void {
  const results = readResults(root).set(result.name, result);
  const lines = names.flatMap((name) => results.get(name) ?? [])
    .map((each) => `${JSON.stringify(each)}\n`);
  writeFileSync(join(root, RESULTS_FILE), lines.join(""));
}
