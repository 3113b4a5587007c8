// Decides which of an observer's transactions are final, and hands each on once and in order, even
// when the observer changes its leader or restarts. It goes by zxids alone: feed.ts checks that
// they belong to one history.
//
//   joined --> final: sent at once --link lost--> syncing: held back --established--> final
//
// Transactions that a leader sends while it syncs us are held back: that leader may fail, and the
// next one may remove them (quorum.md 6.7). If a snapshot replaced transactions, later ones wait.

import { Deque } from "../base/deque.ts";
import { hex, type Zxid } from "../base/ids.ts";
import type { Txn } from "../txn/txn.ts";

export interface FinalityHandler {
  final(txn: Txn): void;
  /** Whether the reader has room for older txns. Call {@link Finality.goOn} when it has again. */
  hasRoom(): boolean;
  /**
   * Find the transactions above `after`, up to `upTo` or further. {@link Finality.found} or
   * {@link Finality.end} answers.
   */
  missing(after: Zxid, upTo: Zxid): void;
  /** The ensemble lacks transactions that were final. This is the last call. */
  wentBack(why: string): void;
  /** Too many transactions wait. This is the last call. */
  overflowed(why: string): void;
}

export interface FinalityOptions {
  /** The last transaction that the reader has. */
  readonly after: Zxid;
  /** The zxid of the observer's tree. */
  readonly at: Zxid;
  /** How many bytes of new transactions may wait for older ones. */
  readonly bytesMax: number;
}

/** Runs when the reader has everything before it. Later txns wait for {@link Finality.passed}. */
export type Check = () => void;

export class Finality {
  readonly #handler: FinalityHandler;
  readonly #bytesMax: number;
  /** The last transaction that the reader got. */
  #last: Zxid;
  /** The last transaction that the reader got or that waits for it. */
  #told: Zxid;
  /** The zxid of the tree. After the disk was read again, it is below `told`. */
  #at: Zxid;
  /** We received every transaction from here to `at`. */
  #gaplessAfter: Zxid;
  /** Transactions from a leader that may still fail. */
  #held: { readonly txn: Txn; readonly check: Check | null }[] = [];
  #isFinal = false;
  /** Missed transactions that were found. They come before the queue. */
  #older: { readonly txns: Iterator<Txn>; readonly isAll: boolean } | null = null;
  #olderUpTo: Zxid = 0n;
  readonly #queue = new Deque<Txn | Check>();
  /** Bytes of the queued txns above `syncedTo`. Those of a sync arrive at once, and do not count. */
  #newBytes = 0;
  #syncedTo: Zxid = 0n;
  #isAsking = false;
  #isGoing = false;
  #isEnded = false;

  constructor(handler: FinalityHandler, { after, at, bytesMax }: FinalityOptions) {
    this.#handler = handler;
    this.#bytesMax = bytesMax;
    this.#last = after;
    this.#told = after;
    this.#at = at;
    this.#gaplessAfter = at;
  }

  /** A transaction up to this zxid is not new. */
  get told(): Zxid {
    return this.#told;
  }

  /** Whether the reader has exactly the transactions of the observer's tree. */
  get isLevel(): boolean {
    return this.#isFinal && !this.#isEnded && !this.#isWaiting;
  }

  get #isWaiting(): boolean {
    return this.#isAsking || this.#older !== null || this.#queue.size > 0;
  }

  /** The observer is synced with a leader that a quorum follows. `check` runs after the sync. */
  established(check: Check | null = null): void {
    if (this.#isEnded) return;
    if (this.#at < this.#told) return this.#wentBack(this.#at);
    this.#isFinal = true;
    if (!this.#isWaiting) this.#syncedTo = this.#at;
    const upTo = this.#gaplessAfter;
    if (this.#told < upTo) {
      this.#told = upTo;
      this.#queue.push(() => this.#missing(upTo));
    }
    for (const held of this.#held.splice(0)) this.#enqueue(held.txn, held.check);
    if (check !== null) this.#queue.push(check);
    this.goOn();
  }

  /** The link to the leader is gone. */
  left(): void {
    this.#isFinal = false;
  }

  /** `check` runs before the reader gets this transaction. */
  committed(txn: Txn, check: Check | null = null): void {
    if (this.#isEnded) return;
    const { zxid } = txn.header;
    const before = this.#at;
    this.#at = zxid;
    if (zxid <= this.#told) return; // sent again
    if (before < this.#told) return this.#wentBack(before);
    if (!this.#isFinal) return void this.#held.push({ txn, check });
    if (check === null && !this.#isWaiting) {
      this.#told = zxid;
      return this.#give(txn);
    }
    this.#enqueue(txn, check);
    this.goOn();
    if (this.#isEnded || this.#newBytes <= this.#bytesMax) return;
    this.end();
    this.#handler.overflowed(
      `the reader is too slow for what it missed: ${this.#bytesMax / 2 ** 20} MiB of newer ` +
        `transactions wait, up to ${hex(zxid)}`,
    );
  }

  /** The observer's tree was replaced. */
  treeReplaced(zxid: Zxid): void {
    const isAhead = zxid > this.#at;
    if (isAhead || zxid < this.#gaplessAfter) this.#gaplessAfter = zxid;
    this.#held = isAhead ? [] : this.#held.filter(({ txn }) => txn.header.zxid <= zxid);
    this.#at = zxid;
  }

  /**
   * Answers `missing`. The first of `txns` follows the last one that the reader got. Unless they
   * are all, `missing` is called again for the rest.
   */
  found(txns: Iterator<Txn>, isAll = true): void {
    this.#older = { txns, isAll };
    this.passed();
  }

  /** Answers a check. */
  passed(): void {
    this.#isAsking = false;
    this.goOn();
  }

  /** Sends waiting transactions, as long as the reader has room. */
  goOn(): void {
    if (this.#isGoing) return;
    this.#isGoing = true;
    while (!this.#isEnded && !this.#isAsking && this.#handler.hasRoom()) {
      const next = this.#nextOlder() ?? this.#nextQueued();
      if (next === null) break;
      this.#isAsking = typeof next === "function";
      if (typeof next === "function") next();
      else this.#give(next);
    }
    this.#isGoing = false;
  }

  /** The reader gets nothing more. */
  end(): void {
    this.#isEnded = true;
    this.#held = [];
    this.#queue.clear();
  }

  #missing(upTo: Zxid): void {
    this.#olderUpTo = upTo;
    this.#handler.missing(this.#last, upTo);
  }

  #nextOlder(): Txn | Check | null {
    if (this.#older === null) return null;
    const { txns, isAll } = this.#older;
    const upTo = this.#olderUpTo;
    const next = txns.next();
    if (next.done !== true && next.value.header.zxid <= upTo) return next.value;
    this.#older = null;
    return isAll || this.#last >= upTo ? null : () => this.#missing(upTo);
  }

  #nextQueued(): Txn | Check | null {
    const next = this.#queue.shift();
    if (typeof next === "object") this.#newBytes -= this.#costOf(next);
    return next ?? null;
  }

  #enqueue(txn: Txn, check: Check | null): void {
    if (check !== null) this.#queue.push(check);
    this.#queue.push(txn);
    this.#told = txn.header.zxid;
    this.#newBytes += this.#costOf(txn);
  }

  #costOf({ header, bytes }: Txn): number {
    return header.zxid > this.#syncedTo ? bytes.length : 0;
  }

  #give(txn: Txn): void {
    this.#last = txn.header.zxid;
    this.#handler.final(txn);
  }

  #wentBack(to: Zxid): void {
    this.end();
    this.#handler.wentBack(
      `the ensemble does not have the transactions after ${hex(to)}, up to ${hex(this.#told)}, ` +
        "any more: was an older state restored?",
    );
  }
}
