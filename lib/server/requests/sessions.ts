// Tracks which sessions are alive: all global sessions on a leader, those of a standalone server,
// and the local sessions of any server. A request is accepted only from the owner of its session
// (client.md 7.3).
//
//   track --> alive --touch--> alive --expire or close--> closing --remove--> gone
//
// Must agree with SessionTrackerImpl, LeaderSessionTracker and ExpiryQueue.

import { hex, type SessionId } from "../../base/ids.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { type Expiring, ExpiryBuckets } from "./buckets.ts";
import type { Owner } from "./request.ts";

export interface TrackedSession extends Expiring {
  readonly id: SessionId;
  /** Milliseconds, as agreed when the session was made. */
  readonly timeoutMs: number;
  /** Null until a server acts for the session. */
  owner: Owner | null;
  /** A closeSession was submitted: no more requests are accepted. */
  isClosing: boolean;
  /** Removed; the object may still be held by a connection. */
  isGone: boolean;
}

/** In Java's words, for which operators search. */
export const expiryText = ({ id, timeoutMs }: TrackedSession): string =>
  `Expiring session ${hex(id)}, timeout of ${timeoutMs}ms exceeded`;

/** Which sessions a server accepts although it does not track them (client.md 7.4). */
export interface LocalRule {
  /** The local sessions of this server's own clients. */
  readonly sessions: SessionTracker;
  /** Top byte of the ids that this server makes. Such a session is either known or gone. */
  readonly serverId: number;
}

export class SessionTracker {
  readonly #sessions = new Map<SessionId, TrackedSession>();
  readonly #buckets: ExpiryBuckets<TrackedSession>;
  readonly #local: LocalRule | null;
  /** The result of the last {@link get}. A lookup is slow, because its key is a bigint. */
  #last: TrackedSession | undefined;

  /** `tickMs` is the width of a bucket. */
  constructor(tickMs: number, nowMono: number, local: LocalRule | null = null) {
    this.#buckets = new ExpiryBuckets(tickMs, nowMono);
    this.#local = local;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get(id: SessionId): TrackedSession | undefined {
    const last = this.#last;
    if (last !== undefined && last.id === id && !last.isGone) return last;
    return this.#last = this.#sessions.get(id);
  }

  /** Adds a session, or touches it when it is known. */
  track(id: SessionId, timeoutMs: number, nowMono: number): TrackedSession {
    let session = this.#sessions.get(id);
    if (session === undefined) {
      session = {
        id,
        timeoutMs,
        owner: null,
        isClosing: false,
        isGone: false,
        deadline: 0,
        bucket: 0,
      };
      this.#sessions.set(id, session);
    }
    this.touchSession(session, timeoutMs, nowMono);
    return session;
  }

  /** Tracks a whole table of sessions with their full timeouts. A new leader does this first. */
  load(table: Iterable<readonly [SessionId, number]>, nowMono: number): void {
    for (const [id, timeoutMs] of table) this.track(id, timeoutMs, nowMono);
  }

  /**
   * False when the session is unknown or closing. The request that came with it is then dropped.
   */
  touch(id: SessionId, timeoutMs: number, nowMono: number): boolean {
    const session = this.#sessions.get(id);
    return session !== undefined && this.touchSession(session, timeoutMs, nowMono);
  }

  /** For a learner's report, or a lease. It never shortens the time that a server counts on. */
  extend(id: SessionId, timeoutMs: number, nowMono: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined || session.deadline > nowMono + timeoutMs) return;
    this.touchSession(session, timeoutMs, nowMono);
  }

  /** As {@link touch}, for a caller that has the session object. */
  touchSession(session: TrackedSession, timeoutMs: number, nowMono: number): boolean {
    if (session.isClosing || session.isGone) return false;
    this.#buckets.touch(session, nowMono, timeoutMs);
    return true;
  }

  setOwner(id: SessionId, owner: Owner): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.owner = owner;
  }

  /** As {@link checkGlobal}, but also accepts a local session. */
  check(id: SessionId, owner: Owner): number {
    const local = this.#local;
    if (local === null || this.#sessions.has(id)) return this.checkGlobal(id, owner);
    if (local.sessions.get(id) !== undefined) return local.sessions.checkGlobal(id, owner);
    // It may be a local session of another server. We would know one of ours.
    return id >> 56n === BigInt(local.serverId) ? ErrorCode.SESSIONEXPIRED : 0;
  }

  /**
   * Whether `owner` may act for this session, which every server must know: 0, SESSIONEXPIRED or
   * SESSIONMOVED. The first server that asks for a session without an owner becomes its owner.
   */
  checkGlobal(id: SessionId, owner: Owner): number {
    const session = this.get(id);
    if (session === undefined && this.#local?.sessions.get(id) !== undefined) {
      return ErrorCode.EPHEMERALONLOCALSESSION; // only an ephemeral asks for a global session
    }
    if (session === undefined || session.isClosing) return ErrorCode.SESSIONEXPIRED;
    if (session.owner === null) session.owner = owner;
    return session.owner === owner ? 0 : ErrorCode.SESSIONMOVED;
  }

  /** From now on nothing more is accepted for the session. */
  setClosing(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.isClosing = true;
  }

  remove(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.#buckets.remove(session);
    session.isGone = true;
  }

  /** Returns sessions that were not touched in time, each once, and marks them as closing. */
  expire(nowMono: number): TrackedSession[] {
    const expired = this.#buckets.expire(nowMono).filter((session) => !session.isClosing);
    for (const session of expired) session.isClosing = true;
    return expired;
  }

  get deadline(): number | null {
    return this.#buckets.deadline;
  }

  ids(): IterableIterator<SessionId> {
    return this.#sessions.keys();
  }

  /** The sessions by their expiry time (monotonic ms), soonest first. */
  dump(): Map<number, TrackedSession[]> {
    return this.#buckets.dump();
  }
}
