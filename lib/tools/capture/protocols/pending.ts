// The requests of one connection that wait for their replies: a ring of numbers, so that counting
// makes no object. Bounded: when there are no replies, the oldest requests are dropped.

import { OpCode, Xid } from "../../../codec/txn/opcodes.ts";
import type { Message } from "../message.ts";
import type { Part } from "./parts.ts";

/**
 * The facts about a request that its reply needs. `bytes` are kept only if they show which watches
 * it sets.
 */
export type Asked = Pick<Message, "n" | "name" | "path" | "lost" | "bytes">;

/** What is kept of a request besides its numbers: for a multi, and when messages are wanted. */
export interface Details {
  readonly asked: Asked | null;
  readonly parts: readonly Part[] | null;
  /** Of a create. */
  readonly dataBytes: number;
}

/** A request's length shares one number with these bits. */
export const Trait = { watch: 1, ephemeral: 2 } as const;
export const TRAIT_BITS = 2;

const PENDING_MAX = 1 << 16;
const NONE: readonly number[] = [];

export class PendingRequests {
  #xids = new Int32Array(8);
  #ops = new Int32Array(8);
  #paths = new Int32Array(8);
  #traits = new Int32Array(8);
  #times = new Float64Array(8);
  #details: (Details | null)[] = [];
  #head = 0;
  /** How many of the oldest may have been answered in bytes that the capture lacks. */
  #doubtful = 0;
  /**
   * Clients count their xids up, so a binary search works. For a client that does not, each xid is
   * compared.
   */
  #isAscending = true;
  #highest = 0;
  size = 0;

  /** Returns the op of a request that was dropped for this one, or -1. */
  push(
    xid: number,
    op: number,
    path: number,
    time: number,
    details: Details | null,
    traits: number = 0,
  ): number {
    let dropped = -1;
    if (this.size === this.#xids.length) {
      if (this.size >= PENDING_MAX) {
        dropped = this.opAt(0);
        this.#shift();
      } else this.#grow();
    }
    const at = (this.#head + this.size) & (this.#xids.length - 1);
    if (this.size === 0) {
      this.#isAscending = true;
      this.#highest = 0;
    }
    if (xid > this.#highest) this.#highest = xid;
    else if (xid > 0) this.#isAscending = false;
    this.#xids[at] = xid;
    this.#ops[at] = op;
    this.#paths[at] = path;
    this.#traits[at] = traits;
    this.#times[at] = time;
    if (details !== null) this.#details[at] = details;
    this.size += 1;
    return dropped;
  }

  /** Replies were lost: each request that waits now may have been answered by one of them. */
  doubt(): void {
    this.#doubtful = this.size;
  }

  /**
   * Place of the request with this xid, counted from the oldest; -1 when there is none. Special
   * xids repeat: of those, the oldest that cannot have been answered yet.
   */
  find(xid: number): number {
    const first = xid > 0 && this.#isAscending ? this.#search(xid) : this.#from(0, xid);
    if (first >= 0 && first < this.#doubtful && xid <= 0) {
      const later = this.#from(this.#doubtful, xid);
      return later < 0 ? first : later;
    }
    if (first >= 0) return first;
    // A server answers every ping with the xid of pings, whatever xid it had.
    return xid === Xid.ping && this.size > 0 && this.opAt(0) === OpCode.ping ? 0 : -1;
  }

  /** True when an older request with the same xid also waits. */
  isSecond(i: number): boolean {
    return i > 0 && this.#from(0, this.xidAt(i)) < i;
  }

  #from(start: number, xid: number): number {
    const mask = this.#xids.length - 1;
    for (let i = start; i < this.size; i++) {
      if (this.#xids[(this.#head + i) & mask] === xid) return i;
    }
    return -1;
  }

  /** The same by binary search: xids count up, with special ones between them. */
  #search(xid: number): number {
    if (this.size > 0 && this.xidAt(0) === xid) return 0;
    let [low, high] = [0, this.size];
    while (low < high) {
      const middle = (low + high) >> 1;
      let at = middle;
      while (at < high && this.xidAt(at) <= 0) at += 1;
      if (at === high) high = middle;
      else if (this.xidAt(at) === xid) return at;
      else if (this.xidAt(at) < xid) low = at + 1;
      else high = middle;
    }
    return -1;
  }

  #place(i: number): number {
    return (this.#head + i) & (this.#xids.length - 1);
  }

  xidAt(i: number): number {
    return this.#xids[this.#place(i)];
  }

  opAt(i: number): number {
    return this.#ops[this.#place(i)];
  }

  pathAt(i: number): number {
    return this.#paths[this.#place(i)];
  }

  timeAt(i: number): number {
    return this.#times[this.#place(i)];
  }

  traitsAt(i: number): number {
    return this.#traits[this.#place(i)];
  }

  detailsAt(i: number): Details | null {
    return this.#details[this.#place(i)] ?? null;
  }

  /** No more replies will come. */
  forgetDetails(): void {
    this.#details = [];
  }

  /**
   * Removes request `i`, which has its reply. Replies come in order, so older requests will get no
   * reply and are removed too, unless `isAlone`. Returns the ops of those.
   */
  remove(i: number, isAlone: boolean): readonly number[] {
    if (i === 0) {
      this.#shift();
      return NONE;
    }
    if (!isAlone) {
      const ops: number[] = [];
      for (let k = 0; k < i; k++) {
        ops.push(this.opAt(0));
        this.#shift();
      }
      this.#shift();
      return ops;
    }
    for (let k = i; k > 0; k--) this.#move(k - 1, k);
    if (i >= this.#doubtful) this.#doubtful += 1;
    this.#shift();
    return NONE;
  }

  #move(from: number, to: number): void {
    const [a, b] = [this.#place(from), this.#place(to)];
    this.#xids[b] = this.#xids[a];
    this.#ops[b] = this.#ops[a];
    this.#paths[b] = this.#paths[a];
    this.#traits[b] = this.#traits[a];
    this.#times[b] = this.#times[a];
    if (this.#details.length > 0) this.#details[b] = this.#details[a];
  }

  #shift(): void {
    if (this.#details.length > 0) this.#details[this.#head] = null;
    this.#head = (this.#head + 1) & (this.#xids.length - 1);
    this.size -= 1;
    if (this.#doubtful > 0) this.#doubtful -= 1;
  }

  #grow(): void {
    const length = this.#xids.length;
    const order = Array.from({ length }, (_, i) => this.#place(i));
    const xids = new Int32Array(length * 2);
    const ops = new Int32Array(length * 2);
    const paths = new Int32Array(length * 2);
    const traits = new Int32Array(length * 2);
    const times = new Float64Array(length * 2);
    for (let i = 0; i < length; i++) {
      const from = order[i];
      xids[i] = this.#xids[from];
      ops[i] = this.#ops[from];
      paths[i] = this.#paths[from];
      traits[i] = this.#traits[from];
      times[i] = this.#times[from];
    }
    if (this.#details.length > 0) {
      this.#details = order.map((from) => this.#details[from] ?? null);
    }
    [this.#xids, this.#ops, this.#paths, this.#times] = [xids, ops, paths, times];
    this.#traits = traits;
    this.#head = 0;
  }
}
