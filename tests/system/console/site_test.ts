// The console over HTTP: who gets an answer, and with whose rights the tree is read.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect, CREATOR_ACL, digestAcl, Perm, startServer } from "../../../mod.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { Peer } from "../../../lib/server/peer/peer.ts";
import { hostPorts } from "../../../lib/host/wiring/host_ports.ts";
import { exchange } from "../../../lib/tools/remote/words.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { findableEnsemble, startConsole } from "../../support/status.ts";
import { eventually } from "../../support/until.ts";

const ADMIN = [
  "admin.enableServer=true",
  "admin.serverPort=0",
  "admin.serverAddress=127.0.0.1",
  "4lw.commands.whitelist=srvr",
];
const ANN = { scheme: "digest", user: "ann", password: "pw" };

/** The answer, or the status of a refusal. */
async function ask(port: number, question: unknown, headers = "Host: localhost") {
  const body = JSON.stringify(question);
  const request = `POST / HTTP/1.0\r\n${headers}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const { bytes } = await exchange(hostRemote(), { host: "127.0.0.1", port }, request, 60_000);
  const [head, answer] = new TextDecoder().decode(bytes).split("\r\n\r\n");
  const status = Number(head.split(" ")[1]);
  return status === 200 ? JSON.parse(answer) : status;
}

describe("the console", () => {
  let server;
  let zk;
  const znode = (path: string, more = {}) => ask(server.adminPort, { ask: "znode", path, ...more });

  before(async () => {
    server = await startServer({
      settings: [...ADMIN, "admin.console.tree=true", "admin.console.hosts=a.test, zk.test"],
    });
    zk = connect(server.connectString);
    await zk.auth("digest", "ann:pw");
    await zk.create("/ann", "secret", { acl: [digestAcl("ann", "pw")] });
    await zk.create("/local", "secret", {
      acl: [{ perms: Perm.ALL, id: { scheme: "ip", id: "127.0.0.1" } }],
    });
    for (const parent of ["/ann", "/local", ""]) await zk.create(`${parent}/Needle`);
  });
  after(() => zk.close().then(() => server.stop()));

  it("opens a protected znode only for the right login, and shows no hash", async () => {
    const { base64, acl } = await znode("/ann", { login: ANN });
    assert.deepEqual([atob(base64), acl[0].id], ["secret", "digest:ann"]);
    assert.equal(await znode("/ann"), 403);
    assert.equal(await znode("/ann", { login: { ...ANN, password: "wrong" } }), 403);
  });

  it("lends neither its address nor its own login to a visitor", async () => {
    assert.deepEqual([await znode("/local"), await znode("/local", { login: ANN })], [403, 403]);
    await using site = await startConsole(server.connectString, "--auth", "ann:pw");
    assert.equal(
      await ask(site.port, { ask: "znode", path: "/ann", login: { ...ANN, user: "bob" } }),
      403,
    );
  });

  it("takes a SASL login over TLS, and does not lend its certificate", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-console-"));
    try {
      const [keyStore, trustStore, jaas] = ["own.pem", "ca.pem", "jaas"].map((name) =>
        join(dir, name)
      );
      const ca = issue({ name: "Root", isCa: true });
      pemStore(keyStore, issue({ name: "own", issuer: ca, hosts: ["127.0.0.1"] }));
      pemTrust(trustStore, ca);
      writeFileSync(
        jaas,
        'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="pw"; };',
      );
      const [port] = await freePorts(1);
      await using _secured = await startServer({
        settings: [
          `secureClientPort=${port}`,
          `ssl.keyStore.location=${keyStore}`,
          `ssl.trustStore.location=${trustStore}`,
          `java.security.auth.login.config=${jaas}`,
          "fips-mode=false",
          "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        ],
      });
      await using owner = connect(`127.0.0.1:${port}`, { tls: { keyStore, trustStore } });
      await owner.create("/certified", "x", { acl: CREATOR_ACL });
      await owner.create("/ann", "x", {
        acl: [{ perms: Perm.READ, id: { scheme: "sasl", id: "ann" } }],
      });
      await using site = await startConsole(
        `127.0.0.1:${port}`,
        "--key-store",
        keyStore,
        "--trust-store",
        trustStore,
      );
      const read = (path, password) =>
        ask(site.port, { ask: "znode", path, login: { scheme: "sasl", user: "ann", password } });
      assert.equal((await read("/ann", "pw")).base64, btoa("x"));
      assert.deepEqual([await read("/ann", "wrong"), await read("/certified", "pw")], [403, 403]);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("searches only what the visitor may list", async () => {
    const search = (login) => ask(server.adminPort, { ask: "search", find: "needle", login });
    assert.deepEqual(await search(null), { paths: ["/Needle"], shut: 2, isComplete: true });
    assert.deepEqual((await search(ANN)).paths, ["/Needle", "/ann/Needle"]);
  });

  it("lists every child once over its pages, and admits a cut search", async () => {
    const names = Array.from({ length: 555 }, (_, i) => `n${i * 7919 % 1000}`);
    await zk.create("/many");
    await Promise.all(names.map((name) => zk.create(`/many/${name}`)));
    const listed = [];
    for (let page = 0; page < 3; page++) {
      listed.push(...(await znode("/many", { after: listed.at(-1) })).children);
    }
    assert.deepEqual(listed, names.sort());
    assert.equal((await ask(server.adminPort, { ask: "search", find: "n" })).isComplete, false);
  });

  it("checks Host and Origin", async () => {
    const sessions = (headers) => ask(server.adminPort, { ask: "sessions" }, headers);
    for (const headers of ["Host: [::1]:80", "Host: ZK.test:1\r\nOrigin: http://zk.test:1"]) {
      assert.equal((await sessions(headers)).rows[0].timeoutMs, 30_000, headers);
    }
    for (
      const headers of [
        "Host: other.test",
        "Host: 127.0.0.1.other.test",
        "Accept: */*",
        "Host: localhost\r\nOrigin: http://other.test",
        "Host: localhost\r\nOrigin: null",
      ]
    ) {
      assert.equal(await sessions(headers), 403, headers);
    }
  });

  it("refuses what is not one of its questions", async () => {
    assert.equal(await ask(server.adminPort, { ask: "delete", path: "/Needle" }), 400);
    assert.deepEqual([await znode("a//b"), await znode("/missing")], [400, 404]);
  });

  it("reaches its own server when that listens on all addresses", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-console-"));
    const overrides = [`dataDir=${dir}`, "clientPort=0", ...ADMIN];
    const { config } = loadConfig({
      path: null,
      readFile: () => null,
      overrides,
      myid: null,
      env: {},
    });
    let port;
    const peer = new Peer(config, hostPorts(config, () => {}), {
      failed: assert.fail,
      adminBound: (bound) => port = bound,
    });
    peer.start();
    try {
      await eventually(() => peer.server && peer.clientAddress && port);
      const [{ address, role }] = (await ask(port, { ask: "status" })).members;
      assert.deepEqual([address, role], [`127.0.0.1:${peer.clientAddress.port}`, "standalone"]);
    } finally {
      await new Promise((done) => peer.stop(done));
      rmSync(dir, { recursive: true });
    }
  });

  it("shows all members on an AdminServer, but by default no tree", async () => {
    const ensemble = await findableEnsemble(ADMIN);
    try {
      const port = await eventually(() => ensemble.adminPorts[1]);
      const { members } = await eventually(async () => {
        const status = await ask(port, { ask: "status" });
        return status.verdict === "healthy" && status;
      });
      assert.deepEqual(members.map(({ id }) => id), ["1", "2", "3"]);
      assert.deepEqual([await ask(port, { ask: "znode" }), await ask(port, { ask: "search" })], [
        403,
        403,
      ]);
    } finally {
      await ensemble.close();
    }
  });
});
