// Decides after how long a client counts as stalled, whether it takes large replies or sends large
// requests. That depends on whether the other clients get on.

import type { Millis } from "../../base/time.ts";

/** A client is stalled if it has moved fewer than these bytes in this time. */
export const PROGRESS_BYTES = 64 * 1024;
export const STALL: Millis = 3000;
/**
 * While all clients together make that progress, the network may be what is slow. The system then
 * takes a socket's bytes in bursts, many seconds apart. So each client has this longer time.
 */
export const LONG_STALL: Millis = 30_000;
/** A longer time between two looks means that memory was not short, or that this process stalled. */
const LOOK_GAP: Millis = 1000;

export class Progress {
  readonly #clock: { readonly mono: Millis };
  /** When all clients together last made progress, and what they have moved since. */
  #progressAt: Millis = -Infinity;
  #movedSince = 0;
  /** Since when {@link patience} has been asked without a gap, and when it last was. */
  #lookingSince: Millis = -Infinity;
  #lookedAt: Millis = -Infinity;

  constructor(clock: { readonly mono: Millis }) {
    this.#clock = clock;
  }

  /** A client has moved these bytes of a large reply or request. */
  moved(bytes: number): void {
    if ((this.#movedSince += bytes) < PROGRESS_BYTES) return;
    this.#movedSince = 0;
    this.#progressAt = this.#clock.mono;
  }

  /** After how long a client counts as stalled. After a gap, all get a moment to show progress. */
  patience(): Millis {
    const { mono } = this.#clock;
    if (mono - this.#lookedAt > LOOK_GAP) this.#lookingSince = mono;
    this.#lookedAt = mono;
    if (mono - this.#lookingSince < LOOK_GAP) return Infinity;
    return mono - this.#progressAt < STALL ? LONG_STALL : STALL;
  }
}
