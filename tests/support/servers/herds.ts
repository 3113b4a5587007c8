// Real servers in real control groups under the herds of the benchmark. interop/herds_test.ts and
// soak/herds_test.ts choose the rows.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { CpuLimit } from "../../../bench/bad_day/cpu_limit.ts";
import { LOADS } from "../../../bench/herds/loads.ts";
import { startHerd } from "../../../bench/herds/neighbours.ts";
import { secured } from "../../../bench/support/servers.ts";
import { procText } from "../../../lib/host/system/proc.ts";
import { connect } from "../../../mod.ts";
import { eventually } from "../until.ts";
import { startChild } from "./child.ts";
import { fourLetter, freePorts } from "./java.ts";
import { memoryGroup, memoryGroupProblem } from "./memory_group.ts";
import { zkpeerCommand } from "./zkpeer.ts";

const HOST = "127.0.0.1";

/** Starts servers, each inside what `inside` gives, and calls `use` when all serve. */
export async function withServers({ count, runtime, inside, settings = {} }, use) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-herds-"));
  const tls = secured(join(dir, "stores"));
  const ports = await freePorts(4 * count);
  const all = Array.from({ length: count }, (_, i) => ports.slice(4 * i, 4 * i + 4));
  const members = all.map(([, , quorum, election], i) => [
    `server.${i + 1}`,
    `${HOST}:${quorum}:${election}`,
  ]);
  const program = zkpeerCommand(runtime);
  const servers = all.map(([clientPort, secureClientPort], i) => {
    const dataDir = join(dir, `${i + 1}`);
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "myid"), `${i + 1}`);
    const keys = {
      ...{ dataDir, clientPort, secureClientPort, tickTime: 2000, initLimit: 10, syncLimit: 5 },
      ...{ clientPortAddress: HOST, secureClientPortAddress: HOST, "admin.enableServer": false },
      ...{ maxClientCnxns: 0, maxSessionTimeout: 600_000, ...tls.settings, ...settings },
    };
    const lines = [...Object.entries(keys), ...count > 1 ? members : []];
    writeFileSync(join(dataDir, "zoo.cfg"), lines.map((pair) => `${pair.join("=")}\n`).join(""));
    const child = startChild(inside([...program, "serve", join(dataDir, "zoo.cfg")], i), {
      logFile: join(dataDir, "log"),
      env: { MALLOC_MMAP_THRESHOLD_: "131072" },
    });
    return {
      child,
      plain: { host: HOST, port: clientPort },
      secure: { host: HOST, port: secureClientPort, authority: tls.authority },
      srvr: () => fourLetter(clientPort, "srvr").catch(() => ""),
    };
  });
  try {
    for (const { child, srvr } of servers) {
      await eventually(async () => /Mode: /.test(await srvr()), child.log, 120_000);
    }
    await use(servers);
  } finally {
    await Promise.all(servers.map(({ child }) => (child.kill("SIGKILL"), child.exited)));
    rmSync(dir, { recursive: true, force: true });
  }
}

async function run(plan) {
  const herd = await startHerd({ ...plan, forMs: 0 });
  try {
    const { answers, lost, seconds } = await herd.ask();
    assert.deepEqual({ answers, lost }, { answers: LOADS[plan.load].clients, lost: 0 });
    return seconds;
  } finally {
    herd.stop();
  }
}

export function testHerdInMemory(runtime, load, port) {
  const title = `a ${load} on the ${port} port fits into 512 MiB, on ${runtime}`;
  it(title, { skip: memoryGroupProblem() }, async (t) => {
    await using group = memoryGroup(512);
    const inside = (command) => group.inside(...command);
    await withServers({ count: 1, runtime, inside }, async ([server]) => {
      const seconds = await run({ target: server[port], load });
      assert.deepEqual([group.kills(), server.child.exit()], [0, null]);
      assert.doesNotMatch(server.child.log(), /closing a client connection/);
      const peak = /VmHWM:\s*(\d+)/.exec(procText(`${server.child.pid}/status`))?.[1] >> 10;
      t.diagnostic(`${seconds.toFixed(1)} s, at most ${peak} MiB with the program's code`);
    });
  });
}

export function testWave(runtime, settings) {
  const title = `2,000 TLS clients depose no leader with half a core, on ${runtime}`;
  it(`${title}, with ${JSON.stringify(settings)}`, async (t) => {
    const limits = Array.from({ length: 3 }, () => new CpuLimit(0.5));
    const inside = (command, i) => limits[i].inside(command);
    try {
      await withServers({ count: 3, runtime, inside, settings }, async (servers) => {
        const modes = await Promise.all(servers.map(({ srvr }) => srvr()));
        const at = modes.findIndex((text) => text.includes("Mode: leader"));
        const { plain, secure } = servers[at];
        await using zk = connect(`${HOST}:${servers[(at + 1) % 3].plain.port}`);
        const epochNow = async () => (await zk.set("/", "")).mzxid >> 32n;
        const before = await epochNow();
        const seconds = await run({ target: plain, arrivesAt: secure, load: "wave" });
        assert.ok(limits[at].timesThrottled > 0, "the limit has stopped the leader");
        assert.equal(await epochNow(), before);
        t.diagnostic(`${seconds.toFixed(1)} s`);
      });
    } finally {
      for (const limit of limits) await limit.remove();
    }
  });
}
