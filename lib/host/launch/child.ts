// Starts servers as child processes, ours and Java's, for `zkpeer ensemble` and for tests. No child
// outlives this process, however it ends. The output of a server goes to a file.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";

export interface ChildExit {
  readonly code: number | null;
  readonly signal: string | null;
}

/** A process that was started; it may have ended. */
export interface Child {
  readonly pid: number;
  /** Resolves when the process has ended, for any reason. */
  readonly exited: Promise<ChildExit>;
  /** How it ended, or null while it runs. */
  exit(): ChildExit | null;
  /** The content of its log file, including that of earlier runs. */
  log(): string;
  /** Sends a signal (also SIGSTOP and SIGCONT) and returns at once. */
  kill(signal: NodeJS.Signals): void;
  /** Ends the process (SIGTERM, then SIGKILL after 5 s) and waits for its end. */
  stop(): Promise<ChildExit>;
}

export interface ChildOptions {
  readonly logFile: string;
  readonly cwd?: string;
  /** Starts the process in its own session, so that Ctrl-C in the terminal does not reach it. */
  readonly detached?: boolean;
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>;
}

// The shell is replaced by the command, so the pid is the command's. The background helper reads
// our pipe. A line means that the command has ended. If the pipe ends without a line, this process
// has died without cleaning up, and the helper kills the command.
const launch = "log=$1; shift; exec 3<&0; (IFS= read -r line <&3 || kill -9 $$) >/dev/null 2>&1 &" +
  ' exec "$@" >>"$log" 2>&1 </dev/null 3<&-';

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) signalTo(child, "SIGKILL");
});

// Not child.kill: Deno would then report this signal as the cause of the end in any case.
function signalTo(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined || !running.has(child)) return;
  try {
    process.kill(child.pid, signal);
  } catch (error) {
    // It has ended, and the runtime has not told us yet.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** Makes sure that a process ends with this one. Returns a function that sends it signals. */
export function adopt(child: ChildProcess): (signal: NodeJS.Signals) => void {
  running.add(child);
  child.on("exit", () => running.delete(child));
  return (signal) => signalTo(child, signal);
}

/** Starts `command`. Its first word is looked up on the PATH. */
export function startChild(command: readonly string[], options: ChildOptions): Child {
  const { logFile, cwd, detached, env } = options;
  const child = spawn("sh", ["-c", launch, "sh", logFile, ...command], {
    stdio: ["pipe", "ignore", "ignore"],
    cwd,
    detached,
    env: { ...process.env, ...env },
  });
  child.stdin?.on("error", () => {
    // The helper was killed together with the command, so nobody reads this any more.
  });
  const kill = adopt(child);
  child.on("exit", () => child.stdin?.end("done\n"));
  const exited = new Promise<ChildExit>((resolve, reject) => {
    child.on("error", reject);
    child.on("exit", (code, signal) => resolve({ code, signal }));
  });
  let ended: ChildExit | null = null;
  exited.then((exit) => ended = exit);
  return {
    pid: child.pid ?? -1,
    exited,
    exit: () => ended,
    log: () => existsSync(logFile) ? readFileSync(logFile, "utf8") : "",
    kill,
    stop: async () => {
      kill("SIGTERM");
      kill("SIGCONT"); // a stopped process handles SIGTERM only after it continues
      const hard = setTimeout(() => kill("SIGKILL"), 5_000);
      const exit = await exited;
      clearTimeout(hard);
      return exit;
    },
  };
}
