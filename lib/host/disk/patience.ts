// Decides whether the event loop waits for a short flush. On a fast device that takes less time than
// to wake a thread and to be woken by it. But nobody is served meanwhile, so the loop stops waiting
// when flushes are slow.

import type { Millis } from "../../ports.ts";

/** The loop never waits for a flush of more bytes. The writes of 200 waiting sessions fit. */
export const SHORT_FLUSH = 32 << 10;

export interface PatienceSettings {
  /** A flush that takes longer than this counts as slow. */
  readonly slowMs: Millis;
  /** A slow flush is forgotten after this multiple of its duration, or else after a fast flush. */
  readonly forgetting: number | "after a fast flush";
  /** The loop still waits while the slow flushes that it remembers took at most this long. */
  readonly forgivenMs: Millis;
}

/**
 * The loop makes the flush itself, and cannot give up. So slow flushes may block it for only a
 * hundredth of the time. Even a fast device is slow now and then, so a few are forgiven.
 */
export const STANDALONE: PatienceSettings = { slowMs: 5, forgetting: 100, forgivenMs: 100 };

/** A thread makes the flush, and the loop gives up as soon as it is slow. */
export const MEMBER: PatienceSettings = {
  slowMs: 2,
  forgetting: "after a fast flush",
  forgivenMs: 0,
};

export class Patience {
  readonly #settings: PatienceSettings;
  /** When all slow flushes so far are forgotten. */
  #clearAt: Millis = 0;
  #hasJustWaited = false;

  constructor(settings: PatienceSettings) {
    this.#settings = settings;
  }

  #isDiskFast(now: Millis): boolean {
    const { forgetting, forgivenMs } = this.#settings;
    return this.#clearAt - now <= (typeof forgetting === "number" ? forgetting * forgivenMs : 0);
  }

  mayWait(bytes: number, now: Millis): boolean {
    return bytes <= SHORT_FLUSH && !this.#hasJustWaited && this.#isDiskFast(now);
  }

  flushed(begun: Millis, ended: Millis): void {
    const { slowMs, forgetting } = this.#settings;
    const isSlow = ended - begun > slowMs;
    if (typeof forgetting !== "number") this.#clearAt = isSlow ? Infinity : 0;
    else if (isSlow) this.#clearAt = Math.max(this.#clearAt, ended) + forgetting * (ended - begun);
  }

  /**
   * Calls `tell` for a flush that the loop has waited for, after the current call. The loop does not
   * wait for a flush that `tell` begins, or a chain of them would block it.
   */
  afterWait(tell: () => void): void {
    queueMicrotask(() => {
      this.#hasJustWaited = true;
      tell();
      this.#hasJustWaited = false;
    });
  }
}
