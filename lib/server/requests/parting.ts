// Closes the clients of a server that stops on purpose, each as soon as it has its answers
// (quorum.md 7.13). No request is read any more, so a write is either answered or not executed.
// peer/planned_stop.ts decides how long that may take.

import type { Connection } from "./connection.ts";
import { BARRIER } from "./pending.ts";
import type { ServerState } from "./state.ts";

export class Parting {
  readonly #close: (conn: Connection) => void;
  /** The connections at the start of the stop. */
  readonly #all: readonly Connection[];
  #waiting: readonly Connection[];

  constructor(state: ServerState, close: (conn: Connection) => void) {
    this.#close = close;
    this.#all = this.#waiting = [...state.connections].filter(
      (conn) => conn.state !== "closed",
    );
    state.isParting = true;
  }

  /** Closes the connections that have their answers. True when no other is left. */
  closeAnswered(): boolean {
    const waiting: Connection[] = [];
    for (const conn of this.#waiting) {
      if (awaitsAnswer(conn)) waiting.push(conn);
      else if (conn.isOpen) this.#close(conn);
    }
    this.#waiting = waiting;
    return waiting.length === 0;
  }

  /** Writes that were passed on, and whose replies were not sent. */
  get unansweredWrites(): number {
    let count = 0;
    for (const conn of this.#all) {
      count += conn.withheldWrites;
      for (const { waitsFor } of conn.waiting ?? []) if (waitsFor === "commit") count += 1;
    }
    return count;
  }

  /** Clients that read so slowly that the system has not taken all their replies yet. */
  get slowReaders(): number {
    return this.#all.filter(({ state, client }) => state !== "closed" && client.queued > 0).length;
  }
}

function awaitsAnswer(conn: Connection): boolean {
  if (conn.withheldWrites > 0 && conn.out !== null) return true;
  if (!conn.isOpen) return false;
  if (conn.state === "deciding") return true;
  for (const { op, waitsFor } of conn.waiting ?? []) {
    if (waitsFor === "commit" || (waitsFor === "sync" && op !== BARRIER)) return true;
  }
  return false;
}
