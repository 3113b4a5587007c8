// Finds out whether the leader still hears a learner. A leader pings for a whole syncLimit after the
// learner's packets have stopped arriving, and its sessions run out meanwhile. So each report of
// sessions is followed by a probe, whose answer is the receipt for that report.

import { Deque } from "../../../base/deque.ts";
import type { Millis } from "../../../base/time.ts";

/**
 * Why a probe was sent: behind a report, for a newer proof alone, for an unlisted observer that
 * measures its lag, or for an observer of ours.
 */
export type Purpose = "receipt" | "proof" | "lag" | "observer";

export interface Probe {
  readonly askedAt: Millis;
  readonly purpose: Purpose;
}

export class Receipts {
  /** The leader has heard this learner at this time, and a quorum has followed it. */
  provedAt: Millis = -Infinity;
  readonly #open = new Deque<Probe>();

  asked(probe: Probe): void {
    this.#open.push(probe);
  }

  /**
   * Answers come in the order of the probes. Null: none was open. `ageMs`: how long before the
   * probe's arrival a quorum has followed the leader. Java does not tell that.
   */
  answered(ageMs: Millis = 0): Probe | null {
    const probe = this.#open.shift();
    if (probe === undefined) return null;
    this.provedAt = Math.max(this.provedAt, probe.askedAt - ageMs);
    return probe;
  }

  /** When the first report was sent that may not have arrived; Infinity if all have. */
  get missingSince(): Millis {
    for (const { askedAt, purpose } of this.#open) if (purpose === "receipt") return askedAt;
    return Infinity;
  }
}
