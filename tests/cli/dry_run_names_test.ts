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
    "a certificate for one host, and others for none": [[], [], THREE],
    "a certificate for another host": [ONE, TWO, ["app.test"]],
  };
  for (const [title, names] of Object.entries(HARMLESS)) {
    it(`sees no refusal with ${title}`, async () => {
      const { code, said } = await rehearse(names);
      assert.equal(code, 5, said);
      assert.match(said, /^members' ports +admit only members$/m);
      assert.doesNotMatch(said, /would refuse|would close|names of server/);
    });
  }

  it("fails for a member that Java's check would refuse, and names the key", async () => {
    const { code, said } = await rehearse([ONE, TWO, ["app.test"]], [`${KEY}=true`]);
    assert.equal(code, 2, said);
    assert.match(said, RegExp(`^error: .*would refuse server.3: .*app.test.*${KEY}=false`));
    assert.match(said, /^members' ports .*; dialled members and callers must name their hosts$/m);
    assert.doesNotMatch(said, /refuse server.2/);
    const without = await rehearse([ONE, TWO, ["app.test"]], [`${KEY}=false`]);
    assert.equal(without.code, 5, without.said);
    assert.doesNotMatch(without.said, /would refuse/);
  });

  it("says that the ports stay open while they take plain links", async () => {
    const { said } = await rehearse([ONE, TWO, THREE], ["portUnification=true"]);
    assert.match(said, /^members' ports +admit callers without a certificate$/m);
  });

  it("names the members whose certificates this one would not learn", async () => {
    const closed = async (lines) => {
      const { code, said } = await rehearse([ONE, TWO, ["app.test"]], lines, null, "observer");
      assert.equal(code, 5, said);
      return said.match(/(?<=^ +the members' ports to )server.*/gm) ?? [];
    };
    const [observer, ...others] = await closed([]);
    assert.match(
      observer,
      RegExp(`^server.3, if it dials through NAT +add app.test to ${ALLOWED}`),
    );
    assert.deepEqual([others, await closed([`${ALLOWED}=app.test`])], [[], []]);
    const split = await closed([`ssl.quorum.client.keyStore.location=${dir}/own.pem`]);
    assert.deepEqual(split.map((line) => line.slice(0, 8)), ["server.2", "server.3"]);
  });

  it("names an observer that is not listed, or says that it could not look", async () => {
    const observers = [[2, "127.0.0.9"], [77, "127.0.0.9"], [78, HOSTS[2]]]
      .map(([sid, host]) => ({ sid, remote_socket_address: `/${host}:4000` }));
    const { said } = await rehearse([ONE, TWO, THREE], [], observers);
    assert.match(said, RegExp(`would close:\n.*observer 77 at 127.0.0.9, .*unless.*${ALLOWED}`));
    assert.doesNotMatch(said, /observer (2|78) |were not seen/);
    const strict = await rehearse([ONE, TWO, THREE], [`${KEY}=true`], observers);
    assert.match(
      strict.said,
      RegExp(`^warning: .*observer 77 at 127.0.0.9, .*unless.*${KEY}`, "m"),
    );
    assert.match((await rehearse([ONE, TWO, THREE])).said, /not listed were not seen/);
  });

  it("says whose certificate it could not see", async () => {
    const { code, said } = await rehearse([ONE, null, THREE]);
    assert.equal(code, 5, said);
    assert.match(said, /^The names of server.2 were not compared: /m);
  });
});
