// Counts the memory of all replies and events that sockets have not taken yet, and says when that is
// too much. Bytes that several connections share count once. flow.ts makes clients wait by it.
//
// The limit is half of the budget that is free, and a thirty-second of the memory. So replies never
// take the place of a znode or a session, and a server with a full tree still answers.
//
//   above half the limit     a client gets nothing more until it has taken what it was sent
//   above the limit          large replies wait, and clients that do not read may keep half of it
//   above 1.5 times          replies of middle size wait too
//   above twice the limit    events have piled up, which cannot wait: connections are closed
//
// Java has no such limit: there clients that do not read fill the server's memory.

import { Deque } from "../base/deque.ts";
import type { Millis } from "../ports.ts";
import type { Connection } from "./connection.ts";

/** Replies up to the first size never wait for memory. Those above the second are large. */
export const SMALL_REPLY = 2 * 1024;
export const LARGE_REPLY = 32 * 1024;
/** A link copies shorter pieces. A longer one keeps all the memory that it is a part of. */
export const COPIED_MAX = 8 * 1024;
/** What TLS keeps of the piece that it is sending, in plain and encrypted. */
const TLS_BYTES = 128 * 1024;
/** A client does not read if it has taken fewer than these bytes in this time. */
const PROGRESS_BYTES = 64 * 1024;
const STALL: Millis = 3000;
/**
 * While all clients together make that progress, the network may be what is slow. The system then
 * takes a socket's bytes in bursts, many seconds apart. So each client has this longer time.
 */
const LONG_STALL: Millis = 30_000;
/** A longer time between two looks means that memory was not short, or that this process stalled. */
const LOOK_GAP: Millis = 1000;

export interface UnsentDeps {
  readonly limits: { readonly unsentBytes: number };
  readonly room: { readonly freeBytes: number };
  readonly outbox: { readonly turnBytes: number };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

/** Bytes that were handed to a socket, up to the position `end` of its stream. */
interface Piece {
  end: number;
  /** Null: the link has a copy of `copied` bytes. */
  readonly memory: ArrayBufferLike | null;
  copied: number;
}

/** A connection whose socket has not taken everything. */
export interface Backlog {
  readonly pieces: Deque<Piece>;
  /** What the link needs besides them. */
  readonly fixed: number;
  /** Bytes given to the socket, how many of them are watch events, and how many it has taken. */
  handed: number;
  events: number;
  taken: number;
  /** How many the socket had taken when flow.ts last looked. */
  seen: number;
  /** The same at its last real progress, and when that was. */
  progress: number;
  progressAt: Millis;
}

const fixedFor = ({ client }: Connection): number => client.isEncrypted === true ? TLS_BYTES : 0;

export class Unsent {
  bytes = 0;
  readonly #state: UnsentDeps;
  readonly #backlogs = new Map<Connection, Backlog>();
  /** How many unsent pieces are a part of each memory. */
  readonly #users = new Map<ArrayBufferLike, number>();
  /** One reply may be longer than the limit. It must not keep all others waiting. */
  #longest: ArrayBufferLike | null = null;
  /** The part of `bytes` that is set aside for TLS. Only a link with a full socket really needs it. */
  #fixedBytes = 0;
  /** When all clients with large replies together last made progress, and what they took since. */
  #progressAt: Millis = -Infinity;
  #takenSince = 0;
  /** Since when {@link surplus} has been asked without a gap, and when it last was. */
  #lookingSince: Millis = -Infinity;
  #lookedAt: Millis = -Infinity;

  constructor(state: UnsentDeps) {
    this.#state = state;
  }

  get limit(): number {
    const { limits, room } = this.#state;
    return limits.unsentBytes + Math.max(0, room.freeBytes) / 2;
  }

  get isTight(): boolean {
    return this.#exceeds(1 / 2);
  }

  get isFull(): boolean {
    return this.#exceeds(1);
  }

  get isOverfull(): boolean {
    return this.#exceeds(2, -this.#fixedBytes);
  }

  /** Whether a reply may be written that needs this much memory. */
  hasRoom(bytes: number): boolean {
    if (bytes <= SMALL_REPLY) return true;
    const { turnBytes } = this.#state.outbox;
    if (bytes <= LARGE_REPLY) return !this.#exceeds(3 / 2, turnBytes);
    const isVeryLong = bytes > this.#state.limits.unsentBytes / 4;
    return isVeryLong ? this.bytes + turnBytes <= this.limit : !this.#exceeds(1, turnBytes);
  }

  /** The memory that it takes to send shared bytes to one more client. */
  neededFor(shared: Uint8Array, conn: Connection): number {
    return fixedFor(conn) + (this.#users.has(shared.buffer) ? 0 : shared.length);
  }

  backlogOf(conn: Connection): Backlog | undefined {
    return this.#backlogs.size > 0 ? this.#backlogs.get(conn) : undefined;
  }

  /** This memory counts until each call is undone by {@link unpin}. */
  pin(memory: ArrayBufferLike): void {
    const users = this.#users.get(memory) ?? 0;
    this.#users.set(memory, users + 1);
    if (users > 0) return;
    this.bytes += memory.byteLength;
    if (memory.byteLength > (this.#longest?.byteLength ?? 0)) this.#longest = memory;
  }

  unpin(memory: ArrayBufferLike): void {
    const users = this.#users.get(memory) ?? 0;
    if (users > 1) return void this.#users.set(memory, users - 1);
    this.#users.delete(memory);
    this.bytes -= memory.byteLength;
    if (memory === this.#longest) this.#longest = null;
  }

  /** The socket has got these bytes. Without room, it will say when it has sent everything. */
  handed(conn: Connection, bytes: Uint8Array, hasRoom: boolean): void {
    const backlog = this.backlogOf(conn) ?? (hasRoom ? null : this.#begin(conn, bytes.length));
    if (backlog === null) return;
    const end = backlog.handed += bytes.length;
    const last = backlog.pieces.last();
    if (bytes.length > COPIED_MAX) {
      this.pin(bytes.buffer);
      backlog.pieces.push({ end, memory: bytes.buffer, copied: 0 });
    } else if (last?.memory === null && last.copied < PROGRESS_BYTES) {
      last.end = end;
      last.copied += bytes.length;
    } else {
      backlog.pieces.push({ end, memory: null, copied: bytes.length });
    }
    if (bytes.length <= COPIED_MAX) this.bytes += bytes.length;
    this.#settle(conn, backlog);
  }

  /** The socket has sent everything, or is gone. */
  release(conn: Connection): void {
    const backlog = this.backlogOf(conn);
    if (backlog === undefined) return;
    if (conn.isOpen) this.#settle(conn, backlog);
    this.#freeUpTo(backlog, Infinity);
    this.#backlogs.delete(conn);
    this.bytes -= backlog.fixed;
    this.#fixedBytes -= backlog.fixed;
  }

  /**
   * The connections to close so that the others can go on. Those that do not read come first, the
   * oldest stall before the others.
   */
  *surplus(): Iterable<Connection> {
    for (const [conn, backlog] of this.#backlogs) this.#settle(conn, backlog);
    const stalled = this.#stalledFor(this.#patience());
    for (const [conn] of stalled.slice(0, this.#beyondHalf(stalled.map(([, one]) => one)))) {
      yield conn;
    }
    if (!this.isOverfull) return;
    const lag = ([{ client }, { progressAt }]: [Connection, Backlog]): number =>
      client.queued * (1 + this.#state.mono - progressAt);
    for (const [conn] of [...this.#backlogs].sort((a, b) => lag(b) - lag(a))) {
      if (this.#exceeds(3 / 2, -this.#fixedBytes)) yield conn;
    }
  }

  #stalledFor(ms: Millis): [Connection, Backlog][] {
    return [...this.#backlogs].filter(([, { progressAt }]) => progressAt <= this.#state.mono - ms)
      .sort(([, a], [, b]) => a.progressAt - b.progressAt);
  }

  /** After how long a client counts as not reading. After a gap, all get a moment to show it. */
  #patience(): Millis {
    const { mono } = this.#state;
    if (mono - this.#lookedAt > LOOK_GAP) this.#lookingSince = mono;
    this.#lookedAt = mono;
    if (mono - this.#lookingSince < LOOK_GAP) return Infinity;
    return mono - this.#progressAt < STALL ? LONG_STALL : STALL;
  }

  /** How many of the first backlogs must go, so that the others keep half of the limit at most. */
  #beyondHalf(backlogs: readonly Backlog[]): number {
    const counted = new Set<ArrayBufferLike>();
    let left = this.limit / 2;
    for (let count = backlogs.length; count > 0; count--) {
      left -= backlogs[count - 1].fixed;
      for (const { memory, copied } of backlogs[count - 1].pieces) {
        left -= memory === null || counted.has(memory) ? copied : memory.byteLength;
        if (memory !== null) counted.add(memory);
      }
      if (left < 0) return count;
    }
    return 0;
  }

  #exceeds(share: number, more = 0): boolean {
    const bytes = this.bytes + more;
    // The first test is enough on nearly all servers, and is cheaper.
    if (bytes <= share * this.#state.limits.unsentBytes) return false;
    return bytes - (this.#longest?.byteLength ?? 0) > share * this.limit;
  }

  /** `length`: of the bytes that the socket has just got. */
  #begin(conn: Connection, length: number): Backlog {
    const backlog = {
      pieces: new Deque<Piece>(),
      fixed: fixedFor(conn),
      handed: conn.client.queued - length,
      events: 0,
      taken: 0,
      seen: 0,
      progress: 0,
      progressAt: this.#state.mono,
    };
    this.#backlogs.set(conn, backlog);
    this.bytes += backlog.fixed;
    this.#fixedBytes += backlog.fixed;
    return backlog;
  }

  #settle(conn: Connection, backlog: Backlog): void {
    const taken = backlog.handed - conn.client.queued;
    if (backlog.handed > LARGE_REPLY) this.#tookOfLarge(taken - backlog.taken);
    backlog.taken = taken;
    this.#freeUpTo(backlog, taken);
    if (taken - backlog.progress < PROGRESS_BYTES) return;
    backlog.progress = taken;
    backlog.progressAt = this.#state.mono;
  }

  #tookOfLarge(bytes: number): void {
    if ((this.#takenSince += bytes) < PROGRESS_BYTES) return;
    this.#takenSince = 0;
    this.#progressAt = this.#state.mono;
  }

  #freeUpTo({ pieces }: Backlog, taken: number): void {
    for (let piece = pieces.first(); piece !== undefined; piece = pieces.first()) {
      if (piece.end > taken) return;
      pieces.shift();
      this.bytes -= piece.copied;
      if (piece.memory !== null) this.unpin(piece.memory);
    }
  }
}
