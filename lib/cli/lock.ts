// `zkpeer lock`: runs a command while it holds a lock, and ends the command when the lock may be lost.

import { hostname } from "node:os";
import process from "node:process";
import { onAbort } from "../client/async/abort.ts";
import type { ZkClient } from "../client/client.ts";
import { isZkError } from "../client/errors.ts";
import type { Lock } from "../client/recipes/hold.ts";
import { exitCodeOfSignal, onEndingSignal } from "../host/system/process.ts";
import { writeAside } from "../host/launch/aside.ts";
import { Group } from "../host/launch/group.ts";
import { openSession } from "../tools/remote/remote.ts";
import { readable } from "../base/text/safe.ts";
import { validatePath } from "../server/tree/paths.ts";
import { SESSION_OPTIONS, sessionTarget } from "./frame/client_config.ts";
import { command, Refusal } from "./frame/command.ts";
import type { CliIo } from "./frame/io.ts";
import { DURATION } from "../base/text/kinds.ts";
import type { Options, Values } from "../base/text/options.ts";

/** Numbers of sysexits.h, which few commands use themselves. */
const Exit = { unavailable: 69, busy: 75, lost: 76 } as const;
/** The time between SIGTERM and SIGKILL, as a share of the session timeout. */
const GRACE = 1 / 6;
const QUIET_MS = 1000;
/** A message names no more processes. */
const PIDS_MAX = 10;
/** A timer cannot wait longer. */
const WAIT_MS_MAX = 2 ** 31 - 1;

const OPTIONS = {
  wait: { kind: DURATION, help: "give up if getting the lock takes longer" },
  "no-wait": { excludes: "wait", help: "give up if another holds the lock or waits for it" },
  "outlive-breaks": { help: "keep the lock through a short loss of the connection" },
  "leave-background": { help: "free the lock when the command exits, whatever still runs" },
  ...SESSION_OPTIONS,
} as const satisfies Options;

export const lock = command({
  name: "lock",
  words: "PATH -- COMMAND [ARGUMENT...]",
  wordsMin: 1,
  wordsMax: 1,
  takesChild: true,
  summary: "run a command under a lock, and end it when the lock is lost",
  options: OPTIONS,
  more: `
  zkpeer lock -s zk1:2181 /locks/report --wait 5s -- ./report.sh

The command gets a fencing token in $ZK_LOCK_TOKEN, and the holder's znode in $ZK_LOCK_PATH. The
lock is held until the command and its background jobs have ended. When the lock may be lost, all
that it has started gets SIGTERM, and SIGKILL a sixth of the session timeout later.

Exit codes: that of the command; 2 wrong arguments; 69 no server, or it refuses; 75 the lock was
not free in time; 76 the lock was lost; 126 or 127 the command cannot be started.`,
  async run(options, given, [path], child) {
    const { wait, timeout: timeoutMs } = options;
    if (child.length === 0) throw new Refusal("name the command behind --");
    if (wait !== null && (wait < 1 || wait > WAIT_MS_MAX)) {
      throw new Refusal("--wait must be 1ms to 24d; --no-wait takes only a free lock");
    }
    const problem = validatePath(path);
    if (problem !== null) throw new Refusal(`${readable(path)}: ${problem}`);
    const target = sessionTarget(options, given);
    const servers = target.members.map(({ client }) => client);
    // Unlike the frame's signal, this one respects nohup.
    const asked = new AbortController();
    const forget = onEndingSignal((signal) => asked.abort(signal));
    if (given.signal.aborted) asked.abort(given.signal.reason);
    const io = { ...given, signal: asked.signal };
    const connectWithinMs = Math.min(timeoutMs, Math.max(wait ?? Infinity, QUIET_MS));
    let zk: ZkClient | null = null;
    // While the command runs, nothing may block the lock's checks.
    const told: Promise<void>[] = [];
    const tell = (text: string): void => void told.push(writeAside(lineOf(text)));
    try {
      const settings = {
        servers,
        root: target.root,
        timeoutMs,
        connectWithinMs,
        renewSession: true,
      };
      zk = await openSession(target, settings, io.signal);
      const held = await acquire(zk, path, options, io);
      if (held === null) return Exit.busy;
      const graceMs = GRACE * zk.session.timeoutMs;
      const leavesBackground = options["leave-background"];
      return await runUnder(held, child, { graceMs, leavesBackground, tell }, io);
    } catch (error) {
      if (io.signal.aborted) return exitCodeOfSignal(io.signal.reason);
      if (!isZkError(error)) throw error;
      say(io, error.message);
      return Exit.unavailable;
    } finally {
      // The end of the session frees the lock. Without a connection, others wait for its expiry.
      await zk?.connected({ signal: AbortSignal.timeout(QUIET_MS) }).catch(() => null);
      await zk?.close();
      forget();
      await Promise.all(told);
    }
  },
});

const lineOf = (text: string): string => `zkpeer lock: ${readable(text)}`;
const say = ({ stderr }: CliIo, text: string): void => stderr.write(`${lineOf(text)}\n`);

/** Null if the lock was not free in time. */
async function acquire(
  zk: ZkClient,
  path: string,
  { wait, "no-wait": isTry, "outlive-breaks": outliveBreaks, timeout }: Values<typeof OPTIONS>,
  io: CliIo,
): Promise<Lock | null> {
  // A try still waits for servers, which may go away in the middle of it.
  const waitMs = isTry ? timeout : wait;
  const end = new AbortController();
  const forget = onAbort(io.signal, () => end.abort());
  const timers = [
    waitMs === null ? undefined : setTimeout(() => end.abort(), waitMs),
    io.isTerminal.stderr ? setTimeout(() => say(io, `waiting for ${path}`), QUIET_MS) : undefined,
  ];
  try {
    const options = { data: `${process.pid}@${hostname()}`, outliveBreaks, signal: end.signal };
    const held = await (isTry ? zk.tryLock(path, options) : zk.lock(path, options));
    if (held === null) say(io, `${path} is not free, so the command did not run`);
    return held;
  } catch (error) {
    if (io.signal.aborted || !end.signal.aborted) throw error;
    say(io, `did not get ${path} in time, so the command did not run`);
    return null;
  } finally {
    forget();
    for (const timer of timers) clearTimeout(timer);
  }
}

interface RunOptions {
  readonly graceMs: number;
  readonly leavesBackground: boolean;
  readonly tell: (text: string) => void;
}

async function runUnder(
  held: Lock,
  child: readonly string[],
  { graceMs, leavesBackground, tell }: RunOptions,
  io: CliIo,
): Promise<number> {
  const env = { ...io.env, ZK_LOCK_TOKEN: String(held.token), ZK_LOCK_PATH: held.path };
  // Ctrl-Z would stop only this process, and the command would outlive its lock.
  const ignore = (): void => {};
  process.on("SIGTSTP", ignore);
  const group = new Group(child, {
    cwd: io.cwd,
    env,
    leavesBackground,
    onOutlasted(what, pids) {
      const named = `processes${pids.length > 0 ? ` (${pids.slice(0, PIDS_MAX).join(", ")})` : ""}`;
      const text = what === "SIGKILL"
        ? `waiting for ${named} that SIGKILL has not ended`
        : `keeping the lock for ${named} that the command has left; see --leave-background`;
      tell(text);
    },
  });
  const listeners = [
    () => process.off("SIGTSTP", ignore),
    onAbort(io.signal, () => group.end(io.signal.reason, graceMs)),
    onAbort(held.signal, () => {
      group.end("SIGTERM", graceMs);
      tell(`the lock may be lost, ending the command: ${held.signal.reason.message}`);
    }),
  ];
  try {
    const code = await group.exited;
    return held.isHeld ? code : Exit.lost;
  } finally {
    for (const forget of listeners) forget();
  }
}
