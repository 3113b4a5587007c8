// The alarms of all clocks of a server. There are only a few, so a search finds the next one.

import type { Millis } from "../../ports.ts";

export class Alarms {
  readonly #dues = new Map<() => void, Millis>();
  #first: (() => void) | null = null;
  #next: Millis = Infinity;

  /** When the first alarm is due. */
  get next(): Millis {
    return this.#next;
  }

  /** Null removes the alarm. */
  set(ring: () => void, due: Millis | null): void {
    if (due === null) this.#dues.delete(ring);
    else this.#dues.set(ring, due);
    if (ring !== this.#first) return this.#consider(due ?? Infinity, ring);
    this.#first = null;
    this.#next = Infinity;
    this.#dues.forEach(this.#consider);
  }

  /** Removes and returns the first alarm if it is due. */
  takeDue(now: Millis): (() => void) | null {
    const ring = this.#next <= now ? this.#first : null;
    if (ring !== null) this.set(ring, null);
    return ring;
  }

  readonly #consider = (due: Millis, ring: () => void): void => {
    if (due >= this.#next) return;
    this.#first = ring;
    this.#next = due;
  };
}
