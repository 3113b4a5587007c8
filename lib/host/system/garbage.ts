// Keeps garbage from filling the memory of a server. V8 lets it pile up, in its heap and in buffers
// outside, and the system kills a process that exceeds its limit.
//
// A collection that we force stops the server for hundreds of milliseconds, and V8's own ones do
// not. So we force one only near the limit.

import process from "node:process";
import { setInterval, setTimeout } from "node:timers";
import { setTimeout as delay } from "node:timers/promises";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../ports.ts";
import { collectQuickly, releaseMemory } from "./engine.ts";
import { memoryLimit, memorySource } from "./memory_limit.ts";
import { type MemoryUse, memoryUse } from "./process.ts";

/** V8 frees the buffers of a collection on another thread. */
const FREED_WITHIN: Millis = 20;
const SIGNAL_WITHIN: Millis = 10;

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

  constructor(collected: Collected = THIS_PROCESS) {
    this.#process = collected;
  }

  start(): void {
    if (trims()) process.on("SIGUSR2", () => {}); // the signal must never end the process
    setInterval(this.look, memorySource() === "the machine" ? 250 : 50).unref();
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
    if (left > limit / 3 || growth < Math.max(limit / 24, left / 2)) return false;
    const isHeapLoose = use.heapTotal - use.heapUsed > limit / 16;
    this.#process.collect(isHeapLoose);
    this.#least = allocatedOf(this.#process.use());
    return true;
  };
}
