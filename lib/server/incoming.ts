// Counts the bytes of clients that are not handled yet, for client_memory.ts. A large frame counts
// by its announced length from the moment that it is admitted, so there is room to complete it.

import type { Millis } from "../ports.ts";
import type { Connection } from "./connection.ts";
import { type Progress, PROGRESS_BYTES } from "./progress.ts";

/** A large frame that is being received. */
interface Arrival {
  readonly length: number;
  /** Since when it has had its room, and has been read. */
  readSince: Millis;
  /** How much of it was there at its last real progress, and when that was. */
  progress: number;
  progressAt: Millis;
}

export class Incoming {
  /** The lengths of the admitted frames. */
  announced = 0;
  /** Bytes that were received beside those frames. */
  unhandled = 0;
  readonly #clock: { readonly mono: Millis };
  readonly #progress: Progress;
  readonly #arrivals = new Map<Connection, Arrival>();
  readonly #unhandled = new Map<Connection, number>();

  constructor(clock: { readonly mono: Millis }, progress: Progress) {
    this.#clock = clock;
    this.#progress = progress;
  }

  get arrivals(): ReadonlyMap<Connection, Arrival> {
    return this.#arrivals;
  }

  arrivalOf(conn: Connection): Arrival | undefined {
    return this.#arrivals.size > 0 ? this.#arrivals.get(conn) : undefined;
  }

  unhandledOf(conn: Connection): number {
    return this.#unhandled.size > 0 ? this.#unhandled.get(conn) ?? 0 : 0;
  }

  /** The next frame of the connection has this length, and may come. */
  admit(conn: Connection, length: number): void {
    const progress = conn.frames.queue.size;
    const { mono } = this.#clock;
    this.#arrivals.set(conn, { length, readSince: mono, progress, progressAt: mono });
    this.announced += length;
  }

  /** The admitted frame, if there is one, is handled now. */
  complete(conn: Connection): void {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined) return;
    this.#arrivals.delete(conn);
    this.announced -= arrival.length;
    this.#progress.moved(arrival.length - arrival.progress);
  }

  /** Call this after bytes of the connection have come or were handled. */
  count(conn: Connection): void {
    const { size } = conn.frames.queue;
    const arrival = this.arrivalOf(conn);
    if (arrival !== undefined && size - arrival.progress >= PROGRESS_BYTES) {
      this.#progress.moved(size - arrival.progress);
      arrival.progress = size;
      arrival.progressAt = this.#clock.mono;
    }
    const bytes = Math.max(0, size - (arrival?.length ?? 0));
    const more = bytes - this.unhandledOf(conn);
    if (more === 0) return;
    this.unhandled += more;
    if (bytes > 0) this.#unhandled.set(conn, bytes);
    else this.#unhandled.delete(conn);
  }

  /** Its frame is no longer admitted, and counts only with the bytes that have come. */
  revoke(conn: Connection): void {
    this.announced -= this.arrivalOf(conn)?.length ?? 0;
    this.#arrivals.delete(conn);
    this.count(conn);
  }

  /** The connection is closing. Its bytes are dropped now, because its socket may linger. */
  release(conn: Connection): void {
    conn.frames.queue.skip(conn.frames.queue.size);
    this.revoke(conn);
  }
}
