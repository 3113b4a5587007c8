// An alarm for each half of a tick, which also tells when this process was stalled (quorum.md 7.15).
// Packets wait in the sockets during a stall. So one that is read afterwards does not prove that its
// sender is still there, but only that it was there when the stall began.

import type { Millis } from "../../base/time.ts";

/** After this many beats in time, the process has read all that waited in its sockets. */
const CALM_BEATS = 2;

export class Beat {
  readonly #halfMs: Millis;
  #due: Millis = Infinity;
  /** The beat that the first of the recent stalls has delayed; Infinity without a recent stall. */
  #stalledAt: Millis = Infinity;
  #inTime = 0;

  constructor(tickMs: Millis) {
    this.#halfMs = tickMs / 2;
  }

  /** When the next beat is due; null before {@link start}. */
  get deadline(): Millis | null {
    return this.#due === Infinity ? null : this.#due;
  }

  /** Packets that are read now may have waited through a stall. */
  get isAfterStall(): boolean {
    return this.#stalledAt < Infinity;
  }

  start(now: Millis): void {
    this.#due = now + this.#halfMs;
  }

  /** Null: no beat is due. Otherwise for how long the process was stalled, which is mostly 0. */
  ring(now: Millis): Millis | null {
    if (now < this.#due) return null;
    const lostMs = now - this.#due;
    if (lostMs <= this.#halfMs) {
      this.#due += this.#halfMs;
      if (++this.#inTime >= CALM_BEATS) this.#stalledAt = Infinity;
      return 0;
    }
    this.#stalledAt = Math.min(this.#stalledAt, this.#due);
    this.#inTime = 0;
    this.#due = now + this.#halfMs;
    return lostMs;
  }

  /**
   * Whether packets that have come during a stall could still renew a lease of that length. The
   * role must not end before they are read.
   */
  mayRenew(leaseMs: Millis, now: Millis): boolean {
    return this.isAfterStall && now < this.#stalledAt + leaseMs;
  }

  /** A packet that is read now has arrived at most one tick before the returned time. */
  arrivalOf(now: Millis): Millis {
    return Math.min(now, this.#due, this.#stalledAt);
  }
}
