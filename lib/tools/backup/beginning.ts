// Judges the tree with which a history begins (storage.md 15.1). Either the backup was only away, or
// an operator has restored one of its states, or the ensemble has lost writes that the backup has,
// or it has got back what it had lost.

import { isFault } from "../../base/errors.ts";
import { type Epoch, epochOf, maxOf, type Zxid, zxidOf } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import { UNSEEN_EPOCHS } from "../../server/store/epochs.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { find, hasDamagedEnd, type Range, rangesOf, unheard } from "./contents.ts";
import { contradiction, newestWrite } from "./descent.ts";
import { hasBegun, type HistoryFolder } from "./histories.ts";
import { type Loss, type LossFacts, openLosses } from "./losses.ts";
import { rebuildSteps } from "./rebuild.ts";

/** Elections may follow the writing of a restored folder, so less than its whole skip may show. */
const SKIPPED_EPOCHS_MIN = UNSEEN_EPOCHS / 2n;

/** The size of a saved state, and the number of its history. */
export interface Size {
  readonly history: number;
  readonly znodes: number;
}

export type Beginning =
  /** Nothing shows that a saved write is missing. */
  | { readonly kind: "gap" }
  | Restore
  /** The tree has the good states of these open losses. `left` is the last saved state. */
  | { readonly kind: "return"; readonly recovered: readonly Loss[]; readonly left: Size }
  | { readonly kind: "loss"; readonly facts: LossFacts }
  /** The last saved state cannot be rebuilt, and no older one shows a loss. */
  | { readonly kind: "unknown" };

export interface Restore {
  readonly kind: "restore";
  readonly from: Size;
  /** The last saved state, if it is not the restored one. */
  readonly newer: Size | null;
  /** The open losses whose good state was restored. */
  readonly recovered: readonly Loss[];
  /** The others. They stay open. */
  readonly open: readonly Loss[];
}

/** What a verdict needs of the newest saved state that can be rebuilt. */
interface Newest {
  readonly state: LossFacts["good"];
  /** False if an older state stands in for a damaged one. */
  readonly isLast: boolean;
  /** How the tree contradicts it. */
  readonly why: string | null;
  readonly written: Zxid;
  /** The open losses of whose good state the tree has a later write than this state has. */
  readonly nearer: readonly Loss[];
}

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
  const previous = earlier.findLast((history) => hasBegun(disk, history));
  if (previous === undefined) return { kind: "gap" };
  const open = openLosses(disk, earlier);
  const newest = yield* compareNewest(disk, newestFirst, previous, tree, open);
  if (newest === null) return { kind: "unknown" };
  const { state, isLast, why } = newest;

  const skipped = newestFirst.map(({ last }) => epochOf(last.zxid)).reduce(maxOf) +
    SKIPPED_EPOCHS_MIN;
  const upTo = zxidOf(skipped, 0n) - 1n;
  const restored = epoch >= skipped ? yield* restoredState(disk, newestFirst, tree, upTo) : null;
  if (restored !== null) {
    const recovered = yield* recoveredOf(disk, earlier, open, tree, upTo);
    const rest = open.filter((loss) => !recovered.includes(loss));
    const isOlder = restored.history !== state.history || restored.zxid < newest.written;
    return {
      kind: "restore",
      from: restored,
      newer: isOlder ? state : null,
      recovered,
      open: rest,
    };
  }

  // A tree that only grew from a state after the loss may hide that loss, but has not undone it.
  const recovered = yield* recoveredOf(disk, earlier, why === null ? newest.nearer : open, tree);
  if (recovered.length > 0) return { kind: "return", recovered, left: state };
  if (why !== null) return { kind: "loss", facts: { good: state, znodes: tree.nodeCount, why } };
  return { kind: isLast ? "gap" : "unknown" };
}

function* compareNewest(
  disk: ReadingDisk,
  newestFirst: readonly Range[],
  previous: HistoryFolder,
  tree: Tree,
  open: readonly Loss[],
): Steps<Newest | null> {
  for (const { history, first, last } of newestFirst) {
    for (const { zxid, time } of [last, first]) {
      const saved = yield* usableTree(disk, history, zxid);
      if (saved === null) continue;
      return {
        state: { history: history.number, zxid, time, znodes: saved.nodeCount },
        isLast: history.number === previous.number && zxid === newestFirst[0].last.zxid &&
          !hasDamagedEnd(disk, history),
        why: contradiction(saved, tree, zxid),
        written: newestWrite(saved, zxid),
        nearer: open.filter(({ facts }) =>
          facts !== null && newestWrite(tree, facts.good.zxid) > newestWrite(saved, facts.good.zxid)
        ),
      };
    }
  }
  return null;
}

/** The losses whose good state `tree` contains. With `upTo`, it has no other write up to there. */
function* recoveredOf(
  disk: ReadingDisk,
  earlier: readonly HistoryFolder[],
  losses: readonly Loss[],
  tree: Tree,
  upTo?: Zxid,
): Steps<Loss[]> {
  const recovered: Loss[] = [];
  for (const loss of losses) {
    const good = loss.facts?.good;
    const history = earlier.find(({ number }) => number === good?.history);
    if (good === undefined || history === undefined) continue;
    const saved = yield* usableTree(disk, history, good.zxid);
    if (saved === null) continue;
    if (contradiction(saved, tree, upTo ?? good.zxid) === null) recovered.push(loss);
  }
  return recovered;
}

/** The saved state that is all that `tree` has up to `upTo`, from the newest range that has it. */
function* restoredState(
  disk: ReadingDisk,
  newestFirst: readonly Range[],
  tree: Tree,
  upTo: Zxid,
): Steps<(Size & { readonly zxid: Zxid }) | null> {
  const written = newestWrite(tree, upTo);
  for (const range of newestFirst) {
    const zxid = maxOf(written, range.first.zxid);
    if (!("point" in find(disk, [range], { kind: "zxid", zxid }))) continue;
    const saved = yield* usableTree(disk, range.history, zxid);
    if (saved === null || contradiction(saved, tree, upTo) !== null) continue;
    return { history: range.history.number, znodes: saved.nodeCount, zxid };
  }
  return null;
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
