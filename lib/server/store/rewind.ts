// Truncates the history on disk to an earlier zxid, as a leader's TRUNC requests (storage.md 8).
// Unlike Java's, this is exact: nothing above the zxid is read again, neither from records nor from
// snapshots. All of it is kept under other names (set_aside.ts). After each step the history has no
// gap, so after a crash the server can start and truncate again: snapshots are renamed first, then
// logs from the newest on, and the file that contains the zxid last.

import { Fault, isFault } from "../../base/errors.ts";
import { counterOf, hex, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogHistory } from "./log/history.ts";
import { LOG_HEADER_SIZE, LogReader } from "./log/reader.ts";
import {
  copiesOf,
  type DataFile,
  filesFrom,
  filesOf,
  join,
  LOG,
  logName,
  SNAPSHOT,
} from "./names.ts";
import { asideName, setAside } from "./set_aside.ts";
import { NO_SINK, reachOfTail, readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";

/**
 * Removes everything above `to` from the history. Fault CORRUPT, without changes, if the remaining
 * files would not be a valid history that ends at `to`.
 *
 * A snapshot that was written during transactions may contain some that are above `to`, although
 * its name is not. Java loads it, and then keeps the truncated transactions in its tree.
 *
 * `changing` is called before the first change.
 */
export function truncateTo(
  disk: Disk,
  dirs: DataDirs,
  to: Zxid,
  note: Trace["note"],
  changing: () => void = () => {},
): void {
  const fuzzy: DataFile[] = [];
  const base = wholeSnapshots(disk, dirs.snapshots).find((file) => {
    if (file.zxid > to) return false;
    const isExact = reachOf(disk, file, to) <= to;
    if (!isExact) fuzzy.push(file);
    return isExact;
  });
  if (base === undefined) {
    throw impossible(to, dirs.snapshots, "there is no snapshot that shows nothing above it");
  }
  if (base.zxid < to) requireTxn(disk, dirs, base, to, fuzzy, note);
  changing();
  const count = fuzzy.length + takeAway(disk, dirs, to, fuzzy);
  if (count === 0) return;
  note("warn", "store", "truncated files were renamed", {
    files: `before-sync-*, ${count} of them`,
    in: dirs.logs,
    lastZxid: hex(to),
  });
}

/** The highest zxid whose effects a snapshot may contain. Fault CORRUPT: it cannot be read. */
export function reachOf(disk: ReadingDisk, { path, zxid }: DataFile, to: Zxid): Zxid {
  try {
    return reachOfTail(zxid, readSnapshot(disk, path, NO_SINK));
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    throw impossible(to, path, `its snapshot cannot be read: ${error.message}`);
  }
}

/** Renames `fuzzy`, and all records and snapshots above `to`; returns the number of new files. */
function takeAway(disk: Disk, dirs: DataDirs, to: Zxid, fuzzy: readonly DataFile[]): number {
  const above = ({ zxid }: DataFile): boolean => zxid > to;
  const logs = filesOf(disk, dirs.logs, LOG);
  const snapshots = filesOf(disk, dirs.snapshots, SNAPSHOT).filter(above);
  // The name of a copy does not show how far it reaches.
  const copies = [...copiesOf(disk, dirs.snapshots, SNAPSHOT), ...copiesOf(disk, dirs.logs, LOG)];
  const files = [...copies, ...fuzzy, ...snapshots, ...logs.filter(above).reverse()];
  for (const file of files) setAside(disk, file, "sync", to);
  const last = filesFrom(logs, to).find(({ zxid }) => zxid <= to);
  return files.length + (last !== undefined && cutAbove(disk, last, to) ? 1 : 0);
}

/**
 * Cuts a log after the last record up to `to`. The records after it are copied to a separate log
 * first. Returns false when there are none.
 */
function cutAbove(disk: Disk, file: DataFile, to: Zxid): boolean {
  const reader = new LogReader(disk, file.path);
  let end = LOG_HEADER_SIZE;
  let record = reader.next();
  for (; record !== null && record.zxid <= to; record = reader.next()) end = record.end;
  const first = record?.zxid ?? null;
  if (first !== null) {
    let last = end;
    for (; record !== null; record = reader.next()) last = record.end;
    const cut = new Uint8Array(LOG_HEADER_SIZE + last - end);
    cut.set(disk.read(file.path, 0, LOG_HEADER_SIZE));
    cut.set(disk.read(file.path, end, last - end), LOG_HEADER_SIZE);
    const dir = file.path.slice(0, file.path.length - file.name.length);
    disk.replaceNow(join(dir, asideName("sync", to, logName(first))), cut);
  }
  if (end < (disk.size(file.path) ?? 0)) disk.truncate(file.path, end);
  return first !== null;
}

function requireTxn(
  disk: Disk,
  dirs: DataDirs,
  base: DataFile,
  to: Zxid,
  fuzzy: readonly DataFile[],
  note: Trace["note"],
): void {
  // A snapshot from a leader may contain transactions that were never in the log.
  const missing = new Set(fuzzy.map(({ zxid }) => zxid).filter((zxid) => counterOf(zxid) > 0n));
  const files = filesFrom(filesOf(disk, dirs.logs, LOG), base.zxid + 1n);
  const history = new LogHistory(disk, files, base.zxid, { allowGaps: false, note });
  for (let record = history.next(); record !== null; record = history.next()) {
    missing.delete(record.zxid);
    if (record.zxid === to && missing.size === 0) return;
    if (record.zxid >= to) break;
  }
  throw impossible(to, dirs.logs, "the log does not have it");
}

function impossible(to: Zxid, where: string, why: string): Fault {
  return new Fault("CORRUPT", `cannot go back to ${hex(to)}: ${why}`, {
    where,
    hint: "move the data directory away and let the server copy from the leader",
  });
}
