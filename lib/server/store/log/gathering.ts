// Decides whether a flush waits for the sessions that the previous flush has answered.
//
// Most clients send their next write when the last one is answered. If a flush starts as soon as the
// disk is free, they fall into two groups that take turns, and every write waits for two flushes.
// A short wait lets all of them share one. A wait that ends without them adds to a debt. Too much
// debt stops the waiting, so clients that write at other times lose almost nothing.

import type { SessionId } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { OpCode } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";

/** A session is a regular if its previous write was at most this many batches ago. */
const REGULAR_WITHIN = 2;
/** A wait may take this share of a flush. Beyond a whole one, it would cost more than it saves. */
const WAIT_SHARE = 3 / 4;
/** It may take this much longer for each session: the time to answer it and to read its write. */
const WAIT_PER_SESSION: Millis = 0.04;
/** A wait saves only one flush, so it takes at most as long as this many flushes. */
const WAIT_FLUSHES_MAX = 4;
/** The limit on a slow or stalled disk. */
const WAIT_MAX: Millis = 10;
/** An alarm is at most this late. If a wait ends later, the process has stalled for another reason. */
const ALARM_LATE: Millis = 1;
/** No flush waits while the debt is above this. */
const DEBT_MAX: Millis = 20;
/** A successful wait saves at least this share of a flush. The debt shrinks by as much. */
const SUCCESS_PAYS = 1 - WAIT_SHARE;
/** The debt also shrinks by this share of the time that passes. */
const TIME_PAYS = 1 / 500;
/** With more sessions than this, all are forgotten. Regulars are known again after two writes. */
const WRITERS_MAX = 10_000;

interface Writer {
  /** The number of the batch that has its latest write. */
  batch: number;
  isRegular: boolean;
}

export class Gathering {
  readonly #writers = new Map<SessionId, Writer>();
  /** The number of the batch that is being filled, and the regulars in it. */
  #batch = 0;
  #regulars = 0;
  /** A session has two writes in this batch, so it does not wait for its answers. */
  #isPipelined = false;
  /** Regulars of the previous batch that are not in this one yet. */
  #missing = 0;
  /** The duration of the latest flush, and the shorter one of the latest two. */
  #latestFlush: Millis = 0;
  #usualFlush: Millis = 0;
  #flushedAt: Millis = 0;
  #until: Millis = 0;
  /** Null: this batch has not waited. */
  #waitsSince: Millis | null = null;
  /** The time that waits have taken in vain, less what was paid back. */
  #debt: Millis = 0;

  /** Call this for each txn that joins the batch. */
  appended({ header }: Txn): void {
    if (this.#isPipelined) return;
    const writer = this.#writerOf(header.clientId);
    const age = this.#batch - writer.batch;
    if (age === 0) this.#isPipelined = true;
    if (age === 1 && writer.isRegular) this.#missing -= 1;
    writer.batch = this.#batch;
    writer.isRegular = age <= REGULAR_WITHIN && header.type !== OpCode.closeSession;
    if (writer.isRegular) this.#regulars += 1;
  }

  /** Until when the batch waits for more writes; null: it may be flushed now. */
  waitsUntil(now: Millis): Millis | null {
    if (this.#missing <= 0 || this.#isPipelined) return null;
    if (now >= this.#until || this.#debt > DEBT_MAX) return null;
    this.#waitsSince ??= now;
    return this.#until;
  }

  /** The flush of the batch begins. Later txns belong to the next batch. */
  flushing(now: Millis): void {
    if (this.#waitsSince !== null) {
      if (this.#missing <= 0 && now < this.#until) this.#pay(SUCCESS_PAYS * this.#usualFlush);
      else this.#debt += Math.min(now, this.#until + ALARM_LATE) - this.#waitsSince;
    }
    this.#waitsSince = null;
    this.#missing = this.#isPipelined ? 0 : this.#regulars;
    this.#batch += 1;
    this.#regulars = 0;
    this.#isPipelined = false;
  }

  /** The flush has ended, after `took`. Its sessions are answered now. */
  flushed(now: Millis, took: Millis): void {
    this.#usualFlush = Math.min(took, this.#latestFlush);
    this.#latestFlush = took;
    this.#pay(TIME_PAYS * (now - this.#flushedAt));
    this.#flushedAt = now;
    const wait = WAIT_SHARE * this.#usualFlush + WAIT_PER_SESSION * this.#missing;
    this.#until = now + Math.min(wait, WAIT_FLUSHES_MAX * this.#usualFlush, WAIT_MAX);
  }

  #pay(amount: Millis): void {
    this.#debt = Math.max(0, this.#debt - amount);
  }

  #writerOf(session: SessionId): Writer {
    const known = this.#writers.get(session);
    if (known !== undefined) return known;
    if (this.#writers.size >= WRITERS_MAX) {
      this.#writers.clear();
      this.#missing = 0;
    }
    const writer = { batch: this.#batch - REGULAR_WITHIN - 1, isRegular: false };
    this.#writers.set(session, writer);
    return writer;
  }
}
