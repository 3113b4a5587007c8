// Finds the places where the logs of a history lack transactions. Within an epoch, the zxids show
// them. A new epoch may follow any zxid, so there the signs are damage, a snapshot or a digest.

import { isFault } from "../../base/errors.ts";
import { counterOf, epochOf, type Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import { follows } from "../../server/store/log/history.ts";
import { LogReader } from "../../server/store/log/reader.ts";
import { type DataFile, filesFrom, filesOf, SNAPSHOT } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { loadSnapshot } from "../../server/store/survey.ts";
import { missesDigest } from "../../server/tree/locale_digest.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { decodeTxn, type Txn } from "../../codec/txn/txn.ts";
import { hasSnapshotBetween, type Point, pointOf, unheard } from "./contents.ts";
import {
  dirsOf,
  type HistoryFolder,
  logsOf,
  numberInName,
  readCovers,
  snapshotsOf,
} from "./histories.ts";
import { offlineTreeOptions, rebuildSteps } from "./rebuild.ts";

/** A place in the logs where the next transaction does not have the next zxid. */
export interface Stop {
  /** A seam is a change of epoch that looks whole. A gap may also be the end of the logs. */
  readonly kind: "start" | "seam" | "gap" | "end";
  readonly history: HistoryFolder;
  /** The transactions before and after it. */
  readonly last: Point | null;
  readonly next: Point | null;
  /**
   * The times at which the files stop and resume, or infinite if unknown. A history without
   * logs has only one stop, which resumes at its snapshot and stops at its end.
   */
  readonly from: Millis;
  readonly until: Millis;
  /** A snapshot lies in it, as after a catch-up. */
  readonly hasSnapshot: boolean;
}

type Seam = Pick<Stop, "last" | "next">;

const STEP_TXNS = 1000;

/** Each log is read up to its end, or up to its first damage. */
function* txnsOf(
  disk: ReadingDisk,
  logs: readonly DataFile[],
  damaged: () => void = () => {},
): Generator<Txn> {
  for (const { path } of logs) {
    const reader = new LogReader(disk, path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      yield decodeTxn(record.entry);
    }
    if (reader.end?.kind === "damaged") damaged();
  }
}

/**
 * The transactions of a history, from the log that has `since`. `stopped` hears of each stop, oldest
 * first.
 */
export function* txnsWithStops(
  disk: ReadingDisk,
  history: HistoryFolder,
  stopped: (stop: Stop) => void,
  since: Zxid = 0n,
): Generator<Txn> {
  // These are read first, because a running server or backup may take them past the logs.
  const snapshots = filesOf(disk, history.files, SNAPSHOT);
  const covers = readCovers(disk, history);
  const logs = filesFrom(logsOf(disk, dirsOf(history).logs), since);
  let last: Point | null = null;
  let isDamaged = false;
  const stopAt = (kind: Stop["kind"], next: Point | null): void => {
    // A backup also knows for how long nothing happened at its start and at its end.
    const base = snapshots.findLast(({ zxid }) =>
      next === null || (zxid < next.zxid && follows(zxid, next.zxid))
    );
    const idleFrom = last === null && base ? covers.snapshots.get(base.name) : null;
    const isKnown = kind === "end" && covers.toZxid !== null && covers.to !== covers.from;
    const idleUntil = isKnown ? covers.to : null;
    const from = Math.max(last?.time ?? -Infinity, idleUntil ?? -Infinity);
    const until = Math.min(next?.time ?? Infinity, idleFrom ?? Infinity);
    const hasSnapshot = base !== undefined && base.zxid > (last?.zxid ?? -1n);
    stopped({ kind, history, last, next, from, until, hasSnapshot });
  };
  for (const txn of txnsOf(disk, logs, () => isDamaged = true)) {
    const next = pointOf(txn);
    if (last === null) stopAt("start", next);
    else if (next.zxid > last.zxid + 1n) {
      const isGap = isDamaged || !follows(last.zxid, next.zxid) ||
        hasSnapshotBetween(snapshots, last.zxid, next.zxid);
      stopAt(isGap ? "gap" : "seam", next);
    }
    last = next;
    isDamaged = false;
    yield txn;
  }
  const newest = last?.zxid ?? snapshots.at(-1)?.zxid ?? 0n;
  const isGap = isDamaged || newest < (covers.toZxid ?? 0n) ||
    hasSnapshotBetween(snapshots, newest, null);
  stopAt(isGap ? "gap" : "end", null);
}

/** No state is older than this stop. */
export const isStartOfAll = ({ last, history }: Stop): boolean =>
  last === null && numberInName(history) <= 1;

/** Nothing can be missing before the first transaction of an ensemble. */
export const isStartOfEnsemble = ({ last, next }: Stop): boolean =>
  last === null && next !== null && epochOf(next.zxid) <= 1n && counterOf(next.zxid) === 1n;

/**
 * Those seams after which the tree misses its digest. After a catch-up by a snapshot, a Java member
 * may have no other sign of what it missed. The seams are in order, and one tree serves for all.
 */
export function* brokenSeams<S extends Seam>(
  disk: ReadingDisk,
  history: HistoryFolder,
  seams: readonly S[],
): Steps<S[]> {
  const due = new Map(seams.map((seam) => [seam.next?.zxid, seam]));
  const broken: S[] = [];
  const logs = filesFrom(logsOf(disk, dirsOf(history).logs), seams[0]?.next?.zxid ?? 0n);
  let tree: Tree | null = null;
  let count = 0;
  for (const txn of txnsOf(disk, logs)) {
    if (due.size === 0) break;
    const { zxid } = txn.header;
    const seam = due.get(zxid);
    due.delete(zxid);
    if (seam?.last && txn.digest !== null) {
      if (tree !== null && !isProven(tree)) tree = null; // frees it before the next one is built
      tree ??= yield* provenTree(disk, history, seam.last.zxid);
      tree?.apply(txn, false);
      if (tree !== null && missesDigest(tree)) broken.push(seam);
    } else if (tree !== null && zxid > tree.lastZxid) tree.apply(txn, false);
    if (++count % STEP_TXNS === 0) yield;
  }
  return broken;
}

/** Whether a digest shows that transactions are missing between these two. */
export function* isBrokenSeam(
  disk: ReadingDisk,
  history: HistoryFolder,
  last: Point,
  next: Point,
): Steps<boolean> {
  if (epochOf(last.zxid) === epochOf(next.zxid)) return false;
  return (yield* brokenSeams(disk, history, [{ last, next }])).length > 0;
}

/** Whether the logs end with one tree, and the snapshot of a later epoch's start has another. */
export function* endsEarly(disk: ReadingDisk, { history, last }: Stop): Steps<boolean> {
  const file = snapshotsOf(disk, history.files).findLast(({ zxid }) => counterOf(zxid) === 0n);
  if (last === null || file === undefined || file.zxid <= last.zxid) return false;
  try {
    const logged = (yield* rebuildSteps(disk, history, last.zxid, unheard)).digest();
    const { tree } = yield* loadSnapshot(disk, file, offlineTreeOptions(unheard));
    return tree.digest() !== logged;
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return false;
  }
}

const isProven = ({ check }: Tree): boolean => check.isSure && check.missed === null;

/** Null if the files do not give the state, or no digest confirms it. */
function* provenTree(disk: ReadingDisk, history: HistoryFolder, zxid: Zxid): Steps<Tree | null> {
  try {
    const tree = yield* rebuildSteps(disk, history, zxid, unheard);
    return isProven(tree) ? tree : null;
  } catch (error) {
    if (!isFault(error, "CORRUPT")) throw error;
    return null;
  }
}
