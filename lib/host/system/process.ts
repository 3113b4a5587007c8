// The process as its supervisor sees it: the signals that end it, and its exit codes. The codes are
// Java's (ExitCode, operations.md 7), so that service units and charts written for it keep working.
// One difference: we never exit with 0 after a failed log write.

import { constants } from "node:fs";
import process from "node:process";
import { setTimeout } from "node:timers";
import { getHeapStatistics } from "node:v8";
import { ExitCode, type FaultCode, isFault } from "../../base/errors.ts";
import { isRefusal, procLink, procStat, procText } from "./proc.ts";

const EXIT_CODES: Partial<Record<FaultCode, ExitCode>> = {
  CONFIG: ExitCode.invocation,
  DATA_DIR: ExitCode.dataDir,
  DISK: ExitCode.disk,
  DISK_FULL: ExitCode.disk,
};

/** The exit code for the fault that ended the process. */
export const exitCodeOf = (error: unknown): ExitCode =>
  (isFault(error) && EXIT_CODES[error.code]) || ExitCode.unexpected;

const ENDING = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
export type EndingSignal = (typeof ENDING)[number];

/** The exit code of a process that a signal ended: 128 plus the signal's number. */
export const exitCodeOfSignal = (signal: EndingSignal): number =>
  128 + { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 }[signal];

const SIGHUP_BIT = 1n;

/**
 * Whether this process was started to ignore hang-ups, as by nohup. bin/zkpeer says so, and a plain
 * Deno leaves the signal as it was. Node makes every signal end the process again, so only traces
 * show it: the shell names the command that it ran, and nohup leaves an input that cannot be read.
 */
function findsHangupsIgnored(): boolean {
  if (process.env.HANGUPS_ARE_IGNORED || process.env._?.split("/").at(-1) === "nohup") return true;
  const ignored = /^SigIgn:\s*([0-9a-f]+)$/m.exec(procText("self/status") ?? "")?.[1];
  if ((BigInt(`0x${ignored ?? 0}`) & SIGHUP_BIT) !== 0n) return true;
  const flags = /^flags:\s*([0-7]+)$/m.exec(procText("self/fdinfo/0") ?? "")?.[1];
  const isWriteOnly = (parseInt(flags ?? "0", 8) & 3) === constants.O_WRONLY;
  return isWriteOnly && procLink("self/fd/0") === "/dev/null";
}

let isHangupIgnored: boolean | undefined;

/** Call it before the first listener for SIGHUP, which replaces what the process has inherited. */
export const ignoresHangups = (): boolean => isHangupIgnored ??= findsHangupsIgnored();

/**
 * Calls `asked` at the first signal that asks the process to end. A second one ends it at once.
 * Returns a function that removes the listeners.
 */
export function onEndingSignal(asked: (signal: EndingSignal) => void): () => void {
  let count = 0;
  const received = (signal: EndingSignal) => {
    count += 1;
    if (count === 1) asked(signal);
    else process.exit(exitCodeOfSignal(signal));
  };
  const isDeaf = ignoresHangups();
  const handlers = ENDING.map((signal) => ({
    signal,
    handler: () => signal === "SIGHUP" && isDeaf ? undefined : received(signal),
  }));
  for (const { signal, handler } of handlers) process.on(signal, handler);
  return () => {
    for (const { signal, handler } of handlers) process.off(signal, handler);
  };
}

/**
 * Calls `failed` with an uncaught error. It is our own mistake, so no state can be trusted any
 * more.
 */
export function onUncaught(failed: (error: unknown) => void): () => void {
  process.on("uncaughtException", failed);
  process.on("unhandledRejection", failed);
  return () => {
    process.off("uncaughtException", failed);
    process.off("unhandledRejection", failed);
  };
}

/** Whether a process with this number runs on this machine. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // Deno sends a signal only for a program that may run all others.
    if (isRefusal(error)) return procStat(pid) !== null;
    return (error as { code?: string }).code === "EPERM";
  }
}

/** Linux's name for a working folder that is deleted, or whose own name is not UTF-8. */
const NAMELESS_FOLDER = "/proc/self/cwd";

export function workingFolder(): string {
  try {
    return process.cwd();
  } catch {
    return NAMELESS_FOLDER;
  }
}

/** Deno's worker fails at its start if the working folder has no usable name. */
export const canStartThread = (): boolean => workingFolder() !== NAMELESS_FOLDER;

/**
 * Ends the process directly once nothing is left to do. Deno 2.9 would first free its own tables
 * while V8's compiler may still read them, which now and then ends the process with SIGSEGV.
 */
export function exitWhenIdle(): void {
  if (process.versions.deno !== undefined) process.once("beforeExit", () => process.exit());
}

/**
 * Lets the process end by itself, which a link can delay whose other side does not close. Ends it
 * after `graceMs` in any case.
 */
export function exitWithin(graceMs: number, code: number): void {
  setTimeout(() => process.exit(code), graceMs).unref();
}

export interface MemoryUse {
  /** The resident set size in bytes. */
  readonly resident: number;
  readonly heapUsed: number;
  readonly heapTotal: number;
  /** Buffers outside the JavaScript heap. */
  readonly external: number;
}

export function memoryUse(): MemoryUse {
  try {
    const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
    return { resident: rss, heapUsed, heapTotal, external };
  } catch {
    // Node opens a file for the resident size, and the process may have no handle left.
    const heap = getHeapStatistics();
    const [heapTotal, external] = [heap.total_heap_size, heap.external_memory];
    return { resident: heapTotal + external, heapUsed: heap.used_heap_size, heapTotal, external };
  }
}
