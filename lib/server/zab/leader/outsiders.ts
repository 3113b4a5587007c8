// Finds voters that have accepted a later epoch than this leader's, from a leader that was never
// established. They cannot follow this leader. Only another election, with a higher epoch, brings
// them back. Java leaves them outside; our leader steps down for them.
//
// Any program can claim such an epoch in the name of a voter, so the claim alone changes nothing. A
// voter that is really outside also keeps saying on the election port that it looks for a leader. A
// voter that can follow this leader says so only for a moment.

import type { Epoch, Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";

interface Outsider {
  epoch: Epoch;
  /** When it first said, after its claim, that it looks for a leader. */
  looksSince: Millis | null;
}

export class Outsiders {
  readonly #patienceMs: Millis;
  readonly #outsiders = new Map<Sid, Outsider>();

  /** `patienceMs`: how long a voter must look for a leader until this one steps down. */
  constructor(patienceMs: Millis) {
    this.#patienceMs = patienceMs;
  }

  /** A connection claims that this voter has accepted `epoch`, which is later than ours. */
  claimed(sid: Sid, epoch: Epoch): void {
    const known = this.#outsiders.get(sid);
    if (known === undefined) this.#outsiders.set(sid, { epoch, looksSince: null });
    else if (epoch > known.epoch) known.epoch = epoch;
  }

  /** The voter has accepted our epoch. */
  joined(sid: Sid): void {
    this.#outsiders.delete(sid);
  }

  /**
   * The voter looks for a leader. If it has done so for too long, returns the epoch that it needs.
   */
  looks(sid: Sid, now: Millis): Epoch | null {
    const outsider = this.#outsiders.get(sid);
    if (outsider === undefined) return null;
    outsider.looksSince ??= now;
    return now - outsider.looksSince >= this.#patienceMs ? outsider.epoch : null;
  }
}
