// One secured member, of Java 3.9.6 and of ours: who gets into its election port and its AdminServer.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { TlsProbe } from "../support/pki/tls_probe.ts";
import { freePorts, javaUnavailable, prepare, standalone } from "../support/servers/java.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const HOST = "127.0.0.1";
const members = issue({ name: "members", isCa: true });
const clients = issue({ name: "clients", isCa: true });
/** The old hello of server 2, and a notification that it is looking. */
const LOOKING = Buffer.from(`${"2".padStart(16, "0")}0000001c${"00".repeat(28)}`, "hex");

const STARTS = {
  "Java 3.9.6": async (dir, settings) => standalone(await prepare("3.9.6"), { dir, settings }),
  zkpeer: (dir, settings) => standaloneZkpeer({ dir, settings }),
};

for (const [kind, start] of Object.entries(STARTS)) {
  describe(`a secured member of ${kind}`, { skip: javaUnavailable() ?? false }, () => {
    let dir, server, probe, election, admin;
    before(async () => {
      dir = mkdtempSync(join(tmpdir(), "zkpeer-tls-member-"));
      probe = new TlsProbe();
      const ports = await freePorts(5);
      [election, admin] = ports;
      mkdirSync(join(dir, "data"));
      writeFileSync(join(dir, "data", "myid"), "1");
      server = await start(dir, {
        standaloneEnabled: "false",
        initLimit: "10",
        syncLimit: "10",
        "server.1": `${HOST}:${ports[2]}:${election}`,
        "server.2": `${HOST}:${ports[3]}:${ports[4]}:observer`,
        sslQuorum: "true",
        // Without the key, zkpeer admits any trusted certificate from a listed address.
        ...kind === "zkpeer" && { "ssl.quorum.hostnameVerification": "true" },
        "ssl.quorum.keyStore.location": pemStore(
          join(dir, "own.pem"),
          issue({ issuer: members, hosts: [HOST] }),
        ),
        "ssl.quorum.trustStore.location": pemTrust(join(dir, "all.pem"), members, clients),
        "ssl.trustStore.location": pemTrust(join(dir, "clients.pem"), clients),
        "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
        "X509AuthenticationProvider.superUser": "CN=super",
        "admin.enableServer": "true",
        "admin.serverAddress": HOST,
        "admin.serverPort": String(admin),
        "admin.forceHttps": "true",
        "admin.needClientAuth": "true",
        "admin.snapshot.enabled": "true",
        "admin.rateLimiterIntervalInMS": "0",
      });
    });
    after(async () => {
      await Promise.all([server?.stop(), probe.close()]);
      rmSync(dir, { recursive: true, force: true });
    });

    it("checks the names of members in FIPS mode", async () => {
      for (const host of [HOST, "zk9.test"]) {
        const signer = issue({ issuer: members, hosts: [host] });
        const shown = { protocol: "TLSv1.2", chain: [signer.der], signer };
        assert.equal((await probe.dial(election, shown, LOOKING)).isAccepted, host === HOST, host);
      }
    });

    it("takes Authorization: x509 from owners that the clients' trust store accepts", async () => {
      await using zk = connect(`${HOST}:${server.clientPort}`);
      await zk.setAcl("/", [{ perms: 31, id: { scheme: "x509", id: "CN=ann" } }]);
      const status = (name, issuer, authorization = "x509") =>
        new Promise((done, failed) => {
          const { pem: cert, keyPem: key } = issue({ name, issuer });
          const options = { cert, key, ca: members.pem, headers: { authorization }, agent: false };
          get(`https://${HOST}:${admin}/commands/snapshot?streaming=false`, options, (answer) =>
            done(answer.resume().statusCode)).on("error", failed);
        });
      assert.equal(await status("ann", clients), kind === "zkpeer" ? 403 : 200, "the owner of /");
      assert.equal(await status("super", clients), 200);
      assert.equal(await status("bob", clients), 403);
      assert.equal(await status("ann", clients, "ip"), 403);
      assert.equal(await status("super", members), 401);
    });
  });
}
