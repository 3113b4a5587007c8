// Decides when the next slice of a snapshot is written, and how long it is. Snapshot and clients
// share one thread. While nobody writes, one slice follows the other. While clients write, the
// snapshot gets a fixed share of the time: more would delay each write, and with less it would never
// end under load, so that the next start would have a long log to replay.

import type { Zxid } from "../base/ids.ts";
import type { Clock, Millis } from "../ports.ts";

/** Unpacked bytes of a slice. They take less than a millisecond, and a little more when packed. */
export const SLICE = 1 << 16;
const SLICE_MIN = SLICE / 4;
const SLICE_MAX = SLICE * 8;
/** How much longer clients have the thread than the snapshot has it. */
const CLIENT_FACTOR = 5;
const PAUSE: Millis = 1;
/** Clients count as writing for this long after a txn. */
const BUSY: Millis = 20;

export class SnapshotPace {
  readonly #clock: Clock;
  readonly #tree: { readonly lastZxid: Zxid };
  #zxid: Zxid;
  #busyUntil: Millis = -Infinity;
  #lastEnd: Millis;
  /** Bytes and time of all slices so far. */
  #bytes = 0;
  #spent: Millis = 0;

  /** Uses the alarm of the clock. */
  constructor(clock: Clock, tree: { readonly lastZxid: Zxid }) {
    this.#clock = clock;
    this.#tree = tree;
    this.#zxid = tree.lastZxid;
    this.#lastEnd = clock.now().mono;
  }

  /** Calls `write`, now or later, with the number of bytes that it may write. */
  next(write: (bytes: number) => void): void {
    const { mono } = this.#clock.now();
    if (this.#tree.lastZxid !== this.#zxid) this.#busyUntil = mono + BUSY;
    this.#zxid = this.#tree.lastZxid;
    if (mono >= this.#busyUntil) return this.#timed(write, SLICE);
    const due = this.#lastEnd + PAUSE;
    const writeShare = (): void => this.#timed(write, this.#share());
    if (mono >= due) writeShare();
    else this.#clock.wakeAt(due, writeShare);
  }

  #share(): number {
    if (this.#spent === 0) return SLICE;
    const millis = (this.#clock.now().mono - this.#lastEnd) / CLIENT_FACTOR;
    const bytes = Math.round(millis * this.#bytes / this.#spent);
    return Math.min(SLICE_MAX, Math.max(SLICE_MIN, bytes));
  }

  #timed(write: (bytes: number) => void, bytes: number): void {
    const begun = this.#clock.now().mono;
    write(bytes);
    this.#lastEnd = this.#clock.now().mono;
    this.#bytes += bytes;
    this.#spent += this.#lastEnd - begun;
  }
}
