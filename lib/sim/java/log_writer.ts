// Writes transaction logs as Java does: FileTxnLog, FilePadding and SyncRequestProcessor
// (storage.md 2 and 6). Each process and each snapshot begins a new file. Padding is not removed.
// One flush serves all transactions that wait, and their callbacks follow in order.

import { adler32, ADLER32_START } from "../../base/adler32.ts";
import { type Fault, isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Disk } from "../../ports.ts";
import { writeFileHeader } from "../../codec/records/disk.ts";
import {
  LOG_HEADER_SIZE,
  LOG_MAGIC,
  LOG_VERSION,
  RECORD_END,
} from "../../server/store/log/reader.ts";
import { join, logName } from "../../server/store/names.ts";
import type { Txn } from "../../codec/txn/txn.ts";

/** Room that must be left after the end of the records. With less, the file is made longer. */
const ROOM = 4096;

interface Segment {
  readonly path: string;
  readonly out: Output;
  written: number;
  size: number;
}

export class JavaLogWriter {
  /** The highest zxid that was appended. */
  appended: Zxid;
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #padding: number;
  readonly #failed: (fault: Fault) => void;
  /** Files with something to flush, and the current one: the last, unless the log was rolled. */
  #segments: Segment[] = [];
  #isRolled = true;
  #isFlushing = false;
  #waiting: (() => void)[] = [];
  #whenIdle: (() => void)[] = [];

  /** `padding` is `preAllocSize` in bytes. `failed` is called once when the disk fails. */
  constructor(
    disk: Disk,
    dir: string,
    padding: number,
    last: Zxid,
    failed: (fault: Fault) => void,
  ) {
    this.#disk = disk;
    this.#dir = dir;
    this.#padding = padding;
    this.appended = last;
    this.#failed = failed;
  }

  /** `flushed` is called when the transaction is on disk. */
  append(txn: Txn, flushed: () => void = () => {}): void {
    const { zxid } = txn.header;
    if (zxid > this.appended) this.appended = zxid;
    const segment = this.#isRolled ? this.#tryToBegin(zxid) : this.#segments.at(-1);
    if (segment === undefined) return;
    this.#pad(segment);
    writeRecord(segment.out, txn);
    this.#waiting.push(flushed);
  }

  /** The next transaction begins a new file. */
  roll(): void {
    this.#isRolled = true;
  }

  /** The log was cut back to `last`: begins a new file. No transaction may be waiting. */
  reopen(last: Zxid): void {
    for (const { path } of this.#segments) this.#disk.release(path);
    this.#segments = [];
    this.#isRolled = true;
    this.appended = last;
  }

  /** Flushes what waits, unless a flush is under way. */
  turn(): void {
    if (this.#isFlushing || this.#waiting.length === 0) return;
    this.#isFlushing = true;
    const flushed = this.#waiting;
    this.#waiting = [];
    const segments = [...this.#segments];
    this.#segments = this.#isRolled ? [] : segments.slice(-1);
    const next = (fault: Fault | null): void => {
      if (fault !== null) return this.#failed(fault);
      const segment = segments.shift();
      if (segment !== undefined) {
        this.#write(segment);
        this.#disk.flush(segment.path, next);
        if (!this.#segments.includes(segment)) this.#disk.release(segment.path);
        return;
      }
      this.#isFlushing = false;
      for (const each of flushed) each();
      this.turn();
      this.#idle();
    };
    next(null);
  }

  /** Calls `done` when everything is on disk. */
  drain(done: () => void): void {
    this.#whenIdle.push(done);
    this.turn();
    this.#idle();
  }

  #idle(): void {
    if (this.#isFlushing || this.#waiting.length > 0) return;
    const waiting = this.#whenIdle;
    this.#whenIdle = [];
    for (const done of waiting) done();
  }

  /** Undefined when the disk is full: the server knows it already. */
  #tryToBegin(zxid: Zxid): Segment | undefined {
    try {
      return this.#begin(zxid);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#failed(error);
    }
  }

  #begin(zxid: Zxid): Segment {
    const path = join(this.#dir, logName(zxid));
    const out = new Output(1 << 12);
    writeHead(out);
    // An existing file of that name is overwritten. Its header is written to disk as a whole
    // (spared): a start fails on a shorter one.
    this.#disk.replaceNow(path, out.take());
    const segment = { path, out, written: LOG_HEADER_SIZE, size: LOG_HEADER_SIZE };
    this.#segments.push(segment);
    this.#isRolled = false;
    return segment;
  }

  #write(segment: Segment): void {
    if (segment.out.size === 0) return;
    const bytes = segment.out.take();
    this.#disk.write(segment.path, segment.written, bytes);
    segment.written += bytes.length;
  }

  #pad(segment: Segment): void {
    const position = segment.written + segment.out.size;
    if (this.#padding <= 0 || position + ROOM < segment.size) return;
    const size = Math.max(position, segment.size) + this.#padding;
    segment.size = position > segment.size ? size - size % this.#padding : size;
    this.#disk.resize(segment.path, segment.size);
  }
}

function writeRecord(out: Output, { bytes }: Txn): void {
  out.words(0, adler32(ADLER32_START, bytes) | 0);
  out.int(bytes.length);
  out.raw(bytes);
  out.byte(RECORD_END);
}

const writeHead = (out: Output): void =>
  writeFileHeader(out, { magic: LOG_MAGIC, version: LOG_VERSION, dbid: 0n });

/** Writes a complete log file with these transactions, durable at once. */
export function writeLogFile(disk: Disk, dir: string, txns: readonly Txn[]): void {
  if (txns.length === 0) return;
  const out = new Output();
  writeHead(out);
  for (const txn of txns) writeRecord(out, txn);
  disk.replaceNow(join(dir, logName(txns[0].header.zxid)), out.take());
}
