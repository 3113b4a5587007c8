// Reads durable transactions from the log while it is being written, for a learner that catches up.
// It remembers its place, so it passes each record once, and one call reads only a few megabytes.

import { Fault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import { decodeTxn, type Txn } from "../../txn/txn.ts";
import { filesFrom, filesOf, LOG } from "../names.ts";
import type { ReadingDisk } from "../reading_disk.ts";
import { LOG_HEADER_SIZE, LogReader } from "./reader.ts";

/** A call ends after this many bytes of the log, whether it returns or skips them. */
const READ_BYTES = 4 << 20;

export class LogTail {
  readonly #disk: ReadingDisk;
  readonly #dir: string;
  #path = "";
  #offset = 0;

  constructor(disk: ReadingDisk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  /**
   * Consecutive txns from `first` on, up to `last` at most; none if it only came nearer to `first`.
   * They must be durable, and later than those of earlier calls. Faults: CORRUPT, DISK.
   */
  read(first: Zxid, last: Zxid): Txn[] {
    const [file, following] = filesFrom(filesOf(this.#disk, this.#dir, LOG), first);
    if (file === undefined) throw missing(first, this.#dir);
    if (file.path !== this.#path) this.#offset = LOG_HEADER_SIZE;
    this.#path = file.path;
    // A reader reads ahead, so an older one would have the padding in place of newer records.
    const reader = new LogReader(this.#disk, file.path);
    reader.continueAt(this.#offset);
    const stop = this.#offset + READ_BYTES;
    const txns: Txn[] = [];
    for (let next = first; next <= last && next !== following?.zxid && this.#offset < stop;) {
      const record = reader.next();
      if (record === null || record.zxid > next) throw missing(next, file.path);
      this.#offset = record.end;
      if (record.zxid < next) continue;
      txns.push(decodeTxn(record.entry));
      next += 1n;
    }
    return txns;
  }
}

const missing = (zxid: Zxid, where: string): Fault =>
  new Fault("CORRUPT", `transaction ${hex(zxid)} cannot be read from the log`, { where });
