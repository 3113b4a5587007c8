// Tests of ports beside each release of Java's server and the last of zkpeer, and what `status` sees of Java
// servers from outside.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { unpackLastRelease } from "../support/last_release.ts";
import { issue } from "../support/pki/certificates.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { hangDisk, lasting, secure, slowDiskLibrary, using } from "../support/servers/secured.ts";
import { addressesOf, assertUndisturbed, runStatus, statusWith } from "../support/status.ts";

const skip = javaUnavailable() ?? false;

const JAAS =
  `QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_m="p"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="m" password="p"; };`;

describe("tests of ports", { skip }, () => {
  for (const release of SUPPORTED_RELEASES) {
    for (const way of release === "3.4.14" ? ["plain", "SASL"] : ["plain", "TLS", "SASL"]) {
      it(`do not disturb Java ${release}: ${way}`, async () => {
        const [jvmArgs, env] = [[], {}];
        const mixed = await MixedEnsemble.lay([OURS, release, OURS], { jvmArgs, env });
        await using(mixed, async () => {
          if (way === "TLS") secure(mixed);
          if (way === "SASL") {
            const file = join(mixed.dir, "jaas.conf");
            writeFileSync(file, JAAS);
            jvmArgs.push(
              `-Djava.security.auth.login.config=${file}`,
              "-Dzookeeper.fips-mode=false",
            );
            env.SERVER_JVMFLAGS = jvmArgs.join(" ");
            const keys = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"];
            mixed.configure(Object.fromEntries(keys.map((key) => [`quorum.auth.${key}`, "true"])));
          }
          const lines = await assertUndisturbed(mixed, 2);
          const tests = lines.filter((line) => /Received connection request/.test(line)).length;
          assert.ok(tests >= 4);
          console.log(`${release} ${way}: ${lines.length / tests} lines a test`);
        });
      });
    }
  }

  it("do not disturb the last release of zkpeer", async () => {
    const checkout = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
    unpackLastRelease(checkout);
    const launch = {};
    await using(await MixedEnsemble.lay([OURS, OURS, OURS], { launch }), async (mixed) => {
      await mixed.start(1, 3);
      launch.checkout = checkout;
      await mixed.start(2);
      assert.deepEqual(await assertUndisturbed(mixed, 2, { testsItself: true }), []);
    }).finally(() => rmSync(checkout, { recursive: true }));
  });

  for (const release of ["3.8.7", "3.9.6", "3.10.0"]) {
    it(`find that Java ${release} no longer trusts our certificate`, async () =>
      using(await MixedEnsemble.lay([release, OURS, release]), async (mixed) => {
        const { keyStore, renew } = secure(mixed);
        const stranger = issue({ name: "Another root", isCa: true });
        await mixed.start(1, 3);
        const own = renew({}, `${keyStore}.2.pem`);
        mixed.configure({ "ssl.quorum.keyStore.location": own, sslQuorumReloadCertFiles: "true" });
        await mixed.start(2);
        await mixed.serving();
        renew({ issuer: stranger }, own);
        const { code, out } = await runStatus(addressesOf(mixed), "--may-stop", "1");
        assert.match(out, /member 2: it cannot reach the election port of member 3/);
        assert.equal(code, 1);
      }));
  }
});

describe("status of Java servers", { skip }, () => {
  for (const release of ["3.5.10", "3.9.6", "3.10.0"]) {
    it(`says no when the certificates of ${release} have expired`, async () =>
      using(
        await MixedEnsemble.lay([release, release, release], { ownHosts: true }),
        async (java) => {
          const end = Date.now() + 120_000;
          secure(java, {
            ...lasting(120),
            hosts: ["127.0.0.1", ...java.seats.map(({ host }) => host)],
          });
          const [{ clientPort, dir }] = java.seats;
          java.configure({ clientPort: `${clientPort}` });
          for (const seat of java.seats) Object.assign(seat, { clientPort });
          await java.startAll();
          const ask = () => runStatus(join(dir, "zoo.cfg"), "--may-stop", "1");
          const early = await ask();
          assert.match(early.out, /member 2: its certificate for members expires on/);
          assert.equal(early.code, 0, early.out);
          await wait(end + 1000 - Date.now());
          const late = await ask();
          assert.match(late.out, /^no: .*its certificate for members expired/m);
        },
      ));
  }

  for (const release of ["3.6.4", "3.9.6", "3.10.0"]) {
    it(`sees that a flush of a leader of ${release} hangs`, async () =>
      using(await MixedEnsemble.lay([release, release, release]), async (java) => {
        process.env.LD_PRELOAD = slowDiskLibrary(java.dir);
        await java.start(...java.sids).finally(() => delete process.env.LD_PRELOAD);
        await java.serving();
        const leader = await java.leader();
        const follower = java.sids.find((sid) => sid !== leader);
        await java.persist([follower], "/first");
        const ask = () => runStatus(addressesOf(java), "--may-stop", `${follower}`);
        const release = hangDisk(java, leader);
        await java.persist([follower], "/second");
        assert.match(
          (await ask()).out,
          new RegExp(`^no: .*member ${leader}: a flush has not`, "m"),
        );
        release();
        await statusWith(
          java,
          ({ findings }) => findings.every(({ code }) => code !== "disk-hangs"),
        );
        assert.equal((await ask()).code, 0);
      }));
  }
});
