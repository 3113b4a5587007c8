// Measures how much a flood of unfinished TLS handshakes delays the reads of another client.

import process from "node:process";
import type { ZkClient } from "../mod.ts";
import { floodableServer } from "../tests/support/servers/flooded.ts";
import { median, percentile } from "./support/table.ts";

const ROUND_MS = 4_000;
const ROUNDS = 5;

/** The 99th percentile of the times of reads, one after another. */
async function slowRead(client: ZkClient): Promise<number> {
  const times: number[] = [];
  for (const end = performance.now() + ROUND_MS; performance.now() < end;) {
    const before = performance.now();
    await client.get("/read");
    times.push(performance.now() - before);
  }
  return percentile(Float64Array.from(times).sort(), 99);
}

async function medianSlowRead(client: ZkClient): Promise<number> {
  const figures: number[] = [];
  for (let i = 0; i < ROUNDS; i++) figures.push(await slowRead(client));
  return median(figures);
}

async function main(): Promise<void> {
  await using server = await floodableServer();
  await using client = server.client();
  await client.create("/read", new Uint8Array(100));
  await slowRead(client); // warms up the compilers
  const before = await medianSlowRead(client);
  const seconds = 2 + ROUNDS * ROUND_MS / 1000;
  const during = await server.duringFlood(seconds, () => medianSlowRead(client));
  console.log(
    `p99 of reads: ${before.toFixed(2)} ms before the flood, ${during.toFixed(2)} ms during it, ` +
      `ratio ${(during / before).toFixed(1)}`,
  );
}

if (process.argv.length === 2) await main();
else console.log("compares reads before and during a flood of the TLS port; no options");
