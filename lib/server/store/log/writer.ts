// Writes transaction logs (storage.md 2). Records are buffered and written in batches, space is
// allocated ahead, and a new file begins on request or at the size limit. group_commit.ts decides
// when a batch is written. Must agree with FileTxnLog and FilePadding of Java, except that we cut
// off the padding of a finished file, which no reader needs.

import { ADLER32_START, adler32OfView } from "../../../base/adler32.ts";
import { assert } from "../../../base/assert.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { Disk, Done, Flushed } from "../../../ports.ts";
import { writeFileHeader } from "../../../codec/records/disk.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { LOG_HEADER_SIZE, LOG_MAGIC, LOG_VERSION, RECORD_END, RECORD_HEAD_SIZE } from "./reader.ts";
import { type LogEnding, tailOf } from "../file_end.ts";
import { join, logName } from "../names.ts";

/** When less space than this is left after the write position, more is allocated. */
const ROOM = 4096;
const SCRATCH = 1 << 14;

export interface LogWriterOptions {
  /** Bytes to allocate at a time; 0 or less for none. */
  readonly preallocate: number;
  /**
   * A file longer than this, including padding, is finished after a batch; 0 or less for no limit.
   */
  readonly sizeLimit: number;
  /** False: a batch is done when the system has accepted it (`forceSync=no`). */
  readonly flushes: boolean;
  /** Added to the name of every file. The caller renames the file when it is finished. */
  readonly ending?: string;
  /** A new file is about to be created. */
  readonly begins?: (path: string) => void;
  /** A batch is done, and its file ends like this now. */
  readonly logged?: (end: LogEnding) => void;
  /** A new file has found no folder. True: the folder exists again. */
  readonly makeFolder?: () => boolean;
}

interface Segment {
  readonly path: string;
  out: Output;
  /** Position of the first buffered byte. */
  written: number;
  /** The current length of the file, and the length that it should have. */
  allocated: number;
  size: number;
  isFinished: boolean;
  lastZxid: Zxid;
}

export class LogWriter {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #options: LogWriterOptions;
  /** The newest file; null when it is closed. */
  #current: Segment | null = null;
  /** The files before it that the next batch finishes, oldest first. */
  readonly #rolled: Segment[] = [];
  /** A buffer whose batch is on disk. Two buffers are used alternately. */
  #spare: Output | null = null;
  #isRolling = true;
  #count = 0;

  constructor(disk: Disk, dir: string, options: LogWriterOptions) {
    this.#disk = disk;
    this.#dir = dir;
    this.#options = options;
  }

  /** Number of records that are not part of a batch yet. */
  get buffered(): number {
    return this.#count;
  }

  /** Whether a file is still open. */
  get isOpen(): boolean {
    return this.#current !== null;
  }

  /** The file for the next record, unless a new one begins. */
  get path(): string | null {
    return this.#isRolling ? null : this.#current?.path ?? null;
  }

  /** Buffers a record; returns its size on disk. */
  append(txn: Txn): number {
    const segment = this.#isRolling ? this.#begin(txn.header.zxid) : this.#current;
    assert(segment !== null, "an open log has a segment");
    this.#makeRoom(segment);
    const out = segment.out;
    const before = out.size;
    out.int(0); // the checksum is a long
    const checksumAt = out.reserve();
    out.buffer(txn.bytes);
    const entryAt = before + RECORD_HEAD_SIZE;
    out.patch(checksumAt, adler32OfView(ADLER32_START, out.dataView, entryAt, out.size) | 0);
    out.byte(RECORD_END);
    segment.lastZxid = txn.header.zxid;
    this.#count += 1;
    return out.size - before;
  }

  /** The next record starts a new file. */
  roll(): void {
    this.#isRolling = true;
  }

  /**
   * Writes everything that is buffered; `done` is called when it is durable. There is one batch at
   * a time; the next one may be started from within `done`. Files are flushed in order: after a
   * crash, a later file must not follow a gap in an earlier one. Fault CORRUPT: a new file exists
   * already.
   */
  commit(done: Flushed): void {
    const last = this.#current;
    assert(this.#count > 0 && last !== null, "a batch is not empty");
    this.#count = 0;
    const { out } = last;
    last.out = this.#spare ?? new Output(SCRATCH);
    this.#spare = null;
    last.isFinished = this.#isRolling;
    if (last.isFinished) this.#current = null;
    const over: Flushed = (fault, diskMs) => {
      if (this.#current === last) this.#limit(last);
      // Without a flush, the disk may still use the bytes.
      if (fault === null && this.#options.flushes) this.#spare = out;
      out.reset();
      done(fault, diskMs);
    };
    const { lastZxid } = last;
    if (this.#rolled.length === 0) return this.#commitSegment(last, out.view(), lastZxid, over);
    this.#finishEach(this.#rolled.splice(0), (fault) => {
      if (fault === null) this.#commitSegment(last, out.view(), lastZxid, over);
      else over(fault);
    });
  }

  /** Finishes the files one after another, and stops at the first fault. */
  #finishEach(segments: Segment[], done: Done): void {
    const segment = segments.shift();
    if (segment === undefined) return done(null);
    segment.isFinished = true;
    this.#commitSegment(segment, segment.out.view(), segment.lastZxid, (fault) => {
      if (fault === null) this.#finishEach(segments, done);
      else done(fault);
    });
  }

  #limit(segment: Segment): void {
    const { sizeLimit } = this.#options;
    if (sizeLimit > 0 && segment.allocated > sizeLimit) this.roll();
  }

  /** Closes the current file and cuts off its padding. Nothing may be buffered. */
  close(done: Done): void {
    assert(this.#count === 0, "nothing is buffered when the log is closed");
    this.roll();
    const segment = this.#current;
    this.#current = null;
    if (segment === null) return done(null);
    this.#trim(segment);
    this.#disk.flush(segment.path, done);
    this.#disk.release(segment.path);
  }

  #commitSegment(segment: Segment, bytes: Uint8Array, lastZxid: Zxid, done: Flushed): void {
    if (bytes.length === 0) {
      if (segment.isFinished) {
        this.#trim(segment);
        this.#disk.release(segment.path);
      }
      return done(null);
    }
    const at = segment.written;
    segment.written += bytes.length;
    const end = { path: segment.path, size: segment.written, tail: tailOf(bytes), lastZxid };
    const over: Flushed = (fault, diskMs) => {
      if (fault === null) this.#options.logged?.(end);
      done(fault, diskMs);
    };
    if (at > 0) return this.#write(segment, at, bytes, over);
    this.#disk.later("size", [segment.path], (size) => {
      if (isFault(size)) return over(size);
      if ((size ?? 0) === 0) {
        return this.#writeFirst(segment, bytes, this.#orGiveUp(segment.path, over));
      }
      // Java would overwrite such a file. Recovery has removed all files that may be overwritten.
      over(
        new Fault("CORRUPT", "a transaction log of this name exists already", {
          where: segment.path,
          hint: "two servers may be using this folder",
        }),
      );
    });
  }

  /** If somebody has removed the folder, an end of the server would lose the only copy of its tree. */
  #writeFirst(segment: Segment, bytes: Uint8Array, done: Flushed): void {
    this.#write(segment, 0, bytes, (fault, diskMs) => {
      if (fault?.detail.system !== "ENOENT" || this.#options.makeFolder?.() !== true) {
        return done(fault, diskMs);
      }
      this.#disk.release(segment.path);
      segment.allocated = 0;
      this.#write(segment, 0, bytes, done);
    });
  }

  #write(segment: Segment, at: number, bytes: Uint8Array, done: Flushed): void {
    segment.allocated = Math.max(segment.allocated, segment.written);
    this.#disk.write(segment.path, at, bytes, this.#options.flushes ? undefined : done);
    this.#fit(segment);
    if (this.#options.flushes) this.#disk.flush(segment.path, done);
    if (segment.isFinished) this.#disk.release(segment.path);
  }

  /**
   * Like `done`, but removes a new log whose first batch has failed. Nothing is lost, and Java
   * refuses an incomplete header.
   */
  #orGiveUp(path: string, done: Flushed): Flushed {
    return (fault, diskMs) => {
      if (fault === null) return done(null, diskMs);
      this.#disk.release(path);
      this.#disk.later("remove", [path], () => done(fault)); // the earlier fault is the one to report
    };
  }

  /**
   * Allocates space ahead, or cuts off what a finished file does not need. This happens after its
   * records were written: a full disk then cannot leave a file that contains only zeros, which Java
   * refuses.
   */
  #fit(segment: Segment): void {
    if (segment.isFinished) return this.#trim(segment);
    if (segment.size <= LOG_HEADER_SIZE || segment.size <= segment.allocated) return;
    segment.allocated = segment.size;
    this.#disk.resize(segment.path, segment.size);
  }

  #trim(segment: Segment): void {
    if (segment.allocated > segment.written) this.#disk.resize(segment.path, segment.written);
  }

  #begin(first: Zxid): Segment {
    const path = join(this.#dir, logName(first)) + (this.#options.ending ?? "");
    this.#options.begins?.(path);
    const out = new Output(SCRATCH);
    writeFileHeader(out, { magic: LOG_MAGIC, version: LOG_VERSION, dbid: 0n });
    const segment: Segment = {
      path,
      out,
      written: 0,
      allocated: 0,
      size: LOG_HEADER_SIZE,
      isFinished: false,
      lastZxid: first,
    };
    if (this.#current !== null) this.#rolled.push(this.#current);
    this.#current = segment;
    this.#isRolling = false;
    return segment;
  }

  /**
   * Allocates space as FilePadding does, so that files have the sizes of a Java server's
   * (storage.md 2.3).
   */
  #makeRoom(segment: Segment): void {
    const step = this.#options.preallocate;
    if (step <= 0) return;
    const position = segment.written + segment.out.size;
    if (position + ROOM < segment.size) return;
    segment.size = position > segment.size
      ? Math.floor((position + step) / step) * step
      : segment.size + step;
  }
}
