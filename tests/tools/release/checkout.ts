// What the steps of a release share: the state of the checkout, other programs and exit codes.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { lstatSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";

export const RESULTS_FILE = "tests/tools/release/results.jsonl";

export const ExitCode = { passed: 0, failed: 1, refused: 2, incomplete: 3 } as const;
export type ExitCode = typeof ExitCode[keyof typeof ExitCode];

/** The task cannot do what was asked. Its message says what to do. */
export class Refusal extends Error {}

/** The output of a program that must succeed. */
export function run(
  cwd: string,
  [program, ...words]: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): string {
  const env = { ...process.env, ...variables };
  return execFileSync(program, words, { cwd, env, encoding: "utf8", stdio: "pipe" }).trimEnd();
}

export const commitOf = (root: string): string => run(root, ["git", "rev-parse", "HEAD"]);

/** What users get, and what builds it. */
const PRODUCT = ["lib", "mod.ts", "deno.json", "deno.lock", "package.json", ".ci"];

export const productOf = (root: string): string =>
  createHash("sha1").update(run(root, ["git", "ls-tree", "HEAD", ...PRODUCT])).digest("hex");

/** The check writes its results into the checkout, and they may be committed while it runs. */
const ALL_BUT_RESULTS = ["--", `:!${RESULTS_FILE}`];

/** One line for each file that differs from the commit, or that is new. */
export const changesOf = (root: string): string =>
  run(root, ["git", "status", "--porcelain", "--untracked-files=normal", ...ALL_BUT_RESULTS]);

/** Differs after any change of a file, also after an edit that was committed or taken back. */
export function stateOf(root: string): string {
  const files = run(root, ["git", "ls-files", "-z", ...ALL_BUT_RESULTS]).split("\0").filter(
    Boolean,
  );
  const times = files.map((file) =>
    lstatSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs
  );
  return JSON.stringify([changesOf(root), files, times]);
}
