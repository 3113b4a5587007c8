// Runs every test of the project in parts, and records the result of each part with its commit. A
// later run continues with the parts that have not passed. A result counts only for its own commit,
// and only if the checkout was that commit from the start of the part to its end.

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { changesOf, commitOf, ExitCode, Refusal, stateOf } from "./checkout.ts";

export interface Part {
  readonly name: string;
  readonly command: readonly string[];
}

export interface Check {
  readonly root: string;
  /** For the results and the logs. */
  readonly folder: string;
  readonly parts: readonly Part[];
  /** Runs only the parts whose name contains one of these; empty for all. */
  readonly only: readonly string[];
  /** Runs nothing. */
  readonly isReport: boolean;
  print(line: string): void;
}

interface Result {
  readonly name: string;
  readonly commit: string;
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** The last totals that the tests have printed, if any. */
  readonly totals: string;
  readonly log: string;
}

/** With these variables, tests do less, try another build, or rewrite what they expect. */
const TUNING =
  /^(UPDATE|JAVA_ERRORS|SAFETY_LEADER|STATUS_TIMEOUT|ZK(TEST|PEER)_.*|.*_(SEEDS?|MINUTES|RUNS))$/;

export function partsOf(root: string): Part[] {
  const task = (...words: string[]): string[] => [process.execPath, "task", ...words];
  const soak = fs.readdirSync(join(root, "tests/soak"), { recursive: true }).map(String)
    .filter((file) => file.endsWith("_test.ts")).sort();
  return [
    { name: "ok", command: task("ok") },
    { name: "interop", command: task("interop", "--all-rows") },
    ...soak.map((file) => ({
      name: `soak/${file.replace("_test.ts", "")}`,
      command: task("soak", "--only", `tests/soak/${file}`),
    })),
    { name: "drawn-mutants", command: task("mutants", "--seed", "6", "--count", "100") },
  ];
}

export function check(plan: Check): ExitCode {
  const { root, folder, parts, only, print } = plan;
  const unknown = only.find((text) => !parts.some(({ name }) => name.includes(text)));
  if (unknown !== undefined) throw new Refusal(`no part matches ${unknown}; --report lists them`);
  const [state, commit, changes] = [stateOf(root), commitOf(root), changesOf(root)];
  if (changes !== "") throw new Refusal(`commit or remove these changes first:\n${changes}`);

  const file = join(folder, "results.jsonl");
  const lines = fs.existsSync(file) ? fs.readFileSync(file, "utf8").split("\n") : [];
  const results = lines.filter((line) => line !== "").map((line): Result => JSON.parse(line));
  const latest = ({ name }: Part): Result | undefined =>
    results.findLast((result) => result.name === name && result.commit === commit);
  const due = parts.filter((part) => !plan.isReport && !latest(part)?.hasPassed)
    .filter(({ name }) => only.length === 0 || only.some((text) => name.includes(text)));
  for (const part of due) {
    const log = join(folder, `${results.length + 1}-${part.name.replaceAll("/", "-")}.log`);
    print(`running ${part.name} (${log})`);
    fs.mkdirSync(folder, { recursive: true });
    const result = runPart(part, root, commit, log);
    if (stateOf(root) !== state) {
      throw new Refusal(`the checkout changed while ${part.name} ran, so that run does not count`);
    }
    fs.appendFileSync(file, `${JSON.stringify(result)}\n`);
    results.push(result);
    print(`  ${result.hasPassed ? "passed" : "FAILED"} in ${duration(result.seconds)}`);
  }

  for (const { name } of parts) {
    print(`${name.padEnd(24)}${rowOf(results.filter((each) => each.name === name), commit)}`);
  }
  const own = parts.flatMap((part) => latest(part) ?? []);
  const passed = own.filter(({ hasPassed }) => hasPassed).length;
  const seconds = own.reduce((sum, result) => sum + result.seconds, 0);
  print(
    `commit ${short(commit)}: ${passed} of ${parts.length} parts passed, ` +
      `${own.length - passed} failed, ${parts.length - own.length} not run; ${duration(seconds)}`,
  );
  if (passed < own.length) return ExitCode.failed;
  return passed === parts.length ? ExitCode.passed : ExitCode.incomplete;
}

function runPart({ name, command }: Part, cwd: string, commit: string, log: string): Result {
  const [program, ...words] = command;
  const unset = Object.keys(process.env).filter((key) => TUNING.test(key)).map((key) => `-u${key}`);
  const output = fs.openSync(log, "w");
  const start = performance.now();
  // With CI=true, a skipped test is a failure.
  const { status } = spawnSync("env", [...unset, "CI=true", "NO_COLOR=1", program, ...words], {
    cwd,
    stdio: ["ignore", output, output],
  });
  const seconds = Math.round((performance.now() - start) / 1000);
  fs.closeSync(output);
  const text = fs.readFileSync(log, "utf8");
  const totals = text.match(/^\d+ passed, \d+ failed, \d+ skipped$/gm)?.at(-1) ?? "";
  return { name, commit, hasPassed: status === 0, seconds, totals, log };
}

/** Describes a part from all its runs. */
function rowOf(runs: readonly Result[], commit: string): string {
  const own = runs.filter((run) => run.commit === commit);
  const last = own.at(-1) ?? runs.at(-1);
  if (last === undefined) return "NOT RUN";
  const verdict = last.hasPassed ? "passed" : "FAILED";
  const what = `${verdict} on ${short(last.commit)} in ${duration(last.seconds)}`;
  if (own.length === 0) return `NOT RUN on this commit; ${what}`;
  const failures = own.filter(({ hasPassed }) => !hasPassed).map(({ log }) => log);
  const logs = `${last.hasPassed ? "it FAILED before, " : ""}see ${failures.join(" ")}`;
  return [what, last.totals, failures.length > 0 ? logs : ""].filter(Boolean).join("; ");
}

const short = (commit: string): string => commit.slice(0, 8);

const duration = (seconds: number): string =>
  seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
