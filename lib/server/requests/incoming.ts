// Counts the bytes of clients that are not handled yet, and shares out the room in which large frames
// are received. Only reading shows whether a sender is alive, so replies and open writes never take
// all of that room. A whole frame may still have to wait for the sum of client_memory.ts.
//
//   begun --16 KiB have come--> in line --> has room for its length --> whole --> handled
//     ^                                        |
//     +---- it is silent or slow, and what it has sent can be kept

import type { Millis } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import { type Progress, PROGRESS_BYTES, STALL } from "./progress.ts";

/**
 * A client that waits in a line is read up to this many bytes. With twice as many, one that
 * pipelines writes loses a quarter of its rate (`bench server --only beside-writes`).
 */
export const LISTENED_IN_LINE = 16 * 1024;
/** Time for a round trip. */
const ROUND_TRIP: Millis = 250;

/** The large frame that is the next one of its connection. */
export interface Arrival {
  readonly length: number;
  hasRoom: boolean;
  /** How much of it was there when it gave its room back; 0 while it has room. */
  kept: number;
  /** It gave its room back for a pause, and not because its turn was over. */
  keepsPlace: boolean;
  /** Since when it has had its room. */
  roomSince: Millis;
  /** When it first had to wait; Infinity if it has not. */
  waitedAt: Millis;
  /** When a byte last came, or the server went on reading. */
  heardAt: Millis;
  /** How much of it was there at its last real progress, and when that was. */
  progress: number;
  progressAt: Millis;
}

export class Incoming {
  /** The lengths of the frames that have room. */
  announced = 0;
  /** Bytes that were received beside those frames. */
  unhandled = 0;
  /** The part of those that is from senders which gave their room back. */
  kept = 0;
  readonly #clock: { readonly mono: Millis };
  readonly #progress: Progress;
  readonly #arrivals = new Map<Connection, Arrival>();
  readonly #withRoom = new Map<Connection, Arrival>();
  readonly #unhandled = new Map<Connection, number>();
  #lookedAt: Millis = -Infinity;
  /** When a sender last lost its connection for a stall. */
  #outageAt: Millis = -Infinity;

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

  /** The next frame of the connection has this length. */
  begin(conn: Connection, length: number): void {
    if (this.#arrivals.has(conn)) return;
    const { mono } = this.#clock;
    this.#arrivals.set(conn, {
      length,
      hasRoom: false,
      kept: 0,
      keepsPlace: false,
      roomSince: mono,
      waitedAt: Infinity,
      heardAt: mono,
      progress: conn.frames.queue.size,
      progressAt: mono,
    });
  }

  isWhole(conn: Connection): boolean {
    return conn.frames.queue.size >= (this.arrivalOf(conn)?.length ?? Infinity);
  }

  /** Its bytes are coming, and no more of them may be read without room. */
  needsRoom(conn: Connection): boolean {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined || arrival.hasRoom || this.isWhole(conn)) return false;
    return conn.frames.queue.size >= arrival.kept + LISTENED_IN_LINE;
  }

  /** How many bytes of its large frame the connection may have. */
  allowedOf(conn: Connection): number {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined) return 0;
    return arrival.hasRoom || this.isWhole(conn) ? arrival.length : arrival.kept;
  }

  /** The rest of its frame may come. */
  admit(conn: Connection): void {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined) return;
    this.kept -= arrival.kept;
    this.announced += arrival.length;
    arrival.kept = 0;
    arrival.hasRoom = true;
    arrival.progress = conn.frames.queue.size;
    arrival.roomSince = arrival.heardAt = arrival.progressAt = this.#clock.mono;
    this.#withRoom.set(conn, arrival);
    this.count(conn);
  }

  /** The large frame, if there is one, is handled now. */
  complete(conn: Connection): void {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined) return;
    this.#progress.moved(Math.max(0, arrival.length - arrival.progress));
    this.#end(conn, arrival);
  }

  /** Call this after bytes of the connection have come or were handled. */
  count(conn: Connection): void {
    const { size } = conn.frames.queue;
    const arrival = this.arrivalOf(conn);
    const arrived = Math.min(size, arrival?.length ?? 0);
    if (arrival !== undefined && arrived - arrival.progress >= PROGRESS_BYTES) {
      this.#progress.moved(arrived - arrival.progress);
      arrival.progress = arrived;
      arrival.progressAt = this.#clock.mono;
    }
    const bytes = Math.max(0, size - (arrival?.hasRoom === true ? arrival.length : 0));
    const more = bytes - this.unhandledOf(conn);
    if (more === 0) return;
    this.unhandled += more;
    if (bytes > 0) this.#unhandled.set(conn, bytes);
    else this.#unhandled.delete(conn);
  }

  /**
   * Takes the room back from senders that have sent nothing since the last call, or have had it for
   * long. What they have sent stays, up to `keptMax` in all. That limit falls as the tree grows. So
   * senders whose next bytes may be under way get only `alwaysFree`, which does not.
   */
  takeRoomBack(keptMax: number, alwaysFree: number): void {
    const { mono } = this.#clock;
    for (const [conn, arrival] of this.#withRoom) {
      const isSilent = arrival.heardAt < this.#lookedAt && !conn.isPaused;
      const size = Math.min(conn.frames.queue.size, arrival.length);
      const isDue = arrival.roomSince <= mono - STALL ||
        (isSilent && arrival.heardAt <= mono - ROUND_TRIP);
      if (this.kept + size > (isDue ? keptMax : isSilent ? alwaysFree : 0)) continue;
      this.#withRoom.delete(conn);
      this.announced -= arrival.length;
      this.kept += size;
      arrival.kept = size;
      arrival.keepsPlace = isSilent;
      arrival.hasRoom = false;
      this.count(conn);
    }
    this.#lookedAt = mono;
  }

  /**
   * Whether a sender has stopped. Those that waited in line beside one that had stopped have had
   * their time there. Else a crowd that died together would be found a few at a time.
   */
  hasStopped({ heardAt, waitedAt }: Arrival): boolean {
    return heardAt <= this.#clock.mono - (waitedAt < this.#outageAt ? ROUND_TRIP : STALL);
  }

  /** The connection is closed for a stall. */
  stalled(conn: Connection): void {
    const arrival = this.arrivalOf(conn);
    if (arrival === undefined || arrival.waitedAt < this.#outageAt) return;
    this.#outageAt = this.#clock.mono;
  }

  /** The connection is closing. Its bytes are dropped now, because its socket may linger. */
  release(conn: Connection): void {
    conn.frames.queue.skip(conn.frames.queue.size);
    const arrival = this.arrivalOf(conn);
    if (arrival !== undefined) this.#end(conn, arrival);
    this.count(conn);
  }

  #end(conn: Connection, arrival: Arrival): void {
    this.#arrivals.delete(conn);
    if (this.#withRoom.delete(conn)) this.announced -= arrival.length;
    this.kept -= arrival.kept;
  }
}
