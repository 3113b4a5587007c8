// Real servers under writes name the right cause: nothing on a quiet day, the disk if that is slow,
// and the processor if they are stopped or throttled.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { runHere } from "../support/fakes/io.ts";
import { lacking } from "../support/programs.ts";
import { makeLate } from "../support/servers/frozen.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";
import { until } from "../support/until.ts";

const SLOW_DISK = fileURLToPath(new URL("../support/servers/slow_disk.c", import.meta.url));
const SLOW_FSYNC = /fsync-ing the write ahead log/;
const LATE = /this server r[au]ns? late/;

const groups = fs.existsSync("/proc/self/cgroup")
  ? fs.readFileSync("/proc/self/cgroup", "utf8")
  : "";
const v1 = /^\d+:cpu(?:,cpuacct)?:(.*)$/m.exec(groups)?.[1];
const OWN = `/sys/fs/cgroup${v1 === undefined ? /^0::(.*)$/m.exec(groups)?.[1] : `/cpu${v1}`}`;
const GROUP = `${OWN}/zkpeer-${process.pid}`;
const QUOTA = `${GROUP}/${v1 === undefined ? "cpu.max" : "cpu.cfs_quota_us"}`;

function groupProblem() {
  try {
    fs.mkdirSync(GROUP);
  } catch (error) {
    return `no control group can be made: ${error}`;
  }
  const hasQuota = fs.existsSync(QUOTA);
  fs.rmdirSync(GROUP);
  return hasQuota ? false : "a new control group gets no quota here";
}

/** A server whose flushes take no time, unless its data directory has a file `slow`. */
async function underWrites(kind, work) {
  const ofMember = {
    standaloneEnabled: "false",
    initLimit: "10",
    syncLimit: "5",
    "server.1": `127.0.0.1:${(await freePorts(2)).join(":")}`,
  };
  const settings = {
    tickTime: "2000",
    "fsync.warningthresholdms": "250",
    "4lw.commands.whitelist": "*",
    ...kind === "member" && ofMember,
  };
  await inPlace(settings, async (place) => {
    fs.writeFileSync(`${place.dataDir}/myid`, "1");
    const library = `${place.dir}/slow_disk.so`;
    execFileSync("gcc", ["-shared", "-fPIC", "-o", library, SLOW_DISK]);
    const server = place.start({ before: `export LD_PRELOAD=${library}` });
    await server.waitServing();
    const zk = await place.client();
    let isOver = false;
    const writers = Array.from({ length: 20 }, async () => {
      while (!isOver) await zk.set("/", "x");
    });
    const status = async () => {
      const args = ["status", `127.0.0.1:${place.port}`, "--json", "--timeout", "30"];
      const { findings, notes } = JSON.parse((await runHere(args)).out);
      console.log(kind, findings, notes);
      return { codes: findings.map(({ code }) => code), reason: findings[0]?.reason, notes };
    };
    try {
      await work({ ...place, server, status });
    } finally {
      isOver = true;
      await Promise.all(writers);
    }
  });
}

for (const kind of ["standalone server", "member"]) {
  const skip = lacking("gcc");

  it(
    `a ${kind} says nothing on a quiet day, and then names a slow disk alone`,
    { skip },
    () =>
      underWrites(kind, async ({ server, status, dataDir }) => {
        await pause(8000);
        assert.deepEqual(await status(), { codes: [], reason: undefined, notes: [] });
        assert.doesNotMatch(server.log(), SLOW_FSYNC);
        fs.writeFileSync(`${dataDir}/slow`, "");
        await pause(6000);
        const { codes, notes } = await status();
        assert.deepEqual([codes, notes], [["disk-slow"], []]);
        assert.match(server.log(), SLOW_FSYNC);
        assert.doesNotMatch(server.log(), LATE);
      }),
  );

  it(
    `a ${kind} logs each of 12 pauses, and none as a slow fsync`,
    { skip },
    () =>
      underWrites(kind, async ({ server, status }) => {
        for (let pauses = 1; pauses <= 12; pauses++) {
          await makeLate(server, () => fourLetter(server.clientPort, "ruok"));
          await until(() => server.log().split("this server ran late").length === pauses + 1);
        }
        assert.doesNotMatch(server.log(), SLOW_FSYNC);
        assert.deepEqual((await status()).codes, ["member-late"]);
      }),
  );

  it(`a throttled ${kind} names its control group`, { skip: skip || groupProblem() }, async (t) => {
    fs.mkdirSync(GROUP);
    t.after(() => fs.rmdirSync(GROUP));
    await underWrites(kind, async ({ server, status }) => {
      fs.writeFileSync(QUOTA, "5000");
      fs.writeFileSync(`${GROUP}/cgroup.procs`, `${server.pid}`);
      await pause(15_000);
      const { codes, reason } = await status();
      assert.deepEqual(codes, ["member-late"]);
      assert.match(reason, /allows 0.05 processors, and was throttled/);
      assert.match(server.log(), /this server runs late .*was throttled/);
      assert.doesNotMatch(server.log(), SLOW_FSYNC);
      fs.writeFileSync(QUOTA, "200000");
      await pause(12_000);
      assert.deepEqual((await status()).codes, []);
    });
  });
}
