// Reads a transaction log file record by record, and decides how it ends (storage.md 2 and 7.4).
// Java's FileTxnIterator takes a missing end byte anywhere for the end of the file, and so may
// silently drop transactions. Here there are three cases:
//
//   end      padding or nothing after a complete record
//   torn     an incomplete last record: a crash; it was never acknowledged
//   damaged  bytes that were correct before, or complete records after a bad one: not a crash
//
// history.ts decides over all files which of these are acceptable.

import { ADLER32_START, adler32OfView } from "../../../base/adler32.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { ReadingDisk } from "../reading_disk.ts";
import { fileSource, Window } from "../window.ts";
import { endOfData, firstNonZero, leadingZeros } from "../zeros.ts";

export const LOG_MAGIC = 0x5a4b4c47;
export const LOG_VERSION = 2;
export const LOG_HEADER_SIZE = 16;
/** Checksum and length before an entry. */
export const RECORD_HEAD_SIZE = 12;
export const RECORD_END = 0x42;
/** The size of a TxnHeader. No entry is shorter. */
const ENTRY_SIZE_MIN = 32;
const ZXID_IN_ENTRY = 12;
/** A device writes a sector completely or not at all: after a crash it is old or new. */
const SECTOR = 512;

export interface LogRecord {
  /** Position of the record in its file, and of what follows it. */
  readonly at: number;
  readonly end: number;
  readonly zxid: Zxid;
  /** Header, body and digest: a view that stays valid, into memory shared with other records. */
  readonly entry: Uint8Array;
}

export interface LogEnd {
  readonly kind: "end" | "torn" | "damaged";
  /** Position after the last complete record. Nothing from here on may be used. */
  readonly at: number;
  readonly why: string;
  /** Position of a complete record after a bad one. */
  readonly next: number | null;
}

/** The records of one file. `next` returns null at the end, and `end` then describes it. */
export class LogReader {
  readonly path: string;
  readonly #disk: ReadingDisk;
  #size: number;
  #window: Window;
  #end: LogEnd | null = null;
  version = 0;
  dbid = 0n;

  constructor(disk: ReadingDisk, path: string) {
    this.path = path;
    this.#disk = disk;
    this.#size = disk.size(path) ?? 0;
    this.#window = new Window(fileSource(disk, path));
    this.#header();
  }

  get end(): LogEnd | null {
    return this.#end;
  }

  /** Position of the next byte to read, to show progress. */
  get offset(): number {
    return this.#window.offset;
  }

  get size(): number {
    return this.#size;
  }

  next(): LogRecord | null {
    if (this.#end !== null) return null;
    const window = this.#window;
    if (!window.has(RECORD_HEAD_SIZE)) return this.#shortHead();
    const length = window.int(8);
    const checksumHigh = window.int(0);
    const checksum = window.int(4) >>> 0;
    if (checksumHigh === 0 && checksum === 0 && length === 0) return this.#padding();
    const at = window.offset;
    const end = at + RECORD_HEAD_SIZE + length + 1;
    if (length <= 0) return this.#bad(`a record with length ${length}`, at + RECORD_HEAD_SIZE);
    if (!this.#isWhole(length)) return this.#bad("a record without its end", end);
    const start = window.at + RECORD_HEAD_SIZE;
    const stop = start + length;
    if (window.bytes[stop] !== RECORD_END) return this.#bad("a record without its end mark", end);
    if (checksumHigh !== 0 || adler32OfView(ADLER32_START, window.view, start, stop) !== checksum) {
      return this.#bad("a record whose checksum differs", end);
    }
    if (length < ENTRY_SIZE_MIN) return this.#bad(`a record with length ${length}`, end);
    const zxid = window.long(RECORD_HEAD_SIZE + ZXID_IN_ENTRY);
    const entry = window.bytes.subarray(start, stop);
    window.at = stop + 1;
    return { at, end, zxid, entry };
  }

  /** Continues after the end when the file has grown, as that of a running server does. */
  again(): void {
    if (this.#end !== null) this.continueAt(this.#end.at);
  }

  /** `at`: the position of a record. */
  continueAt(at: number): void {
    this.#size = this.#disk.size(this.path) ?? 0;
    this.#window = new Window(fileSource(this.#disk, this.path, at), at);
    this.#end = null;
  }

  #header(): null {
    const window = this.#window;
    const isShort = !window.has(LOG_HEADER_SIZE);
    if (isShort || window.int(0) !== LOG_MAGIC) {
      const head = window.bytes.subarray(0, LOG_HEADER_SIZE);
      const isBegun = head.every((byte, i) => byte === 0 || byte === HEADER[i]);
      const isTorn = isBegun && endOfData(this.#disk, this.path, 0) <= LOG_HEADER_SIZE;
      const why = isShort ? "an incomplete header" : "not a transaction log";
      return this.#finish(isTorn ? "torn" : "damaged", 0, why);
    }
    this.version = window.int(4);
    this.dbid = window.long(8);
    window.at = LOG_HEADER_SIZE;
    return null;
  }

  #isWhole(length: number): boolean {
    const whole = RECORD_HEAD_SIZE + length + 1;
    // A false length must not make us read gigabytes to find that out.
    return this.#window.offset + whole <= this.#size && this.#window.has(whole);
  }

  #shortHead(): null {
    const { bytes, at, left, offset } = this.#window;
    const isPadding = bytes.subarray(at).every((byte) => byte === 0);
    if (isPadding) return this.#finish("end", offset, left === 0 ? "end of file" : "padding");
    return this.#finish("torn", offset, "a record without its end");
  }

  /** Zeros up to the end of the file are padding. If other bytes follow, they are not. */
  #padding(): null {
    const at = this.#window.offset;
    const first = this.#firstNonZero();
    if (first === null) return this.#finish("end", at, "padding");
    const written = endOfData(this.#disk, this.path, first);
    const next = this.#findRecord(Math.max(at, first - RECORD_HEAD_SIZE), written);
    if (next !== null) {
      return this.#finish("damaged", at, "zeros instead of records", next);
    }
    // A sector is written completely, so zeros and their neighbours in one sector were written
    // together.
    const sameSector = Math.floor(at / SECTOR) === Math.floor(first / SECTOR);
    const why = "zeros, followed by bytes that are not a record";
    return this.#finish(sameSector ? "damaged" : "torn", at, why);
  }

  /** The window's bytes are not read again: a running server may have put a record there since. */
  #firstNonZero(): number | null {
    const { bytes, at, left, offset } = this.#window;
    const zeros = leadingZeros(bytes.subarray(at));
    return zeros < left ? offset + zeros : firstNonZero(this.#disk, this.path, offset + left);
  }

  /** Handles an invalid record between the current position and `end`. */
  #bad(what: string, end: number): null {
    const at = this.#window.offset;
    const written = endOfData(this.#disk, this.path, at);
    const next = this.#findRecord(at + 1, written);
    if (next !== null) {
      return this.#finish("damaged", at, `${what}, with complete records after it`, next);
    }
    if (end <= written) return this.#finish("damaged", at, what);
    if (this.#isWholeUpTo(at, written)) {
      return this.#finish("damaged", at, "the length of a record was changed");
    }
    return this.#finish("torn", at, what);
  }

  /** Whether the bytes from `at` to `end` are a complete record, except for its length. */
  #isWholeUpTo(at: number, end: number): boolean {
    const size = end - at;
    if (size <= RECORD_HEAD_SIZE + ENTRY_SIZE_MIN) return false;
    const window = new Window(fileSource(this.#disk, this.path, at), at);
    if (!window.has(size) || window.bytes[size - 1] !== RECORD_END) return false;
    const sum = adler32OfView(ADLER32_START, window.view, RECORD_HEAD_SIZE, size - 1);
    return sum === window.int(4) >>> 0;
  }

  /** Position of the first complete record that begins between `from` and `to`. */
  #findRecord(from: number, to: number): number | null {
    const window = new Window(fileSource(this.#disk, this.path, from), from);
    while (window.offset < to && window.has(RECORD_HEAD_SIZE + ENTRY_SIZE_MIN + 1)) {
      const length = window.int(8);
      const end = RECORD_HEAD_SIZE + length;
      const isPossible = window.int(0) === 0 && length >= ENTRY_SIZE_MIN &&
        window.offset + end < this.#size && window.has(end + 1) &&
        window.bytes[window.at + end] === RECORD_END;
      if (isPossible) {
        const start = window.at + RECORD_HEAD_SIZE;
        const sum = adler32OfView(ADLER32_START, window.view, start, start + length);
        if (sum === window.int(4) >>> 0) return window.offset;
      }
      window.at += 1;
    }
    return null;
  }

  #finish(kind: LogEnd["kind"], at: number, why: string, next: number | null = null): null {
    this.#end = kind === "damaged" && this.#isWrittenSince(at)
      ? { kind: "end", at, why: "still being written", next: null }
      : { kind, at, why, next };
    return null;
  }

  /**
   * Whether a running writer has completed the bytes at `at` since they were read. It writes in
   * order, so they are complete by the time that anything after them can be seen.
   */
  #isWrittenSince(at: number): boolean {
    this.#size = this.#disk.size(this.path) ?? 0;
    if (at > 0) return this.#findRecord(at, at + 1) !== null;
    const window = new Window(fileSource(this.#disk, this.path));
    return window.has(LOG_HEADER_SIZE) && window.int(0) === LOG_MAGIC;
  }
}

const HEADER = Uint8Array.of(0x5a, 0x4b, 0x4c, 0x47, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0);
