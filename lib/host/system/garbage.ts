// Keeps garbage from filling the memory of a server. V8 lets it pile up, in its heap and in buffers
// outside, and the system kills a process that exceeds its limit.
//
// A collection that we force stops the server for hundreds of milliseconds, and V8's own ones do
// not. So we force one only near the limit.

import process from "node:process";
import { setTimeout } from "node:timers";
import { setTimeout as delay } from "node:timers/promises";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import { loopWork } from "../loop_work.ts";
import { collectQuickly, releaseMemory } from "./engine.ts";
import { memoryLimit } from "./memory_limit.ts";
import { type MemoryUse, memoryUse } from "./process.ts";

/** V8 frees the buffers of a collection on another thread. */
const FREED_WITHIN: Millis = 20;
const SIGNAL_WITHIN: Millis = 10;
/** Looks are at least so far apart, and further while this rate cannot use up the spare memory. */
const LOOKS_APART: Millis = 50;
const BYTES_PER_MS = 2 << 20;

/** With this variable, Deno gives freed buffers back to the system at each SIGUSR2. */
const trims = (): boolean =>
  process.platform === "linux" && "deno" in process.versions &&
  process.env.DENO_USR2_MEMORY_TRIM !== undefined;

const allocatedOf = ({ heapTotal, external }: MemoryUse): number => heapTotal + external;

/** What the watch asks of its process. */
export interface Collected {
  use(): MemoryUse;
  /** `shrinks`: the heap also gives its free pages back, which takes longer. */
  collect(shrinks: boolean): void;
}

const THIS_PROCESS: Collected = {
  use: memoryUse,
  collect(shrinks) {
    if (shrinks) releaseMemory();
    else collectQuickly();
    if (trims()) setTimeout(() => process.kill(process.pid, "SIGUSR2"), FREED_WITHIN).unref();
  },
};

export class GarbageWatch {
  readonly #process: Collected;
  /** The least that was allocated since the last collection. */
  #least = Infinity;
  /** What the process may take before a look has anything to do. */
  #spare = 0;
  #due: Millis = 0;

  constructor(collected: Collected = THIS_PROCESS) {
    this.#process = collected;
  }

  start(): void {
    if (trims()) process.on("SIGUSR2", () => {}); // the signal must never end the process
    loopWork.afterWork = (now) => this.worked(now);
  }

  /** Only work makes garbage, so the watch needs no timer. */
  worked(now: Millis): void {
    if (now < this.#due) return;
    this.look();
    this.#due = now + Math.max(LOOKS_APART, this.#spare / BYTES_PER_MS);
  }

  /**
   * Runs long work, with a pause after each collection. Deno gives freed buffers back only while
   * its event loop runs. V8's heap cannot use them, so without a pause the two peaks would add up.
   */
  async run(steps: Steps<void>): Promise<void> {
    while (steps.next().done !== true) {
      if (!this.look()) continue;
      await delay(FREED_WITHIN);
      await delay(SIGNAL_WITHIN); // one longer timer could end in the turn that sends the signal
    }
  }

  /**
   * Collects the more often, the less memory is left, and returns whether it did. Long work without
   * a pause calls this too.
   */
  readonly look = (): boolean => {
    const [limit, use] = [memoryLimit(), this.#process.use()];
    this.#least = Math.min(this.#least, allocatedOf(use));
    const growth = allocatedOf(use) - this.#least;
    const left = limit - use.resident;
    this.#spare = left - limit / 3;
    if (this.#spare > 0 || growth < Math.max(limit / 24, left / 2)) return false;
    const isHeapLoose = use.heapTotal - use.heapUsed > limit / 16;
    this.#process.collect(isHeapLoose);
    this.#least = allocatedOf(this.#process.use());
    return true;
  };
}
