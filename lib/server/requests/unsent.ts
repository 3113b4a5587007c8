// Counts the memory of all replies and events that sockets have not taken yet, for client_memory.ts.
// Bytes that several connections share count once. Data that is lent from the tree is in the budget
// already, so it counts here only once the tree has dropped it.

import { Deque } from "../../base/deque.ts";
import type { Millis } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import { type Progress, PROGRESS_BYTES } from "./progress.ts";

/** A link copies shorter pieces. A longer one keeps all the memory that it is a part of. */
export const COPIED_MAX = 8 * 1024;
/** What TLS keeps of the piece that it is sending, in plain and encrypted. */
const TLS_BYTES = 128 * 1024;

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
  /** Bytes given to the socket, and how many of them it has taken. */
  handed: number;
  taken: number;
  /** How many it had taken at the last {@link Unsent.look}. */
  seen: number;
  /** The same at its last real progress, and when that was. */
  progress: number;
  progressAt: Millis;
}

const fixedFor = ({ client }: Connection): number => client.isEncrypted === true ? TLS_BYTES : 0;

export class Unsent {
  bytes = 0;
  /** The part of `bytes` that is set aside for TLS. Only a link with a full socket really needs it. */
  fixedBytes = 0;
  readonly #clock: { readonly mono: Millis };
  readonly #progress: Progress;
  readonly #backlogs = new Map<Connection, Backlog>();
  /** How many unsent pieces are a part of each memory. */
  readonly #users = new Map<ArrayBufferLike, number>();
  readonly #inTree = new WeakSet<ArrayBufferLike>();
  #longest: ArrayBufferLike | null = null;

  constructor(clock: { readonly mono: Millis }, progress: Progress) {
    this.#clock = clock;
    this.#progress = progress;
  }

  /** One reply may be longer than the limit. It must not keep all others waiting. */
  get longestBytes(): number {
    return this.#longest?.byteLength ?? 0;
  }

  /** Those that have a backlog. */
  get connections(): Iterable<Connection> {
    return this.#backlogs.keys();
  }

  /** The memory that it takes to send shared bytes to one more client. Null: the tree's data. */
  neededFor(shared: Uint8Array | null, conn: Connection): number {
    return fixedFor(conn) + (shared === null || this.#users.has(shared.buffer) ? 0 : shared.length);
  }

  /** What the connection keeps alive beside the memory in `counted`, which gets its shared parts. */
  bytesOf(conn: Connection, counted: Set<ArrayBufferLike>): number {
    const backlog = this.backlogOf(conn);
    let bytes = backlog?.fixed ?? 0;
    for (const { memory, copied } of backlog?.pieces ?? []) {
      bytes += copied;
      if (memory === null || counted.has(memory) || this.#inTree.has(memory)) continue;
      counted.add(memory);
      bytes += memory.byteLength;
    }
    return bytes;
  }

  /** The tree has lent this memory. Call this before {@link pin}. */
  borrowed(memory: ArrayBufferLike): void {
    this.#inTree.add(memory);
  }

  /** The tree no longer has memory that it has lent. */
  dropped(memory: ArrayBufferLike): void {
    if (this.#inTree.delete(memory) && this.#users.has(memory)) this.#count(memory);
  }

  backlogOf(conn: Connection): Backlog | undefined {
    return this.#backlogs.size > 0 ? this.#backlogs.get(conn) : undefined;
  }

  /** This memory counts until each call is undone by {@link unpin}. */
  pin(memory: ArrayBufferLike): void {
    const users = this.#users.get(memory) ?? 0;
    this.#users.set(memory, users + 1);
    if (users === 0 && !this.#inTree.has(memory)) this.#count(memory);
  }

  unpin(memory: ArrayBufferLike): void {
    const users = this.#users.get(memory) ?? 0;
    if (users > 1) return void this.#users.set(memory, users - 1);
    this.#users.delete(memory);
    if (!this.#inTree.has(memory)) this.bytes -= memory.byteLength;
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
    this.fixedBytes -= backlog.fixed;
  }

  /** Frees what the sockets have taken meanwhile. They report only when they have taken all. */
  settle(): void {
    for (const [conn, backlog] of this.#backlogs) this.#settle(conn, backlog);
  }

  /** The same for one socket. True: it has taken bytes since the last such call. */
  look(conn: Connection, backlog: Backlog): boolean {
    const { seen } = backlog;
    this.#settle(conn, backlog);
    backlog.seen = backlog.taken;
    return backlog.taken !== seen;
  }

  #count(memory: ArrayBufferLike): void {
    this.bytes += memory.byteLength;
    if (memory.byteLength > this.longestBytes) this.#longest = memory;
  }

  /** `length`: of the bytes that the socket has just got. */
  #begin(conn: Connection, length: number): Backlog {
    const backlog = {
      pieces: new Deque<Piece>(),
      fixed: fixedFor(conn),
      handed: conn.client.queued - length,
      taken: 0,
      seen: 0,
      progress: 0,
      progressAt: this.#clock.mono,
    };
    this.#backlogs.set(conn, backlog);
    this.bytes += backlog.fixed;
    this.fixedBytes += backlog.fixed;
    return backlog;
  }

  #settle(conn: Connection, backlog: Backlog): void {
    const taken = backlog.handed - conn.client.queued;
    if (backlog.handed > PROGRESS_BYTES) this.#progress.moved(taken - backlog.taken);
    backlog.taken = taken;
    this.#freeUpTo(backlog, taken);
    if (taken - backlog.progress < PROGRESS_BYTES) return;
    backlog.progress = taken;
    backlog.progressAt = this.#clock.mono;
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
