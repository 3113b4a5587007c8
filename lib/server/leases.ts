// Decides for how long a server may send anything to a client (quorum.md 7.16). A client believes
// that it has its session, and so its locks, for two thirds of its timeout after the last bytes that
// it got. So it gets bytes only while its session is certain to last that long: it has a *lease*.
// Without one its replies wait (outbox.ts), and it gives up by itself even if no close reaches it.
//
// Two servers could end the session sooner:
//
//   the leader       counts from the last request or report of that session that has arrived
//   the next leader  counts from its start, which is after a quorum last followed the present one
//
// Java has no such rule. A learner's reports must agree with LearnerSessionTracker.

import { Deque } from "../base/deque.ts";
import type { SessionId } from "../base/ids.ts";
import type { Millis, Trace } from "../ports.ts";
import type { Connection } from "./connection.ts";
import type { Backend } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";

/** A client gives up when its server is silent for this share of its session's timeout. */
export const PATIENCE_SHARE = 2 / 3;
/**
 * A client is closed when nothing is proved for this share of its timeout. Its last reported ping
 * may be a third older, so its session is still alive. A leader's pause of a third, and the half
 * tick between two reports, are together less.
 */
const UNPROVED_SHARE = 5 / 8;
/** A silent holder is closed this share of its timeout before its session can expire. */
const WARNING_SHARE = 1 / 8;
/** A session of fewer ticks is reported when it is used, but only so often within its timeout. */
const [SHORT_TICKS, EARLY_REPORTS_MAX] = [3, 16];

/** The sessions in one answer to a PING, and until when the leader is asked to count each. */
interface Report {
  readonly conns: readonly Connection[];
  readonly untils: readonly Millis[];
}

/** Why a client may get no bytes now: its server must hear of the leader, or of the client. */
export type Lapse = "unproved" | "silent";

export interface LeaseDeps {
  readonly tree: { ephemeralCountOf(session: SessionId): number };
  readonly backend: Backend;
  /** Null on a learner. */
  readonly tracker: SessionTracker | null;
  readonly connections: ReadonlySet<Connection>;
  readonly options: { readonly tickTimeMs: Millis };
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  close(conn: Connection): void;
}

export class Leases {
  /** Grows whenever a lease may have become longer. */
  renewals = 0;
  readonly #state: LeaseDeps;
  /** Learners: the connections that were used since the last report. */
  #used: Connection[] = [];
  /** Reports that may not have arrived. They are numbered from 0. */
  readonly #reports = new Deque<Report>();
  #nextReport = 0;
  #wantsRenewal = false;
  #nextEarlyAt: Millis = -Infinity;
  /** See `Backend.provedAt`. What an earlier role has proved stays true. */
  #provedAt: Millis = -Infinity;
  readonly #createdAt: Millis;
  #roleBeganAt: Millis;
  /** No connection that needs a lease has a shorter timeout. */
  #shortestMs: Millis = Infinity;
  /** When {@link silentHolders} is due. */
  silenceAt: Millis = Infinity;

  constructor(state: LeaseDeps) {
    this.#state = state;
    this.#createdAt = this.#roleBeganAt = state.mono;
  }

  /** The client has a session of the ensemble, which the leader counts from `askedAt` or later. */
  begin(conn: Connection, askedAt: Millis): void {
    const { backend, tracker } = this.#state;
    if (backend.provedAt === undefined) return;
    conn.needsLease = true;
    conn.countedUntil = askedAt + conn.timeoutMs;
    this.#shortestMs = Math.min(this.#shortestMs, conn.timeoutMs);
    if (tracker === null) this.used(conn);
    this.silenceAt = Math.min(this.silenceAt, warningOf(conn));
  }

  /** Asks the role what it has proved. Call this before {@link lapseOf}. */
  look(now: Millis): void {
    const provedAt = this.#state.backend.provedAt?.(now) ?? -Infinity;
    if (provedAt <= this.#provedAt) return;
    this.#provedAt = provedAt;
    this.renewals += 1;
  }

  /** Null: the client may get bytes now. */
  lapseOf(conn: Connection, now: Millis): Lapse | null {
    if (!conn.needsLease) return null;
    const believedUntil = now + PATIENCE_SHARE * conn.timeoutMs;
    if (believedUntil > this.#provedAt + conn.timeoutMs) return "unproved";
    if (believedUntil <= (conn.session?.deadline ?? conn.countedUntil)) return null;
    if (conn.reportedIn >= this.#arrivedCount) return "unproved";
    // Its pings may be lost, or its library pings late. Without an ephemeral it holds no lock.
    return this.#state.tree.ephemeralCountOf(conn.sessionId) > 0 ? "silent" : null;
  }

  get #arrivedCount(): number {
    return this.#nextReport - this.#reports.size;
  }

  // ---- the reports of a learner -------------------------------------------------------------------

  /** The client has shown that it is alive. */
  used(conn: Connection): void {
    const { mono, options } = this.#state;
    conn.usedAt = mono;
    this.#include(conn);
    if (conn.timeoutMs >= SHORT_TICKS * options.tickTimeMs || mono < this.#nextEarlyAt) return;
    this.#nextEarlyAt = mono + conn.timeoutMs / EARLY_REPORTS_MAX;
    this.#wantsRenewal = true;
  }

  /**
   * Whether a short session was used since the last call. If its report waited half a tick, a pause
   * of the leader could hold up its next ping for longer than its client waits.
   */
  takeRenewalRequest(): boolean {
    const wants = this.#wantsRenewal;
    this.#wantsRenewal = false;
    return wants;
  }

  /**
   * The sessions that were used since the last report, each with the time for which the leader is
   * to count it. That is `spareMs` more than its timeout from its last use, so that its lease lasts
   * until its next ping is reported.
   */
  report(spareMs: Millis): [SessionId, Millis][] {
    const { mono } = this.#state;
    const conns = this.#used;
    this.#used = [];
    const sessions = conns.map(({ sessionId, timeoutMs, usedAt }): [SessionId, Millis] => {
      const moreMs = Math.floor(Math.max(0, usedAt + spareMs - mono));
      return [sessionId, Math.min(timeoutMs + moreMs, 0x7fffffff)];
    });
    this.#reports.push({ conns, untils: sessions.map(([, ms]) => mono + ms) });
    this.#nextReport += 1;
    return sessions;
  }

  /** The oldest report that was not known to have arrived has reached the leader. */
  arrived(): void {
    const report = this.#reports.shift();
    report?.conns.forEach((conn, i) => conn.countedUntil = report.untils[i]);
    this.renewals += 1;
  }

  /** The next leader has given every session its timeout, and has had none of our reports. */
  roleChanged(): void {
    const { connections, tracker, mono } = this.#state;
    const arrived = this.#arrivedCount;
    this.#roleBeganAt = mono;
    this.#used = [];
    this.#reports.clear();
    this.#nextReport += 1;
    for (const conn of connections) {
      conn.countedUntil = this.#provedAt + conn.timeoutMs;
      const isNews = conn.reportedIn >= arrived || conn.out !== null;
      if (tracker === null && conn.isOpen && !conn.isLocal && isNews) this.#include(conn);
    }
  }

  #include(conn: Connection): void {
    if (conn.reportedIn === this.#nextReport) return;
    conn.reportedIn = this.#nextReport;
    this.#used.push(conn);
  }

  // ---- clients that would wait in vain ------------------------------------------------------------

  /** When {@link tick} is due; null when never. */
  get deadline(): Millis | null {
    const at = this.#closesAt(this.#shortestMs);
    return at === Infinity ? null : at;
  }

  /** When this client must be closed, unless more is proved until then. */
  closesAt({ needsLease, timeoutMs }: Connection): Millis {
    return needsLease ? this.#closesAt(timeoutMs) : Infinity;
  }

  /**
   * Closes clients while their sessions are alive, so that they can move. It also tells those that
   * do not notice a silent server while they send, as kazoo does not.
   */
  tick(): void {
    const state = this.#state;
    const { mono } = state;
    this.look(mono);
    if (mono < (this.deadline ?? Infinity)) return;
    let closed = 0;
    this.#shortestMs = Infinity;
    for (const conn of state.connections) {
      if (!conn.isOpen || !conn.needsLease) continue;
      if (mono < this.closesAt(conn)) {
        this.#shortestMs = Math.min(this.#shortestMs, conn.timeoutMs);
      } else {
        state.close(conn);
        closed += 1;
      }
    }
    if (closed === 0) return;
    state.note("warn", "server", "closing clients, because their sessions may expire", {
      closed,
      unheardMs: Math.round(mono - Math.max(this.#provedAt, this.#createdAt)),
      hint: state.tracker === null
        ? "check the leader, and the network between it and this server"
        : "check the followers, and the network between them and this leader",
    });
  }

  /**
   * The clients with an ephemeral whose sessions are about to expire. If only its own packets are
   * lost, kazoo learns that from nothing but a reset.
   */
  silentHolders(): Connection[] {
    const { connections, tree, mono, note } = this.#state;
    if (mono < this.silenceAt) return [];
    const silent: Connection[] = [];
    this.silenceAt = Infinity;
    for (const conn of connections) {
      if (!conn.isOpen || !conn.needsLease) continue;
      const at = warningOf(conn);
      // Many clients share one look, which may take half of their warning time.
      const nextLook = Math.max(at, mono + WARNING_SHARE * conn.timeoutMs / 2);
      if (at <= mono && tree.ephemeralCountOf(conn.sessionId) > 0) silent.push(conn);
      else this.silenceAt = Math.min(this.silenceAt, nextLook);
    }
    const text = "closing silent clients, because their ephemerals are about to expire";
    if (silent.length > 0) note("info", "server", text, { closed: silent.length });
    return silent;
  }

  /** Proofs come every half tick, and a new role needs time for its first. */
  #closesAt(timeoutMs: Millis): Millis {
    const since = Math.max(this.#provedAt, this.#createdAt);
    const earliest = Math.max(since, this.#roleBeganAt) + this.#state.options.tickTimeMs;
    return Math.max(since + UNPROVED_SHARE * timeoutMs, earliest);
  }
}

/** When a client must be told that it is not heard. */
function warningOf({ session, countedUntil, usedAt, timeoutMs }: Connection): Millis {
  const expiresAt = session?.deadline ?? Math.max(countedUntil, usedAt + timeoutMs);
  return expiresAt - WARNING_SHARE * timeoutMs;
}
