// Decides whether this server has room for one more connection, session or watch.

import type { Millis, Trace } from "../ports.ts";
import type { Tree } from "../tree/tree.ts";
import type { Connection } from "./connection.ts";
import type { Limits } from "./limits.ts";
import { type Limit, Refusals } from "./refusals.ts";
import type { SessionTracker } from "./sessions.ts";

/**
 * Beyond this share of their memory, only connections with few watches get more. So a client that
 * leaks watches is refused before the others.
 */
const SHARE_FOR_ALL = 7 / 8;
const FEW_WATCHES_BYTES = 64 * 1024;

interface RoomDeps {
  readonly limits: Limits;
  readonly tree: Tree;
  readonly connections: ReadonlySet<Connection>;
  readonly local: SessionTracker | null;
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

export class ClientRoom {
  readonly #state: RoomDeps;
  readonly #refusals: Refusals;

  constructor(state: RoomDeps) {
    this.#state = state;
    this.#refusals = new Refusals(state.limits, state.note);
  }

  refusesConnection(host: string): boolean {
    const { connections, limits } = this.#state;
    return connections.size >= limits.connections && this.refuse("connections", host);
  }

  refusesSession(conn: Connection): boolean {
    const { tree, local, limits } = this.#state;
    const count = tree.sessions.size + (local?.size ?? 0);
    return count >= limits.sessions && this.refuse("sessions", conn.client.host);
  }

  refusesWatch(conn: Connection): boolean {
    const { tree: { watches }, limits } = this.#state;
    const share = Math.max(
      watches.usedBytes / limits.watchBytes,
      watches.heapBytes / limits.tableBytes,
    );
    if (share < SHARE_FOR_ALL) return false;
    if (share < 1 && watches.bytesOf(conn) < FEW_WATCHES_BYTES) return false;
    return this.refuse("watchBytes", conn.client.host);
  }

  /** Logs the refusal. */
  refuse(limit: Limit, client: string): true {
    this.#refusals.tell(limit, this.#state.mono, { client });
    return true;
  }
}
