// Who must acknowledge a proposal, and who has. Votes never change, so proposals can share them.
// Voters acknowledge in the same few orders again and again, so each order is counted only once.

import type { Sid } from "../../../base/ids.ts";
import type { Quorums } from "../quorums.ts";

/** Votes with more acks are not kept for reuse: a large ensemble has too many possible orders. */
const KEPT_ACKS_MAX = 3;

export class Votes {
  /**
   * The rules at the time of the proposal: all of them must agree (quorum.md 7.4). After a reconfig
   * is committed, only the new membership decides.
   */
  readonly quorums: Quorums;
  /** Voters that have it on disk, without duplicates, in the order of their acks. */
  readonly acks: readonly Sid[];
  /** The earlier results of {@link with}. */
  readonly #successors: Votes[] = [];
  /** Null until they are counted. */
  #areEnough: boolean | null = null;

  constructor(quorums: Quorums, acks: readonly Sid[]) {
    this.quorums = quorums;
    this.acks = acks;
  }

  /** Whether the acks are a quorum. */
  get areEnough(): boolean {
    const { quorums, acks } = this;
    return quorums.hasOracle ? quorums.holds(acks) : this.#areEnough ??= quorums.holds(acks);
  }

  /** These votes and the ack of `sid`, if it is a voter. */
  with(sid: Sid): Votes {
    const { quorums, acks } = this;
    for (const known of this.#successors) if (known.acks[acks.length] === sid) return known;
    if (!quorums.isVoter(sid) || acks.includes(sid)) return this;
    const votes = new Votes(quorums, [...acks, sid]);
    if (votes.acks.length <= KEPT_ACKS_MAX) this.#successors.push(votes);
    return votes;
  }

  without(sid: Sid): Votes {
    return new Votes(this.quorums, this.acks.filter((other) => other !== sid));
  }
}
