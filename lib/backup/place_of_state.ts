// Finds the deletions around one saved state. A log does not say which of them were the accident,
// so the state may be too late for those before it, and too early for some of those after it.

import { maxOf, type Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import { ROOT, type Znode } from "../tree/nodes.ts";
import { CONFIG_PATH, type Tree } from "../tree/tree.ts";
import { DOUBTED_MS, type Fall, type Run } from "./falls.ts";
import { isBrokenSeam, isStartOfAll, isStartOfEnsemble, type Stop, txnsWithStops } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { Runs } from "./runs.ts";

export interface SavedSubtree {
  /** Null for one snapshot. */
  readonly history: HistoryFolder | null;
  readonly tree: Tree;
  readonly path: string;
  /** The newest change of each list of children, where that was a deletion. */
  readonly deletions: readonly Zxid[];
}

export interface Place {
  /** The fall that took the most znodes which the state lacks, shortly before it or around it. */
  readonly earlier: Fall | null;
  /** No fall did, but a gap in the logs may hide one. */
  readonly isAfterGap: boolean;
  /** The fall that begins or goes on with the next transaction. */
  readonly next: Fall | null;
  /** If there is one: the largest run that begins later, within that fall or within a day. */
  readonly later: Run | null;
}

/** Builds a second tree if deletions may hide in a change of epoch. */
export function* placeOf(disk: ReadingDisk, saved: SavedSubtree): Steps<Place> {
  const { history, path, tree } = saved;
  const zxid = tree.lastZxid;
  const stops: Stop[] = [];
  /** Each took more than all later ones, so the first that is recent enough took the most. */
  const lacked: Fall[] = [];
  const found: { next: Fall | null; later: Run | null } = { next: null, later: null };
  /** The first transaction after the state, and its time. Without one, the time of the state. */
  let [nextZxid, time]: [Zxid | null, Millis] = [null, -Infinity];
  const hasBegun = ({ first }: Run): boolean => first <= (nextZxid ?? zxid);
  if (history !== null) {
    const runs = new Runs(history, path, (fall) => {
      if (fall.last > zxid && hasBegun(fall)) found.next = fall;
      const isNear = found.next !== null && fall.from - time <= DOUBTED_MS;
      for (const run of isNear ? fall.runs : []) {
        if (!hasBegun(run) && run.count > (found.later?.count ?? 0)) found.later = run;
      }
      while ((lacked.at(-1)?.lacked ?? Infinity) <= fall.lacked) lacked.pop();
      if (fall.lacked > 0) lacked.push(fall);
    });
    runs.falls.isLacked = (path, at) => at <= zxid && tree.get(path) === undefined;
    yield* runs.read(txnsWithStops(disk, history, (stop) => stops.push(stop)), ({ header }) => {
      if (nextZxid === null) time = Number(header.time);
      if (header.zxid <= zxid) return false;
      nextZxid ??= header.zxid;
      const isNear = found.next !== null && Number(header.time) - time <= DOUBTED_MS;
      return !isNear && !runs.falls.recent.some(hasBegun);
    });
  }
  const earlier = lacked.find(({ until }) => time - until <= DOUBTED_MS) ?? null;
  const isAfterGap = earlier === null && (yield* mayHideDeletions(disk, stops, saved, time));
  return { earlier, isAfterGap, ...found };
}

/** Whether the stats of the state allow a deletion in a stop shortly before `time`. */
function* mayHideDeletions(
  disk: ReadingDisk,
  stops: readonly Stop[],
  { history, tree, path, deletions }: SavedSubtree,
  time: Millis,
): Steps<boolean> {
  const near = stops.filter((stop) =>
    (stop.last?.zxid ?? -1n) < tree.lastZxid && time - stop.until <= DOUBTED_MS &&
    !isStartOfEnsemble(stop)
  );
  if (near.length === 0 && history !== null) return false;
  const [top, oldWrite] = [tree.get(path), lastOldWrite(tree, time)];
  const shrunk: Znode[] = [];
  tree.forEachFromLeaves((node) => {
    if (hasLostChild(tree, node) && isWithin(tree, node, top)) shrunk.push(node);
  });
  const isNew = top !== undefined && top !== ROOT && tree.czxidOf(top) > oldWrite;
  const parents = isNew ? [tree.parentOf(top)].filter((node) => hasLostChild(tree, node)) : [];
  if (history === null) return shrunk.some((node) => tree.pzxidOf(node) > oldWrite);
  for (const stop of near) {
    const { kind, last, next } = stop;
    const [after, before] = [maxOf(last?.zxid ?? 0n, oldWrite), next?.zxid ?? Infinity];
    // The whole subtree may have gone, and an older state would have it.
    const lists = isStartOfAll(stop) ? shrunk : [...shrunk, ...parents];
    if (!lists.some((node) => tree.pzxidOf(node) > after && tree.czxidOf(node) < before)) continue;
    if (kind !== "seam" || !last || !next) return true;
    // A later change of a list overwrites the zxid of its deletion, but the digest still shows it.
    const isShown = deletions.some((zxid) => last.zxid < zxid && zxid < next.zxid);
    if (isShown || (yield* isBrokenSeam(disk, history, last, next))) return true;
  }
  return false;
}

/** The last write that is too long before `time`, or before the newest write of the tree. */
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
  return lastBefore(Math.max(time, lastBefore(Infinity).time) - DOUBTED_MS).zxid;
}

/** The counter of the root does not include /zookeeper. */
const hasLostChild = (tree: Tree, node: Znode): boolean =>
  tree.createdChildren(node) + (node === ROOT ? 1 : 0) > tree.childCount(node);

function isWithin(tree: Tree, node: Znode, top: Znode | undefined): boolean {
  while (node !== top && node !== ROOT) node = tree.parentOf(node);
  return node === top;
}
