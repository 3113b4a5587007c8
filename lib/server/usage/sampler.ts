// Chooses the requests that an account counts when there are too many to count all. In each
// interval, the first are all counted, as many as it has milliseconds. After them, a request is chosen
// with a chance that grows with its cost, and then stands for those that were not. A costly request is
// always chosen.

import type { Millis } from "../../base/time.ts";

/** Each stride lasts for this share of the number that is counted exactly, and then grows. */
const STRIDE_SHARE = 1 / 4;
const STRIDE_FACTOR = 4;
/** A request of this cost is always chosen: a list of 32 KiB, or 256 KiB of data. */
export const COSTLY = 256;
const STRIDE_MAX = 1024;

export class Sampler {
  readonly #intervalMs: Millis;
  /** One of this many small reads is chosen. */
  #stride = 1;
  /** How many more are chosen with this stride. */
  #left = 0;
  #until: Millis = -Infinity;
  /** A fixed seed will do: the choice must only be independent of the order of requests. */
  #bits = 0x2545f491;

  /** A shorter interval makes a burst cheaper, and lets sampling begin with smaller bursts. */
  constructor(intervalMs: Millis = 1000) {
    this.#intervalMs = intervalMs;
  }

  /** 0: leave this request out. Otherwise the `times` to count it with. */
  timesFor(cost: number, now: Millis): number {
    if (now >= this.#until) {
      this.#until = now + this.#intervalMs;
      this.#stride = 1;
      this.#left = this.#intervalMs;
    }
    let times = 1;
    if (cost < this.#stride && cost < COSTLY) {
      times = Math.ceil(this.#stride / cost);
      let bits = this.#bits; // xorshift32
      bits ^= bits << 13;
      bits ^= bits >>> 17;
      this.#bits = bits ^= bits << 5;
      if ((bits >>> 12) * times >= 1 << 20) return 0;
    }
    if (this.#stride < STRIDE_MAX && --this.#left === 0) {
      this.#left = Math.ceil(this.#intervalMs * STRIDE_SHARE);
      this.#stride *= STRIDE_FACTOR;
    }
    return times;
  }
}
