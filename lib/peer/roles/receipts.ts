// Finds out whether the leader still hears a learner. A leader pings for a whole syncLimit after the
// learner's packets have stopped arriving, and its sessions run out meanwhile. So each report of
// sessions is followed by a question, whose answer is the receipt for that report.

import { Deque } from "../../base/deque.ts";
import type { Millis } from "../../ports.ts";

export interface Question {
  readonly askedAt: Millis;
  /**
   * When the report before it was sent. Infinity: it follows no report. Null: its answer is for an
   * observer of ours, or for a guest that measures its lag.
   */
  readonly reportedAt: Millis | null;
}

export class Receipts {
  readonly #open = new Deque<Question>();

  asked(question: Question): void {
    this.#open.push(question);
  }

  /** Answers come in the order of the questions. Null: none was open. */
  answered(): Question | null {
    return this.#open.shift() ?? null;
  }

  /** When the first report was sent that may not have arrived; Infinity if all have. */
  get missingSince(): Millis {
    for (const { reportedAt: at } of this.#open) if (at !== null && at < Infinity) return at;
    return Infinity;
  }
}
