// Clients are served while others flood the TLS port. bench/tls_flood.ts measures the delay.

import assert from "node:assert/strict";
import { it } from "node:test";
import { floodableServer } from "../support/servers/flooded.ts";

const FLOOD_SECONDS = 40;
/** Longer than a handshake may take, so the server closes the flood's connections meanwhile. */
const WORK_MS = 15_000;

it("a flood of unfinished TLS handshakes costs no client its connection, and lets new ones in", async () => {
  await using server = await floodableServer();
  await using old = server.client();
  await old.create("/count", "0");
  const states = [];
  old.onStateChange((state) => states.push(state));
  await server.duringFlood(FLOOD_SECONDS, async () => {
    for (let version = 1, end = performance.now() + WORK_MS; performance.now() < end; version++) {
      await using fresh = server.client();
      await fresh.set("/count", `${version}`);
      assert.equal((await old.get("/count")).stat.version, version);
    }
  });
  assert.deepEqual(states, []);
});
