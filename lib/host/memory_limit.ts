// Keeps garbage from filling a container. V8 lets unused buffers pile up outside its heap, and the
// system kills a process that exceeds its limit.

import { totalmem } from "node:os";
import process from "node:process";
import { setInterval } from "node:timers";
import { releaseMemory } from "./engine.ts";
import { procText } from "./proc.ts";
import { memoryUse } from "./process.ts";

const EVERY_MS = 50;

/** The runtime misses these if a container sees the name of its group, but not the groups above. */
const LIMIT_FILES = ["memory.max", "memory/memory.limit_in_bytes"];
let known: number | undefined;

const MIB = 2 ** 20;
export const HEAP_MIN_MIB = 32;
/** About what the runtime needs beside the heap and the buffers. */
const RUNTIME_BYTES = 128 * MIB;

/** The MiB of ZK_SERVER_HEAP; null if it is absent or invalid. */
export function heapMib(text: string = process.env.ZK_SERVER_HEAP ?? ""): number | null {
  return /^\d{1,8}$/.test(text) && Number(text) >= HEAP_MIN_MIB ? Number(text) : null;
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

/** Above half of a limit, collects each time a sixteenth of it has been allocated. */
export function collectNearLimit(): void {
  const limit = memoryLimit();
  if (limit === totalmem()) return;
  let least = Infinity;
  setInterval(() => {
    const { resident, heapUsed, external } = memoryUse();
    least = Math.min(least, heapUsed + external);
    if (resident < limit / 2 || heapUsed + external - least < limit / 16) return;
    releaseMemory();
    least = Infinity;
  }, EVERY_MS).unref();
}
