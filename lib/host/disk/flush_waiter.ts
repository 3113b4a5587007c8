// Flushes a file without a thread: the event loop waits for the device. patience.ts decides whether
// the device is fast enough for that.

import * as fs from "node:fs";
import { Patience } from "./patience.ts";

export class FlushWaiter {
  readonly #patience = new Patience();
  /** A flush that follows at once is not waited for, or a chain of them would block the loop. */
  #hasJustWaited = false;

  mayWait(): boolean {
    return !this.#hasJustWaited && this.#patience.mayWait(performance.now());
  }

  /** Like `fs.fdatasync`: `done` is called after this call has returned. */
  flush(handle: number, done: (error: unknown) => void): void {
    const begun = performance.now();
    let failure: unknown = null;
    try {
      fs.fdatasyncSync(handle);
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
