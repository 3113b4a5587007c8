// Holds the server of the last role, with its clients, until the next role takes it over. Logs and
// counts what became of the clients. requests/keeping.ts decides about each connection. It also says
// for how long clients may wait that arrive meanwhile; links/lobby.ts has those.

import type { Epoch } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock } from "../../ports.ts";
import {
  CLOSE_REASONS,
  type CloseReason,
  ELECTION_SHARE,
  type HoldResult,
  TIMEOUT_SHARE,
} from "../requests/keeping.ts";
import type { Backend } from "../requests/request.ts";
import type { Server } from "../requests/server.ts";
import type { SessionTracker } from "../requests/sessions.ts";

/**
 * Within this time, all members stop saying that they follow a leader that has ended. Java members
 * are slow to notice it, and a zkpeer pauses for up to a second after several short roles.
 */
const NOTICED_WITHIN: Millis = 1200;

/** Clients that arrive may wait for this first part of a hold, even after a long silence. */
const ARRIVALS_MS: Millis = 1000;

/** A client may know more servers than this member does. */
const HOSTS_MIN = 3;

export interface HoldHandler {
  /** Called before the server of the last role decides about its connections. */
  begins(): void;
  /** Clients that arrive do not wait any more. */
  ends(): void;
  /** Whether a quorum has lost the last leader too, so that this member is not cut off. */
  hasQuorumLeft(): boolean;
}

export class ClientHold {
  readonly #maxMs: Millis;
  readonly #handler: HoldHandler;
  readonly #clock: Clock;
  readonly #note: Trace["note"];
  #server: Server | null = null;
  #began: Millis = 0;
  /** See {@link begin}. */
  #heardAt: Millis = 0;
  #isOver = true;
  #kept = 0;
  readonly #closed = new Map<CloseReason, number>(CLOSE_REASONS.map((reason) => [reason, 0]));

  /** `maxMs` 0: clients are closed when a role ends, as in Java. */
  constructor(maxMs: Millis, clock: Clock, note: Trace["note"], handler: HoldHandler) {
    this.#maxMs = maxMs;
    this.#handler = handler;
    this.#clock = clock;
    this.#note = note;
  }

  get isOn(): boolean {
    return this.#maxMs > 0;
  }

  /** The server whose clients wait; null when none do. */
  get server(): Server | null {
    return this.#server;
  }

  /** Whether clients that arrive may wait. That does not depend on clients of the last role. */
  get takesArrivals(): boolean {
    return !this.#isOver && this.#clock.now().mono < this.#began + this.#maxMs;
  }

  /**
   * Until when a client may wait that has arrived. It needs time to move, like a kept one. It also
   * gives up by itself after its timeout divided by the number of `hosts`. Its request must be gone
   * before that, because it would take the session back from the next member.
   */
  waitsUntil(arrivedAt: Millis, timeoutMs: Millis, hosts: number): Millis {
    const likeKept = this.#heardAt + TIMEOUT_SHARE * timeoutMs;
    // If it were refused after a long silence, its library would sleep as long as an election takes.
    const elected = this.#began + Math.min(ARRIVALS_MS, ELECTION_SHARE * timeoutMs);
    const patience = timeoutMs / (Math.max(hosts, HOSTS_MIN) + 1);
    return Math.min(this.#began + this.#maxMs, Math.max(likeKept, elected), arrivedAt + patience);
  }

  /** The role of this server has ended. `heardAt`: see {@link Server.hold}. */
  begin(server: Server, heardAt: Millis): void {
    if (!this.isOn) return server.stop();
    this.#began = this.#clock.now().mono;
    this.#heardAt = heardAt;
    this.#isOver = false;
    this.#handler.begins();
    server.hold(heardAt, this.#maxMs);
    this.#server = server;
    // A voter that asks about its silent leader now will answer our vote as that leader's follower.
    if (this.#handler.hasQuorumLeft()) server.prolongHold();
    this.#wait(server);
  }

  /**
   * For a role that has established `epoch`: the held server, now with that role. Null: there is
   * none, or its clients cannot go on. They wait until {@link release}.
   */
  takeOver(epoch: Epoch, backend: Backend, tracker: SessionTracker | null): Server | null {
    const reason = this.#server?.changeRole(epoch, backend, tracker) ?? null;
    if (reason !== null) this.#closeKept(reason);
    return this.#server;
  }

  /** The role that took the server over is ready for requests. */
  release(): void {
    const server = this.#take();
    if (server === null) return;
    this.#tell(server.release());
    this.#end();
  }

  /** Another member says that it is still with our old leader, who may then expire our sessions. */
  othersFollowOn(): void {
    if (this.#clock.now().mono - this.#began >= NOTICED_WITHIN) this.closeAll("same_epoch");
  }

  /** Closes the clients that were kept, and those that have arrived since. */
  closeAll(reason: CloseReason): void {
    this.#closeKept(reason);
    this.#end();
  }

  *gauges(): Iterable<readonly [string, number]> {
    yield ["hold_kept_clients", this.#kept];
    for (const [reason, count] of this.#closed) yield [`hold_closed_${reason}`, count];
  }

  #closeKept(reason: CloseReason): void {
    const server = this.#take();
    if (server !== null) this.#tell(server.abandon(reason));
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#handler.ends();
  }

  #wait(server: Server): void {
    const { deadline } = server;
    if (deadline === null) return this.#closeKept("timeout");
    this.#clock.wakeAt(deadline, () => {
      if (this.#handler.hasQuorumLeft()) server.prolongHold();
      server.tick();
      this.#wait(server);
    });
  }

  #take(): Server | null {
    const server = this.#server;
    this.#server = null;
    if (server !== null) this.#clock.wakeAt(null, () => {});
    return server;
  }

  #tell({ kept, closed }: HoldResult): void {
    if (kept === 0 && closed.size === 0) return;
    this.#kept += kept;
    let count = 0;
    for (const [reason, more] of closed) {
      this.#closed.set(reason, (this.#closed.get(reason) ?? 0) + more);
      count += more;
    }
    this.#note("info", "peer", "clients have waited for a leader", {
      kept,
      closed: count,
      ...Object.fromEntries(closed),
      heldMs: Math.round(this.#clock.now().mono - this.#began),
    });
  }
}
