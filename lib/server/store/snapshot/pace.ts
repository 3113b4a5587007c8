// Decides when the next slice of a snapshot is written, and how long it is. Snapshot and clients
// share one thread. While nobody writes, one slice follows the other. While clients write, the
// snapshot gets a fixed share of the time: more would delay each write, and with less it would never
// end under load, so that the next start would have a long log to replay. The best moment for a
// slice is after a flush of the log: the replies have left, and the next requests have not arrived.

import type { Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";

/** Unpacked bytes of a slice. They take less than a millisecond, and a little more when packed. */
export const SLICE = 1 << 16;
const SLICE_MIN = SLICE / 32;
const SLICE_MAX = SLICE * 16;
/** How much longer clients have the thread than the snapshot has it. */
const CLIENT_FACTOR = 2;
/** How long a slice waits for a flush of the log. */
const PAUSE: Millis = 1;
/** Clients count as writing for this long after a txn. */
const BUSY: Millis = 20;
/** The weight of earlier slices after each new one. One stall must not slow down all the rest. */
const KEPT = 0.98;

type WriteSlice = (bytes: number) => void;

export class SnapshotPace {
  readonly #clock: Clock;
  readonly #tree: { readonly lastZxid: Zxid };
  #zxid: Zxid;
  #busyUntil: Millis = -Infinity;
  #lastEnd: Millis;
  /** Bytes and time of the slices so far; older ones count less. */
  #bytes = 0;
  #spent: Millis = 0;
  #waiting: WriteSlice | null = null;
  #hasAlarm = false;

  /** Uses the alarm of the clock. */
  constructor(clock: Clock, tree: { readonly lastZxid: Zxid }) {
    this.#clock = clock;
    this.#tree = tree;
    this.#zxid = tree.lastZxid;
    this.#lastEnd = clock.now().mono;
  }

  /** Calls `write`, now or later, with the number of bytes that it may write. */
  next(write: WriteSlice): void {
    const { mono } = this.#clock.now();
    if (this.#tree.lastZxid !== this.#zxid) this.#busyUntil = mono + BUSY;
    this.#zxid = this.#tree.lastZxid;
    if (mono >= this.#busyUntil) return this.#timed(write, SLICE);
    this.#waiting = write;
    this.#look();
  }

  /** The log was flushed, and the replies were sent. */
  lull(): void {
    const write = this.#waiting;
    this.#waiting = null;
    if (write !== null) this.#timed(write, this.#share());
  }

  /** Most slices need no alarm. One that comes too early costs less than setting many new ones. */
  #look(): void {
    const due = this.#lastEnd + PAUSE;
    if (this.#clock.now().mono >= due) return this.lull();
    if (this.#hasAlarm) return;
    this.#hasAlarm = true;
    this.#clock.wakeAt(due, () => {
      this.#hasAlarm = false;
      if (this.#waiting !== null) this.#look();
    });
  }

  #share(): number {
    if (this.#spent === 0) return SLICE;
    const millis = (this.#clock.now().mono - this.#lastEnd) / CLIENT_FACTOR;
    const bytes = Math.round(millis * this.#bytes / this.#spent);
    return Math.min(SLICE_MAX, Math.max(SLICE_MIN, bytes));
  }

  #timed(write: WriteSlice, bytes: number): void {
    const begun = this.#lastEnd = this.#clock.now().mono;
    write(bytes); // may ask for the next slice, which then waits for its pause
    this.#lastEnd = this.#clock.now().mono;
    this.#bytes = KEPT * this.#bytes + bytes;
    this.#spent = KEPT * this.#spent + this.#lastEnd - begun;
  }
}
