// Upgrades ensembles of 1.1.0 that have TLS between their members, and no key for the check of
// names. The members get a hosts file of their own, and no reverse DNS for their names.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ownPath } from "../../lib/launch/paths.ts";
import { connect } from "../../mod.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts } from "../support/servers/java.ts";
import { lacking } from "../support/programs.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { using } from "../support/servers/secured.ts";
import { startZkpeer, zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const RELEASED = "8545266b";
const KEY = "ssl.quorum.hostnameVerification";
const SLOWLY = { limitMs: 120_000, everyMs: 500 };
const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-tls-upgrade-"));
const old = join(dir, "old");
const root = issue({ name: "Root", isCa: true });
let files = 0;
const keysFor = (hosts, name = "member") =>
  pemStore(join(dir, `${files++}.pem`), issue({ name, issuer: root, hosts }));

before(() => {
  fs.mkdirSync(old);
  execFileSync("sh", ["-c", `git archive ${RELEASED} | tar -x -C ${old}`], { cwd: ownPath(".") });
  fs.symlinkSync(ownPath("node_modules"), join(old, "node_modules"));
});
after(() => fs.rmSync(dir, { recursive: true }));

const NAMES = [1, 2, 3].map((sid) => `zk${sid}.zk.test`);
const skip = lacking("unshare");
const trust = pemTrust(join(dir, "ca.pem"), root);

/** Three members, which begin as 1.1.0. */
class Site {
  /** The variables of all commands. They list the members by name. */
  env = {};
  program = join(dir, `zkpeer-${files++}`);

  /** Runs a command where the members' names resolve. Their addresses have other reverse names. */
  inside = (command) => [
    ...["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"'],
    join(this.made.dir, "hosts"),
    ...command,
  ];

  async start(stores) {
    const hosts = await Promise.all(NAMES.map(loopback));
    const [adminPort] = await freePorts(1, hosts[0]);
    const members = hosts.map((host, at) => ({
      version: OURS,
      host,
      settings: { "ssl.quorum.keyStore.location": stores[at], "admin.serverAddress": host },
    }));
    const settings = {
      sslQuorum: "true",
      "ssl.quorum.trustStore.location": trust,
      "admin.enableServer": "true",
      "admin.serverPort": `${adminPort}`,
    };
    const { env, program } = this;
    const made = this.made = await MixedEnsemble.lay(members, {
      launch: { program },
      settings,
      env,
    });
    const lines = hosts.map((host, at) => `${host} node${at} ${NAMES[at]}\n`);
    fs.writeFileSync(join(made.dir, "hosts"), `127.0.0.1 localhost\n${lines.join("")}`);
    for (const { sid, quorumPort, electionPort } of made.seats) {
      env[`ZKPEER_SERVER_${sid}`] = `${NAMES[sid - 1]}:${quorumPort}:${electionPort}`;
    }
    this.install(zkpeerCommand(undefined, undefined, old));
    return made;
  }

  install(command) {
    const words = this.inside(command).map((word) => `'${word}'`).join(" ");
    fs.writeFileSync(this.program, `#!/bin/sh\nexec ${words} "$@"\n`, { mode: 0o755 });
  }

  cfgOf = (sid) => join(this.made.seat(sid).dir, "zoo.cfg");

  rehearse = (sid) =>
    runCommand(this.inside([...zkpeerCommand(), "serve", this.cfgOf(sid), "--dry-run"]), {
      env: this.env,
    });

  /** While one member is down, the other two must take a write. Then it must take one itself. */
  async restart(sid) {
    const { made } = this;
    await made.stop(sid);
    await made.persist(made.sids.filter((other) => other !== sid), `/without-${files++}`);
    await made.start(sid);
    await made.persist([sid], `/with-${files++}`);
  }

  /** A backup with the settings of member 2. */
  backup(...more) {
    const folder = join(this.made.dir, `backup-${files++}`);
    const command = this.inside([...zkpeerCommand(), "backup", this.cfgOf(2), folder, ...more]);
    const child = startChild(command, { logFile: `${folder}.log`, env: this.env });
    return { log: () => child.log(), [Symbol.asyncDispose]: () => child.stop() };
  }
}

const says = (child, text) =>
  eventually(() => text.test(child.log()), () => `${text} in ${child.log().slice(-2000)}`, SLOWLY);

const withSite = (storesOf, use) => async () => {
  const site = new Site();
  await using(await site.start(storesOf()), async (made) => {
    await made.startAll();
    site.install(zkpeerCommand());
    await use(site, made);
  });
};

describe(
  "an ensemble of 1.1.0 keeps its quorum and its backup through an upgrade",
  { skip },
  () => {
    const shared = (hosts) => () => Array(3).fill(keysFor(hosts));
    /** The key stores, and the members that check names after the upgrade. */
    const ROWS = {
      "a certificate for each host": [() => NAMES.map((name) => keysFor([name])), [1, 2, 3]],
      "one certificate for no host": [shared([]), []],
      "one certificate for all hosts": [shared(NAMES), [1, 2, 3]],
      "one certificate for the first host": [shared([NAMES[0]]), [1]],
      "a wildcard": [shared(["*.zk.test"]), [1, 2, 3]],
    };
    for (const [title, [storesOf, checking]] of Object.entries(ROWS)) {
      it(
        `with ${title}`,
        withSite(storesOf, async (site, made) => {
          for (const sid of made.sids) {
            const { code, said } = await site.rehearse(sid);
            assert.equal(code, 0, said);
            assert.doesNotMatch(said, /would refuse|names of server|were not seen/);
            await site.restart(sid);
            assert.equal(/CVE-2026-59969/.test(made.server(sid).log()), !checking.includes(sid));
          }
          await using backup = site.backup();
          await says(backup, /joined server/);
          if (checking.length === 3) {
            const { said } = await site.rehearse(1);
            assert.match(said, /would refuse the observer \S+ at 127\.[\d.]+, which is not listed/);
          }
          await site.restart(await made.leader());
          await says(backup, /joined server[^]*joined server/);
          for (const sid of made.sids) assert.doesNotMatch(made.server(sid).log(), /, not for /);

          await using stranger = site.backup(
            "--set",
            `ssl.quorum.keyStore.location=${keysFor(["app.test"])}`,
          );
          if (checking.length === 0) return await says(stranger, /joined server/);
          for (const sid of checking) await says(made.server(sid), /is for app.test, not for /);
          if (checking.length === 3) assert.doesNotMatch(stranger.log(), /joined server/);
        }),
      );
    }

    it(
      "with mixed certificates, by the key that the rehearsal names",
      withSite(
        () => [[NAMES[0]], [], [NAMES[2]]].map((hosts) => keysFor(hosts)),
        async (site, made) => {
          const [first, second] = [await site.rehearse(1), await site.rehearse(2)];
          assert.equal(first.code, 2, first.said);
          assert.match(first.said, RegExp(`^error: .*would refuse server.2: .*${KEY}=false`, "m"));
          assert.match(second.said, /server.1 and server.3 would refuse this member/);
          made.configure({ [KEY]: "false" });
          for (const sid of made.sids) await site.restart(sid);
        },
      ),
    );
  },
);

it("a new member without reverse DNS gets in once a reconfig has listed it", async () => {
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
  await using _ = { [Symbol.asyncDispose]: () => Promise.all([first.stop(), joiner.stop()]) };
  await says(first, /a connection is refused.*not for /);
  await using zk = connect(`${hosts[0]}:${clientPort}`);
  await zk.reconfig({ add: [lines[1]] });
  assert.equal(await joiner.waitServing(), "observer");

  // The reconfig has rewritten the files, which is no reason for a restart.
  const asked = { method: "POST", headers: { authorization: "ip" } };
  const answer = await fetch(`http://${hosts[0]}:${adminPort}/commands/reload`, asked);
  assert.deepEqual((await answer.json()).needs_restart, []);
});
