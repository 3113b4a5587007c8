// The znodes whose sequence counter nears its end, or has reached it (client.md 4.3). The counter is
// the stored cversion: the number of children ever created. The cversion that clients see is about
// twice that, and is negative from half way on.
//
// The store tells of each counter that it loads or sets, so nobody has to search the tree.

import type { Znode } from "./records.ts";

/** From 3.6 on, a counter stays here. Older servers go on with negative numbers. */
export const COUNTER_MAX = 0x7fffffff;
export const COUNTER_HIGH: number = Math.ceil(0.9 * COUNTER_MAX);
/** For each level. Further znodes are left out, but clients need 2e13 creates to make so many. */
export const HIGH_COUNTERS_MAX = 10_000;

export const isFull = (counter: number): boolean => counter === COUNTER_MAX || counter < 0;

/** @internal */
export class CounterLevel {
  /** The counter of each znode. */
  readonly counters: Map<Znode, number> = new Map();
  /** How many znodes have ever reached this level. */
  arrivals = 0;

  set(node: Znode, counter: number): void {
    if (!this.counters.has(node)) {
      if (this.counters.size >= HIGH_COUNTERS_MAX) return;
      this.arrivals += 1;
    }
    this.counters.set(node, counter);
  }

  /** So many znodes with their counters, the highest first. */
  highest(count: number): [Znode, number][] {
    const found: [Znode, number][] = [];
    for (const entry of this.counters) {
      if (found.length === count && entry[1] <= found[count - 1][1]) continue;
      found.splice(found.findLastIndex((one) => one[1] >= entry[1]) + 1, 0, entry);
      if (found.length > count) found.pop();
    }
    return found;
  }
}

/** @internal */
export class HighCounters {
  readonly near: CounterLevel = new CounterLevel();
  readonly full: CounterLevel = new CounterLevel();
  /** Of both levels together. */
  size = 0;

  /** Each create passes here. `before` is 0 for a znode that is new or was loaded. */
  changed(node: Znode, before: number, counter: number): void {
    // Without its sign, a negative counter is above all others.
    if (counter >>> 0 < COUNTER_HIGH) {
      if (before >>> 0 >= COUNTER_HIGH) this.removed(node);
      return;
    }
    const [level, other] = isFull(counter) ? [this.full, this.near] : [this.near, this.full];
    other.counters.delete(node);
    level.set(node, counter);
    this.#count();
  }

  removed(node: Znode): void {
    if (this.size === 0) return;
    if (this.near.counters.delete(node) || this.full.counters.delete(node)) this.#count();
  }

  #count(): void {
    this.size = this.near.counters.size + this.full.counters.size;
  }
}
