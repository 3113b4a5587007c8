// Without any limit, V8 lets garbage pile up to several times what lives. A quiet member with a small
// tree must still stay within what sizing.md says. QUIET_MINUTES=60 gives the long run.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { launchWith } from "../support/memory/ensemble.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const MINUTES = Number(process.env.QUIET_MINUTES ?? 10);

const residentMib = ({ pid }) =>
  /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1] >> 10;

it("members with 2,000 znodes and 60 requests a second stay below 256 MiB", async (t) => {
  const made = await MixedEnsemble.lay([OURS, OURS, OURS], launchWith(""));
  t.after(() => made.close().then(() => rmSync(made.dir, { recursive: true })));
  await made.startAll();
  const clients = made.sids.map((sid) => made.client([sid]));
  for (let n = 0; n < 2000; n++) await clients[0].create(`/${n}`, "x".repeat(100));
  let most = 0;
  for (let n = 0, end = Date.now() + MINUTES * 60_000; Date.now() < end; n++) {
    const path = `/${n % 2000}`;
    const reads = clients.map((zk) => zk.get(path, true));
    await Promise.all([...reads, clients[n % 3].set(path, `${n}`.repeat(20)), wait(66)]);
    if (n % 15 > 0) continue;
    await Promise.all(made.sids.map((sid) => made.gauges(sid)));
    most = Math.max(most, ...made.seats.map(({ server }) => residentMib(server)));
    assert.ok(most < 256, `a member has ${most} MiB`);
  }
  console.log(`# at most ${most} MiB`);
});
