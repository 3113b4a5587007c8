// Computes the membership that a reconfig request asks for, or the error code that refuses it. The
// request names servers that join and leave, or the whole new membership (reconfig.md 1). Other
// code checks the client's permission and whether the new voters are connected.
//
// Must agree with PrepRequestProcessor (reconfig.md 2, checks 6 to 9). Two things are stricter: a
// line that Java members of a release cannot read is refused, and in an ensemble on one machine
// loopback addresses are compared, too.

import { isAnyHost } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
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

/** The error code has no room for the reason. */
interface Refusal {
  readonly code: number;
  readonly why: string;
}

/** A reason quotes the request, whose length a client chooses. */
const REASON_MAX = 300;

const bad = (why: string): Refusal => ({ code: ErrorCode.BADARGUMENTS, why });
const unreadable = (why: string): Refusal => ({ code: ErrorCode.MARSHALLINGERROR, why });
const notSid = (text: string): Refusal => unreadable(`"${text}" is not a server id`);

/**
 * `version`: the zxid of the reconfig, which becomes the version of the membership. `refused` gets
 * the reason for an error code.
 */
export function changedMembership(
  current: Membership,
  asked: MembershipAsked,
  rules: ReconfigRules,
  version: bigint,
  refused: (why: string) => void = () => {},
): Membership | number {
  const refuse = ({ code, why }: Refusal): number => {
    refused(why.slice(0, REASON_MAX));
    return code;
  };
  const next = asked.newMembers === null
    ? incremental(current, asked, rules)
    : full(asked.newMembers, rules);
  if ("code" in next) return refuse(next);
  if (votersOf(next).length < (rules.standaloneEnabled ? 2 : 1)) return refuse(bad(FEW_VOTERS));
  // Once a line has a third part, all members have shown that they can read it.
  if (hasSecurePorts(next) && !hasSecurePorts(current)) return refuse(bad(FIRST_TLS_PORT));
  return { ...next, version };
}

const FEW_VOTERS = "too few voters would remain; a single one needs standaloneEnabled=false";
const FIRST_TLS_PORT = "this would add the first TLS port to a server.N line, which members " +
  "before ZooKeeper 3.10 cannot read; see docs/operate/ensembles.md#tls-ports-in-the-lines";

const hasSecurePorts = ({ members }: Membership): boolean =>
  [...members.values()].some((member) => member.secureClientPort !== null);

function full(text: string, rules: ReconfigRules): Membership | Refusal {
  let next: Membership;
  try {
    next = parseMembership(text.replaceAll(",", "\n"), rules);
  } catch (error) {
    return refusalOf(error);
  }
  const [voters, observers] = [votersOf(next).length, observersOf(next).length];
  const isInvalid = rules.standaloneEnabled ? voters < 2 && observers > 0 : voters === 0;
  return isInvalid ? unreadable(FEW_VOTERS) : next;
}

/** Removes servers before it adds any, so that one request can change the role of a member. */
function incremental(
  current: Membership,
  { joiningServers, leavingServers }: MembershipAsked,
  rules: ReconfigRules,
): Membership | Refusal {
  if (current.groups !== null) return bad("with groups, a reconfig must list all members");
  const members = new Map(current.members);
  for (const leaving of listed(leavingServers)) {
    const sid = sidIn(leaving);
    if (sid === null) return notSid(leaving);
    members.delete(sid);
  }
  for (const joining of listed(joiningServers)) {
    const parts = listed(joining, "=");
    if (parts.length !== 2) return bad(`"${joining}" does not have the form server.N=ADDRESSES`);
    const [name, value] = parts;
    const sid = sidIn(name.slice(name.lastIndexOf(".") + 1));
    if (sid === null) return notSid(name);
    let member: Member;
    try {
      member = parseMember(sid, { key: name, value, line: 1 }, rules);
    } catch (error) {
      return refusalOf(error);
    }
    if ((member.clientPort ?? member.secureClientPort) === null) {
      return bad(`server.${sid} has no client port; end its line with ;PORT`);
    }
    members.delete(sid);
    if (collides(member, members.values())) {
      return bad(`server.${sid} has an address and port of another member`);
    }
    members.set(sid, member);
  }
  return { ...current, members };
}

/** In Java, an invalid number is a different exception from other errors. */
function refusalOf(error: unknown): Refusal {
  if (!isFault(error)) throw error;
  return (error.detail.isNumber === true ? unreadable : bad)(error.message);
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
