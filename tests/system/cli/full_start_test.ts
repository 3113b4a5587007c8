// A start on a full volume, after the operator has turned autopurge on. Java purges and serves.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { after, describe, it } from "node:test";
import { connect, startEnsemble } from "../../../mod.ts";
import { freePorts } from "../../support/servers/java.ts";
import { BIN, scriptEnv } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { mountProblem, onSmallDisk } from "../../support/servers/small_disk.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

const top = fs.mkdtempSync(`${tmpdir()}/zkpeer-full-`);
after(() => fs.rmSync(top, { recursive: true, force: true }));

const bin = process.env.ZKTEST_BUILT_HOME ? `${process.env.ZKTEST_BUILT_HOME}/bin` : BIN;
const ZNODES = 100;
const snapshotsIn = (dir) =>
  fs.readdirSync(`${dir}/version-2`).filter((name) => /^snapshot\.\w+$/.test(name))
    .sort((a, b) => parseInt(a.slice(9), 16) - parseInt(b.slice(9), 16));

/** Leaves a member's files with many snapshots in `dir`. */
async function writeHistory(dir) {
  await using ensemble = await startEnsemble({
    members: 1,
    settings: ["snapCount=4", "preAllocSize=8"],
  });
  await using zk = connect(ensemble.connectString);
  const { dataDir } = ensemble.members[0].peer.config;
  for (let at = 0; at < ZNODES; at++) await zk.create(`/n${at}`, "x".repeat(100));
  while (snapshotsIn(dataDir).length < 8) await zk.set("/n0", "y");
  await zk.close();
  await ensemble.stopMember(1);
  fs.cpSync(`${dataDir}/version-2`, `${dir}/version-2`, {
    recursive: true,
    filter: (path) => !/\.(tmp|lock)$/.test(path),
  });
}

const FILLERS = {
  blocks: (dir) => fs.appendFileSync(`${dir}/filler`, new Uint8Array(65536)),
  inodes: (dir, at) => fs.writeFileSync(`${dir}/filler${at}`, ""),
};

describe("a member on a volume without free", { skip: mountProblem() }, () => {
  for (const [what, fill] of Object.entries(FILLERS)) {
    it(`${what} purges and serves, as the rehearsal says`, async () => {
      const conf = fs.mkdtempSync(`${top}/`);
      const dir = `${conf}/data`;
      fs.mkdirSync(dir);
      const [port, quorum, election] = await freePorts(3);
      const cfg = `dataDir=${dir}\nstandaloneEnabled=false\ninitLimit=10\nsyncLimit=5\n` +
        `admin.enableServer=false\nserver.1=127.0.0.1:${quorum}:${election};127.0.0.1:${port}\n`;
      const env = { ...scriptEnv(), ZOO_LOG_DIR: what === "blocks" ? dir : conf };
      const script = (verb) => runCommand([`${bin}/zkServer.sh`, "--config", conf, verb], { env });
      const rehearse = () =>
        runCommand([...zkpeerCommand(), "serve", `${conf}/zoo.cfg`, "--dry-run"]);
      await onSmallDisk(dir, "16m,nr_inodes=400", async () => {
        await writeHistory(dir);
        fs.writeFileSync(`${dir}/myid`, "1");
        // The newest snapshot looks complete, but the start needs an older one.
        const before = snapshotsIn(dir);
        const newest = `${dir}/version-2/${before.at(-1)}`;
        const bytes = fs.readFileSync(newest);
        bytes[bytes.lastIndexOf("xxxx")] ^= 1;
        fs.writeFileSync(newest, bytes);
        assert.throws(() => {
          for (let at = 0;; at++) fill(dir, at);
        }, /ENOSPC|No space/);

        fs.writeFileSync(`${conf}/zoo.cfg`, cfg);
        assert.equal((await rehearse()).code, 10);
        fs.appendFileSync(`${conf}/zoo.cfg`, "autopurge.purgeInterval=1\ndiskReserveSize=0\n");
        const rehearsal = await rehearse();
        assert.equal(rehearsal.code, 5, rehearsal.said); // it would start, and no server runs
        assert.deepEqual(snapshotsIn(dir), before);
        try {
          const start = await script("start");
          assert.equal(start.code, 0, start.said);
          await using zk = connect(`127.0.0.1:${port}`);
          await zk.create("/new");
          assert.equal((await zk.children("/")).length, ZNODES + 2);
          assert.match(fs.readFileSync(`${dir}/zookeeper_server.pid`, "utf8"), /^\d+$/);
        } finally {
          await script("stop");
        }
      });
    });
  }
});
