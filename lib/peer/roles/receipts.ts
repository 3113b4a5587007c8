// Finds out whether the leader still hears a learner. A leader pings for a whole syncLimit after the
// learner's packets have stopped arriving, and its sessions run out meanwhile. So each report of
// sessions is followed by a question, whose answer is the receipt for that report.

import { Deque } from "../../base/deque.ts";
import type { Millis } from "../../ports.ts";

export class Receipts {
  /**
   * When the report before each open question was sent. Infinity: the question follows no report.
   * Null: its answer is for an observer of ours, or for a guest that measures its lag.
   */
  readonly #open = new Deque<Millis | null>();

  asked(at: Millis | null): void {
    this.#open.push(at);
  }

  /** Answers come in the order of the questions. False: this one is not for us. */
  answered(): boolean {
    return typeof this.#open.shift() === "number";
  }

  /** When the first report was sent that may not have arrived; Infinity if all have. */
  get missingSince(): Millis {
    for (const at of this.#open) if (at !== null && at < Infinity) return at;
    return Infinity;
  }
}
