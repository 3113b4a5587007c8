// Members that give up a silent leader after 4 s hold no election only because their machine is
// busy. Other processes want all cores and flush the same disk, clients write as fast as they can,
// and snapshots of a large tree follow each other. BUSY_MINUTES=30 gives the long run.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { launchWith } from "../support/memory/ensemble.ts";
import { startChild } from "../support/servers/child.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const MINUTES = Number(process.env.BUSY_MINUTES ?? 10);
const SPINNERS = Number(process.env.BUSY_SPINNERS ?? 2 * availableParallelism());
const ZNODES = 200_000;
const AT_ONCE = 200;
const SETTINGS = {
  tickTime: "1000",
  initLimit: "20",
  syncLimit: "4",
  maxSessionTimeout: "40000",
  snapCount: "50000",
  "autopurge.purgeInterval": "60s",
};

it(`a loaded ensemble on a busy machine keeps its leader for ${MINUTES} minutes`, async (t) => {
  const made = await MixedEnsemble.lay([OURS, OURS, OURS, OURS], {
    ...launchWith(""),
    observers: [4],
    settings: SETTINGS,
  });
  const flusher = 'while :; do dd if=/dev/zero of="$0" bs=1M count=64 conv=fsync status=none; done';
  const scripts = [...Array(SPINNERS).fill("while :; do :; done"), flusher];
  const hogs = [];
  let hasPassed = false;
  t.after(async () => {
    await Promise.all([made.close(), ...hogs.map((hog) => hog.stop())]);
    if (hasPassed) rmSync(made.dir, { recursive: true });
    else console.log(`# the logs are in ${made.dir}`);
  });
  await made.startAll();
  for (const script of scripts) {
    const command = ["sh", "-c", script, join(made.dir, "ballast")];
    hogs.push(startChild(command, { logFile: join(made.dir, "hogs.log") }));
  }
  const clients = made.sids.map((sid) => made.client([sid], { timeoutMs: 30_000 }));
  const epoch = (await clients[0].set("/", "")).mzxid >> 32n;
  const count = (text) => made.seats.map(({ server }) => server.log().split(text).length - 1);
  const before = count("LEADER ELECTION TOOK");
  const end = Date.now() + MINUTES * 60_000;
  let writes = 0;
  const failures = new Set();
  await Promise.all(clients.map(async (zk, i) => {
    const write = (n) => n < ZNODES ? zk.create(`/${n}`, "x".repeat(100)) : zk.set("/", `${n}`);
    while (Date.now() < end) {
      const results = await Promise.allSettled(
        Array.from({ length: AT_ONCE }, () => write(writes++)),
      );
      const reason = results.find(({ status }) => status === "rejected")?.reason;
      if (reason === undefined) continue;
      failures.add(`${new Date().toISOString()} at member ${i + 1}: ${reason.message}`);
      await sleep(1000);
    }
  }));
  console.log(`# ${writes} writes; suspicions of each member: ${count("the leader is silent")}`);
  assert.deepEqual(count("LEADER ELECTION TOOK"), before);
  assert.equal((await clients[0].set("/", "")).mzxid >> 32n, epoch);
  assert.deepEqual([...failures], []);
  hasPassed = true;
});
