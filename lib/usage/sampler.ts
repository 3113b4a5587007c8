// Chooses the requests that an account counts when there are too many to count all. The first
// thousand of each second are all counted. After them, a request is chosen with a chance that grows
// with its cost, and then stands for those that were not. A costly request is always chosen.

import type { Millis } from "../ports.ts";

/** After this many chosen requests in one second, the stride grows by the factor. */
const CHOSEN_PER_STRIDE = 1000;
const STRIDE_FACTOR = 4;
/** A request of this cost is always chosen: a list of 32 KiB, or 256 KiB of data. */
export const STRIDE_MAX = 256;

export class Sampler {
  /** One of this many small reads is chosen. */
  #stride = 1;
  #chosen = 0;
  #until: Millis = -Infinity;
  /** A fixed seed will do: the choice must only be independent of the order of requests. */
  #bits = 0x2545f491;

  /** 0: leave this request out. Otherwise the `times` to count it with. */
  timesFor(cost: number, now: Millis): number {
    if (now >= this.#until) {
      this.#until = now + 1000;
      this.#stride = 1;
      this.#chosen = 0;
    }
    let times = 1;
    if (cost < this.#stride) {
      times = Math.ceil(this.#stride / cost);
      let bits = this.#bits; // xorshift32
      bits ^= bits << 13;
      bits ^= bits >>> 17;
      this.#bits = bits ^= bits << 5;
      if ((bits >>> 12) * times >= 1 << 20) return 0;
    }
    if (++this.#chosen % CHOSEN_PER_STRIDE === 0 && this.#stride < STRIDE_MAX) {
      this.#stride *= STRIDE_FACTOR;
    }
    return times;
  }
}
