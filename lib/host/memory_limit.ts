// How much memory this process may use, and what has set that limit.

import { totalmem } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { GIB, memoryFor, MIB } from "../base/memory.ts";
import { procText } from "./proc.ts";

/** The runtime misses these if a container sees the name of its group, but not the groups above. */
const LIMIT_FILES = ["memory.max", "memory/memory.limit_in_bytes"];

export type MemorySource = "the machine" | "the container" | "ZK_SERVER_HEAP";
let known: readonly [MemorySource, number] | undefined;
let isHeapIgnored = false;

export const HEAP_MIN_MIB = 32;
/** V8 sizes its heap by the machine or the container, but only up to this. */
const ENGINE_HEAP_MAX = 4 * GIB;
/** V8's figure for its heap includes up to this much for young objects. */
const YOUNG_BYTES = 192 * MIB;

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

/** The MiB for V8's heap on a large machine; null leaves the choice to V8. */
export function machineHeapMib(): number | null {
  const isCapped = getHeapStatistics().heap_size_limit >= ENGINE_HEAP_MAX;
  const half = Math.floor(totalmem() / 2 / MIB);
  return isCapped && half * MIB > ENGINE_HEAP_MAX ? half : null;
}

/** The bytes that V8 allows for objects that live long. */
export function engineHeapLimit(): number {
  const all = getHeapStatistics().heap_size_limit;
  return Math.max(all - YOUNG_BYTES, all / 2);
}

/** The budget that the operator has set. */
export const heapLimit = (): number => isHeapIgnored ? Infinity : (heapMib() ?? Infinity) * MIB;

/** The bytes that the operator, the container or the machine allowed at the first call. */
export const memoryLimit = (): number => (known ??= lowestLimit())[1];
export const memorySource = (): MemorySource => (known ??= lowestLimit())[0];

function lowestLimit(): readonly [MemorySource, number] {
  const container = Math.min(
    process.constrainedMemory?.() || Infinity,
    ...LIMIT_FILES.map((name) => Number(procText(`../sys/fs/cgroup/${name}`)) || Infinity),
  );
  const limits: [MemorySource, number][] = [
    ["the machine", totalmem()],
    ["the container", container],
    ["ZK_SERVER_HEAP", memoryFor(heapLimit())],
  ];
  return limits.reduce((lowest, limit) => limit[1] < lowest[1] ? limit : lowest);
}
