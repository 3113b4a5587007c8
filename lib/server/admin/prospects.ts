// Whether some voters could elect a leader and commit, by what the members have found in their tests.
// `status` asks this before a member stops, and a leader asks it before it steps down.

import type { Sid } from "../../base/ids.ts";
import { failureText, isBetween, isDisabling, type SelfTestFailure } from "./self_test_report.ts";

/** The failures that each member reports. A member that does not test itself is absent. */
export type Reports = ReadonlyMap<Sid, readonly SelfTestFailure[]>;

export interface Remainder {
  /** The voters that run. */
  readonly voters: readonly Sid[];
  /** Those of them that pass all other checks. */
  readonly fit: readonly Sid[];
  /** Null: an election follows. */
  readonly leader: Sid | null;
  isQuorum(sids: ReadonlySet<Sid>): boolean;
  /** Why a voter cannot take part, as seen from outside. */
  readonly outside?: ReadonlyMap<Sid, string>;
}

/** Null: they could. Otherwise the failure that may prevent it, as a sentence. */
export function obstacleOf(remainder: Remainder, reports: Reports): string | null {
  const { voters, fit, leader, isQuorum, outside } = remainder;
  const disabled = (sid: Sid): string | null =>
    said(sid, reports.get(sid)?.find(isDisabling)) ?? outside?.get(sid) ?? null;
  const apart = (follower: Sid, winner: Sid): string | null =>
    follower === winner ? null : broken(reports, follower, winner, isBetween) ??
      broken(reports, winner, follower, ({ code }) => code === "election-port-unreachable");
  const whyNotLed = (winner: Sid): string | null => {
    const reasons = fit.map((sid) => disabled(winner) ?? disabled(sid) ?? apart(sid, winner));
    if (isQuorum(new Set(fit.filter((_, i) => reasons[i] === null)))) return null;
    return reasons.find((reason) => reason !== null) ?? "too few voters are in good order";
  };
  const candidates = voters.filter((sid) => !reports.get(sid)?.some(keepsFromLeading));
  const reasons = (candidates.length > 0 ? candidates : voters).map(whyNotLed);
  if (reasons.length === 0) return "no voter remains";
  const keepsLeader = leader !== null && candidates.includes(leader);
  if (keepsLeader && reasons.includes(null)) return null;
  // Votes still travel on old links. So any candidate may win, again and again, even one that nobody
  // can follow.
  return reasons.find((reason) => reason !== null) ?? null;
}

/** Such a member stands aside, or ends when it writes its epoch. */
const keepsFromLeading = ({ code }: SelfTestFailure): boolean => code.startsWith("disk-");

const said = (sid: Sid, failure: SelfTestFailure | undefined): string | null =>
  failure === undefined ? null : `member ${sid}: ${failureText(failure)}`;

/** If `from` does not test its links, it is taken to fail where all others fail. */
function broken(
  reports: Reports,
  from: Sid,
  to: Sid,
  counts: (failure: SelfTestFailure) => boolean,
): string | null {
  const witnesses = reports.has(from) ? [from] : [...reports.keys()].filter((sid) =>
    // A member with an expired certificate fails everywhere, which says nothing about the others.
    sid !== to &&
    !reports.get(sid)?.some(({ code, other }) => code === "certificate-expired" && other === null)
  );
  const reasons = witnesses.map((sid) =>
    said(sid, reports.get(sid)?.find((failure) => failure.other === to && counts(failure)))
  );
  return reasons.includes(null) ? null : reasons.at(0) ?? null;
}
