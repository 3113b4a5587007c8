// Counts what one connection has carried, for the table of hosts. Which end is the client may be
// known only later, so both sides are counted alike.

import { Histogram } from "./histogram.ts";
import type { Side } from "./packets/piece.ts";

/** ZooKeeper has fewer error codes. Damaged bytes must not add more without end. */
const ERROR_CODES_MAX = 64;
/** The side waits, but the capture lacks the bytes with which it began to. */
const UNKNOWN_TIME = Infinity;

/** What one side has sent. */
export class Sent {
  /** TLS records or ZooKeeper messages, and their bytes. */
  records = 0;
  recordBytes = 0;
  /** When it sent its first bytes after those of the other side; NaN if it has sent none since. */
  waitsSince = NaN;
  lastTime = -Infinity;
  /** How long the other side took to answer. */
  answers: Histogram | null = null;
  /** The capture lacks the last packets of this side so far. */
  endsInGap = false;
}

/** @internal */
export class Traffic {
  readonly sent: readonly [Sent, Sent] = [new Sent(), new Sent()];
  /** Replies other than those to pings, and how many of them had each error code. */
  replies = 0;
  errors: Map<number, number> | null = null;
  #isTimedByTurns = true;
  /** The wait that the last bytes have ended; NaN if there was none, or it is counted. */
  #turn = NaN;

  /** The protocol is readable, so each reply has its own time, or the times are not needed. */
  stopTimingTurns(): void {
    this.#isTimedByTurns = false;
    for (const sent of this.sent) sent.answers = null;
  }

  /** One side has sent bytes. They count as the answer to all that the other side sent before. */
  bytes(side: Side, time: number): void {
    const own = this.sent[side];
    const other = this.sent[side ^ 1];
    // In a capture out of order, the answer to these bytes may have been counted already.
    if (Number.isNaN(own.waitsSince) && time >= other.lastTime) own.waitsSince = time;
    own.lastTime = time;
    own.endsInGap = false;
    this.#turn = time >= other.waitsSince ? time - other.waitsSince : NaN;
    other.waitsSince = NaN;
    if (this.#isTimedByTurns) this.#countWait((side ^ 1) as Side, this.#turn);
  }

  /** One side has sent bytes at an unknown time. */
  missed(side: Side): void {
    const own = this.sent[side];
    if (Number.isNaN(own.waitsSince)) own.waitsSince = UNKNOWN_TIME;
    own.endsInGap = true;
    this.sent[side ^ 1].waitsSince = NaN;
  }

  record(side: Side, size: number): void {
    const own = this.sent[side];
    own.records += 1;
    own.recordBytes += size;
  }

  /**
   * A request of this side has its reply. `latency` is NaN if the reply may belong to another
   * request, as with pings in mid-stream. Then the time between the packets counts.
   */
  answered(side: Side, latency: number): void {
    this.#countWait(side, Number.isNaN(latency) ? this.#turn : latency);
  }

  #countWait(side: Side, ns: number): void {
    this.#turn = NaN;
    if (!Number.isNaN(ns)) (this.sent[side].answers ??= new Histogram()).add(ns);
  }

  /** Counts a reply by its error code. */
  result(error: number): void {
    this.replies += 1;
    if (error !== 0) countError(this.errors ??= new Map(), error, 1);
  }
}

export function countError(errors: Map<number, number>, code: number, count: number): void {
  const before = errors.get(code);
  if (before !== undefined || errors.size < ERROR_CODES_MAX) {
    errors.set(code, count + (before ?? 0));
  }
}
