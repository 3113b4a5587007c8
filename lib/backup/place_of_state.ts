// Decides whether a saved state lies within a fall, so that it lacks a part of its
// subtree. That needs a deletion before the state and one after it. A gap can hide either:
//
//                             the later one is logged    the later one may be in a gap
//   the earlier is logged     inside                     beforeGap
//   it may be in a gap        afterGap                   afterGap

import { counterOf, epochOf, maxOf, type Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import { follows } from "../store/log/history.ts";
import { filesOf, SNAPSHOT } from "../store/names.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import { ROOT, type Znode } from "../tree/nodes.ts";
import { CONFIG_PATH, type Tree } from "../tree/tree.ts";
import { type Fall, STALL_MS } from "./falls.ts";
import { endsEarly, isBrokenSeam, isStartOfAll, isStartOfEnsemble, type Stop } from "./gaps.ts";
import { hasSuccessor, type HistoryFolder } from "./histories.ts";
import { isAfter, isBefore, type Nearby, nearbyRuns } from "./nearby_runs.ts";
import { type Cut, isAllLogged, mayResume, PAUSE_MS } from "./runs.ts";
import { sizeOf, treeBefore } from "./sizes.ts";

/** Where the logs give no times, a deletion within so many transactions counts as recent. */
export const RECENT_TXNS = 1000n;

export interface SavedSubtree {
  readonly history: HistoryFolder;
  readonly tree: Tree;
  readonly path: string;
  /** The newest change of each list of children, where that was a deletion. */
  readonly deletions: readonly Zxid[];
}

/** The subtree in the state before a fall, and how many of those znodes a later state lacks. */
export interface Loss {
  readonly size: number;
  readonly lacking: number;
}

export type Place =
  /** `loss` is null if the files do not have the state before the fall. */
  | { readonly kind: "inside"; readonly fall: Fall; readonly loss: Loss | null }
  | { readonly kind: "beforeGap"; readonly fall: Fall }
  | { readonly kind: "afterGap" }
  /** `fall` is the last one before the state, and `next` the first one after it, if that is near. */
  | { readonly kind: "outside"; readonly fall: Fall | null; readonly next: Fall | null };

/** Builds a second tree if the state is inside a fall, or deletions are next to a change of epoch. */
export function* placeOf(disk: ReadingDisk, saved: SavedSubtree): Steps<Place> {
  const { history, path, tree } = saved;
  const zxid = tree.lastZxid;
  const nearby = yield* nearbyRuns(disk, history, path, zxid);
  const { fall, next, stops } = nearby;
  if (fall !== null && fall.last > zxid) {
    const before = yield* treeBefore(disk, history, fall.first);
    const loss = before && { size: sizeOf(before, path), lacking: sizeOf(before, path, tree) };
    // So far the fall may have deleted only ephemerals, which no undo brings back.
    if (loss?.lacking !== 0) return { kind: "inside", fall, loss };
  }
  for (const stop of stops.filter((stop) => isAfter(stop, zxid))) {
    const cut = fallInto(stop, nearby, zxid);
    if (cut && (yield* isGapAfter(disk, stop, zxid))) return { kind: "beforeGap", fall: cut };
  }
  for (const stop of stops.filter((stop) => isBefore(stop, zxid) && !isStartOfEnsemble(stop))) {
    if (yield* mayGoOn(disk, stop, saved, nearby)) return { kind: "afterGap" };
  }
  return { kind: "outside", fall: fall !== null && fall.last <= zxid ? fall : null, next };
}

/** A fall that began before the state, and may go on in a later stop. */
function fallInto(stop: Cut, { time, next }: Nearby, zxid: Zxid): Fall | undefined {
  const open = stop.open.filter(({ first }) => first <= zxid);
  const sweeping = open.find((fall) => !fall.isRoutine && stop.from - fall.until <= PAUSE_MS);
  // Consumers and pauses are common. They count only if the logs show no accident before the stop.
  if (sweeping !== undefined || (next !== null && !isBefore(stop, next.first))) return sweeping;
  return open.find((fall) => !fall.isRoutine || stop.from - time <= PAUSE_MS);
}

/** Whether an earlier stop may have deletions that go on after the state. */
function* mayGoOn(
  disk: ReadingDisk,
  stop: Stop,
  saved: SavedSubtree,
  { next, stops }: Nearby,
): Steps<boolean> {
  const { tree: { lastZxid: zxid } } = saved;
  if (isStartOfAll(stop)) {
    // No older state could help, so only the clearest signs count.
    if (next === null || isAllLogged(next) || next.from - stop.until > PAUSE_MS) return false;
    const old = lastOldWrite(saved.tree, next.from, PAUSE_MS);
    return shownDeletions(stop, saved, old).some((each) => isNearEnd(stop, each));
  }
  for (const later of stops.filter((each) => isAfter(each, zxid))) {
    if (next !== null && !isBefore(later, next.first)) break;
    if (!(yield* mayHaveDeleted(disk, stop, saved, later.from, STALL_MS))) break;
    if (yield* isGapAfter(disk, later, zxid)) return true;
  }
  if (next === null) return false;
  const pauseMs = mayResume(next, stop) ? STALL_MS : PAUSE_MS;
  return yield* mayHaveDeleted(disk, stop, saved, next.from, pauseMs);
}

/** Whether the stats allow a deletion in `stop`, at most `pauseMs` before `time`. */
function* mayHaveDeleted(
  disk: ReadingDisk,
  stop: Stop,
  saved: SavedSubtree,
  time: Millis,
  pauseMs: Millis,
): Steps<boolean> {
  if (time - stop.until > pauseMs) return false;
  const { tree, path } = saved;
  const old = maxOf(stop.last?.zxid ?? 0n, lastOldWrite(tree, time, pauseMs));
  if (shownDeletions(stop, saved, old).length > 0) return true;
  // A later change of a list overwrites the zxid of its deletion.
  const top = tree.get(path);
  let isOverwritten = false;
  tree.forEachFromLeaves((node) => {
    isOverwritten ||= hasLostChild(tree, node) && tree.pzxidOf(node) > old &&
      isAfter(stop, tree.czxidOf(node)) && isWithin(tree, node, top);
  });
  return isOverwritten && (yield* isGap(disk, stop));
}

const shownDeletions = (stop: Stop, { deletions }: SavedSubtree, old: Zxid): Zxid[] =>
  deletions.filter((zxid) => old < zxid && isAfter(stop, zxid));

/** The last write that is over `ageMs` before `time`, or before the newest write of the tree. */
function lastOldWrite(tree: Tree, time: Millis, ageMs: Millis): Zxid {
  const config = tree.get(CONFIG_PATH); // each member writes it with its own time
  const lastBefore = (limit: Millis): { zxid: Zxid; time: Millis } => {
    let last = { zxid: 0n, time: 0 };
    tree.forEachFromLeaves((node) => {
      const write = { zxid: tree.mzxidOf(node), time: tree.mtimeOf(node) };
      if (node !== config && write.time < limit && write.zxid > last.zxid) last = write;
    });
    return last;
  };
  return lastBefore(Math.max(time, lastBefore(Infinity).time) - ageMs).zxid;
}

/** The counter of the root does not include /zookeeper. */
const hasLostChild = (tree: Tree, node: Znode): boolean =>
  tree.createdChildren(node) + (node === ROOT ? 1 : 0) > tree.childCount(node);

function isWithin(tree: Tree, node: Znode, top: Znode | undefined): boolean {
  while (node !== top && node !== ROOT) node = tree.parentOf(node);
  return node === top;
}

/** The zxids do not tell how long an older epoch went on. */
const isNearEnd = ({ next }: Stop, zxid: Zxid): boolean =>
  next !== null &&
  (epochOf(zxid) === epochOf(next.zxid) ? next.zxid - zxid : counterOf(next.zxid)) < RECENT_TXNS;

/** The end of the newest logs is no gap, unless a file shows later transactions. */
function* isGap(disk: ReadingDisk, stop: Stop): Steps<boolean> {
  const { kind, history, last, next } = stop;
  if (kind === "seam" && last && next) return yield* isBrokenSeam(disk, history, last, next);
  if (kind !== "end" || last === null) return true;
  return hasSuccessor(disk, history) || (yield* endsEarly(disk, stop));
}

/** The same for the part of a stop that follows a state. */
function* isGapAfter(disk: ReadingDisk, stop: Stop, zxid: Zxid): Steps<boolean> {
  const { history, next } = stop;
  if (!isBefore(stop, zxid)) return yield* isGap(disk, stop);
  if (next === null ? hasSuccessor(disk, history) : !follows(zxid, next.zxid)) return true;
  const hasLater = filesOf(disk, history.files, SNAPSHOT)
    .some((file) => file.zxid > zxid && isAfter(stop, file.zxid));
  return hasLater && (yield* isGap(disk, stop));
}
