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

/** The bytes that the container or the machine had at the first call. */
export const memoryLimit = (): number =>
  known ??= Math.min(
    totalmem(),
    process.constrainedMemory?.() || Infinity,
    ...LIMIT_FILES.map((name) => Number(procText(`../sys/fs/cgroup/${name}`)) || Infinity),
  );

/** Above half of a container's limit, collects each time a sixteenth of it has been allocated. */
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
