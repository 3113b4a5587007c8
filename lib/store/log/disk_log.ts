// Reads transactions from the log on disk, for a learner that lacks more than memory has (quorum.md
// 6.2 case 5). The log is being written at the same time, so an unreadable record counts as its
// end, and the leader then sends a snapshot.
// Must agree with ZKDatabase.getProposalsFromTxnLog.

import { isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import type { Disk, Trace } from "../../ports.ts";
import { copyTxn, type Txn } from "../../txn/txn.ts";
import type { DataDirs } from "../data_dirs.ts";
import { LogHistory } from "./history.ts";
import type { LogRecord } from "./reader.ts";
import { filesFrom, filesOf, LOG } from "../names.ts";
import { wholeSnapshots } from "../snapshot/reader.ts";
import { unpaddedSize } from "../zeros.ts";

/** A first file up to this size is searched although it exceeds the limit. */
const SEARCHED_MAX = 64 << 20;

/**
 * How many bytes of log may be sent instead of a snapshot: a share of the newest snapshot's size. 0
 * for no limit, null when syncing from the log is disabled.
 */
export function logSizeLimit(disk: Disk, dirs: DataDirs, factor: number): number | null {
  if (factor < 0) return null;
  const newest = wholeSnapshots(disk, dirs.snapshots, 1)[0];
  const size = newest === undefined ? 0 : disk.size(newest.path) ?? 0;
  return Math.floor(size * (factor > 1 ? 0.33 : factor));
}

export class DiskLog {
  /** Bytes of the records that the learner lacks. */
  readonly size: number;
  readonly #history: LogHistory;
  readonly #note: Trace["note"];
  /** Records that were read but not decoded yet. */
  readonly #ahead: LogRecord[];

  /** Use {@link DiskLog.open}. */
  constructor(
    history: LogHistory,
    ahead: LogRecord[],
    size: number,
    note: Trace["note"],
  ) {
    this.#history = history;
    this.#ahead = ahead;
    this.size = size;
    this.#note = note;
  }

  /**
   * Starts with the newest transaction up to `from`, and skips those before it, which may be a
   * hundred thousand. Null when `from` is before the oldest transaction, or when the records
   * after it exceed `limit` bytes.
   */
  static open(
    disk: Disk,
    dirs: DataDirs,
    from: Zxid,
    limit: number,
    note: Trace["note"],
  ): DiskLog | null {
    const files = filesFrom(filesOf(disk, dirs.logs, LOG), from);
    if (files.length === 0 || files[0].zxid > from) return null;
    const most = limit > 0 ? limit : Infinity;
    const first = unpaddedSize(disk, files[0].path);
    if (first > Math.max(most, SEARCHED_MAX)) return null;
    let later = 0;
    for (const { path } of files.slice(1)) {
      later += unpaddedSize(disk, path);
      if (later > most) return null;
    }
    const history = new LogHistory(disk, files, files[0].zxid - 1n, {
      allowGaps: false,
      note: () => {}, // the end of the file that is being written looks torn
    });
    const ahead = around(() => attempt(() => history.next(), note), from);
    if (ahead.length === 0) return null;
    const size = first - ahead[0].end + later;
    return size > most ? null : new DiskLog(history, ahead, size, note);
  }

  /** The next transaction, or null when no more can be read. */
  next(): Txn | null {
    const record = this.#ahead.shift() ?? attempt(() => this.#history.next(), this.#note);
    return record === null ? null : attempt(() => copyTxn(record.entry), this.#note);
  }

  *[Symbol.iterator](): IterableIterator<Txn> {
    for (let txn = this.next(); txn !== null; txn = this.next()) yield txn;
  }
}

/** The newest record up to `from`, and the one after it; empty when there is no such record. */
function around(next: () => LogRecord | null, from: Zxid): LogRecord[] {
  let newest: LogRecord | null = null;
  for (let record = next(); record !== null; record = next()) {
    if (record.zxid > from) return newest === null ? [] : [newest, record];
    newest = record;
  }
  return newest === null ? [] : [newest];
}

/**
 * Returns null, and logs a warning, when the disk cannot provide what a learner needs. It then gets
 * a SNAP.
 */
export function attempt<T>(read: () => T | null, note: Trace["note"]): T | null {
  try {
    return read();
  } catch (error) {
    if (!isFault(error)) throw error;
    note("warn", "store", "the log on disk cannot be read further for a learner", {
      why: error.message,
    });
    return null;
  }
}
