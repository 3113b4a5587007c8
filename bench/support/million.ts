// The cost of a large tree: memory with a million znodes or more, the time to load them at a restart,
// and what clients get while a snapshot of them is written.

import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { wholeSnapshots } from "../../lib/server/store/snapshot/reader.ts";
import { inTurn, type Side, sideOf } from "./contest.ts";
import { type Burst, burstOf, LoadConnection, noErrors, openSpread, type Target } from "./load.ts";
import { createAsk, getAsk, type Scene, setAsk } from "./measures.ts";
import { type Contender, residentBytes, type Running } from "./servers.ts";
import { type Expected, type Row, rowsOf, shown } from "./table.ts";

const PER_PARENT = 1000;
const MIB = 2 ** 20;
const NO_SNAPSHOTS = { snapCount: "100000000" };
const GET = burstOf([getAsk("/million/group-0/node-0000000001")]);
const setsOf = (count: number): Burst =>
  burstOf(Array.from({ length: count }, () => setAsk("/million/group-0")));
const disk = new HostDisk();

/** What the sessions got in one round. */
interface Served {
  readonly rate: number;
  readonly longestMs: number;
  readonly tookMs: number;
}

export async function million(
  contenders: readonly Contender[],
  root: string,
  count: number,
  rounds: number,
): Promise<Row[]> {
  const rows: Row[] = [];
  const add = (name: string, title: string, unit: string, expected: Expected, of: number[][]) =>
    rows.push(...shown(rowsOf({ name, title, unit, expected }, contenders, of)));
  const dirs = contenders.map((_, i) => join(root, `million-${i}`));
  const [created, restarted, starts] = [0, 1, 2].map(() => dirs.map((): number[] => []));
  const running: Running[] = [];
  try {
    for (const [i, contender] of contenders.entries()) {
      console.error(`  ${contender.label}: creating ${count} znodes`);
      running[i] = await contender.start(dirs[i], NO_SNAPSHOTS);
      await fill(running[i].target, count);
      created[i].push(await memoryAtRest(running[i]));
    }
    // The first start reads the log and is not counted. Each start writes a snapshot for the next.
    for (let round = -1; round < rounds; round++) {
      for (const [i, contender] of contenders.entries()) {
        await running[i].server.stop();
        running[i] = await contender.start(dirs[i]);
        const memory = await memoryAtRest(running[i]);
        if (round < 0) continue;
        starts[i].push(running[i].startMs);
        restarted[i].push(memory);
      }
    }
    add("memory", `memory, ${count} znodes created`, "MiB", { atMost: 0.6 }, created);
    add("memory-restarted", "memory after a restart", "MiB", { atMost: 0.3 }, restarted);
    add("load", "start to first answer with them", "ms", { atMost: 0.6 }, starts);

    const sides = running.map((one, i) => ({ ...sideOf(contenders[i], one), running: one }));
    const measure = async (sessions: number, burst: Burst, during = nextSnapshot) => {
      const scene = (side: Side & { running: Running }) =>
        served(side.running, sessions, burst, during);
      const { figures } = await inTurn(sides, { warm: 1, counted: rounds }, scene);
      return (field: keyof Served) => figures.map((all) => all.map((round) => round[field]));
    };
    const reads = await measure(1, GET);
    add("pause", "longest wait during a snapshot", "ms", { value: 20 }, reads("longestMs"));
    const quiet = await measure(1, GET, someSeconds);
    add("quiet", "longest wait without one", "ms", null, quiet("longestMs"));
    add("snapshot", "the snapshot took", "ms", null, reads("tookMs"));
    for (
      const [name, sessions, size] of [["one at a time", 1, 1], ["pipelined", 8, 100]] as const
    ) {
      const writes = await measure(sessions, setsOf(size));
      const key = `snapshot-set-${size === 1 ? "single" : "pipelined"}`;
      add(key, `setData during a snapshot, ${name}`, "/s", { atLeast: 1.5 }, writes("rate"));
      add(`${key}-pause`, "longest wait then", "ms", { atMost: 1 }, writes("longestMs"));
      add(`${key}-took`, "the snapshot took then", "ms", null, writes("tookMs"));
    }
  } finally {
    await Promise.all(running.map(({ server }) => server.stop()));
  }
  return rows;
}

export async function fill(target: Target, count: number): Promise<void> {
  const connection = await LoadConnection.open(target, 120_000);
  const parents = Math.ceil(count / PER_PARENT);
  await connection.once(burstOf([createAsk("/million")]));
  await connection.close();
  await Promise.all([0, 1].map(async (lane) => {
    const connection = await LoadConnection.open(target, 120_000);
    for (let parent = lane; parent < parents; parent += 2) {
      const path = `/million/group-${parent}`;
      const children = Array.from(
        { length: PER_PARENT - 1 },
        (_, i) => createAsk(`${path}/node-${String(i).padStart(10, "0")}`),
      );
      await connection.once(burstOf([createAsk(path), ...children]));
    }
    if (connection.errors > 0) throw new Error(`${connection.errors} creates were refused`);
    await connection.close();
  }));
}

/** In MiB. */
async function memoryAtRest(running: Running): Promise<number> {
  await whenNoSnapshotRuns(running);
  await wait(3000);
  return residentBytes(running.server.pid) / MIB;
}

/** Resolves when the time to measure begins, with a function that says whether it is over. */
type Period = (running: Running) => Promise<() => boolean>;

const someSeconds: Period = () => {
  const end = performance.now() + 2000;
  return Promise.resolve(() => performance.now() > end);
};

/** Writes until the server begins a snapshot. */
const nextSnapshot: Period = async (running) => {
  const before = newestWhole(running);
  const writer = await LoadConnection.open(running.target);
  const sets = setsOf(500);
  while (snapshotNames(running).length === 1) await writer.once(sets);
  writer.destroy();
  return () => newestWhole(running) !== before;
};

/** Each session sends a burst, waits for its replies, and sends the next. */
async function served(
  running: Running,
  sessions: number,
  burst: Burst,
  during: Period,
): Promise<Scene<Served>> {
  const connections = await openSpread([running.target], sessions);
  return {
    round: async () => {
      const hasEnded = await during(running);
      const begun = performance.now();
      let [isOver, count, longestMs] = [false, 0, 0];
      await Promise.all([
        until(running, () => isOver = hasEnded()),
        ...connections.map(async (connection) => {
          do {
            const ms = await connection.once(burst);
            longestMs = Math.max(longestMs, ms);
            count += burst.count;
          } while (!isOver);
        }),
      ]);
      const tookMs = performance.now() - begun;
      noErrors(connections);
      await whenNoSnapshotRuns(running);
      return { rate: 1000 * count / tookMs, longestMs, tookMs };
    },
    end: async () => void await Promise.all(connections.map((one) => one.close())),
  };
}

const folderOf = (running: Running): string => join(running.dataDir, "version-2");

const snapshotNames = (running: Running): string[] =>
  readdirSync(folderOf(running)).filter((name) => name.startsWith("snapshot."));

const newestWhole = (running: Running): string =>
  wholeSnapshots(disk, folderOf(running), 1)[0].name;

/**
 * Leaves only the newest snapshot, and flushes it. Java does not flush its snapshots, and the
 * system would write them during the round of another server.
 */
async function whenNoSnapshotRuns(running: Running): Promise<void> {
  const whole = () => wholeSnapshots(disk, folderOf(running));
  await until(running, () => whole().length === snapshotNames(running).length);
  const [newest, ...older] = whole();
  for (const { path } of older) rmSync(path);
  disk.rewrite(newest.path, 0, 0);
}

async function until({ server }: Running, isFinished: () => boolean): Promise<void> {
  const deadline = performance.now() + 300_000;
  do {
    if (performance.now() > deadline) {
      throw new Error(`${server.name} does not finish its snapshot`);
    }
    await wait(50);
  } while (!isFinished());
}
