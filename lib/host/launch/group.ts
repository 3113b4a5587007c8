// Runs a user's command so that it can be ended with all that it has started. On Linux,
// descendants.ts finds those processes. Elsewhere only the command's process group is known.
// guard.ts kills them if this process dies first.

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { constants } from "node:os";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { adoptersOf, Descendants } from "./descendants.ts";
import { type Guard, type Running, startGuard } from "./guard.ts";
import {
  hasProcessTable,
  hasVariable,
  type ProcessRow,
  readProcessTable,
} from "./process_table.ts";

export interface GroupOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /**
   * A command that exits by itself may leave any process behind. Otherwise it may leave only
   * daemons, which have a session of their own, and `exited` waits for the rest.
   */
  readonly leavesBackground: boolean;
  /** Called once if processes outlast the command for a while, and once if they outlast SIGKILL. */
  readonly onOutlasted: (what: "command" | "SIGKILL", pids: readonly number[]) => void;
}

/** How long the group waits between two looks at its processes. */
const LookMs = { running: 1000, background: 200, ending: 20 } as const;
const QUIET_MS = 1000;
const NOTHING: Running = { group: null, processes: [] };

export class Group {
  /** Resolves when all processes have ended, to the exit code as a shell reports it. */
  readonly exited: Promise<number>;
  readonly #options: GroupOptions;
  readonly #child: ChildProcess;
  readonly #descendants: Descendants | null = null;
  readonly #guard: Guard;
  #running: Running;
  #ending: { signal: NodeJS.Signals; killer: ReturnType<typeof setTimeout> } | null = null;
  #isKilling = false;
  #notice: ReturnType<typeof setTimeout> | undefined;

  constructor(command: readonly string[], options: GroupOptions) {
    this.#options = options;
    // Each run has a variable of its own, so that a nested run keeps the mark of the outer one.
    const mark = `ZK_LOCK_JOB_${randomBytes(12).toString("hex")}`;
    // This process may be killed at once. The guard then finds the command by its mark.
    const early = hasProcessTable()
      ? startGuard(mark, [...adoptersOf(readProcessTable(), process.pid)], NOTHING)
      : null;
    // The shell reports a command that cannot be started, with its usual exit codes.
    const { pid } = this.#child = spawn("/bin/sh", ["-c", 'exec "$@"', "zkpeer", ...command], {
      cwd: options.cwd,
      env: { ...options.env, [mark]: "1" },
      stdio: "inherit",
      detached: true,
    });
    this.#running = { group: pid ?? null, processes: [] };
    this.#guard = early ?? startGuard(mark, [], this.#running);
    this.#guard.update(this.#running);
    if (pid !== undefined && early !== null) {
      const pids = { starter: process.pid, command: pid };
      this.#descendants = new Descendants(readProcessTable(), pids, (id) => hasVariable(id, mark));
    }
    this.exited = this.#wait();
  }

  /** Sends `signal` now, and SIGKILL after `graceMs`. Call it only before `exited` has settled. */
  end(signal: NodeJS.Signals, graceMs: number): void {
    this.#look();
    this.#send(signal);
    this.#send("SIGCONT"); // a stopped process handles no signal
    if (this.#ending !== null) return;
    clearTimeout(this.#notice);
    this.#ending = { signal, killer: setTimeout(() => this.#kill(), graceMs) };
  }

  async #wait(): Promise<number> {
    const looking = setInterval(() => this.#look(), LookMs.running);
    try {
      const [code, signal] = await once(this.#child, "exit");
      const isOwnEnd = this.#ending === null;
      if (isOwnEnd) this.#noteLater("command");
      const hadRest = !(isOwnEnd && this.#options.leavesBackground) && await this.#waitForRest();
      // The command's own code would hide that its background work was cut short.
      if (isOwnEnd && hadRest && this.#ending !== null) return codeOf(this.#ending.signal);
      return code ?? codeOf(signal);
    } finally {
      clearInterval(looking);
      clearTimeout(this.#notice);
      clearTimeout(this.#ending?.killer);
      this.#guard.dismiss();
    }
  }

  /** False if no process was left. */
  async #waitForRest(): Promise<boolean> {
    let hadRest = false;
    // One empty look is not enough: a process hides its mark while it loads a program.
    for (let emptyLooks = 0;;) {
      emptyLooks = this.#hasAwaited() ? 0 : emptyLooks + 1;
      if (emptyLooks === 2) return hadRest;
      hadRest ||= emptyLooks === 0;
      if (this.#isKilling) this.#send("SIGKILL");
      // Without a table, a process that has ended but has no parent to wait for it seems to run.
      if (this.#isKilling && this.#descendants === null) return hadRest;
      const isUrgent = emptyLooks > 0 || this.#ending !== null;
      await pause(isUrgent ? LookMs.ending : LookMs.background);
    }
  }

  #kill(): void {
    this.#isKilling = true;
    this.#look();
    this.#send("SIGKILL");
    this.#noteLater("SIGKILL");
  }

  #noteLater(what: "command" | "SIGKILL"): void {
    this.#notice = setTimeout(() => {
      if (!this.#hasAwaited()) return;
      this.#options.onOutlasted(what, this.#awaited.map(({ pid }) => pid));
    }, QUIET_MS);
  }

  /** An agent of ssh or gpg would keep a finished command's lock for ever. */
  get #awaited(): readonly ProcessRow[] {
    const { processes } = this.#running;
    if (this.#ending !== null) return processes;
    return processes.filter(({ session }) => session === this.#child.pid);
  }

  #hasAwaited(): boolean {
    return this.#look() && (this.#descendants === null || this.#awaited.length > 0);
  }

  /** False if no process runs. */
  #look(): boolean {
    const { group } = this.#running;
    const processes = this.#descendants?.follow(readProcessTable()) ?? [];
    const hasGroup = this.#descendants === null
      ? group !== null && (this.#isCommandRunning || signalled(-group, 0))
      : processes.some((row) => row.group === this.#child.pid);
    this.#running = { group: hasGroup ? this.#child.pid ?? null : null, processes };
    this.#guard.update(this.#running);
    return hasGroup || processes.length > 0;
  }

  get #isCommandRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Each process of the last look gets the signal once. */
  #send(signal: NodeJS.Signals): void {
    const { group, processes } = this.#running;
    const reachedGroup = group !== null && signalled(-group, signal);
    for (const row of processes) if (row.group !== group) signalled(row.pid, signal);
    // Some releases of Deno ignore `detached`, and /proc may hide a command of another user.
    const isListed = processes.some(({ pid }) => pid === this.#child.pid);
    if (!reachedGroup && !isListed && this.#isCommandRunning && this.#child.pid !== undefined) {
      signalled(this.#child.pid, signal);
    }
  }
}

const codeOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

/** False if there is no such process or group, or if it belongs to another user. */
function signalled(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    return false;
  }
}
