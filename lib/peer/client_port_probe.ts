// Asks the client port of another voter whether it serves a tree with writes. A standalone server
// that is about to become a member has no election port yet, so its data shows in no vote.

import { exchangeBytes } from "../admin/exchange.ts";
import { isAnyHost } from "../base/address.ts";
import type { Sid } from "../base/ids.ts";
import type { Config } from "../config/config.ts";
import type { Address, Clock, Closable, Millis, Network } from "../ports.ts";

/** The lines of `srvr` are far shorter. */
const ANSWER_BYTES = 4096;

/**
 * The client port in that voter's line. Without one, it is taken to be ours. Members that share a
 * host count their ports up together: if its other ports are one below ours, so is its client port.
 */
export function clientPortOf(
  sid: Sid,
  { membership: { members }, sid: own, client }: Pick<Config, "membership" | "sid" | "client">,
): Address | null {
  const [other, ours] = [members.get(sid), members.get(own)?.addresses[0]];
  if (other === undefined || ours === undefined) return null;
  const [{ host, quorumPort, electionPort }] = other.addresses;
  const { clientHost, clientPort } = other;
  if (clientPort !== null) {
    return {
      host: clientHost === null || isAnyHost(clientHost) ? host : clientHost,
      port: clientPort,
    };
  }
  if (client === null) return null;
  if (host !== ours.host) return { host, port: client.port };
  const shift = electionPort - ours.electionPort;
  const port = client.port + shift;
  const isBetweenMembers = [...members.values()].flatMap(({ addresses }) => addresses)
    .some((at) => at.host === host && (at.quorumPort === port || at.electionPort === port));
  const isPort = client.port > 0 && port > 0 && port <= 65535;
  return shift === quorumPort - ours.quorumPort && isPort && !isBetweenMembers
    ? { host, port }
    : null;
}

/** Every server allows `srvr`. No answer counts as no writes. */
export function probeClientPort(
  ports: { readonly network: Network; readonly newClock: () => Clock },
  at: Address,
  within: Millis,
  done: (hasWrites: boolean) => void,
): Closable {
  return exchangeBytes(ports, at, "srvr", within, false, ({ bytes }) => {
    const zxid = /^Zxid: (0x[0-9a-f]{1,16})$/m.exec(new TextDecoder().decode(bytes))?.[1];
    done(zxid !== undefined && BigInt.asIntN(64, BigInt(zxid)) > 0n);
  }, ANSWER_BYTES);
}
