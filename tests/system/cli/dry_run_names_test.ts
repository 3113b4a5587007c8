// What a rehearsal says of the names in the certificates of running members.
// member_names_test.ts holds it against a real member.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createServer } from "node:tls";
import { runHere } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { Samples } from "../../support/samples.ts";
import { freePorts } from "../../support/servers/java.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-rehearsed-names-"));
after(() => rmSync(dir, { recursive: true }));
const KEY = "ssl.quorum.hostnameVerification";
const ALLOWED = "ssl.quorum.allowedNames";
const HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const [ONE, TWO, THREE] = HOSTS.map((host) => [host]);
const root = issue({ name: "Root", isCa: true });

const listen = (server, port, host) =>
  new Promise((done) => server.listen(port, host, () => done(server)));

/** Rehearses member 1. Each list has the names in a certificate; null: that member is down. */
async function rehearse([own, ...others], lines = [], observers = null, lastRole = "participant") {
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
    ...["participant", "participant", lastRole]
      .map((role, at) => `server.${at + 1}=${HOSTS[at]}:${quorum}:${election}:${role}`),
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
    "a certificate for each host": [ONE, TWO, THREE],
    "one certificate for all hosts": [HOSTS, HOSTS, HOSTS],
    "one certificate for this host only": [ONE, ONE, ONE],
    "certificates for no host": [[], [], []],
    "wildcard certificates": [["*.test"], ["*.test"], ["*.test"]],
    "certificates for hosts that are not listed": [["a.test"], ["b.test"], []],
  };
  for (const [title, names] of Object.entries(HARMLESS)) {
    it(`sees no refusal with ${title}`, async () => {
      const { code, said } = await rehearse(names);
      assert.equal(code, 5, said);
      const admitted = [ONE, HOSTS].includes(names[0])
        ? /^members' ports +admit only members$/m
        : /^members' ports +admit any trusted certificate at a member's address, because /m;
      assert.match(said, admitted);
      assert.doesNotMatch(said, /would refuse|would close|names of server/);
    });
  }

  it("fails for a member whose certificate names no listed host, if its own does", async () => {
    for (const role of ["participant", "observer"]) {
      for (const names of [["app.test"], ["*.test"], []]) {
        const { code, said } = await rehearse([ONE, TWO, names], [`${KEY}=false`], null, role);
        assert.equal(code, 2, said);
        assert.match(said, RegExp(`^error: .*this member would refuse server.3: .*${ALLOWED}`));
        assert.doesNotMatch(said, /refuse server.2/);
      }
    }
    const [refusal] = (await rehearse([ONE, TWO, ["app.test"]])).said.split("\n");
    new Samples("docs/start/swapping.md").sample("error: this member").assertShows(refusal);
    const { said } = await rehearse([ONE, TWO, ["app.test"]], [`${ALLOWED}=app.test`]);
    assert.doesNotMatch(said, /would refuse/);
  });

  it("names those whom another member would refuse after its upgrade", async () => {
    const { code, said } = await rehearse([[], ["*.test"], THREE]);
    assert.equal(code, 5, said);
    assert.deepEqual(said.match(/server.\d would refuse [^:]+/g), [
      "server.3 would refuse server.2",
      "server.3 would refuse this member",
    ]);
    assert.match(said, /^But a member would be refused later/m);
  });

  it("says that it cannot compare its own certificate with a line that has no host", async () => {
    const { said } = await rehearse([ONE, TWO, THREE], ["server.1=0.0.0.0:1:2"]);
    assert.match(said, /^The line server.1 has no host, .* for 127.0.0.1, /m);
    assert.doesNotMatch(said, /would refuse/);
  });

  it("fails for a member that Java's check would refuse, and names the key", async () => {
    const names = [["app.test"], TWO, ["app.test"]];
    const { code, said } = await rehearse(names, [`${KEY}=true`, `${ALLOWED}=app.test`]);
    assert.equal(code, 2, said);
    assert.match(said, RegExp(`^error: .*would refuse server.3: .*app.test.*${KEY}=false`));
    assert.match(said, /^members' ports .*; dialled members and callers must name their hosts$/m);
    assert.doesNotMatch(said, /refuse server.2/);
    const without = await rehearse(names, [`${KEY}=false`, `${ALLOWED}=app.test`]);
    assert.equal(without.code, 5, without.said);
    assert.doesNotMatch(without.said, /would refuse/);
  });

  it("says that the ports stay open while they take plain links", async () => {
    const { said } = await rehearse([ONE, TWO, THREE], ["portUnification=true"]);
    assert.match(said, /^members' ports +admit callers without a certificate$/m);
  });

  it("names the members whose certificates this one would not learn", async () => {
    const closed = async (names, lines) => {
      const { code, said } = await rehearse(names, lines, null, "observer");
      assert.equal(code, 5, said);
      return said.match(/(?<=^ +the members' ports to )server.*?(?= {2})/gm) ?? [];
    };
    const nameless = [[], [], ["app.test"]];
    assert.deepEqual(await closed(nameless, []), []);
    const split = [`ssl.quorum.client.keyStore.location=${dir}/own.pem`];
    assert.deepEqual(await closed([ONE, TWO, THREE], split), ["server.2", "server.3"]);
    assert.deepEqual(
      await closed(nameless, split),
      [2, 3].map((sid) => `server.${sid}, if it dials through NAT`),
    );
  });

  it("names an observer that is not listed, or says that it could not look", async () => {
    const observers = [[2, "127.0.0.9"], [77, "127.0.0.9"], [78, HOSTS[2]]]
      .map(([sid, host]) => ({ sid, remote_socket_address: `/${host}:4000` }));
    const named = await rehearse([ONE, TWO, THREE], [], observers);
    assert.deepEqual(named.said.match(/(?<=to the observer )\d+/g), ["77", "78"]);
    const { said } = await rehearse([[], [], []], [], observers);
    assert.match(said, RegExp(`would close:\n.*observer 77 at 127.0.0.9, .*unless.*${ALLOWED}`));
    assert.doesNotMatch(said, /observer (2|78) |were not seen/);
    const strict = await rehearse([ONE, TWO, THREE], [`${KEY}=true`], observers);
    assert.match(
      strict.said,
      RegExp(`^warning: .*observer 77 at 127.0.0.9, .*unless.*${KEY}`, "m"),
    );
    assert.match((await rehearse([ONE, TWO, THREE])).said, /not listed were not seen/);
    const masters = await rehearse([ONE, TWO, THREE], ["observerMasterPort=2191"], observers);
    assert.deepEqual(masters.said.match(/(?<=AdminServer of server.)\d(?= did not)/g), ["1", "3"]);
  });

  it("says whose certificate it could not see", async () => {
    const { code, said } = await rehearse([ONE, null, THREE]);
    assert.equal(code, 5, said);
    assert.match(said, /^The names of server.2 were not compared: /m);
  });
});
