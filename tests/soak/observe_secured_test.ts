// `zkpeer observe` with Java ensembles whose members speak TLS with each other, or also ask for a
// login. It gets the settings from the zoo.cfg of a member.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect } from "../../mod.ts";
import { issue } from "../support/pki/certificates.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { ASCII_PASSWORD, storesOf } from "../support/pki/key_stores.ts";
import { loggedAfter, startObserver } from "../support/servers/observer.ts";
import { unbroken } from "../support/until.ts";

const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const JAAS = `QuorumServer { ${MODULE} user_member="secret"; };\n` +
  `QuorumLearner { ${MODULE} username="member" password="secret"; };\n`;

const tlsSettings = (dir) => ({
  sslQuorum: "true",
  "ssl.quorum.keyStore.location": join(dir, "own.p12"),
  "ssl.quorum.keyStore.password": ASCII_PASSWORD,
  "ssl.quorum.trustStore.location": join(dir, "ca.p12"),
  "ssl.quorum.trustStore.password": ASCII_PASSWORD,
});

const SASL = {
  "quorum.auth.enableSasl": "true",
  "quorum.auth.learnerRequireSasl": "true",
  "quorum.auth.serverRequireSasl": "true",
};

describe("zkpeer observe", () => {
  const rows = [["3.5.10", "TLS"], ["3.8.6", "TLS and SASL"]];
  for (const [version, means] of rows) {
    const skip = javaUnavailable(version) ?? false;
    it(
      `prints every change of Java ${version} members that require ${means}`,
      { skip },
      async () => {
        const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-secured-"));
        const anchor = issue({ name: "Root", isCa: true, keyType: "rsa" });
        const hosts = ["127.0.0.1"];
        storesOf(dir, issue({ name: "m", issuer: anchor, hosts, keyType: "rsa" }), anchor);
        const jaas = join(dir, "jaas.conf");
        writeFileSync(jaas, JAAS);
        const login = `java.security.auth.login.config=${jaas}`;
        const hasLogin = means.includes("SASL");
        const java = await ensemble([version, version, version], {
          dir,
          settings: { ...tlsSettings(dir), ...(hasLogin ? SASL : {}) },
          jvmArgs: hasLogin ? [`-D${login}`] : [],
        });
        try {
          const [member] = java.members;
          // Java gets the login from an argument, so the file does not name it.
          const args = hasLogin ? ["--set", login] : [];
          const cfg = join(member.dir, "zoo.cfg");
          const observer = await startObserver(dir, cfg, "--changes", "--data", ...args);
          const zk = connect(java.connectString, { timeoutMs: 60_000 });
          await zk.create("/a", null);
          for (let i = 0; i < 50; i++) {
            await unbroken(() => zk.set("/a", new TextEncoder().encode(`${i}`)));
          }
          const last = (await zk.get("/a")).stat.mzxid;
          await zk.close();
          await observer.reached(last + 1n); // the end of the session
          assert.equal((await observer.child.stop()).code, 0, observer.child.log());
          await java.stopAll();
          assert.deepEqual(observer.changes(), loggedAfter(observer.from, member.dataDir));
        } finally {
          await java.stopAll();
          rmSync(dir, { recursive: true, force: true });
        }
      },
    );
  }
});
