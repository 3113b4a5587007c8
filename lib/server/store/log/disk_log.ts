// Reads transactions from the log on disk, for a learner that lacks more than memory has (quorum.md
// 6.2 case 5). The log is being written at the same time, so an unreadable record counts as its
// end, and the leader then sends a snapshot.
// Must agree with ZKDatabase.getProposalsFromTxnLog.

import { assert } from "../../../base/assert.ts";
import { Deque } from "../../../base/deque.ts";
import { type Fault, isFault } from "../../../base/errors.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { Trace } from "../../../base/trace.ts";
import { copyTxn, type Txn } from "../../../codec/txn/txn.ts";
import type { Ask } from "../asking.ts";
import type { DataDirs } from "../data_dirs.ts";
import { LogHistory } from "./history.ts";
import type { LogRecord } from "./reader.ts";
import { type DataFile, filesFrom, filesOf, LOG, SNAPSHOT } from "../names.ts";
import { ReadAhead } from "../read_ahead.ts";
import type { ReadingDisk } from "../reading_disk.ts";
import { wholeSnapshots } from "../snapshot/reader.ts";
import { unpaddedSize } from "../zeros.ts";

/** A first file up to this size is searched although it exceeds the limit. */
const SEARCHED_MAX = 64 << 20;
/** Bytes of records that one step reads. */
const STEP_BYTES = 1 << 20;

/** The part of the log that a learner needs. */
export interface WantedLog {
  /** Reading starts with the newest txn up to this one. */
  readonly from: Zxid;
  /** It ends with the first txn at or above this one. */
  readonly upTo: Zxid;
  /** How many bytes of log may be sent in place of a snapshot of this size. */
  bytesMax(snapshotBytes: number): number;
}

export class DiskLog {
  /** The zxids of the snapshots on disk. */
  readonly snapshots: readonly Zxid[];
  readonly #disk: ReadAhead;
  readonly #history: LogHistory;
  readonly #wanted: WantedLog;
  readonly #note: Trace["note"];
  /** The newest record up to `from`, while the next one is not known. */
  #start: LogRecord | null = null;
  /** Where that record ends in the first file. */
  #startEnd = 0;
  readonly #read = new Deque<Txn>();
  #isReading = false;
  #isOver = false;

  /** Use {@link DiskLog.open}. */
  constructor(
    disk: ReadAhead,
    { logs, snapshots }: Found,
    wanted: WantedLog,
    note: Trace["note"],
  ) {
    this.#disk = disk;
    this.#history = new LogHistory(disk, logs, logs[0].zxid - 1n, {
      allowGaps: false,
      note: () => {}, // the end of the file that is being written looks torn
    });
    this.snapshots = snapshots.map(({ zxid }) => zxid);
    this.#wanted = wanted;
    this.#note = note;
  }

  /**
   * Skips the txns before the wanted ones, which may be a hundred thousand. Null when `from` is
   * before the oldest txn, or when the records after it are too many. The first two txns are ready.
   */
  static open(
    ask: Ask,
    dirs: DataDirs,
    wanted: WantedLog,
    note: Trace["note"],
    done: (log: DiskLog | null) => void,
  ): void {
    const disk = new ReadAhead(ask);
    const sizes: number[] = [];
    disk.run(() => findFiles(disk, dirs, wanted, sizes), (found) => {
      if (isFault(found)) warnOfUnreadLog(found, note);
      if (found === null || isFault(found)) return done(null);
      const log = new DiskLog(disk, found, wanted, note);
      const search = (): void => {
        if (!log.#isOver && log.#read.size < 2) return log.#step(search);
        done(log.#read.size === 0 || found.bytes - log.#startEnd > found.bytesMax ? null : log);
      };
      search();
    });
  }

  /** Whether {@link next} may be called. If not, `ready` is called when it may. */
  isReady(ready: () => void): boolean {
    const isReady = (): boolean => this.#read.size > 0 || this.#isOver;
    if (!isReady() && !this.#isReading) this.#step(ready);
    return isReady();
  }

  /** The next transaction, or null when no more can be read. */
  next(): Txn | null {
    assert(this.#read.size > 0 || this.#isOver, "a txn is taken when it has been read");
    return this.#read.shift() ?? null;
  }

  #step(done: () => void): void {
    let bytes = 0;
    this.#isReading = true;
    this.#disk.run(() => {
      while (bytes < STEP_BYTES && !this.#isOver) {
        const record = this.#history.next();
        bytes += record?.entry.length ?? 0;
        this.#take(record);
      }
    }, (fault) => {
      this.#isReading = false;
      if (isFault(fault)) {
        warnOfUnreadLog(fault, this.#note);
        this.#take(null);
      }
      done();
    });
  }

  /** Null: the log ends. */
  #take(record: LogRecord | null): void {
    const { from, upTo } = this.#wanted;
    if (record !== null && record.zxid <= from) {
      this.#start = record;
      this.#startEnd = record.end;
      return;
    }
    if (this.#start !== null) this.#read.push(copyTxn(this.#start.entry));
    this.#start = null;
    const hasStart = this.#startEnd > 0;
    if (record !== null && hasStart) this.#read.push(copyTxn(record.entry));
    this.#isOver = record === null || !hasStart || record.zxid >= upTo;
  }
}

interface Found {
  /** From the one that has the first wanted txn on, and their bytes without padding. */
  readonly logs: readonly DataFile[];
  readonly bytes: number;
  readonly bytesMax: number;
  readonly snapshots: readonly DataFile[];
}

/** Null: the logs begin too late, or are too long. `sizes` keeps its work when it is interrupted. */
function findFiles(
  disk: ReadingDisk,
  dirs: DataDirs,
  wanted: WantedLog,
  sizes: number[],
): Found | null {
  const logs = filesFrom(filesOf(disk, dirs.logs, LOG), wanted.from);
  if (logs.length === 0 || logs[0].zxid > wanted.from) return null;
  const newest = wholeSnapshots(disk, dirs.snapshots, 1).at(0);
  const bytesMax = wanted.bytesMax(newest === undefined ? 0 : disk.size(newest.path) ?? 0);
  for (;;) {
    const [first = 0, ...others] = sizes;
    const later = others.reduce((sum, size) => sum + size, 0);
    if (first > Math.max(bytesMax, SEARCHED_MAX) || later > bytesMax) return null;
    if (sizes.length === logs.length) {
      const snapshots = filesOf(disk, dirs.snapshots, SNAPSHOT);
      return { logs, bytes: first + later, bytesMax, snapshots };
    }
    sizes.push(unpaddedSize(disk, logs[sizes.length].path));
  }
}

/** The disk cannot provide what a learner needs. The learner then gets a SNAP. */
export function warnOfUnreadLog({ message: why }: Fault, note: Trace["note"]): void {
  note("warn", "store", "the log on disk cannot be read further for a learner", { why });
}
