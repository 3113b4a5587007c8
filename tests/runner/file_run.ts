// Runs one test file in a process group of its own, with its output in a log. A file also fails when
// it hangs, exits with an error, leaves an error uncaught or reports no test.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import process from "node:process";
import { systemCode } from "../../lib/host/system_errors.ts";
import { type FileResult, readReport } from "./results.ts";

export interface FileRun {
  readonly file: string;
  readonly runtime: "deno" | "node";
  readonly executable: string;
  readonly log: string;
  readonly limitMs: number;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Only Deno can do that. */
  readonly stopsAtFailure?: boolean;
}

/** Only the output of `times` reaches the pipe. */
const TIMED = 'log=$1; shift; "$@" >"$log" 2>&1; code=$?; times; exit $code';

const WATCH_UNCAUGHT = `--preload=${new URL("./uncaught.ts", import.meta.url)}`;

const groups = new Set<number>();
process.on("exit", () => groups.forEach(killGroup));

export async function runFile(run: FileRun): Promise<FileResult> {
  const { file, log, limitMs } = run;
  const [report, uncaught] = [`${log}.xml`, resolve(`${log}.uncaught`)];
  mkdirSync(dirname(log), { recursive: true });
  for (const old of [report, uncaught]) rmSync(old, { force: true });
  const began = performance.now();
  // Under `node --test`, this variable would replace the reporters of the child.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const child = spawn("sh", ["-c", TIMED, "sh", log, ...commandOf(run, report)], {
    stdio: ["ignore", "pipe", "inherit"],
    detached: true,
    cwd: run.cwd,
    env: {
      ...env,
      NO_COLOR: "1",
      npm_config_loglevel: "error",
      ZKTEST_UNCAUGHT: uncaught,
      ...run.env,
    },
  });
  const { pid } = child;
  if (pid === undefined) throw new Error(`cannot start sh for ${file}`);
  groups.add(pid);
  let times = "";
  child.stdout.on("data", (text) => times += text);
  const troubles: string[] = [];
  const alarm = setTimeout(() => {
    troubles.push(`the file did not end within ${limitMs / 1000} s`);
    killGroup(pid);
  }, limitMs);
  const [code, signal] = await once(child, "close");
  clearTimeout(alarm);
  killGroup(pid); // a forgotten server would slow down the later files

  const outcome = readReport(existsSync(report) ? readFileSync(report, "utf8") : "");
  if (existsSync(uncaught)) {
    troubles.push(`nobody caught ${readFileSync(uncaught, "utf8").split("\n")[0]}`);
  }
  if (code !== 0) troubles.push(`the file ended with ${code ?? signal}`);
  if (outcome.passed + outcome.skipped.length === 0) troubles.push("the file reported no test");
  return {
    ...outcome,
    failed: outcome.failed.length > 0 ? outcome.failed : troubles.slice(0, 1),
    file,
    log,
    wallSeconds: (performance.now() - began) / 1000,
    processorSeconds: [...times.matchAll(/(\d+)m([\d.]+)s/g)]
      .reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0),
  };
}

function commandOf(run: FileRun, report: string): string[] {
  const { runtime, executable, file } = run;
  if (runtime === "deno") {
    const stop = run.stopsAtFailure ? ["--fail-fast"] : [];
    const flags = ["-A", "--no-check", WATCH_UNCAUGHT, ...stop, `--junit-path=${report}`];
    return [executable, "test", ...flags, file];
  }
  const reporters = Object.entries({ spec: "stdout", junit: report })
    .flatMap(([name, to]) => [`--test-reporter=${name}`, `--test-reporter-destination=${to}`]);
  return [executable, "--import", "tsx", "--test", ...reporters, file];
}

function killGroup(pid: number): void {
  groups.delete(pid);
  try {
    process.kill(-pid, "SIGKILL");
  } catch (error) {
    if (systemCode(error) !== "ESRCH") throw error;
  }
}
