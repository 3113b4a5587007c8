// All of tls_test.ts once more, with TLS above the links of epoll, as a server on Deno has it.
// Runs first: it waits for timeouts, and would be the last to end in a run of a few files.

import assert from "node:assert/strict";
import { it } from "node:test";
import { loadPoller, mayHaveEpoll } from "../../../lib/host/net/epoll/load.ts";
import { BELOW_TLS } from "../../support/transports.ts";

if (mayHaveEpoll()) {
  BELOW_TLS.transport = "epoll";
  await import("./tls_test.ts");
} else {
  it("TLS has only node:net here", () => assert.match(loadPoller(), /needs Deno on Linux/));
}
