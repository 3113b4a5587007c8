// Decides whether ZK_SERVER_HEAP counts for `zkpeer serve`, and logs the memory that results.

import { MIB } from "../../base/memory.ts";
import type { Trace } from "../../base/trace.ts";
import {
  HEAP_MIN_MIB,
  heapMib,
  ignoreHeapVariable,
  memoryLimit,
  memorySource,
} from "../../host/system/memory_limit.ts";
import { limitsFor } from "../../server/requests/limits.ts";
import type { ServeOptions } from "./options.ts";

export function settleMemory(
  { config, hasXmx }: ServeOptions,
  heap: string | undefined,
  note: Trace["note"],
): void {
  if (heap && hasXmx) {
    ignoreHeapVariable();
    note("info", "serve", "ZK_SERVER_HEAP is ignored, because -Xmx overrides it in Java");
  } else if (heap && heapMib(heap) === null) {
    note("warn", "serve", "ZK_SERVER_HEAP is ignored, because it is not a valid size", {
      value: heap,
      hint: `write MiB from ${HEAP_MIN_MIB}, such as 2048, or a size such as 2g`,
    });
  }
  const { budgetBytes } = limitsFor(config, memoryLimit());
  note("info", "serve", `the memory is limited by ${memorySource()}`, {
    memoryMiB: Math.floor(memoryLimit() / MIB),
    budgetMiB: Math.floor(budgetBytes / MIB),
  });
}
