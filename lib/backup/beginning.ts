// Judges the tree with which a history begins (storage.md 15.1). Either the backup was only away, or
// an operator has restored one of its states, or the ensemble has lost writes that the backup has.

import { isFault } from "../base/errors.ts";
import { type Epoch, epochOf, maxOf, type Zxid, zxidOf } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import type { Tree } from "../tree/tree.ts";
import { find, type Range, rangesOf, unheard } from "./contents.ts";
import { contradiction, newestWrite } from "./descent.ts";
import { UNSEEN_EPOCHS } from "./epoch.ts";
import type { HistoryFolder } from "./histories.ts";
import type { LossFacts } from "./losses.ts";
import { rebuildSteps } from "./rebuild.ts";

/** Elections may follow the writing of a restored folder, so less than its whole skip may show. */
const SKIPPED_EPOCHS_MIN = UNSEEN_EPOCHS / 2n;

export type Beginning =
  /** Nothing shows that a saved write is missing. */
  | { readonly kind: "gap" }
  /** `from` is the number of the history that has the restored state. */
  | { readonly kind: "restore"; readonly from: number }
  | { readonly kind: "loss"; readonly facts: LossFacts }
  /** The earlier histories have states, but none of them can be rebuilt. */
  | { readonly kind: "unknown" };

/**
 * `tree` may get transactions between the steps. `epoch` is that of its leader. At most one saved
 * tree is in memory beside it. Fault DISK.
 */
export function* beginningSteps(
  disk: ReadingDisk,
  earlier: readonly HistoryFolder[],
  tree: Tree,
  epoch: Epoch,
): Steps<Beginning> {
  const newestFirst: Range[] = [];
  for (const history of earlier) {
    newestFirst.unshift(...usableRanges(disk, history).toReversed());
    yield;
  }
  if (newestFirst.length === 0) return { kind: "gap" };
  const skipped = newestFirst.map(({ last }) => epochOf(last.zxid)).reduce(maxOf) +
    SKIPPED_EPOCHS_MIN;
  if (epoch >= skipped) {
    const upTo = zxidOf(skipped, 0n) - 1n;
    const written = newestWrite(tree, upTo);
    for (const range of newestFirst) {
      if (yield* isRestoredFrom(disk, range, tree, written, upTo)) {
        return { kind: "restore", from: range.history.number };
      }
    }
  }
  for (const { history, first, last } of newestFirst) {
    for (const { zxid, time } of [last, first]) {
      const saved = yield* usableTree(disk, history, zxid);
      if (saved === null) continue;
      const why = contradiction(saved, tree, zxid);
      if (why === null) return { kind: "gap" };
      const good = { history: history.number, zxid, time, znodes: saved.nodeCount };
      return { kind: "loss", facts: { good, znodes: tree.nodeCount, why } };
    }
  }
  return { kind: "unknown" };
}

/** Whether all that `tree` has up to `upTo` is a state of the range. `written` is the newest of it. */
function* isRestoredFrom(
  disk: ReadingDisk,
  range: Range,
  tree: Tree,
  written: Zxid,
  upTo: Zxid,
): Steps<boolean> {
  const zxid = maxOf(written, range.first.zxid);
  if (!("point" in find(disk, [range], { kind: "zxid", zxid }))) return false;
  const saved = yield* usableTree(disk, range.history, zxid);
  return saved !== null && contradiction(saved, tree, upTo) === null;
}

function usableRanges(disk: ReadingDisk, history: HistoryFolder): Range[] {
  try {
    return rangesOf(disk, [history], unheard);
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return [];
  }
}

function* usableTree(disk: ReadingDisk, history: HistoryFolder, zxid: Zxid): Steps<Tree | null> {
  try {
    return yield* rebuildSteps(disk, history, zxid, unheard);
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return null;
  }
}
