// Reaching running servers: where they are, what they tell, and their trees.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { servingFacts } from "../../lib/tools/status/facts.ts";
import { metricText } from "../../lib/server/admin/metrics.ts";
import { type Address, addressText } from "../../lib/base/address.ts";
import { parse } from "../../lib/base/text/options.ts";
import { TARGET_OPTIONS, targetOf } from "../../lib/cli/frame/target.ts";
import type { Link } from "../../lib/ports.ts";
import { factsOf, readFacts } from "../../lib/tools/remote/facts.ts";
import { openSession } from "../../lib/tools/remote/remote.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";
import { walk } from "../../lib/tools/remote/walk.ts";
import { askMember } from "../../lib/tools/remote/words.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { connect, startServer } from "../../mod.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts } from "../support/servers/java.ts";

const host = "127.0.0.1";
const PATIENT = 60_000;
const remote = hostRemote();
const placeAt = (port: number, admin: number | null = null) => ({
  sid: 1n,
  client: { host, port },
  admin: admin === null ? null : { host, port: admin },
});
const ADMIN = ["admin.enableServer=true", "admin.serverPort=0", `admin.serverAddress=${host}`];

describe("a target", () => {
  const files: Record<string, string> = {
    "alone.cfg": "clientPort=7\nadmin.enableServer=false",
    "static.cfg":
      "clientPort=7\nsecureClientPort=9\nadmin.serverPort=8\nserver.4=a:1:2\nserver.5=b:1:2;6",
    "dynamic.cfg": "dynamicConfigFile=members",
    members: "server.3=a:1:2:observer;c:5\nversion=100",
    "twins.cfg": "clientPort=7\nserver.1=a:1:2\nserver.2=a:3:4",
    "typo.cfg": "clientPort=x",
    "tls.cfg": "secureClientPort=9\nserver.1=a:1:2\nserver.2=b:1:2",
    "lines.cfg": "server.1=a:1:2;6;7\nserver.2=b:1:2;8;9",
  };
  const found = (text: string, by = remote) => {
    const { members, root } = findTarget(text, by, (path) => files[path] ?? null);
    return members.map(({ sid, client, admin }) =>
      `${sid}=${addressText(client)} ${admin?.port ?? "-"}`
    ).join() + root;
  };

  it("comes from a connect string, a list of members or a zoo.cfg", () => {
    assert.equal(found("a,7=[::1]:5/app"), "1=a:2181 8080,7=[::1]:5 8080/app");
    assert.equal(found("a:1:2,5=b:1:2;9"), "1=a:2181 8080,5=b:9 8080");
    assert.equal(found("alone.cfg"), "1=127.0.0.1:7 -");
    assert.equal(found("static.cfg"), "4=a:7 8,5=b:6 8");
    assert.equal(
      found("static.cfg", { ...remote, network: hostRemote().network }),
      "4=a:9 8,5=b:9 8",
    );
    assert.equal(found("tls.cfg"), "1=a:9 8080,2=b:9 8080");
    assert.equal(found("lines.cfg"), "1=a:6 8080,2=b:8 8080");
    assert.equal(
      found("lines.cfg", { ...remote, network: hostRemote().network }),
      "1=a:7 8080,2=b:9 8080",
    );
    assert.equal(found("dynamic.cfg"), "3=c:5 8080");
  });

  it("is refused with the reason", () => {
    assert.throws(() => found("conf/zoo.cfg"), /no such file \(conf\/zoo.cfg\)/);
    assert.throws(() => found("a:70000"), /'a:70000' does not name servers/);
    assert.throws(() => found("twins.cfg"), /two members the same client address/);
    assert.throws(() => found("typo.cfg"), /clientPort=x is not a port/);
  });

  it("reaches a server that demands TLS and SASL by the shared options", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-remote-"));
    try {
      const ca = issue({ name: "Root", isCa: true });
      pemStore(join(dir, "own.pem"), issue({ name: "own", issuer: ca, hosts: [host] }));
      pemTrust(join(dir, "ca.pem"), ca);
      writeFileSync(
        join(dir, "jaas"),
        'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="p:w"; };',
      );
      const [port] = await freePorts(1);
      await using _server = await startServer({
        settings: [
          `secureClientPort=${port}`,
          `ssl.keyStore.location=${dir}/own.pem`,
          `ssl.trustStore.location=${dir}/ca.pem`,
          `java.security.auth.login.config=${dir}/jaas`,
          "sessionRequireClientSASLAuth=true",
          "fips-mode=false",
          "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        ],
      });
      const args = `-s ${host}:${port} --admin-port 0 --trust-store ca.pem --key-store own.pem`;
      const given = parse({ name: "", summary: "", options: TARGET_OPTIONS }, args.split(" "), {
        ZK_SASL_LOGIN: "ann:p:w",
      });
      assert.ok(given !== "help");
      const target = targetOf(given.options, fakeIo({}, dir));
      assert.equal((await factsOf(target, target.members[0], PATIENT)).state, "serving");
      assert.equal((await factsOf(remote, target.members[0], PATIENT)).state, "closed");
      await using zk = await openSession(target, { servers: [{ host, port }] });
      assert.equal(await zk.create("/a"), "/a");
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

/** The facts of a serving member, from its own view. */
function ownFacts(view) {
  const gauges = new Map(Array.from(view.gauges(), ([name, value]) => [name, metricText(value)]));
  view.metrics.dump((name, value) => void gauges.set(name, metricText(value)));
  return servingFacts(view.version, view.serving, gauges);
}

describe("the facts of a member", () => {
  it("are the same by words, by pages and from within", async () => {
    const [clientPort] = await freePorts(1);
    await using server = await startServer({ clientPort, settings: ADMIN });
    await using zk = connect(server.connectString);
    await zk.create("/a");
    const page = async (name: string) =>
      (await fetch(`http://${host}:${server.adminPort}/commands/${name}`)).text();
    for (
      const facts of [
        await factsOf(remote, placeAt(server.port, server.adminPort), PATIENT),
        readFacts(await page("srvr"), await page("mntr")),
        ownFacts(server.peer.operator.pagesView()),
      ]
    ) {
      assert.ok(facts.state === "serving");
      const { role, isZkpeer, release, zxid, znodes, sessions, isDiskFull } = facts;
      assert.deepEqual([role, isZkpeer, release, zxid, znodes, sessions, isDiskFull], [
        "standalone",
        true,
        "3.9.6",
        2n,
        6,
        1,
        false,
      ]);
    }
  });

  it("never come from the AdminServer of another server", async () => {
    await using server = await startServer();
    await using other = await startServer({ settings: ADMIN });
    assert.deepEqual(
      await askMember(remote, placeAt(server.port, other.adminPort), "mntr", PATIENT),
      { state: "refusing", why: "mntr is not in 4lw.commands.whitelist" },
    );
  });

  it("are not made from half an answer", async () => {
    const half = "Zxid: 0x1\nMode: leader\n";
    assert.equal(readFacts(half).state, "foreign");
    const stall = (link: Link) => {
      link.attach({ bytes() {}, drained() {}, closed() {} });
      link.write(new TextEncoder().encode(half));
    };
    let listener = { close() {} };
    const { port } = await new Promise<Address>((done) => {
      listener = remote.network.listen({ host, port: 0 }, stall, (at) => done(at as Address));
    });
    const answer = await askMember(remote, placeAt(port), "srvr", 200);
    listener.close();
    assert.deepEqual(answer, { state: "slow", why: "it did not answer in time" });
  });
});

it("a walk visits parents first, marks what is protected and leaves out what is deleted", async () => {
  await using server = await startServer();
  await using ann = await openSession({ ...remote, digest: { user: "ann", password: "pw" } }, {
    servers: [server],
  });
  await using zk = connect(server.connectString);
  await ann.create("/own", null, 0, [{ perms: 31, id: { scheme: "auth", id: "" } }]);
  for (const path of ["/own/x", "/b", "/b/gone", "/a", "/a/2", "/a/1"]) await ann.create(path);
  const seen = [];
  for await (const { path, depth, znode } of walk(zk, "/", (path) => path !== "/zookeeper")) {
    if (path === "/b") await zk.delete("/b/gone");
    seen.push(`${depth}${path}${znode === null ? "?" : ""}`);
  }
  assert.deepEqual(seen, ["0/", "1/a", "2/a/1", "2/a/2", "1/b", "1/own?"]);
  await assert.rejects(walk(zk, "/none").next(), /NONODE/);
});
