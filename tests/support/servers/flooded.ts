// A server whose TLS port can be flooded: 10,000 connections do not finish their handshake, and
// 1,000 send plain bytes.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { ZkClient } from "../../../lib/client/client.ts";
import { connect } from "../../../lib/host/wiring/connect.ts";
import { issue } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import { within } from "../until.ts";
import { freePorts } from "./java.ts";
import { standaloneZkpeer } from "./zkpeer.ts";

const FLOOD = fileURLToPath(new URL("../clients/tls_flood.mjs", import.meta.url));

export async function floodableServer() {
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
  const clients: ZkClient[] = [];
  return {
    client() {
      const client = connect(`127.0.0.1:${port}`, { tls });
      clients.push(client);
      return client;
    },

    /** Starts `work` when the flood has begun. The flood then lasts for `seconds`. */
    async duringFlood<T>(seconds: number, work: () => Promise<T>): Promise<T> {
      // Other machines would send this, so it must not take the processor from the server.
      const command = ["-n", "19", "node", FLOOD, `${port}`, "10000", "1000", `${seconds}`];
      const child = spawn("nice", command);
      const closed = once(child, "close");
      try {
        let output = "";
        child.stdout.on("data", (data) => output += data);
        // If the server closes its connections at once, the flood is busy opening them again.
        const ready = Promise.race([once(child.stdout, "data"), closed]);
        await within(ready, 120_000, () => "the flood has not opened its connections");
        const result = work();
        await Promise.race([result, closed]);
        assert.equal(output, "ready\n", "the work was not done when the flood ended");
        await closed;
        assert.match(output, /^ready\nopened \d{5,}\n$/);
        return result;
      } finally {
        child.kill();
      }
    },

    async [Symbol.asyncDispose]() {
      // A client that was never let in would keep the process alive.
      await Promise.all(clients.map((client) => client.close()));
      await server.stop();
      rmSync(dir, { recursive: true, force: true });
    },
  };
}
