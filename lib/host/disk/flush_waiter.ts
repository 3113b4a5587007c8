// Writes and flushes a file without a thread: the event loop waits for the device. patience.ts decides whether
// the device is fast enough for that.

import type { Calls } from "./file_calls.ts";
import { Patience } from "./patience.ts";

export class FlushWaiter {
  readonly #calls: Calls;
  readonly #patience = new Patience();
  /** A flush that follows at once is not waited for, or a chain of them would block the loop. */
  #hasJustWaited = false;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the error of the system, or null. */
  write(handle: number, bytes: Uint8Array, at: number): unknown {
    try {
      this.#calls.write(handle, bytes, at, false);
      return null;
    } catch (error) {
      return error;
    }
  }

  mayWait(): boolean {
    return !this.#hasJustWaited && this.#patience.mayWait(performance.now());
  }

  /** Like `fs.fdatasync`: `done` is called after this call has returned. */
  flush(handle: number, done: (error: unknown) => void): void {
    const begun = performance.now();
    let failure: unknown = null;
    try {
      this.#calls.fdatasync(handle);
    } catch (error) {
      failure = error;
    }
    this.#patience.waited(begun, performance.now());
    queueMicrotask(() => {
      this.#hasJustWaited = true;
      done(failure);
      this.#hasJustWaited = false;
    });
  }
}
