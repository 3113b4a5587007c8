// Reads transaction logs as Java does: FileTxnIterator, Util.readTxnBytes and FileTxnLog.truncate
// (storage.md 7.4 and 8). It reads one file after the other. A record without its end mark ends its
// file, wherever the record is. Nothing checks for holes.

import { adler32, ADLER32_START } from "../../base/adler32.ts";
import { Fault, isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import type { Disk } from "../../ports.ts";
import {
  LOG_HEADER_SIZE,
  LOG_MAGIC,
  RECORD_END,
  RECORD_HEAD_SIZE,
} from "../../server/store/log/reader.ts";
import { type DataFile, filesOf, LOG } from "../../server/store/names.ts";
import { decodeTxn, type Txn } from "../../codec/txn/txn.ts";

export class JavaLogReader {
  /** The current transaction; null after the last one. */
  txn: Txn | null = null;
  readonly #disk: Disk;
  readonly #removesEmptyLog: boolean;
  /** Files that are still to be read, the next one last. */
  readonly #files: DataFile[] = [];
  #file: DataFile | null = null;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** Where the current transaction begins in its file. */
  #start = 0;

  /**
   * Begins at the first transaction at or above `from`; without `isExact`, at the first transaction
   * of the file that may contain it. Fault CORRUPT: Java does not start on these files.
   */
  constructor(disk: Disk, dir: string, from: Zxid, isExact = true, removesEmptyLog = true) {
    this.#disk = disk;
    this.#removesEmptyLog = removesEmptyLog;
    for (const file of filesOf(disk, dir, LOG).reverse()) {
      this.#files.push(file);
      if (file.zxid < from) break;
    }
    this.#open();
    this.next();
    while (isExact && this.txn !== null && this.txn.header.zxid < from) this.next();
  }

  /** Length of the files after the current one. Java compares it with its limit for a DIFF. */
  get sizeBehind(): number {
    return this.#files.reduce((sum, { path }) => sum + (this.#disk.size(path) ?? 0), 0);
  }

  next(): boolean {
    while (this.#file !== null) {
      this.txn = this.#record();
      if (this.txn !== null) return true;
      this.#open();
    }
    this.txn = null;
    return false;
  }

  /** The current transaction and those after it, up to the first that cannot be read. */
  *rest(): Generator<Txn, void> {
    while (this.txn !== null) {
      yield this.txn;
      try {
        this.next();
      } catch (error) {
        if (!isFault(error, "CORRUPT")) throw error;
        return;
      }
    }
  }

  /**
   * Cuts the current file after the current transaction, and removes the files after it. False:
   * there is no current file, which ends a Java server (exit code 13).
   */
  truncateHere(): boolean {
    if (this.#file === null) return false;
    this.#cut(this.#file, this.#at);
    return true;
  }

  /** Removes the current transaction and everything after it. */
  removeRest(): void {
    if (this.#file !== null) this.#cut(this.#file, this.#start);
  }

  #cut(file: DataFile, length: number): void {
    this.#disk.truncate(file.path, length);
    for (const { path } of this.#files.reverse()) this.#disk.remove(path);
  }

  #open(): void {
    const file = this.#files.pop() ?? null;
    this.#file = file;
    if (file === null) return;
    this.#bytes = this.#disk.read(file.path);
    this.#at = LOG_HEADER_SIZE;
    if (this.#bytes.length < LOG_HEADER_SIZE) {
      const isEmptyTail = this.#files.length === 0 && this.#bytes.length === 0;
      if (!isEmptyTail || !this.#removesEmptyLog) throw broken(file, "it ends inside its header");
      this.#disk.remove(file.path);
      this.#file = null;
    } else if (new DataView(this.#bytes.buffer).getInt32(0) !== LOG_MAGIC) {
      throw broken(file, "invalid magic number");
    }
  }

  /** Null: the file has ended. */
  #record(): Txn | null {
    const bytes = this.#bytes;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const start = this.#at + RECORD_HEAD_SIZE;
    if (start > bytes.length) return null;
    const length = view.getInt32(start - 4);
    if (length === 0) return null;
    if (length < 0) throw broken(this.#file, `unreasonable length ${length}`);
    const end = start + length;
    if (end >= bytes.length || bytes[end] !== RECORD_END) return null;
    const sum = BigInt(adler32(ADLER32_START, bytes, start, end));
    if (sum !== view.getBigInt64(this.#at)) throw broken(this.#file, "CRC check failed");
    this.#start = this.#at;
    this.#at = end + 1;
    return decodeTxn(bytes.slice(start, end));
  }
}

const broken = (file: DataFile | null, why: string): Fault =>
  new Fault("CORRUPT", `Java does not start on this transaction log: ${why}`, {
    where: file?.path ?? "",
  });

/** The zxid of the last transaction that can be read in the log; -1 when the log has none. */
export function lastLogged(disk: Disk, dir: string, from: Zxid): Zxid {
  let last: Zxid = -1n;
  for (const { header } of new JavaLogReader(disk, dir, from, false).rest()) last = header.zxid;
  return last;
}
