// Decides for how long a server may send anything to a *holder*, a client with an ephemeral
// (quorum.md 7.16). A client believes that it has its session, and so its locks, for two thirds of
// its timeout after the last bytes that it got. So a holder gets bytes only while its session is
// certain to last that long: it has a *lease*. Without one its replies wait (outbox.ts), and it gives
// up by itself even if no close reaches it. lapsed_holders.ts closes those that would wait in vain.
//
// Two servers could end the session sooner:
//
//   the leader       counts from the last request or report of that session that has arrived.
//                    If bytes need more time, it is asked to extend the session
//   the next leader  counts from its start, which is after a quorum last followed the present one
//
// Java has no such rule. A learner's reports must agree with LearnerSessionTracker.

import { assert, present } from "../../base/assert.ts";
import { Deque } from "../../base/deque.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Connection, Lease } from "./connection.ts";
import type { Backend } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";

/** A client gives up when its server is silent for this share of its session's timeout. */
export const PATIENCE_SHARE = 2 / 3;
/** A silent holder is closed this share of its timeout before its session can expire. */
export const WARNING_SHARE = 1 / 8;
/** A client that would be closed if it were a holder is looked at again after this share. */
export const LOOK_SHARE = WARNING_SHARE / 2;
/** A holder's session of fewer ticks is reported when it is used, but only so often in its timeout. */
const [SHORT_TICKS, EARLY_REPORTS_MAX] = [3, 16];

/** The sessions in one answer to a PING, and until when the leader is asked to count each. */
interface Report {
  readonly sentAt: Millis;
  readonly conns: readonly Connection[];
  readonly untils: readonly Millis[];
}

export interface LeaseDeps {
  readonly tree: { ephemeralCountOf(session: SessionId): number };
  readonly backend: Backend;
  /** Null on a learner. */
  readonly tracker: SessionTracker | null;
  readonly connections: ReadonlySet<Connection>;
  readonly options: { readonly tickTimeMs: Millis };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

export class Leases {
  /** Grows whenever a lease may have become longer. */
  renewals = 0;
  readonly #state: LeaseDeps;
  /** Learners: the connections for the next report. */
  #unreported: Connection[] = [];
  /** Reports that may not have arrived. They are numbered from 0. */
  readonly #reports = new Deque<Report>();
  #nextReport = 0;
  /** How long the latest report has waited for its receipt. */
  #receiptMs: Millis = 0;
  #wantsRenewal = false;
  #nextEarlyAt: Millis = -Infinity;
  #provedAt: Millis = -Infinity;

  constructor(state: LeaseDeps) {
    this.#state = state;
  }

  /** See `Backend.provedAt`. What an earlier role has proved stays true. */
  get provedAt(): Millis {
    return this.#provedAt;
  }

  /** The client has asked for a session. The leader counts it from now, or from later. */
  asked(conn: Connection): void {
    leaseOf(conn).usedAt = this.#state.mono;
  }

  /** The client has a session of the ensemble. It has sent nothing since it has asked for that. */
  begin(conn: Connection): void {
    if (this.#state.backend.provedAt === undefined) return;
    const lease = leaseOf(conn);
    lease.applies = true;
    lease.countedUntil = lease.usedAt + conn.timeoutMs;
    this.used(conn);
  }

  /** A holder stays one while it is closed, although the end of its session deletes its ephemerals. */
  closing(conn: Connection): void {
    leaseOf(conn).applies &&= this.#hasEphemeral(conn);
  }

  /** Asks the role what it has proved. Call this before {@link covers} and {@link obtain}. */
  look(now: Millis): void {
    const provedAt = this.#state.backend.provedAt?.(now) ?? -Infinity;
    assert(provedAt <= now || provedAt === Infinity, "no proof lies in the future");
    if (provedAt <= this.#provedAt) return;
    this.#provedAt = provedAt;
    this.renewals += 1;
  }

  /** Whether the client may get bytes now. The tree is asked last, because a lookup is slow. */
  covers(conn: Connection, now: Millis): boolean {
    return (this.isProved(conn, now) && isCounted(conn, now)) || !this.isHolder(conn);
  }

  /** Like {@link covers}, for bytes that are due. It also asks for what they need. */
  obtain(conn: Connection, now: Millis): boolean {
    // The client's next ping needs a round trip for a PING, and one for its receipt.
    const until = neededUntil(conn, now + 2 * this.#receiptMs);
    const isProved = this.isProved(conn, now);
    const isShort = !isCounted(conn, now) || expiryOf(conn) < until;
    if ((isProved && !isShort) || !this.isHolder(conn)) return true;
    const isAlive = conn.isOpen && !isSilent(conn, now);
    if (isAlive && isShort) this.#extend(conn, until, now);
    if (isProved && isCounted(conn, now)) return true;
    this.#wantsRenewal ||= isAlive;
    return false;
  }

  /** Whether a lease wants the next proof and report at once. Each request is told once. */
  takeRenewalRequest(): boolean {
    const wants = this.#wantsRenewal;
    this.#wantsRenewal = false;
    return wants;
  }

  #extend(conn: Connection, until: Millis, now: Millis): void {
    const { tracker } = this.#state;
    if (tracker !== null) return tracker.extend(conn.sessionId, until - now, now);
    const { reportedIn } = conn.lease;
    // A report that is on its way may be enough. Bytes that wait are tried again at its receipt.
    if (reportedIn >= this.#arrivedCount && reportedIn < this.#nextReport) return;
    leaseOf(conn).neededUntil = until;
    this.#include(conn);
  }

  /** True: if the client gets bytes now, it gives up before any later leader can end its session. */
  isProved({ timeoutMs }: Connection, now: Millis): boolean {
    return now + PATIENCE_SHARE * timeoutMs <= this.#provedAt + timeoutMs;
  }

  isHolder(conn: Connection): boolean {
    return conn.lease.applies && (!conn.isOpen || this.#hasEphemeral(conn));
  }

  #hasEphemeral({ sessionId }: Connection): boolean {
    return this.#state.tree.ephemeralCountOf(sessionId) > 0;
  }

  // ---- the reports of a learner -------------------------------------------------------------------

  /** The client has shown that it is alive. */
  used(conn: Connection): void {
    const { mono, options, tracker } = this.#state;
    const lease = leaseOf(conn);
    lease.usedAt = mono;
    if (tracker !== null || conn.isLocal) return;
    lease.usedIn = this.#nextReport;
    this.#include(conn);
    // If the report of a short session waited half a tick, a pause of the leader could hold up its
    // next ping for longer than its client waits.
    if (conn.timeoutMs >= SHORT_TICKS * options.tickTimeMs || mono < this.#nextEarlyAt) return;
    if (!this.isHolder(conn)) return;
    this.#nextEarlyAt = mono + conn.timeoutMs / EARLY_REPORTS_MAX;
    this.#wantsRenewal = true;
  }

  /**
   * The sessions that were used or need an extension, each with the time for which the leader is to
   * count it. That is `spareMs` more than its last use or its bytes need, so that its lease lasts
   * until the next report has arrived.
   */
  report(spareMs: Millis): [SessionId, Millis][] {
    const { mono, backend } = this.#state;
    const conns = this.#unreported;
    this.#unreported = [];
    const sessions = conns.map(({ sessionId, timeoutMs, lease }): [SessionId, Millis] => {
      const until = Math.max(lease.usedAt + timeoutMs, lease.neededUntil);
      // Less than the timeout could cut short what another member counts on, if the client has moved.
      const isWhole = lease.usedIn === this.#nextReport || backend.mayShortenSessions === true;
      const ms = Math.max(Math.floor(until + spareMs - mono), isWhole ? timeoutMs : 1);
      return [sessionId, Math.min(ms, 0x7fffffff)];
    });
    this.#reports.push({ sentAt: mono, conns, untils: sessions.map(([, ms]) => mono + ms) });
    this.#nextReport += 1;
    return sessions;
  }

  /**
   * The oldest report that was not known to have arrived has reached the leader. If that was after
   * a session's time had run out, the leader may have ignored it, and may be ending that session.
   * Returns the holders whose receipts are that late. For other clients a late receipt counts only
   * if they have no open request, because an open one may still create an ephemeral. The leader
   * refuses all later writes of a session that it is ending.
   */
  arrived(): Connection[] {
    const { mono } = this.#state;
    const { sentAt, conns, untils } = present(this.#reports.shift(), "the report of a receipt");
    this.#receiptMs = mono - sentAt;
    const late: Connection[] = [];
    for (const [i, conn] of conns.entries()) {
      const isLate = mono >= conn.lease.countedUntil;
      if (isLate && conn.isOpen && this.isHolder(conn)) late.push(conn);
      else if (!isLate || (conn.isOpen && !conn.isWaiting)) leaseOf(conn).countedUntil = untils[i];
    }
    this.renewals += 1;
    return late;
  }

  /** The next leader has given every session its timeout, and has had none of our reports. */
  roleChanged(): void {
    const { connections, tracker } = this.#state;
    const arrived = this.#arrivedCount;
    this.#receiptMs = 0;
    this.#unreported = [];
    this.#reports.clear();
    this.#nextReport += 1;
    for (const conn of connections) {
      const lease = leaseOf(conn);
      lease.countedUntil = this.#provedAt + conn.timeoutMs;
      if (tracker !== null || !conn.isOpen || lease.usedIn < arrived) continue;
      lease.usedIn = this.#nextReport;
      this.#include(conn);
    }
  }

  get #arrivedCount(): number {
    return this.#nextReport - this.#reports.size;
  }

  #include(conn: Connection): void {
    if (conn.lease.reportedIn === this.#nextReport) return;
    assert(!conn.isLocal, "the leader hears of no local session");
    leaseOf(conn).reportedIn = this.#nextReport;
    this.#unreported.push(conn);
  }
}

/** The client has sent nothing for two thirds of its timeout, so it may be dead. */
export const isSilent = ({ lease, timeoutMs }: Connection, now: Millis): boolean =>
  now > lease.usedAt + PATIENCE_SHARE * timeoutMs;

/** True: if the client gets bytes now, it gives up before the present leader can end its session. */
const isCounted = ({ session, lease, timeoutMs }: Connection, now: Millis): boolean =>
  now + PATIENCE_SHARE * timeoutMs <= (session?.deadline ?? lease.countedUntil);

/**
 * Until when the session must last if its client gets bytes now. Some libraries ping only after two
 * thirds of the timeout without any traffic, and must not be closed as silent before that. The
 * upper bound keeps a dead holder's lock for at most a third of its timeout longer.
 */
function neededUntil({ lease, timeoutMs }: Connection, now: Millis): Millis {
  const untilPinged = now + (PATIENCE_SHARE + WARNING_SHARE + LOOK_SHARE) * timeoutMs;
  return Math.min(untilPinged, lease.usedAt + 2 * PATIENCE_SHARE * timeoutMs);
}

/** When the session expires at the earliest, if all reports arrive. */
export const expiryOf = ({ session, lease, timeoutMs }: Connection): Millis =>
  session?.deadline ?? Math.max(lease.countedUntil, lease.usedAt + timeoutMs);

/** The fields that other files can only read. */
const leaseOf = (conn: Connection): Lease => conn.lease;
