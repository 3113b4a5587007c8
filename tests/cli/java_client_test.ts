// `restore` and `diff` read the flags of a Java client.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";

const DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const KERBEROS = "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true";

describe("CLIENT_JVMFLAGS", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-flags-"));
  const root = issue({ name: "Root", isCa: true });
  const own = issue({ name: "m", issuer: root, hosts: ["127.0.0.1"] });
  const stores = [
    `ssl.keyStore.location=${pemStore(join(dir, "own.pem"), own)}`,
    `ssl.trustStore.location=${pemTrust(join(dir, "ca.pem"), root)}`,
  ];
  let server, zk;
  function jaas(name, text) {
    writeFileSync(join(dir, name), text);
    return `java.security.auth.login.config=${join(dir, name)}`;
  }
  const run = (flags, ...args) =>
    runHere(
      args,
      fakeIo({ HOME: dir, CLIENT_JVMFLAGS: flags.map((flag) => `-D${flag}`).join(" ") }, dir),
    );
  const restore = (flags, parent) =>
    run(
      flags,
      "restore",
      "saved",
      "--to",
      "latest",
      "--confirm", // these files cannot show that nobody has consumed /a
      "--path",
      "/a",
      "--into",
      `${server.connectString},${parent}`,
    );

  before(async () => {
    const saved = await startServer({ dataDir: join(dir, "saved") });
    const writer = connect(saved.connectString);
    await writer.create("/a", "saved");
    await writer.close();
    await saved.stop();
    server = await startServer({
      settings: [
        ...stores,
        jaas("server", `Server { ${DIGEST} user_u="p"; };`),
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        "client.portUnification=true",
      ],
    });
    zk = connect(server.connectString);
  });
  after(async () => {
    await zk.close();
    await server.stop();
    rmSync(dir, { recursive: true });
  });

  for (
    const [scheme, id, flags] of [
      ["sasl", "u", [jaas("client", `Client { ${DIGEST} username="u" password="p"; };`)]],
      ["x509", "CN=m", ["client.secure=true", ...stores].map((flag) => `zookeeper.${flag}`)],
    ]
  ) {
    it(`gives restore a login of the scheme ${scheme}`, async () => {
      await zk.create(`/${scheme}`, "", { acl: [{ perms: 31, id: { scheme, id } }] });
      assert.notEqual((await restore([], `/${scheme}`)).code, 0);
      const { code, out, err } = await restore(flags, `/${scheme}`);
      assert.equal(code, 0, out + err);
      assert.equal(await zk.getText(`/${scheme}/a`), "saved");
    });
  }

  it("does not stop restore with a login that this client cannot use", async () => {
    const { code, out, err } = await restore([jaas("kerberos", `Client { ${KERBEROS}; };`)], "");
    assert.equal(code, 0, out + err);
    assert.match(err, /^warning: a Java client's flags are ignored: /m);
  });

  const [keys, trust] = stores;
  const UNUSABLE_TLS = {
    "revocation lists": [keys, trust, "ssl.crl=true"],
    "OCSP": [keys, trust, "ssl.ocsp=true"],
    "no trust store": [keys],
    "a trust store that is gone": [keys, "ssl.trustStore.location=gone.pem"],
    "a key store that is gone": [trust, "ssl.keyStore.location=gone.pem"],
    "a password file that is gone": [keys, trust, "ssl.keyStore.passwordPath=gone"],
    "a store of another type": [keys, trust, "ssl.keyStore.type=JKS"],
    "an unknown type of store": [keys, trust, "ssl.keyStore.type=BCFKS"],
  };
  it("refuses a switch that is neither true nor false, and sends nothing", async () => {
    const secure = ["client.secure=TRUE", keys, trust];
    for (const name of ["client.secure", "ssl.crl", "ssl.ocsp", "ssl.hostnameVerification"]) {
      const flags = [...secure, `${name}=yes`].map((flag) => `zookeeper.${flag}`);
      const { code, err } = await run(flags, "diff", "saved", server.connectString);
      assert.equal(code, 2, err);
      assert.ok(err.includes(`zookeeper.${name} must be true or false, not yes`), err);
    }
  });

  for (const [what, settings] of Object.entries(UNUSABLE_TLS)) {
    const flags = ["client.secure=true", ...settings].map((flag) => `zookeeper.${flag}`);
    const parent = `/${what.replaceAll(" ", "-")}`;
    const diff = (flags, ...more) =>
      run(flags, "diff", "saved", server.connectString + parent, "--path", "/a", ...more);

    it(`never falls back to plain text when it asks for TLS with ${what}`, async () => {
      await zk.create(parent, "");
      for (const { code, out, err } of [await restore(flags, parent), await diff(flags)]) {
        assert.equal(code, 2, out + err);
        assert.doesNotMatch(err, /are ignored/);
      }
      assert.equal(await zk.exists(`${parent}/a`), null);
    });

    it(`lets the user choose plain text or other stores in spite of ${what}`, async () => {
      const options = ["--trust-store", "ca.pem", "--key-store", "own.pem"];
      const results = [
        await restore([...flags, "zookeeper.client.secure=false"], parent),
        await diff(flags, ...options),
        await run(flags, "diff", "saved", "saved"),
      ];
      for (const { code, out, err } of results) assert.equal(code, 0, out + err);
    });
  }
});
