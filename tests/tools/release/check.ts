// Runs every test of the project in parts, and records the newest result of each. A later run, in any
// clone, continues with the parts that have not passed. A result counts for the version in deno.json,
// and only if the checkout had its commit's files from the start of the part to its end.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { LAST_RELEASE } from "../../support/last_release.ts";
import {
  changesOf,
  commitOf,
  ExitCode,
  productOf,
  Refusal,
  RESULTS_FILE,
  run,
  stateOf,
} from "./checkout.ts";
import { readResults, type Result, writeResult } from "./results.ts";

export interface Part {
  readonly name: string;
  readonly command: readonly string[];
}

export interface Check {
  readonly root: string;
  /** For the logs. */
  readonly folder: string;
  readonly parts: readonly Part[];
  /** Names of parts, or pieces of names. These parts run even if they have passed. May be empty. */
  readonly only: readonly string[];
  /** Runs nothing. */
  readonly isReport: boolean;
  print(line: string): void;
}

type Outcome = Pick<Result, "hasPassed" | "seconds" | "totals" | "firstDraw">;

/** Each version gets another draw, so that no draw measures the tests that were written for it. */
export const seedOf = (version: string): number =>
  createHash("sha256").update(version).digest().readUInt32BE() % 1_000_000;

const versionOf = (root: string): string =>
  JSON.parse(fs.readFileSync(join(root, "deno.json"), "utf8")).version;

const OLDER_PRODUCT = "before the last change of the product";

const TUNING = fs.readFileSync(new URL("../tuning_variables.txt", import.meta.url), "utf8")
  .split("\n").filter((line) => /^[^#]/.test(line)).map((line) => new RegExp(`^(${line})$`));

export function partsOf(root: string): Part[] {
  const task = (...words: string[]): string[] => [process.execPath, "task", ...words];
  const filesOf = (set: string, ...options: string[]): Part[] =>
    fs.readdirSync(join(root, "tests", set), { recursive: true }).map(String)
      .filter((file) => file.endsWith("_test.ts")).sort().map((file) => ({
        name: `${set}/${file.replace("_test.ts", "")}`,
        command: task(set, "--only", `tests/${set}/${file}`, ...options),
      }));
  const draw = [
    "--seed",
    `${seedOf(versionOf(root))}`,
    "--count",
    "100",
    "--since",
    LAST_RELEASE.commit,
  ];
  return [
    { name: "static-checks", command: task("checks") },
    { name: "fast-on-deno", command: task("test") },
    { name: "fast-on-node", command: task("test", "--runtime", "node") },
    ...filesOf("interop", "--all-rows"),
    ...filesOf("soak"),
    { name: "drawn-mutants", command: task("mutants", ...draw) },
  ];
}

export function check(plan: Check): ExitCode {
  const { root, folder, parts, only, print } = plan;
  const chosen = only.flatMap((text) => partsCalled(text, parts));
  const [state, changes] = [stateOf(root), changesOf(root)];
  if (changes !== "") throw new Refusal(`commit or remove these changes first:\n${changes}`);

  const version = versionOf(root);
  const [commit, product] = [commitOf(root), productOf(root)];
  let results = readResults(root);
  const counted = (name: string): Result | undefined =>
    results.get(name)?.version === version ? results.get(name) : undefined;
  const isDue = (part: Part): boolean =>
    only.length > 0 ? chosen.includes(part) : !counted(part.name)?.hasPassed;
  for (const part of plan.isReport ? [] : parts.filter(isDue)) {
    const { name } = part;
    const failedBefore = counted(name)?.failures ?? 0;
    const earlierDraw = counted(name)?.firstDraw;
    // The number keeps the log of each failure.
    const log = join(folder, `${name.replaceAll("/", "-")}-${failedBefore + 1}.log`);
    print(`running ${name} (${log})`);
    fs.mkdirSync(folder, { recursive: true });
    const record = (outcome: Outcome): void => {
      const failures = failedBefore + (outcome.hasPassed === false ? 1 : 0);
      const firstDraw = earlierDraw ?? outcome.firstDraw;
      const result = { name, version, commit, product, ...outcome, failures, firstDraw };
      writeResult(root, result, parts.map((each) => each.name));
    };
    // If this run does not count, an earlier pass must not count in its place.
    record({ hasPassed: null, seconds: 0, totals: "" });
    const outcome = runPart(part, root, log);
    if (stateOf(root) !== state) {
      throw new Refusal(`the checkout changed while ${name} ran, so that run does not count`);
    }
    record(outcome);
    print(`  ${outcome.hasPassed ? "passed" : "FAILED"} in ${duration(outcome.seconds)}`);
  }

  results = readResults(root);
  for (const { name } of parts) {
    print(`${name.padEnd(31)} ${rowOf(results.get(name), version, product)}`);
  }
  const own = parts.flatMap(({ name }) => counted(name) ?? [])
    .filter(({ hasPassed }) => hasPassed !== null);
  const passed = own.filter(({ hasPassed }) => hasPassed).length;
  const seconds = own.reduce((sum, result) => sum + result.seconds, 0);
  print(
    `version ${version}: ${passed} of ${parts.length} parts passed, ` +
      `${own.length - passed} failed, ${parts.length - own.length} not run; ` +
      `${own.filter((result) => result.product !== product).length} ran ${OLDER_PRODUCT}; ${
        duration(seconds)
      }`,
  );
  if (run(root, ["git", "status", "--porcelain", RESULTS_FILE]) !== "") {
    print(`commit ${RESULTS_FILE} to keep these results`);
  }
  if (passed < own.length) return ExitCode.failed;
  return passed === parts.length ? ExitCode.passed : ExitCode.incomplete;
}

/** The part of that name, or else all whose name contains the text. */
function partsCalled(text: string, parts: readonly Part[]): Part[] {
  const matches = parts.filter(({ name }) => name.includes(text));
  if (matches.length === 0) throw new Refusal(`no part matches ${text}; --report lists them`);
  const exact = matches.filter(({ name }) => name === text);
  return exact.length > 0 ? exact : matches;
}

function runPart({ command }: Part, cwd: string, log: string): Outcome {
  const [program, ...words] = command;
  const unset = Object.keys(process.env).filter((key) => TUNING.some((name) => name.test(key)))
    .map((key) => `-u${key}`);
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
  const sums = /^seed \d+: (\d+) found, (\d+) harmless, (\d+) survived$/m.exec(text)?.slice(1).map(
    Number,
  );
  const firstDraw = sums && { survived: sums[2], of: sums[0] + sums[1] + sums[2] };
  return { hasPassed: status === 0, seconds, totals, firstDraw };
}

function rowOf(result: Result | undefined, version: string, product: string): string {
  if (result === undefined) return "NOT RUN";
  const { hasPassed, commit, seconds, totals, failures, firstDraw } = result;
  if (hasPassed === null) return "NOT RUN to its end";
  const what = `${hasPassed ? "passed" : "FAILED"} on ${commit.slice(0, 8)} in ${
    duration(seconds)
  }`;
  if (result.version !== version) return `NOT RUN for this version; ${result.version} ${what}`;
  const earlier = hasPassed ? failures : failures - 1;
  return [
    what,
    totals,
    firstDraw &&
    `${firstDraw.survived} of ${firstDraw.of} mutants (${
      Math.round(100 * firstDraw.survived / firstDraw.of)
    }%) survived its first run`,
    earlier > 0 && `it FAILED ${earlier === 1 ? "once" : `${earlier} times`} before`,
    result.product !== product && `it ran ${OLDER_PRODUCT}`,
  ].filter(Boolean).join("; ");
}

const duration = (seconds: number): string =>
  seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
