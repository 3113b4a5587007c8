// Chooses what carries the links of a server, and names it in the log.

import type { Config } from "../../config/config.ts";
import { loadPoller, mayHaveEpoll } from "../../host/net/epoll/load.ts";
import { epollNetwork } from "../../host/net/epoll/sockets.ts";
import type { Trace } from "../../ports.ts";
import { type NetworkOf, overNodeNet } from "../../wiring/host_ports.ts";

export function transportOf({ usesEpoll, mode }: Config, note: Trace["note"]): NetworkOf {
  const hearsDisk = mode !== "standalone";
  const poller = usesEpoll ? loadPoller({ hearsDisk }) : "epoll=false is set";
  if (typeof poller !== "string") {
    note("info", "serve", "links use epoll");
    return (security) => epollNetwork(poller, security);
  }
  const level = usesEpoll && mayHaveEpoll() ? "warn" : "info";
  note(level, "serve", "links use node:net", { why: poller });
  return overNodeNet;
}
