// Settings of the JavaScript engine for a process that serves.

import { spawnSync } from "node:child_process";
import process from "node:process";
import { runInNewContext } from "node:vm";

/**
 * A txn lives until it is on disk. If a collection meets the first burst of writes, V8 concludes
 * that txns live long, and allocates all later ones in its old generation. Pipelined writes then
 * cost a tenth to a fifth more, until the process ends.
 */
const YOUNG_TXNS = "--no-allocation-site-pretenuring";

/**
 * By default, V8 optimizes the code that runs once per turn only after tens of thousands of writes.
 * The V8 of Node 20 lacks this flag.
 */
const EARLY_OPTIMIZING = "--invocation-count-for-turbofan=400";

/** Each txn runs through many short functions. With a larger budget, V8 inlines more of them. */
const MORE_INLINING = "--max-inlined-bytecode-size-cumulative=2500";

/**
 * The tree and the bytes of txns are outside V8's heap, which is therefore small. Its limits are
 * then so tight that pipelined writes cause a full collection every two seconds. This flag sets a
 * higher first limit, in MiB. A light load fills that room with garbage too, so it is only about
 * twice what lives. It has no effect after V8 has started, so Node does not get it.
 */
const FEWER_COLLECTIONS = "--initial-old-space-size=64";

/**
 * Under a light load, V8 would compact the heap every 100 s to give memory back, which is the
 * longest pause that a server has. This has no effect after V8 has started either.
 */
const NO_COMPACTING = "--no-memory-reducer";

/** For {@link releaseMemory}. */
const COLLECTOR = "--expose-gc";

const isOldV8 = parseInt(process.versions.v8) < 12;

/** The flags for Deno, without the sizes of the heap. */
export const FLAGS: readonly string[] = [
  YOUNG_TXNS,
  EARLY_OPTIMIZING,
  MORE_INLINING,
  FEWER_COLLECTIONS,
  NO_COMPACTING,
  COLLECTOR,
];

const optionsOf = (flags: readonly string[]): string[] =>
  flags.length === 0 ? [] : [`--v8-flags=${flags.join(",")}`];

/** Null leaves a size to V8. */
export interface HeapSizes {
  readonly oldMib: number | null;
  /** V8 keeps up to three spaces of this size for young objects. */
  readonly youngMib: number | null;
}

/**
 * The options for another process of this Deno, which takes flags only on its command line. Deno
 * does not start with a flag that its V8 has dropped, so such a flag goes to `lacks` instead.
 */
export function denoEngineOptions(
  { oldMib, youngMib }: HeapSizes,
  lacks: (flag: string) => void = () => {},
): string[] {
  const wanted = [
    ...FLAGS,
    ...youngMib === null ? [] : [`--max-semi-space-size=${youngMib}`],
    ...oldMib === null ? [] : [`--max-old-space-size=${oldMib}`],
  ];
  // If Deno fails without flags too, as under an emulator, the trial says nothing about them.
  if (denoStarts(wanted) || !denoStarts([])) return optionsOf(wanted);
  const taken: string[] = [];
  for (const flag of wanted) {
    if (denoStarts([...taken, flag])) taken.push(flag);
    else lacks(flag);
  }
  return optionsOf(taken);
}

/** Runs an empty program, which takes about 20 ms. */
function denoStarts(flags: readonly string[]): boolean {
  const words = ["run", "--no-config", "--no-code-cache", "--ext=js", ...optionsOf(flags), "-"];
  try {
    return spawnSync(process.execPath, words, { cwd: "/", stdio: "ignore" }).status === 0;
  } catch {
    return false; // this process may not start others
  }
}

/** Sets the flags on Node. For an unknown flag, V8 only prints an error. */
export async function tuneEngine(): Promise<void> {
  if (process.versions.deno !== undefined) return;
  const { setFlagsFromString } = await import("node:v8");
  setFlagsFromString(YOUNG_TXNS);
  if (!isOldV8) setFlagsFromString(EARLY_OPTIMIZING);
  setFlagsFromString(MORE_INLINING);
  setFlagsFromString(COLLECTOR);
}

/**
 * Collects all garbage and shrinks the heap, which takes some tens of milliseconds. Does nothing
 * without the flags above.
 */
export function releaseMemory(): void {
  if (isOldV8) collectQuickly(); // with options, it would collect only young objects
  else collector()?.({ type: "major", execution: "sync", flavor: "last-resort" });
}

/** One full collection. It is several times as fast, but keeps the size of the heap. */
export const collectQuickly = (): void => collector()?.();

/** Only a context that was made after the flag was set has the function. */
const collector = (): ((options?: object) => void) | undefined =>
  Reflect.get(globalThis, "gc") ?? runInNewContext("globalThis.gc");
