// Writes the logs of a history. The current file has a temporary name. It gets its final name when
// it is complete and durable, so that a copy of the folder never has an incomplete log under a
// final name.

import { type Fault, isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import type { Clock, Disk } from "../../ports.ts";
import { TEMPORARY } from "../../server/store/names.ts";
import { LogWriter } from "../../server/store/log/writer.ts";
import type { Txn } from "../../codec/txn/txn.ts";

export class LogFiles {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #log: LogWriter;
  readonly #failed: (fault: Fault) => void;
  /** The newest zxid that arrived, the newest that the writer got, and the newest on disk. */
  #appended: Zxid;
  #buffered: Zxid;
  #durable: Zxid;
  /** Bytes in the current file. */
  #size = 0;
  /** Bytes that are not on disk yet, and those of them that the next flush takes. */
  #backlog = 0;
  #batchBytes = 0;
  #isTurnDue = false;
  #isBusy = false;
  #hasFailed = false;
  /** Transactions that arrive while the current file is being finished; null at other times. */
  #held: Txn[] | null = null;
  #whenFinished: (() => void)[] = [];
  #whenDurable: { readonly zxid: Zxid; readonly go: () => void }[] = [];

  /**
   * `last` is the newest zxid in the history. `failed` is called at most once, as the last call.
   */
  constructor(
    disk: Disk,
    clock: Clock,
    dir: string,
    last: Zxid,
    failed: (fault: Fault) => void,
  ) {
    this.#disk = disk;
    this.#clock = clock;
    this.#appended = last;
    this.#buffered = last;
    this.#durable = last;
    this.#failed = failed;
    this.#log = new LogWriter(disk, dir, {
      preallocate: 0,
      sizeLimit: 0,
      flushes: true,
      ending: TEMPORARY,
    });
  }

  get appended(): Zxid {
    return this.#appended;
  }

  get size(): number {
    return this.#size;
  }

  get backlog(): number {
    return this.#backlog;
  }

  append(txn: Txn): void {
    if (this.#hasFailed) return;
    this.#appended = txn.header.zxid;
    this.#backlog += txn.bytes.length;
    if (this.#held !== null) this.#held.push(txn);
    else this.#buffer(txn);
  }

  /** Calls `go` when the logs are on disk up to `zxid`. */
  afterDurable(zxid: Zxid, go: () => void): void {
    if (zxid <= this.#durable) go();
    else this.#whenDurable.push({ zxid, go });
  }

  /** Completes the files of all transactions so far. The next one begins another file. */
  finish(done: () => void): void {
    const needsNextFile = this.#held !== null && this.#held.length > 0;
    this.#whenFinished.push(needsNextFile ? () => this.finish(done) : done);
    if (this.#held !== null) return;
    this.#held = [];
    this.#size = 0;
    this.#writeSoon();
  }

  #buffer(txn: Txn): void {
    try {
      this.#size += this.#log.append(txn);
    } catch (error) {
      if (!isFault(error)) throw error;
      return this.#fail(error);
    }
    this.#buffered = txn.header.zxid;
    this.#batchBytes += txn.bytes.length;
    this.#writeSoon();
  }

  /** The transactions of a turn share a flush. */
  #writeSoon(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.soon(() => {
      this.#isTurnDue = false;
      this.#write();
    });
  }

  #write(): void {
    if (this.#hasFailed || this.#isBusy) return;
    if (this.#log.buffered === 0) {
      if (this.#held !== null) this.#close();
      return;
    }
    const upTo = this.#buffered;
    const bytes = this.#batchBytes;
    this.#batchBytes = 0;
    this.#isBusy = true;
    this.#log.commit((fault) => {
      this.#isBusy = false;
      if (fault !== null) return this.#fail(fault);
      this.#durable = upTo;
      this.#backlog -= bytes;
      const ready = this.#whenDurable.filter(({ zxid }) => zxid <= upTo);
      this.#whenDurable = this.#whenDurable.filter(({ zxid }) => zxid > upTo);
      for (const { go } of ready) go();
      this.#write();
    });
  }

  #close(): void {
    const { path } = this.#log;
    if (path === null) return this.#finished(); // nothing was written since the last file
    this.#isBusy = true;
    this.#log.close((fault) => {
      if (fault !== null) return this.#fail(fault);
      this.#disk.rename(path, path.slice(0, -TEMPORARY.length), (fault) => {
        this.#isBusy = false;
        if (fault !== null) return this.#fail(fault);
        this.#finished();
      });
    });
  }

  #finished(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const txn of held) this.#buffer(txn);
    for (const done of this.#whenFinished.splice(0)) done();
  }

  #fail(fault: Fault): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#failed(fault);
  }
}
