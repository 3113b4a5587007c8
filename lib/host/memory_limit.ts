// Keeps garbage from filling a container. V8 lets unused buffers pile up outside its heap, and the
// system kills a process that exceeds its limit.

import { totalmem } from "node:os";
import process from "node:process";
import { setInterval } from "node:timers";
import { releaseMemory } from "./engine.ts";
import { memoryUse } from "./process.ts";

const EVERY_MS = 50;

/** The bytes that the container or the machine has. Older Deno cannot name a container's limit. */
export const memoryLimit = (): number =>
  Math.min(totalmem(), process.constrainedMemory?.() || Infinity);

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
