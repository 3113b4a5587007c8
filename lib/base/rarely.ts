// For messages about what other programs do, perhaps a thousand times a second: each is reported at
// once, and then once per interval with how often it happened.

import type { Millis } from "./time.ts";

/** Callers choose the keys. With more of them than this, the oldest is reported again too early. */
const KEYS_MAX = 1000;

interface Told {
  readonly at: Millis;
  count: number;
}

export class Rarely {
  readonly #interval: Millis;
  readonly #told = new Map<string, Told>();

  constructor(interval: Millis) {
    this.#interval = interval;
  }

  /** How often it has happened since the last report; 0 if it must not be reported now. */
  happened(key: string, now: Millis): number {
    const told = this.#told.get(key);
    if (told !== undefined && now - told.at < this.#interval) {
      told.count += 1;
      return 0;
    }
    this.#told.delete(key);
    this.#told.set(key, { at: now, count: 0 });
    const [oldest] = this.#told.keys();
    if (this.#told.size > KEYS_MAX && oldest !== undefined) this.#told.delete(oldest);
    return (told?.count ?? 0) + 1;
  }
}

/** Allows one line for each key in an interval, and only so many lines for all keys together. */
export class FewLines {
  readonly #interval: Millis;
  readonly #linesMax: number;
  readonly #told: Rarely;
  #linesLeft = 0;
  #intervalEnd: Millis = -Infinity;

  constructor(interval: Millis, linesMax: number) {
    this.#interval = interval;
    this.#linesMax = linesMax;
    this.#told = new Rarely(interval);
  }

  /** Whether a line about `key` may be written now. If so, it counts as written. */
  allows(key: string, now: Millis): boolean {
    if (now >= this.#intervalEnd) {
      this.#intervalEnd = now + this.#interval;
      this.#linesLeft = this.#linesMax;
    }
    if (this.#linesLeft === 0 || this.#told.happened(key, now) === 0) return false;
    this.#linesLeft -= 1;
    return true;
  }
}
