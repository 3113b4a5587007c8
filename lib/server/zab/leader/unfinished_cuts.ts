// Finds voters whose log an earlier leader may have cut before it died. The tree of a Java member
// can still contain the txns that were cut, and its zxid does not show that (quorum.md 6.11).
//
// Such a voter has accepted an epoch that it never joined. Java's leaders do not look for this.

import { counterOf, type Epoch, epochOf, type Sid } from "../../../base/ids.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { saysCutsExactly } from "../../../codec/wire/payloads.ts";
import type { LearnerLink } from "../serving/link.ts";
import type { EarlierSyncs } from "../serving/earlier_syncs.ts";

export class UnfinishedCuts {
  /** Only the first ACKEPOCH of an epoch names the current epoch, so the result is remembered. */
  readonly #cleared = new Set<Sid>();
  readonly #earlier: EarlierSyncs;
  #founded: Epoch | null = null;

  constructor(earlier: EarlierSyncs) {
    this.#earlier = earlier;
  }

  /** Whether the tree of a voter may have more than the zxid in its ACKEPOCH says. */
  suspects(voter: LearnerLink, ackEpoch: QuorumPacket, currentEpoch: Epoch): boolean {
    const { sid, acceptedEpoch } = voter;
    const { zxid } = ackEpoch;
    const hasJoined = acceptedEpoch <= currentEpoch || acceptedEpoch <= epochOf(zxid);
    const wasOurs = this.#earlier.clearedIn.get(sid) === acceptedEpoch;
    // A cut always ends at a txn.
    const isExact = counterOf(zxid) === 0n || saysCutsExactly(ackEpoch);
    if (hasJoined || wasOurs || isExact) this.clear(sid);
    return !this.#cleared.has(sid);
  }

  /** The voter's tree matches its zxid. */
  clear(sid: Sid): void {
    this.#cleared.add(sid);
    if (this.#founded !== null) this.#earlier.clearedIn.set(sid, this.#founded);
  }

  /** A quorum has accepted our epoch, so no other leader can sync anybody in it. */
  founded(epoch: Epoch): void {
    this.#founded = epoch;
    for (const sid of this.#cleared) this.clear(sid);
  }
}
