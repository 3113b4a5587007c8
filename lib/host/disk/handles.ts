// File handles, with a reserve. Clients can use up all handles of the process by connecting, and a
// log that cannot open its next file would stop the server. So a few handles are kept in reserve.
// When one of them was used, the reserve is refilled as soon as the next file is closed.

import * as fs from "node:fs";
import { devNull } from "node:os";
import { setImmediate, setTimeout } from "node:timers";
import { callsNow } from "./calls_now.ts";
import type { Calls, Ended, FileCalls } from "./file_calls.ts";
import { isPooled } from "./pool.ts";
import { systemCode } from "../system_errors.ts";

/** Enough for a new log, the previous log, a snapshot and their folders, with some to spare. */
const KEPT = 8;
/** A connection may take a freed handle first. Connections without a session end after 10 s. */
const WAIT_MS = 15_000;
const RETRY_MS = 20;

const kept: number[] = [];
/** When a call last found no free handle. */
let shortAt = -Infinity;

/** Fills the reserve as far as handles are available. */
export function keepHandles(): void {
  try {
    while (kept.length < KEPT) kept.push(fs.openSync(devNull, "r"));
  } catch {
    return; // none available: the next closed file tries again
  }
}

/** Whether so many more files could be opened now, without the reserve. */
export function hasHandles(count: number): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < count) opened.push(fs.openSync(devNull, "r"));
    return true;
  } catch (error) {
    return !isShortage(error);
  } finally {
    for (const handle of opened) fs.closeSync(handle);
  }
}

function isShortage(error: unknown): boolean {
  const code = systemCode(error);
  return code === "EMFILE" || code === "ENFILE";
}

/** Frees a reserved handle if `error` says that no handle was left. False if it could not. */
function giveOne(error: unknown): boolean {
  const handle = isShortage(error) ? kept.pop() : undefined;
  if (handle === undefined) return false;
  fs.closeSync(handle);
  return true;
}

/** Calls `use`, which opens and closes a file. If no handle is left, uses the reserve for it. */
export function withSpare<T>(use: () => T): T {
  try {
    return use();
  } catch (error) {
    if (!giveOne(error)) throw error;
    try {
      return use();
    } finally {
      keepHandles();
    }
  }
}

/**
 * Makes a call that may need a new handle or frees one, with the reserve. When that is empty too,
 * waits for a handle to become free.
 */
export function withHandleLater<Name extends keyof Calls>(
  calls: FileCalls,
  name: Name,
  args: Parameters<Calls[Name]>,
  ended: Ended<ReturnType<Calls[Name]>>,
): void {
  // Deno's worker has handles of its own. On Deno, listeners stop accepting during a shortage.
  const mayWait = isPooled(calls) && ["open", "readdir", "close"].includes(name);
  const until = performance.now() + WAIT_MS;
  const attempt = (): void => {
    const isShort = kept.length < KEPT || performance.now() < shortAt + WAIT_MS;
    (mayWait && isShort ? callsOnTheLoop : calls)(name, args, (error, result) => {
      if (isShortage(error)) shortAt = performance.now();
      if (isShortage(error) && shortAt <= until) {
        return giveOne(error) ? attempt() : void setTimeout(attempt, RETRY_MS);
      }
      if (name === "close" || name === "readdir") keepHandles();
      ended(error, result);
    });
  };
  attempt();
}

/**
 * Opens, closes or lists at once, so that no new connection can take a handle of the reserve in
 * between. Only during a shortage does the event loop wait for these calls.
 */
const callsOnTheLoop: FileCalls = (name, args, ended) => {
  let error: unknown = null;
  let result: Parameters<typeof ended>[1];
  try {
    result = Reflect.apply(callsNow[name], callsNow, args);
  } catch (thrown) {
    error = thrown;
  }
  if (name !== "open" || error !== null) keepHandles();
  setImmediate(() => ended(error, result));
};
