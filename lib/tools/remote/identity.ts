// Finds out which member answers at an address, and which membership it has. The word `conf` tells
// both. Where that is not allowed, a short session does.

import type { Address } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { makerOf, type SessionId, type Sid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { nullOn } from "../../client/errors.ts";
import { type Membership, parseMembership } from "../../server/config/dynamic_config.ts";
import { pageOf } from "./page.ts";
import { type Remote, withSession } from "./remote.ts";
import { sameMember } from "./turns.ts";

export interface Identity {
  readonly sid: Sid | null;
  /** Java 3.4 does not tell it. */
  readonly membership: Membership | null;
}

/** `conf` is the answer to the word, or the page of the AdminServer, which has no membership. */
export function identityInConf(conf: string): Identity {
  const told = pageOf(conf)?.server_id ?? /^serverId=(.*)$/m.exec(conf)?.[1];
  const sid = typeof told === "string" && /^\d{1,19}$/.test(told) ? BigInt(told) : null;
  const [, lines = ""] = conf.split(/^membership: *$/m);
  return { sid, membership: membershipIn(lines) };
}

/** Costs the ensemble two txns. Null if the member gives no session in time. */
export async function identityBySession(
  remote: Remote,
  server: Address,
  within: Millis,
): Promise<Identity | null> {
  return await nullOn(withSession(remote, sameMember(server), within, async (zk) => {
    const membership = membershipIn(await nullOn(zk.getText("/zookeeper/config")) ?? "");
    const sids = sidsBehind(zk.sessionId, membership);
    return { sid: sids.length > 1 ? null : sids[0], membership };
  }));
}

/**
 * The servers that may have opened this session: at least one. A session id begins with the lowest
 * byte of its server's id (client.md 2.4).
 */
export function sidsBehind(session: SessionId, membership: Membership | null): Sid[] {
  const byte = makerOf(session);
  const sids = [...membership?.members.keys() ?? []].filter((sid) => (sid & 0xffn) === byte);
  return sids.length > 0 ? sids : [byte];
}

function membershipIn(text: string): Membership | null {
  try {
    const membership = parseMembership(text);
    return membership.members.size === 0 ? null : membership;
  } catch (error) {
    if (isFault(error)) return null;
    throw error;
  }
}

/**
 * What decides quorums. Addresses and observers are left out: members rightly differ in them,
 * as with 0.0.0.0 for the own host.
 */
export function votersText({ members, groups, weights }: Membership): string {
  const sids = [...members.values()].filter(({ role }) => role === "participant")
    .map(({ sid }) => sid).sort((a, b) => Number(a - b));
  const text = (sid: Sid): string =>
    groups === null
      ? `${sid}`
      : `${sid} in group ${groups.get(sid)} with weight ${weights?.get(sid)}`;
  return `voters ${sids.map(text).join(", ")}`;
}
