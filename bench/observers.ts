// What observers cost the leader: its processor time and the bytes that it sends, for each write.
// Writes come one at a time. So the leader cannot send several together, which it would do more often
// on a busy machine, and each write has its full cost.
//
// Each observer is a process of `zkpeer observe --client-port`. Rounds with each number of observers
// alternate, and the median counts. Needs Linux and `ss`.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { freePorts } from "../tests/support/servers/java.ts";
import { MixedEnsemble, OURS } from "../tests/support/servers/mixed_ensemble.ts";
import { type Observer, startObserver } from "../tests/support/servers/observer.ts";
import { burstOf, LoadConnection, noErrors } from "./support/load.ts";
import { createAsk, setAsk } from "./support/measures.ts";
import { countOf, namesOf, optionsOf } from "./support/options.ts";
import { processorSeconds, residentBytes } from "./support/servers.ts";

const KINDS = ["3.9.5", OURS];
const COUNTS = [0, 1, 5, 20];
const SETTINGS = {
  tickTime: "2000",
  initLimit: "30",
  syncLimit: "10",
  maxSessionTimeout: "600000",
};
const WARM_UP_WRITES = 30_000;

const { options } = optionsOf({
  name: "observers",
  summary: "Measures what 1, 5 and 20 observers cost the leader of three voters",
  options: {
    only: { value: "KIND,...", help: "measure only these kinds of voters" },
    writes: { value: "N", help: "writes of 100 bytes in a round; 1000 by default" },
    rounds: { value: "N", help: "rounds with each number of observers; 3 by default" },
  },
  more: `The kinds: ${KINDS.join(", ")}.`,
});
const kinds = namesOf(options.only, KINDS);
const writes = countOf("--writes", options.writes, 1000);
const rounds = countOf("--rounds", options.rounds, 3);
const WRITE = burstOf([setAsk("/bench")]);

interface Cost {
  readonly microseconds: number;
  readonly bytes: number;
}

/** The bytes that the open connections of a quorum port have sent, without headers. */
function sentBytes(host: string, port: number): number {
  const text = execFileSync("ss", ["-tinH", "src", `${host}:${port}`], { encoding: "utf8" });
  return [...text.matchAll(/bytes_acked:(\d+)/g)].reduce((sum, [, n]) => sum + Number(n), 0);
}

async function round(mixed: MixedEnsemble, leader: number, writer: LoadConnection): Promise<Cost> {
  const { host, quorumPort } = mixed.seat(leader);
  const { pid } = mixed.server(leader);
  const [bytes, time] = [sentBytes(host, quorumPort), processorSeconds(pid)];
  await writer.oneAtATime([WRITE], writes);
  noErrors([writer]);
  return {
    microseconds: (processorSeconds(pid) - time) * 1e6 / writes,
    bytes: (sentBytes(host, quorumPort) - bytes) / writes,
  };
}

async function addObserver(mixed: MixedEnsemble): Promise<Observer> {
  const { host, dir } = mixed.seat(1);
  const [port] = await freePorts(1, host);
  const own = mkdtempSync(join(mixed.dir, "observer-"));
  return await startObserver(own, join(dir, "zoo.cfg"), "--client-port", `${host}:${port}`);
}

function spread(values: number[]): string {
  const sorted = values.map(Math.round).sort((a, b) => a - b);
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}

async function measure(kind: string, dir: string): Promise<void> {
  const how = { dir, settings: SETTINGS, jvmArgs: ["-Xmx1g"], isMeasured: true };
  const mixed = await MixedEnsemble.lay([kind, kind, kind], how);
  const observers: Observer[] = [];
  const stopObservers = (kept = 0) =>
    Promise.all(observers.splice(kept).map(({ child }) => child.stop()));
  try {
    await mixed.startAll();
    const leader = await mixed.leader();
    const { host, clientPort: port } = mixed.seat(leader % 3 + 1);
    const writer = await LoadConnection.open({ host, port });
    await writer.once(burstOf([createAsk("/bench")]));
    observers.push(await addObserver(mixed));
    await writer.oneAtATime([burstOf(Array(10).fill(setAsk("/bench")))], WARM_UP_WRITES / 10);
    const costs = COUNTS.map((): Cost[] => []);
    let resident = 0;
    for (let i = 0; i < rounds; i++) {
      // Every second pass goes downwards, so that a leader that still warms up favours no row.
      const rows = [...COUNTS.entries()];
      for (const [row, count] of i % 2 === 0 ? rows : rows.reverse()) {
        await stopObservers(count);
        while (observers.length < count) observers.push(await addObserver(mixed));
        costs[row].push(await round(mixed, leader, writer));
        for (const { child } of observers) {
          if (child.log().includes("lost the leader")) throw new Error(child.log());
          resident = Math.max(resident, residentBytes(child.pid));
        }
      }
    }
    await writer.close();
    console.log(`${kind}: an observer has up to ${resident >> 20} MiB resident`);
    for (const [row, count] of COUNTS.entries()) {
      const time = spread(costs[row].map(({ microseconds }) => microseconds));
      const bytes = spread(costs[row].map(({ bytes }) => bytes));
      console.log(`  ${count} observers: ${time} µs and ${bytes} bytes for each write`);
    }
  } finally {
    await stopObservers();
    await mixed.close();
  }
}

for (const kind of kinds) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-bench-observers-"));
  await measure(kind, dir).finally(() => rmSync(dir, { recursive: true, force: true }));
}
process.exit(0);
