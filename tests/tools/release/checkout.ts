// What the steps of a release share: the state of the checkout, other programs and exit codes.

import { execFileSync } from "node:child_process";
import process from "node:process";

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

/** One line for each file that differs from the commit, or that is new. */
export const changesOf = (root: string): string =>
  run(root, ["git", "status", "--porcelain", "--untracked-files=normal"]);
