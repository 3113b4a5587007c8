// Runs a set of test files side by side, and prints each file's times and failures when it ends. The
// last line is `N passed, N failed, N skipped`. Exits with 1 when a test failed. With CI=true it also
// does so when one was skipped, because everything that tests need can be installed there.
//
// A file's folder alone decides its set. In many folders the files share a process
// (runner/batches.ts). A line `// Runs in its own process: REASON` keeps a file apart,
// `// Runs first: REASON` starts it early, and `// Runs alone: REASON` gives it the whole machine.

import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Batch, batchesOf, entryOf, setOf, type Turn } from "./runner/batches.ts";
import { buildForDeno, buildForNode } from "./runner/built_commands.ts";
import { runFile } from "./runner/file_run.ts";
import { limitsOfMachine, runPool } from "./runner/pool.ts";
import { type FileResult, totalsOf } from "./runner/results.ts";

const USAGE = `usage: tests/run.ts [options]
  --set NAME               system, interop or soak: that directory of tests; quick (the default):
                           all other directories; may be repeated
  --runtime deno|node      by default the runtime of this program
  --only TEXT              files whose path contains the text; may be repeated
  --except TEXT            leaves such files out; may be repeated
  --all-rows               also runs the rows of long matrices that their files do not name
  --jobs N                 runs N files at a time; by default the load decides
  --sum                    runs nothing, and prints the slowest files and totals of .cache/test-logs`;

const LOGS = join(".cache", "test-logs");
/** The sets, each with the time after which one of its files counts as hanging. */
const LIMIT_MINUTES: Readonly<Record<string, number>> = {
  quick: 10,
  system: 10,
  interop: 20,
  soak: 360,
};
const ALL_ROWS_MINUTES = 60;
/** A whole folder in one process can take a quarter of an hour on a slow and busy machine. */
const FOLDER_MINUTES = 40;
const LOG_LINES_SHOWN = 80;
const SLOWEST_SHOWN = 10;
/** Maven only downloads jars here. Java's optimizing compiler would double its processor time. */
const QUICK_MAVEN = "-XX:TieredStopAtLevel=1";

type Options = ReturnType<typeof readOptions>;

async function main(): Promise<void> {
  process.chdir(fileURLToPath(new URL("../", import.meta.url)));
  const options = readOptions();
  if (options.help) return console.log(USAGE);
  const results = options.sum ? savedResults() : await runSet(options);
  if (options.sum) showSlowest(results);
  console.log();
  for (const kind of ["skipped", "failed"] as const) {
    for (const result of results) {
      for (const [i, title] of result[kind].entries()) {
        console.log(`${kind}: ${title} (${result.log})`);
        if (kind === "failed" && result.reasons[i]) console.log(`  | ${result.reasons[i]}`);
      }
    }
  }
  const { passed, failed, skipped } = totalsOf(results);
  const isIncomplete = process.env.CI === "true" && skipped > 0;
  if (isIncomplete) console.log("with CI=true no test may be skipped");
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  process.exitCode = failed > 0 || isIncomplete ? 1 : 0;
}

function readOptions() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const texts = { ...text, multiple: true, default: [] as string[] } as const;
  try {
    const { values } = parseArgs({
      options: {
        set: { ...texts, default: ["quick"] },
        runtime: { ...text, default: "Deno" in globalThis ? "deno" : "node" },
        only: texts,
        except: texts,
        "all-rows": flag,
        jobs: text,
        sum: flag,
        help: flag,
      },
    });
    const { set: sets, runtime, jobs } = values;
    for (const set of sets) {
      if (!Object.hasOwn(LIMIT_MINUTES, set)) refuse(`there is no set ${set}`);
    }
    if (runtime !== "deno" && runtime !== "node") refuse(`there is no runtime ${runtime}`);
    if (!/^[1-9]\d*$/.test(jobs ?? "1")) refuse(`--jobs must be 1 or more, not ${jobs}`);
    return { ...values, sets, runtime, jobs: jobs === undefined ? null : Number(jobs) } as const;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

function refuse(why: string): never {
  console.error(`${why}\n${USAGE}`);
  process.exit(2);
}

async function runSet(options: Options): Promise<FileResult[]> {
  const { sets, runtime, "all-rows": hasAllRows } = options;
  const files = filesOf(options);
  // Handlers of "exit" end the running files.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }
  // On Deno, the quick set needs neither Node nor its packages.
  if (runtime === "node" || sets.some((set) => set !== "quick")) installPackages();
  process.env.ZKTEST_ALL_ROWS = hasAllRows ? "1" : "";
  process.env.MAVEN_OPTS = `${QUICK_MAVEN} ${process.env.MAVEN_OPTS ?? ""}`;
  const { denoPath } = await import("./support/servers/zkpeer.ts"); // it may need the packages
  const executable = runtime === "deno" ? denoPath() : "node";
  if (runtime === "node") buildForNode();
  else if (sets.includes("system") || sets.includes("interop")) buildForDeno(executable);
  const label = runtime + /\d+/.exec(execFileSync(executable, ["--version"]).toString());
  const extent = `${files.length} files${hasAllRows ? ", all rows" : ""}`;
  console.log(`${sets.join(" and ")} tests on ${label}: ${extent}`);
  console.log("  wall    CPU  passed");

  const results: FileResult[] = [];
  const fileMinutes = Math.max(
    ...sets.map((set) => LIMIT_MINUTES[set]),
    hasAllRows ? ALL_ROWS_MINUTES : 0,
  );
  const batches = batchesOf(files, sourceOf);
  const jobsOf = (turn: Turn): (() => Promise<void>)[] =>
    batches.filter((batch) => batch.turn === turn).map((batch) => async () => {
      const log = join(LOGS, label, `${batch.name.replace(/^tests\/|_test\.ts$/g, "")}.log`);
      const file = entryOf(batch, `${log}.mjs`);
      const limitMs = Math.max(fileMinutes, batch.files.length > 1 ? FOLDER_MINUTES : 0) * 60_000;
      const outcome = await runFile({ file, runtime, executable, log, limitMs });
      const result = { ...outcome, file: batch.name };
      fs.writeFileSync(`${log}.json`, JSON.stringify(result));
      results.push(result);
      show(batch, result);
    });
  await runPool([...jobsOf("first"), ...jobsOf("any")], limitsOfMachine(options.jobs));
  for (const job of jobsOf("alone")) await job();
  const processorSeconds = results.reduce((sum, each) => sum + each.processorSeconds, 0);
  console.log(`${seconds(process.uptime())} ${seconds(processorSeconds)}  in all`);
  return results;
}

const filesBelow = (folder: string, ending: string): string[] =>
  fs.readdirSync(folder, { recursive: true }).map((name) => join(folder, String(name)))
    .filter((file) => file.endsWith(ending)).sort();

function filesOf({ sets, only, except }: Options): string[] {
  const all = filesBelow("tests", "_test.ts");
  const files = all.filter((file) => sets.includes(setOf(file)));
  for (const text of [...only, ...except]) {
    if (files.some((file) => file.includes(text))) continue;
    const other = all.find((file) => file.includes(text));
    const hint = other === undefined ? "" : `; ${other} is in the set ${setOf(other)}`;
    refuse(`no ${sets.join(" or ")} test file matches ${text}${hint}`);
  }
  const chosen = files
    .filter((file) => only.length === 0 || only.some((text) => file.includes(text)))
    .filter((file) => !except.some((text) => file.includes(text)));
  return chosen.length > 0 ? chosen : refuse("--except leaves no test file");
}

const sourceOf = (file: string): string => fs.readFileSync(file, "utf8");

/** Some tests run the same file on the other runtime, which needs the packages of package.json. */
function installPackages(): void {
  if (fs.existsSync(join("node_modules", "tsx"))) return;
  console.log("npm install, once");
  spawnSync("npm", ["install", "--no-audit", "--no-fund"], { stdio: "inherit" });
}

const seconds = (count: number): string => `${count.toFixed(1)}s`.padStart(6);

function show({ name, files }: Batch, result: FileResult): void {
  const { log, passed, failed, wallSeconds, processorSeconds } = result;
  const what = files.length === 1 ? files[0] : `${name} (${files.length} files)`;
  const figures = [seconds(wallSeconds), seconds(processorSeconds), String(passed).padStart(7)];
  console.log(`${figures.join(" ")}  ${what}`);
  if (failed.length === 0) return;
  for (const title of failed) console.log(`FAILED: ${title}`);
  const lines = fs.readFileSync(log, "utf8").trimEnd().split("\n").slice(-LOG_LINES_SHOWN);
  console.log([`the end of ${log}:`, ...lines].join("\n  | "));
}

function showSlowest(results: readonly FileResult[]): void {
  const slowest = results.toSorted((a, b) => b.wallSeconds - a.wallSeconds).slice(0, SLOWEST_SHOWN);
  console.log("  wall    CPU  the slowest files, or folders that share a process");
  for (const { wallSeconds, processorSeconds, file, log } of slowest) {
    console.log(`${seconds(wallSeconds)} ${seconds(processorSeconds)}  ${file} (${log})`);
  }
}

function savedResults(): FileResult[] {
  const files = fs.existsSync(LOGS) ? filesBelow(LOGS, ".log.json") : [];
  if (files.length === 0) refuse(`${LOGS} has no results; run some tests first`);
  return files.map((file) => JSON.parse(fs.readFileSync(file, "utf8")));
}

await main();
