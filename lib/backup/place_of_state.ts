// Decides whether a saved state lies within a run of deletions, so that it lacks a part of its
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
import { endsEarly, isBrokenSeam, isStartOfEnsemble, type Stop } from "./gaps.ts";
import { hasSuccessor, type HistoryFolder, numberInName } from "./histories.ts";
import { isAfter, isBefore, type Nearby, nearbyRuns } from "./nearby_runs.ts";
import { PAUSE_MS, type Run } from "./runs.ts";

/** Where the logs give no times, a deletion within so many transactions counts as recent. */
export const RECENT_TXNS = 1000n;

export interface SavedSubtree {
  readonly history: HistoryFolder;
  readonly tree: Tree;
  readonly path: string;
  /** The newest change of each list of children, where that was a deletion. */
  readonly deletions: readonly Zxid[];
}

export type Place =
  | { readonly kind: "inside" | "beforeGap"; readonly run: Run }
  | { readonly kind: "afterGap" }
  /** `run` is the last one shortly before the state. */
  | { readonly kind: "outside"; readonly run: Run | null };

/** Builds a second tree if deletions are next to a change of epoch. */
export function* placeOf(disk: ReadingDisk, saved: SavedSubtree): Steps<Place> {
  const { history, path, tree: { lastZxid: zxid } } = saved;
  const nearby = yield* nearbyRuns(disk, history, path, zxid);
  const { run, next, stops } = nearby;
  if (run !== null && run.last > zxid) return { kind: "inside", run };
  for (const stop of stops.filter((stop) => isAfter(stop, zxid))) {
    const open = stop.open.filter(({ first }) => first <= zxid);
    // A consumer is at work at every gap. It counts only if the gap may have the accident.
    const countsRoutine = stop.from - nearby.time <= PAUSE_MS &&
      (next === null || isBefore(stop, next.first));
    const cut = open.find((run) => !run.isRoutine) ?? (countsRoutine ? open[0] : undefined);
    if (cut && (yield* isGapAfter(disk, stop, zxid))) return { kind: "beforeGap", run: cut };
  }
  for (const stop of stops.filter((stop) => isBefore(stop, zxid) && !isStartOfEnsemble(stop))) {
    const time = yield* nextDeletionTime(disk, stop, nearby, zxid);
    if (time !== null && (yield* mayHaveDeleted(disk, stop, saved, time))) {
      return { kind: "afterGap" };
    }
  }
  return { kind: "outside", run };
}

/** The earliest time of a deletion after the state that could continue a run from `stop`. */
function* nextDeletionTime(
  disk: ReadingDisk,
  stop: Stop,
  { next, stops }: Nearby,
  zxid: Zxid,
): Steps<Millis | null> {
  const latest = stop.until + PAUSE_MS;
  const isLogged = next !== null && next.from <= latest && !(next.isNew && isStartOfAll(stop));
  // Without an older state, a doubt that has no logged deletion helps nobody.
  for (const later of isStartOfAll(stop) ? [] : stops.filter((each) => isAfter(each, zxid))) {
    if (later.from > (isLogged ? next.from : latest)) break;
    if (yield* isGapAfter(disk, later, zxid)) return later.from;
  }
  return isLogged ? next.from : null;
}

/** Whether the stats allow a deletion in `stop`, at most a pause before `time`. */
function* mayHaveDeleted(
  disk: ReadingDisk,
  stop: Stop,
  { tree, path, deletions }: SavedSubtree,
  time: Millis,
): Steps<boolean> {
  const end = stop.next?.zxid ?? tree.lastZxid + 1n;
  const old = maxOf(stop.last?.zxid ?? 0n, lastOldWrite(tree, time));
  const hidden = deletions.filter((zxid) => old < zxid && zxid < end);
  if (isStartOfAll(stop)) return hidden.some((zxid) => distance(zxid, end) < RECENT_TXNS);
  if (hidden.length > 0) return true;
  // A later change of a list overwrites the zxid of its deletion.
  let isOverwritten = false;
  const top = tree.get(path);
  tree.forEachFromLeaves((node) => {
    isOverwritten ||= hasLostChild(tree, node) && tree.pzxidOf(node) > old &&
      tree.czxidOf(node) < end && isWithin(tree, node, top);
  });
  return isOverwritten && (yield* isGap(disk, stop));
}

/** The last write that is over a pause before `time`, or before the newest write of the tree. */
function lastOldWrite(tree: Tree, time: Millis): Zxid {
  const config = tree.get(CONFIG_PATH); // each member writes it with its own time
  const lastBefore = (limit: Millis): { zxid: Zxid; time: Millis } => {
    let last = { zxid: 0n, time: 0 };
    tree.forEachFromLeaves((node) => {
      const write = { zxid: tree.mzxidOf(node), time: tree.mtimeOf(node) };
      if (node !== config && write.time < limit && write.zxid > last.zxid) last = write;
    });
    return last;
  };
  return lastBefore(Math.max(time, lastBefore(Infinity).time) - PAUSE_MS).zxid;
}

/** The counter of the root does not include /zookeeper. */
const hasLostChild = (tree: Tree, node: Znode): boolean =>
  tree.createdChildren(node) + (node === ROOT ? 1 : 0) > tree.childCount(node);

function isWithin(tree: Tree, node: Znode, top: Znode | undefined): boolean {
  while (node !== top && node !== ROOT) node = tree.parentOf(node);
  return node === top;
}

/** The zxids do not tell how long an older epoch went on. */
const distance = (zxid: Zxid, later: Zxid): bigint =>
  epochOf(zxid) === epochOf(later) ? later - zxid : counterOf(later);

/** No state is older than this stop. */
const isStartOfAll = ({ last, history }: Stop): boolean =>
  last === null && numberInName(history) <= 1;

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
