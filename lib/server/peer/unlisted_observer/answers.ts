// What an unlisted observer concludes from the answers of members: whether one of them is an
// established leader, who the members are, and how they differ from the user's list.

import { type Address, addressText, isAnyHost } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import { epochOf, type Sid } from "../../../base/ids.ts";
import { type MemberAddress, type Membership, parseMembership } from "../../config/config.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { ServerState } from "../../zab/election/election.ts";

/** Before 3.4.6, a vote keeps the epoch with which it was elected (quorum.md 3.6). */
export const tellsEpoch = ({ version }: Notification): boolean => version > 0;

/**
 * Whether the sender says that it leads a new epoch. A leader puts that epoch into its vote when a
 * quorum has synced with it. But after an epoch without a txn, the vote of a leader that has only
 * been elected looks the same; search.ts handles that.
 */
export const claimsToLead = (answer: Notification): boolean =>
  answer.state === ServerState.leading &&
  (!tellsEpoch(answer) || answer.peerEpoch > epochOf(answer.zxid));

/** Whether a member has stayed in one role between two of its answers. */
export const isSameRole = (a: Notification, b: Notification): boolean =>
  a.state === b.state && a.leader === b.leader && a.peerEpoch === b.peerEpoch &&
  a.electionEpoch === b.electionEpoch;

/** Whether the sender is in the epoch that this leader has told: as that leader, or as its learner. */
export const isWith = (answer: Notification, { leader, peerEpoch }: Notification): boolean =>
  answer.leader === leader && answer.peerEpoch === peerEpoch &&
  answer.state !== ServerState.looking;

/**
 * The membership in a text of the member at `host`; null if there is none. In containers, a member
 * often has 0.0.0.0 in its own line.
 */
export function toldMembership(text: string | null, host: string): Membership | null {
  let told: Membership;
  try {
    told = parseMembership(text ?? "");
  } catch (error) {
    if (!isFault(error)) throw error;
    return null;
  }
  const members = new Map([...told.members].map(([sid, member]) => {
    const addresses = member.addresses.map((at) => isAnyHost(at.host) ? { ...at, host } : at);
    return [sid, { ...member, addresses }];
  }));
  return members.size === 0 ? null : { ...told, members };
}

export const addressesIn = ({ members }: Membership): MemberAddress[] =>
  [...members.values()].flatMap(({ addresses }) => addresses);

export const electionPortOf = ({ host, electionPort }: MemberAddress): Address => ({
  host,
  port: electionPort,
});

export const quorumPortOf = ({ host, quorumPort }: MemberAddress): Address => ({
  host,
  port: quorumPort,
});

const placeText = (at: MemberAddress): string =>
  `${addressText(quorumPortOf(at))}:${at.electionPort}`;

/** The one difference that a leader of 3.4 shows: it has answered at `at`, with its number. */
export function misnumbered(listed: Membership, leader: Sid, at: Address): string[] {
  const given = listed.members.get(leader)?.addresses.map(electionPortOf).map(addressText) ?? [];
  return given.includes(addressText(at)) ? [] : [`${addressText(at)} is server ${leader}`];
}

/** How the user's list differs from the ensemble's membership. A list may leave observers out. */
export function differences(listed: Membership, told: Membership): string[] {
  const found: string[] = [];
  for (const { sid, role, addresses } of told.members.values()) {
    const places = addresses.map(placeText);
    const given = listed.members.get(sid)?.addresses.map(placeText);
    if (given === undefined) {
      if (role === "participant") found.push(`server ${sid} at ${places[0]} is not listed`);
    } else if (!given.some((place) => places.includes(place))) {
      found.push(`server ${sid} is at ${places[0]}, not ${given[0]}`);
    }
  }
  for (const sid of listed.members.keys()) {
    if (!told.members.has(sid)) found.push(`server ${sid} is not a member`);
  }
  return found;
}
