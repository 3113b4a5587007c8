// Closes the clients with an ephemeral that would wait for a lease in vain (quorum.md 7.16). leases.ts
// only keeps bytes from them, which tells nothing to a library that does not notice silence.
//
//   nothing is proved      the holder is closed while its session is alive, so that it can move
//   the holder is silent   it is reset shortly before its session can expire
//   a receipt comes late   the leader may be ending the session, and only a reconnect can tell

import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Connection } from "./connection.ts";
import { expiryOf, type Leases, LOOK_SHARE, WARNING_SHARE } from "./leases.ts";
import type { SessionTracker } from "./sessions.ts";

/**
 * A holder is closed when nothing is proved for this share of its timeout. Its last reported ping
 * may be a third older, so its session is still alive. A leader's pause of a third, and the half
 * tick between two reports, are together less.
 */
const UNPROVED_SHARE = 5 / 8;

export interface LapseDeps {
  readonly leases: Leases;
  /** Null on a learner. */
  readonly tracker: SessionTracker | null;
  readonly connections: ReadonlySet<Connection>;
  readonly options: { readonly tickTimeMs: Millis };
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  close(conn: Connection): void;
}

export class LapsedHolders {
  /** When {@link silent} is due. */
  silenceAt: Millis = Infinity;
  readonly #state: LapseDeps;
  readonly #createdAt: Millis;
  #roleBeganAt: Millis;
  #tickAt: Millis = Infinity;
  readonly #departures = new Rarely(60_000);

  constructor(state: LapseDeps) {
    this.#state = state;
    this.#createdAt = this.#roleBeganAt = state.mono;
  }

  /** Call this after `Leases.begin`. */
  watch(conn: Connection): void {
    if (!conn.lease.applies) return;
    this.#tickAt = Math.min(this.#tickAt, this.closesAt(conn));
    this.silenceAt = Math.min(this.silenceAt, warningOf(conn));
  }

  roleChanged(): void {
    this.#roleBeganAt = this.#state.mono;
  }

  /** When {@link tick} is due; null when never. */
  get deadline(): Millis | null {
    return this.#tickAt === Infinity ? null : this.#tickAt;
  }

  /**
   * Until when this client can wait for a proof, and still has time to move with its session.
   * Proofs come every half tick, and a new role needs time for its first.
   */
  closesAt({ lease, timeoutMs }: Connection): Millis {
    if (!lease.applies) return Infinity;
    const since = this.#unprovedSince;
    const earliest = Math.max(since, this.#roleBeganAt) + this.#state.options.tickTimeMs;
    return Math.max(since + UNPROVED_SHARE * timeoutMs, earliest);
  }

  /** Closes the holders for which nothing is proved. */
  tick(): void {
    const state = this.#state;
    const { leases, mono } = state;
    if (mono < this.#tickAt) return;
    leases.look(mono);
    const lapsed: Connection[] = [];
    this.#tickAt = Infinity;
    for (const conn of state.connections) {
      if (!conn.isOpen || !conn.lease.applies) continue;
      const at = this.closesAt(conn);
      const nextLook = at > mono ? at : mono + LOOK_SHARE * conn.timeoutMs;
      if (at <= mono && leases.isHolder(conn)) lapsed.push(conn);
      else this.#tickAt = Math.min(this.#tickAt, nextLook);
    }
    this.#close(lapsed, "closing clients, because their sessions may expire");
  }

  /** Takes the result of `Leases.arrived`. */
  reportedLate(holders: readonly Connection[]): void {
    this.#close(holders, "closing clients whose sessions were reported too late");
  }

  /**
   * The holders whose sessions are about to expire, for expiry.ts to close. If only its own packets
   * are lost, kazoo learns that from nothing but a reset.
   */
  silent(): Connection[] {
    const { connections, leases, mono, note } = this.#state;
    if (mono < this.silenceAt) return [];
    const silent: Connection[] = [];
    this.silenceAt = Infinity;
    for (const conn of connections) {
      if (!conn.isOpen || !conn.lease.applies) continue;
      const at = warningOf(conn);
      // Many clients share one look, which may take half of their warning time.
      const nextLook = Math.max(at, mono + LOOK_SHARE * conn.timeoutMs);
      if (at <= mono && leases.isHolder(conn)) silent.push(conn);
      else this.silenceAt = Math.min(this.silenceAt, nextLook);
    }
    const text = "closing silent clients, because their ephemerals are about to expire";
    if (silent.length > 0) note("info", "server", text, { closed: silent.length });
    return silent;
  }

  /** The client has closed its connection. At a member that lags, holders give up before 5/8. */
  left(conn: Connection): void {
    const { leases, mono } = this.#state;
    const hasWaited = conn.out !== null && !leases.isProved(conn, mono);
    if (!hasWaited || !leases.isHolder(conn)) return;
    const times = this.#departures.happened("", mono);
    const text = "clients with ephemerals give up, because their replies wait for a quorum";
    if (times > 0) this.#warn(text, { times });
  }

  get #unprovedSince(): Millis {
    return Math.max(this.#state.leases.provedAt, this.#createdAt);
  }

  #close(holders: readonly Connection[], text: string): void {
    for (const conn of holders) this.#state.close(conn);
    if (holders.length > 0) this.#warn(text, { closed: holders.length });
  }

  #warn(text: string, count: Record<string, number>): void {
    const { mono, note, tracker } = this.#state;
    note("warn", "server", text, {
      ...count,
      unheardMs: Math.round(mono - this.#unprovedSince),
      hint: tracker === null
        ? "check the leader, and the network between it and this server"
        : "check the followers, and the network between them and this leader",
    });
  }
}

/** When a client must be told that it is not heard. */
const warningOf = (conn: Connection): Millis => expiryOf(conn) - WARNING_SHARE * conn.timeoutMs;
