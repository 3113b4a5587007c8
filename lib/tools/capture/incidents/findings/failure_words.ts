// The words that the findings about connection failures share.

import { hostOf, type Members } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import type { ConnectionFailure } from "../failures/connection_failure.ts";
import type { Ports } from "../failures/ports.ts";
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

export const countOf = (failures: readonly ConnectionFailure[]): number =>
  failures.reduce((sum, { count }) => sum + count, 0);

export const serversOf = (failures: readonly ConnectionFailure[]): string[] =>
  [...new Set(failures.map(({ server }) => server))].sort();

/** Failures that stand for many hosts have no host. */
export const hostsOf = (failures: readonly ConnectionFailure[]): string[] =>
  [...new Set(failures.map(({ client }) => hostOf(client) || "further hosts"))].sort();

/** "the election port 10.0.0.2:3888 (server.2)". All these failures are at ports of one purpose. */
export function portWords(
  failures: readonly ConnectionFailure[],
  { ports, members }: Facts,
): string {
  const servers = serversOf(failures);
  const named = servers.map((server) => {
    const name = ports.isOfMember(server) ? members.nameAt(server) : "";
    return name.startsWith("server.") ? `${server} (${name})` : server;
  });
  const known = servers.some((one) => ports.isDoubtful(one)) ? null : ports.purposeOf(servers[0]);
  const purpose = PURPOSES[known ?? "unknown"] ?? "port";
  return `the ${purpose}${servers.length > 1 ? "s" : ""} ${listed(named)}`;
}

/** "12 connections from 10.0.0.9 in 20.00 s". The failures are in the order of time. */
export function connectionWords(failures: readonly ConnectionFailure[]): string {
  const count = countOf(failures);
  const took = count > 1
    ? ` in ${span(failures[failures.length - 1].time - failures[0].time)}`
    : "";
  return `${counted(count, "connection")} from ${listed(hostsOf(failures))}${took}`;
}

/** The time of these failures, and the address that they share. */
export function placeOf(
  failures: readonly ConnectionFailure[],
): Pick<Draft, "from" | "until" | "address" | "hosts"> {
  const [servers, hosts] = [serversOf(failures), hostsOf(failures)];
  const isOneHost = hosts.length === 1 && hostOf(failures[0].client) !== "";
  return {
    from: failures[0].time,
    until: failures.reduce((last, { until }) => Math.max(last, until), 0),
    hosts,
    address: isOneHost ? hosts[0] : servers.length === 1 ? servers[0] : null,
  };
}
