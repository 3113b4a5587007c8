// Decides until which time a running backup has every transaction. A restore trusts that time after
// the last transaction of a history, so it must never reach into the gap that may follow.

import type { Millis } from "../../base/time.ts";

const SILENCE_MS_MIN = 30_000;
/** A process that does not ask for this long was suspended, and has not read its link. */
const SUSPENDED_MS = 15_000;

export class Coverage {
  /** A dead link is noticed within this time, so the time just before now is not covered. */
  readonly #silenceMs: Millis;
  #askedAt: Millis;
  /** When the link last had unread data, or may have had some. */
  #busyAt = -Infinity;
  /** The leader's time of the last transaction. On a slow link, it is long before its arrival. */
  #lastTxn = -Infinity;

  /** `patienceMs` is how long the observer waits for a silent leader. */
  constructor(now: Millis, patienceMs: Millis = 0) {
    this.#silenceMs = Math.max(SILENCE_MS_MIN, 1.5 * patienceMs);
    this.#askedAt = now;
  }

  received(txnTime: Millis, now: Millis): void {
    this.#lastTxn = txnTime;
    this.#busyAt = now;
  }

  /** Call this every few seconds while the observer has a leader. */
  until(now: Millis): Millis {
    if (now - this.#askedAt > SUSPENDED_MS) this.#busyAt = now;
    this.#askedAt = now;
    const alive = now - this.#silenceMs;
    return alive > this.#busyAt ? alive : Math.min(alive, this.#lastTxn);
  }
}
