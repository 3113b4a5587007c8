// Two members that have every port open, with TLS, and tell how much of their memory is alive.

import { Buffer } from "node:buffer";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { ownPath } from "../../../lib/host/paths.ts";
import type { Port } from "../clients/endings.ts";
import type { Weight } from "../live_heap.ts";
import { issue, type Issued } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import { eventually } from "../until.ts";
import { freePorts, type TestServer } from "./java.ts";
import { loopback, MixedEnsemble, OURS } from "./mixed_ensemble.ts";
import type { Launch } from "./zkpeer.ts";

export const WEIGHED = ownPath("tests/support/servers/weighed.ts");

const hex = (...parts: string[]): Uint8Array => Buffer.from(parts.join(""), "hex");
const SID = "0000000000000063";
const CONNECT = hex("0000002d", "00".repeat(24), "00000010", "00".repeat(17));
const OBSERVER_INFO = hex("00000010", "00".repeat(8), "0000000c", SID, "00010000", "ffffffff");
const GREETING = hex(
  "ffffffffffff0000",
  SID,
  "0000000b",
  Buffer.from("127.0.0.1:1").toString("hex"),
);
const get = (path: string): Uint8Array =>
  Buffer.from(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);

/** Member 2 leads. Member 1 follows, and so is an observer master. */
export async function withAllPorts(launch: Launch, settings: Record<string, string> = {}) {
  const host = await loopback();
  const [secure, admin, metrics, master] = await freePorts(4, host);
  const ofFollower = {
    secureClientPortAddress: host,
    secureClientPort: `${secure}`,
    observerMasterPort: `${master}`,
    "admin.enableServer": "true",
    "admin.serverAddress": host,
    "admin.serverPort": `${admin}`,
    "admin.portUnification": "true",
    "admin.idleTimeout": "5000",
    "metricsProvider.className":
      "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    "metricsProvider.httpHost": host,
    "metricsProvider.httpsPort": `${metrics}`,
  };
  const members = [{ version: OURS, settings: ofFollower }, OURS];
  const mixed = await MixedEnsemble.lay(members, { host, launch });
  const root = issue({ name: "Root", isCa: true });
  const own = issue({ name: "member", issuer: root, hosts: [host, "127.0.0.1"] });
  const keyStore = pemStore(join(mixed.dir, "own.pem"), own);
  const trustStore = pemTrust(join(mixed.dir, "root.pem"), root);
  for (const prefix of ["ssl", "ssl.quorum", "metricsProvider.ssl"]) {
    mixed.configure({
      [`${prefix}.keyStore.location`]: keyStore,
      [`${prefix}.trustStore.location`]: trustStore,
    });
  }
  mixed.configure({
    sslQuorum: "true",
    "client.portUnification": "true",
    maxClientCnxns: "0",
    ...settings,
  });
  const known = contextOf(own);
  const stranger = contextOf(issue({ name: "stranger", issuer: root, days: [-9, -2] }));
  const at = (port: number, request: Uint8Array): Port => ({
    host,
    port,
    request,
    known,
    stranger,
  });
  const ports = {
    "client port": at(mixed.seat(1).clientPort, CONNECT),
    "secure client port": at(secure, CONNECT),
    "election port": at(mixed.seat(1).electionPort, GREETING),
    "quorum port": at(mixed.seat(2).quorumPort, OBSERVER_INFO),
    "observer master's port": at(master, OBSERVER_INFO),
    "AdminServer": at(admin, get("/commands/ruok")),
    "metrics port": at(metrics, get("/metrics")),
  };
  return { mixed, ports, contextFor: (name: string) => contextOf(issue({ name, issuer: root })) };
}

const contextOf = ({ pem, keyPem }: Issued) => createSecureContext({ cert: pem, key: keyPem });

/** Of a server that runs {@link WEIGHED}. */
export async function weigh(server: TestServer): Promise<Weight> {
  const before = server.log().length;
  server.kill("SIGWINCH");
  const answer = () => /^alive: (.*})$/m.exec(server.log().slice(before));
  return JSON.parse((await eventually(answer, "the size of the live heap"))[1]);
}
