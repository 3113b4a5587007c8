// Decides which members have different data, from the signs that a look has found
// (heuristics.md, "Different data"). A sign of the present outranks a count or a digest of the past.

import { maxOf, type Zxid } from "../../base/ids.ts";
import { gaugeOf } from "./facts.ts";
import {
  active,
  type EnsembleView,
  leaderOf,
  type SeenMember,
  type ServingMember,
} from "./ensemble_view.ts";

/** Those that are outvoted, or that differ from the leader. Empty if no data is known to differ. */
export function differingMembers(view: EnsembleView): SeenMember[] {
  const all = active(view.members);
  const leader = leaderOf(all);
  const votesOn = (member: SeenMember): boolean[] =>
    all.flatMap((other) => haveSameData(member, other, leader) ?? []);
  const disputed = all.filter((member) => votesOn(member).includes(false));
  const outvoted = disputed.filter((member) => {
    const votes = votesOn(member);
    return votes.filter((isSame) => isSame).length <= votes.length / 2;
  });
  // The followers of a wrong leader count mismatches, too.
  const isLeaderWrong = leader !== null && outvoted.includes(leader);
  const members = all.filter((member) =>
    outvoted.includes(member) || (!isLeaderWrong && missesDigests(member, all))
  );
  return members.length > 0 ? members : disputed;
}

/** Null: unknown. */
function haveSameData(a: SeenMember, b: SeenMember, leader: SeenMember | null): boolean | null {
  if (a === b) return true;
  const sampled = a.sameAs.get(b.address) ?? null;
  if (sampled === false) return false;
  if ([a, b].every((one) => one === leader || one.fitsLeader === true)) return true;
  return haveSameDigest(a, b) ?? sampled;
}

/** Compares at the newest zxid for which both have a digest. Null if there is none. */
export function haveSameDigest(a: SeenMember, b: SeenMember): boolean | null {
  const newest = newestShared(a, b);
  return newest === null ? null : a.digests?.get(newest) === b.digests?.get(newest);
}

function newestShared({ digests: a }: SeenMember, { digests: b }: SeenMember): Zxid | null {
  const shared = [...a?.keys() ?? []].filter((zxid) => b?.has(zxid));
  return shared.length === 0 ? null : shared.reduce(maxOf);
}

export const mismatchesOf = ({ facts }: ServingMember): number =>
  gaugeOf(facts, "digest_mismatches_count") ?? 0;

/**
 * A count outlives its cause: a wrong leader that is gone, or a tree that Java has copied under
 * load (storage.md 5.5). So it decides only where nothing newer is known. Even then it is an old
 * one if the member has since had the leader's digest, and too few txns have followed to explain it.
 */
function missesDigests(member: ServingMember, all: readonly ServingMember[]): boolean {
  if (member.fitsLeader !== null) return !member.fitsLeader;
  const count = mismatchesOf(member);
  if (count === 0) return false;
  const leader = leaderOf(all);
  if (leader === member) return all.every(({ fitsLeader }) => fitsLeader === null);
  if (member.facts.isZkpeer || leader === null) return true;
  const newest = newestShared(member, leader);
  return newest === null || !haveSameDigest(member, leader) || count <= member.facts.zxid - newest;
}
