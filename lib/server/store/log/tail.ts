// Reads durable transactions from the log while it is being written, for a learner that catches up.
// It remembers its place, so it passes each record once, and one call reads only a few megabytes.

import { Fault, isFault } from "../../../base/errors.ts";
import { hex, type Zxid } from "../../../base/ids.ts";
import { decodeTxn, type Txn } from "../../../codec/txn/txn.ts";
import type { Ask } from "../asking.ts";
import { filesFrom, filesOf, LOG } from "../names.ts";
import { ReadAhead } from "../read_ahead.ts";
import { LOG_HEADER_SIZE, LogReader } from "./reader.ts";

/** A call ends after this many bytes of the log, whether it returns or skips them. */
const READ_BYTES = 4 << 20;

export class LogTail {
  readonly #ask: Ask;
  readonly #dir: string;
  #path = "";
  #offset = 0;

  constructor(ask: Ask, dir: string) {
    this.#ask = ask;
    this.#dir = dir;
  }

  /**
   * Consecutive txns from `first` on, up to `last` at most; none if it only came nearer to `first`.
   * They must be durable, and later than those of earlier calls. One call at a time.
   * Faults: CORRUPT, DISK.
   */
  read(first: Zxid, last: Zxid, done: (txns: Txn[] | Fault) => void): void {
    // Readers read ahead, so older ones would have the padding in place of newer records.
    const disk = new ReadAhead(this.#ask);
    disk.run(() => this.#open(disk, first), (opened) => {
      if (isFault(opened)) return done(opened);
      const { reader, following } = opened;
      const stop = this.#offset + READ_BYTES;
      const txns: Txn[] = [];
      let next = first;
      disk.run(() => {
        while (next <= last && next !== following && this.#offset < stop) {
          const record = reader.next();
          if (record === null || record.zxid > next) throw missing(next, reader.path);
          this.#offset = record.end;
          if (record.zxid < next) continue;
          txns.push(decodeTxn(record.entry));
          next += 1n;
        }
        return txns;
      }, done);
    });
  }

  /** `following`: the first zxid of the next file. */
  #open(disk: ReadAhead, first: Zxid): { reader: LogReader; following: Zxid | null } {
    const [file, following] = filesFrom(filesOf(disk, this.#dir, LOG), first);
    if (file === undefined) throw missing(first, this.#dir);
    if (file.path !== this.#path) this.#offset = LOG_HEADER_SIZE;
    this.#path = file.path;
    const reader = new LogReader(disk, file.path);
    reader.continueAt(this.#offset);
    return { reader, following: following?.zxid ?? null };
  }
}

const missing = (zxid: Zxid, where: string): Fault =>
  new Fault("CORRUPT", `transaction ${hex(zxid)} cannot be read from the log`, { where });
