// The calls of the system on files, and two ways to make them: at once, or in the runtime's thread
// pool. file_thread.ts has a third way, which Deno needs.

import * as fs from "node:fs";
import process from "node:process";
import { Deque } from "../../base/deque.ts";
import { loopWork } from "../loop_work.ts";
import { waitingCalls } from "./thread_program.ts";

export interface FileFacts {
  readonly size: number;
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

export interface FileSystemFacts {
  readonly bsize: number;
  readonly frsize?: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly files: number;
  readonly ffree: number;
}

/** Arguments and results. Without a comment, a call is that of node:fs. */
export interface Calls {
  open(path: string, flags: string, mode?: number): number;
  close(handle: number): void;
  /** Writes all the bytes. With `flushes`, they are durable at the end. `at` is null to append. */
  write(handle: number, bytes: Uint8Array, at: number | null, flushes: boolean): void;
  /** May return fewer bytes; none at the end of the file. It may put them into `spare`. */
  read(handle: number, from: number, length: number, spare?: Uint8Array): Uint8Array;
  ftruncate(handle: number, length: number): void;
  fdatasync(handle: number): void;
  fsync(handle: number): void;
  rename(path: string, to: string): void;
  rm(path: string, options: { force: true }): void;
  stat(path: string): FileFacts;
  fstat(handle: number): FileFacts;
  statfs(path: string): FileSystemFacts;
  readdir(dir: string): string[];
  chmod(path: string, mode: number): void;
  chown(path: string, uid: number, gid: number): void;
}

/** `error` is null when the call has succeeded. */
export type Ended<T> = (error: unknown, result: T) => void;

export type FileCalls = <Name extends keyof Calls>(
  name: Name,
  args: Parameters<Calls[Name]>,
  ended: Ended<ReturnType<Calls[Name]>>,
) => void;

export const callsNow: Calls = waitingCalls(fs);

const isDeno = process.versions.deno !== undefined;

/**
 * A call on a frozen folder keeps its thread. Node's pool has four, and also resolves host names,
 * so files leave one free. Deno adds threads as it needs them.
 */
const THREADS_MAX = isDeno
  ? Infinity
  : Math.max(1, (Number(process.env.UV_THREADPOOL_SIZE) || 4) - 1);

/** Each caller has one call here at a time, or a few. */
const waiting = new Deque<() => void>();
let running = 0;

/** On Deno, `write` and `close` wait for the disk all the same. */
export const pooledCalls: FileCalls = (name, args, ended) => {
  if (running >= THREADS_MAX) return waiting.push(() => pooledCalls(name, args, ended));
  running += 1;
  loopWork.awaited += 1;
  const call = name === "write" ? write : name === "read" ? read : Reflect.get(fs, name);
  const over: typeof ended = (error, result) => {
    running -= 1;
    loopWork.awaited -= 1;
    waiting.shift()?.();
    ended(error ?? null, result);
  };
  Reflect.apply(call, undefined, [...(name === "read" ? args.slice(0, 3) : args), over]);
};

function write(
  handle: number,
  bytes: Uint8Array,
  at: number | null,
  flushes: boolean,
  ended: (error: unknown) => void,
): void {
  fs.write(handle, bytes, 0, bytes.length, at, (error, count) => {
    const end = at === null ? null : at + count;
    if (error !== null) ended(error);
    else if (count < bytes.length) write(handle, bytes.subarray(count), end, flushes, ended);
    else if (flushes) fs.fdatasync(handle, ended);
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
