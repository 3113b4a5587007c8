// Decides whether the event loop waits for a short flush. On a fast device that takes less time than
// to wake a thread and to be woken by it. But nobody is served meanwhile, so slow flushes may block
// the loop for only a hundredth of the time. Even a fast device is slow now and then, so a few slow
// flushes are forgiven.

import type { Millis } from "../../ports.ts";

/** The loop never waits for a flush of more bytes. The writes of 200 waiting sessions fit. */
export const SHORT_FLUSH = 32 << 10;

/** A flush that takes longer than this counts as slow. */
const SLOW_FLUSH: Millis = 5;
/** A slow flush is forgotten after this multiple of its duration. */
const FORGETTING = 100;
/** The loop still waits while the slow flushes that it remembers took at most this long. */
const FORGIVEN: Millis = 100;

export class Patience {
  /** When all slow flushes so far are forgotten. */
  #clearAt: Millis = 0;

  mayWait(now: Millis): boolean {
    return this.#clearAt - now <= FORGETTING * FORGIVEN;
  }

  waited(begun: Millis, ended: Millis): void {
    if (ended - begun <= SLOW_FLUSH) return;
    this.#clearAt = Math.max(this.#clearAt, ended) + FORGETTING * (ended - begun);
  }
}
