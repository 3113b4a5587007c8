// The one sum of the memory that clients take beside the budget, and its limit. It has the replies
// and events that sockets have not taken (unsent.ts), the bytes that are not handled yet
// (incoming.ts), and the requests that are not answered yet (pending.ts). flow.ts makes clients wait
// by it.
//
// The limit is half of the budget that is free, and a thirty-second of the memory. So clients never
// take the place of a znode or a session, and a server with a full tree still answers.
//
//   above half the limit     a client gets nothing more until it has taken what it was sent
//   above the limit          large replies and requests wait, and stalled clients may keep half of it
//   unsent above 1.5 times   replies of middle size wait too
//   unsent above twice       events have piled up, which cannot wait: connections are closed
//
// Java has no such limit: there clients fill the server's memory.

import type { Millis } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import { type Arrival, Incoming } from "./incoming.ts";
import { Progress } from "./progress.ts";
import { TlsMemory } from "./tls_memory.ts";
import { Unsent } from "./unsent.ts";

/** Replies up to this size never wait for memory. */
export const SMALL_REPLY = 2 * 1024;
/** A longer reply or request is large. A paused client is always read this far, for its pings. */
export const LARGE_BYTES = 32 * 1024;
/** Until it is committed, a write is in memory as a frame, a txn, a log record and a packet. */
const WRITE_COPIES = 4;

export interface ClientMemoryDeps {
  readonly limits: { readonly inTransitBytes: number };
  readonly room: { readonly freeBytes: number };
  readonly outbox: { readonly turnBytes: number };
  readonly requests: { readonly bytes: number };
  readonly pending: { readonly writeBytes: number };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

/** A connection that has memory which it must free itself, and its last progress with that. */
interface Holder {
  readonly conn: Connection;
  readonly bytes: number;
  readonly progressAt: Millis;
  /** It is in the middle of a large request, and sends nothing. */
  readonly hasStopped: boolean;
}

export class ClientMemory {
  readonly unsent: Unsent;
  readonly incoming: Incoming;
  /** Not a part of the sum. */
  readonly tls: TlsMemory = new TlsMemory();
  readonly #state: ClientMemoryDeps;
  readonly #progress: Progress;

  constructor(state: ClientMemoryDeps) {
    this.#state = state;
    this.#progress = new Progress(state);
    this.unsent = new Unsent(state, this.#progress);
    this.incoming = new Incoming(state, this.#progress);
  }

  get limit(): number {
    const { limits, room } = this.#state;
    return limits.inTransitBytes + Math.max(0, room.freeBytes) / 2;
  }

  /** What is left below the limit. */
  get freeBytes(): number {
    return this.limit - this.unsent.bytes - this.#writing - this.#waiting;
  }

  get isTight(): boolean {
    return this.#isAbove(1 / 2);
  }

  get isFull(): boolean {
    return this.#isAbove(1);
  }

  /** `more`: bytes that were written, and not handed to a socket yet. */
  isOverfull(more = 0): boolean {
    return this.#exceeds(2, more - this.unsent.fixedBytes);
  }

  /**
   * Whether one more large frame may be received. Those that have room could all be open writes.
   * A part of that room is always there. The rest shrinks as a crowd takes memory in other ways.
   */
  get hasRoomToReceive(): boolean {
    const bytes = WRITE_COPIES * this.incoming.announced;
    return bytes <= this.#state.limits.inTransitBytes ||
      !this.#exceeds(1, bytes + this.#writing + this.incoming.unhandled + this.tls.bytes);
  }

  /** Senders that are silent or slow give their room back. Their bytes may take half of the limit. */
  takeRoomBack(): void {
    this.incoming.takeRoomBack(this.limit / 2, this.#state.limits.inTransitBytes / 2);
  }

  /** Whether a reply may be written, or a request handled, that needs this much memory. */
  hasRoom(bytes: number): boolean {
    if (bytes <= SMALL_REPLY) return true;
    const { limits, outbox: { turnBytes } } = this.#state;
    if (bytes <= LARGE_BYTES) return !this.#exceeds(3 / 2, turnBytes);
    const more = turnBytes + this.#requestBytes;
    const isVeryLong = bytes > limits.inTransitBytes / 4;
    return isVeryLong ? this.unsent.bytes + more <= this.limit : !this.#exceeds(1, more);
  }

  /** The connections to close so that the others can go on, the oldest stall first. */
  *surplus(): Iterable<Connection> {
    const { mono } = this.#state;
    this.unsent.settle();
    const patience = this.#progress.patience();
    const stalledAt = mono - patience;
    const holders = this.#holders();
    const stalled = holders.filter(({ progressAt, hasStopped }) =>
      progressAt <= stalledAt || (hasStopped && patience < Infinity)
    ).sort((a, b) => a.progressAt - b.progressAt);
    for (const { conn } of stalled.slice(0, this.#beyondHalf(stalled))) {
      this.incoming.stalled(conn);
      yield conn;
    }
    if (!this.isOverfull()) return;
    const lag = ({ bytes, progressAt }: Holder): number => bytes * (1 + mono - progressAt);
    for (const { conn } of holders.sort((a, b) => lag(b) - lag(a))) {
      const isBehind = this.unsent.backlogOf(conn) !== undefined;
      if (isBehind && this.#exceeds(3 / 2, -this.unsent.fixedBytes)) yield conn;
    }
  }

  /** Open writes. They leave without needing more memory. */
  get #writing(): number {
    return WRITE_COPIES * this.#state.pending.writeBytes;
  }

  /** The other requests. They may be waiting for memory themselves. */
  get #waiting(): number {
    const { requests, pending } = this.#state;
    const { announced, unhandled } = this.incoming;
    return announced + unhandled + requests.bytes - pending.writeBytes;
  }

  /**
   * What waits counts only up to a quarter of the free budget. So it and the stalled clients always
   * leave room for one more request, and it never waits for itself.
   */
  get #requestBytes(): number {
    return this.#writing + Math.min(this.#waiting, Math.max(0, this.#state.room.freeBytes) / 4);
  }

  /** Whether the whole sum is above this share of the limit. Each turn asks, so it begins cheaply. */
  #isAbove(share: number): boolean {
    return this.#exceeds(share, this.#writing + this.#waiting) &&
      this.#exceeds(share, this.#requestBytes);
  }

  /** Whether the unsent bytes and `more` are above this share of the limit. */
  #exceeds(share: number, more: number): boolean {
    const bytes = this.unsent.bytes + more;
    // The first test is enough on nearly all servers, and is cheaper.
    if (bytes <= share * this.#state.limits.inTransitBytes) return false;
    return bytes - this.unsent.longestBytes > share * this.limit;
  }

  /** Leaves out those whose end would free next to nothing, such as readers of the tree's data. */
  #holders(): Holder[] {
    const { incoming, unsent } = this;
    const senders = new Map<Connection, Arrival>();
    for (const [conn, arrival] of incoming.arrivals) {
      // It is not stalled while it waits for the server.
      if (conn.isPaused && conn.flow.pausedFor !== "socket") {
        arrival.heardAt = arrival.progressAt = this.#state.mono;
      }
      if (arrival.hasRoom || arrival.kept > 0) senders.set(conn, arrival);
    }
    return Array.from(new Set([...unsent.connections, ...senders.keys()]), (conn) => {
      const arrival = senders.get(conn);
      const times = [arrival, unsent.backlogOf(conn)].map((one) => one?.progressAt ?? -Infinity);
      return {
        conn,
        bytes: this.#bytesOf(conn, new Set()),
        progressAt: Math.max(...times),
        hasStopped: arrival !== undefined && !conn.isPaused && incoming.hasStopped(arrival),
      };
    }).filter(({ bytes }) => bytes > SMALL_REPLY);
  }

  /** How many of the first holders must go, so that the others keep half of the limit at most. */
  #beyondHalf(holders: readonly Holder[]): number {
    const counted = new Set<ArrayBufferLike>();
    let left = this.limit / 2;
    for (let count = holders.length; count > 0; count--) {
      left -= this.#bytesOf(holders[count - 1].conn, counted);
      if (left < 0) return count;
    }
    return 0;
  }

  #bytesOf(conn: Connection, counted: Set<ArrayBufferLike>): number {
    const { incoming, unsent } = this;
    const arrival = incoming.arrivalOf(conn);
    const arriving = arrival?.hasRoom === true ? WRITE_COPIES * arrival.length : 0;
    return unsent.bytesOf(conn, counted) + arriving + incoming.unhandledOf(conn);
  }
}
