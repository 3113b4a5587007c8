// Makes transactions durable, several with one flush. While one flush is in progress, new
// transactions wait and share the next one. gathering.ts may hold that one back for a moment.
// Only this file knows which transactions are on disk.
//
// A failed write is final. It is not repeated, because after a failed flush nobody knows what the
// device has. Nothing is acknowledged afterwards. Must agree with SyncRequestProcessor.

import { assert } from "../../../base/assert.ts";
import type { Fault } from "../../../base/errors.ts";
import { hex, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Done } from "../../../ports.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { Gathering } from "./gathering.ts";
import type { StoreOptions, StorePorts } from "../options.ts";
import { LogWriter, type LogWriterOptions } from "./writer.ts";

/** A completed flush, for histograms. */
export interface FlushInfo {
  readonly txns: number;
  /** From the start of the flush until the server knew of its end. */
  readonly millis: Millis;
  /** The part of that time which the disk took. */
  readonly diskMs: Millis;
}

export interface CommitHandler extends Pick<LogWriterOptions, "begins" | "logged" | "makeFolder"> {
  /** Everything up to this zxid is on disk. */
  durable(upTo: Zxid): void;
  flushed(flush: FlushInfo): void;
  failed(fault: Fault): void;
  /** Calls `go` when the next batch may be written; at once if it may be now. */
  whenAllowed(go: () => void): void;
}

export class GroupCommit {
  readonly #ports: StorePorts;
  readonly #options: StoreOptions;
  readonly #log: LogWriter;
  readonly #handler: CommitHandler;
  readonly #gathering = new Gathering();
  #fault: Fault | null = null;
  #appended: Zxid;
  #durable: Zxid;
  #isFlushing = false;
  #flushBegan: Millis = 0;
  #unflushedBytes = 0;
  #postponedUntil: Millis | null = null;
  #lastFlush: Millis = 0;
  #whenIdle: (() => void)[] = [];
  #whenDurable: { readonly zxid: Zxid; readonly go: () => void }[] = [];

  /** `last` is the newest zxid on disk. Logs are created in `dir`. */
  constructor(
    ports: StorePorts,
    options: StoreOptions,
    dir: string,
    last: Zxid,
    handler: CommitHandler,
  ) {
    this.#ports = ports;
    this.#options = options;
    this.#handler = handler;
    this.#appended = last;
    this.#durable = last;
    this.#log = new LogWriter(ports.disk, dir, {
      preallocate: options.preAllocSizeKb * 1024,
      sizeLimit: options.txnLogSizeLimitKb * 1024,
      flushes: options.forceSync,
      begins: handler.begins,
      logged: handler.logged,
      makeFolder: handler.makeFolder,
    });
  }

  get appended(): Zxid {
    return this.#appended;
  }

  get durable(): Zxid {
    return this.#durable;
  }

  get fault(): Fault | null {
    return this.#fault;
  }

  /** When the flush in progress began; null without one. */
  get flushBegan(): Millis | null {
    return this.#isFlushing ? this.#flushBegan : null;
  }

  /** Bytes of the records that are not on disk yet. They are all in memory. */
  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  /** The file for the next record, unless a new one begins. */
  get path(): string | null {
    return this.#log.path;
  }

  get isBusy(): boolean {
    return this.#isFlushing || this.#log.buffered > 0;
  }

  /** Whether a log file is open. Before reading or changing the files, {@link close} it. */
  get isOpen(): boolean {
    return this.isBusy || this.#log.isOpen;
  }

  /** When {@link turn} must be called even if nothing happens; null when it need not be. */
  get deadline(): Millis | null {
    return this.#postponedUntil;
  }

  /** Buffers a transaction; returns its size in the log, or 0 after a failure. */
  append(txn: Txn): number {
    if (this.#fault !== null) return 0;
    const { zxid } = txn.header;
    if (zxid <= this.#appended) {
      this.#ports.note("warn", "store", "the zxid of a transaction is not above the previous one", {
        zxid: hex(zxid),
        before: hex(this.#appended),
      });
    }
    const size = this.#log.append(txn);
    this.#unflushedBytes += size;
    this.#gathering.appended(txn);
    if (zxid > this.#appended) this.#appended = zxid;
    return size;
  }

  /** The next transaction starts a new file. */
  roll(): void {
    this.#log.roll();
  }

  /** Like {@link roll}, and calls `done` when the files so far are closed. Appending may go on. */
  finishFile(done: Done): void {
    this.roll();
    this.afterDurable(this.#appended, () => {
      // The batch that begins a new file also closes the one before it.
      if (this.isBusy) this.afterDurable(this.#appended, () => done(null));
      else this.close(done);
    });
  }

  /** Flushes what was appended, unless a flush is in progress or should be postponed. */
  turn(): void {
    if (this.#fault !== null || this.#isFlushing || this.#log.buffered === 0) return;
    const now = this.#ports.clock.now().mono;
    this.#postponedUntil = this.#waitsUntil(now);
    if (this.#postponedUntil === null) this.#flush(now);
  }

  /** Null: the batch is flushed now. An operator's `flushDelay` replaces our own rule. */
  #waitsUntil(now: Millis): Millis | null {
    const { flushDelayMs, maxBatchSize, forceSync } = this.#options;
    if (maxBatchSize > 0 && this.#log.buffered >= maxBatchSize) return null;
    if (flushDelayMs <= 0) return forceSync ? this.#gathering.waitsUntil(now) : null;
    const until = this.#lastFlush + flushDelayMs;
    return now < until ? until : null;
  }

  /** Calls `done` when everything appended is on disk, or with the fault that prevents it. */
  drain(done: Done): void {
    this.#flushRest();
    const look = () => {
      this.#flushRest();
      if (this.#fault === null && this.isBusy) this.#whenIdle.push(look);
      else done(this.#fault);
    };
    if (this.#isFlushing) this.#whenIdle.push(look);
    else this.#ports.clock.soon(look);
  }

  /** Calls `go` when the log is on disk up to `zxid`, or completely if it ends before. */
  afterDurable(zxid: Zxid, go: () => void): void {
    const awaited = zxid < this.#appended ? zxid : this.#appended;
    if (awaited <= this.#durable) return go();
    this.#whenDurable.push({ zxid: awaited, go });
  }

  /** Closes the current file. Nothing may be waiting to be written. */
  close(done: Done): void {
    assert(!this.isBusy, "a log is closed when it is idle");
    this.#log.close(done);
  }

  /** The disk has failed; nothing is written from now on. */
  fail(fault: Fault): void {
    if (this.#fault !== null) return;
    this.#fault = fault;
    this.#whenDurable = [];
    this.#handler.failed(fault);
    this.#idle();
  }

  /** Does not wait for company: a server that stops has no alarm that would end the wait. */
  #flushRest(): void {
    if (this.#fault !== null || this.#isFlushing || this.#log.buffered === 0) return;
    this.#flush(this.#ports.clock.now().mono);
  }

  #flush(begun: Millis): void {
    this.#isFlushing = true;
    this.#flushBegan = begun;
    this.#postponedUntil = null;
    this.#handler.whenAllowed(this.#write);
  }

  readonly #write = (): void => {
    const begun = this.#flushBegan;
    const upTo = this.#appended;
    const txns = this.#log.buffered;
    const bytes = this.#unflushedBytes;
    this.#gathering.flushing(begun);
    this.#log.commit((fault, measuredMs) => {
      this.#isFlushing = false;
      if (fault !== null) this.fail(fault);
      if (this.#fault !== null) return this.#idle(); // also after an earlier fault
      const now = this.#ports.clock.now().mono;
      this.#lastFlush = now;
      this.#gathering.flushed(now, now - begun);
      const diskMs = measuredMs ?? now - begun;
      this.#warnIfSlow(diskMs);
      this.#durable = upTo;
      this.#unflushedBytes -= bytes;
      this.#handler.flushed({ txns, millis: now - begun, diskMs });
      this.turn(); // the disk works on the next batch while this one is applied
      this.#handler.durable(upTo);
      this.#tellDurable();
      this.turn();
      this.#idle();
    });
  };

  #warnIfSlow(millis: Millis): void {
    if (!this.#options.forceSync || millis <= this.#options.fsyncWarningThresholdMs) return;
    const text = `fsync-ing the write ahead log took ${Math.round(millis)}ms`;
    this.#ports.note("warn", "store", text, {
      millis: Math.round(millis),
      file: this.#log.path,
      hint: "acknowledgements wait for it; put the log on a separate device",
    });
  }

  #tellDurable(): void {
    if (this.#whenDurable.length === 0) return;
    const ready = this.#whenDurable.filter(({ zxid }) => zxid <= this.#durable);
    if (ready.length === 0) return;
    this.#whenDurable = this.#whenDurable.filter(({ zxid }) => zxid > this.#durable);
    for (const { go } of ready) go();
  }

  #idle(): void {
    if (this.#isFlushing || this.#whenIdle.length === 0) return;
    const waiting = this.#whenIdle;
    this.#whenIdle = [];
    for (const look of waiting) look();
  }
}
