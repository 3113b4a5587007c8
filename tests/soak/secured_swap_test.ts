// A Java ensemble with TLS, and with its SASL flags in KAFKA_OPTS, becomes ours member by member
// and then Java's again. Its users write all the time. After each step, every member lets a user in
// and refuses strangers.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../lib/host/wiring/connect.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { doneOnce, unbroken, until } from "../support/until.ts";

const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const JAAS = `Server { ${MODULE} user_ann="one"; };
QuorumServer { ${MODULE} user_member="two"; };
QuorumLearner { ${MODULE} username="member" password="two"; };`;
const ANN = { user: "ann", password: "one" };
const ONLY_ANN = [{ perms: 31, id: { scheme: "sasl", id: "ann" } }];
const WRITERS = 3;
const THINK_MS = 50;

/** The files and settings of a secured ensemble. No member runs yet. */
async function laySite(release: string) {
  const [jvmArgs, env] = [[], {}];
  const host = await loopback();
  const ports = await freePorts(3, host);
  const members = ports.map((port) => ({
    version: release,
    settings: { secureClientPort: `${port}` },
  }));
  const made = await MixedEnsemble.lay(members, { host, jvmArgs, env });
  const root = issue({ name: "Root", isCa: true });
  const trustStore = pemTrust(join(made.dir, "ca.pem"), root);
  const storesOf = (name: string, issuer = root) => {
    const own = issue({ name, issuer, hosts: [host, "127.0.0.1"] });
    return { trustStore, keyStore: pemStore(join(made.dir, `${name}.pem`), own) };
  };
  const { keyStore } = storesOf("member");
  writeFileSync(join(made.dir, "jaas.conf"), JAAS);
  env.KAFKA_OPTS = [
    `-Djava.security.auth.login.config=${join(made.dir, "jaas.conf")}`,
    "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "-Dzookeeper.sessionRequireClientSASLAuth=true",
    "-Dzookeeper.fips-mode=false",
  ].join(" ");
  jvmArgs.push(...env.KAFKA_OPTS.split(" ")); // as Kafka's launcher does
  made.configure({
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    secureClientPortAddress: host,
    sslQuorum: "true",
    "ssl.keyStore.location": keyStore,
    "ssl.keyStore.type": "",
    "ssl.trustStore.location": trustStore,
    "ssl.quorum.keyStore.location": keyStore,
    "ssl.quorum.trustStore.location": trustStore,
    "quorum.auth.enableSasl": "true",
    "quorum.auth.learnerRequireSasl": "true",
    "quorum.auth.serverRequireSasl": "true",
  });
  return {
    made,
    tls: storesOf("ann"),
    foreignTls: storesOf("eve", issue({ name: "Root", isCa: true })),
    secure: (sid: number) => `${host}:${ports[sid - 1]}`,
    plain: (sid: number) => `${host}:${made.seat(sid).clientPort}`,
  };
}

/** The user gets in at this member and finds the `written` znodes. Four strangers do not. */
async function checkMember(site, sid: number, written: readonly string[]): Promise<void> {
  const { made, tls, foreignTls, secure, plain } = site;
  await using ann = connect(secure(sid), { tls, sasl: ANN });
  await unbroken(() => ann.sync());
  const names = new Set(await unbroken(() => ann.children("/")));
  assert.deepEqual(written.filter((name) => !names.has(name)), []);
  const strangers = [
    [plain(sid), {}, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH],
    [secure(sid), { tls }, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH],
    [secure(sid), { tls, sasl: { ...ANN, password: "wrong" } }, ErrorCode.AUTHFAILED],
  ];
  for (const [address, options, code] of strangers) {
    const stranger = made.adopt(connect(address, options));
    await assert.rejects(unbroken(() => stranger.create("/stranger", null)), { code });
    stranger.abandon();
  }
  let isRefused = false;
  const onLost = () => void (isRefused = true);
  const eve = made.adopt(connect(secure(sid), { tls: foreignTls, sasl: ANN, onLost }));
  await until(() => isRefused || eve.sessionId !== 0n, "the answer to a foreign certificate");
  assert.equal(eve.sessionId, 0n);
  eve.abandon();
}

for (const release of ["3.9.6", "3.10.0"]) {
  describe(`a secured ensemble of ${release}`, { skip: javaUnavailable(release) ?? false }, () => {
    it("is swapped under load and back; users get in, strangers never", async (t) => {
      const site = await laySite(release);
      const { made, tls } = site;
      const written: string[] = [];
      const failures: unknown[] = [];
      let isLoaded = true;
      const write = async (writer: number) => {
        const servers = made.sids.map(site.secure).join();
        const zk = made.adopt(connect(servers, { tls, sasl: ANN, timeoutMs: 60_000 }));
        for (let n = 0; isLoaded; n++) {
          await doneOnce(
            () => zk.create(`/${writer}-${n}`, null, 0, ONLY_ANN),
            ErrorCode.NODEEXISTS,
          );
          written.push(`${writer}-${n}`);
          await wait(THINK_MS);
        }
      };
      const checkAll = async () => {
        await made.serving();
        const goal = written.length + 20;
        await until(() => written.length >= goal || failures.length > 0, "more writes");
        assert.deepEqual(failures, []);
        for (const sid of made.sids) await checkMember(site, sid, [...written]);
      };
      try {
        for (const sid of made.sids) await made.become(sid, release);
        await made.serving();
        const writers = Array.from(
          { length: WRITERS },
          (_, n) => write(n).catch((e) => failures.push(e)),
        );
        await checkAll();
        for (const kind of [OURS, release]) {
          const leader = await made.leader();
          for (const sid of [...made.sids.filter((one) => one !== leader), leader]) {
            await made.become(sid, kind);
            await checkAll();
          }
        }
        isLoaded = false;
        await Promise.all(writers);
        assert.deepEqual(failures, []);
        t.diagnostic(`${written.length} writes`);
      } catch (error) {
        t.diagnostic(`logs: ${made.dir}`);
        throw error;
      } finally {
        isLoaded = false;
        await made.close();
      }
      rmSync(made.dir, { recursive: true });
    });
  });
}
