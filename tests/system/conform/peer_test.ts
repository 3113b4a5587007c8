// `zkpeer conform peer`: our own server passes every case, and planted faults are found. The faults
// that only show after a while are in tests/interop/conform_peer_test.ts.
//
// Runs alone: the sessions of its cases expire on a busy machine.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, describe, it } from "node:test";
import { connect, startServer } from "../../../mod.ts";
import { inMemberPlace } from "../../support/planted_faults/conform_peer.ts";
import { runHere } from "../../support/fakes/io.ts";
import { PLANTED } from "../../support/planted_faults/member_faults.ts";
import { isFound, isPassed, PEER_CASES } from "../../support/planted_faults/member_trial.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

/** Cases that one server gets, one after another. */
const CASES_EACH = 4;

const BRISK = PEER_CASES.filter(({ isSlow }) => isSlow === undefined);
const OWN = Array.from(
  { length: Math.ceil(BRISK.length / CASES_EACH) },
  (_, i) => BRISK.slice(i * CASES_EACH, (i + 1) * CASES_EACH),
);
const QUICK = PLANTED.filter(({ manner }) => manner === "wrong");

describe("zkpeer conform peer", () => {
  // Several servers run at the same time: they wait more than they work.
  const own: Promise<string[]>[] = [];
  const found: Promise<string | null>[] = [];
  before(() => {
    own.push(...OWN.map((cases) => isPassed(cases)));
    found.push(...QUICK.map(isFound));
  });

  it("has a planted fault for every case", () => {
    assert.deepEqual(PLANTED.map(({ id }) => id).sort(), PEER_CASES.map(({ id }) => id).sort());
  });

  for (const [i, cases] of OWN.entries()) {
    it(`passes our own server in ${cases.map(({ id }) => id).join(", ")}`, async () => {
      assert.deepEqual(await own[i], []);
    });
  }

  for (const [i, { id, what }] of QUICK.entries()) {
    it(`finds a server that ${what} (${id})`, async () => {
      assert.equal(await found[i], null);
    });
  }
});

describe("zkpeer conform peer --config zoo.cfg -- COMMAND", () => {
  it("starts the command, reports the cases and removes their data", async () => {
    await inMemberPlace(async ({ dir, dataDir, cfgFile, conform }) => {
      const junit = join(dir, "junit.xml");
      const args = ["--config", cfgFile, "--only", "sync/1", "--json", "--junit", junit];
      const command = [...zkpeerCommand(), "serve", cfgFile];
      const { code, out, err } = await conform([...args, "--wait", "60"], command);
      assert.deepEqual([code, err], [0, ""], out);
      const { id, result, release } = JSON.parse(out);
      assert.deepEqual([id, result, release], ["sync/1", "passed", "3.9.6"]);
      assert.match(readFileSync(junit, "utf8"), /<testsuite name="sync" tests="1" failures="0"/);
      assert.deepEqual(readdirSync(dataDir).sort(), ["myid", "zkpeer-conform.log"]);
    });
  });

  it("writes a page, a badge, a capture and the known failures", async () => {
    await inMemberPlace(async ({ dir, cfgFile, conform }) => {
      const [html, svg, pcap, known] = ["a.html", "a.svg", "a.pcap", "known.txt"]
        .map((name) => join(dir, name));
      const only = ["--config", cfgFile, "--only", "sync/3", "--only", "sync/6", "--wait", "60"];
      const files = ["--html", html, "--badge", svg, "--pcap", pcap];
      const server = [...zkpeerCommand(), "serve", cfgFile];
      const { code, err } = await conform([...only, ...files], server);
      assert.deepEqual([code, err], [0, ""]);
      assert.match(readFileSync(html, "utf8"), /<a class="passed" title="sync\/3: /);
      assert.match(readFileSync(svg, "utf8"), /<title>ZooKeeper 3\.9 · must 2\/2<\/title>/);
      const decoded = await runHere(["decode", pcap]);
      assert.equal(decoded.err, "");
      assert.match(decoded.out, / looking /i);
      assert.match(decoded.out, / NEWLEADER /);
      assert.match(decoded.out, / SNAP /);

      const broken = ["sh", "-c", "exit 7"];
      const written = await conform([...only, "--write-expect", known], broken);
      assert.match(written.err, /known\.txt was not written, because the server was gone/);
      assert.deepEqual([written.code, existsSync(known)], [1, false]);
      writeFileSync(known, "sync/3  it was broken\nsync/6  this too\n");
      assert.equal((await conform([...only, "--expect", known], broken)).code, 1);
      const fixed = await conform([...only, "--repeat", "0", "--expect", known], server);
      assert.match(fixed.out, /sync\/3 passes now: remove it from the list of known failures/);
      assert.equal(fixed.code, 1);
      const again = await conform([...only, "--repeat", "1", "--write-expect", known], server);
      assert.match(again.err, /removed: 2 cases \(sync\/3 sync\/6\)/);
      assert.equal(
        readFileSync(known, "utf8"),
        "# Known failures of zkpeer conform peer\n# Tested cases: sync/3,6\n",
      );
    });
  });

  it("says how a command has ended that is no server", async () => {
    await inMemberPlace(async ({ cfgFile, conform }) => {
      const args = ["--config", cfgFile, "--only", "sync/1"];
      const { code, out, err } = await conform(args, ["sh", "-c", "exit 7"]);
      assert.equal(code, 1);
      assert.match(out, /^not run, because the server ended with exit code 7 before it took part/);
      assert.match(err, /the output of the server is in .*zkpeer-conform\.log\n$/);
    });
  });

  it("refuses a dataDir with data that it has not made", async () => {
    await inMemberPlace(async ({ dataDir, cfgFile, conform }) => {
      const log = join(dataDir, "version-2", "log.100000001");
      mkdirSync(join(dataDir, "version-2"));
      writeFileSync(log, "precious");
      const { code, err } = await conform(["--config", cfgFile], ["true"]);
      assert.equal(code, 2);
      assert.match(err, /contains version-2, which this test has not made/);
      writeFileSync(join(dataDir, ".zkpeer-conform"), "");
      const later = await conform(["--config", cfgFile], ["true"]);
      assert.match(later.err, /contains version-2, which a killed test may have left/);
      assert.deepEqual([later.code, existsSync(log)], [2, true]);
    });
  });

  it("runs no case on a server that has its data in another folder", async () => {
    await inMemberPlace(async ({ dir, dataDir, cfgFile, conform }) => {
      const [real, realCfg] = [join(dir, "real"), join(dir, "real.cfg")];
      await using earlier = await startServer({ dataDir: real });
      await using zk = await connect(earlier.connectString);
      await zk.create("/precious");
      await zk.close();
      await earlier.stop();
      writeFileSync(join(real, "myid"), "2\n");
      writeFileSync(realCfg, readFileSync(cfgFile, "utf8").replace(dataDir, real));
      const args = ["--config", cfgFile, "--only", "sync", "--wait", "60"];
      const { code, out, err } = await conform(args, [...zkpeerCommand(), "serve", realCfg]);
      assert.match(err, /the server has data \(zxid 0x3, epoch 0\), but not in the dataDir/);
      assert.deepEqual([code, out], [2, ""]);
      const { out: shown } = await runHere(["inspect", "log", join(real, "version-2", "log.1")]);
      assert.match(shown, /\/precious/);
    });
  });

  it("refuses configurations in which it cannot or must not play the others", async () => {
    const wrong: [Readonly<Record<string, string>>, RegExp][] = [
      [{ "server.1": "192.0.2.1:2888:3888" }, /members of this machine only/],
      [{ "server.4": "127.0.0.1:2888:3888" }, /must name three voters/],
      [{ "server.3": "127.0.0.1:2888:3888:observer" }, /must name three voters/],
      [{ sslQuorum: "true" }, /speak no TLS/],
    ];
    await inMemberPlace(async ({ dataDir, cfgFile, configure, conform }) => {
      for (const [settings, says] of wrong) {
        configure(settings);
        const { code, err } = await conform(["--config", cfgFile], ["true"]);
        assert.equal(code, 2, err);
        assert.match(err, says);
      }
      configure({});
      writeFileSync(join(dataDir, "myid"), "1\n");
      const { code, err } = await conform(["--config", cfgFile], ["true"]);
      assert.equal(code, 2);
      assert.match(err, /must have the id between the two others, 2, not 1/);
    });
  });

  it("refuses wrong arguments with exit code 2", async () => {
    await inMemberPlace(async ({ cfgFile, conform }) => {
      const config = ["--config", cfgFile];
      const wrong: [string[], string[], RegExp][] = [
        [[], ["true"], /--config zoo\.cfg/],
        [config, [], /-- COMMAND/],
        [[...config, "--as", "new"], ["true"], /a release such as 3\.8/],
        [[...config, "--wait", "0"], ["true"], /seconds above 0/],
        [[...config, "--only", "snyc"], ["true"], /no group or case snyc/],
      ];
      for (const [args, command, says] of wrong) {
        const { code, out, err } = await conform(args, command);
        assert.deepEqual([code, out], [2, ""], err);
        assert.match(err, says);
      }
    });
  });
});
