// The order and the time limits of a stop that an operator has asked for (quorum.md 7.13).
//
//   answering --no write is open--> sending --the system has all replies--> over
//       `--out of time----------------^  `--out of time---------------------^
//
// While it answers, the server reads no requests, but does all else: a follower acknowledges, and a
// member that loses its leader joins the next one. While it sends, the server has halted.

import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock } from "../../ports.ts";
import type { Parting } from "../requests/parting.ts";
import type { LeaderRole } from "./roles/leader.ts";
import type { ObserverPort } from "./roles/observer_port.ts";

/**
 * For both states together. That is enough for an election, and ends long before a supervisor sends
 * SIGKILL. A leader has less (roles/hand_over.ts), because the whole ensemble waits for it.
 */
export const STOP_WITHIN: Millis = 3000;
const LOOK_EVERY: Millis = 5;

/** What a planned stop needs of the server. */
export interface StoppingServer {
  /** The current role, if it leads and serves. */
  leader(): LeaderRole | null;
  observers(): ObserverPort | null;
  /** A turn must follow. */
  busy(): void;
  /** Ends the role and closes all connections. `done`: the log is on disk. */
  halt(done: () => void): void;
}

export class PlannedStop {
  readonly #server: StoppingServer;
  /** Null: the server had no clients' side when the stop began. */
  readonly #clients: Parting | null;
  readonly #clock: Clock;
  readonly #note: Trace["note"];
  readonly #began: Millis;
  readonly #done: (() => void)[] = [];
  #state: "answering" | "sending" | "over" = "answering";

  constructor(server: StoppingServer, clients: Parting | null, clock: Clock, note: Trace["note"]) {
    this.#server = server;
    this.#clients = clients;
    this.#clock = clock;
    this.#note = note;
    this.#began = clock.now().mono;
  }

  /** The first call begins the stop. */
  run(done: () => void): void {
    if (this.#state === "over") return done();
    if (this.#done.push(done) === 1) this.#answer();
  }

  get #waitedMs(): Millis {
    return this.#clock.now().mono - this.#began;
  }

  #answer(): void {
    const observers = this.#server.observers();
    observers?.takeNoRequests();
    const isAnswered = (this.#clients?.closeAnswered() ?? true) && !observers?.openWriters;
    const leader = this.#server.leader();
    if ((isAnswered && leader === null) || this.#waitedMs >= STOP_WITHIN) return this.#halt(true);
    // A leader that is paused steps down already. Its clients then wait for the next role.
    if (leader !== null && !leader.isPaused) {
      leader.finish(null, (result) => {
        // What a leader has not proposed is never executed.
        if (result !== "ended") this.#halt(result === "late");
      });
    }
    this.#server.busy();
    this.#lookAgain(() => this.#answer());
  }

  #halt(mayExecute: boolean): void {
    if (this.#state !== "answering") return;
    this.#state = "sending";
    this.#clock.wakeAt(null, () => {});
    if (mayExecute) this.#tellDoubt();
    this.#server.halt(() => this.#send());
  }

  #tellDoubt(): void {
    const writes = this.#clients?.unansweredWrites ?? 0;
    const observerSessions = this.#server.observers()?.openWriters ?? 0;
    if (writes + observerSessions === 0) return;
    this.#note("warn", "peer", "stopping with writes in doubt: they may still be executed", {
      writes,
      ...(observerSessions > 0 ? { observerSessions } : {}),
      waitedMs: Math.round(this.#waitedMs),
    });
  }

  #send(): void {
    const clients = this.#clients?.slowReaders ?? 0;
    if (clients > 0 && this.#waitedMs < STOP_WITHIN) return this.#lookAgain(() => this.#send());
    if (clients > 0) {
      const text = "stopping with replies that clients have not read: their writes may be in doubt";
      this.#note("warn", "peer", text, { clients });
    }
    this.#state = "over";
    for (const done of this.#done) done();
  }

  #lookAgain(look: () => void): void {
    this.#clock.wakeAt(this.#clock.now().mono + LOOK_EVERY, look);
  }
}
