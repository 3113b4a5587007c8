// Gives the same stores, chains and revocation answers to a Java server and to zkpeer on Deno and on
// Node. zkpeer may accept nobody whom Java refuses. It may refuse more only by a row of the docs,
// and must refuse each case that names such a row.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Purpose } from "../../../lib/server/tls/certificate.ts";
import { Seeded } from "../generate.ts";
import { issue } from "../pki/certificates.ts";
import { ASCII_PASSWORD, pemTrust } from "../pki/key_stores.ts";
import type { TlsProbe } from "../pki/tls_probe.ts";
import { prepare, standalone } from "../servers/java.ts";
import { standaloneZkpeer } from "../servers/zkpeer.ts";
import { tlsCases } from "./tls_cases.ts";

export interface TlsTrial {
  readonly seed: number;
  readonly java: string;
  readonly check: "none" | "crl" | "ocsp";
  readonly trustStore: "jks" | "p12" | "pem";
  readonly mixtures: number;
  /** The trust store is `ssl.server.trustStore` of 3.10, and `ssl.trustStore` trusts a stranger. */
  readonly isSplit?: boolean;
}

const RUNTIMES = ["deno", "node"] as const;

/** Throws with every difference that no row explains. Returns the rows that a single trait has shown. */
export async function tlsTrial(probe: TlsProbe, trial: TlsTrial): Promise<string[]> {
  const random = new Seeded(trial.seed);
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-tls-trial-"));
  const web = createServer();
  const servers = [];
  try {
    await new Promise((done) => web.listen(0, "127.0.0.1", done));
    const cases = tlsCases(
      random,
      trial.check,
      trial.mixtures,
      `http://127.0.0.1:${web.address().port}`,
    );
    web.on("request", (request, response) => {
      const [, n, name] = request.resume().url.split("/");
      const file = cases[n].files[name];
      response.setHeader("connection", "close");
      if (file === undefined) response.writeHead(503).end();
      else if (typeof file === "string") response.writeHead(302, { location: file }).end();
      else response.end(file);
    });
    const settings = await settingsOf(probe, trial, cases, dir, random);
    if (trial.isSplit) {
      const authority = issue({ name: "public", isCa: true });
      settings["ssl.trustStore.location"] = pemTrust(join(dir, "public.pem"), authority);
      const signer = issue({ name: "stranger", issuer: authority });
      const shown = { protocol: "TLSv1.3", chain: [signer.der], signer };
      cases.push({ title: "only ssl.trustStore trusts it", shown, rows: [], inOrder: null });
    }
    mkdirSync(join(dir, "java"));
    servers.push(await standalone(await prepare(trial.java), { dir: join(dir, "java"), settings }));
    for (const runtime of RUNTIMES) {
      servers.push(await standaloneZkpeer({ dir: join(dir, runtime), settings, runtime }));
    }
    for (const { name, clientPort } of servers) {
      const { isAccepted, chain } = await probe.dial(clientPort, cases[0].shown);
      assert.deepEqual([isAccepted, chain], [true, "CN=server"], `a good client of ${name}`);
    }
    return await compare(probe, cases, servers);
  } finally {
    web.close();
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(dir, { recursive: true, force: true });
  }
}

async function compare(probe, cases, [java, ...ours]): Promise<string[]> {
  const differences = [];
  const seen = [];
  for (const { title, shown, rows, isMixed, inOrder } of cases) {
    const logged = java.log().length;
    const isAcceptedByJava = async () => (await probe.dial(java.clientPort, shown)).isAccepted;
    // The probe cannot tell a broken connection from a refusal, but only a refusal comes again.
    const expected = await isAcceptedByJava() || await isAcceptedByJava();
    for (const [at, runtime] of RUNTIMES.entries()) {
      const { isAccepted } = await probe.dial(ours[at].clientPort, shown);
      const reasons = rows.filter((row) =>
        !row.startsWith(runtime === "deno" ? "on Node" : "on Deno")
      );
      // In a mixture, a later trait may have undone the one that names the row.
      if (isAccepted && !isMixed && reasons.length > 0) {
        differences.push(`${runtime} accepts, the docs refuse: ${title}`);
      }
      if (isAccepted === expected) continue;
      // The one exception of security.md: Java must accept the same certificates in order.
      if (isAccepted && inOrder !== null) {
        if ((await probe.dial(java.clientPort, { ...shown, chain: inOrder })).isAccepted) continue;
      }
      if (isAccepted) {
        const why = java.log().slice(logged).split("\n").filter((line) => !/^\s/.test(line));
        differences.push(`${runtime} accepts, Java refuses: ${title}`, ...why);
      } else if (reasons.length === 0) {
        differences.push(`${runtime} refuses, Java accepts: ${title}`);
      } else if (!isMixed) seen.push(...reasons);
    }
  }
  assert.equal(differences.length, 0, differences.join("\n"));
  return seen;
}

/** The key store has one fit key among others, in an order of the seed. */
async function settingsOf(probe, { check, trustStore, isSplit }, cases, dir, random) {
  const issuer = issue({ name: "servers", isCa: true });
  const own = issue({ name: "server", issuer });
  const keys = [
    issue({ name: "expired", issuer, days: [-9, -2] }),
    issue({ name: "client", issuer, purposes: [Purpose.client] }),
  ].toSpliced(random.below(3), 0, own);
  const earlier = issue({ name: "earlier", issuer, keyOf: own, days: [-9, -2] });
  const keyPath = join(dir, `own.${random.pick(["jks", "p12"])}`);
  const trustPath = join(dir, `trust.${trustStore}`);
  const trusted = cases.flatMap((one) => one.trusted);
  if (trustStore === "pem") pemTrust(trustPath, ...trusted);
  else await probe.store(trustPath, cases.flatMap((one) => one.keyEntries), trusted);
  const trust = isSplit ? "ssl.server.trustStore" : "ssl.trustStore";
  return {
    "client.portUnification": "true",
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    "ssl.enabledProtocols": "TLSv1.2,TLSv1.3",
    "ssl.keyStore.location": await probe.store(keyPath, keys, [earlier]),
    "ssl.keyStore.password": ASCII_PASSWORD,
    [`${trust}.location`]: trustPath,
    [`${trust}.password`]: ASCII_PASSWORD,
    ...(check === "none" ? {} : { [`ssl.${check}`]: "true" }),
  };
}
