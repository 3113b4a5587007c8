// The asynchronous calls on one path. They run one after another, on one handle that stays open.
// After a fault, all calls fail until the file is released.
//
// The calls run in the runtime's thread pool, so that a slow device does not block the event loop.
// There are two exceptions, since a thread needs longer to wake up: a short write that a flush
// follows, which only goes to the system's cache, and the flush of a few bytes by a server that may
// wait for it (flush_waiter.ts).

import * as fs from "node:fs";
import { dirname } from "node:path";
import { setImmediate } from "node:timers";
import { Deque } from "../base/deque.ts";
import type { Fault } from "../base/errors.ts";
import type { Done } from "../ports.ts";
import type { FlushWaiter } from "./flush_waiter.ts";
import { closeLater, openLater } from "./handles.ts";
import { diskFault, systemCode } from "./system_errors.ts";

/**
 * A longer write goes through the thread pool, and its flush can only start in a later turn. A
 * batch of five hundred txns of 4 kB fits.
 */
const SHORT_WRITE = 2 << 20;

/** A flush of more bytes goes through the thread pool. */
const SHORT_FLUSH = 4 << 10;

/** Ends a call. `doing` names the step that gave the error, if there is one. */
type Over = (error: unknown, doing: string) => void;

/** A call that waits for its turn. For `use`, the file is opened or created first. */
type Call =
  | { readonly use: (handle: number) => void; readonly done: Done | undefined }
  | { readonly use: null; readonly run: () => void; readonly done: Done | undefined };

export class FileQueue {
  readonly #path: string;
  readonly #waiter: FlushWaiter | null;
  readonly #onUnused: () => void;
  readonly #waiting = new Deque<Call>();
  /** The call that is running. */
  #call: Call | null = null;
  #handle: number | null = null;
  /** The name of the file is not durable yet. */
  #isNew = false;
  /** The file has changed since the last flush. */
  #isDirty = false;
  /** Bytes written since the last flush. */
  #unflushed = 0;
  /** The waiting calls are being started. */
  #isStarting = false;
  /** A caller is being told that its call is done. */
  #isReporting = false;
  #fault: Fault | null = null;

  /** `onUnused` is called when the queue has no calls, no handle and no fault any more. */
  constructor(path: string, waiter: FlushWaiter | null, onUnused: () => void) {
    this.#path = path;
    this.#waiter = waiter;
    this.#onUnused = onUnused;
  }

  write(at: number, bytes: Uint8Array, done: Done | undefined): void {
    const isChained = done !== undefined && this.#isReporting;
    const use = (handle: number): void => {
      this.#isDirty = true;
      this.#unflushed += bytes.length;
      const over = this.#over;
      if (done === undefined && bytes.length <= SHORT_WRITE) writeNow(handle, bytes, at, over);
      else writeAll(handle, bytes, 0, at, isChained ? afterSockets(handle, over) : over);
    };
    this.#submit({ use, done });
  }

  resize(length: number): void {
    const use = (handle: number): void => {
      this.#isDirty = true;
      fs.ftruncate(handle, length, (error) => this.#over(error, "setting the length"));
    };
    this.#submit({ use, done: undefined });
  }

  flush(done: Done): void {
    this.#submit({ use: this.#flushAndEnd, done });
  }

  /** Flushes the file, renames it, and flushes its new folder. */
  rename(to: string, done: Done): void {
    const rename: Over = (error, doing) => {
      if (error !== null) return this.#over(error, doing);
      fs.rename(this.#path, to, (error) => {
        if (error !== null) return this.#over(error, `renaming to ${to}`);
        flushFolderLater(dirname(to), this.#over);
      });
    };
    this.#submit({ use: (handle) => this.#flush(handle, null, rename), done });
  }

  remove(done: Done): void {
    const run = (): void =>
      fs.rm(this.#path, { force: true }, (error) => this.#over(error, "removing"));
    this.#submit({ use: null, run, done });
  }

  /** Closes the handle and forgets a fault, so that the path can be used again. */
  release(): void {
    this.#submit(this.#release);
  }

  // ---- the queue ----------------------------------------------------------------------------------

  #submit(call: Call): void {
    this.#waiting.push(call);
    this.#startWaiting();
  }

  /** A loop, because recursion would be too deep if many calls end at once. */
  #startWaiting(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#call === null) {
      const call = this.#waiting.shift();
      if (call === undefined) break;
      this.#start(call);
    }
    this.#isStarting = false;
    if (this.#call === null && this.#handle === null && this.#fault === null) this.#onUnused();
  }

  #start(call: Call): void {
    this.#call = call;
    if (this.#fault !== null && call !== this.#release) endSoon(this.#over);
    else if (call.use === null) call.run();
    else if (this.#handle === null) this.#open(call.use);
    else call.use(this.#handle);
  }

  /** Ends the running call. */
  readonly #over: Over = (error, doing) => {
    if (error !== null && error !== undefined) this.#fault ??= diskFault(error, doing, this.#path);
    const call = this.#call;
    const fault = this.#fault;
    if (call === this.#release) this.#fault = null;
    this.#call = null;
    this.#startWaiting();
    this.#isReporting = true;
    call?.done?.(fault);
    this.#isReporting = false;
  };

  // ---- the file -----------------------------------------------------------------------------------

  #open(use: (handle: number) => void): void {
    const opened = (error: unknown, handle: number): void => {
      if (error !== null) return this.#over(error, "opening");
      this.#handle = handle;
      use(handle);
    };
    openLater(this.#path, "r+", (error, handle) => {
      if (error === null || systemCode(error) !== "ENOENT") return opened(error, handle);
      this.#isNew = true;
      openLater(this.#path, "w+", opened);
    });
  }

  readonly #release: Call = { use: null, run: () => this.#close(), done: undefined };

  #close(): void {
    const handle = this.#handle;
    this.#handle = null;
    this.#isNew = false;
    this.#isDirty = false;
    if (handle === null) endSoon(this.#over);
    else closeLater(handle, (error) => this.#over(error, "closing"));
  }

  readonly #flushAndEnd = (handle: number): void => {
    const isShort = !this.#isNew && this.#unflushed <= SHORT_FLUSH;
    this.#flush(handle, isShort ? this.#waiter : null, this.#over);
  };

  /** Makes the data and the name durable. Without a `waiter`, a thread always does that. */
  #flush(handle: number, waiter: FlushWaiter | null, over: Over): void {
    if (!this.#isDirty) return this.#isNew ? this.#flushName(over) : endSoon(over);
    this.#isDirty = false;
    this.#unflushed = 0;
    const flushed = (error: unknown): void => {
      if (error === null && this.#isNew) this.#flushName(over);
      else over(error, "flushing");
    };
    if (waiter?.mayWait() === true) waiter.flush(handle, flushed);
    else fs.fdatasync(handle, flushed);
  }

  #flushName(over: Over): void {
    this.#isNew = false;
    flushFolderLater(dirname(this.#path), over);
  }
}

/** Ends a call that has nothing to do. Its caller is never told before the call has returned. */
function endSoon(over: Over): void {
  setImmediate(() => over(null, ""));
}

/**
 * Delays `over` until sockets were served. Deno writes without a thread, and rarely polls its
 * sockets until it has to wait. A chain of writes, such as a snapshot, would keep every client
 * waiting. So we wait for a cheap call that does use a thread. setImmediate is not enough.
 */
function afterSockets(handle: number, over: Over): Over {
  return (error, doing) => fs.fstat(handle, () => over(error, doing));
}

function writeNow(handle: number, bytes: Uint8Array, at: number, over: Over): void {
  try {
    for (let put = 0; put < bytes.length;) {
      put += fs.writeSync(handle, bytes, put, bytes.length - put, at + put);
    }
  } catch (error) {
    return over(error, "writing");
  }
  over(null, "");
}

function writeAll(handle: number, bytes: Uint8Array, from: number, at: number, over: Over): void {
  fs.write(handle, bytes, from, bytes.length - from, at, (error, count) => {
    if (error !== null || from + count === bytes.length) return over(error, "writing");
    writeAll(handle, bytes, from + count, at + count, over);
  });
}

function flushFolderLater(dir: string, over: Over): void {
  openLater(dir, "r", (error, handle) => {
    if (error !== null) return over(error, "opening the folder");
    fs.fsync(handle, (flushError) => {
      closeLater(handle, (error) => over(flushError ?? error, "flushing the folder"));
    });
  });
}
