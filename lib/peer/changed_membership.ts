// Computes the membership that a reconfig request asks for, or the error code that refuses it. The
// request names servers that join and leave, or the whole new membership (reconfig.md 1). Other
// code checks the client's permission and whether the new voters are connected.
//
// Must agree with PrepRequestProcessor (reconfig.md 2, checks 6 to 9). Two things are stricter: a
// line that Java members of a release cannot read is refused, and in an ensemble on one machine
// loopback addresses are compared, too.

import { isAnyHost } from "../base/address.ts";
import { isFault } from "../base/errors.ts";
import { ErrorCode } from "../txn/opcodes.ts";
import {
  type Member,
  type Membership,
  type MembershipRules,
  observersOf,
  parseMember,
  parseMembership,
  votersOf,
} from "../config/dynamic_config.ts";

/** What a client asks for. With `newMembers`, the other two fields are ignored. */
export interface MembershipAsked {
  readonly joiningServers: string | null;
  readonly leavingServers: string | null;
  readonly newMembers: string | null;
}

export interface ReconfigRules extends MembershipRules {
  readonly standaloneEnabled: boolean;
}

/** `version`: the zxid of the reconfig, which becomes the version of the membership. */
export function changedMembership(
  current: Membership,
  asked: MembershipAsked,
  rules: ReconfigRules,
  version: bigint,
): Membership | number {
  const next = asked.newMembers === null
    ? incremental(current, asked, rules)
    : full(asked.newMembers, rules);
  if (typeof next === "number") return next;
  if (votersOf(next).length < (rules.standaloneEnabled ? 2 : 1)) return ErrorCode.BADARGUMENTS;
  // Releases before 3.10 cannot read a third part, and such members would leave the ensemble. Once
  // a line has one, all members have shown that they can.
  if (hasSecurePorts(next) && !hasSecurePorts(current)) return ErrorCode.BADARGUMENTS;
  return { ...next, version };
}

const hasSecurePorts = ({ members }: Membership): boolean =>
  [...members.values()].some((member) => member.secureClientPort !== null);

function full(text: string, rules: ReconfigRules): Membership | number {
  let next: Membership;
  try {
    next = parseMembership(text.replaceAll(",", "\n"), rules);
  } catch (error) {
    return refusalOf(error);
  }
  const [voters, observers] = [votersOf(next).length, observersOf(next).length];
  const isInvalid = rules.standaloneEnabled ? voters < 2 && observers > 0 : voters === 0;
  return isInvalid ? ErrorCode.MARSHALLINGERROR : next;
}

/** Removes servers before it adds any, so that one request can change the role of a member. */
function incremental(
  current: Membership,
  { joiningServers, leavingServers }: MembershipAsked,
  rules: ReconfigRules,
): Membership | number {
  if (current.groups !== null) return ErrorCode.BADARGUMENTS;
  const members = new Map(current.members);
  for (const leaving of listed(leavingServers)) {
    const sid = sidIn(leaving);
    if (sid === null) return ErrorCode.MARSHALLINGERROR;
    members.delete(sid);
  }
  for (const joining of listed(joiningServers)) {
    const parts = listed(joining, "=");
    if (parts.length !== 2) return ErrorCode.BADARGUMENTS;
    const [name, value] = parts;
    const sid = sidIn(name.slice(name.lastIndexOf(".") + 1));
    if (sid === null) return ErrorCode.MARSHALLINGERROR;
    let member: Member;
    try {
      member = parseMember(sid, { key: name, value, line: 1 }, rules);
    } catch (error) {
      return refusalOf(error);
    }
    if ((member.clientPort ?? member.secureClientPort) === null) return ErrorCode.BADARGUMENTS;
    members.delete(sid);
    if (collides(member, members.values())) return ErrorCode.BADARGUMENTS;
    members.set(sid, member);
  }
  return { ...current, members };
}

/** In Java, an invalid number is a different exception from other errors. */
function refusalOf(error: unknown): number {
  if (!isFault(error)) throw error;
  return error.detail.isNumber === true ? ErrorCode.MARSHALLINGERROR : ErrorCode.BADARGUMENTS;
}

const listed = (text: string | null, separator = ","): string[] =>
  (text ?? "").split(separator).map((part) => part.trim()).filter((part) => part !== "");

function sidIn(text: string): bigint | null {
  if (!/^[-+]?[0-9]{1,19}$/.test(text)) return null;
  const sid = BigInt(text.replace("+", ""));
  return BigInt.asIntN(64, sid) === sid ? sid : null;
}

/** Addresses that mean a different machine on each machine. */
const isLocal = (host: string): boolean =>
  /^(127\.|localhost$|0\.0\.0\.0$|(0:){7}[01]$)/.test(host);

function placesOf(member: Member): { host: string; port: number }[] {
  const places = member.addresses.flatMap(({ host, quorumPort, electionPort }) => [
    { host, port: quorumPort },
    { host, port: electionPort },
  ]);
  const { clientHost, clientPort, secureClientHost, secureClientPort } = member;
  if (clientHost !== null && clientPort !== null) {
    places.push({ host: clientHost, port: clientPort });
  }
  if (secureClientHost !== null && secureClientPort !== null) {
    places.push({ host: secureClientHost, port: secureClientPort });
  }
  return places;
}

/** Whether two members would listen at the same address. */
function collides(joiner: Member, others: Iterable<Member>): boolean {
  const taken = [...others].flatMap(placesOf);
  const own = placesOf(joiner);
  const isOneMachine = [...taken, ...own].every(({ host }) => isLocal(host));
  return own.some((mine) =>
    taken.some(({ host, port }) => {
      if (port !== mine.port || (isLocal(host) && !isOneMachine)) return false;
      return host === mine.host || (isOneMachine && (isAnyHost(host) || isAnyHost(mine.host)));
    })
  );
}
