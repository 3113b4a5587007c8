// Asks the client port of another voter whether it may have writes. A standalone server that is about
// to become a member has no election port yet, or no way to it, so its data shows in no vote.

import { exchangeBytes } from "../admin/exchange.ts";
import { outlookRequest } from "../admin/outlook_request.ts";
import { processMarkIn } from "../admin/process_mark.ts";
import { isAnyHost } from "../base/address.ts";
import type { Sid } from "../base/ids.ts";
import type { Config } from "../config/config.ts";
import type { Address, Clock, Closable, Millis, Network } from "../ports.ts";

/** An answer with the outlook is far shorter. */
const ANSWER_BYTES = 64 << 10;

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

/**
 * `done` learns whether that server may have writes. One that does not serve shows no zxid. It is then
 * a voter whose other ports may be blocked, so it counts as having writes unless it denies that.
 */
export function probeClientPort(
  ports: { readonly network: Network; readonly newClock: () => Clock },
  at: Address,
  within: Millis,
  done: (hasWrites: boolean) => void,
): Closable {
  const ask = (request: string, answered: (text: string) => void): Closable =>
    exchangeBytes(ports, at, request, within, false, ({ bytes }) => {
      answered(new TextDecoder().decode(bytes));
    }, ANSWER_BYTES);
  // Every server allows `srvr`. A Java server may lose its answer if more bytes follow the word.
  let step = ask("srvr", (text) => {
    if (text.includes("not currently serving")) {
      step = ask(outlookRequest(null), (more) => done(processMarkIn(more)?.hasHistory !== false));
      return;
    }
    const zxid = /^Zxid: (0x[0-9a-f]{1,16})$/m.exec(text)?.[1];
    done(zxid !== undefined && BigInt.asIntN(64, BigInt(zxid)) > 0n);
  });
  return { close: () => step.close() };
}
