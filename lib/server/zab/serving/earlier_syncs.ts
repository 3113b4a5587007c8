// What a server has learnt from its earlier syncs of members. It outlives a leadership, so that a
// sync that has failed does not fail in the same way in each epoch (quorum.md 6.13).

import type { Epoch, Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";

/** A learner may write to its disk this many times as slowly as it has read from its link. */
const DISK_SLOWDOWN = 4;
const DOUBLINGS_MAX = 6;

export class EarlierSyncs {
  /**
   * For each voter, the last epoch that this server founded and in which the voter came with an
   * exact tree. Our own cuts since then are in `Replica.snapshotDue`.
   */
  readonly clearedIn: Map<Sid, Epoch> = new Map();
  readonly #timeouts = new Map<Sid, number>();

  /**
   * How long a member may stay silent after NEWLEADER, while it stores what it has received. It
   * took `sentMs` to send that.
   */
  storingMs(sid: Sid, initMs: Millis, sentMs: Millis): Millis {
    return (initMs + DISK_SLOWDOWN * sentMs) * 2 ** (this.#timeouts.get(sid) ?? 0);
  }

  timedOut(sid: Sid): void {
    this.#timeouts.set(sid, Math.min((this.#timeouts.get(sid) ?? 0) + 1, DOUBLINGS_MAX));
  }

  answered(sid: Sid): void {
    this.#timeouts.delete(sid);
  }
}
