// Runs a set of the tests on one runtime, shows their progress, names skipped tests, and ends with
// the line `N passed, N failed, N skipped`. Exits 1 when a test failed. With CI=true it also does
// so when one was skipped, because everything that tests need can be installed there.
//
//   tests/run.ts [--runtime deno|node] [--set fast|interop|soak] [--only TEXT]
//
// fast: every test except those below.  interop: tests/interop/, the full matrix of Java versions
// and clients.  soak: tests/soak/, long chaos and simulator runs.  --only takes a part of a file's
// path, such as `zab/` or `zab/leader`.

import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

interface Totals {
  passed: number;
  failed: number;
  skipped: number;
  readonly skippedNames: string[];
  readonly failedNames: string[];
}

interface Output {
  readonly code: number;
  readonly text: string;
}

const HERE = dirname(fileURLToPath(import.meta.url));
const ROOT = dirname(HERE);
const LOGS = join(ROOT, ".cache", "test-logs");
const SETS = ["fast", "interop", "soak"];
/** These files wait for timeouts and need little processor time, so they run beside the others. */
const MOSTLY_WAITING = ["conform_peer", "hostile", "sessions", "sync_reconfig"]
  .map((name) => join("tests", "interop", `${name}_test.ts`));

/** Removes colour and cursor codes. */
// deno-lint-ignore no-control-regex -- escape sequences are control characters
const plain = (line: string): string => line.replace(/\x1b\[[0-9;?]*[A-Za-z]/g, "");

/** `file` is a path below tests/. */
function setOf(file: string): string {
  return SETS.find((name) => file.startsWith(`${name}/`)) ?? "fast";
}

function filesOf(set: string, only: string | null): string[] {
  return readdirSync(HERE, { recursive: true })
    .map((file) => String(file).replaceAll("\\", "/"))
    .filter((file) => file.endsWith("_test.ts") && setOf(file) === set)
    .filter((file) => only === null || file.includes(only))
    .sort().map((file) => join("tests", file));
}

/** Splits the files into lanes. The lanes run at the same time, each in its own process. */
function lanesOf(files: readonly string[]): string[][] {
  const waiting = files.filter((file) => MOSTLY_WAITING.includes(file));
  const working = files.filter((file) => !waiting.includes(file));
  return [working, waiting].filter((lane) => lane.length > 0);
}

/** The command for one lane. Its interop files run one at a time, because they start ensembles. */
function commandFor(runtime: string, set: string, files: readonly string[]): string[] {
  const jobs = set === "fast" ? Math.min(availableParallelism(), 4) : 1;
  if (runtime === "deno") {
    const deno = "Deno" in globalThis ? [process.execPath] : ["npx", "-y", "deno@2"];
    return [...deno, "test", "-A", "--no-check", ...(jobs > 1 ? ["--parallel"] : []), ...files];
  }
  const flags = ["--import", "tsx", "--test", `--test-concurrency=${jobs}`];
  return ["node", ...flags, "--test-reporter=spec", ...files];
}

/** Both runners repeat the failed tests at their end, below a heading. */
function failedNames(lines: readonly string[]): string[] {
  const from = lines.findLastIndex((line) => /^ FAILURES |^✖ failing tests:/.test(line));
  if (from === -1) return [];
  return lines.slice(from + 1).flatMap((line) => {
    const found = /^(\S.*) => \S+:\d+:\d+$/.exec(line) ?? /^✖ (.*) \([\d.]+ms\)$/.exec(line);
    return found?.[1] ?? [];
  });
}

/**
 * Reads the totals of `deno test` or of node's spec reporter, and the names of skipped and failed
 * tests.
 */
function readTotals(runtime: string, text: string): Totals | null {
  const lines = text.split("\n").map(plain);
  const totals: Totals = {
    passed: 0,
    failed: 0,
    skipped: 0,
    skippedNames: [],
    failedNames: failedNames(lines),
  };
  const number = (found: string | undefined): number => Number(found ?? 0);
  let closed = false;
  for (const line of lines) {
    if (runtime === "deno") {
      const skip = /^\s*(.*) \.\.\. ignored \(.*\)$/.exec(line);
      if (skip?.[1] !== undefined) totals.skippedNames.push(skip[1]);
      const end =
        /^(?:ok|FAILED) \| (\d+) passed(?: \((\d+) steps?\))? \| (\d+) failed(?: \((\d+) steps?\))?(?: \| (\d+) ignored(?: \((\d+) steps?\))?)?/
          .exec(line);
      if (end === null) continue;
      closed = true;
      totals.passed = number(end[1]) + number(end[2]);
      totals.failed = number(end[3]) + number(end[4]);
      totals.skipped = number(end[5]) + number(end[6]);
    } else {
      const skip = /^\s*﹣ (.*?)(?: \([\d.]+ms\))?(?: # (.*))?$/.exec(line);
      if (skip?.[1] !== undefined) {
        totals.skippedNames.push(skip[1] + (skip[2] ? `: ${skip[2]}` : ""));
      }
      const end = /^ℹ (pass|fail|cancelled|skipped|todo) (\d+)$/.exec(line);
      if (end === null) continue;
      closed = true;
      if (end[1] === "pass") totals.passed = number(end[2]);
      if (end[1] === "fail" || end[1] === "cancelled") totals.failed += number(end[2]);
      if (end[1] === "skipped" || end[1] === "todo") totals.skipped += number(end[2]);
    }
  }
  return closed ? totals : null;
}

/** `isLive`: shows the output while it comes. */
function run(command: readonly string[], isLive: boolean): Promise<Output> {
  return new Promise((done) => {
    const child = spawn(command[0], command.slice(1), {
      cwd: ROOT,
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, npm_config_loglevel: "error" },
    });
    let text = "";
    const take = (chunk: Uint8Array): void => {
      const part = new TextDecoder().decode(chunk);
      text += part;
      if (isLive) process.stdout.write(part);
    };
    child.stdout.on("data", take);
    child.stderr.on("data", take);
    child.on("error", (error) => done({ code: 1, text: `${text}\n${error.message}` }));
    child.on("close", (code) => done({ code: code ?? 1, text }));
  });
}

/** Waits until the text is written, because `process.exit` drops what a pipe has not taken yet. */
function show(text: string): Promise<void> {
  return new Promise((done) => process.stdout.write(text, () => done()));
}

/** Null when a runner printed no totals. */
function totalsOf(runtime: string, outputs: readonly Output[]): Totals | null {
  const sum: Totals = { passed: 0, failed: 0, skipped: 0, skippedNames: [], failedNames: [] };
  for (const { code, text } of outputs) {
    const totals = readTotals(runtime, text);
    if (totals === null) {
      console.error(`the test runner ended with code ${code} and printed no totals`);
      return null;
    }
    sum.passed += totals.passed;
    sum.failed += Math.max(totals.failed, code === 0 ? 0 : 1); // a file may have failed to load
    sum.skipped += totals.skipped;
    sum.skippedNames.push(...totals.skippedNames);
    sum.failedNames.push(...totals.failedNames);
  }
  return sum;
}

const USAGE = "usage: run.ts [--runtime deno|node] [--set fast|interop|soak] [--only TEXT]";

/** The parsed arguments; null when they are invalid. */
function wanted(args: string[]): { runtime: string; set: string; only: string | null } | null {
  const text = { type: "string" } as const;
  try {
    const { values } = parseArgs({ args, options: { runtime: text, set: text, only: text } });
    const { runtime = "Deno" in globalThis ? "deno" : "node", set = "fast", only = null } = values;
    return ["deno", "node"].includes(runtime) && SETS.includes(set) ? { runtime, set, only } : null;
  } catch {
    return null;
  }
}

/** Of the `node` that runs the tests: the first on the PATH. */
function nodeVersion(): string {
  const { stdout } = spawnSync("node", ["--version"], { encoding: "utf8" });
  return /^v(\d+)/.exec(stdout ?? "")?.[1] ?? "";
}

/** Some tests run the same file on the other runtime, which needs the packages of package.json. */
function setUp(): void {
  if (existsSync(join(ROOT, "node_modules", "tsx"))) return;
  console.log("npm install, once");
  const words = ["install", "--no-audit", "--no-fund"];
  spawnSync("npm", words, { cwd: ROOT, stdio: "inherit" });
}

async function main(args: string[]): Promise<number> {
  const asked = wanted(args);
  if (asked === null) {
    console.error(USAGE);
    return 2;
  }
  const { runtime, set, only } = asked;
  const missing = MOSTLY_WAITING.find((file) => !existsSync(join(ROOT, file)));
  if (missing !== undefined) {
    console.error(`${missing} does not exist; correct MOSTLY_WAITING in tests/run.ts`);
    return 2;
  }
  mkdirSync(LOGS, { recursive: true });
  setUp();
  const files = filesOf(set, only);
  if (files.length === 0) {
    console.error(`no test file of set ${set} matches`);
    return 2;
  }
  console.log(`${set} tests on ${runtime}: ${files.length} files`);
  const label = runtime === "node" ? `node${nodeVersion()}` : runtime;
  const outputs = await Promise.all(
    lanesOf(files).map((lane, at) => run(commandFor(runtime, set, lane), at === 0)),
  );
  for (const { text } of outputs.slice(1)) await show(text);
  writeFileSync(join(LOGS, `${set}-${label}.log`), outputs.map(({ text }) => text).join(""));
  const totals = totalsOf(runtime, outputs);
  if (totals === null) return 1;
  if (totals.skippedNames.length > 0) console.log("\nskipped:");
  for (const name of totals.skippedNames) console.log(`  ${name}`);
  const { passed, failed, skipped } = totals;
  writeFileSync(
    join(LOGS, `${set}-${label}.json`),
    JSON.stringify({ passed, failed, skipped, failedNames: totals.failedNames }),
  );
  console.log(`\n${passed} passed, ${failed} failed, ${skipped} skipped`);
  const strict = process.env.CI === "true" && skipped > 0;
  if (strict) console.error("with CI=true no test may be skipped");
  return failed > 0 || strict ? 1 : 0;
}

process.exit(await main(process.argv.slice(2)));
