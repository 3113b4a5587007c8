// The files of this machine. Synchronous calls also flush what they change. Asynchronous calls wait
// in one queue for each path (file_queue.ts). operations.ts has what can be done in both ways.

import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import type { DiskObstacle } from "../../base/errors.ts";
import type { Disk, Done, Flushed, Later, LaterName } from "../../ports.ts";
import { afterEvent } from "../loop_work.ts";
import { diskFault, systemCode } from "../system_errors.ts";
import { callsNow } from "./calls_now.ts";
import type { Calls, FileCalls } from "./file_calls.ts";
import { FileQueue } from "./file_queue.ts";
import { FlushWaiter } from "./flush_waiter.ts";
import { keepHandles } from "./handles.ts";
import { FILE_MODE, FOLDER_MODE, PRIVATE_FOLDER_MODE } from "./modes.ts";
import { attempt, createProbe, flushFolder, Operations } from "./operations.ts";
import { pooledCallsOf } from "./pool.ts";
import { call, type FileSteps, runNow, runThen, withFile } from "./steps.ts";

/** Bytes per read and write when a file is copied or rewritten. */
const PIECE_BYTES = 1 << 20;

export interface HostDiskOptions {
  /**
   * The event loop may wait for short writes and flushes. Not for a member of an ensemble, since
   * the others wait for its heartbeats.
   */
  readonly mayWait?: boolean;
  /** Makes the asynchronous calls. */
  readonly calls?: FileCalls;
  /** A folder that may hang by itself. Its asynchronous calls never make the event loop wait. */
  readonly apart?: { readonly dir: string; readonly calls: FileCalls };
  /** Makes the calls that the event loop waits for. */
  readonly now?: Calls;
}

export class HostDisk implements Disk {
  readonly #queues = new Map<string, FileQueue>();
  readonly #operations = new Operations();
  readonly #waiter: FlushWaiter | null;
  readonly #calls: FileCalls;
  readonly #apart: HostDiskOptions["apart"];
  readonly #now: Calls;

  constructor(
    { mayWait = false, calls = pooledCallsOf("log"), apart, now = callsNow }: HostDiskOptions = {},
  ) {
    keepHandles();
    this.#waiter = mayWait ? new FlushWaiter(now) : null;
    this.#calls = calls;
    this.#apart = apart;
    this.#now = now;
  }

  list(dir: string): string[] | null {
    return this.#run(this.#operations.list(dir));
  }

  makeDir(dir: string, isPrivate = false): void {
    const mode = isPrivate ? PRIVATE_FOLDER_MODE : FOLDER_MODE;
    this.#run(attempt("creating the folder", dir, makeFolders(resolve(dir), mode)));
  }

  isWritable(dir: string): boolean {
    try {
      // Only an attempt shows it. Deno's own check knows neither groups nor root nor mounts.
      this.#run(call("readdir", dir));
      this.#run(createProbe(dir));
      return true;
    } catch (error) {
      // A full disk is reported when something is written. Any other error means not writable; the
      // caller knows what it needs the folder for and reports that.
      return systemCode(error) === "ENOSPC" || systemCode(error) === "EDQUOT";
    }
  }

  obstacle(dir: string): DiskObstacle | null {
    return this.#run(this.#operations.obstacle(dir));
  }

  size(path: string): number | null {
    return this.#run(this.#operations.size(path));
  }

  identity(dir: string): string {
    try {
      const { ino, birthtimeMs } = fs.statSync(dir);
      // A new folder often gets the inode of one that was just removed.
      return `${ino}@${Math.floor(birthtimeMs)}`;
    } catch (error) {
      throw diskFault(error, "reading the folder", dir);
    }
  }

  read(path: string, from?: number, length?: number, spare?: Uint8Array): Uint8Array {
    return this.#run(this.#operations.read(path, from, length, spare));
  }

  truncate(path: string, length: number): void {
    const cut = changeFile(path, (handle) => call("ftruncate", handle, length));
    this.#run(attempt("setting the length", path, cut));
  }

  remove(path: string): void {
    this.#run(this.#operations.remove(path));
    this.release(path); // otherwise later writes would go to the deleted file
  }

  move(path: string, to: string): void {
    this.#run(attempt(`renaming to ${to}`, path, move(path, to)));
    this.release(path);
  }

  rewrite(path: string, from: number, to: number): void {
    this.#run(attempt("rewriting a part of the file", path, rewrite(path, from, to)));
  }

  replaceNow(path: string, bytes: Uint8Array, like?: string): void {
    this.#run(this.#operations.replaceNow(path, bytes, like));
  }

  free(path: string): number | null {
    return this.#run(this.#operations.free(path));
  }

  write(path: string, at: number, bytes: Uint8Array, done?: Done): void {
    this.#queueOf(path).write(at, bytes, done);
  }

  resize(path: string, length: number): void {
    this.#queueOf(path).resize(length);
  }

  flush(path: string, done: Flushed): void {
    this.#queueOf(path).flush(done);
  }

  rename(path: string, to: string, done: Done): void {
    this.#queueOf(path).rename(to, done);
    this.release(path);
  }

  release(path: string): void {
    this.#queues.get(path)?.release();
  }

  discard(path: string, done: Done): void {
    this.#queueOf(path).remove(done);
    this.release(path);
  }

  isReplaced(path: string, done: (isReplaced: boolean) => void): void {
    const queue = this.#queues.get(path);
    if (queue === undefined) afterEvent(() => done(false));
    else queue.isReplaced(done);
  }

  later<Name extends LaterName>(...[name, args, done]: Later<Name>): void {
    const steps: FileSteps<unknown> = Reflect.apply(this.#operations[name], this.#operations, args);
    runThen(steps, this.#callsApart(args[0]) ?? this.#calls, done as (outcome: unknown) => void);
  }

  #run<T>(steps: FileSteps<T>): T {
    return runNow(steps, this.#now);
  }

  #callsApart(path: string): FileCalls | null {
    const apart = this.#apart;
    return apart !== undefined && `${path}/`.startsWith(`${apart.dir}/`) ? apart.calls : null;
  }

  #queueOf(path: string): FileQueue {
    const known = this.#queues.get(path);
    if (known !== undefined) return known;
    const apart = this.#callsApart(path);
    const [calls, waiter] = apart === null ? [this.#calls, this.#waiter] : [apart, null];
    const queue = new FileQueue(path, calls, waiter, () => this.#queues.delete(path));
    this.#queues.set(path, queue);
    return queue;
  }
}

/** The copy is durable, but its name is not yet. Faults: DISK, DISK_FULL. */
export const copyFile = (path: string, to: string): void =>
  runNow(attempt(`copying to ${to}`, path, copy(path, to)));

// The steps below always run at once, so they may also call node:fs.

/**
 * Makes a folder and its parents, each one durable. The runtimes can do it in one call, but report
 * different results, and Node reports a missing folder for a read-only file system. Only the last
 * folder gets `mode`, because its parents may also be for other programs.
 */
function* makeFolders(path: string, mode = 0o777): FileSteps<void> {
  try {
    fs.mkdirSync(path, { mode });
  } catch (error) {
    const code = systemCode(error);
    if (code === "EEXIST" && fs.statSync(path).isDirectory()) return;
    if (code !== "ENOENT" || dirname(path) === path) throw error;
    yield* makeFolders(dirname(path));
    fs.mkdirSync(path, { mode });
  }
  yield* flushFolder(dirname(path));
}

function* move(path: string, to: string): FileSteps<void> {
  yield* call("rename", path, to);
  yield* flushFolder(dirname(to));
}

function* rewrite(path: string, from: number, to: number): FileSteps<void> {
  yield* changeFile(path, (handle) => copyBytes(handle, handle, from, to));
  yield* flushFolder(dirname(path));
}

/** The runtimes' own call would give the copy the rights that other users have on the original. */
function* copy(path: string, to: string): FileSteps<void> {
  const { size, mode } = yield* call("stat", path);
  yield* call("rm", to, { force: true }); // Only a new file gets the mode.
  const target = yield* call("open", to, "wx", (mode | 0o600) & FILE_MODE);
  try {
    yield* withFile(path, "r", (source) => copyBytes(source, target, 0, size));
    yield* call("fsync", target);
  } finally {
    yield* call("close", target);
  }
}

function* copyBytes(source: number, target: number, from: number, to: number): FileSteps<void> {
  const spare = new Uint8Array(Math.min(PIECE_BYTES, to - from));
  for (let at = from; at < to;) {
    const piece = yield* call("read", source, at, Math.min(spare.length, to - at), spare);
    if (piece.length === 0) break;
    yield* call("write", target, piece, at, false);
    at += piece.length;
  }
}

/** Changes an old file, and makes the change durable. */
function* changeFile(path: string, change: (handle: number) => FileSteps<void>): FileSteps<void> {
  yield* ownFile(path);
  yield* withFile(path, "r+", function* (handle) {
    yield* change(handle);
    yield* call("fsync", handle);
  });
}

/**
 * Replaces a file that this user may only read by a copy. Java starts on such files, because it
 * never writes to an old one.
 */
function* ownFile(path: string): FileSteps<void> {
  try {
    return yield* call("close", yield* call("open", path, "r+"));
  } catch (error) {
    if (systemCode(error) !== "EACCES") throw error;
  }
  const draft = `${dirname(path)}/.zkpeer-copy`;
  try {
    yield* copy(path, draft);
    yield* move(draft, path);
  } finally {
    fs.rmSync(draft, { force: true });
  }
}
