// Checks a release: runs a fixed list of parts in a fresh clone of one commit, and prints the result.
// No result is stored or carried over, so a pass always describes exactly that commit.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { LAST_RELEASE } from "../../support/last_release.ts";
import { changesOf, commitOf, ExitCode, Refusal, run } from "./checkout.ts";

export interface Part {
  readonly name: string;
  /** Runs in the clone, and prints its totals as the test runner or `zkpeer sim` does. */
  readonly command: readonly string[];
}

/** Parts that run side by side. */
export type Stage = readonly Part[];

export interface Check {
  readonly root: string;
  readonly stages: readonly Stage[];
  /** Gets the output of the parts as it comes, and then the result. */
  write(text: string): void;
}

interface Totals {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

interface Result {
  readonly name: string;
  readonly seconds: number;
  readonly totals: Totals | null;
  /** Why the part has not passed. */
  readonly failure: string | null;
}

const task = (...words: string[]): string[] => [process.execPath, "task", ...words];
const soak = (name: string, file: string): Part => ({
  name,
  command: task("soak", "--only", `tests/soak/${file}_test.ts`),
});
const seeds = (range: string): Part => ({
  name: `seeds ${range}`,
  command: task("sim", "--seeds", range),
});

/**
 * `.ci/run` is first, because it installs what the others need. It also opens the stored data of
 * all releases. Tests with real timeouts get the whole machine. The seeds take two cores.
 */
export const STAGES: readonly Stage[] = [
  [{ name: ".ci/run", command: [".ci/run"] }],
  [soak(`upgrade from ${LAST_RELEASE.version}`, "upgrade")],
  [soak("kazoo's suite", "kazoo_suite")],
  [soak("go-zookeeper's suite", "go_suite")],
  [seeds("1..250"), seeds("251..500")],
];

const TUNING = readFileSync(new URL("../tuning_variables.txt", import.meta.url), "utf8")
  .split("\n").filter((line) => /^[^#]/.test(line)).map((line) => new RegExp(`^(${line})$`));

/** Goes on after a failure, so that one run shows all of them. */
export async function check({ root, stages, write }: Check): Promise<ExitCode> {
  const changes = changesOf(root);
  if (changes !== "") {
    throw new Refusal(`the check runs on a commit; commit or remove these changes:\n${changes}`);
  }
  const began = performance.now();
  const commit = commitOf(root);
  const clone = cloneOf(root, commit);
  write(`checking commit ${commit} in ${clone}\n`);

  const results: Result[] = [];
  for (const parts of stages) {
    write(`\n######## ${parts.map(({ name }) => name).join(" and ")}\n`);
    results.push(...await Promise.all(parts.map((part) => runPart(part, clone, commit, write))));
  }

  const passed = results.filter(({ failure }) => failure === null).length;
  const hasPassed = passed === results.length;
  write(`\n${tableOf(results)}`);
  if (hasPassed) rmSync(clone, { recursive: true, force: true });
  else write(`the logs are in ${join(clone, ".cache/test-logs")}; remove that clone afterwards\n`);
  const sum = `${passed} of ${results.length} parts passed in ${secondsSince(began)} s`;
  write(`commit ${commit} ${hasPassed ? "passed" : "FAILED"}: ${sum}\n`);
  return hasPassed ? ExitCode.passed : ExitCode.failed;
}

/**
 * The clone has the history, from which tests unpack the last release. It lies outside the
 * checkout, because Node would otherwise find the checkout's packages.
 */
function cloneOf(root: string, commit: string): string {
  const clone = mkdtempSync(join(tmpdir(), "zkpeer-check-"));
  chmodSync(clone, 0o755); // as an ordinary checkout, which other users can read
  run(root, ["git", "clone", "--no-checkout", ".", clone]);
  run(clone, ["git", "checkout", "--detach", commit]);
  return clone;
}

async function runPart(
  { name, command }: Part,
  clone: string,
  commit: string,
  write: Check["write"],
): Promise<Result> {
  const began = performance.now();
  const unset = Object.keys(process.env).filter((key) => TUNING.some((name) => name.test(key)))
    .map((key) => `-u${key}`);
  const child = spawn("env", [...unset, "CI=true", "NO_COLOR=1", ...command], {
    cwd: clone,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text) => output += text).on("data", write);
  child.stderr.setEncoding("utf8").on("data", write);
  const [code, signal] = await once(child, "close");
  const totals = totalsIn(output);
  const changed = run(clone, ["git", "diff", "--name-only", commit, "--"]);
  const failure = failureOf(code ?? signal, totals, changed);
  return { name, seconds: secondsSince(began), totals, failure };
}

/** The last totals count, because `.ci/run` prints those of each step before their sum. */
function totalsIn(output: string): Totals | null {
  for (const line of output.split("\n").reverse()) {
    const tests = /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line)?.map(Number);
    if (tests) return { passed: tests[1], failed: tests[2], skipped: tests[3] };
    const seeds = /^(\d+) seeds, .*; (\d+) failed$/.exec(line)?.map(Number);
    if (seeds) return { passed: seeds[1] - seeds[2], failed: seeds[2], skipped: 0 };
  }
  return null;
}

/** `end` is an exit code or a signal. `changed` lists the files that differ from the commit. */
function failureOf(end: number | string, totals: Totals | null, changed: string): string | null {
  if (totals !== null && totals.failed > 0) return "a test failed";
  if (totals !== null && totals.skipped > 0) return "a test was skipped";
  if (end !== 0) return `it ended with ${end}`;
  if (totals === null || totals.passed === 0) return "it ran no test";
  if (changed !== "") return `files differ from the commit: ${changed.replaceAll("\n", ", ")}`;
  return null;
}

function tableOf(results: readonly Result[]): string {
  const width = Math.max(...results.map(({ name }) => name.length));
  return results.map(({ name, seconds, totals, failure }) => {
    const counts = totals &&
      `${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped`;
    const details = [counts, failure].filter((text) => text !== null).join("; ");
    const verdict = failure === null ? "passed" : "FAILED";
    return `${name.padEnd(width)}  ${verdict} ${`${seconds}`.padStart(5)} s  ${details}\n`;
  }).join("");
}

const secondsSince = (began: number): number => Math.round((performance.now() - began) / 1000);
