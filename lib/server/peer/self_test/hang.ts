// Decides whether a call to the disk hangs. It counts only the time in which this process ran: after
// a pause of the process, the end of the call may be the next event.

import type { Millis } from "../../../base/time.ts";

/** How often {@link Hang.look} is called. */
export const LOOK_EVERY: Millis = 500;

export class Hang {
  readonly #limitMs: Millis;
  #began: Millis | null = null;
  #looks = 0;

  constructor(limitMs: Millis) {
    this.#limitMs = limitMs;
  }

  /** The same call has been in progress at two looks. */
  get isSuspected(): boolean {
    return this.#looks > 0;
  }

  get isSure(): boolean {
    return this.#looks * LOOK_EVERY >= this.#limitMs;
  }

  /** `began`: when the call in progress began; null without one. */
  look(began: Millis | null): void {
    this.#looks = began !== null && began === this.#began ? this.#looks + 1 : 0;
    this.#began = began;
  }
}
