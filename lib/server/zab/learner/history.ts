// The txns that a learner receives during its sync: an unbroken sequence after its own history,
// whose first part is committed (quorum.md 6.7).
//
// Must agree with the lists of packets in Java's Learner.syncWithLeader. Java logs a warning for a
// COMMIT that does not match. Here it ends the sync, because the history could not be trusted
// afterwards.

import { Fault } from "../../../base/errors.ts";
import { hex, type Zxid } from "../../../base/ids.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { mustFollow } from "../serving/catch_up.ts";

export class LearnerHistory {
  /** The last zxid of our history, including txns that wait for their COMMIT. */
  last: Zxid;
  /** The last zxid in the tree. */
  applied: Zxid;
  /**
   * The zxid of the SNAP, if there was one. It may already contain txns that follow (quorum.md
   * 6.4).
   */
  snapZxid: Zxid | null = null;
  #txns: Txn[] = [];
  #decided = 0;

  constructor(lastZxid: Zxid) {
    this.last = lastZxid;
    this.applied = lastZxid;
  }

  /** From now on our history ends at `zxid`, on disk and in the tree. */
  restart(zxid: Zxid): void {
    this.last = zxid;
    this.applied = zxid;
    this.#txns = [];
    this.#decided = 0;
  }

  /** Whether a received txn continues our history. A txn that the SNAP contains does. */
  joins(zxid: Zxid): boolean {
    return this.#isInSnap(zxid) || mustFollow(this.last, zxid);
  }

  /**
   * Checks that no txn is missing between our history and `zxid` (quorum.md 7.9; H-L10, H-L20,
   * H-R11).
   */
  follow(zxid: Zxid): void {
    if (!mustFollow(this.last, zxid)) {
      throw new Fault("PROTOCOL", `transaction ${hex(zxid)} follows ${hex(this.last)}`, {
        hint: "transactions between them are missing or repeated; starting another sync",
      });
    }
    this.last = zxid;
  }

  /** Keeps a received txn. False when the SNAP already contains it. */
  receive(txn: Txn): boolean {
    const { zxid } = txn.header;
    if (this.#isInSnap(zxid)) return false;
    this.follow(zxid);
    this.#txns.push(txn);
    return true;
  }

  /** The next txn is committed. Returns it, or null when the SNAP already contains it. */
  decide(zxid: Zxid): Txn | null {
    const txn = this.#txns[this.#decided];
    if (txn !== undefined && txn.header.zxid === zxid) {
      this.#decided += 1;
      return txn;
    }
    if (this.#isInSnap(zxid)) return null;
    throw new Fault("PROTOCOL", `COMMIT of ${hex(zxid)}`, {
      hint: txn === undefined ? "nothing waits for it" : `${hex(txn.header.zxid)} is older`,
    });
  }

  /** Removes and returns the committed txns. */
  takeDecided(): Txn[] {
    const txns = this.#txns.splice(0, this.#decided);
    this.#decided = 0;
    return txns;
  }

  /** Removes and returns the txns that wait for their COMMIT. Call {@link takeDecided} first. */
  takeUndecided(): Txn[] {
    const txns = this.#txns;
    this.#txns = [];
    return txns;
  }

  #isInSnap(zxid: Zxid): boolean {
    return this.snapZxid !== null && zxid <= this.snapZxid;
  }
}
