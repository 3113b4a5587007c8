// Files through node:fs. Synchronous calls also flush what they change. Asynchronous calls on one
// path run one after another, on one handle that stays open. They run in the runtime's thread pool,
// so that a slow device does not block the event loop. There are two exceptions, since a thread
// needs longer to wake up: a short write that a flush follows, which only goes to the system's
// cache, and the flush of a few bytes by a server that may wait for it (patience.ts).
//
// Unlike Java, we also flush the folder after a file was created, renamed or removed (FileTxnLog
// and AtomicFileOutputStream flush only the file).

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { setImmediate } from "node:timers";
import { Fault } from "../base/errors.ts";
import type { Disk, Done } from "../ports.ts";
import { closeLater, keepHandles, openLater, withSpare } from "./handles.ts";
import { Patience } from "./patience.ts";
import { diskFault, systemCode } from "./system_errors.ts";

/** Bytes per read and write when a part of a file is rewritten. */
const REWRITE_PIECE = 1 << 20;

/**
 * A longer write goes through the thread pool, and its flush can only start in a later turn. A
 * batch of a thousand ordinary txns fits.
 */
const SHORT_WRITE = 512 << 10;

/** A flush of more bytes goes through the thread pool. */
const SHORT_FLUSH = 4 << 10;

/** Up to this, the two sizes of {@link BlockCounts} are the same. */
const PAGE_BYTES = 4096;

interface BlockCounts {
  readonly bsize: number;
  readonly frsize?: number;
  readonly blocks: number;
}

/** One operation on a file. It calls `done` at its end, with the error if there was one. */
type Call = (file: OpenFile, done: (error: unknown, doing: string) => void) => void;

/** Writes the data of an open file to the device. */
type Flush = (handle: number, done: (error: unknown) => void) => void;

interface Waiting {
  readonly call: Call;
  readonly done: Done | undefined;
}

class OpenFile {
  readonly path: string;
  handle: number | null = null;
  /** The name of the file is not durable yet. */
  isNew = false;
  /** The file has changed since the last flush. */
  isDirty = false;
  /** Bytes written since the last flush. */
  unflushed = 0;
  isBusy = false;
  /** {@link HostDisk} is starting the waiting calls. */
  isStarting = false;
  /** A caller is being told that its call is done. */
  isReporting = false;
  fault: Fault | null = null;
  readonly waiting: Waiting[] = [];

  constructor(path: string) {
    this.path = path;
  }
}

export class HostDisk implements Disk {
  readonly #open = new Map<string, OpenFile>();
  /** By folder, if the runtime does not report it. */
  readonly #blockSizes = new Map<string, number>();
  readonly #patience: Patience | null;
  /** A flush that follows at once is not waited for, or a chain of them would block the loop. */
  #hasJustWaited = false;

  /**
   * `mayWait`: the event loop may wait for short flushes. Not for a member of an ensemble, since the
   * others wait for its heartbeats.
   */
  constructor({ mayWait = false } = {}) {
    keepHandles();
    this.#patience = mayWait ? new Patience() : null;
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
      fs.accessSync(dir, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
      // Deno checks only the mode bits, which do not show that a file system is mounted read-only.
      const probe = `${dir}/.zkpeer-probe`;
      withSpare(() => fs.closeSync(fs.openSync(probe, "w")));
      fs.rmSync(probe);
      return true;
    } catch (error) {
      // A full disk is reported when something is written. Any other error means not writable; the
      // caller knows what it needs the folder for and reports that.
      return systemCode(error) === "ENOSPC" || systemCode(error) === "EDQUOT";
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
      withHandle(path, "r+", (handle) => {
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
      withHandle(path, "r+", (handle) => {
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

  replaceNow(path: string, bytes: Uint8Array): void {
    attempt("replacing", path, () => {
      const temporary = `${path}.tmp`;
      withHandle(temporary, "w", (handle) => {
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
      const stats = fs.statfsSync(path);
      return stats.bavail * this.#blockSize(path, stats);
    } catch {
      return null; // some file systems do not report it; null means unknown
    }
  }

  /**
   * The unit in which a file system counts its blocks. `bsize` is the size of its transfers, which is
   * larger on network and user-space file systems. Only newer runtimes report both.
   */
  #blockSize(path: string, stats: BlockCounts): number {
    if (stats.frsize !== undefined) return stats.frsize;
    if (stats.bsize <= PAGE_BYTES) return stats.bsize;
    const known = this.#blockSizes.get(path);
    if (known !== undefined) return known;
    const size = blockSizeByDf(path, stats.blocks) ?? stats.bsize;
    this.#blockSizes.set(path, size);
    return size;
  }

  write(path: string, at: number, bytes: Uint8Array, done?: Done): void {
    const isChained = done !== undefined && this.#open.get(path)?.isReporting === true;
    this.#submit(path, (file, over) => {
      withOpen(file, over, (handle) => {
        file.isDirty = true;
        file.unflushed += bytes.length;
        const isShort = done === undefined && bytes.length <= SHORT_WRITE;
        if (isShort) writeNow(handle, bytes, at, over);
        else writeAll(handle, bytes, 0, at, isChained ? afterSockets(handle, over) : over);
      });
    }, done);
  }

  resize(path: string, length: number): void {
    this.#submit(path, (file, over) => {
      withOpen(file, over, (handle) => {
        file.isDirty = true;
        fs.ftruncate(handle, length, (error) => over(error, "setting the length"));
      });
    });
  }

  flush(path: string, done: Done): void {
    const call: Call = (file, over) => {
      const mayWait = !file.isNew && file.unflushed <= SHORT_FLUSH && !this.#hasJustWaited &&
        this.#patience?.mayWait(performance.now()) === true;
      flushFile(file, over, mayWait ? this.#waitForFlush : fs.fdatasync);
    };
    this.#submit(path, call, done);
  }

  readonly #waitForFlush: Flush = (handle, done) => {
    const begun = performance.now();
    let failure: unknown = null;
    try {
      fs.fdatasyncSync(handle);
    } catch (error) {
      failure = error;
    }
    this.#patience?.waited(begun, performance.now());
    queueMicrotask(() => {
      this.#hasJustWaited = true;
      done(failure);
      this.#hasJustWaited = false;
    });
  };

  rename(path: string, to: string, done: Done): void {
    this.#submit(path, (file, over) => {
      flushFile(file, (error, doing) => {
        if (error !== null) return over(error, doing);
        fs.rename(path, to, (error) => {
          if (error !== null) return over(error, `renaming to ${to}`);
          flushFolderLater(dirname(to), over);
        });
      });
    }, done);
    this.release(path);
  }

  release(path: string): void {
    if (this.#open.has(path)) this.#submit(path, close);
  }

  discard(path: string, done: Done): void {
    this.#submit(path, (_file, over) => {
      fs.rm(path, { force: true }, (error) => over(error, "removing"));
    }, done);
    this.release(path);
  }

  #submit(path: string, call: Call, done?: Done): void {
    let file = this.#open.get(path);
    if (file === undefined) {
      file = new OpenFile(path);
      this.#open.set(path, file);
    }
    file.waiting.push({ call, done });
    if (!file.isBusy) this.#run(file);
  }

  /**
   * Starts the waiting calls. A loop, because recursion would be too deep if many calls end at
   * once.
   */
  #run(file: OpenFile): void {
    if (file.isStarting) return;
    file.isStarting = true;
    while (!file.isBusy) {
      const waiting = file.waiting.shift();
      if (waiting === undefined) break;
      this.#begin(file, waiting);
    }
    file.isStarting = false;
    if (!file.isBusy && file.handle === null && file.fault === null) this.#open.delete(file.path);
  }

  #begin(file: OpenFile, { call, done }: Waiting): void {
    file.isBusy = true;
    const over = (error: unknown, doing: string) => {
      if (error !== null && error !== undefined && file.fault === null) {
        file.fault = diskFault(error, doing, file.path);
      }
      const fault = file.fault;
      if (call === close) file.fault = null; // after a release, the path can be used again
      file.isBusy = false;
      this.#run(file);
      file.isReporting = true;
      done?.(fault);
      file.isReporting = false;
    };
    if (file.fault === null || call === close) call(file, over);
    else setImmediate(() => over(null, ""));
  }
}

const close: Call = (file, over) => {
  const handle = file.handle;
  file.handle = null;
  file.isNew = false;
  file.isDirty = false;
  if (handle === null) return void setImmediate(() => over(null, ""));
  closeLater(handle, (error) => over(error, "closing"));
};

function flushFile(
  file: OpenFile,
  over: (error: unknown, doing: string) => void,
  flush: Flush = fs.fdatasync,
): void {
  withOpen(file, over, (handle) => {
    if (!file.isDirty && !file.isNew) return void setImmediate(() => over(null, ""));
    const named = () => {
      if (!file.isNew) return over(null, "");
      file.isNew = false;
      flushFolderLater(dirname(file.path), over);
    };
    if (!file.isDirty) return named();
    file.isDirty = false;
    file.unflushed = 0;
    flush(handle, (error) => error === null ? named() : over(error, "flushing"));
  });
}

/** Calls `use` with the handle of the file. Opens or creates the file first if necessary. */
function withOpen(
  file: OpenFile,
  over: (error: unknown, doing: string) => void,
  use: (handle: number) => void,
): void {
  if (file.handle !== null) return use(file.handle);
  const opened = (error: unknown, handle: number) => {
    if (error !== null) return over(error, "opening");
    file.handle = handle;
    use(handle);
  };
  openLater(file.path, "r+", (error, handle) => {
    if (error === null || systemCode(error) !== "ENOENT") return opened(error, handle);
    file.isNew = true;
    openLater(file.path, "w+", opened);
  });
}

/**
 * Delays `over` until sockets were served. Deno writes without a thread, and rarely polls its
 * sockets until it has to wait. A chain of writes, such as a snapshot, would keep every client
 * waiting. So we wait for a cheap call that does use a thread. setImmediate is not enough.
 */
function afterSockets(handle: number, over: (error: unknown, doing: string) => void): typeof over {
  return (error, doing) => fs.fstat(handle, () => over(error, doing));
}

function writeNow(
  handle: number,
  bytes: Uint8Array,
  at: number,
  over: (error: unknown, doing: string) => void,
): void {
  try {
    for (let put = 0; put < bytes.length;) {
      put += fs.writeSync(handle, bytes, put, bytes.length - put, at + put);
    }
  } catch (error) {
    return over(error, "writing");
  }
  over(null, "");
}

function writeAll(
  handle: number,
  bytes: Uint8Array,
  from: number,
  at: number,
  over: (error: unknown, doing: string) => void,
): void {
  fs.write(handle, bytes, from, bytes.length - from, at, (error, count) => {
    if (error !== null || from + count === bytes.length) return over(error, "writing");
    writeAll(handle, bytes, from + count, at + count, over);
  });
}

function flushFolderLater(dir: string, over: (error: unknown, doing: string) => void): void {
  openLater(dir, "r", (error, handle) => {
    if (error !== null) return over(error, "opening the folder");
    fs.fsync(handle, (flushError) => {
      closeLater(handle, (error) => over(flushError ?? error, "flushing the folder"));
    });
  });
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
  const { stdout } = spawnSync("df", ["-Pk", path], { encoding: "utf8", timeout: 5000 });
  const kibibytes = Number(/\s(\d+)\s+\d+\s+\d+\s+\d+%/.exec(stdout ?? "")?.[1]);
  const size = Math.round((kibibytes * 1024) / blocks);
  return Number.isFinite(size) && size > 0 ? size : null;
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
