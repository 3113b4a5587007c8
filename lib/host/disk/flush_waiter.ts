// Writes and flushes a file without a thread: the event loop waits for the device. patience.ts decides whether
// the device is fast enough for that.

import type { Millis } from "../../base/time.ts";
import type { Calls } from "./file_calls.ts";
import { Patience } from "./patience.ts";
import { afterOwnCall } from "./stopwatch.ts";

export class FlushWaiter {
  readonly #calls: Calls;
  readonly #patience = new Patience();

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

  mayWait(bytes: number): boolean {
    return this.#patience.mayWait(bytes, performance.now());
  }

  /** Like `fs.fdatasync`: `done` is called after this call has returned. */
  flush(handle: number, done: (error: unknown, diskMs: Millis) => void): void {
    const begun = performance.now();
    let failure: unknown = null;
    try {
      this.#calls.fdatasync(handle);
    } catch (error) {
      failure = error;
    }
    const ended = performance.now();
    this.#patience.flushed(begun, ended);
    afterOwnCall(begun, ended, (diskMs) => this.#patience.afterWait(() => done(failure, diskMs)));
  }
}
