// Estimates the tickTime of a leader, which no packet tells. A leader sends a PING every half tick.

import type { Millis } from "../../../base/time.ts";

/** A pause of either process makes one gap longer, so the shortest of this many counts. */
const GAPS = 2;

export class LeaderTick {
  #pings: Millis[] = [];

  /** Returns the estimate; null until enough PINGs have come. */
  pinged(now: Millis): Millis | null {
    const pings = this.#pings = [...this.#pings.slice(-GAPS), now];
    if (pings.length <= GAPS) return null;
    return 2 * Math.min(...pings.slice(1).map((at, i) => at - pings[i]));
  }
}
