// Keeps garbage from filling the memory of a server. V8 lets it pile up, in its heap and in buffers
// outside, and the system kills a process that exceeds its limit.

import process from "node:process";
import { setInterval, setTimeout } from "node:timers";
import { setTimeout as delay } from "node:timers/promises";
import { MIB } from "../../base/memory.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../ports.ts";
import { collectQuickly, releaseMemory } from "./engine.ts";
import { memoryLimit, memorySource } from "./memory_limit.ts";
import { type MemoryUse, memoryUse } from "./process.ts";

const QUIET_EVERY: Millis = 10_000;
/** A process is quiet below this share of one processor. */
const QUIET_LOAD = 0.2;
/**
 * A collection that shrinks the heap also drops compiled code, and the next burst of load is a
 * fifth slower. So a server that was busy must be quiet for this many looks first.
 */
const QUIET_LOOKS = 6;
const QUIET_GARBAGE_BYTES = 12 * MIB;
/** V8 collects a larger heap by itself, and without a long pause. */
const QUIET_HEAP_MAX = 160 * MIB;
/** Our collection stops the server for about 7 ms for each MiB that lives. */
const QUIET_LIVE_MAX = 32 * MIB;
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
  /** The processor time so far. */
  busyMs(): Millis;
  /** `shrinks`: the heap also gives its free pages back, which takes longer. */
  collect(shrinks: boolean): void;
}

const THIS_PROCESS: Collected = {
  use: memoryUse,
  busyMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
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
  /** The least that was resident since the last quiet collection. A start leaves garbage too. */
  #leastResident = 0;
  /** The smallest heap since the last collection, as an estimate of what lives. */
  #leastHeap = 0;
  #busyMs: Millis = 0;
  #looksSinceLoad = Infinity;

  constructor(collected: Collected = THIS_PROCESS) {
    this.#process = collected;
  }

  start(): void {
    if (trims()) process.on("SIGUSR2", () => {}); // the signal must never end the process
    setInterval(this.look, memorySource() === "the machine" ? 250 : 50).unref();
    setInterval(() => this.lookWhenQuiet(), QUIET_EVERY).unref();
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
    this.#leastResident = Math.min(this.#leastResident, use.resident);
    this.#leastHeap = Math.min(this.#leastHeap, use.heapUsed);
    const growth = allocatedOf(use) - this.#least;
    const left = limit - use.resident;
    if (left > limit / 3 || growth < Math.max(limit / 24, left / 2)) return false;
    const isHeapLoose = use.heapTotal - use.heapUsed > limit / 16;
    this.#collect(isHeapLoose);
    return true;
  };

  /** Our flags let V8 keep much garbage, which helps only under load. */
  lookWhenQuiet(): void {
    const [before, use] = [this.#busyMs, this.#process.use()];
    this.#busyMs = this.#process.busyMs();
    const isBusy = this.#busyMs - before > QUIET_LOAD * QUIET_EVERY;
    this.#looksSinceLoad = isBusy ? 0 : this.#looksSinceLoad + 1;
    if (this.#looksSinceLoad < QUIET_LOOKS) return;
    if (use.heapUsed > QUIET_HEAP_MAX || this.#leastHeap > QUIET_LIVE_MAX) return;
    if (use.resident - this.#leastResident < QUIET_GARBAGE_BYTES) return;
    this.#collect(true);
    this.#leastResident = Infinity;
  }

  #collect(shrinks: boolean): void {
    this.#process.collect(shrinks);
    const use = this.#process.use();
    this.#least = allocatedOf(use);
    this.#leastHeap = use.heapUsed;
  }
}
