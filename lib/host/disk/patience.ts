// Decides whether the event loop of a standalone server makes a short flush itself. On a fast device
// that takes less time than to wake a thread and to be woken by it. But nobody is served meanwhile, so
// slow flushes may block the loop for only a hundredth of the time. A member never waits for its disk.

import type { Millis } from "../../base/time.ts";
import { afterEvent } from "../loop_work.ts";

/** The loop never waits for a flush of more bytes. The writes of 200 waiting sessions fit. */
export const SHORT_FLUSH = 32 << 10;
/** A flush that takes longer than this counts as slow. */
export const SLOW_FLUSH: Millis = 5;
/** A slow flush is forgotten after this multiple of its duration. */
const FORGETTING = 100;
/** Even a fast device is slow now and then, so this much time of slow flushes is forgiven. */
const FORGIVEN: Millis = 100;

export class Patience {
  /** When all slow flushes so far are forgotten. */
  #clearAt: Millis = 0;
  #hasJustWaited = false;

  mayWait(bytes: number, now: Millis): boolean {
    const isDiskFast = this.#clearAt - now <= FORGETTING * FORGIVEN;
    return bytes <= SHORT_FLUSH && !this.#hasJustWaited && isDiskFast;
  }

  flushed(begun: Millis, ended: Millis): void {
    if (ended - begun <= SLOW_FLUSH) return;
    this.#clearAt = Math.max(this.#clearAt, ended) + FORGETTING * (ended - begun);
  }

  /**
   * Calls `tell` for a flush that the loop has waited for, after the current call. The loop does not
   * wait for a flush that `tell` begins, or a chain of them would block it.
   */
  afterWait(tell: () => void): void {
    afterEvent(() => {
      this.#hasJustWaited = true;
      tell();
      this.#hasJustWaited = false;
    });
  }
}
