// An ordinary day: minutes of a light, steady load (load.ts). Short rounds at full speed never meet
// the upkeep that a server does once a minute. All ensembles get the load at the same time, so a
// stall of the machine shows in each of them.

import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { secondsOf } from "../support/contest.ts";
import type { Kind } from "../support/ensembles.ts";
import { nodes } from "../support/measures.ts";
import { fill } from "../support/million.ts";
import { residentBytes } from "../support/servers.ts";
import { type Expected, percentile, type Row, rowsOf } from "../support/table.ts";
import { isCompiling, watchThreads } from "../support/threads.ts";
import { OrdinaryLoad, RATE } from "./load.ts";
import { type Site, startSite } from "./site.ts";
import { longestOwnWait } from "./stalls.ts";

export const DAYS = [
  {
    name: "ordinary-day",
    title: `minutes of ${RATE} requests a second, and no client at all`,
    hasTls: false,
  },
  { name: "ordinary-day-tls", title: "the same with TLS for clients and members", hasTls: true },
] as const;

export interface DayPlan {
  readonly name: string;
  readonly hasTls: boolean;
  readonly minutes: number;
  /** Further znodes, which the load does not touch. */
  readonly znodes: number;
}

/** Rounds of the same load at a higher speed, until Java's compilers are quiet. */
const WARM = { speed: 20, roundMs: 10_000, roundsMin: 4, roundsMax: 30 };
const SETTLE_MS = 20_000;
const IDLE_MS = 20_000;
const MEMORY_EVERY_MS = 2000;
const MONITOR_EVERY_MS = 15_000;
/** A pause that the monitor causes must not look like a stall of the machine. */
const MONITOR_GAP_MS = 1000;
const MIB = 2 ** 20;

/** The last of `kinds` is the one that the others are compared with. */
export async function ordinaryDay(
  kinds: readonly Kind[],
  root: string,
  plan: DayPlan,
): Promise<Row[]> {
  const sites: Site[] = [];
  try {
    for (const [i, kind] of kinds.entries()) {
      sites.push(await startSite(kind, join(root, `${plan.name}-${i}`), plan.hasTls));
    }
    for (const { targets: [target] } of sites) {
      await nodes(target);
      if (plan.znodes > 0) await fill(target, plan.znodes);
    }
    return await measure(sites, plan);
  } finally {
    await Promise.all(sites.map((site) => site.stop()));
  }
}

async function warm(sites: readonly Site[], loads: readonly OrdinaryLoad[]): Promise<void> {
  for (let round = 1; round <= WARM.roundsMax; round++) {
    const workSince = watchThreads(sites[sites.length - 1].pids());
    for (const load of loads) await load.run(WARM.roundMs, WARM.speed);
    if (round >= WARM.roundsMin && !isCompiling(workSince())) return;
  }
  console.error("  Java's compilers are still at work, so its figures are too high");
}

async function measure(sites: readonly Site[], plan: DayPlan): Promise<Row[]> {
  const loads = sites.map(({ targets }) => new OrdinaryLoad(targets));
  await Promise.all(loads.map((load) => load.begin()));
  await warm(sites, loads);
  await Promise.all(loads.map((load) => load.run(SETTLE_MS)));
  console.error(`  ${plan.name}: ${plan.minutes} min`);
  const memory = sites.map((): number[] => []);
  const ms = plan.minutes * 60_000;
  const busy = await shareOfCore(sites, () =>
    Promise.all([
      ...loads.map((load) => load.run(ms)),
      repeat(
        ms,
        MEMORY_EVERY_MS,
        () => sites.forEach((site, i) => memory[i].push(memberMib(site))),
      ),
      repeat(ms, MONITOR_EVERY_MS, async () => {
        for (const site of sites) await site.monitor().then(() => wait(MONITOR_GAP_MS));
      }),
    ]));
  await Promise.all(loads.map((load) => load.end()));
  const threads = sites.map((site) => watchThreads(site.pids()));
  const idle = await shareOfCore(sites, () => wait(IDLE_MS));
  const wakeUps = threads.map((workSince) => workSince().wakeUps * 1000 / IDLE_MS);

  const rows = (key: string, what: string, unit: string, expected: Expected, of: number[]): Row[] =>
    rowsOf(
      {
        name: `${plan.name}-${key}`,
        title: `${plan.hasTls ? "TLS: " : ""}${what}`,
        unit,
        expected,
      },
      sites,
      of.map((figure) => [figure]),
    );
  const waits = (kind: "reads" | "writes", share: number): number[] =>
    loads.map((load) => percentile(Float64Array.from(load[kind].ms).sort(), share));
  const other = loads[loads.length - 1].reads;
  const own = loads.map(({ reads }) => longestOwnWait(reads, reads === other ? null : other));
  const limit = Math.max(50, own[own.length - 1]);
  const peak = (from: number, to: number): number[] =>
    memory.map((all) => Math.max(...all.slice(from * all.length, to * all.length)));
  const [early, late] = [peak(0.25, 0.5), peak(0.75, 1)];
  return [
    ...rows("longest-read", "longest read", "ms", null, waits("reads", 100)),
    ...rows("own-read", "the same without stalls of both", "ms", { value: Math.ceil(limit) }, own),
    ...rows("p999-read", "p99.9 of reads", "ms", null, waits("reads", 99.9)),
    ...rows("p50-read", "median read", "ms", null, waits("reads", 50)),
    ...rows("longest-write", "longest write", "ms", null, waits("writes", 100)),
    ...rows("p999-write", "p99.9 of writes", "ms", null, waits("writes", 99.9)),
    ...rows("p50-write", "median write", "ms", null, waits("writes", 50)),
    ...rows("busy", "processor time of all three", CORE, { atMost: plan.hasTls ? 1 : .85 }, busy),
    ...rows("idle", "the same without clients", CORE, null, idle),
    ...rows("wake-ups", "their wake-ups", "a second", { atMost: .9 }, wakeUps),
    ...rows("early-memory", "memory of a member, second quarter", "MiB", null, early),
    ...rows("memory", "the same, last quarter", "MiB", { value: 160 }, late),
  ];
}

const CORE = "% of a core";

async function repeat(ms: number, everyMs: number, task: () => unknown): Promise<void> {
  for (let left = ms; left >= everyMs; left -= everyMs) await Promise.all([task(), wait(everyMs)]);
}

async function shareOfCore(
  sites: readonly Site[],
  work: () => Promise<unknown>,
): Promise<number[]> {
  const [begun, before] = [performance.now(), sites.map(secondsOf)];
  await work();
  const seconds = (performance.now() - begun) / 1000;
  return sites.map((site, i) => 100 * (secondsOf(site) - before[i]) / seconds);
}

/** The mean of the members' resident memory. */
function memberMib(site: Site): number {
  const pids = site.pids();
  return pids.reduce((sum, pid) => sum + residentBytes(pid), 0) / pids.length / MIB;
}
