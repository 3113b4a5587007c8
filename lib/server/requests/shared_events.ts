// Lets watchers that get the same long run of events share its bytes. The end of a session with
// 10,000 ephemerals writes about 750 kB for each watcher, in one step in which no socket can send.
//
// Events are written into each connection's buffer as usual. The server's events are divided into
// rounds, and with its first event of a new round, a long buffer is cut. So watchers of the same
// znodes cut the same bytes at the same event. The first keeps them, and the others share one copy.
// Only bytes that are equal are shared, so watches, access lists and replies need no rules here.

import { Buffer } from "node:buffer";
import type { Output } from "../../codec/bytes/output.ts";
import type { Connection, Splice } from "./connection.ts";
import { COPIED_MAX } from "./unsent.ts";

/** Of different events. A buffer of 16 KiB has room for one round. */
const ROUND_BYTES = 12 * 1024;
/** How many different runs that end with the same event are compared. */
const RUNS_MAX = 16;

export class SharedEvents {
  #round = 0;
  #roundBytes = 0;
  /** The event that is being handed to its watchers, and the first of them. */
  #path = "";
  #first: Connection | null = null;
  /** The runs that end with this event. */
  readonly #runs: Uint8Array[] = [];

  /** An event ends `out`. Returns shared bytes if they have replaced the end of that buffer. */
  written(conn: Connection, out: Output, path: string, size: number): Splice | null {
    if (path !== this.#path || conn === this.#first) this.#nextEvent(conn, path, size);
    if (conn.eventRound === this.#round) return null;
    conn.eventRound = this.#round;
    const at = conn.cutAt;
    if (out.size - at <= COPIED_MAX) return null;
    const bytes = this.#equalTo(out.viewFrom(at));
    if (bytes !== null) out.rewind(at);
    conn.cutAt = out.size;
    return bytes === null ? null : { at, bytes };
  }

  /** At the end of a turn, so that no closed connection is kept. */
  forget(): void {
    if (this.#first !== null) this.#nextEvent(null, "", 0);
  }

  #nextEvent(first: Connection | null, path: string, size: number): void {
    this.#first = first;
    this.#path = path;
    if (this.#runs.length > 0) this.#runs.length = 0;
    if ((this.#roundBytes += size) < ROUND_BYTES) return;
    this.#roundBytes = 0;
    this.#round += 1;
  }

  /** Null: the run is new, and is remembered for the next watchers. */
  #equalTo(run: Uint8Array): Uint8Array | null {
    const equal = this.#runs.find((known) => Buffer.compare(known, run) === 0);
    if (equal !== undefined) return equal;
    if (this.#runs.unshift(run.slice()) > RUNS_MAX) this.#runs.pop();
    return null;
  }
}
