// Read-only mode (client.md 2.8): a member that has looked for a leader for a while serves clients
// that accept old data. It stops when the election ends; the next role serves all clients.
//
// Must agree with Java's ReadOnlyZooKeeperServer and with the LOOKING state of QuorumPeer.run.

import type { Millis } from "../../base/time.ts";
import type { Clock } from "../../ports.ts";
import type { Backend } from "../requests/request.ts";
import type { RoleContext } from "./roles/role.ts";

/** How long an election may take before clients are served without a leader; Java's value. */
const LEAST_WAIT: Millis = 2000;

/** There is no leader for writes. The server refuses them before they get here. */
const NO_LEADER: Backend = {
  role: "read-only",
  submit: () => {},
  revalidate: () => {},
  sync: () => {},
};

export class ReadOnlyMode {
  readonly #context: RoleContext;
  readonly #clock: Clock;
  readonly #waitMs: Millis;
  #isLooking = false;
  #isServing = false;

  constructor(context: RoleContext, tickMs: Millis) {
    this.#context = context;
    this.#clock = context.newClock();
    this.#waitMs = Math.max(LEAST_WAIT, tickMs);
  }

  /** This member looks for a leader. */
  looking(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#clock.wakeAt(this.#clock.now().mono + this.#waitMs, () => this.#serve());
  }

  /** The election is over, or the process ends. */
  end(): void {
    this.#isLooking = false;
    this.#clock.wakeAt(null, () => {});
    if (!this.#isServing) return;
    this.#isServing = false;
    this.#context.serve(null);
  }

  #serve(): void {
    const { replica, note } = this.#context;
    this.#isServing = true;
    note("info", "peer", "no leader yet: serving read-only clients");
    this.#context.serve(this.#context.newServer(replica.tree, NO_LEADER, null));
  }
}
