// Decides whether this server has room for one more connection, session or watch. As the memory
// fills, it refuses first the client that may leak watches, then all that is new, and last what
// comes back from another member. It closes the connections with the most watches when the tree or
// a client that comes back needs their memory.

import type { SessionId } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Tree } from "../tree/tree.ts";
import type { Connection } from "./connection.ts";
import { CLIENT_SHARE, type Limits } from "./limits.ts";
import { type Limit, Refusals } from "./refusals.ts";
import type { SessionTracker } from "./sessions.ts";
import { CONNECTION_BYTES, SESSION_BYTES, Usage } from "./usage.ts";

/** Up to which share of the budget, and of maxWatchMemory, each kind of claim is granted. */
const CLAIMS = {
  manyWatches: { budget: 62 / 64, watches: 7 / 8 },
  new: { budget: 63 / 64, watches: 1 },
  returning: { budget: 1, watches: 9 / 8 },
} as const;
type Claim = (typeof CLAIMS)[keyof typeof CLAIMS];

const FEW_WATCHES_BYTES = 64 * 1024;
/** The tree may exceed the budget by this much before watches must go. */
const EXCESS_SHARE = 1 / 32;
const EXCESS_BYTES_MIN = 3 * MIB;
/** Connections beyond the limits, which may only send a four-letter word. */
const PROBES_MAX = 64;
/** Most sessions that are remembered because their watches did not fit. */
const TURNED_AWAY_MAX = 100_000;
/** Such a session may try again when this share is left, and room for a multiple of its watches. */
const RETRY_SHARE = 31 / 32;
const RETRY_FACTOR = 4;

interface RoomDeps {
  readonly limits: Limits;
  readonly tree: Tree;
  readonly connections: ReadonlySet<Connection>;
  readonly local: SessionTracker | null;
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  readonly wall: Millis;
  close(conn: Connection): void;
}

/** A session whose watches did not fit. */
interface TurnedAway {
  readonly until: Millis;
  /** It may try earlier when the server uses less than this. */
  readonly bytes: number;
}

export class ClientRoom {
  readonly #state: RoomDeps;
  readonly #usage: Usage;
  readonly #refusals: Refusals;
  /** Both have the oldest first. */
  readonly #probes = new Set<Connection>();
  readonly #turnedAway = new Map<SessionId, TurnedAway>();
  /** Connections that have brought watches back. */
  readonly #returned = new WeakSet<Connection>();

  constructor(state: RoomDeps) {
    this.#state = state;
    this.#usage = new Usage(state.tree, state.limits, () => this.ownBytes);
    this.#refusals = new Refusals(state.limits, state.note);
  }

  /** What the connections and local sessions of this server need. */
  get ownBytes(): number {
    return CONNECTION_BYTES * this.#connections + SESSION_BYTES * (this.#state.local?.size ?? 0);
  }

  /** What is left of the budget. */
  get freeBytes(): number {
    return this.#state.limits.budgetBytes - this.#usage.bytes;
  }

  get #connections(): number {
    return this.#state.connections.size - this.#probes.size;
  }

  /** A connection beyond the limits stays until its first bytes show whether it is a probe. */
  accepted(conn: Connection): void {
    if (this.#reachedByConnections() === null) return;
    this.#probes.add(conn);
    const open = [...this.#probes].filter(({ isOpen }) => isOpen);
    if (open.length > PROBES_MAX) this.#state.close(open[0]);
  }

  closed(conn: Connection): void {
    this.#probes.delete(conn);
  }

  /** For a connect request. `session` is 0 for a new one. */
  refusesConnect(conn: Connection, session: SessionId): boolean {
    const { host } = conn.client;
    const reached = this.#probes.delete(conn) ? this.#reachedByConnections() : null;
    if (reached !== null) return this.refuse("a connection", reached, host);
    if (session !== 0n) return this.#isTurnedAway(session);
    const { tree, local, limits } = this.#state;
    const isMany = tree.sessions.size + (local?.size ?? 0) >= limits.sessions;
    return this.refuse("a session", isMany ? "sessions" : this.#reached(CLAIMS.new), host);
  }

  refusesWatch(conn: Connection): boolean {
    const reached = this.#reachedByWatches(CLAIMS.manyWatches);
    if (reached === null) return false;
    const hasFew = this.#state.tree.watches.bytesOf(conn) < FEW_WATCHES_BYTES;
    return this.refuse(
      "a watch",
      hasFew ? this.#reachedByWatches(CLAIMS.new) : reached,
      conn.client.host,
    );
  }

  /** For setWatches. New clients lose what they took while this one was away. */
  refusesReturningWatches(conn: Connection): boolean {
    this.#returned.add(conn);
    if (this.#reachedByWatches(CLAIMS.returning) === null) return false;
    const { connections, tree, wall } = this.#state;
    const newcomers = [...connections].filter((other) =>
      wall - other.establishedWall < conn.timeoutMs && !this.#returned.has(other) &&
      tree.watches.bytesOf(other) >= FEW_WATCHES_BYTES
    );
    this.#closeWhile(newcomers, () => this.#reachedByWatches(CLAIMS.manyWatches));
    const reached = this.#reachedByWatches(CLAIMS.returning);
    if (reached !== null) this.#turnAway(conn);
    return this.refuse("the watches of a client that reconnects", reached, conn.client.host);
  }

  /** Call this after each turn. A member must apply what the leader commits, however full it is. */
  makeRoomForTree(): void {
    const { connections, limits: { budgetBytes }, tree } = this.#state;
    const hasMany = (): boolean => tree.watches.usedBytes > CLIENT_SHARE * budgetBytes;
    if (!hasMany()) return;
    const exceeds = (bytes: number): boolean => {
      while (this.#usage.bytes > bytes) if (!this.#usage.reclaim()) return hasMany();
      return false;
    };
    if (!exceeds(budgetBytes + Math.max(EXCESS_BYTES_MIN, EXCESS_SHARE * budgetBytes))) return;
    this.#closeWhile(connections, () => exceeds(budgetBytes) ? "budgetBytes" : null);
  }

  /** Closes those with the most watches first, for as long as a limit is reached. */
  #closeWhile(connections: Iterable<Connection>, reachedNow: () => Limit | null): void {
    const { watches } = this.#state.tree;
    const sized = Array.from(connections, (conn) => ({ conn, bytes: watches.bytesOf(conn) }));
    for (const { conn, bytes } of sized.sort((a, b) => b.bytes - a.bytes)) {
      const reached = bytes === 0 ? null : reachedNow();
      if (!this.refuse("to keep the connection with the most watches", reached, conn.client.host)) {
        return;
      }
      this.#turnAway(conn);
      this.#state.close(conn);
    }
  }

  /**
   * Each reconnect would renew the session, and a client that can do nothing would keep its locks.
   * So the session must find another member, or expire.
   */
  #turnAway(conn: Connection): void {
    const { mono, tree } = this.#state;
    for (const [session, { until }] of this.#turnedAway) {
      if (until > mono && this.#turnedAway.size < TURNED_AWAY_MAX) break;
      this.#turnedAway.delete(session);
    }
    const bytes = RETRY_SHARE * this.#usage.bytes - RETRY_FACTOR * tree.watches.bytesOf(conn);
    this.#turnedAway.delete(conn.sessionId);
    this.#turnedAway.set(conn.sessionId, { until: mono + 3 * conn.timeoutMs, bytes });
  }

  /** Logs the refusal, if a limit is reached. */
  refuse(what: string, reached: Limit | null, client: string): boolean {
    if (reached !== null) this.#refusals.tell(what, reached, this.#state.mono, { client });
    return reached !== null;
  }

  /** The client of an ended session must get in, to hear that. */
  #isTurnedAway(session: SessionId): boolean {
    const { mono, tree } = this.#state;
    const away = this.#turnedAway.get(session);
    return away !== undefined && mono < away.until && this.#usage.bytes >= away.bytes &&
      tree.sessions.has(session);
  }

  #reachedByConnections(): Limit | null {
    if (this.#connections > this.#state.limits.connections) return "connections";
    return this.#reached(CLAIMS.returning);
  }

  #reachedByWatches(claim: Claim): Limit | null {
    const { tree, limits } = this.#state;
    while (tree.watches.usedBytes >= claim.watches * limits.watchBytes) {
      if (!this.#usage.reclaim()) return "watchBytes";
    }
    return this.#reached(claim);
  }

  #reached({ budget }: Claim): Limit | null {
    const usage = this.#usage;
    while (usage.shareForClients("budgetBytes") >= budget) {
      if (!usage.reclaim()) return "budgetBytes";
    }
    return usage.shareForClients("heapBytes") >= budget ? "heapBytes" : null;
  }
}
