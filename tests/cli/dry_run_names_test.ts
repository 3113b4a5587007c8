// What a rehearsal says of the names in the certificates of running members.
// member_names_test.ts holds it against a real member.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createServer } from "node:tls";
import { runHere } from "../support/fakes/io.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts } from "../support/servers/java.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-rehearsed-names-"));
after(() => rmSync(dir, { recursive: true }));
const KEY = "ssl.quorum.hostnameVerification";
const HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const [ONE, TWO, THREE] = HOSTS.map((host) => [host]);
const root = issue({ name: "Root", isCa: true });

const listen = (server, port, host) =>
  new Promise((done) => server.listen(port, host, () => done(server)));

/** Rehearses member 1. Each list has the names in a certificate; null: that member is down. */
async function rehearse([own, ...others], lines = [], observers = null) {
  const [quorum, election, client, admin] = await freePorts(4);
  const running = others.flatMap((hosts, at) => {
    if (hosts === null) return [];
    const { pem: cert, keyPem: key } = issue({ name: "member", issuer: root, hosts });
    const server = createServer({ cert, key }, (socket) => socket.on("error", () => {}).resume());
    return listen(server, election, HOSTS[at + 1]);
  });
  if (observers !== null) {
    const page = JSON.stringify({ is_leader: true, observers, error: null });
    running.push(listen(createHttpServer((_, answer) => answer.end(page)), admin, HOSTS[1]));
  }
  const servers = await Promise.all(running);
  mkdirSync(join(dir, "data"), { recursive: true });
  const keys = pemStore(join(dir, "own.pem"), issue({ name: "member", issuer: root, hosts: own }));
  const cfg = [
    `dataDir=${dir}/data\nclientPort=${client}\ninitLimit=5\nsyncLimit=5\nsslQuorum=true`,
    `admin.serverAddress=${HOSTS[0]}\nadmin.serverPort=${admin}`,
    ...HOSTS.map((host, at) => `server.${at + 1}=${host}:${quorum}:${election}`),
    `ssl.quorum.keyStore.location=${keys}`,
    `ssl.quorum.trustStore.location=${pemTrust(join(dir, "ca.pem"), root)}`,
    "ssl.quorum.allowReverseDnsLookup=false",
    ...lines,
  ];
  writeFileSync(join(dir, "zoo.cfg"), cfg.join("\n"));
  try {
    const { code, out, err } = await runHere(["serve", `${dir}/zoo.cfg`, "--dry-run", "--myid=1"]);
    return { code, said: err + out };
  } finally {
    for (const server of servers) server.close();
  }
}

describe("a rehearsal with TLS between the members", () => {
  const HARMLESS = {
    "a certificate for each host": [[ONE, TWO, THREE], /^host names +checked/m],
    "one certificate for all hosts": [[HOSTS, HOSTS, HOSTS], /^host names +checked/m],
    "one certificate for this host only": [[ONE, ONE, ONE], /^host names +checked/m],
    "certificates for no host": [[[], [], []], /^warning: .*CVE-2026-59969/m],
  };
  for (const [title, [names, text]] of Object.entries(HARMLESS)) {
    it(`sees no refusal with ${title}`, async () => {
      const { code, said } = await rehearse(names);
      assert.equal(code, 0, said);
      assert.match(said, text);
      assert.doesNotMatch(said, /would refuse|names of server/);
    });
  }

  it("fails for a member that would be refused, and names the key that ends that", async () => {
    for (const lines of [[], [`${KEY}=true`]]) {
      const { code, said } = await rehearse([ONE, TWO, ["app.test"]], lines);
      assert.equal(code, 2, said);
      assert.match(said, RegExp(`^error: .*would refuse server.3: .*app.test.*${KEY}=false`));
      assert.doesNotMatch(said, /refuse server.2/);
    }
    const { code, said } = await rehearse([ONE, TWO, ["app.test"]], [`${KEY}=false`]);
    assert.equal(code, 0, said);
    assert.doesNotMatch(said, /would refuse|CVE/);
  });

  it("names the members that would refuse this one", async () => {
    const { code, said } = await rehearse([[], [], THREE]);
    assert.equal(code, 0, said);
    assert.match(said, RegExp(`^warning: [^.]*server.3 would refuse this member.*${KEY}`, "m"));
  });

  it("names an observer that is not listed, or says that it could not look", async () => {
    const observers = [2, 77].map((sid) => ({ sid, remote_socket_address: "/127.0.0.9:4000" }));
    const { said } = await rehearse([ONE, TWO, THREE], [], observers);
    assert.match(said, RegExp(`^warning: .*observer 77 at 127.0.0.9, .*unless.*${KEY}`, "m"));
    assert.doesNotMatch(said, /observer 2 |were not seen/);
    assert.match((await rehearse([ONE, TWO, THREE])).said, /not listed were not seen/);
  });

  it("says whose certificate it could not see", async () => {
    const { code, said } = await rehearse([ONE, null, THREE]);
    assert.equal(code, 0, said);
    assert.match(said, /^The names of server.2 were not compared: /m);
  });
});
