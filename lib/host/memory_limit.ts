// Keeps garbage from filling the memory. V8 lets unused buffers pile up outside its heap, and the
// system kills a process that exceeds its limit.

import { totalmem } from "node:os";
import process from "node:process";
import { setInterval } from "node:timers";
import { getHeapStatistics } from "node:v8";
import { GIB, MIB, RUNTIME_BYTES } from "../base/memory.ts";
import { releaseMemory } from "./engine.ts";
import { procText } from "./proc.ts";
import { memoryUse } from "./process.ts";

/** The runtime misses these if a container sees the name of its group, but not the groups above. */
const LIMIT_FILES = ["memory.max", "memory/memory.limit_in_bytes"];
let known: number | undefined;

export const HEAP_MIN_MIB = 32;
/** V8 sizes its heap by the machine or the container, but only up to this. */
const ENGINE_HEAP_MAX = 4 * GIB;
/** V8's figure for its heap includes up to this much for young objects. */
const YOUNG_BYTES = 192 * MIB;

/** The MiB of ZK_SERVER_HEAP; null if it is absent or invalid. */
export function heapMib(text: string = process.env.ZK_SERVER_HEAP ?? ""): number | null {
  return /^\d{1,8}$/.test(text) && Number(text) >= HEAP_MIN_MIB ? Number(text) : null;
}

/** The MiB for V8's heap on a large machine; null leaves the choice to V8. */
export function machineHeapMib(): number | null {
  const isCapped = getHeapStatistics().heap_size_limit >= ENGINE_HEAP_MAX;
  const half = Math.floor(totalmem() / 2 / MIB);
  return isCapped && half * MIB > ENGINE_HEAP_MAX ? half : null;
}

/** The bytes that V8 allows for objects that live long. */
export function engineHeapLimit(): number {
  const all = getHeapStatistics().heap_size_limit;
  return Math.min(heapLimit(), Math.max(all - YOUNG_BYTES, all / 2));
}

/** The bytes that the operator allows for the heap and the buffers. */
export const heapLimit = (): number => (heapMib() ?? Infinity) * MIB;

/** The bytes that the operator, the container or the machine allowed at the first call. */
export const memoryLimit = (): number =>
  known ??= Math.min(
    totalmem(),
    heapLimit() + RUNTIME_BYTES,
    process.constrainedMemory?.() || Infinity,
    ...LIMIT_FILES.map((name) => Number(procText(`../sys/fs/cgroup/${name}`)) || Infinity),
  );

/**
 * Above half of a container, or most of a machine, collects each time a sixteenth of it has been
 * allocated.
 */
export function collectNearLimit(): void {
  const limit = memoryLimit();
  const [near, everyMs] = limit === totalmem() ? [limit * 3 / 4, 250] : [limit / 2, 50];
  let least = Infinity;
  setInterval(() => {
    const { resident, heapUsed, external } = memoryUse();
    least = Math.min(least, heapUsed + external);
    if (resident < near || heapUsed + external - least < limit / 16) return;
    releaseMemory();
    least = Infinity;
  }, everyMs).unref();
}
