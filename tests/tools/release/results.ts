// The results of the check of a release. They are committed, so that the check goes on in another
// clone. The file has one line for each part, with its newest result.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const RESULTS_FILE = "tests/tools/release/results.jsonl";

export interface Result {
  readonly name: string;
  readonly version: string;
  readonly commit: string;
  /** Git's hash of the folder lib. Unlike the commit, it outlasts a rebase and a shallow clone. */
  readonly lib: string;
  readonly hasPassed: boolean;
  /** How often the part has failed for this version, with this run. */
  readonly failures: number;
  readonly seconds: number;
  /** The last totals that the tests have printed, if any. */
  readonly totals: string;
}

export function readResults(root: string): Map<string, Result> {
  const lines = readFileSync(join(root, RESULTS_FILE), "utf8").split("\n").filter(Boolean);
  return new Map(lines.map((line): Result => JSON.parse(line)).map((each) => [each.name, each]));
}

export function writeResults(root: string, results: readonly Result[]): void {
  const lines = results.map((result) => `${JSON.stringify(result)}\n`);
  writeFileSync(join(root, RESULTS_FILE), lines.join(""));
}
