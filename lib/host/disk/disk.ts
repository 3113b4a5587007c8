// Files through node:fs. Synchronous calls also flush what they change. Asynchronous calls wait in
// one queue for each path (file_queue.ts). later_calls.ts has the asynchronous twins of synchronous
// calls.
//
// Unlike Java, we also flush the folder after a file was created, renamed or removed (FileTxnLog
// and AtomicFileOutputStream flush only the file).

import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { type DiskObstacle, Fault } from "../../base/errors.ts";
import type { Disk, Done, Later, LaterName } from "../../ports.ts";
import { type FileCalls, type FileSystemFacts, pooledCalls } from "./file_calls.ts";
import { FileQueue } from "./file_queue.ts";
import { FlushWaiter } from "./flush_waiter.ts";
import { keepHandles, withSpare } from "./handles.ts";
import { LaterCalls, modeLike, PROBE } from "./later_calls.ts";
import { diskFault, obstacleOf, systemCode } from "../system_errors.ts";
import { runTool } from "../tools.ts";

/** Bytes per read and write when a part of a file is rewritten. */
const REWRITE_PIECE = 1 << 20;

/** Up to this, the two block sizes of a file system are the same. */
const PAGE_BYTES = 4096;

export interface HostDiskOptions {
  /**
   * The event loop may wait for short writes and flushes. Not for a member of an ensemble, since
   * the others wait for its heartbeats.
   */
  readonly mayWait?: boolean;
  /** Makes the asynchronous calls. */
  readonly calls?: FileCalls;
}

export class HostDisk implements Disk {
  readonly #queues = new Map<string, FileQueue>();
  /** By folder, if the runtime does not report it. */
  readonly #blockSizes = new Map<string, number>();
  readonly #waiter: FlushWaiter | null;
  readonly #calls: FileCalls;
  readonly #later: LaterCalls;

  constructor({ mayWait = false, calls = pooledCalls }: HostDiskOptions = {}) {
    keepHandles();
    this.#waiter = mayWait ? new FlushWaiter() : null;
    this.#calls = calls;
    this.#later = new LaterCalls(calls, (path, facts) => this.#freeIn(path, facts));
  }

  list(dir: string): string[] | null {
    try {
      return withSpare(() => fs.readdirSync(dir)).sort();
    } catch (error) {
      if (systemCode(error) === "ENOENT") return null;
      throw diskFault(error, "listing the folder", dir);
    }
  }

  makeDir(dir: string): void {
    attempt("creating the folder", dir, () => makeFolders(resolve(dir)));
  }

  isWritable(dir: string): boolean {
    try {
      // Only an attempt shows it. Deno's own check knows neither groups nor root nor mounts.
      withSpare(() => fs.readdirSync(dir));
      createProbe(dir);
      return true;
    } catch (error) {
      // A full disk is reported when something is written. Any other error means not writable; the
      // caller knows what it needs the folder for and reports that.
      return systemCode(error) === "ENOSPC" || systemCode(error) === "EDQUOT";
    }
  }

  obstacle(dir: string): DiskObstacle | null {
    try {
      const { files, ffree } = fs.statfsSync(dir);
      if (files > 0 && ffree === 0) return "no-inodes";
      createProbe(dir);
      return null;
    } catch (error) {
      return obstacleOf(error);
    }
  }

  size(path: string): number | null {
    try {
      return fs.statSync(path).size;
    } catch (error) {
      if (systemCode(error) === "ENOENT") return null;
      throw diskFault(error, "reading the size of the file", path);
    }
  }

  read(path: string, from = 0, length?: number, spare?: Uint8Array): Uint8Array {
    return attempt("reading", path, () =>
      withHandle(path, "r", (handle) => {
        const left = Math.max(0, fs.fstatSync(handle).size - from);
        const size = length === undefined ? left : Math.min(left, length);
        const bytes = spare?.subarray(0, size) ?? new Uint8Array(size);
        let filled = 0;
        while (filled < bytes.length) {
          const count = fs.readSync(handle, bytes, filled, bytes.length - filled, from + filled);
          if (count === 0) break;
          filled += count;
        }
        return filled === bytes.length ? bytes : bytes.slice(0, filled);
      }));
  }

  truncate(path: string, length: number): void {
    attempt("setting the length", path, () =>
      withHandle(ownFile(path), "r+", (handle) => {
        fs.ftruncateSync(handle, length);
        fs.fsyncSync(handle);
      }));
  }

  remove(path: string): void {
    attempt("removing", path, () => {
      fs.rmSync(path, { force: true });
      flushFolder(dirname(path));
    });
    this.release(path); // otherwise later writes would go to the deleted file
  }

  move(path: string, to: string): void {
    attempt(`renaming to ${to}`, path, () => {
      fs.renameSync(path, to);
      flushFolder(dirname(to));
    });
    this.release(path);
  }

  rewrite(path: string, from: number, to: number): void {
    attempt("rewriting a part of the file", path, () => {
      withHandle(ownFile(path), "r+", (handle) => {
        const piece = new Uint8Array(Math.min(REWRITE_PIECE, to - from));
        for (let at = from; at < to;) {
          const count = fs.readSync(handle, piece, 0, Math.min(piece.length, to - at), at);
          if (count === 0) break;
          for (let put = 0; put < count;) {
            put += fs.writeSync(handle, piece, put, count - put, at + put);
          }
          at += count;
        }
        fs.fsyncSync(handle);
      });
      flushFolder(dirname(path));
    });
  }

  replaceNow(path: string, bytes: Uint8Array, like?: string): void {
    attempt("replacing", path, () => {
      const temporary = `${path}.tmp`;
      if (like !== undefined) createPrivate(temporary);
      withHandle(temporary, "w", (handle) => {
        if (like !== undefined) copyPermissions(like, temporary);
        for (let at = 0; at < bytes.length;) {
          at += fs.writeSync(handle, bytes, at, bytes.length - at, at);
        }
        fs.fsyncSync(handle);
      });
      fs.renameSync(temporary, path);
      flushFolder(dirname(path));
    });
  }

  free(path: string): number | null {
    try {
      return this.#freeIn(path, fs.statfsSync(path));
    } catch {
      return null; // some file systems do not report it; null means unknown
    }
  }

  #freeIn(path: string, facts: FileSystemFacts): number {
    return facts.bavail * this.#blockSize(path, facts);
  }

  /**
   * The unit in which a file system counts its blocks. `bsize` is the size of its transfers, which is
   * larger on network and user-space file systems. Only newer runtimes report both.
   */
  #blockSize(path: string, stats: FileSystemFacts): number {
    if (stats.frsize !== undefined) return stats.frsize;
    if (stats.bsize <= PAGE_BYTES) return stats.bsize;
    const known = this.#blockSizes.get(path);
    if (known !== undefined) return known;
    const size = blockSizeByDf(path, stats.blocks) ?? stats.bsize;
    this.#blockSizes.set(path, size);
    return size;
  }

  write(path: string, at: number, bytes: Uint8Array, done?: Done): void {
    this.#queueOf(path).write(at, bytes, done);
  }

  resize(path: string, length: number): void {
    this.#queueOf(path).resize(length);
  }

  flush(path: string, done: Done): void {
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

  later<Name extends LaterName>(...[name, args, done]: Later<Name>): void {
    const result = Reflect.apply(this.#later[name], this.#later, args);
    // Outside of the promise, so that an error in `done` is not taken for one of the disk.
    const tell = (outcome: Parameters<typeof done>[0]): void => queueMicrotask(() => done(outcome));
    result.then(tell, tell);
  }

  #queueOf(path: string): FileQueue {
    return this.#queues.get(path) ?? this.#newQueue(path);
  }

  #newQueue(path: string): FileQueue {
    const queue = new FileQueue(path, this.#calls, this.#waiter, () => this.#queues.delete(path));
    this.#queues.set(path, queue);
    return queue;
  }
}

/**
 * Makes a folder and its parents, each one durable. The runtimes can do it in one call, but report
 * different results, and Node reports a missing folder for a read-only file system.
 */
function makeFolders(path: string): void {
  try {
    fs.mkdirSync(path);
  } catch (error) {
    const code = systemCode(error);
    if (code === "EEXIST" && fs.statSync(path).isDirectory()) return;
    if (code !== "ENOENT" || dirname(path) === path) throw error;
    makeFolders(dirname(path));
    fs.mkdirSync(path);
  }
  flushFolder(dirname(path));
}

/** The same from `df`, which counts in units of 1024 bytes everywhere; null without an answer. */
export function blockSizeByDf(path: string, blocks: number): number | null {
  const { stdout } = runTool("df", ["-Pk", resolve(path)], { timeout: 5000 });
  const kibibytes = Number(/\s(\d+)\s+\d+\s+\d+\s+\d+%/.exec(stdout ?? "")?.[1]);
  const size = Math.round((kibibytes * 1024) / blocks);
  return Number.isFinite(size) && size > 0 ? size : null;
}

/** Makes a new empty file, which no other user can have opened. */
function createPrivate(path: string): void {
  fs.rmSync(path, { force: true });
  withSpare(() => fs.closeSync(fs.openSync(path, "wx", 0o600)));
}

/** Copies the mode, and owner and group as far as this user may. Without `from`, nothing changes. */
function copyPermissions(from: string, to: string): void {
  const original = fs.statSync(from, { throwIfNoEntry: false });
  if (original === undefined) return;
  const { uid, gid } = original;
  const own = fs.statSync(to);
  const hasGroup = changeOwner(to, uid, gid) || own.gid === gid || changeOwner(to, own.uid, gid);
  const wanted = modeLike(original, hasGroup);
  if (wanted !== (own.mode & 0o777)) fs.chmodSync(to, wanted);
}

/**
 * Returns the path of a file that this user may change. One that it may only read is replaced by a
 * copy. Java starts on such files, because it never writes to an old one.
 */
function ownFile(path: string): string {
  try {
    return withHandle(path, "r+", () => path);
  } catch (error) {
    if (systemCode(error) !== "EACCES") throw error;
  }
  const copy = `${dirname(path)}/.zkpeer-copy`;
  try {
    fs.rmSync(copy, { force: true });
    fs.copyFileSync(path, copy);
    fs.chmodSync(copy, (fs.statSync(path).mode & 0o777) | 0o600);
    withHandle(copy, "r+", (handle) => fs.fsyncSync(handle));
    fs.renameSync(copy, path);
  } finally {
    fs.rmSync(copy, { force: true });
  }
  flushFolder(dirname(path));
  return path;
}

function createProbe(dir: string): void {
  const probe = `${dir}/${PROBE}`;
  withSpare(() => fs.closeSync(fs.openSync(probe, "w")));
  fs.rmSync(probe, { force: true }); // another member may probe the same folder
}

function changeOwner(path: string, uid: number, gid: number): boolean {
  try {
    fs.chownSync(path, uid, gid);
    return true;
  } catch {
    return false; // only root may give a file away, and some file systems have no owners
  }
}

function flushFolder(dir: string): void {
  withHandle(dir, "r", (handle) => fs.fsyncSync(handle));
}

function withHandle<T>(path: string, flags: string, use: (handle: number) => T): T {
  return withSpare(() => {
    const handle = fs.openSync(path, flags);
    try {
      return use(handle);
    } finally {
      fs.closeSync(handle);
    }
  });
}

function attempt<T>(doing: string, path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof Fault) throw error;
    throw diskFault(error, doing, path);
  }
}
