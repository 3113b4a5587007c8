// Finds servers whose id is that of another member. Their other findings only follow from that.

import type { Sid } from "../../base/ids.ts";
import { type EnsembleView, type SeenMember, withRole } from "./ensemble_view.ts";

export interface WrongId {
  readonly members: readonly SeenMember[];
  readonly reason: string;
}

export function wrongIds({ members }: EnsembleView): WrongId[] {
  // Two ensembles rightly have the same ids.
  if (withRole(members, "leader", "standalone").length > 1) return [];
  const ids = new Set(members.flatMap((member) => ownIdOf(member) ?? []));
  return [...ids].flatMap((id): WrongId[] => {
    const holders = members.filter((member) => ownIdOf(member) === id);
    const processes = new Set(holders.map((holder) => holder.processReport?.start ?? holder));
    if (processes.size > 1) {
      const addresses = holders.map(({ address }) => address).join(" and ");
      return [{ members: holders, reason: `the servers at ${addresses} have the same id, ${id}` }];
    }
    return holders.filter(({ sid }) => sid !== null && sid !== id).map((holder) => ({
      members: [holder],
      reason:
        `the server at ${holder.address}, the address of member ${holder.sid}, has the id ${id}`,
    }));
  });
}

/** The `sid` of a member that does not serve comes only from its address. */
const ownIdOf = (member: SeenMember): Sid | null =>
  member.processReport?.sid ??
    withRole([member], "leader", "follower", "observer").at(0)?.sid ?? null;
