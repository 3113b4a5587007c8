// Which servers form a quorum: simple majorities, or weights in groups. During a reconfig, the
// committed and the last-seen configuration must both agree (quorum.md 3.5, 8.7).
// config/dynamic_config.ts reads memberships; this file only counts.
//
// Must agree with Java's QuorumMaj, QuorumHierarchical and SyncedLearnerTracker.

import type { Sid, Zxid } from "../../base/ids.ts";

/** What the machines need of a configuration; the type in lib/server/config has more. */
export interface Membership {
  /** 0 for a static configuration, else the zxid of the reconfig or of NEWLEADER. */
  readonly version: Zxid;
  readonly members: ReadonlyMap<Sid, { readonly role: "participant" | "observer" }>;
  /** The group of each grouped sid; null when quorums are simple majorities. */
  readonly groups: ReadonlyMap<Sid, bigint> | null;
  /** Weights of sids in groups; null without groups. */
  readonly weights: ReadonlyMap<Sid, bigint> | null;
}

/** Whether one of two voters may go on without the other one now (reconfig.md 11). */
export type MayStandAlone = () => boolean;

/** The most voters with which an oracle is asked. */
export const ORACLE_VOTERS_MAX = 2;

/** The quorum rule of one membership. */
export class QuorumRule {
  readonly membership: Membership;
  readonly voters: ReadonlySet<Sid>;
  readonly #mayStandAlone: MayStandAlone | null;
  /** Weight of each group, without groups of weight 0; null for majorities. */
  readonly #groupWeights: ReadonlyMap<bigint, bigint> | null;

  /** Without an oracle, `mayStandAlone` is null. */
  constructor(membership: Membership, mayStandAlone: MayStandAlone | null = null) {
    this.membership = membership;
    this.#mayStandAlone = mayStandAlone;
    const voters = new Set<Sid>();
    for (const [sid, { role }] of membership.members) {
      if (role === "participant") voters.add(sid);
    }
    this.voters = voters;
    this.#groupWeights = membership.groups === null
      ? null
      : groupWeights(membership.groups, membership);
  }

  isVoter(sid: Sid): boolean {
    return this.voters.has(sid);
  }

  /**
   * 1 for majorities. In groups the configured weight, or 0 for a sid without one (quorum.md 3.3).
   */
  weightOf(sid: Sid): bigint {
    if (this.#groupWeights === null) return 1n;
    return this.membership.weights?.get(sid) ?? 0n;
  }

  /** True when the voters among `sids` are a quorum. `sids` has no duplicates. */
  holds(sids: Iterable<Sid>): boolean {
    if (this.#groupWeights !== null) return this.#holdsByGroups(sids, this.#groupWeights);
    let count = 0;
    for (const sid of sids) if (this.voters.has(sid)) count += 1;
    if (count > Math.floor(this.voters.size / 2)) return true;
    return count > 0 && this.voters.size <= ORACLE_VOTERS_MAX && this.#mayStandAlone?.() === true;
  }

  #holdsByGroups(sids: Iterable<Sid>, whole: ReadonlyMap<bigint, bigint>): boolean {
    const sums = new Map<bigint, bigint>();
    for (const sid of sids) {
      const group = this.membership.groups?.get(sid);
      if (group === undefined || !this.voters.has(sid)) continue;
      sums.set(group, (sums.get(group) ?? 0n) + this.weightOf(sid));
    }
    let majorities = 0;
    for (const [group, sum] of sums) {
      const weight = whole.get(group);
      if (weight !== undefined && sum > weight / 2n) majorities += 1;
    }
    return majorities > Math.floor(whole.size / 2);
  }
}

function groupWeights(
  groups: ReadonlyMap<Sid, bigint>,
  membership: Membership,
): ReadonlyMap<bigint, bigint> {
  const sums = new Map<bigint, bigint>();
  for (const [sid, group] of groups) {
    sums.set(group, (sums.get(group) ?? 0n) + (membership.weights?.get(sid) ?? 0n));
  }
  for (const [group, weight] of sums) if (weight === 0n) sums.delete(group);
  return sums;
}

/** The current rules: the committed one, and the last-seen one when it is newer. */
export class Quorums {
  readonly committed: QuorumRule;
  /** Null unless a configuration was seen that is newer than the committed one. */
  readonly lastSeen: QuorumRule | null;
  /** Voters of both. */
  readonly voters: ReadonlySet<Sid>;
  /** With an oracle, {@link holds} may change its answer for the same servers. */
  readonly hasOracle: boolean;

  constructor(
    committed: Membership,
    lastSeen: Membership | null = null,
    mayStandAlone: MayStandAlone | null = null,
  ) {
    this.committed = new QuorumRule(committed, mayStandAlone);
    this.hasOracle = mayStandAlone !== null;
    const newer = lastSeen !== null && lastSeen.version > committed.version;
    this.lastSeen = newer ? new QuorumRule(lastSeen, mayStandAlone) : null;
    this.voters = this.lastSeen === null
      ? this.committed.voters
      : new Set([...this.committed.voters, ...this.lastSeen.voters]);
  }

  /** Whether a server is a voter in either configuration. */
  isVoter(sid: Sid): boolean {
    return this.voters.has(sid);
  }

  /** True when `sids` are a quorum under all current rules. */
  holds(sids: Iterable<Sid>): boolean {
    return this.committed.holds(sids) && (this.lastSeen === null || this.lastSeen.holds(sids));
  }
}
