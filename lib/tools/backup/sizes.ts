// Measures a subtree in saved states. Its size is the number of znodes that an undo brings back, so
// ephemerals and /zookeeper do not count.

import { isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { unheard } from "./contents.ts";
import { txnsWithStops } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { stateSteps } from "./state.ts";

/** The sizes before and after some transactions. A state that the files lack has none. */
export type Sizes = ReadonlyMap<Zxid, { readonly before: number; readonly after: number }>;

/** Over a longer distance, it is faster to load a later snapshot than to apply the logs. */
const REPLAYED_MAX = 200_000n;
const STEP_TXNS = 1000;

export function sizeOf(tree: Tree, top: string): number {
  const stack = [top];
  let size = 0;
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    const node = tree.get(path);
    if (node === undefined || path === "/zookeeper" || tree.kindOf(node) === "ephemeral") continue;
    size += 1;
    const prefix = path === "/" ? "/" : `${path}/`;
    tree.forEachChild(node, (name) => stack.push(prefix + name));
  }
  return size;
}

/** The tree that `--before` gives, or null if the files do not have it. Fault DISK. */
export function* treeBefore(
  disk: ReadingDisk,
  history: HistoryFolder,
  zxid: Zxid,
): Steps<Tree | null> {
  try {
    const source = { kind: "folder", histories: [history] } as const;
    const found = yield* stateSteps(disk, source, { kind: "before", zxid }, unheard);
    return "tree" in found ? found.tree : null;
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return null;
  }
}

/** Holds one tree at a time. Fault DISK. */
export function* sizesAround(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxids: readonly Zxid[],
): Steps<Sizes> {
  const sizes = new Map<Zxid, { before: number; after: number }>();
  const due = [...new Set(zxids)].sort((a, b) => Number(a - b));
  while (due.length > 0) {
    const [first] = due;
    const tree = yield* treeBefore(disk, history, first);
    let [count, hasStopped] = [0, false];
    const txns = txnsWithStops(disk, history, () => hasStopped = count > 0, first);
    if (tree !== null) {
      for (const txn of txns) {
        const { zxid } = txn.header;
        if (zxid < first) continue;
        if (hasStopped || due.length === 0 || due[0] - zxid > REPLAYED_MAX) break;
        const before = zxid === due[0] ? sizeOf(tree, path) : null;
        tree.apply(txn, false);
        if (before !== null) {
          sizes.set(zxid, { before, after: sizeOf(tree, path) });
          due.shift();
        }
        if (count++ % STEP_TXNS === 0) yield;
      }
    }
    if (due[0] === first) due.shift();
  }
  return sizes;
}
