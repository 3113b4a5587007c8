// The words that the findings about fates share.

import { hostOf, type Members } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import type { Fate } from "../fates/fate.ts";
import type { Ports } from "../fates/ports.ts";
import { counted, type Draft, listed, span } from "./finding.ts";

/** What the whole capture has shown. */
export interface Facts {
  readonly ports: Ports;
  readonly members: Members;
}

const PURPOSES: Readonly<Partial<Record<Protocol, string>>> = {
  client: "client port",
  election: "election port",
  quorum: "quorum port",
  tls: "TLS port",
  http: "HTTP port",
};

export const countOf = (fates: readonly Fate[]): number =>
  fates.reduce((sum, { count }) => sum + count, 0);

export const serversOf = (fates: readonly Fate[]): string[] =>
  [...new Set(fates.map(({ server }) => server))].sort();

/** Fates that stand for many hosts have no host. */
export const hostsOf = (fates: readonly Fate[]): string[] =>
  [...new Set(fates.map(({ client }) => hostOf(client) || "further hosts"))].sort();

/** "the election port 10.0.0.2:3888 (server.2)". All these fates are at ports of one purpose. */
export function portWords(fates: readonly Fate[], { ports, members }: Facts): string {
  const servers = serversOf(fates);
  const named = servers.map((server) => {
    const name = ports.isOfMember(server) ? members.nameAt(server) : "";
    return name.startsWith("server.") ? `${server} (${name})` : server;
  });
  const known = servers.some((one) => ports.isDoubtful(one)) ? null : ports.purposeOf(servers[0]);
  const purpose = PURPOSES[known ?? "unknown"] ?? "port";
  return `the ${purpose}${servers.length > 1 ? "s" : ""} ${listed(named)}`;
}

/** "12 connections from 10.0.0.9 in 20.00 s". The fates are in the order of time. */
export function connectionWords(fates: readonly Fate[]): string {
  const count = countOf(fates);
  const took = count > 1 ? ` in ${span(fates[fates.length - 1].time - fates[0].time)}` : "";
  return `${counted(count, "connection")} from ${listed(hostsOf(fates))}${took}`;
}

/** The time of these fates, and the address that they share. */
export function placeOf(
  fates: readonly Fate[],
): Pick<Draft, "from" | "until" | "address" | "hosts"> {
  const [servers, hosts] = [serversOf(fates), hostsOf(fates)];
  const isOneHost = hosts.length === 1 && hostOf(fates[0].client) !== "";
  return {
    from: fates[0].time,
    until: fates.reduce((last, { until }) => Math.max(last, until), 0),
    hosts,
    address: isOneHost ? hosts[0] : servers.length === 1 ? servers[0] : null,
  };
}
