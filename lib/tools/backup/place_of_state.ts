// Finds the deletions around one saved state. A log does not say which of them were the accident,
// so the state may be too late for those before it, and too early for some of those after it.

import { maxOf, type SessionId, type Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { ROOT, type Znode } from "../../server/tree/nodes.ts";
import { CONFIG_PATH, type Tree } from "../../server/tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { Aftermath } from "./aftermath.ts";
import { rangesOfOne } from "./contents.ts";
import { DOUBTED_MS, type Fall, type Run } from "./falls.ts";
import { isBrokenSeam, isStartOfAll, isStartOfEnsemble, type Stop, txnsWithStops } from "./gaps.ts";
import { historiesAround, type HistoryFolder, numberInName } from "./histories.ts";
import { Runs } from "./runs.ts";

export interface SavedSubtree {
  /** Null for one snapshot. */
  readonly history: HistoryFolder | null;
  readonly tree: Tree;
  readonly path: string;
  /** The newest change of each list of children, where that was a deletion. */
  readonly deletions: readonly Zxid[];
  /** Their owners, by path. */
  readonly ephemerals?: ReadonlyMap<string, SessionId>;
}

export interface Place {
  /** The fall within a day of the state that took the most znodes, or writes, which it lacks. */
  readonly lacked: Fall | null;
  /** No fall did, but a gap in the logs may hide one. */
  readonly isAfterGap: boolean;
  /** If several runs delete in the day after the state: the largest but the first. */
  readonly later: Run | null;
  readonly aftermath: Aftermath;
}

/** Builds a second tree if deletions may hide in a change of epoch. */
export function* placeOf(disk: ReadingDisk, saved: SavedSubtree): Steps<Place> {
  const { history, path, tree } = saved;
  const zxid = tree.lastZxid;
  const stops: Stop[] = [];
  /** Each took more than all later ones, so the first that is recent enough took the most. */
  const falls: Fall[] = [];
  const after: { first?: Run; later?: Run } = {};
  /** The sessions that began in these logs, and had not ended before the state. */
  const opened = new Set<SessionId>();
  const aftermath = new Aftermath(tree);
  /** That of the first transaction after the state. Without one, that of the state. */
  let [time, isPast]: [Millis, boolean] = [-Infinity, false];
  const isNear = ({ from }: Fall): boolean => from - time <= DOUBTED_MS;
  if (history !== null) {
    const runs = new Runs(history, path, (fall) => {
      if (!isNear(fall)) return;
      for (const run of fall.runs.filter(({ last }) => last > zxid)) {
        after.first ??= run;
        if (run !== after.first && run.count > (after.later?.count ?? 0)) after.later = run;
      }
      while ((falls.at(-1)?.lacked ?? Infinity) <= fall.lacked) falls.pop();
      if (fall.lacked > 0) falls.push(fall);
    });
    runs.falls.isLacked = ({ path, mzxid }) => mzxid > zxid || tree.get(path) === undefined;
    for (const [path, owner] of saved.ephemerals ?? []) runs.changes.own(path, owner);
    const txns = txnsWithStops(disk, history, (stop) => stops.push(stop));
    yield* runs.read(txns, (txn, change) => {
      const { header } = txn;
      if (!isPast) [time, isPast] = [Number(header.time), header.zxid > zxid];
      if (isPast) aftermath.add(txn, change);
      if (header.type === OpCode.createSession && !after.first) opened.add(header.clientId);
      if (header.type === OpCode.closeSession && !isPast) opened.delete(header.clientId);
      return Number(header.time) - time > DOUBTED_MS && !runs.falls.recent.some(isNear);
    });
  }
  const lacked = falls.find(({ until }) => time - until <= DOUBTED_MS) ?? null;
  // The oldest logs have all that a session deleted if they have its beginning.
  const isAllLogged = after.first === undefined || opened.has(after.first.session);
  const gaps = stops.filter((stop) => !isAllLogged || !isStartOfAll(stop));
  const isAfterGap = lacked === null && (yield* mayHideDeletions(disk, gaps, saved, time));
  return { lacked, isAfterGap, later: after.later ?? null, aftermath };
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
  if (history === null) return shrunk.some((node) => tree.pzxidOf(node) > oldWrite);
  const isOld = top === undefined || top === ROOT ||
    tree.persisted(top).ctime < endBefore(disk, history);
  const parents = isOld ? [] : [tree.parentOf(top)];
  for (const stop of near) {
    const { kind, last, next } = stop;
    const [after, before] = [maxOf(last?.zxid ?? 0n, oldWrite), next?.zxid ?? Infinity];
    // The whole subtree may have gone, and an older state would have it.
    const isNew = !isStartOfAll(stop) && top !== undefined && tree.czxidOf(top) > after;
    const lists = [...shrunk, ...parents.filter((node) => isNew && hasLostChild(tree, node))];
    if (!lists.some((node) => tree.pzxidOf(node) > after && tree.czxidOf(node) < before)) continue;
    if (kind !== "seam" || !last || !next) return true;
    // A later change of a list overwrites the zxid of its deletion, but the digest still shows it.
    const isShown = deletions.some((zxid) => last.zxid < zxid && zxid < next.zxid);
    if (isShown || (yield* isBrokenSeam(disk, history, last, next))) return true;
  }
  return false;
}

/** The time of the last write in the backup's previous history. */
function endBefore(disk: ReadingDisk, history: HistoryFolder): Millis {
  const number = numberInName(history);
  const previous = historiesAround(disk, history).findLast((one) => one.number < number);
  return (previous && rangesOfOne(disk, previous, () => {}).at(-1)?.last.time) ?? -Infinity;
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
