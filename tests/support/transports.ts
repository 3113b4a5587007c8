// The transports that this runtime has for links. Tests of links run on each of them.

import assert from "node:assert/strict";
import { loadPoller, mayHaveEpoll } from "../../lib/host/net/epoll/load.ts";
import { epollNetwork } from "../../lib/host/net/epoll/sockets.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";

function onEpoll(lingerMs, security = null) {
  const poller = loadPoller();
  assert.notEqual(typeof poller, "string", poller);
  return epollNetwork(poller, security, lingerMs);
}

/** By name, what makes a network. It takes how long an ended link may linger, and perhaps TLS. */
export const TRANSPORTS = {
  "node:net": (lingerMs, security = null) => new HostNetwork(security, lingerMs),
  ...mayHaveEpoll() ? { epoll: onEpoll } : {},
};

/** The transport of system/host/tls_test.ts. */
export const BELOW_TLS = { transport: "node:net" };
