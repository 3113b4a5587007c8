// How much memory this process may use, what has set that limit, and how much of it V8 gets.

import { totalmem } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { GIB, memoryFor, MIB } from "../../base/memory.ts";
import type { HeapSizes } from "./engine.ts";
import { memoryGroups } from "./memory_groups.ts";

export type MemorySource = "the machine" | "the container" | "ZK_SERVER_HEAP";
let known: readonly [MemorySource, number] | undefined;
let isHeapIgnored = false;

export const HEAP_MIN_MIB = 32;
/** V8 sizes its heap by the machine or the container, but only up to this. */
const ENGINE_HEAP_MAX = 4 * GIB;
/** V8's figure for its heap includes up to this much for young objects. */
const YOUNG_BYTES = 192 * MIB;

/** On a large machine, V8 would double this after minutes of any load, which costs 32 MiB. */
const YOUNG_MAX_MIB = 16;

const MIB_OF_UNIT: Readonly<Record<string, number>> = { "": 1, k: 1 / 1024, m: 1, g: 1024 };

/** The MiB of ZK_SERVER_HEAP, which may have a unit of `-Xmx`; null if it is absent or invalid. */
export function heapMib(text: string = process.env.ZK_SERVER_HEAP ?? ""): number | null {
  const [, digits, unit = ""] = /^(\d{1,8})([kmg]?)$/.exec(text.trim().toLowerCase()) ?? [];
  const mib = Math.floor(Number(digits) * MIB_OF_UNIT[unit]);
  return mib >= HEAP_MIN_MIB ? mib : null;
}

/** From now on, ZK_SERVER_HEAP sets no limit. */
export function ignoreHeapVariable(): void {
  isHeapIgnored = true;
  known = undefined;
}

/**
 * The sizes with which to start V8 in a process like this one. `budgetMib` is that of ZK_SERVER_HEAP,
 * if it counts.
 */
export const heapSizes = (budgetMib: number | null = null): HeapSizes =>
  heapSizesFor(
    Math.min(totalmem(), groupLimit()),
    getHeapStatistics().heap_size_limit,
    budgetMib,
  );

/** `memory`: the bytes that the system allows. `ownChoice`: those of V8's heap without flags. */
export function heapSizesFor(
  memory: number,
  ownChoice: number,
  budgetMib: number | null,
): HeapSizes {
  const mib = (bytes: number): number => Math.max(1, Math.floor(bytes / MIB));
  // The runtime misses the limit of a parent group, and on some systems that of its own group.
  const isMissed = ownChoice > memory;
  const isCapped = ownChoice >= ENGINE_HEAP_MAX && memory / 2 > ENGINE_HEAP_MAX;
  const hasMostYoung = isMissed || ownChoice >= ENGINE_HEAP_MAX;
  const youngMib = hasMostYoung ? Math.min(mib(memory / 64), YOUNG_MAX_MIB) : null;
  // V8 ends the process at the limit for old objects, so that must lie above the budget.
  if (budgetMib !== null) {
    return { oldMib: mib(Math.min(memoryFor(budgetMib * MIB), memory)), youngMib };
  }
  return { oldMib: isMissed ? mib(memory) : isCapped ? mib(memory / 2) : null, youngMib };
}

/** The bytes that V8 allows for objects that live long. */
export function engineHeapLimit(): number {
  const all = getHeapStatistics().heap_size_limit;
  return all > memoryLimit() ? memoryLimit() : Math.max(all - YOUNG_BYTES, all / 2);
}

/** The budget that the operator has set. */
export const heapLimit = (): number => isHeapIgnored ? Infinity : (heapMib() ?? Infinity) * MIB;

/** The bytes that the operator, the container or the machine allowed at the first call. */
export const memoryLimit = (): number => (known ??= lowestLimit())[1];
export const memorySource = (): MemorySource => (known ??= lowestLimit())[0];

/** Node also counts `memory.high` of its own group, above which Linux slows a process down. */
const groupLimit = (): number =>
  Math.min(process.constrainedMemory?.() || Infinity, ...memoryGroups().map(({ limit }) => limit));

function lowestLimit(): readonly [MemorySource, number] {
  const limits: [MemorySource, number][] = [
    ["the machine", totalmem()],
    ["the container", groupLimit()],
    ["ZK_SERVER_HEAP", memoryFor(heapLimit())],
  ];
  return limits.reduce((lowest, limit) => limit[1] < lowest[1] ? limit : lowest);
}
