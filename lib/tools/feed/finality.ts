// Decides which of an observer's transactions are final, and hands each on once and in order, even
// when the observer changes its leader or restarts. It goes by zxids alone: feed.ts checks that
// they belong to one history.
//
//   joined --> final: sent at once --link lost--> syncing: held back --established--> final
//
// Transactions that a leader sends while it syncs us are held back: that leader may fail, and the
// next one may remove them (quorum.md 6.7). If a snapshot replaced transactions, later ones wait.

import { assert } from "../../base/assert.ts";
import { Deque } from "../../base/deque.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Txn } from "../../codec/txn/txn.ts";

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

type Link =
  /** No leader is established. `held` came from one that may still fail. */
  | { readonly kind: "syncing"; held: { readonly txn: Txn; readonly check: Check | null }[] }
  | { readonly kind: "final" }
  /** The reader gets nothing more. No state follows this one. */
  | { readonly kind: "ended" };

/**
 * What comes before the queue.
 *
 *   nothing --> check --passed--> nothing
 *   nothing --> search --found--> older --> nothing, or a search for the rest
 */
type Ahead =
  | { readonly kind: "nothing" }
  | { readonly kind: "check" }
  | { readonly kind: "search"; readonly upTo: Zxid }
  | {
    readonly kind: "older";
    readonly upTo: Zxid;
    readonly txns: Iterator<Txn>;
    readonly isAll: boolean;
  };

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
  #link: Link = { kind: "syncing", held: [] };
  #ahead: Ahead = { kind: "nothing" };
  readonly #queue = new Deque<Txn | Check>();
  /** Bytes of the queued txns above `syncedTo`. Those of a sync arrive at once, and do not count. */
  #newBytes = 0;
  #syncedTo: Zxid = 0n;
  /** `goOn` is running. The handler may call it again from there. */
  #isGoing = false;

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
    return this.#link.kind === "final" && !this.#isWaiting;
  }

  get #isEnded(): boolean {
    return this.#link.kind === "ended";
  }

  get #isAsking(): boolean {
    return this.#ahead.kind === "check" || this.#ahead.kind === "search";
  }

  get #isWaiting(): boolean {
    return this.#ahead.kind !== "nothing" || this.#queue.size > 0;
  }

  /** The observer is synced with a leader that a quorum follows. `check` runs after the sync. */
  established(check: Check | null = null): void {
    if (this.#isEnded) return;
    if (this.#at < this.#told) return this.#wentBack(this.#at);
    const held = this.#link.kind === "syncing" ? this.#link.held : [];
    this.#link = { kind: "final" };
    if (!this.#isWaiting) this.#syncedTo = this.#at;
    const upTo = this.#gaplessAfter;
    if (this.#told < upTo) {
      this.#told = upTo;
      this.#queue.push(() => this.#missing(upTo));
    }
    for (const each of held) this.#enqueue(each.txn, each.check);
    if (check !== null) this.#queue.push(check);
    this.goOn();
  }

  /** The link to the leader is gone. */
  left(): void {
    if (this.#link.kind === "final") this.#link = { kind: "syncing", held: [] };
  }

  /** `check` runs before the reader gets this transaction. */
  committed(txn: Txn, check: Check | null = null): void {
    if (this.#isEnded) return;
    const { zxid } = txn.header;
    const before = this.#at;
    this.#at = zxid;
    if (zxid <= this.#told) return; // sent again
    if (before < this.#told) return this.#wentBack(before);
    if (this.#link.kind === "syncing") return void this.#link.held.push({ txn, check });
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
    this.#at = zxid;
    if (this.#link.kind !== "syncing") return;
    this.#link.held = isAhead ? [] : this.#link.held.filter(({ txn }) => txn.header.zxid <= zxid);
  }

  /**
   * Answers `missing`. The first of `txns` follows the last one that the reader got. Unless they
   * are all, `missing` is called again for the rest.
   */
  found(txns: Iterator<Txn>, isAll = true): void {
    assert(this.#ahead.kind === "search", "only missing transactions are found");
    this.#ahead = { kind: "older", upTo: this.#ahead.upTo, txns, isAll };
    this.goOn();
  }

  /** Answers a check. */
  passed(): void {
    assert(this.#ahead.kind === "check", "only a running check passes");
    this.#ahead = { kind: "nothing" };
    this.goOn();
  }

  /** Sends waiting transactions, as long as the reader has room. */
  goOn(): void {
    if (this.#isGoing) return;
    this.#isGoing = true;
    while (!this.#isEnded && !this.#isAsking && this.#handler.hasRoom()) {
      const next = this.#nextOlder() ?? this.#nextQueued();
      if (next === null) break;
      if (typeof next === "function") this.#run(next);
      else this.#give(next);
    }
    this.#isGoing = false;
  }

  /** The reader gets nothing more. */
  end(): void {
    this.#link = { kind: "ended" };
    this.#queue.clear();
  }

  #run(check: Check): void {
    this.#ahead = { kind: "check" };
    check();
  }

  #missing(upTo: Zxid): void {
    this.#ahead = { kind: "search", upTo };
    this.#handler.missing(this.#last, upTo);
  }

  #nextOlder(): Txn | Check | null {
    if (this.#ahead.kind !== "older") return null;
    const { txns, isAll, upTo } = this.#ahead;
    const next = txns.next();
    if (next.done !== true && next.value.header.zxid <= upTo) return next.value;
    this.#ahead = { kind: "nothing" };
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
    assert(txn.header.zxid > this.#last, "each final transaction is above the last");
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
