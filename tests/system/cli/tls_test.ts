// TLS of a whole server: the limit on handshakes, handshakes that fail, the metrics over HTTPS, and
// `tap` in front of it.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect as connectTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "../../../lib/host/wiring/connect.ts";
import { Seeded } from "../../support/generate.ts";
import { issue } from "../../support/pki/certificates.ts";
import { withEachDamage } from "../../support/pki/damaged_link.ts";
import { startChild } from "../../support/servers/child.ts";
import { fourLetter, freePorts } from "../../support/servers/java.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { lacking } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { standaloneZkpeer, zkpeerCommand } from "../../support/servers/zkpeer.ts";

const HOST = "127.0.0.1";
const dir = mkdtempSync(join(tmpdir(), "zkpeer-cli-tls-"));
const root = issue({ name: "Root", isCa: true });
const own = issue({ name: "own", issuer: root, hosts: ["localhost", HOST] });
const stores = { own: join(dir, "own.pem"), ca: join(dir, "ca.pem") };
pemStore(stores.own, own);
pemTrust(stores.ca, root);
let server: Awaited<ReturnType<typeof standaloneZkpeer>>;
let ports: number[] = [];
before(async () => {
  ports = await freePorts(4);
  const settings = {
    "secureClientPort": String(ports[0]),
    "netty.server.outstandingHandshake.limit": "10",
    "ssl.keyStore.location": stores.own,
    "ssl.trustStore.location": stores.ca,
    "admin.enableServer": "true",
    "admin.serverAddress": HOST,
    "admin.serverPort": String(ports[3]),
    "admin.portUnification": "true",
    "admin.needClientAuth": "true",
    "ssl.quorum.keyStore.location": stores.own,
    "ssl.quorum.trustStore.location": stores.ca,
    "metricsProvider.className":
      "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    "metricsProvider.httpsPort": String(ports[1]),
    "metricsProvider.ssl.keyStore.location": stores.own,
    "metricsProvider.ssl.trustStore.location": stores.ca,
  };
  server = await standaloneZkpeer({ dir: join(dir, "server"), settings });
});
after(async () => {
  await server?.stop();
  rmSync(dir, { recursive: true, force: true });
});

it("a server closes connections above its limit on handshakes, and serves later ones", async () => {
  let closed = 0;
  const sockets = Array.from({ length: 30 }, () => {
    const socket = connectTcp(ports[0], HOST);
    socket.on("error", () => {}).on("close", () => closed += 1).resume();
    socket.write(Uint8Array.from([0x16, 3, 1, 2])); // the begin of a handshake
    return socket;
  });
  await until(() => closed === 20, "20 connections are closed");
  const gauges = await fourLetter(server.clientPort, "mntr");
  assert.match(gauges, /^zk_tls_handshake_exceeded\t20$/m);
  for (const socket of sockets) socket.destroy();
  const tls = { trustStore: stores.ca, keyStore: stores.own };
  await using zk = connect(`${HOST}:${ports[0]}`, { tls });
  await zk.get("/");
});

const page = (port: number, path: string, identity = {}): Promise<string> =>
  new Promise((done, failed) => {
    const options = { host: HOST, port, path, ca: root.pem, agent: false };
    get({ ...options, ...identity }, (answer) => {
      let text = "";
      answer.on("data", (part) => text += part);
      answer.on("end", () => done(text)).on("error", failed);
    }).on("error", failed);
  });
const identity = { cert: own.pem, key: own.keyPem };

it("metrics over HTTPS need a client certificate", async () => {
  assert.match(await page(ports[1], "/metrics", identity), /^znode_count /m);
  await assert.rejects(page(ports[1], "/metrics"));
});

it("the AdminServer speaks HTTP and HTTPS with client certificates on one port", async () => {
  assert.match(await page(ports[3], "/commands/ruok", identity), /"ruok"/);
  await assert.rejects(page(ports[3], "/commands/ruok"));
  assert.match(await (await fetch(`http://${HOST}:${ports[3]}/commands/ruok`)).text(), /"ruok"/);
});

const skip = lacking("openssl");

/** Offers an old version and weak suites, and then calls over links that damage the bytes. */
async function failHandshakes(port: number): Promise<void> {
  for (const [version, suites] of [["-tls1_1", "ALL"], ["-tls1_2", "kRSA:aNULL:eNULL"]]) {
    const words = ["-connect", `${HOST}:${port}`, version, "-cipher", `${suites}:@SECLEVEL=0`];
    const { stdout } = spawnSync("openssl", ["s_client", ...words], { encoding: "utf8" });
    assert.match(stdout, /CONNECTED[^]*Cipher is \(NONE\)/, server.log());
  }
  await withEachDamage(
    port,
    new Seeded(1),
    (via) => Promise.allSettled([page(via, "/", identity)]),
  );
}

it("a server goes on after handshakes that fail, on each of its TLS ports", { skip }, async () => {
  for (const port of [ports[0], ports[1], ports[3]]) await failHandshakes(port);
  assert.equal(server.exit(), null, server.log());
  assert.match(await page(ports[3], "/commands/ruok", identity), /"ruok"/);
});

describe("tap with TLS on both sides", () => {
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };

  it(
    "shows the messages of client and server, also after handshakes that fail",
    { skip },
    async () => {
      const [cert, key] = [file("cert.pem", own.pem), file("key.pem", own.keyPem)];
      const log = join(dir, "tap.log");
      const tap = startChild([
        ...zkpeerCommand(),
        "tap",
        ...["--listen", String(ports[2]), "--to", `tls://${HOST}:${ports[0]}`],
        ...["--tls-cert", cert, "--tls-key", key, "--tls-ca", stores.ca],
      ], { logFile: log });
      try {
        await until(() => tap.log().includes("tapping"), "the tap listens");
        await failHandshakes(ports[2]);
        await using zk = connect(`${HOST}:${ports[2]}`, { tls: { trustStore: stores.ca } });
        await zk.create("/tapped", null);
        await until(() => tap.log().includes("/tapped"), "the tap shows the request");
      } finally {
        await tap.stop();
      }
    },
  );

  it("needs both certificate and key", async () => {
    const log = join(dir, "refused.log");
    const args = ["tap", "--listen", "0", "--to", "a:1", "--tls-cert", stores.own];
    const tap = startChild([...zkpeerCommand(), ...args], { logFile: log });
    assert.notEqual((await tap.exited).code, 0);
    assert.match(tap.log(), /--tls-cert needs --tls-key/);
  });
});
