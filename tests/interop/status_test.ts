// `zkpeer status` names each fault of a real ensemble, and calls it healthy again afterwards.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { startServer as embed } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare, startServer } from "../support/servers/java.ts";
import { MixedEnsemble } from "../support/servers/mixed_ensemble.ts";
import { slowDiskLibrary } from "../support/servers/secured.ts";
import { mountProblem, onSmallDisk } from "../support/servers/small_disk.ts";
import { addressesOf, becomes, runStatus, WITHOUT_FLUSHES } from "../support/status.ts";

const skip = javaUnavailable() ?? false;
const RELEASE = "3.9.6";

describe("status of three Java servers", { skip }, () => {
  let java: MixedEnsemble;
  let all: string;
  let leader: number;
  let one: number;
  let other: number;

  const mayStop = async (sid: number) => (await runStatus(all, "--may-stop", `${sid}`)).code === 0;
  const inData = (name: string) => join(java.seat(one).dataDir, name);

  /** Waits for a state in which only `sid` is blamed. */
  async function blames(sid: number, wanted: string) {
    const { members } = await becomes(all, wanted);
    assert.deepEqual(members.filter(({ findings }) => findings.length).map(({ id }) => id), [
      `${sid}`,
    ]);
  }

  async function recovers() {
    // A Java server that leads nobody waits for initLimit, which is very long here.
    for (const sid of java.sids) {
      await java.serving([sid], 15_000).catch(async () => {
        await java.kill(sid);
        await java.start(sid);
      });
    }
    await java.serving();
    const { members } = await becomes(all, "healthy");
    leader = Number(members.find(({ role }) => role === "leader").id);
    [one, other] = java.sids.filter((sid) => sid !== leader);
  }

  async function restart(meanwhile = () => {}) {
    await java.kill(one);
    meanwhile();
    await java.start(one);
  }

  async function misconfigure(change: (cfg: string) => string) {
    await java.kill(one);
    const seat = java.seat(one);
    const cfg = change(readFileSync(join(seat.dir, "zoo.cfg"), "utf8"));
    seat.server = startServer(await prepare(RELEASE), { ...seat, clientHost: seat.host, cfg });
    await seat.server.waitServing();
  }

  const wipe = () => rmSync(inData("version-2"), { recursive: true });

  before(async () => {
    const jvmArgs = [`-Dzookeeper.testingonly.initialZxid=${0xfff00000}`];
    const settings = { initLimit: "400", syncLimit: "400", preAllocSize: "64" };
    java = await MixedEnsemble.lay([RELEASE, RELEASE, RELEASE], { doors: true, jvmArgs, settings });
    all = addressesOf(java);
    process.env.LD_PRELOAD = slowDiskLibrary(java.dir);
    await java.start(3);
    jvmArgs.pop();
    await java.start(1);
    await java.serving([1, 3]);
    await java.start(2);
    await java.serving();
  });

  after(async () => {
    delete process.env.LD_PRELOAD;
    await java.close();
    rmSync(java.dir, { recursive: true });
  });

  it("sees a zxid counter near its end", async () => {
    await java.persist([3], "/first");
    await blames(3, "degraded zxid-near-end");
    assert.equal(await mayStop(3), true);
  });

  it("sees a member down, the last spare voter gone, and then no quorum", async () => {
    await java.kill(3);
    await blames(3, "degraded member-down no-spare-voter");
    assert.deepEqual([await mayStop(1), await mayStop(3)], [false, true]);
    java.sever(1, 2);
    await becomes(all, "down no-quorum member-down");
    java.heal();
    await java.start(3);
    await recovers();
  });

  it("sees a member that lags", async () => {
    java.cut(leader, one);
    await java.persist([leader], "/missed");
    await blames(one, "degraded member-lags");
    assert.equal(await mayStop(other), false);
    java.heal();
    await recovers();
  });

  it("sees a slow disk", async () => {
    await using zk = java.client([leader]);
    let isOver = false;
    const writing = (async () => {
      for (; !isOver; await wait(50)) await zk.set("/first", "x");
    })();
    try {
      writeFileSync(inData("slow"), "");
      await blames(one, "degraded disk-slow");
      rmSync(inData("slow"));
      await recovers();
    } finally {
      isOver = true;
      await writing;
    }
  });

  it("sees a member that stays in a sync", async () => {
    await restart(() => writeFileSync(inData("stuck"), ""));
    await blames(one, "degraded member-syncing no-spare-voter");
    rmSync(inData("stuck"));
    await recovers();
  });

  it("sees differing digests", async () => {
    await using zk = java.client([leader]);
    await zk.create("/marked", "mark-bdb");
    const files = () => readdirSync(inData("version-2")).map((name) => inData(`version-2/${name}`));
    const isLogged = () =>
      Promise.resolve(files().some((file) => readFileSync(file).includes("mark-bdb")));
    await java.eventually("the write is in the log", 60_000, isLogged);
    await restart(() => {
      for (const file of files()) {
        const bytes = readFileSync(file);
        if (!bytes.includes("mark-bdb")) continue;
        bytes.write("mark-cbc", bytes.indexOf("mark-bdb")); // this keeps the Adler-32 checksum
        writeFileSync(file, bytes);
      }
    });
    await java.serving();
    await Promise.all(Array.from({ length: 130 }, () => zk.set("/first", "y")));
    await java.word(one, "srst"); // so that `hash` must show it, and not the counter
    await blames(one, "degraded digests-differ");
    await restart(wipe);
    await recovers();
  });

  it("sees members that disagree on the membership, and two leaders", async () => {
    await misconfigure((cfg) => `${cfg}group.1=1:2:3\nweight.${leader}=5\n`);
    await becomes(all, "degraded memberships-differ");
    // By the weights that one member has, the leader alone is a quorum, and none exists without it.
    assert.deepEqual([await mayStop(other), await mayStop(leader)], [true, false]);
    const others = new RegExp(`^(server\\.[^${one}]|group|weight).*\n`, "gm");
    java.sever(one, leader);
    java.sever(one, other);
    await misconfigure((cfg) => `${cfg.replace(others, "")}standaloneEnabled=false\n`);
    await becomes(all, "down two-leaders memberships-differ");
    await restart(wipe);
    java.heal();
    await recovers();
  });
});

for (const release of rows(["3.4.14", "3.5.10", "3.9.7", "3.10.0"], ["3.4.14"])) {
  it(`status needs only srvr from Java ${release}`, { skip }, async () => {
    const java = await MixedEnsemble.lay([release, release, release], {
      ownHosts: true,
      settings: WITHOUT_FLUSHES,
    });
    try {
      // As in production, all members have the same client port, and their lines do not name it.
      const [{ host, clientPort, dir }] = java.seats;
      java.configure({ clientPort: `${clientPort}`, "4lw.commands.whitelist": "srvr" });
      for (const seat of java.seats) Object.assign(seat, { clientPort });
      await java.startAll();
      const cfg = join(dir, "zoo.cfg");
      const { members, unknown } = await becomes(cfg, "healthy");
      assert.deepEqual(
        members.map((m) => [m.id, m.server, m.release, m.dataBytes]),
        ["1", "2", "3"].map((id) => [id, "Java", release, null]),
      );
      assert.match(unknown[0].advice, /add mntr to 4lw.commands.whitelist/);
      await becomes(addressesOf(java), "healthy");
      await becomes(
        `${host}:${clientPort}`,
        release === "3.4.14" ? "degraded not-asked" : "healthy",
      );
      const unsure = await runStatus(cfg, "--may-stop", "2");
      assert.match(unsure.out, /^unsure: .*could not be checked: add mntr.*--accept-unchecked$/m);
      assert.equal(unsure.code, 4);
      assert.equal((await runStatus(cfg, "--may-stop", "2", "--accept-unchecked")).code, 0);
      await java.kill(1);
      await becomes(addressesOf(java), "degraded member-down no-spare-voter");
      assert.equal((await runStatus(cfg, "--may-stop", "2", "--accept-unchecked")).code, 1);
    } finally {
      await java.close();
      rmSync(java.dir, { recursive: true });
    }
  });
}

it("status sees the full disk of a zkpeer", { skip: mountProblem() }, async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-status-"));
  await onSmallDisk(dataDir, "8m", async () => {
    await using server = await embed({
      dataDir,
      settings: ["4lw.commands.whitelist=mntr", "diskReserveSize=2048"],
    });
    writeFileSync(join(dataDir, "ballast"), new Uint8Array(7 << 20));
    await becomes(server.connectString, "degraded disk-full");
    rmSync(join(dataDir, "ballast"));
    await becomes(server.connectString, "healthy");
  }).finally(() => rmSync(dataDir, { recursive: true }));
});
