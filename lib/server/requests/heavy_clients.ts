// The order in which heavy clients get their steps: who has used little lately goes first. Clients
// whose use is within a factor of two share a level, and take turns there.
//
// A level would starve while the lower ones are never empty. So every other step goes to a level
// whose first client has waited long.

import { Deque } from "../../base/deque.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Micros } from "./costs.ts";

const LONG_WAIT: Millis = 100;
const LEVELS = 12;

interface Entry {
  readonly task: () => void;
  readonly since: Millis;
}

export class HeavyClients {
  size = 0;
  readonly #clock: { now(): Instant };
  readonly #lowest: Micros;
  readonly #levels = Array.from({ length: LEVELS }, () => new Deque<Entry>());
  #steps = 0;
  /** The level that last had a step for its long wait. */
  #relieved = 0;

  /** Weights below `lowest` are all on the first level. */
  constructor(clock: { now(): Instant }, lowest: Micros) {
    this.#clock = clock;
    this.#lowest = lowest;
  }

  push(weight: Micros, task: () => void): void {
    const level = Math.min(LEVELS - 1, 32 - Math.clz32(weight / this.#lowest));
    this.#levels[level].push({ task, since: this.#clock.now().mono });
    this.size += 1;
  }

  shift(): (() => void) | undefined {
    this.#steps += 1;
    const starving = this.#steps % 2 === 0 ? this.#nextStarving() : undefined;
    const entry = (starving ?? this.#levels.find(({ size }) => size > 0))?.shift();
    if (entry !== undefined) this.size -= 1;
    return entry?.task;
  }

  #nextStarving(): Deque<Entry> | undefined {
    const longAgo = this.#clock.now().mono - LONG_WAIT;
    for (let i = 1; i <= LEVELS; i++) {
      const level = (this.#relieved + i) % LEVELS;
      if ((this.#levels[level].first()?.since ?? Infinity) > longAgo) continue;
      this.#relieved = level;
      return this.#levels[level];
    }
    return undefined;
  }
}
