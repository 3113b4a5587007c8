// Real members with TLS, and callers that no line lists. All connections come
// from 127.0.0.1, which is in no certificate. tests/system/host/member_names_test.ts has the rules.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { connect } from "../../../mod.ts";
import { breakOff, SILENCE, STAGES } from "../../support/clients/endings.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { Samples } from "../../support/samples.ts";
import { withAllPorts } from "../../support/servers/all_ports.ts";
import { startChild } from "../../support/servers/child.ts";
import { freePorts } from "../../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../../support/servers/mixed_ensemble.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { using } from "../../support/servers/secured.ts";
import { startZkpeer, zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { eventually } from "../../support/until.ts";

const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-member-names-"));
after(() => fs.rmSync(dir, { recursive: true }));
const root = issue({ name: "Root", isCa: true });
const trust = pemTrust(join(dir, "ca.pem"), root);
let files = 0;
const keysFor = (hosts) =>
  pemStore(join(dir, `${files++}.pem`), issue({ name: "member", issuer: root, hosts }));

const says = (child, text) =>
  eventually(() => text.test(child.log()), () => `${text} in ${child.log().slice(-2000)}`);

/** Starts a voter, and an observer that only its own zoo.cfg lists. */
async function voterAndJoiner() {
  const hosts = await Promise.all([1, 2].map(loopback));
  const [quorum, election, clientPort, adminPort] = await freePorts(4, hosts[0]);
  const lines = hosts.map((host, at) =>
    `server.${at + 1}=${host}:${quorum}:${election}:${
      at === 0 ? "participant" : "observer"
    };${host}:${clientPort}`
  );
  const [first, joiner] = hosts.map((host, at) => {
    const own = fs.mkdtempSync(join(dir, "member-"));
    const cfg = [
      `dataDir=${own}/data\ninitLimit=10\nsyncLimit=5\nstandaloneEnabled=false\nreconfigEnabled=true`,
      `skipACL=yes\nadmin.serverAddress=${host}\nadmin.serverPort=${adminPort}\nsslQuorum=true`,
      `ssl.quorum.keyStore.location=${keysFor([host])}\nssl.quorum.trustStore.location=${trust}`,
      ...lines.slice(0, at + 1),
    ].join("\n");
    return startZkpeer({ dir: own, cfg, clientHost: host, clientPort, myid: at + 1 });
  });
  const stop = () => Promise.all([first.stop(), joiner.stop()]);
  return { first, joiner, hosts, lines, clientPort, adminPort, [Symbol.asyncDispose]: stop };
}

function backupOf(cfgFile, ...more) {
  const folder = join(dir, `backup-${files++}`);
  const command = [...zkpeerCommand(), "backup", cfgFile, folder, ...more];
  const child = startChild(command, { logFile: `${folder}.log` });
  return { log: () => child.log(), [Symbol.asyncDispose]: () => child.stop() };
}

it("a new member without reverse DNS gets in once a reconfig has listed it", async () => {
  await using site = await voterAndJoiner();
  const { first, joiner, hosts, lines, clientPort, adminPort } = site;
  await says(first, /a connection is refused.*no server.N line has/);
  await using zk = connect(`${hosts[0]}:${clientPort}`);
  await zk.reconfig({ add: [lines[1]] });
  assert.equal(await joiner.waitServing(), "observer");

  // The reconfig has rewritten the files, which is no reason for a restart.
  const asked = { method: "POST", headers: { authorization: "ip" } };
  const answer = await fetch(`http://${hosts[0]}:${adminPort}/commands/reload`, asked);
  assert.deepEqual((await answer.json()).needs_restart, []);
});

it("a backup gets in with a member's key store, or once a reload has allowed its name", async () => {
  await using site = await voterAndJoiner();
  const { first, hosts, adminPort } = site;
  await first.waitServing();
  const cfgFile = join(first.dir, "zoo.cfg");
  await using backup = backupOf(cfgFile);
  await says(backup, /joined server/);
  const { code, said } = await runCommand([...zkpeerCommand(), "serve", cfgFile, "--dry-run"]);
  assert.equal(code, 0, said);
  const closings = /^A swap would close:\n( .*\n)+/m.exec(said)?.[0] ?? said;
  new Samples("docs/start/swapping.md").sample("A swap would close")
    .assertShows(closings, { varying: [/\b(127|10)(\.\d+){3}/g] });

  const otherKeys = `ssl.quorum.keyStore.location=${keysFor(["app.test"])}`;
  await using stranger = backupOf(cfgFile, "--set", otherKeys);
  await says(first, /is for app.test, .*ssl.quorum.allowedNames/);
  assert.doesNotMatch(stranger.log(), /joined server/);

  fs.appendFileSync(cfgFile, "\nssl.quorum.allowedNames=app.test\n");
  const answer = await fetch(`http://${hosts[0]}:${adminPort}/commands/reload`, { method: "POST" });
  const { applied, needs_restart } = await answer.json();
  assert.deepEqual([applied.map(({ to }) => to), needs_restart], [["app.test"], []]);
  await says(stranger, /joined server/);
});

it("the election port, the quorum port and an observer master's port refuse a client", async () => {
  const { mixed, ports, contextFor } = await withAllPorts({});
  await using(mixed, async () => {
    await mixed.startFirst(2, 1);
    assert.deepEqual(await mixed.serving(), ["follower", "leader"]);
    const rows = [["election port", 1], ["quorum port", 2], ["observer master's port", 1]];
    for (const [name, sid] of rows) {
      const port = { ...ports[name], known: contextFor(name) };
      await breakOff(port, STAGES["after a request"], SILENCE);
      await says(mixed.server(sid), RegExp(`is refused.*is for ${name}, and no server.N line`));
    }
  });
});

/** Members with these names in their certificates, and these hosts. */
async function layWith(names, hosts, options) {
  const members = hosts.map((host, at) => ({
    version: OURS,
    host,
    settings: { "ssl.quorum.keyStore.location": keysFor(names[at]) },
  }));
  const settings = { sslQuorum: "true", "ssl.quorum.trustStore.location": trust };
  return await MixedEnsemble.lay(members, { settings, ...options });
}

it("a certificate for another host at a member's address makes no quorum", async () => {
  const hosts = ["127.0.0.1", "127.0.0.1"];
  await using(await layWith([["127.0.0.1"], ["printer.test"]], hosts), async (mixed) => {
    await mixed.start(1, 2);
    const port = mixed.seat(2).electionPort;
    for (const from of [`:${port} `, `:(?!${port} )\\d+ `]) {
      await says(mixed.server(1), RegExp(`is refused from=127.0.0.1${from}.*is for printer.test`));
    }
    assert.equal((await mixed.roles()).size, 0);
  });
});

it("an observer with a wildcard certificate of its own joins through NAT", async () => {
  const hosts = await Promise.all([1, 2].map(loopback));
  const laid = await layWith([["*.test"], ["*.test"]], hosts, { observers: [2] });
  laid.configure({ standaloneEnabled: "false" });
  await using(laid, async (mixed) => {
    await mixed.startFirst(1);
    await mixed.serving([1]);
    await mixed.start(2);
    assert.deepEqual(await mixed.serving([1, 2], 30_000), ["leader", "observer"]);
  });
});
