// The asynchronous calls on one path. They run one after another, on one handle that stays open.
// After a fault, all calls fail until the file is released.
//
// The calls run in other threads, so that a slow device does not block the event loop. Only a
// server that may wait has two shortcuts, since a thread needs longer to wake up: a short write that
// a flush follows, which only goes to the system's cache, and the flush of a few bytes
// (flush_waiter.ts).

import { dirname } from "node:path";
import { Deque } from "../../base/deque.ts";
import type { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Done, Flushed } from "../../ports.ts";
import type { Ended, FileCalls } from "./file_calls.ts";
import type { FlushWaiter } from "./flush_waiter.ts";
import { withHandleLater } from "./handles.ts";
import { FILE_MODE } from "./modes.ts";
import { afterEvent, soon } from "../loop_work.ts";
import { flushFolder } from "./operations.ts";
import { runThen } from "./steps.ts";
import { startStopwatch } from "./stopwatch.ts";
import { diskFault, systemCode } from "../system_errors.ts";

/**
 * A longer write goes through the thread pool, and its flush can only start in a later turn. A
 * batch of five hundred txns of 4 kB fits.
 */
const SHORT_WRITE = 2 << 20;

/** Ends a call. `doing` names the step that gave the error, if there is one. */
type Over = (error: unknown, doing: string) => void;

/** A call that waits for its turn. For `use`, the file is opened or created first. */
type Call =
  | { readonly use: (handle: number) => void; readonly done: Flushed | undefined }
  | { readonly use: null; readonly run: () => void; readonly done: Done | undefined };

export class FileQueue {
  readonly #path: string;
  readonly #calls: FileCalls;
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
  /** The time that the disk took for the writes and the flush that nobody was told of yet. */
  #diskMs: Millis = 0;
  /** The waiting calls are being started. */
  #isStarting = false;
  #fault: Fault | null = null;

  /** `onUnused` is called when the queue has no calls, no handle and no fault any more. */
  constructor(path: string, calls: FileCalls, waiter: FlushWaiter | null, onUnused: () => void) {
    this.#path = path;
    this.#calls = calls;
    this.#waiter = waiter;
    this.#onUnused = onUnused;
  }

  write(at: number, bytes: Uint8Array, done: Done | undefined): void {
    const waiter = done === undefined && bytes.length <= SHORT_WRITE ? this.#waiter : null;
    const use = (handle: number): void => {
      this.#isDirty = true;
      this.#unflushed += bytes.length;
      if (waiter === null) this.#writeLater(handle, bytes, at);
      else this.#over(waiter.write(handle, bytes, at), "writing");
    };
    if (waiter !== null || done !== undefined) return this.#submit({ use, done });
    // The next call starts this one. It is usually a flush, and the two then share a trip.
    this.#waiting.push({ use, done });
    afterEvent(this.#startLeft);
  }

  resize(length: number): void {
    const use = (handle: number): void => {
      this.#isDirty = true;
      this.#calls(
        "ftruncate",
        [handle, length],
        (error) => this.#over(error, "setting the length"),
      );
    };
    this.#submit({ use, done: undefined });
  }

  flush(done: Flushed): void {
    this.#submit({ use: this.#flushAndEnd, done });
  }

  /** Flushes the file, renames it, and flushes its new folder. */
  rename(to: string, done: Done): void {
    const rename: Over = (error, doing) => {
      if (error !== null) return this.#over(error, doing);
      this.#calls("rename", [this.#path, to], (error) => {
        if (error !== null) return this.#over(error, `renaming to ${to}`);
        flushFolderLater(this.#calls, dirname(to), this.#over);
      });
    };
    this.#submit({ use: (handle) => this.#flush(handle, null, rename), done });
  }

  remove(done: Done): void {
    const run = (): void =>
      this.#calls("rm", [this.#path, { force: true }], (error) => this.#over(error, "removing"));
    this.#submit({ use: null, run, done });
  }

  /** Does not wait in the queue, so no write waits for it. */
  isReplaced(done: (isReplaced: boolean) => void): void {
    const handle = this.#handle;
    if (handle === null) return soon(() => done(false));
    this.#calls("fstat", [handle], (error, open) => {
      if (error !== null) return done(false);
      this.#calls("stat", [this.#path], (error, named) => {
        done(error === null && handle === this.#handle && named.ino !== open.ino);
      });
    });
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

  readonly #startLeft = (): void => {
    if (this.#waiting.size > 0) this.#startWaiting();
  };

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
    const diskMs = call?.use === this.#flushAndEnd ? this.#diskMs : undefined;
    if (diskMs !== undefined) this.#diskMs = 0;
    this.#call = null;
    this.#startWaiting();
    call?.done?.(fault, diskMs);
  };

  // ---- the file -----------------------------------------------------------------------------------

  #open(use: (handle: number) => void): void {
    const opened = (error: unknown, handle: number): void => {
      if (error !== null) return this.#over(error, "opening");
      this.#handle = handle;
      use(handle);
    };
    withHandleLater(this.#calls, "open", [this.#path, "r+"], (error, handle) => {
      if (error === null || systemCode(error) !== "ENOENT") return opened(error, handle);
      this.#isNew = true;
      withHandleLater(this.#calls, "open", [this.#path, "w+", FILE_MODE], opened);
    });
  }

  /** If nobody waits for the write and a flush is next, that flush becomes the running call. */
  #writeLater(handle: number, bytes: Uint8Array, at: number): void {
    const flushes = this.#call?.done === undefined && !this.#isNew &&
      this.#waiting.first()?.use === this.#flushAndEnd;
    if (flushes) {
      this.#call = this.#waiting.shift() ?? null;
      this.#isDirty = false;
      this.#unflushed = 0;
    }
    this.#calls("write", [handle, bytes, at, flushes], this.#timed(this.#written));
  }

  /** Adds the time of a call that begins now to that of the next flush. */
  #timed(ended: (error: unknown) => void): Ended<void> {
    const stop = startStopwatch();
    return (error, _, callMs) => {
      this.#diskMs += stop(callMs);
      ended(error);
    };
  }

  readonly #written = (error: unknown): void => {
    const isOfFlush = (error as NodeJS.ErrnoException | null)?.syscall === "fdatasync";
    this.#over(error, isOfFlush ? "flushing" : "writing");
  };

  readonly #release: Call = { use: null, run: () => this.#close(), done: undefined };

  #close(): void {
    const handle = this.#handle;
    this.#handle = null;
    this.#isNew = false;
    this.#isDirty = false;
    if (handle === null) endSoon(this.#over);
    else withHandleLater(this.#calls, "close", [handle], (error) => this.#over(error, "closing"));
  }

  readonly #flushAndEnd = (handle: number): void => {
    const mayWait = !this.#isNew && this.#waiter?.mayWait(this.#unflushed) === true;
    this.#flush(handle, mayWait ? this.#waiter : null, this.#over);
  };

  /** Makes the data and the name durable. Without a `waiter`, a thread always does that. */
  #flush(handle: number, waiter: FlushWaiter | null, over: Over): void {
    if (!this.#isDirty) return this.#isNew ? this.#flushName(over) : endSoon(over);
    this.#isDirty = false;
    this.#unflushed = 0;
    const flushed = (error: unknown, waitedMs: Millis = 0): void => {
      this.#diskMs += waitedMs;
      if (error === null && this.#isNew) this.#flushName(over);
      else over(error, "flushing");
    };
    if (waiter !== null) waiter.flush(handle, flushed);
    else this.#calls("fdatasync", [handle], this.#timed(flushed));
  }

  #flushName(over: Over): void {
    this.#isNew = false;
    flushFolderLater(this.#calls, dirname(this.#path), over);
  }
}

/** Ends a call that has nothing to do. Its caller is never told before the call has returned. */
function endSoon(over: Over): void {
  soon(() => over(null, ""));
}

function flushFolderLater(calls: FileCalls, dir: string, over: Over): void {
  runThen(flushFolder(dir), calls, (error) => over(error ?? null, "flushing the folder"));
}
