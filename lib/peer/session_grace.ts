// Keeps all sessions alive after this voter has left its leader early (quorum.md 7.14). That leader,
// and the members that still follow it, may answer pings until syncLimit. Their clients believe that
// they hold their locks, so their timeouts must not begin to count before then.
//
// As a leader, this member delays the expiry itself. As a follower it reports every session as used,
// which works under any leader, also a Java server that knows nothing of the early election.

import type { SessionId } from "../base/ids.ts";
import type { Millis } from "../ports.ts";

/** Most sessions in one answer to a PING. Each takes 12 bytes, and Java accepts 1 MiB in all. */
export const REPORTED_MAX = 40_000;

type Session = readonly [id: SessionId, timeoutMs: Millis];

export class SessionGrace {
  readonly #tickMs: Millis;
  readonly #syncMs: Millis;
  #until: Millis = -Infinity;
  /** The sessions that the present pass has not reported yet; null between two passes. */
  #rest: Iterator<Session> | null = null;
  #passedAt: Millis = -Infinity;

  constructor(tickMs: Millis, syncLimit: number) {
    this.#tickMs = tickMs;
    this.#syncMs = tickMs * syncLimit;
  }

  /** No session's timeout counts from an earlier time than this. */
  get until(): Millis {
    return this.#until;
  }

  /** This voter leaves its leader now, which may have heard it until now. */
  begin(now: Millis): void {
    this.#until = now + this.#syncMs;
  }

  /** This member has joined a leader, which has none of the earlier reports. */
  joined(): void {
    this.#rest = null;
    this.#passedAt = -Infinity;
  }

  /**
   * What to add to the answer to a PING. Each timeout is made longer by the rest of the grace, so
   * that it holds even if this member dies. A client's own ping shortens it again, so the reports
   * are repeated. They are not repeated at every PING, because each sync of a client causes one.
   */
  report(sessions: Iterable<Session>, now: Millis): Session[] {
    if (this.#rest === null) {
      const isOver = now >= this.#until + this.#tickMs / 2;
      if (isOver || now < this.#passedAt + this.#tickMs / 4) return [];
      this.#rest = sessions[Symbol.iterator]();
      this.#passedAt = now;
    }
    const leftMs = Math.max(0, Math.ceil(this.#until - now));
    const report: Session[] = [];
    while (this.#rest !== null && report.length < REPORTED_MAX) {
      const next = this.#rest.next();
      if (next.done === true) this.#rest = null;
      else report.push([next.value[0], Math.min(next.value[1] + leftMs, 0x7fffffff)]);
    }
    return report;
  }
}
