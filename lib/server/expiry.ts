// Ends the sessions and connections that were silent for too long (client.md 2.7, 7.2).
//
// A stalled process reads nothing, so it cannot know who was silent. After a stall, nothing expires
// for half a tick. In that time the server reads its sockets, and a leader pings its learners.

import { earlier } from "../base/earlier.ts";
import type { Millis } from "../ports.ts";
import type { LocalSessions } from "./local_sessions.ts";
import { expiryRequest, LOCAL } from "./request.ts";
import { expiryText } from "./sessions.ts";
import type { ServerState } from "./state.ts";
import type { Tally } from "./stats.ts";

/** Only this many stalls in a row delay expiry, so an overloaded server still expires sessions. */
const GRACES_MAX = 4;

export class Expiry {
  readonly #state: ServerState;
  readonly #locals: LocalSessions;
  readonly #sessionsExpired: Tally;
  readonly #idleExpired: Tally;
  /** After a stall: nothing expires before this time. */
  #graceEnd: Millis | null = null;
  #graces = 0;

  constructor(state: ServerState, locals: LocalSessions) {
    this.#state = state;
    this.#locals = locals;
    this.#sessionsExpired = state.meters.tally("stale_sessions_expired");
    this.#idleExpired = state.meters.tally("sessionless_connections_expired");
  }

  /** When {@link run} is due; null when never. */
  get deadline(): Millis | null {
    const { tracker, local, idle } = this.#state;
    return this.#graceEnd ?? earlier(earlier(tracker?.deadline, local?.deadline), idle.deadline);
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
    for (const session of state.tracker?.expire(state.mono) ?? []) {
      this.#sessionsExpired.add(1);
      state.note("info", "server", expiryText(session));
      state.backend.submit(expiryRequest(session.id, session.owner ?? LOCAL));
    }
    this.#sessionsExpired.add(this.#locals.expire());
    for (const conn of state.idle.expire(state.mono)) {
      this.#idleExpired.add(1);
      state.close(conn);
    }
  }
}
