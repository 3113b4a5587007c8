// Reads all transactions after a zxid from several log files, in order and without a gap. A crash
// can only tear the end of the last file. A torn end of an earlier file is accepted if the next
// file continues with the next zxid: then a restart left it. Everything else is corruption: the
// start is refused, naming file, position and what to do.
//
// Java (FileTxnLog) skips gaps before 3.9.4, and always skips bad ends of files; storage.md 7.4 and
// H-R11 describe the consequences.

import { Fault } from "../../../base/errors.ts";
import { counterOf, epochOf, hex, type Zxid } from "../../../base/ids.ts";
import type { Trace } from "../../../base/trace.ts";
import type { ReadingDisk } from "../reading_disk.ts";
import { type LogEnd, LogReader, type LogRecord } from "./reader.ts";
import type { DataFile } from "../names.ts";

export interface HistoryOptions {
  /** Continue after gaps and backward steps, as Java before 3.9.4 did, with a warning for each. */
  readonly allowGaps: boolean;
  readonly note: Trace["note"];
}

/** A file that does not end normally. */
export interface OddEnd {
  readonly file: DataFile;
  readonly end: LogEnd;
}

export class LogHistory {
  readonly #disk: ReadingDisk;
  readonly #files: readonly DataFile[];
  readonly #after: Zxid;
  readonly #options: HistoryOptions;
  #index = 0;
  #reader: LogReader | null = null;
  #last: Zxid;
  /** A torn end, which is harmless only if the next record continues after it. */
  #torn: OddEnd | null = null;
  /** Whether the transaction was found after which reading starts. */
  hasStart = false;
  /** How the last file ends; set when everything has been read. */
  tail: OddEnd | null = null;
  /**
   * The torn end before the last returned record, if that record begins another epoch. Zxids do not
   * show whether transactions are missing between the two; the tree digests can.
   */
  seam: OddEnd | null = null;

  /** `files` are sorted and start at or before `after` (names.ts, filesFrom). */
  constructor(
    disk: ReadingDisk,
    files: readonly DataFile[],
    after: Zxid,
    options: HistoryOptions,
  ) {
    this.#disk = disk;
    this.#files = files;
    this.#after = after;
    this.#last = after;
    this.#options = options;
  }

  /** Zxid of the last returned record, or the start. */
  get last(): Zxid {
    return this.#last;
  }

  get file(): DataFile | null {
    return this.#files[this.#index] ?? null;
  }

  /** The next transaction above `after`. Faults: CORRUPT, DISK. */
  next(): LogRecord | null {
    while (this.#index < this.#files.length) {
      const file = this.#files[this.#index];
      this.#reader ??= new LogReader(this.#disk, file.path);
      const record = this.#reader.next();
      if (record === null) {
        this.#fileEnded(file, this.#reader.end);
      } else if (record.zxid > this.#after || this.#last > this.#after) {
        this.#check(file, record);
        this.#last = record.zxid;
        return record;
      } else if (record.zxid === this.#after) {
        this.hasStart = true;
      }
    }
    return null;
  }

  #fileEnded(file: DataFile, end: LogEnd | null): void {
    this.#reader = null;
    this.#index += 1;
    if (end === null) return;
    if (end.kind === "damaged") throw this.#corrupt(file, end);
    const isLast = this.#index === this.#files.length;
    if (isLast) this.tail = { file, end };
    if (end.kind !== "torn") return;
    if (!isLast) this.#torn = { file, end };
    this.#options.note("warn", "store", `a transaction log ends in ${end.why}`, {
      file: file.path,
      at: end.at,
      zxidBefore: hex(this.#last),
      cause: "the server was stopped during an unacknowledged write, or the file was cut later",
    });
  }

  #check(file: DataFile, record: LogRecord): void {
    const torn = this.#torn;
    this.#torn = null;
    this.seam = epochOf(record.zxid) === epochOf(this.#last) ? null : torn;
    if (follows(this.#last, record.zxid)) return;
    const step = record.zxid < this.#last ? "goes back" : "leaves a hole";
    const claim = `the transaction log ${step}: ${hex(record.zxid)} comes after ${hex(this.#last)}`;
    if (this.#options.allowGaps) {
      return this.#options.note("warn", "store", claim, { file: file.path, at: record.at });
    }
    throw new Fault("CORRUPT", claim, {
      where: torn === null
        ? `${file.path}, byte ${record.at}`
        : `${file.path}, byte ${record.at}; ${torn.file.path} is cut short at byte ${torn.end.at}`,
      zxidBefore: hex(this.#last),
      hint: "transactions are missing or two histories are mixed; restore the files of this " +
        "folder, or in an ensemble move it away and let the server copy from the leader. " +
        "zookeeper.test.allowDiscontinuousProposals=true starts with a tree that may be wrong",
    });
  }

  #corrupt(file: DataFile, end: LogEnd): Fault {
    const next = end.next === null ? "" : `, the next whole record is at byte ${end.next}`;
    return new Fault("CORRUPT", `the transaction log is damaged: ${end.why}${next}`, {
      where: `${file.path}, byte ${end.at}`,
      zxidBefore: hex(this.#last),
      hint: `the last good transaction before it is ${hex(this.#last)}; restore the file, or in ` +
        "an ensemble move the data folder away and let the server copy from the leader. " +
        `\`truncate -s ${end.at}\` on the file gives up what follows`,
    });
  }
}

/**
 * Whether `zxid` may directly follow `last`: the next counter, the first one of a later epoch, or
 * the same zxid (Java 3.9 gives an undecodable request the zxid of the previous transaction,
 * client.md 11).
 */
export function follows(last: Zxid, zxid: Zxid): boolean {
  if (zxid === last + 1n || zxid === last) return true;
  return epochOf(zxid) > epochOf(last) && counterOf(zxid) === 1n;
}
