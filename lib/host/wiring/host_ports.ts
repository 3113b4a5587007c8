// Connects a server to this machine: implements all ports that a peer needs.

import { isFault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import { orderAsJava } from "../net/address_order.ts";
import { anyHostsOf, listenAsJava } from "../net/any_host.ts";
import { HostClock } from "../clock.ts";
import { HostDisk } from "../disk/disk.ts";
import { releaseMemory } from "../system/engine.ts";
import {
  environment,
  fileTime,
  pathFromRoot,
  processFamilies,
  processGauges,
} from "../system/facts.ts";
import { callsOffTheLoop } from "../disk/file_thread.ts";
import { lockFolder } from "../disk/folder_lock.ts";
import { hasHandles } from "../disk/handles.ts";
import { engineHeapLimit, memoryLimit } from "../system/memory_limit.ts";
import { HostHttp } from "../net/http.ts";
import { HostNetwork } from "../net/network.ts";
import { HostRandom } from "../random.ts";
import { checkSystem } from "../system/runtime.ts";
import type { SocketSecurity } from "../tls/security.ts";
import type { TlsCounts } from "../../server/peer/operators/operator.ts";
import type { PeerPorts } from "../../server/peer/peer.ts";
import type { Disk, Network } from "../../ports.ts";
import { versionDirs } from "../../server/store/data_dirs.ts";
import { auditSink } from "./audit_log.ts";
import { consoleOnDemand } from "./console_loader.ts";
import { kerberosOf } from "./kerberos.ts";
import { serverSecurity } from "./tls_settings.ts";

/** A network that is made only when it is used. A Fault of `make` is why it cannot listen. */
function madeOnUse(make: () => Network): Network {
  return {
    dial: (...args) => make().dial(...args),
    listen: (at, accepted, ready, options) => {
      try {
        return make().listen(at, accepted, ready, options);
      } catch (error) {
        if (!isFault(error)) throw error;
        queueMicrotask(() => ready(error));
        return { close: () => {} };
      }
    },
  };
}

/** Null: plain TCP. */
export type NetworkOf = (security: SocketSecurity | null) => Network;

export const overNodeNet: NetworkOf = (security) => new HostNetwork(security);

/** A standalone server may wait for the folder of its log. No server waits for another folder. */
function diskOf({ mode, dataDir, dataLogDir }: Config): Disk {
  const { snapshots, logs } = versionDirs(dataDir, dataLogDir);
  return new HostDisk({
    ...mode === "standalone" ? { mayWait: true } : { calls: callsOffTheLoop("log") },
    apart: snapshots === logs ? undefined : { dir: snapshots, calls: callsOffTheLoop("snapshots") },
  });
}

/**
 * Every server needs its own ports. Its links use `transport`, which is node:net by default.
 * Throws Fault "CONFIG" when TLS cannot be set up.
 */
export function hostPorts(
  config: Config,
  note: Trace["note"],
  transport: NetworkOf = overNodeNet,
): PeerPorts {
  checkSystem();
  const security = serverSecurity(config, note);
  const { members, clients, admin, metrics, certificates } = security;
  let { secureClients } = security;
  const sum = (what: "handshakes" | "failed" | "exceeded"): number =>
    (clients?.counts[what] ?? 0) + (secureClients?.counts[what] ?? 0);
  const tlsCounts = (): TlsCounts => ({
    handshakes: sum("handshakes"),
    failed: sum("failed"),
    exceeded: sum("exceeded"),
    plainAdmin: admin?.counts.plain ?? 0,
  });
  const anyHosts = anyHostsOf(config.listensOnIpv4Only);
  const networkOf = (security: SocketSecurity | null): Network => {
    const network = transport(security);
    return {
      dial: (to, within, done, order = orderAsJava(config), options) =>
        network.dial(to, within, done, order, options),
      listen: (at, accepted, ready, options) =>
        listenAsJava(
          anyHosts,
          config,
          at,
          ready,
          (to, done) => network.listen(to, accepted, done, options),
        ),
    };
  };
  return {
    newClock: () => new HostClock(),
    network: networkOf(members),
    clientNetwork: networkOf(clients),
    secureNetwork: madeOnUse(() => networkOf(secureClients ??= security.addSecureClients())),
    disk: diskOf(config),
    lockFolder,
    certificates,
    followMembers: (roster, lookFor) => security.memberNames?.follow(roster, lookFor),
    hasHandles,
    memoryLimit: memoryLimit(),
    heapLimit: engineHeapLimit(),
    releaseMemory,
    http: new HostHttp(networkOf(metrics)),
    adminHttp: new HostHttp(networkOf(admin)),
    console: consoleOnDemand(note),
    random: new HostRandom(),
    facts: {
      environment,
      gauges: processGauges,
      processFamilies,
      fileTime,
      wholePath: pathFromRoot,
      tlsCounts,
    },
    note,
    kerberos: kerberosOf(config),
    audit: auditSink(config, note),
  };
}
