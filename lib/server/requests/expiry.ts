// Ends the sessions and connections that were silent for too long (client.md 2.7, 7.2).
//
// A stalled process reads nothing, so it cannot know who was silent. After a stall, nothing expires
// for half a tick. In that time the server reads its sockets, and a leader pings its learners.

import { Deque } from "../../base/deque.ts";
import { earlier } from "../../base/earlier.ts";
import type { Millis } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import type { LocalSessions } from "./local_sessions.ts";
import { expiryRequest, LOCAL } from "./request.ts";
import { expiryText, type TrackedSession } from "./sessions.ts";
import type { ServerState } from "./state.ts";
import type { Tally } from "./stats.ts";

/** Only this many stalls in a row delay expiry, so an overloaded server still expires sessions. */
const GRACES_MAX = 4;
/** Thousands of sessions may expire in one tick. They end in slices of this many, with pauses. */
const ENDED_AT_ONCE = 250;
const SLICE_PAUSE: Millis = 10;
/** So many ephemerals take as long to end as a session. */
const EPHEMERALS_PER_SESSION = 20;

export class Expiry {
  readonly #state: ServerState;
  readonly #locals: LocalSessions;
  readonly #sessionsExpired: Tally;
  readonly #idleExpired: Tally;
  /** After a stall: nothing expires before this time. */
  #graceEnd: Millis | null = null;
  #graces = 0;
  /** Expired, and waiting for their slice. */
  readonly #sessions = new Deque<TrackedSession>();
  readonly #connections = new Deque<Connection>();
  #nextSlice: Millis | null = null;

  constructor(state: ServerState, locals: LocalSessions) {
    this.#state = state;
    this.#locals = locals;
    this.#sessionsExpired = state.meters.tally("stale_sessions_expired");
    this.#idleExpired = state.meters.tally("sessionless_connections_expired");
  }

  /** When {@link run} is due; null when never. */
  get deadline(): Millis | null {
    const { tracker, local, idle, lapsed: { silenceAt } } = this.#state;
    const connections = earlier(idle.deadline, silenceAt === Infinity ? null : silenceAt);
    const next = earlier(earlier(tracker?.deadline, local?.deadline), connections);
    return this.#graceEnd ?? this.#nextSlice ?? next;
  }

  /** The next leader gives all sessions their full timeouts. */
  roleChanged(): void {
    this.#sessions.clear();
  }

  stalled(): void {
    if (this.#graces === GRACES_MAX) return;
    this.#graces += 1;
    const { mono, options } = this.#state;
    this.#graceEnd = mono + options.tickTimeMs / 2;
  }

  run(): void {
    const state = this.#state;
    if (this.#graceEnd !== null && state.mono < this.#graceEnd) return;
    this.#graceEnd = null;
    this.#graces = 0;
    if (this.#nextSlice !== null && state.mono < this.#nextSlice) return;
    for (const conn of state.lapsed.silent()) this.#connections.push(conn);
    for (const session of state.tracker?.expire(state.mono) ?? []) this.#sessions.push(session);
    const work = this.#endSessions();
    this.#sessionsExpired.add(this.#locals.expire());
    for (const conn of state.idle.expire(state.mono)) this.#connections.push(conn);
    this.#closeConnections();
    const pause = SLICE_PAUSE * Math.max(1, work / ENDED_AT_ONCE);
    this.#nextSlice = this.#sessions.size + this.#connections.size > 0 ? state.mono + pause : null;
  }

  /** Returns the work of this slice, counted in sessions. */
  #endSessions(): number {
    const state = this.#state;
    let work = 0;
    while (work < ENDED_AT_ONCE) {
      const session = this.#sessions.shift();
      if (session === undefined) break;
      work += 1 + state.tree.ephemeralCountOf(session.id) / EPHEMERALS_PER_SESSION;
      this.#sessionsExpired.add(1);
      state.note("info", "server", expiryText(session));
      state.backend.submit(expiryRequest(session.id, session.owner ?? LOCAL));
    }
    return work;
  }

  #closeConnections(): void {
    for (let i = 0; i < ENDED_AT_ONCE; i++) {
      const conn = this.#connections.shift();
      if (conn === undefined) return;
      if (conn.isOpen) this.#idleExpired.add(1);
      this.#state.close(conn);
    }
  }
}
