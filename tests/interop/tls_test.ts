// Secured ensembles of Java's servers and ours: links between members over TLS, with the stores that
// operators have, clients with certificates, and the switch from plain to TLS under load.
//
// Runs first: it is long.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { issue } from "../support/pki/certificates.ts";
import { rows } from "../support/rows.ts";
import { javaTools, javaUnavailable, prepare, runJava } from "../support/servers/java.ts";
import { ASCII_PASSWORD, opensslStore, pemStore, storesOf } from "../support/pki/key_stores.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { until } from "../support/until.ts";

const skip = javaUnavailable();
const root = issue({ name: "Root", isCa: true, keyType: "rsa" });

/** The settings of a member for one kind of store, in a folder that is filled later. */
function settingsFor(dir, type) {
  const suffix = { PEM: "pem", PKCS12: "p12", JKS: "jks" }[type];
  const password = type === "PEM" ? {} : { password: ASCII_PASSWORD };
  const store = (prefix, which, name) => ({
    [`${prefix}.${which}.location`]: join(dir, `${name}.${suffix}`),
    ...(password.password ? { [`${prefix}.${which}.password`]: password.password } : {}),
  });
  return {
    ...store("ssl.quorum", "keyStore", "own"),
    ...store("ssl.quorum", "trustStore", "ca"),
    ...store("ssl", "keyStore", "own"),
    ...store("ssl", "trustStore", "ca"),
  };
}

/** An ensemble with its own folder of stores, which is filled before the start. */
async function withEnsemble(kinds, type, settings, use) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-tls-"));
  const made = await MixedEnsemble.lay(kinds, {
    settings: { ...settingsFor(dir, type), ...settings },
  });
  try {
    // All releases but 3.9.0 to 3.9.5 check the address of a member in its certificate.
    const hosts = [made.seat(1).host, "127.0.0.1"];
    storesOf(dir, issue({ name: "member", issuer: root, hosts, keyType: "rsa" }), root);
    await use(made, dir);
  } finally {
    await made.close();
    rmSync(made.dir, { recursive: true, force: true });
    rmSync(dir, { recursive: true, force: true });
  }
}

describe("members over TLS", { skip }, () => {
  const stores = [["3.10.0", "PKCS12"], ["3.9.7", "PEM"], ["3.9.6", "JKS"], ["3.8.6", "PKCS12"], [
    "3.5.10",
    "PEM",
  ]];
  for (const [version, type] of rows(stores, ["3.9.7"], ([version]) => version)) {
    it(`we lead and follow servers of ${version} with ${type} stores`, async () => {
      const settings = { sslQuorum: "true" };
      await withEnsemble([version, version, OURS], type, settings, async (made) => {
        await made.startAll();
        await made.lead(3);
        await made.persist([1], "/we-lead");
        await made.stop(3);
        await made.leader();
        await made.persist([1], "/they-lead");
        await made.start(3);
        assert.deepEqual(await made.serving([3]), ["follower"]);
        const client = made.client([3]);
        await made.level(client, 3, "/");
        const children = await client.children("/");
        assert.ok(["we-lead", "they-lead"].every((name) => children.includes(name)));
      });
    });
  }
});

describe("clients with certificates", { skip }, () => {
  it("have the same rights on Java's members and on ours, whichever took the access list", async () => {
    const settings = {
      "client.portUnification": "true",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    };
    await withEnsemble(["3.9.6", "3.9.6", OURS], "JKS", settings, async (made, dir) => {
      await made.startAll();
      const name = [["C", "DE"], ["O", "Audit, Inc."], ["CN", "alice"]];
      const alice = issue({ name, issuer: root, keyType: "rsa" });
      const bob = issue({ name: "bob", issuer: root, keyType: "rsa" });
      const id = "CN=alice,O=Audit\\, Inc.,C=DE";
      const storeOf = { alice: pemStore(join(dir, "alice.pem"), alice) };
      storeOf.bob = pemStore(join(dir, "bob.pem"), bob);
      const open = (who, sid) => {
        const { host, clientPort } = made.seat(sid);
        const tls = { trustStore: join(dir, "ca.pem"), keyStore: storeOf[who] };
        return made.adopt(connect(`${host}:${clientPort}`, { tls, timeoutMs: 20_000 }));
      };
      const acl = [{ perms: 31, id: { scheme: "x509", id } }];
      for (const [setAt, readAt] of [[1, 3], [3, 1]]) {
        const path = `/set-at-${setAt}`;
        await open("alice", setAt).create(path, new Uint8Array([setAt]), 0, acl);
        const reader = open("alice", readAt);
        await made.level(reader, readAt, "/");
        assert.deepEqual((await reader.get(path)).data, new Uint8Array([setAt]));
        const isRefused = (error) => error.code === ErrorCode.NOAUTH;
        await assert.rejects(open("bob", readAt).get(path), isRefused);
        await assert.rejects(made.client([readAt]).get(path), isRefused);
      }
      // Java's own client, with its certificate in a PKCS12 store.
      const { host, clientPort } = made.seat(3);
      const p12 = opensslStore(join(dir, "alice.p12"), storeOf.alice, ASCII_PASSWORD);
      const { stdout, stderr } = await runJava(await prepare("3.9.6"), javaTools.cli, [
        "-server",
        `${host}:${clientPort}`,
        "getAcl",
        "/set-at-3",
      ], {
        jvmArgs: [
          "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
          "-Dzookeeper.client.secure=true",
          `-Dzookeeper.ssl.keyStore.location=${p12}`,
          `-Dzookeeper.ssl.keyStore.password=${ASCII_PASSWORD}`,
          `-Dzookeeper.ssl.trustStore.location=${join(dir, "ca.jks")}`,
          `-Dzookeeper.ssl.trustStore.password=${ASCII_PASSWORD}`,
        ],
      });
      const printed = id.replaceAll(",", "%2C"); // zkCli escapes commas
      assert.ok(stdout.includes(`'x509,'${printed}`), `${stdout}\n${stderr.slice(-2000)}`);
    });
  });
});

describe("an ensemble of Java's servers and ours", { skip }, () => {
  it("moves from plain links to TLS and back by rolling restarts and loses no write", async () => {
    await withEnsemble(["3.9.6", "3.9.6", OURS], "PEM", {}, async (made) => {
      await made.startAll();
      await made.persist(made.sids, "/load");
      const client = made.client(made.sids, { timeoutMs: 60_000 });
      const written = [];
      let isOver = false;
      const load = (async () => {
        for (let i = 0; !isOver; i++) {
          await made.makes(client, `/load/n${i}`);
          written.push(`n${i}`);
        }
      })();
      const steps = [
        { portUnification: "true" },
        { sslQuorum: "true" },
        { portUnification: "false" },
        { portUnification: "true" },
        { sslQuorum: "false" },
        { portUnification: "false" },
      ];
      try {
        for (const settings of steps) {
          made.configure(settings);
          const before = written.length;
          for (const sid of made.sids) {
            await made.stop(sid);
            await made.start(sid);
            await made.serving([sid]);
          }
          await until(() => written.length > before, "writes go on");
        }
      } finally {
        isOver = true;
        await load;
      }
      await made.level(client, 3, "/");
      const children = new Set(await client.children("/load"));
      assert.deepEqual(written.filter((name) => !children.has(name)), []);
    });
  });
});
