// Compares ensembles of three members: ours, Java's, and ours with one Java member, with the same
// settings on the same disk. Prints the ratios to the better of Java's two, default and tuned.
//
// One process sends the load to all three members at the same time. The ensembles are measured in
// turn, in short rounds, and a figure is the median of its rounds. `CPU` is the processor time that
// all our members used for the same requests, as a multiple of Java's.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DAYS, ordinaryDay } from "./ordinary/day.ts";
import { APPLICATION, application } from "./support/application.ts";
import { inTurn, measured } from "./support/contest.ts";
import { BenchEnsemble, type Kind } from "./support/ensembles.ts";
import { ENTRANT_OPTIONS, entrantsOf, withoutJava } from "./support/entrants.ts";
import { HALF_LOAD, halfLoad } from "./support/half_load.ts";
import { burstOf, LoadConnection, noErrors, type Target } from "./support/load.ts";
import { measureOf, nodes, type Scene, setAsk } from "./support/measures.ts";
import { fill } from "./support/million.ts";
import { countOf, helpOf, namesOf, optionsOf, wordsOf } from "./support/options.ts";
import { STEADY_LOAD, steadyLoad } from "./support/steady_load.ts";
import {
  type Expected,
  type Facts,
  percentile,
  type Row,
  rowsOf,
  shown,
  tableOf,
  withoutTargets,
} from "./support/table.ts";
import { JAVA, JAVA_ZNODE_BYTES, tunedJava } from "./support/tuned_java.ts";
import { waitingLoad } from "./support/waiting_load.ts";

const MIB = 2 ** 20;
const LOADS = [
  "mixed-1000",
  "set-pipelined",
  "create-pipelined",
  "get-pipelined",
  "get-50",
  "get-100k",
  "set-4k",
  "mixed",
  "set-10",
  "set-100",
  "create-10",
].map(measureOf);
const CREATE_SINGLE = {
  ...measureOf("create-single"),
  title: "create, one at a time, at a follower",
};
const ALL = [
  ...DAYS,
  APPLICATION,
  ...LOADS,
  CREATE_SINGLE,
  { name: "latency", title: "setData, one at a time, at a follower" },
  HALF_LOAD,
  STEADY_LOAD,
  { name: "fail-over", title: "kill -9 of the leader to the next write" },
  { name: "writer-pause", title: "the pause of Apache's client when the leader changes" },
  { name: "level", title: "a large tree: memory, and the sync of an empty member" },
];

const { options } = optionsOf({
  name: "ensemble",
  summary: "Compares ensembles of three: ours, Java's, and ours with one Java member",
  options: {
    only: { value: "NAME,...", help: "measure only these" },
    rounds: { value: "N", help: "rounds of each measurement; 15 by default" },
    ...ENTRANT_OPTIONS,
    tuned: { value: "ARGS", help: "further arguments of tuned Java" },
    minutes: { value: "N", help: "of an ordinary day; 5 by default" },
    znodes: { value: "N", help: "for `level`, 500000 by default; for an ordinary day, none" },
    json: { help: "print JSON" },
  },
  more: helpOf(ALL),
});
const only = namesOf(options.only, ALL.map(({ name }) => name));
const hasRounds = only.some((name) => !DAYS.some((day) => day.name === name));
const hasJava = !options["no-java"];
const rounds = {
  warm: 6,
  warmMs: hasJava ? 8000 : 0,
  counted: countOf("--rounds", options.rounds, 15),
};
const znodes = countOf("--znodes", options.znodes, 500_000);
const minutes = countOf("--minutes", options.minutes, 5);
const entrants = entrantsOf(options);
const tuned = [...tunedJava(znodes * JAVA_ZNODE_BYTES), ...wordsOf(options.tuned ?? "")];
const javaKinds: Kind[] = [
  { ...entrants[0], label: "with one of Java", tag: "mixed", javaMembers: 1 },
  { ...entrants[0], label: "default Java", javaMembers: 3, tuning: "default" },
  { ...entrants[0], label: "tuned Java", javaMembers: 3, tuning: "tuned", jvmArgs: tuned },
];
const kinds: Kind[] = [
  ...(hasJava ? entrants : withoutJava(entrants)).map((one) => ({ ...one, javaMembers: 0 })),
  ...hasJava ? javaKinds : [],
];

/** The rate of one session at a follower. */
async function oneSession(
  ensembles: readonly BenchEnsemble[],
  facts: Facts,
  prepare: (follower: Target, all: readonly Target[]) => Promise<Scene>,
): Promise<Row[]> {
  const { figures, seconds } = await inTurn(ensembles, rounds, async (ensemble) => {
    const { followers } = await ensemble.roles();
    return prepare(ensemble.target(followers[0]), ensemble.targets);
  });
  return rowsOf(facts, ensembles, figures, seconds);
}

/** Background writes at two members. The rate is the same for all, and low enough for Java. */
const NOISE_COUNT = 25;
const NOISE_EVERY_MS = 20;
const NOISE_RATE = 2 * 1000 * NOISE_COUNT / NOISE_EVERY_MS;

/** Single writes at a follower, one after another. A round returns their sorted latencies. */
async function atFollower(
  ensemble: BenchEnsemble,
  isLoaded: boolean,
): Promise<Scene<Float64Array>> {
  const one = burstOf([setAsk("/bench/n1")]);
  const many = burstOf(Array.from({ length: NOISE_COUNT }, () => setAsk("/bench/n2")));
  const { leader, followers } = await ensemble.roles();
  const load = await waitingLoad([ensemble.target(followers[0])], 1, [one]);
  const sids = isLoaded ? [followers[1], leader] : [];
  const writers = await Promise.all(sids.map((sid) => LoadConnection.open(ensemble.target(sid))));
  return {
    round: async () => {
      let isOver = false;
      const noise = writers.map((writer) => writer.paced(many, NOISE_EVERY_MS, () => isOver));
      const { latencies } = await load.round(500).finally(() => isOver = true);
      await Promise.all(noise);
      noErrors(writers);
      return latencies.sort();
    },
    end: async () => void await Promise.all([load.end(), ...writers.map((each) => each.close())]),
  };
}

async function latency(ensembles: readonly BenchEnsemble[], isLoaded: boolean): Promise<Row[]> {
  const { figures } = await inTurn(ensembles, rounds, (one) => atFollower(one, isLoaded));
  const where = isLoaded ? `at a follower, others ${NOISE_RATE}/s` : "at a follower";
  const rows = (
    name: string,
    what: string,
    unit: string,
    expected: Expected,
    of: (ms: Float64Array) => number,
  ): Row[] => {
    const facts = { name: isLoaded ? `${name}-loaded` : name, title: `${what} ${where}` };
    return rowsOf({ ...facts, unit, expected }, ensembles, figures.map((all) => all.map(of)));
  };
  const rate = (ms: Float64Array): number => 1000 * ms.length / ms.reduce((a, b) => a + b);
  return [
    ...rows("set-single", "setData, one at a time,", "/s", { atLeast: 1.3 }, rate),
    ...rows("p50", "p50", "ms", null, (ms) => percentile(ms, 50)),
    ...rows("p99", "p99", "ms", { atMost: 0.8 }, (ms) => percentile(ms, 99)),
  ];
}

/** Rounds that need no preparation and no warm-up. */
async function repeated(
  ensembles: readonly BenchEnsemble[],
  counted: number,
  round: (ensemble: BenchEnsemble) => Promise<number>,
): Promise<number[][]> {
  const scene = (ensemble: BenchEnsemble): Promise<Scene> =>
    Promise.resolve({ round: () => round(ensemble), end: () => Promise.resolve() });
  return (await inTurn(ensembles, { warm: 0, counted }, scene)).figures;
}

async function failOver(ensembles: readonly BenchEnsemble[]): Promise<Row[]> {
  const figures = await repeated(ensembles, rounds.counted, (one) => one.failOver());
  const title = "kill -9 of the leader to the next write";
  const facts = { name: "fail-over", title, unit: "ms", expected: { atMost: 0.2 } };
  return rowsOf(facts, ensembles, figures);
}

async function writerPause(ensembles: readonly BenchEnsemble[]): Promise<Row[]> {
  const rows: Row[] = [];
  const ends = [
    ["kill", "kill -9", 0.1],
    ["plan", "a step-down (Java: SIGTERM)", 0.05],
    // Followers wait for syncLimit, as in Java.
    ["freeze", "the leader freezes", 1],
  ] as const;
  for (const [end, what, atMost] of ends) {
    const figures = await repeated(ensembles, rounds.counted, (one) => one.writerPause(end));
    const facts = { name: `writer-pause-${end}`, title: `a writer's pause after ${what}` };
    rows.push(...rowsOf({ ...facts, unit: "ms", expected: { atMost } }, ensembles, figures));
  }
  return rows;
}

/** Fills the trees. Measures their memory, and how long an empty member takes to receive one. */
async function level(ensembles: readonly BenchEnsemble[]): Promise<Row[]> {
  const memory = await repeated(ensembles, 1, async (ensemble) => {
    console.error(`  ${ensemble.label}: creating ${znodes} znodes`);
    const { leader } = await ensemble.roles();
    await fill(ensemble.target(leader), znodes);
    return ensemble.residentBytes() / MIB;
  });
  const times = await repeated(ensembles, Math.min(3, rounds.counted), (one) => one.level());
  const rows = (name: string, title: string, unit: string, atMost: number, of: number[][]): Row[] =>
    rowsOf({ name, title, unit, expected: { atMost } }, ensembles, of);
  return [
    ...rows("memory", `memory of all three, ${znodes} znodes`, "MiB", 0.5, memory),
    ...rows("level", "an empty member gets them, from its start", "ms", 1, times),
  ];
}

const root = mkdtempSync(join(tmpdir(), "zkpeer-bench-ensemble-"));
let rows: Row[] = [];
const ensembles: BenchEnsemble[] = [];
const run = async (name: string, measure: () => Promise<Row[]>): Promise<void> => {
  if (only.includes(name)) rows.push(...shown(await measure()));
};
try {
  const dayKinds = kinds.filter(({ isServer, javaMembers, tuning }) =>
    isServer && (javaMembers === 0 || tuning === "tuned")
  );
  for (const day of DAYS) {
    const plan = { ...day, minutes, znodes: options.znodes === null ? 0 : znodes };
    await run(day.name, () => ordinaryDay(dayKinds, root, plan));
  }
  for (const [i, kind] of hasRounds ? kinds.entries() : []) {
    ensembles.push(await BenchEnsemble.start(kind, join(root, `ensemble-${i}`), JAVA));
  }
  for (const { targets } of ensembles) await nodes(targets[0]);
  for (const load of LOADS) await run(load.name, () => measured(ensembles, load, rounds, false));
  await run(APPLICATION.name, () => oneSession(ensembles, APPLICATION, application));
  await run(
    CREATE_SINGLE.name,
    () => oneSession(ensembles, CREATE_SINGLE, (at) => CREATE_SINGLE.prepare([at], false)),
  );
  for (const isLoaded of [false, true]) await run("latency", () => latency(ensembles, isLoaded));
  await run(HALF_LOAD.name, () => halfLoad(ensembles, rounds.counted));
  await run(STEADY_LOAD.name, () => steadyLoad(ensembles, rounds.counted));
  const servers = ensembles.filter(({ isServer }) => isServer);
  await run("fail-over", () => failOver(servers));
  await run("writer-pause", () => writerPause(servers));
  await run("level", () => level(servers));
} finally {
  await Promise.all(ensembles.map((ensemble) => ensemble.stop()));
  rmSync(root, { recursive: true, force: true });
}
if (!hasJava) rows = withoutTargets(rows);
const other = hasJava ? `Java ${JAVA}, default or tuned` : kinds[kinds.length - 1].label;
if (options.json) {
  console.log(
    JSON.stringify({ java: hasJava ? JAVA : other, rounds: rounds.counted, rows }, null, 2),
  );
} else {
  const sides = `three of ${entrants[0].label}, next to three of ${other}`;
  console.log(`${sides}${hasRounds ? `; medians of ${rounds.counted} rounds` : ""}\n`);
  console.log(tableOf(rows, hasJava ? "Java" : "the other"));
}
