// Finds a state in a backup, by zxid or by time. If the backup does not have it, finds the nearest
// ones. Reads the first record of each log, and one log completely.

import { Fault, isFault } from "../../base/errors.ts";
import { counterOf, hex, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { NO_LOGS } from "../../server/store/survey.ts";
import { noteStrays } from "../../server/store/copies.ts";
import { follows } from "../../server/store/log/history.ts";
import { LogReader } from "../../server/store/log/reader.ts";
import {
  type DataFile,
  filesFrom,
  filesOf,
  SNAPSHOT,
  TEMPORARY,
} from "../../server/store/names.ts";
import { reachOf } from "../../server/store/rewind.ts";
import { decodeTxn, type Txn } from "../../codec/txn/txn.ts";
import { looksRestored } from "./epoch.ts";
import {
  type Covers,
  dirsOf,
  historiesIn,
  type HistoryFolder,
  isBackup,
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

type Moment =
  | { readonly kind: "zxid"; readonly zxid: Zxid }
  /** The state to which this transaction was applied. It may be the first one of its epoch. */
  | { readonly kind: "before"; readonly zxid: Zxid }
  | { readonly kind: "time"; readonly time: Millis }
  | { readonly kind: "latest" };

/** A command that writes is strict: it refuses a state that may not be the one that was meant. */
export type Target = Moment & { readonly isStrict?: boolean };

export interface Found {
  readonly range: Range;
  readonly point: Point;
  /** The first transaction that is not in this state; null at the end of a history. */
  readonly next: Txn | null;
}

export const unheard: Trace["note"] = () => {};

export const noBackup = (where: string): Fault =>
  new Fault("CONFIG", "there is no backup in this folder, and no snapshot of a server", {
    where,
    hint: "name the folder of zkpeer backup, or the dataDir or zoo.cfg of a server",
  });

/** The histories in a folder, oldest first. Faults: CONFIG when there is none, DISK, CORRUPT. */
export function rangesIn(disk: ReadingDisk, path: string): Range[] {
  const histories = historiesIn(disk, path);
  if (histories.length === 0) throw noBackup(path);
  return rangesOf(disk, histories, unheard);
}

/** The same for one or more histories. `note` hears of the files that the ranges leave out. */
export function rangesOf(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  note: Trace["note"],
): Range[] {
  const ranges = histories.flatMap((history) => rangesOfOne(disk, history, note));
  if (ranges.length > 0) return ranges;
  const [{ path }] = histories;
  if (histories.every(({ files }) => filesOf(disk, files, SNAPSHOT).length === 0)) {
    throw noBackup(path);
  }
  throw new Fault("CONFIG", "no snapshot in this folder is complete and usable", {
    where: path,
    hint: "name another copy of the data; if this is a new backup, wait for its first snapshot",
  });
}

/** What the logs lead to, and then each snapshot that is newer than the logs. */
export function rangesOfOne(
  disk: ReadingDisk,
  history: HistoryFolder,
  note: Trace["note"],
): Range[] {
  const dirs = dirsOf(history);
  const covers = readCovers(disk, history);
  const snapshots = filesOf(disk, dirs.snapshots, SNAPSHOT);
  const logs = logsOf(disk, dirs.logs);
  noteStrays(disk, dirs, note);
  noteMissingLogs(disk, history, note);
  const { end, isDamaged } = endOfLogs(disk, logs, note);
  const ranges: Range[] = [];
  let isCutShort = isDamaged;
  for (const file of snapshots.filter(({ name }) => !name.endsWith(TEMPORARY))) {
    if (file.zxid <= (ranges.at(-1)?.last.zxid ?? -1n)) continue;
    const reach = firstStateOf(disk, file, end, note);
    isCutShort = isDamaged || reach === null;
    if (reach === null) continue;
    const time = covers.snapshots.get(file.name) ?? timeAt(disk, logs, reach);
    const first = { zxid: reach, time };
    const last = end !== null && end.zxid > reach ? end : first;
    ranges.push({ history, first, last, until: last.time });
  }
  const newest = isCutShort ? undefined : ranges.pop();
  return newest ? [...ranges, { ...newest, until: untilOf(covers, newest.last) }] : ranges;
}

/** The dataDir of a server with a dataLogDir looks like a folder with an old state. */
export function noteMissingLogs(
  disk: ReadingDisk,
  history: HistoryFolder,
  note: Trace["note"],
): void {
  const { logs } = dirsOf(history);
  if (logsOf(disk, logs).length > 0 || isBackup(disk, history)) return;
  if (history.logs === null && looksRestored(disk, history)) {
    note("warn", "backup", "this folder has only the state that a restore wrote", {
      hint: "if a server with a dataLogDir has run on it, add --data-log-dir",
    });
  } else note("warn", "backup", NO_LOGS, { in: logs });
}

/** Whether damage in the newest log hides the last states of a history. */
export const hasDamagedEnd = (disk: ReadingDisk, history: HistoryFolder): boolean =>
  endOfLogs(disk, logsOf(disk, dirsOf(history).logs), unheard).isDamaged;

/** The last transaction that can be read, and whether damage hides later ones. */
function endOfLogs(
  disk: ReadingDisk,
  logs: readonly DataFile[],
  note: Trace["note"],
): { readonly end: Point | null; readonly isDamaged: boolean } {
  let isDamaged = false;
  for (const file of logs.toReversed()) {
    const { before, damage } = around(disk, file, () => true);
    if (damage !== null) {
      isDamaged = true;
      note("warn", "backup", "the newest log is damaged", { file: file.path, why: damage });
    }
    if (before !== null) return { end: pointOf(before), isDamaged };
  }
  return { end: null, isDamaged };
}

/**
 * The first state that a snapshot can restore with logs up to `end`. It is after the snapshot's own
 * zxid if transactions continued while the file was written. Null if there is none.
 */
function firstStateOf(
  disk: ReadingDisk,
  file: DataFile,
  end: Point | null,
  note: Trace["note"],
): Zxid | null {
  const warn = (text: string): null => {
    note("warn", "backup", text, { file: file.path });
    return null;
  };
  try {
    const reach = reachOf(disk, file, file.zxid);
    if (reach <= (end?.zxid ?? 0n)) return reach;
    if (reach > file.zxid) return warn(`a snapshot needs the logs up to ${hex(reach)}`);
    if (end !== null && counterOf(reach) > 0n) warn("a snapshot is newer than all logs");
    return reach;
  } catch (error) {
    if (!isFault(error, "CORRUPT")) throw error;
    return warn("a snapshot cannot be read");
  }
}

/** A copy may have times that are newer than its logs. Without `toZxid`, `to` may be in a gap. */
const untilOf = ({ to, toZxid }: Covers, last: Point): Millis | null =>
  to === null || toZxid === null || last.zxid < toZxid ? last.time : Math.max(to, last.time ?? to);

export const pointOf = ({ header }: Txn): Point => ({
  zxid: header.zxid,
  time: Number(header.time),
});

function timeAt(disk: ReadingDisk, logs: readonly DataFile[], zxid: Zxid): Millis | null {
  const file = logs.findLast((log) => log.zxid <= zxid);
  if (file === undefined) return null;
  const { before } = around(disk, file, (txn) => txn.header.zxid <= zxid);
  return before === null || before.header.zxid !== zxid ? null : Number(before.header.time);
}

/** The backup does not have the target, but these states before and after it. */
export interface Missing {
  readonly nearest: readonly Point[];
}

/** Fault CONFIG if the target is strict, and several histories have it. */
export function find(
  disk: ReadingDisk,
  ranges: readonly Range[],
  target: Target,
  note: Trace["note"] = unheard,
): Found | Missing {
  switch (target.kind) {
    case "latest": {
      const range = ranges[ranges.length - 1];
      return { range, point: range.last, next: null };
    }
    case "before":
    case "zxid": {
      const { zxid } = target;
      const places = ranges.filter(({ first, last }) => first.zxid <= zxid && zxid <= last.zxid)
        .map((range) => placeIn(disk, range, zxid, target.kind === "before"));
      const rivals = places.filter(({ isFound, isLost }) => isFound || isLost);
      if (rivals.length > 1) {
        const text = `several histories have ${hex(zxid)}`;
        const hint =
          `name one of them in place of the backup: ${rivals.map(placeText).join(" or ")}; ` +
          "to see their times, run zkpeer restore on the backup without options";
        if (target.isStrict) throw new Fault("CONFIG", text, { hint });
        note("warn", "backup", `${text}; the newest is used`, { hint });
      }
      const place = rivals.at(-1) ?? places.at(-1);
      if (place === undefined) return { nearest: nearZxid(ranges, zxid) };
      const { found, isFound } = place;
      if (isFound) return found;
      // A range that begins with this zxid has no state before it.
      const [older] = found.point.zxid === zxid ? nearZxid(ranges, zxid) : [];
      if (older !== undefined && older.zxid < zxid) return { nearest: [older, found.point] };
      return { nearest: [found.point, ...(found.next === null ? [] : [pointOf(found.next)])] };
    }
    case "time": {
      const { time } = target;
      const range =
        ranges.findLast(({ first, until }) =>
          first.time !== null && until !== null && first.time <= time && time <= until
        ) ?? ranges.find(({ first, until }) => first.time === null && time <= (until ?? 0));
      if (range === undefined) return { nearest: nearTime(ranges, time) };
      const found = findIn(disk, range, (txn) => Number(txn.header.time) <= time);
      const { point, next } = found;
      // The first snapshot of a data directory may have no time, but the transactions after it do.
      if (point.time === null) return { nearest: [next === null ? point : pointOf(next)] };
      const isInGap = next !== null && hasGap(disk, range.history, point.zxid, next.header.zxid);
      return isInGap ? { nearest: [point, pointOf(next)] } : found;
    }
  }
}

/** Where a zxid lies in a range. A range does not have all zxids between its ends. */
interface Place {
  readonly found: Found;
  readonly isFound: boolean;
  /** The logs have a hole there, so the history may have had the zxid. */
  readonly isLost: boolean;
}

function placeIn(disk: ReadingDisk, range: Range, zxid: Zxid, isBefore: boolean): Place {
  const upTo = isBefore ? zxid - 1n : zxid;
  const logged = findIn(disk, range, (txn) => txn.header.zxid <= upTo);
  const placeOf = (found: Found): Place => {
    const [last, next] = [found.point.zxid, found.next?.header.zxid];
    const isLost = last < zxid && (next === undefined || hasGap(disk, range.history, last, next));
    return { found, isFound: isBefore ? next === zxid && !isLost : last === zxid, isLost };
  };
  const place = placeOf(logged);
  const point = place.isFound ? null : savedAt(disk, range, upTo);
  return point === null ? place : placeOf({ ...logged, point });
}

/** A state that only a snapshot has, such as a leader's after a gap in the logs. */
export function savedAt(disk: ReadingDisk, { history, last }: Range, zxid: Zxid): Point | null {
  const file = snapshotsOf(disk, history.files).find((each) => each.zxid === zxid);
  if (file === undefined || firstStateOf(disk, file, last, unheard) !== zxid) return null;
  return { zxid, time: readCovers(disk, history).snapshots.get(file.name) ?? null };
}

const placeText = ({ found, isLost }: Place): string =>
  `${found.range.history.path}${isLost ? " (its logs have a hole there)" : ""}`;

/** Whether the logs lack transactions between two that they have in a row. */
function hasGap(disk: ReadingDisk, history: HistoryFolder, last: Zxid, next: Zxid): boolean {
  if (next === last + 1n) return false;
  const log = logsOf(disk, dirsOf(history).logs).findLast(({ zxid }) => zxid < next);
  return !follows(last, next) ||
    hasSnapshotBetween(filesOf(disk, history.files, SNAPSHOT), last, next) ||
    (log !== undefined && around(disk, log, (txn) => txn.header.zxid < next).damage !== null);
}

/** Such a snapshot proves a transaction between the two. The start of an epoch is none. */
export const hasSnapshotBetween = (
  snapshots: readonly DataFile[],
  last: Zxid,
  next: Zxid | null,
): boolean =>
  snapshots.some(({ zxid }) =>
    last < zxid && (next === null || zxid < next) && counterOf(zxid) > 0n
  );

/**
 * The last state before the first transaction that is not `wanted`. The clocks of two leaders may
 * differ, so times can go back. Then the first such transaction counts.
 */
function findIn(disk: ReadingDisk, range: Range, wanted: (txn: Txn) => boolean): Found {
  const { first } = range;
  const isIn = (txn: Txn): boolean => txn.header.zxid <= first.zxid || wanted(txn);
  const logs = filesFrom(logsOf(disk, dirsOf(range.history).logs), first.zxid + 1n);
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
  disk: ReadingDisk,
  file: DataFile,
  isIn: (txn: Txn) => boolean,
): { readonly before: Txn | null; readonly after: Txn | null; readonly damage: string | null } {
  const reader = new LogReader(disk, file.path);
  let before: Txn | null = null;
  for (let record = reader.next(); record !== null; record = reader.next()) {
    const txn = decodeTxn(record.entry.slice());
    if (!isIn(txn)) return { before, after: txn, damage: null };
    before = txn;
  }
  return { before, after: null, damage: reader.end?.kind === "damaged" ? reader.end.why : null };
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
