// Writes that are larger than what every server accepts by default. Before the first of them, a
// leader asks its learners whether they can read that size (zab/leader/sizes.ts). Until they have
// answered, this write and all later ones wait, so that the order is kept.

import type { Trace } from "../../../base/trace.ts";
import type { Request } from "../../requests/request.ts";
import { PACKET_BUFFER_LEAST } from "../../../codec/wire/learner.ts";
import type { Leader } from "../../zab/leader/leader.ts";

/**
 * Bytes that a txn may have beyond its request. Java leaves at least as much room (`extrasize`).
 */
const EXTRA = 1024;
/** Most requests that may wait. One more is dropped, and its client times out. */
const WAITING_MAX = 100_000;

export class LargeWrites {
  readonly #leader: Leader;
  readonly #note: Trace["note"];
  #waiting: Request[] | null = null;

  constructor(leader: Leader, note: Trace["note"]) {
    this.#leader = leader;
    this.#note = note;
  }

  /**
   * The size limit for the txn of this request; undefined for the usual limit, null when the
   * request must wait. `ask` is called if the learners must be asked first.
   */
  roomFor(request: Request, ask: (size: number) => void): number | undefined | null {
    if (this.#waiting !== null) {
      if (this.#waiting.length < WAITING_MAX) this.#waiting.push(request);
      return null;
    }
    const size = request.body.length + EXTRA;
    if (size <= PACKET_BUFFER_LEAST) return undefined;
    const verdict = this.#leader.sizes.verdict(size);
    if (verdict === "taken") return size;
    if (verdict === "unknown") {
      this.#waiting = [request];
      ask(size);
      return null;
    }
    this.#note("warn", "leader", "a write is refused: not every member can read it", {
      bytes: request.body.length,
      members: verdict.join(","),
      hint: "start all members with the same -Djute.maxbuffer in SERVER_JVMFLAGS",
    });
    return PACKET_BUFFER_LEAST;
  }

  /** The learners have answered, or are gone. Returns the requests that waited, in order. */
  measured(): readonly Request[] {
    const waited = this.#waiting ?? [];
    this.#waiting = null;
    return waited;
  }
}
