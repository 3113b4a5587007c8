// The client port of `zkpeer observe`: it checks logins as the members do, and a session outlives a
// restart of the observer.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { configText } from "../../../lib/server/config/config.ts";
import { connect, startEnsemble } from "../../../mod.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { startObserver } from "../../support/servers/observer.ts";
import { until } from "../../support/until.ts";

const AUTH = "org.apache.zookeeper.server.auth";
const allFor = (scheme, id) => [{ perms: 31, id: { scheme, id } }];

/** Members and observer get the same settings: `keys` in zoo.cfg, and `flags` in java.env. */
async function withObserver(settingsIn, story) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-clients-"));
  const { keys = [], flags = [] } = settingsIn(dir);
  const ensemble = await startEnsemble({ settings: [...keys, ...flags] });
  const lines = configText(ensemble.members[0].peer.config.membership).replace(/;.*/g, "");
  writeFileSync(join(dir, "zoo.cfg"), [lines, ...keys].join("\n"));
  const text = flags.map((flag) => `-D${flag}`).join(" ");
  writeFileSync(join(dir, "java.env"), `export SERVER_JVMFLAGS="${text}"\n`);
  const address = `127.0.0.1:${await freePorts(1)}`;
  let observer;
  const restart = async () => {
    await observer?.child.stop();
    const own = mkdtempSync(join(dir, "run-"));
    observer = await startObserver(own, join(dir, "zoo.cfg"), "--client-port", address);
  };
  try {
    await restart();
    await story({ address, member: ensemble.members[0].connectString, restart });
  } finally {
    await observer?.child.stop();
    await ensemble.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Whether a client with these options may read the znode, and write it. */
async function may(server, { digest, ...options }, path) {
  const zk = connect(server, { ...options, onError() {} });
  const isAllowed = (request) => request.then(() => true, () => false);
  try {
    if (digest !== undefined) await zk.auth("digest", digest);
    return [await isAllowed(zk.get(path)), await isAllowed(zk.set(path, "new"))];
  } finally {
    zk.abandon();
  }
}

it("an observer admits whom the members admit: SASL, digests and super users", () =>
  withObserver((dir) => {
    const jaas = join(dir, "jaas.conf");
    const users = 'user_ann="a" user_bob="b" user_root="r"';
    writeFileSync(jaas, `Server { ${AUTH}.DigestLoginModule required ${users}; };`);
    const digest = createHash("sha1").update("super:s").digest("base64");
    return {
      keys: [
        `authProvider.1=${AUTH}.SASLAuthenticationProvider`,
        "enforce.auth.enabled=true",
        "enforce.auth.schemes=sasl,digest",
      ],
      flags: [
        `java.security.auth.login.config=${jaas}`,
        `zookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`,
        "zookeeper.superUser=root",
      ],
    };
  }, async ({ address, member }) => {
    const sasl = (user, password) => ({ sasl: { user, password } });
    const digest = (data) => ({ digest: data });
    await using owner = connect(address, sasl("ann", "a"));
    await owner.create("/open");
    await owner.create("/ann", null, 0, allFor("sasl", "ann"));
    const ROWS = [
      [{}, "/open", false],
      [sasl("ann", "wrong"), "/open", false],
      [sasl("bob", "b"), "/open", true],
      [sasl("bob", "b"), "/ann", false],
      [sasl("ann", "a"), "/ann", true],
      [sasl("root", "r"), "/ann", true],
      [digest("super:s"), "/ann", true],
      [digest("super:wrong"), "/ann", false],
      [digest("super:wrong"), "/open", true],
    ];
    for (const [options, path, isAllowed] of ROWS) {
      for (const server of [address, member]) {
        const what = `${JSON.stringify(options)} ${path} at ${server}`;
        assert.deepEqual(await may(server, options, path), [isAllowed, isAllowed], what);
      }
    }
  }));

it("an observer of members with only TLS demands a certificate, and knows its client by it", () => {
  const tlsOf = {};
  return withObserver((dir) => {
    const [root, foreign] = ["Root", "Foreign"].map((name) => issue({ name, isCa: true }));
    const trustStore = pemTrust(join(dir, "ca.pem"), root);
    for (const [name, issuer] of Object.entries({ m: root, ann: root, bob: root, eve: foreign })) {
      const leaf = issue({ name, issuer, hosts: ["127.0.0.1"] });
      tlsOf[name] = { trustStore, keyStore: pemStore(join(dir, `${name}.pem`), leaf) };
    }
    tlsOf.nobody = { trustStore };
    return {
      keys: [
        `authProvider.1=${AUTH}.X509AuthenticationProvider`,
        `ssl.keyStore.location=${tlsOf.m.keyStore}`,
        `ssl.trustStore.location=${trustStore}`,
      ],
    };
  }, async ({ address }) => {
    await using ann = connect(address, { tls: tlsOf.ann });
    await ann.create("/ann", null, 0, allFor("x509", "CN=ann"));
    assert.deepEqual(await may(address, { tls: tlsOf.ann }, "/ann"), [true, true]);
    assert.deepEqual(await may(address, { tls: tlsOf.bob }, "/ann"), [false, false]);
    for (const tls of [tlsOf.eve, tlsOf.nobody, undefined]) {
      let isLost = false;
      const zk = connect(address, { tls, onLost: () => isLost = true, onError() {} });
      await until(() => isLost, "the connection ends");
      assert.equal(zk.sessionId, 0n);
      zk.abandon();
    }
  });
});

it("a session and its ephemeral znode outlive a restart of the observer", () =>
  withObserver(() => ({ keys: ["maxSessionTimeout=120000"] }), async ({ address, restart }) => {
    await using zk = connect(address, { timeoutMs: 120_000 });
    await zk.create("/mine", null, { ephemeral: true });
    const [states, { sessionId }] = [[], zk];
    zk.onStateChange((state) => states.push(state));
    await restart();
    await until(() => states.includes("connected"), "the client is back");
    assert.deepEqual(states, ["suspended", "connected"]);
    assert.equal((await zk.exists("/mine")).ephemeralOwner, sessionId);
  }));
