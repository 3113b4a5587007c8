// Chooses what carries the links of a server, and names it in the log.

import { GIB } from "../../base/memory.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import { loadPoller, mayHaveEpoll } from "../../host/net/epoll/load.ts";
import { flagSignals } from "../../host/net/epoll/signal_flag.ts";
import { epollNetwork } from "../../host/net/epoll/sockets.ts";
import { memoryLimit } from "../../host/system/memory_limit.ts";
import { type NetworkOf, overNodeNet } from "../../host/wiring/host_ports.ts";

const HEARD_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR2"];

export function transportOf({ usesEpoll, mode }: Config, note: Trace["note"]): NetworkOf {
  const hearsDisk = mode !== "standalone";
  const poller = usesEpoll ? loadPoller({ hearsDisk }) : "epoll=false is set";
  if (typeof poller !== "string") {
    // The thread for signals takes 10 MiB, and saves about 5 % of the processor time at a light load.
    if (hearsDisk && memoryLimit() >= GIB) flagSignals(HEARD_SIGNALS);
    note("info", "serve", "links use epoll");
    return (security) => epollNetwork(poller, security);
  }
  const level = usesEpoll && mayHaveEpoll() ? "warn" : "info";
  note(level, "serve", "links use node:net", { why: poller });
  return overNodeNet;
}
