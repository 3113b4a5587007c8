// Decides which committed transactions the reader gets. The reader gets each one once and in order,
// without a gap, even when the observer changes its leader or restarts.
//
//   joined --> final: sent at once --link lost--> syncing: held back --established--> final
//
// Transactions that a leader sends while it syncs us are held back: that leader may fail, and the
// next one may remove them (quorum.md 6.7). If a snapshot replaced transactions, we ask the leader
// for them, and later ones wait. If the leader no longer has them, the changes end.

import { Deque } from "../base/deque.ts";
import { hex, type Zxid } from "../base/ids.ts";
import type { Txn } from "../txn/txn.ts";

export interface ChangesHandler {
  change(txn: Txn): void;
  /**
   * Whether the reader has room for older changes. Call {@link Changes.goOn} when it has room
   * again.
   */
  hasRoom(): boolean;
  /**
   * Find the transactions above `after`, up to `upTo` or further. {@link Changes.found} or
   * {@link Changes.end} answers.
   */
  missing(after: Zxid, upTo: Zxid): void;
  /** The next change would not follow the last one. The reader gets nothing more. */
  broken(why: string): void;
}

export interface ChangesOptions {
  /** The last transaction that the reader has. Null: begin with the first one after joining. */
  readonly after: Zxid | null;
  /** How many bytes of new transactions may wait for older ones. */
  readonly bytesMax: number;
}

export class Changes {
  readonly #handler: ChangesHandler;
  readonly #bytesMax: number;
  /** The last transaction that the reader got or that waits for it; null before we joined. */
  #told: Zxid | null;
  /** The zxid of the tree. After the disk was read again, it is below `told`. */
  #at: Zxid = 0n;
  /** We received every transaction from here to `at`. */
  #gaplessAfter: Zxid = 0n;
  /** Transactions from a leader that may still fail. */
  #held: Txn[] = [];
  #isFinal = false;
  #isMissing = false;
  /** Transactions that wait for the reader: first older ones that were missing, then newer ones. */
  #older: Iterator<Txn> | null = null;
  readonly #newer = new Deque<Txn>();
  #newerBytes = 0;
  #last: Zxid;
  #isBroken = false;

  constructor(handler: ChangesHandler, { after, bytesMax }: ChangesOptions) {
    this.#handler = handler;
    this.#bytesMax = bytesMax;
    this.#told = after;
    this.#last = after ?? 0n;
  }

  /** The last change that the reader got, or the zxid before the first one. */
  get last(): Zxid {
    return this.#last;
  }

  /** The tree was read from disk, where it is at `zxid`. */
  started(zxid: Zxid): void {
    this.#at = zxid;
    this.#gaplessAfter = zxid;
  }

  /** The member is synced with an established leader; its tree is at `zxid`. */
  established(zxid: Zxid): void {
    if (this.#told === null) {
      this.#told = zxid;
      this.#last = zxid;
      this.started(zxid);
    }
    const told = this.#told;
    if (this.#isBroken) return;
    if (this.#at < told) return this.#takenBack(this.#at, told);
    this.#isFinal = true;
    if (told < this.#gaplessAfter) {
      this.#told = this.#gaplessAfter;
      this.#isMissing = true;
      this.#handler.missing(told, this.#gaplessAfter);
    }
    for (const txn of this.#held.splice(0)) this.#tell(txn, false);
    this.goOn();
  }

  /** The link to the leader is gone. */
  ended(): void {
    this.#isFinal = false;
  }

  committed(txn: Txn): void {
    const told = this.#told;
    if (told === null || this.#isBroken) return;
    const { zxid } = txn.header;
    const before = this.#at;
    this.#at = zxid;
    if (zxid <= told) return; // sent again
    if (before < told) return this.#takenBack(before, told);
    if (this.#isFinal) this.#tell(txn, true);
    else this.#held.push(txn);
  }

  /** Our tree was replaced. */
  treeReplaced(zxid: Zxid): void {
    if (this.#told === null || this.#isBroken) return;
    const isAhead = zxid > this.#at;
    if (isAhead || zxid < this.#gaplessAfter) this.#gaplessAfter = zxid;
    this.#held = isAhead ? [] : this.#held.filter(({ header }) => header.zxid <= zxid);
    this.#at = zxid;
  }

  /** Answers `missing`. The first of `txns` follows the last one that the reader got. */
  found(txns: Iterator<Txn>): void {
    this.#isMissing = false;
    this.#older = txns;
    this.goOn();
  }

  /** Sends waiting transactions, as long as the reader has room. */
  goOn(): void {
    while (!this.#isBroken && !this.#isMissing && this.#handler.hasRoom()) {
      const txn = this.#next();
      if (txn === null) return;
      if (txn.header.zxid <= this.#last) continue; // the older ones may reach further than we asked for
      this.#give(txn);
    }
  }

  /** The reader gets nothing more. */
  end(why: string): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#held = [];
    this.#handler.broken(why);
  }

  #next(): Txn | null {
    const older = this.#older?.next();
    if (older?.done === false) return older.value;
    this.#older = null;
    const newer = this.#newer.shift();
    if (newer === undefined) return null;
    this.#newerBytes -= newer.bytes.length;
    return newer;
  }

  #tell(txn: Txn, isNew: boolean): void {
    this.#told = txn.header.zxid;
    const waits = !isNew || this.#isMissing || this.#older !== null || this.#newer.size > 0;
    if (!waits) return this.#give(txn);
    this.#newer.push(txn);
    this.#newerBytes += txn.bytes.length;
    if (!isNew || this.#newerBytes <= this.#bytesMax) return;
    this.end(
      `the reader is too slow for what it missed: ${this.#bytesMax / 2 ** 20} MiB of newer ` +
        `transactions wait, up to ${hex(txn.header.zxid)}`,
    );
  }

  #give(txn: Txn): void {
    if (this.#isBroken) return; // broken while the next one was searched
    this.#last = txn.header.zxid;
    this.#handler.change(txn);
  }

  #takenBack(after: Zxid, told: Zxid): void {
    this.end(
      `the ensemble does not have the transactions after ${hex(after)}, up to ${
        hex(told)
      }, any more: was an older state restored?`,
    );
  }
}
