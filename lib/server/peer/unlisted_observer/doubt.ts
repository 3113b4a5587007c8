// Decides for how long a member must say that it leads until an unlisted observer believes it.
// Releases before 3.4.13 and 3.5.4 count an unlisted observer that comes while they choose their
// epoch (ZOOKEEPER-2959), and a vote cannot always show that they are past that. search.ts collects
// the evidence.

import { addressText } from "../../../base/address.ts";
import { type Epoch, type Sid, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Config, Membership } from "../../config/config.ts";
import { votersOf } from "../../config/dynamic_config.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { ServerState } from "../../zab/election/election.ts";
import { Quorums } from "../../zab/quorums.ts";
import { electionAddresses } from "../settings.ts";
import { isSameRole, isWith, tellsEpoch } from "./answers.ts";
import type { Testimony } from "./witnesses.ts";

/**
 * A leader of 3.4 may count an unlisted observer while it chooses its epoch (ZOOKEEPER-2959). Its
 * answer must stay the same for this long. Its followers try to connect once a second.
 */
export const SETTLE_34: Millis = 2000;
/** Its followers must have answered for this long. They may be heard one round later than it. */
const FOLLOWED_34: Millis = SETTLE_34 / 2;
/** Voters that do not answer by then may be out of the observer's reach. */
const SILENT_MS: Millis = 1000;

/** The newest epoch that the observer has accepted, and its last txn. */
export interface Seen {
  readonly epoch: Epoch;
  readonly zxid: Zxid;
}

export interface Heard {
  readonly answer: Notification;
  /** When the member has first and last told of this role. */
  readonly since: Millis;
  readonly until: Millis;
  /** It told the same epoch in its role before. So if it leads, it has no epoch of its own yet. */
  readonly hasOldEpoch: boolean;
}

export interface Evidence {
  /** The member that says that it leads. */
  readonly claim: Heard;
  /** The membership in its answer. Null before 3.5. */
  readonly told: Membership | null;
  /** What its client port and those of its followers say. */
  readonly testimony: Testimony;
  /** All members that answer, by the text of an election address. */
  readonly heard: ReadonlyMap<string, Heard>;
  /** The answer of the last leader that the observer has believed. */
  readonly lastLeader: Notification | null;
  readonly seen: Seen;
}

export function doubtMsOf(
  evidence: Evidence,
  config: Pick<Config, "initLimitTicks" | "syncLimitTicks" | "tickTimeMs" | "membership">,
): Millis {
  const { claim: { answer, hasOldEpoch }, told, testimony, seen } = evidence;
  const { initLimitTicks, syncLimitTicks, tickTimeMs, membership: listed } = config;
  // A leader gives up if it has no quorum by then, in each of two steps (quorum.md 5.4).
  const initMs = initLimitTicks * tickTimeMs;
  const needsNoProof = succeedsLast(evidence) && hasLiveMajority(evidence, listed);
  const isTrusted = testimony === "serving" || (testimony === "unknown" && needsNoProof);
  // The votes of 3.5.0 to 3.5.3 look like those of current releases, which must not wait long.
  const least = told !== null && testimony === "unknown"
    ? unfollowedMs(evidence, told, initMs)
    : (told === null ? SETTLE_34 : 0) + (isTrusted ? 0 : initMs);
  if (!tellsEpoch(answer)) return least;
  if (hasOldEpoch || repeatsEmptyEpoch(evidence)) return least + 2 * initMs;
  if (answer.peerEpoch >= seen.epoch) return least;
  // Either the ensemble was put back, or this leader has not noticed yet that it was replaced.
  if (isFollowed(evidence, told ?? listed)) return least;
  return least + 2 * syncLimitTicks * tickTimeMs;
}

/** Whether this leader tells the epoch of the last one, or the next. A long wait would cost txns. */
function succeedsLast({ claim: { answer }, lastLeader }: Evidence): boolean {
  return lastLeader !== null && [0n, 1n].includes(answer.peerEpoch - lastLeader.peerEpoch);
}

/** Whether a later leader tells the epoch of the last one, in which the observer saw no txn. */
function repeatsEmptyEpoch({ claim: { answer }, lastLeader, seen }: Evidence): boolean {
  return lastLeader?.peerEpoch === answer.peerEpoch && !isSameRole(lastLeader, answer) &&
    seen.zxid <= zxidOf(answer.peerEpoch, 0n);
}

/** Whether as many members stay with this leader as are a majority of the listed voters. */
function hasLiveMajority({ claim, heard }: Evidence, listed: Membership): boolean {
  const staying = [...heard.values()].filter(({ answer, since, until }) =>
    answer.leader === claim.answer.leader && until - since >= FOLLOWED_34 &&
    (answer.state === ServerState.following || answer.state === ServerState.leading)
  );
  return 2 * staying.length > votersOf(listed).length;
}

/**
 * A leader that restarts at once can be elected by the old votes of its followers. It then tells
 * the vote of its last epoch. Without a client port, only the other voters can show that.
 */
function unfollowedMs(evidence: Evidence, told: Membership, initMs: Millis): Millis {
  const { following, silent } = supportOf(evidence, told);
  const supporters = new Set([evidence.claim.answer.leader, ...following]);
  if (new Quorums(told).holds(supporters)) return 0;
  // A silent voter may be down, or lead itself. So silence counts only while no voter disagrees.
  const isUndisputed = votersOf(told).every(({ sid }) =>
    supporters.has(sid) || silent.includes(sid)
  );
  return isUndisputed ? SILENT_MS : initMs;
}

/** Whether a quorum says that it is in the epoch of this leader. */
function isFollowed(evidence: Evidence, membership: Membership): boolean {
  const { following } = supportOf(evidence, membership);
  return following.length > 1 && new Quorums(membership).holds(following);
}

/** The members that say that they are in the epoch of this leader, and those that say nothing. */
function supportOf(
  { claim, heard }: Evidence,
  membership: Membership,
): { following: Sid[]; silent: Sid[] } {
  const answersOf = (sid: Sid): Notification[] =>
    electionAddresses(membership, sid).flatMap((at) => heard.get(addressText(at))?.answer ?? []);
  const agrees = (answer: Notification): boolean => isWith(answer, claim.answer);
  const sids = [...membership.members.keys()];
  return {
    following: sids.filter((sid) => answersOf(sid).some(agrees)),
    silent: sids.filter((sid) => answersOf(sid).length === 0),
  };
}
