// A member of an ensemble as the AdminServer shows it: who leads, who votes, which observers follow.

import type { MemberView, ObserverView, VoterView } from "../../admin/page_views.ts";
import type { Address } from "../../../base/address.ts";
import type { Sid } from "../../../base/ids.ts";
import { votersOf } from "../../config/dynamic_config.ts";
import type { Config, Member } from "../../config/config.ts";
import type { EnsembleMember } from "../member.ts";
import { electionAddresses, quorumAddresses } from "../settings.ts";

export function memberView(ensemble: EnsembleMember, config: Config): MemberView {
  const { membership, leader } = ensemble;
  const { sid } = config;
  const own = membership.members.get(sid);
  return {
    sid,
    isLeader: ensemble.roleName === "leading",
    leader,
    leaderHosts: leader === null ? [] : quorumAddresses(membership, leader).map(({ host }) => host),
    zabState: ensemble.phase === "" ? "election" : ensemble.phase.split(" - ")[0],
    lastZxid: ensemble.tree.lastZxid,
    quorum: quorumAddresses(membership, sid),
    election: electionAddresses(membership, sid),
    client: clientOf(own, sid, config),
    isVoter: own?.role === "participant",
    voters: () => voterViews(ensemble, config),
    observers: () => observersOf(ensemble),
    resetObservers: () => resetObservers(ensemble),
    moveTo: (master) => ensemble.moveTo(master),
  };
}

/** The client address in the membership; for this server, else the configured one. */
function clientOf(member: Member | undefined, sid: Sid, config: Config): Address | null {
  if (member !== undefined && member.clientPort !== null) {
    return { host: member.clientHost ?? "0.0.0.0", port: member.clientPort };
  }
  const own = sid === config.sid ? config.client : null;
  return own === null ? null : { host: own.host ?? "0.0.0.0", port: own.port };
}

function* voterViews({ membership }: EnsembleMember, config: Config): Iterable<VoterView> {
  for (const member of membership.members.values()) {
    if (member.role !== "participant") continue;
    yield {
      sid: member.sid,
      quorum: quorumAddresses(membership, member.sid),
      election: electionAddresses(membership, member.sid),
      client: clientOf(member, member.sid, config),
    };
  }
}

function* observersOf({ leaderRole, observerPort }: EnsembleMember): Iterable<ObserverView> {
  const master = leaderRole ?? observerPort;
  for (const learner of master?.learners() ?? []) {
    const connection = learner.isObserver ? master?.connectionOf(learner) ?? null : null;
    if (connection === null) continue;
    const { counts, queuedBytes, remote } = connection.packets;
    yield {
      sid: learner.sid,
      remote,
      isSynced: learner.isSynced,
      established: connection.established,
      queuedBytes,
      received: counts.received,
      sent: counts.sent,
      requests: counts.requests,
      lastZxid: counts.lastZxid,
    };
  }
}

function resetObservers({ leaderRole, observerPort }: EnsembleMember): void {
  const master = leaderRole ?? observerPort;
  for (const learner of master?.learners() ?? []) {
    const counts = learner.isObserver ? master?.connectionOf(learner)?.packets.counts : undefined;
    if (counts === undefined) continue;
    counts.received =
      counts.sent =
      counts.requests =
        0;
  }
}

/** The gauges that only members have (operations.md 4.2). */
export function memberGauges(member: EnsembleMember): [string, number | bigint | string][] {
  const rows: [string, number | bigint | string][] = [
    ["peer_state", member.phase === "" ? member.roleName : `${member.roleName} - ${member.phase}`],
    ["quorum_size", votersOf(member.membership).length],
  ];
  if (member.roleName === "observing") rows.push(["observer_master_id", member.master ?? -1n]);
  if (member.roleName === "following") {
    const observers = member.observerPort?.learners() ?? [];
    rows.push(["synced_observers", observers.filter(({ isSynced }) => isSynced).length]);
  }
  const { leaderRole } = member;
  if (leaderRole === null) return rows;
  const learners = leaderRole.learners();
  const synced = learners.filter((learner) => learner.isSynced);
  const followers = synced.filter((learner) => !learner.isObserver);
  rows.push(
    ["learners", learners.length],
    ["synced_followers", followers.filter((learner) => learner.isVoter).length],
    ["synced_non_voting_followers", followers.filter((learner) => !learner.isVoter).length],
    ["synced_observers", synced.length - followers.length],
    ["pending_syncs", leaderRole.pendingSyncs],
    ["last_proposal_size", leaderRole.proposalSizes.last],
    ["min_proposal_size", leaderRole.proposalSizes.min],
    ["max_proposal_size", leaderRole.proposalSizes.max],
    ["leader_uptime", Math.floor(member.roleMs)],
  );
  return rows;
}
