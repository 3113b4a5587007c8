// Makes calls on files in the runtime's pool of threads, and shares that pool between drivers.
//
// A call on a file system that hangs keeps its thread. Node's pool has four, and also resolves host
// names. So each driver but the log's has one call under way at most, and together they leave a
// thread to the log. Deno adds threads as it needs them.

import * as fs from "node:fs";
import process from "node:process";
import { Deque } from "../../base/deque.ts";
import { loopWork } from "../loop_work.ts";
import type { Driver, Ended, FileCalls } from "./file_calls.ts";

const isDeno = process.versions.deno !== undefined;

/** All threads but one. */
const SHARE = isDeno ? Infinity : Math.max(1, (Number(process.env.UV_THREADPOOL_SIZE) || 4) - 1);
/** With one thread, the log would wait for each flush of a snapshot in its folder. */
const LOG_THREADS_MIN = Math.min(2, SHARE);

class Lane {
  running = 0;
  /** Each caller has one call here at a time, or a few. */
  readonly #waiting = new Deque<() => void>();

  readonly calls: FileCalls = (name, args, ended) => {
    if (!mayStart(this)) return this.#waiting.push(() => this.calls(name, args, ended));
    const call = name === "write" ? write : name === "read" ? read : Reflect.get(fs, name);
    const over: typeof ended = (error, result) => {
      this.running -= 1;
      loopWork.awaited -= 1;
      this.#startNext();
      if (this !== log) others.forEach((lane) => lane.#startNext());
      ended(error ?? null, result);
    };
    Reflect.apply(call, undefined, [...(name === "read" ? args.slice(0, 3) : args), over]);
    this.running += 1;
    loopWork.awaited += 1;
  };

  #startNext(): void {
    if (mayStart(this)) this.#waiting.shift()?.();
  }
}

const log = new Lane();
const others = new Map<Driver, Lane>();

function mayStart(lane: Lane): boolean {
  if (lane === log) return log.running < Math.max(LOG_THREADS_MIN, SHARE - others.size);
  return lane.running === 0 && [...others.values()].filter(isBusy).length < SHARE;
}

const isBusy = ({ running }: Lane): boolean => running > 0;

/** On Deno, `open`, `write` and `close` wait for the disk all the same. */
export function pooledCallsOf(driver: Driver): FileCalls {
  if (driver === "log") return log.calls;
  const lane = others.get(driver) ?? new Lane();
  others.set(driver, lane);
  return lane.calls;
}

export const isPooled = (calls: FileCalls): boolean =>
  [log, ...others.values()].some((lane) => lane.calls === calls);

const write = writeWhole.bind(null, fs);

/** A file system may take only a part of the bytes. The rest then follows. */
export function writeWhole(
  fs: Pick<typeof import("node:fs"), "write" | "fdatasync" | "fstat">,
  handle: number,
  bytes: Uint8Array,
  at: number | null,
  flushes: boolean,
  ended: (error: unknown) => void,
): void {
  fs.write(handle, bytes, 0, bytes.length, at, (error, count) => {
    const end = at === null ? null : at + count;
    if (error !== null) ended(error);
    else if (count < bytes.length) {
      writeWhole(fs, handle, bytes.subarray(count), end, flushes, ended);
    } else if (flushes) fs.fdatasync(handle, ended);
    // Deno writes without a thread, and rarely polls its sockets until it has to wait. A chain of
    // writes, such as a snapshot, would keep every client waiting. So we wait for a cheap call that
    // does use a thread. setImmediate is not enough.
    else if (isDeno) fs.fstat(handle, () => ended(null));
    else ended(null);
  });
}

function read(handle: number, from: number, length: number, ended: Ended<Uint8Array>): void {
  const bytes = new Uint8Array(length);
  fs.read(handle, bytes, 0, length, from, (error, count) => ended(error, bytes.subarray(0, count)));
}
