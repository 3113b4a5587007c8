// The membership while a leader changes it: which quorums a proposal needs, which membership
// NEWLEADER contains, and who leads after the commit.
//
//   committed --propose(change)--> committed and change --commit()--> change
//
// From the proposal of a reconfig until its commit, each proposal needs a quorum of the old and one
// of the new membership. So no later transaction is committed before the reconfig. And a quorum of
// either membership in the next election has a voter with all committed transactions (quorum.md
// 8.6, 8.7).
//
// Must agree with Leader.propose, getDesignatedLeader and tryToCommit, with one difference: a
// learner that connects during a reconfig gets the committed membership in NEWLEADER, and the
// proposed one in its proposal. Java sends the proposed one in NEWLEADER. The learner then
// activates it, although it may never be committed.

import { assert } from "../../base/assert.ts";
import type { Sid } from "../../base/ids.ts";
import { type MayStandAlone, type Membership, Quorums } from "./quorums.ts";

/** A membership that this leader has proposed. */
export interface MembershipChange {
  readonly membership: Membership;
  readonly configText: string;
  /** Whether the server has the same quorum address in this membership as now. */
  readonly keepsAddress: boolean;
}

export class Changeover {
  readonly #mayStandAlone: MayStandAlone | null;
  #quorums: Quorums;
  #configText: string;
  #change: MembershipChange | null = null;
  /** Whether this server leads on at the same address after the last reconfig. */
  #leadsOn = true;

  /** `configText`: of the last-seen membership, or of the committed one. */
  constructor(
    committed: Membership,
    lastSeen: Membership | null,
    configText: string,
    mayStandAlone: MayStandAlone | null = null,
  ) {
    this.#mayStandAlone = mayStandAlone;
    this.#quorums = new Quorums(committed, lastSeen, mayStandAlone);
    this.#configText = configText;
  }

  get leadsOn(): boolean {
    return this.#leadsOn;
  }

  /** The quorums that a new proposal needs. */
  get quorums(): Quorums {
    return this.#quorums;
  }

  /** The membership in NEWLEADER. Learners activate it at UPTODATE. */
  get configText(): string {
    return this.#configText;
  }

  /**
   * Gives the first membership of an ensemble a version. A server that wants to join may have an
   * incomplete membership with version 0, which must count as older (reconfig.md 5).
   */
  name(version: bigint, configText: string): void {
    const { membership } = this.#quorums.committed;
    this.#useQuorums(membership, { ...membership, version });
    this.#configText = configText;
  }

  /** Activates the last-seen membership, because a quorum of it has acknowledged NEWLEADER. */
  activate(): boolean {
    const { lastSeen } = this.#quorums;
    if (lastSeen !== null) this.#useQuorums(lastSeen.membership, null);
    return lastSeen !== null;
  }

  /** A reconfig is about to be proposed. */
  propose(change: MembershipChange): void {
    assert(this.#change === null, "there is one reconfig at a time");
    this.#change = change;
    const { membership } = this.#quorums.committed;
    this.#useQuorums(membership, change.membership);
  }

  /**
   * The reconfig is committed. Returns the next leader: `sid`, if it stays a voter at the same
   * address, else the new voter with the longest history. `acks`: which servers have acknowledged
   * the reconfig and each later proposal, in order.
   */
  commit(sid: Sid, acks: Iterable<readonly Sid[]>): Sid {
    const change = this.#change;
    assert(change !== null, "a reconfig is proposed before it is committed");
    this.#change = null;
    this.#useQuorums(change.membership, null);
    this.#configText = change.configText;
    const { committed } = this.#quorums;
    this.#leadsOn = change.keepsAddress && committed.isVoter(sid);
    if (this.#leadsOn) return sid;
    let candidates = [...committed.voters].filter((other) => other !== sid);
    for (const holders of acks) {
      const further = candidates.filter((other) => holders.includes(other));
      if (further.length === 0) break;
      candidates = further;
    }
    return candidates[0] ?? sid;
  }

  #useQuorums(committed: Membership, lastSeen: Membership | null): void {
    this.#quorums = new Quorums(committed, lastSeen, this.#mayStandAlone);
  }
}
