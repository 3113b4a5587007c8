// Finds a state in a backup, by zxid or by time. If the backup does not have it, finds the nearest
// ones. Reads the first record of each log, and one log completely.

import { Fault, isFault } from "../base/errors.ts";
import type { Zxid } from "../base/ids.ts";
import type { Disk, Millis } from "../ports.ts";
import { LogReader } from "../store/log/reader.ts";
import { type DataFile, filesFrom } from "../store/names.ts";
import { reachOf } from "../store/rewind.ts";
import { decodeTxn, type Txn } from "../txn/txn.ts";
import {
  type Covers,
  historiesIn,
  type HistoryFolder,
  logsOf,
  readCovers,
  snapshotsOf,
} from "./histories.ts";

/** A state of the tree. `time` is the leader's; null if the files do not contain it. */
export interface Point {
  readonly zxid: Zxid;
  readonly time: Millis | null;
}

/** The states of a history that can be restored: all from `first` to `last`. */
export interface Range {
  readonly history: HistoryFolder;
  readonly first: Point;
  readonly last: Point;
  /** No other transaction followed until this time. */
  readonly until: Millis | null;
}

export type Target =
  | { readonly kind: "zxid"; readonly zxid: Zxid }
  | { readonly kind: "time"; readonly time: Millis }
  | { readonly kind: "latest" };

export interface Found {
  readonly range: Range;
  readonly point: Point;
  /** The first transaction that is not in this state; null at the end of a history. */
  readonly next: Txn | null;
}

/** The histories in a folder, oldest first. Faults: CONFIG when there is none, DISK, CORRUPT. */
export function rangesIn(disk: Disk, path: string): Range[] {
  const ranges = historiesIn(disk, path).flatMap((history) => rangeOf(disk, history) ?? []);
  if (ranges.length > 0) return ranges;
  throw new Fault("CONFIG", "there is no backup in this folder", {
    where: path,
    hint: "name the folder of zkpeer observe --backup, or the data directory of a server",
  });
}

function rangeOf(disk: Disk, history: HistoryFolder): Range | null {
  const oldest = firstReadable(disk, snapshotsOf(disk, history.files));
  if (oldest === null) return null;
  const covers = readCovers(disk, history);
  const { reach } = oldest;
  const logs = filesFrom(logsOf(disk, history.files), oldest.zxid + 1n);
  const first = { zxid: reach, time: covers.from ?? timeAt(disk, logs, reach) };
  let last: Point = first;
  for (const file of logs.toReversed()) {
    const txn = around(disk, file, () => true).before;
    if (txn === null) continue;
    if (txn.header.zxid > reach) last = pointOf(txn);
    break;
  }
  return { history, first, last, until: untilOf(covers, last) };
}

/**
 * The first snapshot that can be read. `reach` is the first state that it can restore, because
 * transactions continued while it was written.
 */
function firstReadable(
  disk: Disk,
  snapshots: readonly DataFile[],
): { readonly zxid: Zxid; readonly reach: Zxid } | null {
  for (const file of snapshots) {
    try {
      return { zxid: file.zxid, reach: reachOf(disk, file, file.zxid) };
    } catch (error) {
      if (!isFault(error, "CORRUPT")) throw error; // the next one may be readable
    }
  }
  return null;
}

const untilOf = ({ to }: Covers, last: Point): Millis | null =>
  to === null ? last.time : Math.max(to, last.time ?? to);

const pointOf = ({ header }: Txn): Point => ({ zxid: header.zxid, time: Number(header.time) });

function timeAt(disk: Disk, logs: readonly DataFile[], zxid: Zxid): Millis | null {
  const file = logs.findLast((log) => log.zxid <= zxid);
  if (file === undefined) return null;
  const { before } = around(disk, file, (txn) => txn.header.zxid <= zxid);
  return before === null || before.header.zxid !== zxid ? null : Number(before.header.time);
}

/** The backup does not have the target, but these states before and after it. */
export interface Missing {
  readonly nearest: readonly Point[];
}

export function find(disk: Disk, ranges: readonly Range[], target: Target): Found | Missing {
  switch (target.kind) {
    case "latest": {
      const range = ranges[ranges.length - 1];
      return { range, point: range.last, next: null };
    }
    case "zxid": {
      const { zxid } = target;
      const range = ranges.findLast(({ first, last }) => first.zxid <= zxid && zxid <= last.zxid);
      if (range === undefined) return { nearest: nearZxid(ranges, zxid) };
      const found = findIn(disk, range, (txn) => txn.header.zxid <= zxid);
      if (found.point.zxid === zxid) return found;
      return { nearest: [found.point, ...(found.next === null ? [] : [pointOf(found.next)])] };
    }
    case "time": {
      const { time } = target;
      const range = ranges.findLast(({ first, until }) =>
        first.time !== null && until !== null && first.time <= time && time <= until
      );
      if (range === undefined) return { nearest: nearTime(ranges, time) };
      return findIn(disk, range, (txn) => Number(txn.header.time) <= time);
    }
  }
}

/**
 * The last state before the first transaction that is not `wanted`. The clocks of two leaders may
 * differ, so times can go back. Then the first such transaction counts.
 */
function findIn(disk: Disk, range: Range, wanted: (txn: Txn) => boolean): Found {
  const { first } = range;
  const isIn = (txn: Txn): boolean => txn.header.zxid <= first.zxid || wanted(txn);
  const logs = filesFrom(logsOf(disk, range.history.files), first.zxid + 1n);
  let before: Txn | null = null;
  let after: Txn | null = null;
  for (const [index, file] of logs.entries()) {
    const begin = new LogReader(disk, file.path).next();
    const next = logs[index + 1];
    if (begin === null) continue;
    const opening = decodeTxn(begin.entry.slice());
    if (!isIn(opening)) {
      after = opening;
      break;
    }
    // If the first record of the next file is wanted, this whole file is.
    const nextBegin = next === undefined ? null : new LogReader(disk, next.path).next();
    if (nextBegin !== null && isIn(decodeTxn(nextBegin.entry.slice()))) continue;
    ({ before, after } = around(disk, file, isIn));
    if (after !== null) break;
  }
  const point = before === null || before.header.zxid <= first.zxid ? first : pointOf(before);
  return { range, point, next: after };
}

/** The last wanted record of a log, and the first one that is not wanted. */
function around(
  disk: Disk,
  file: DataFile,
  isIn: (txn: Txn) => boolean,
): { readonly before: Txn | null; readonly after: Txn | null } {
  const reader = new LogReader(disk, file.path);
  let before: Txn | null = null;
  for (let record = reader.next(); record !== null; record = reader.next()) {
    const txn = decodeTxn(record.entry.slice());
    if (!isIn(txn)) return { before, after: txn };
    before = txn;
  }
  return { before, after: null };
}

/** The end of the last range before, and the beginning of the first one after. */
function nearZxid(ranges: readonly Range[], zxid: Zxid): Point[] {
  const below = ranges.filter(({ last }) => last.zxid < zxid).map(({ last }) => last);
  const above = ranges.filter(({ first }) => first.zxid > zxid).map(({ first }) => first);
  below.sort((a, b) => a.zxid < b.zxid ? 1 : -1);
  above.sort((a, b) => a.zxid < b.zxid ? -1 : 1);
  return [...below.slice(0, 1), ...above.slice(0, 1)];
}

function nearTime(ranges: readonly Range[], time: Millis): Point[] {
  const below = ranges.filter(({ until }) => until !== null && until < time);
  const above = ranges.filter(({ first }) => first.time !== null && first.time > time);
  return [...below.slice(-1).map(({ last }) => last), ...above.slice(0, 1).map((r) => r.first)];
}
