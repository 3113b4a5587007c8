// The results of the check of a release. They are committed, so that the check goes on in another
// clone. The file has one line for each part, with its newest result.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod/mini";
import { readJson } from "../../../lib/text/json.ts";
import { Refusal, RESULTS_FILE } from "./checkout.ts";

const RESULT = z.object({
  name: z.string(),
  version: z.string(),
  commit: z.string(),
  /** A hash of the product's files. Unlike the commit, it outlasts a rebase and a shallow clone. */
  product: z.string(),
  /** Null: the part has begun, and has not ended on an unchanged checkout. */
  hasPassed: z.nullable(z.boolean()),
  /** How often the part has failed for this version, with this run. */
  failures: z.number(),
  seconds: z.number(),
  /** The last totals that the tests have printed, if any. */
  totals: z.string(),
});

export type Result = z.infer<typeof RESULT>;

export function readResults(root: string): Map<string, Result> {
  const results = new Map<string, Result>();
  for (const [at, line] of readFileSync(join(root, RESULTS_FILE), "utf8").split("\n").entries()) {
    if (line.trim() === "") continue;
    const result = readJson(RESULT, line);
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
