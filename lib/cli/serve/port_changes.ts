// Compares the sockets on which the running server listens with those that zkpeer would open, in
// both directions, and names the setting that makes them equal.

import { type Address, addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Config, HostPort } from "../../server/config/config.ts";
import { ALL_IPV4 } from "../../host/net/any_host.ts";
import { covers, hasIpv6, wouldListen } from "../../host/net/listeners.ts";
import { procText } from "../../host/system/proc.ts";
import {
  bindAddresses,
  electionAddresses,
  observerMasterAddresses,
  quorumAddresses,
} from "../../server/peer/settings.ts";
import type { Loss } from "./losses.ts";

const IPV4_FLAG = "-Djava.net.preferIPv4Stack=true";

/** What a port is for, where the configuration puts it, and how an operator changes that. */
interface Service {
  readonly name: string;
  readonly addresses: readonly Address[];
  /** A member listens there only in one of its roles, so the running one may not do so now. */
  readonly isOfRole?: boolean;
  /** How to close it. */
  readonly off: string;
  /** How to move it to another port. Null: only the members' lines can. */
  readonly portKey: string | null;
  /** How to move it to another host, which is empty for all addresses. */
  moveTo(host: string): string;
}

function servicesOf(config: Config): Service[] {
  const { membership, sid, prometheus } = config;
  const ownLine = `server.${sid}`;
  const withKey = (key: string) => (host: string): string => `set ${key}=${host || ALL_IPV4}`;
  const forClients = (name: string, at: HostPort | null, key: string, isInLine: boolean) => ({
    name,
    addresses: at === null ? [] : [{ host: at.host ?? "", port: at.port }],
    off: `remove ${isInLine ? `it from ${ownLine}` : key}`,
    portKey: isInLine ? null : key,
    moveTo: isInLine
      ? (host: string): string => `write ${host || ALL_IPV4} before this port in ${ownLine}`
      : withKey(`${key}Address`),
  });
  const forMembers = (name: string, addresses: Address[], isOfRole: boolean): Service => ({
    name,
    addresses: bindAddresses(config, addresses),
    isOfRole,
    off: `compare ${ownLine} with the line that the running server has read`,
    portKey: null,
    moveTo: (host) =>
      host === "" || config.quorumListenOnAllIPs
        ? `set quorumListenOnAllIPs=${host === ""}`
        : `write ${host} in ${ownLine}`,
  });
  const own = membership.members.get(sid);
  return [
    {
      name: "the AdminServer",
      addresses: config.adminEnabled ? [{ host: config.adminAddress, port: config.adminPort }] : [],
      off: "set admin.enableServer=false",
      portKey: "admin.serverPort",
      moveTo: withKey("admin.serverAddress"),
    },
    forClients("the client port", config.client, "clientPort", own?.clientPort != null),
    forClients(
      "the TLS port",
      config.secureClient,
      "secureClientPort",
      own?.secureClientPort != null,
    ),
    {
      name: "the metrics",
      addresses: prometheus === null ? [] : [prometheus],
      off: "remove metricsProvider.className",
      portKey: `metricsProvider.${prometheus?.tls ? "httpsPort" : "httpPort"}`,
      moveTo: withKey("metricsProvider.httpHost"),
    },
    forMembers("the election port", electionAddresses(membership, sid), false),
    forMembers("the quorum port", quorumAddresses(membership, sid), true),
    forMembers(
      "the port for observers",
      config.observerMasterPort === 0 ? [] : observerMasterAddresses(config, membership, sid),
      true,
    ),
  ];
}

/** `running`: the listeners of the running server. `taken`: those of other programs. */
export async function portChanges(
  config: Config,
  running: readonly Address[],
  taken: readonly Address[],
): Promise<Loss[]> {
  const all = hasIpv6() ? "" : ALL_IPV4;
  const reached = ({ host, port }: Address): Address => ({ host: host || all, port });
  const ours: (Address & { readonly service: Service })[] = [];
  for (const service of servicesOf(config)) {
    for (const at of service.addresses) {
      // The rehearsal's start reports an address at which zkpeer cannot listen.
      const bound = await wouldListen(at, taken, config);
      if (!(bound instanceof Fault)) ours.push({ ...reached(bound), service });
    }
  }
  const theirs = running.map(reached).sort((a, b) =>
    a.port - b.port || a.host.length - b.host.length
  );
  const firstChosen = parseInt(procText("sys/net/ipv4/ip_local_port_range") ?? "32768");
  const onlyTheirs = (): Address[] =>
    theirs.filter(({ port }) => !ours.some((our) => our.port === port));
  // With port 0, the system chooses one at each start.
  for (const [index, our] of ours.entries()) {
    if (our.port !== 0) continue;
    const chosen = onlyTheirs().filter(({ port }) => port >= firstChosen);
    const same = chosen.find(({ host }) => host === our.host) ?? chosen.at(0);
    ours[index] = { ...our, port: same?.port ?? 0 };
  }
  const named = onlyTheirs().filter(({ port }) => port < firstChosen);
  const within = (some: readonly Address[], { host, port }: Address): boolean =>
    some.some((other) => other.port === port && covers(other.host, host));

  const changes: Loss[] = [];
  for (const { service, ...our } of ours) {
    const its = theirs.filter(({ port }) => port === our.port);
    const what = `${placeText(our)}, ${service.name}`;
    if (its.length === 0 && !service.isOfRole) {
      const moved = named.length > 0 && service.portKey !== null
        ? `, or set ${service.portKey} if it is one of the lost ports`
        : "";
      changes.push([what, `the running server has no such port; ${service.off}${moved}`, "opens"]);
    } else if (its.length > 0 && !within(its, our)) {
      const advice = adviceFor(service, our.host, its[0].host, config);
      changes.push([what, `the running server has only ${placeText(its[0])}; ${advice}`, "opens"]);
    }
  }
  for (const its of theirs.filter((its) => !within(ours, its))) {
    const our = ours.find(({ port }) => port === its.port);
    if (our !== undefined) {
      const advice = adviceFor(our.service, our.host, its.host, config);
      const what = `${placeText(its)}, ${our.service.name}`;
      changes.push([what, `zkpeer would have only ${placeText(our)}; ${advice}`, "setting"]);
    } else if (its.port === config.adminPort && !config.adminEnabled) {
      changes.push([
        `${placeText(its)}, the AdminServer`,
        "set admin.enableServer=true",
        "setting",
      ]);
    } else if (its.port < firstChosen) {
      const consequence =
        "no key names this port; it may be that of JMX, of an agent, or of a lost flag";
      changes.push([placeText(its), consequence, "setting"]);
    } else changes.push([placeText(its), "the system chose this port, as for JMX", "routine"]);
  }
  return changes;
}

/** The setting that moves a service from `host` to `wanted`. */
function adviceFor(service: Service, host: string, wanted: string, config: Config): string {
  if (wanted === ALL_IPV4 && host === "") {
    return `add ${IPV4_FLAG} to SERVER_JVMFLAGS, which counts for every port`;
  }
  if (wanted === "" && config.listensOnIpv4Only) return `remove ${IPV4_FLAG}`;
  return service.moveTo(wanted === ALL_IPV4 ? "" : wanted);
}

function placeText({ host, port }: Address): string {
  if (host === "") return `port ${port} on all addresses`;
  return host === ALL_IPV4 ? `port ${port} on all IPv4 addresses` : addressText({ host, port });
}
