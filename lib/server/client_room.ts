// Decides whether this server has room for one more connection, session or watch. As the memory
// fills, it refuses first the client that may leak watches, then all that is new, and last what
// comes back from another member.

import type { SessionId } from "../base/ids.ts";
import type { Millis, Trace } from "../ports.ts";
import type { Tree } from "../tree/tree.ts";
import type { Connection } from "./connection.ts";
import type { Limits } from "./limits.ts";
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

  constructor(state: RoomDeps) {
    this.#state = state;
    this.#usage = new Usage(state.tree, state.limits, () => this.ownBytes);
    this.#refusals = new Refusals(state.limits, state.note);
  }

  /** What the connections and local sessions of this server need. */
  get ownBytes(): number {
    return CONNECTION_BYTES * this.#connections + SESSION_BYTES * (this.#state.local?.size ?? 0);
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

  /**
   * For setWatches. After a refusal, each reconnect would renew the session, and a client that can
   * do nothing would keep its locks. So the session must find another member, or expire.
   */
  refusesReturningWatches(conn: Connection): boolean {
    const reached = this.#reachedByWatches(CLAIMS.returning);
    if (reached === null) return false;
    const { mono, tree } = this.#state;
    for (const [session, { until }] of this.#turnedAway) {
      if (until > mono && this.#turnedAway.size < TURNED_AWAY_MAX) break;
      this.#turnedAway.delete(session);
    }
    const bytes = RETRY_SHARE * this.#usage.bytes - RETRY_FACTOR * tree.watches.bytesOf(conn);
    this.#turnedAway.delete(conn.sessionId);
    this.#turnedAway.set(conn.sessionId, { until: mono + 3 * conn.timeoutMs, bytes });
    return this.refuse("the watches of a client that reconnects", reached, conn.client.host);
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
