// What other clients notice when 10,000 connections to the TLS port do not finish their handshake
// and 1,000 clients send plain bytes to it. Needs an idle machine, because it compares times.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect } from "../../lib/wiring/connect.ts";
import { issue } from "../support/pki/certificates.ts";
import { freePorts } from "../support/servers/java.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const ROUND_MS = 4_000;
const ROUNDS = 5;
const flood = join(import.meta.dirname, "tls_flood.mjs");

/** The 99th percentile of the times of reads, one after another. */
async function slowRead(client) {
  const times = [];
  for (const end = performance.now() + ROUND_MS; performance.now() < end;) {
    const before = performance.now();
    await client.get("/read");
    times.push(performance.now() - before);
  }
  times.sort((a, b) => a - b);
  return times[Math.floor(times.length * 0.99)];
}

const median = (figures) => figures.toSorted((a, b) => a - b)[Math.floor(figures.length / 2)];

it("a flood of unfinished TLS handshakes at most doubles the p99 of other clients", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-flood-"));
  const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
  const own = issue({ name: "own", issuer: root, hosts: ["127.0.0.1"], keyType: "rsa" });
  const [port] = await freePorts(1);
  const tls = {
    keyStore: pemStore(join(dir, "own.pem"), own),
    trustStore: pemTrust(join(dir, "root.pem"), root),
  };
  const server = await standaloneZkpeer({
    dir,
    settings: {
      secureClientPort: String(port),
      maxClientCnxns: "0",
      "ssl.keyStore.location": tls.keyStore,
      "ssl.trustStore.location": tls.trustStore,
    },
  });
  try {
    await using client = connect(`127.0.0.1:${port}`, { tls });
    await client.create("/read", new Uint8Array(100));
    await slowRead(client); // warms up the compilers
    const measure = async () => {
      const figures = [];
      for (let i = 0; i < ROUNDS; i++) figures.push(await slowRead(client));
      return median(figures);
    };
    const before = await measure();
    const seconds = String(2 + ROUNDS * ROUND_MS / 1000);
    // Other machines would send this, so it must not take the processor from the server.
    const command = ["-n", "19", "node", flood, String(port), "10000", "1000", seconds];
    const child = spawn("nice", command);
    let output = "";
    child.stdout.on("data", (data) => output += data);
    await once(child.stdout, "data");
    const during = await measure();
    await once(child, "close");
    assert.match(output, /^ready\nopened \d{5,}\n$/);
    t.diagnostic(`p99 ${before.toFixed(2)} ms before, ${during.toFixed(2)} ms during the flood`);
    assert.ok(during <= 2 * before, `${during} ms, and ${before} ms before`);
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true, force: true });
  }
});
