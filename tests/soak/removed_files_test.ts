// Rehearsals beside Java servers whose files are whole or gone, and Java's purge beside a zkpeer.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { ZkClient } from "../../lib/client/client.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { FILES_GONE } from "../../lib/server/store/file_keeper.ts";
import { runHere } from "../support/fakes/io.ts";
import { fourLetter, javaUnavailable, prepare, runJava } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { rehearsalOf } from "../support/servers/swaps.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";

const skip = javaUnavailable();
/** Java 3.4 writes logs before it has a snapshot. */
const TRUST = ["--set", "snapshot.trust.empty=true"];

/** Creates and deletes znodes until `work` has ended. */
async function whileBusy(zk, work) {
  let isOver = false;
  const writing = (async () => {
    while (!isOver) await zk.delete(await zk.create("/busy", "", { sequential: true }));
  })();
  try {
    await work();
  } finally {
    isOver = true;
    await writing;
  }
}

for (const version of ["3.4.14", "3.9.5"]) {
  it(`a rehearsal beside Java ${version} fails only if its logs are gone`, { skip }, async () => {
    const dir = fs.mkdtempSync(`${tmpdir()}/zkpeer-removed-`);
    const made = await ensemble([version, version], { dir, settings: { syncLimit: "30" } });
    const connect = async () => {
      const servers = made.members.map(({ host, clientPort: port }) => ({ host, port }));
      const zk = new ZkClient(new HostNetwork(), new HostClock(), { servers, timeoutMs: 10_000 });
      await zk.connected();
      return zk;
    };
    const expect = async (wanted, pattern, members = made.members) => {
      for (const member of members) {
        const { code, said } = await runCommand([
          ...rehearsalOf(`${member.dir}/zoo.cfg`),
          ...TRUST,
        ]);
        // A swap opens the AdminServer, which 3.4 lacks.
        const isInDoubt = version.startsWith("3.4") || /no write in its epoch/.test(said);
        assert.equal(code, wanted === 0 && isInDoubt ? 5 : wanted, said);
        assert.match(said, pattern);
        assert.doesNotMatch(said, /was not compared with the files/);
      }
    };
    /** Runs `work` while these logs are elsewhere. */
    const without = async ({ dataDir }, pattern, work) => {
      const names = fs.readdirSync(`${dataDir}/version-2`).filter((name) => pattern.test(name));
      for (const name of names) fs.renameSync(`${dataDir}/version-2/${name}`, `${dir}/${name}`);
      await work();
      for (const name of names) fs.renameSync(`${dir}/${name}`, `${dataDir}/version-2/${name}`);
    };
    const LESS = /^error: the files have less than the running server/m;
    try {
      const zk = await connect();
      for (let i = 0; i < 20; i++) await zk.create(`/n${i}`, "");
      await whileBusy(zk, async () => {
        await expect(0, /Nothing was found/);
        await without(made.members[0], /^log\./, () => expect(1, LESS, [made.members[0]]));
      });
      const logs = `${made.members[0].dataDir}/version-2`;
      const [open] = fs.readdirSync(logs).filter((name) => name.startsWith("log."));
      fs.copyFileSync(`${logs}/${open}`, `${dir}/copy`);
      fs.renameSync(`${dir}/copy`, `${logs}/${open}`);
      await expect(1, /^error: the running server writes to .* \(deleted\)/m, [made.members[0]]);
      await zk.close();

      await made.stop(1);
      await made.start(1);
      await made.member(2).server.waitServing();
      const leader = made.member(await made.leader());
      assert.match(await fourLetter(leader.clientPort, "srvr", leader.host), /^Zxid: 0x\w+0{8}$/m);
      await expect(0, /Nothing was found/);
      await without(leader, /^(log\.|snapshot\.(?!0$))/, () => expect(1, LESS, [leader]));
    } finally {
      await made.stopAll();
      fs.rmSync(dir, { recursive: true, force: true });
    }
  });
}

it(
  "Java's purge and ours raise no alarm in a busy zkpeer",
  { skip },
  () =>
    inPlace({ snapCount: "50", preAllocSize: "64" }, async (place) => {
      const server = place.start();
      await server.waitServing();
      const zk = await place.client();
      const first = `${place.dataDir}/version-2/log.1`;
      for (let i = 0; i < 300; i++) await zk.create(`/n${i}`, "");
      await whileBusy(zk, async () => {
        const main = "org.apache.zookeeper.server.PurgeTxnLog";
        await runJava(await prepare("3.9.5"), main, [place.dataDir, "-n", "3"]);
        assert.equal(fs.existsSync(first), false);
        const { code, err } = await runHere(["purge", place.cfgFile, "--keep", "3"]);
        assert.equal(code, 0, err);
      });
      await server.stop(); // it looks once more
      assert.equal(server.log().includes(FILES_GONE), false);
    }),
);
