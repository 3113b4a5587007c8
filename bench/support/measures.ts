// Measures for a running server: throughput, latency, watches. A measure is prepared once and then
// runs in short rounds, alternating with the other server, so that other load on the machine
// affects both.

import { setTimeout as wait } from "node:timers/promises";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { writeCreateRequest, writeSetDataRequest } from "../../lib/codec/records/client.ts";
import {
  type Ask,
  type Burst,
  burstOf,
  LoadConnection,
  noErrors,
  openSpread,
  type Target,
} from "./load.ts";
import type { Expected } from "./table.ts";
import { waitingLoad } from "./waiting_load.ts";

export interface Measure {
  readonly name: string;
  readonly title: string;
  readonly unit: string;
  /** The expected ratio ours/Java. */
  readonly expected: Expected;
  readonly rounds: number;
  /** The server that does no work cannot take part. */
  readonly needsServer?: boolean;
  /** Prepares the rounds. Several sessions are spread over the targets; one uses the first. */
  readonly prepare: (targets: readonly Target[], isQuick: boolean) => Promise<Scene>;
}

export interface Scene<T = number> {
  /** Prepares the next round. Its processor time does not count. */
  readonly ready?: () => Promise<void>;
  readonly round: () => Promise<T>;
  readonly end: () => Promise<void>;
}

const OPEN_ACL = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
export const EPHEMERAL = 1;
const SEQUENTIAL = 2;
const NODES = 1000;
const SESSIONS_AT_A_TIME = 8;
const SMALL = new Uint8Array(100).fill(7);

const MEDIUM = new Uint8Array(4000).fill(7);
const LARGE = new Uint8Array(100_000).fill(7);
const MEDIUM_PATH = "/bench/medium";
/** The servers that do no work know this znode by the last letter of its path. */
const LARGE_PATH = "/bench/L";

const pathOf = (i: number): string => `/bench/n${i % NODES}`;

export const createAsk = (path: string, flags = 0, data = SMALL): Ask => ({
  op: OpCode.create,
  write: (out) => writeCreateRequest(out, { path, data, acl: OPEN_ACL, flags }),
});

export const getAsk = (path: string, watch = false): Ask => ({
  op: OpCode.getData,
  write: (out) => {
    out.ustring(path);
    out.boolean(watch);
  },
});

export const setAsk = (path: string, data = SMALL): Ask => ({
  op: OpCode.setData,
  write: (out) => writeSetDataRequest(out, { path, data, version: -1 }),
});

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

const bursts = (count: number, size: number, ask: (i: number) => Ask): Burst[] =>
  times(count, (k) => burstOf(times(size, (i) => ask(k * 137 + i * 31))));

/** Creates the nodes that most measures use, unless an earlier measure has created them. */
export async function nodes(target: Target): Promise<void> {
  const connection = await LoadConnection.open(target);
  await connection.once(
    burstOf([
      createAsk("/bench"),
      createAsk(MEDIUM_PATH, 0, MEDIUM),
      createAsk(LARGE_PATH, 0, LARGE),
      ...times(NODES, (i) => createAsk(pathOf(i))),
    ]),
  );
  await connection.close();
}

interface Flood {
  /** At each member of an ensemble. */
  readonly connections: number;
  readonly requests: number;
  readonly bursts: readonly Burst[];
}

/**
 * Several connections send bursts, two at a time; returns the total requests per second. Fewer than
 * 1,000 writes are unanswered: there both servers stop reading (`globalOutstandingLimit`).
 */
function flood(plan: Flood): Measure["prepare"] {
  return async (targets, isQuick) => {
    await nodes(targets[0]);
    const count = plan.connections * targets.length;
    const connections = await openSpread(targets, count);
    const { count: size } = plan.bursts[0];
    const each = size * Math.ceil(plan.requests / count / size / (isQuick ? 5 : 1));
    return {
      round: async () => {
        const begun = performance.now();
        await Promise.all(connections.map((one) => one.flood(plan.bursts, each, 2)));
        const seconds = (performance.now() - begun) / 1000;
        noErrors(connections);
        return each * count / seconds;
      },
      end: async () => void await Promise.all(connections.map((one) => one.close())),
    };
  };
}

/** Sessions send one request after another; returns the total requests per second. */
function waiting(sessions: number, requests: number, asked: readonly Burst[]): Measure["prepare"] {
  return async (targets, isQuick) => {
    await nodes(targets[0]);
    const load = await waitingLoad(targets, sessions, asked);
    const each = Math.ceil(requests / sessions / (isQuick ? 5 : 1));
    return {
      round: async () => each * sessions / (await load.round(each)).seconds,
      end: () => load.end(),
    };
  };
}

/** Milliseconds from a write to the event of the last watcher. */
function fanOut(watchers: number, writes: number): Measure["prepare"] {
  return async ([target], isQuick) => {
    await nodes(target);
    const writer = await LoadConnection.open(target);
    const all = await Promise.all(times(watchers, () => LoadConnection.open(target, 120_000)));
    const arm = burstOf([getAsk("/bench/n0", true)]);
    const set = burstOf([setAsk("/bench/n0")]);
    const each = isQuick ? Math.ceil(writes / 5) : writes;
    return {
      round: async () => {
        let total = 0;
        for (let i = 0; i < each; i++) {
          await Promise.all(all.map((one) => one.once(arm)));
          let left = watchers;
          const heard = new Promise<void>((done) => {
            for (const one of all) {
              one.listen(() => {
                left -= 1;
                if (left === 0) done();
              });
            }
          });
          const begun = performance.now();
          await Promise.all([writer.once(set), heard]);
          total += performance.now() - begun;
        }
        noErrors([writer, ...all]);
        return total / each;
      },
      end: async () => void await Promise.all([writer, ...all].map((one) => one.close())),
    };
  };
}

/** The longest time that another session waits for an answer while a session with this many ends. */
function ending(ephemerals: number): Measure["prepare"] {
  return async ([target], isQuick) => {
    await nodes(target);
    const other = await LoadConnection.open(target);
    const get = burstOf([getAsk("/bench/n0")]);
    const fill = burstOf(times(100, () => createAsk("/bench/e-", EPHEMERAL | SEQUENTIAL)));
    let owner: LoadConnection | null = null;
    return {
      ready: async () => {
        owner = await LoadConnection.open(target);
        await owner.flood([fill], isQuick ? ephemerals / 10 : ephemerals, 2);
      },
      round: async () => {
        let isOver = false;
        const closed = owner?.close().then(() => {
          isOver = true;
        });
        let longest = 0;
        while (!isOver) {
          longest = Math.max(longest, await other.once(get));
          await wait(1);
        }
        await closed;
        noErrors([other]);
        return longest;
      },
      end: () => other.close(),
    };
  };
}

/** New sessions a second, each with its own connection; a few at a time. */
const sessions = (count: number): Measure["prepare"] => ([target], isQuick) => {
  const each = Math.ceil(count / SESSIONS_AT_A_TIME / (isQuick ? 5 : 1));
  const some = async (): Promise<void> => {
    for (let i = 0; i < each; i++) await (await LoadConnection.open(target)).close();
  };
  return Promise.resolve({
    round: async () => {
      const begun = performance.now();
      await Promise.all(times(SESSIONS_AT_A_TIME, some));
      return each * SESSIONS_AT_A_TIME / ((performance.now() - begun) / 1000);
    },
    end: () => Promise.resolve(),
  });
};

const setEach = bursts(7, 1, (i) => setAsk(pathOf(i)));

const MIXED = bursts(7, 10, (i) => i % 10 === 3 ? setAsk(pathOf(i)) : getAsk(pathOf(i)));

/** Ten single requests, of which one is a write. */
export const MOSTLY_READS: readonly Burst[] = times(
  10,
  (i) => burstOf([i === 3 ? setAsk(pathOf(i)) : getAsk(pathOf(i * 31))]),
);

export const MEASURES: readonly Measure[] = [
  {
    name: "mixed-1000",
    title: "90 % reads, 1,000 sessions, one in flight each",
    unit: "/s",
    expected: { atLeast: 1.2 },
    rounds: 15,
    prepare: waiting(1000, 20_000, MOSTLY_READS),
  },
  {
    name: "get-pipelined",
    title: "getData, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 4 },
    rounds: 15,
    prepare: flood({
      connections: 8,
      requests: 80_000,
      bursts: bursts(7, 100, (i) => getAsk(pathOf(i))),
    }),
  },
  {
    name: "get-single",
    title: "getData, one at a time",
    unit: "/s",
    expected: { atLeast: 1.2 },
    rounds: 25,
    prepare: waiting(1, 2000, [burstOf([getAsk("/bench/n1")])]),
  },
  {
    name: "get-50",
    title: "getData, 50 sessions, one in flight each",
    unit: "/s",
    expected: { atLeast: 1.3 },
    rounds: 21,
    prepare: waiting(50, 15_000, bursts(7, 1, (i) => getAsk(pathOf(i)))),
  },
  {
    name: "get-100k",
    title: "getData of 100 kB, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 1.5 },
    rounds: 15,
    prepare: flood({
      connections: 8,
      requests: 3200,
      bursts: bursts(1, 4, () => getAsk(LARGE_PATH)),
    }),
  },
  {
    name: "set-4k",
    title: "setData of 4 kB, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 1.5 },
    rounds: 15,
    prepare: flood({
      connections: 8,
      requests: 6400,
      bursts: bursts(1, 20, () => setAsk(MEDIUM_PATH, MEDIUM)),
    }),
  },
  {
    name: "set-100k",
    title: "setData of 100 kB, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 1 },
    rounds: 15,
    prepare: flood({
      connections: 8,
      requests: 800,
      bursts: bursts(1, 2, () => setAsk(LARGE_PATH, LARGE)),
    }),
  },
  {
    name: "set-pipelined",
    title: "setData, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 3 },
    rounds: 15,
    prepare: flood({
      connections: 8,
      requests: 24_000,
      bursts: bursts(7, 60, (i) => setAsk(pathOf(i))),
    }),
  },
  {
    name: "set-single",
    title: "setData, one at a time",
    unit: "/s",
    expected: { atLeast: 1.3 },
    rounds: 31,
    prepare: waiting(1, 200, [burstOf([setAsk("/bench/n1")])]),
  },
  {
    name: "set-10",
    title: "setData, 10 sessions, one in flight each",
    unit: "/s",
    expected: { atLeast: 1.3 },
    rounds: 25,
    prepare: waiting(10, 3000, setEach),
  },
  {
    name: "set-100",
    title: "setData, 100 sessions, one in flight each",
    unit: "/s",
    expected: { atLeast: 1.3 },
    rounds: 21,
    prepare: waiting(100, 10_000, setEach),
  },
  {
    name: "create-single",
    title: "create, one at a time",
    unit: "/s",
    expected: { atLeast: 1 },
    rounds: 31,
    prepare: waiting(1, 200, [burstOf([createAsk("/bench/s-", SEQUENTIAL)])]),
  },
  {
    name: "create-10",
    title: "create, 10 sessions, one in flight each",
    unit: "/s",
    expected: { atLeast: 1.3 },
    rounds: 25,
    prepare: waiting(10, 3000, [burstOf([createAsk("/bench/s-", SEQUENTIAL)])]),
  },
  {
    name: "create-pipelined",
    title: "create, pipelined (8 connections)",
    unit: "/s",
    expected: { atLeast: 3 },
    rounds: 11,
    prepare: flood({
      connections: 8,
      requests: 16_000,
      bursts: [burstOf(times(60, () => createAsk("/bench/s-", SEQUENTIAL)))],
    }),
  },
  {
    name: "mixed",
    title: "90 % getData, 10 % setData, 50 sessions",
    unit: "/s",
    expected: { atLeast: 2 },
    rounds: 15,
    needsServer: true,
    prepare: flood({ connections: 50, requests: 50_000, bursts: MIXED }),
  },
  {
    name: "sessions",
    title: "new sessions, 8 at a time (with --tls: handshakes)",
    unit: "/s",
    expected: { atLeast: 1 },
    rounds: 11,
    needsServer: true,
    prepare: sessions(400),
  },
  {
    name: "fan-out",
    title: "one write to the last of 1,000 watchers",
    unit: "ms",
    expected: { atMost: 0.5 },
    rounds: 9,
    prepare: fanOut(1000, 6),
  },
  {
    name: "ephemerals",
    title: "longest wait of others while 100,000 ephemerals end",
    unit: "ms",
    expected: { atMost: 0.5 },
    rounds: 9,
    needsServer: true,
    prepare: ending(100_000),
  },
];

export function measureOf(name: string): Measure {
  const measure = MEASURES.find((one) => one.name === name);
  if (measure === undefined) throw new Error(`there is no measure ${name}`);
  return measure;
}
