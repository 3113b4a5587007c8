// `zkpeer sim`: simulates whole ensembles in virtual time, one for each seed. For a seed that
// fails, it finds a smaller run that fails in the same way, and prints the command that repeats it.
// The simulator is in lib/sim.

import { readFileSync } from "node:fs";
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { isFault } from "../base/errors.ts";
import { type Profile, PROFILES } from "../sim/nemesis.ts";
import type { RunOptions, RunResult } from "../sim/run.ts";
import { runScript, scriptText } from "../sim/script.ts";
import { shrink, tryRun } from "../sim/shrink.ts";
import { helpText, readArgs } from "./frame/args.ts";
import type { CliIo } from "./frame/io.ts";

const spec = {
  name: "sim",
  words: "",
  wordsMax: 0,
  summary: "simulate ensembles with faults, in virtual time",
  options: [
    { name: "seeds", value: "A..B", help: "run these seeds (default 1..100)" },
    { name: "seed", value: "N", help: "run a single seed" },
    { name: "members", value: "N", help: "number of voters; random by default" },
    { name: "observers", value: "N", help: "number of observers; random by default" },
    { name: "clients", value: "N", help: "number of clients; random by default" },
    { name: "minutes", value: "M", help: "virtual minutes of faults (default 1)" },
    { name: "profile", value: "NAME", help: `${PROFILES.join(", ")}; random by default` },
    {
      name: "script",
      value: "FILE",
      help: "run a scenario file (fixtures/scripts) instead of seeds",
    },
    { name: "java", help: "some members behave like Apache ZooKeeper (Java)" },
    { name: "reconfig", help: "the membership changes during the run" },
    { name: "skip", value: "A,B,...", help: "omit these faults, by number" },
    { name: "trace", help: "print every event" },
    { name: "coverage", help: "print how often each kind of event happened" },
    { name: "keep-going", help: "continue after a seed that fails" },
  ],
  more: `
  zkpeer sim --seeds 1..1000 --profile chaos
  zkpeer sim --seed 40 --trace
  zkpeer sim --script fixtures/scripts/first_election.txt

A seed always gives the same run, on every runtime. When a seed fails, smaller runs are tried for
up to a minute, and the command for the smallest one that fails in the same way is printed. With
--trace, the run is printed instead.

Exit codes: 0 no failure, 1 a seed failed, 2 wrong arguments.
`,
} as const;

export const help = helpText(spec);

/** Maximum number of runs to find a smaller one that fails. */
const SHRINK_TRIES = 200;
const SHRINK_MS = 60_000;
const MINUTES_MAX = 100_000;

interface Wanted {
  readonly from: number;
  readonly to: number;
  readonly options: Omit<RunOptions, "seed">;
}

/** The totals of all runs so far. */
class Totals {
  seeds = 0;
  failed = 0;
  virtualMs = 0;
  ops = 0;
  readonly coverage = new Map<string, number>();
  readonly #began = performance.now();
  readonly #usedBefore = process.cpuUsage();

  add(result: RunResult): void {
    this.seeds += 1;
    this.virtualMs += result.virtualMs;
    this.ops += result.acknowledged;
    if (result.violations.length > 0) this.failed += 1;
    for (const [what, count] of result.coverage) {
      this.coverage.set(what, (this.coverage.get(what) ?? 0) + count);
    }
  }

  /** How often events happened whose name contains `part`. */
  #count(part: string): number {
    let sum = 0;
    for (const [what, count] of this.coverage) if (what.includes(part)) sum += count;
    return sum;
  }

  line(): string {
    const hours = this.virtualMs / 3_600_000;
    const rate = (ms: number): number => Math.round(this.virtualMs / Math.max(1, ms));
    const { user, system } = process.cpuUsage(this.#usedBefore);
    const parts = [
      `${this.#count("LEADING - LEADER")} elections won`,
      `${this.#count("sync=diff")} DIFF`,
      `${this.#count("sync=trunc")} TRUNC`,
      `${this.#count("sync=snap")} SNAP`,
      `${this.#count("torn write")} torn tails`,
      `${this.#count("fuzzy snapshot")} fuzzy snapshots`,
      `${this.#count("fault: ")} faults`,
    ];
    // The second rate does not depend on the load of the machine.
    const rates = `${rate(performance.now() - this.#began)}x real time, ` +
      `${rate((user + system) / 1000)}x processor time`;
    return `${this.seeds} seeds, ${hours.toFixed(1)} h simulated (${rates}), ` +
      `${this.ops} writes and reads, ${parts.join(", ")}; ${this.failed} failed`;
  }
}

export async function run(args: string[], io: CliIo): Promise<number> {
  const parsed = readArgs(spec, args);
  if (!parsed.ok) {
    io.stderr.write(`zkpeer sim: ${parsed.error}\n`);
    return 2;
  }
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  if (parsed.options.script !== null) {
    return runScenario(io, parsed.options.script, parsed.options.trace);
  }
  const wanted = wishesOf(parsed.options);
  if (typeof wanted === "string") {
    io.stderr.write(`zkpeer sim: ${wanted}\n`);
    return 2;
  }
  const onTraceLine = parsed.options.trace
    ? (line: string) => io.stdout.write(`${line}\n`)
    : undefined;
  const totals = new Totals();
  let shown = performance.now();
  for (let seed = wanted.from; seed <= wanted.to; seed++) {
    const options: RunOptions = { ...wanted.options, seed };
    const result = tryRun({ ...options, onTraceLine });
    totals.add(result);
    if (result.violations.length > 0) {
      tell(io, options, result, !parsed.options.trace);
      if (!parsed.options["keep-going"]) break;
    }
    if (performance.now() - shown > 2000) {
      shown = performance.now();
      if (io.isTerminal.stderr) {
        io.stderr.write(`\r\x1b[K${totals.line().slice(0, io.columns - 1)}`);
      } else io.stderr.write(`${totals.line()}\n`);
    }
    await setImmediate(); // lets signals arrive
    if (io.signal.aborted) break;
  }
  if (io.isTerminal.stderr) io.stderr.write("\r\x1b[K");
  if (parsed.options.coverage) {
    const rows = [...totals.coverage].sort((a, b) => b[1] - a[1]);
    for (const [what, count] of rows) io.stdout.write(`${String(count).padStart(10)} ${what}\n`);
  }
  io.stdout.write(`${totals.line()}\n`);
  return totals.failed > 0 ? 1 : 0;
}

/** Prints the scenario with the current results. The file is not changed. */
function runScenario(io: CliIo, path: string, isTraced: boolean): number {
  let text: string;
  try {
    text = scriptText(readFileSync(path));
  } catch (error) {
    const where = isFault(error) ? `${path}: ` : "";
    io.stderr.write(`zkpeer sim: ${where}${error instanceof Error ? error.message : error}\n`);
    return 2;
  }
  const onTraceLine = isTraced ? (line: string) => io.stdout.write(`${line}\n`) : undefined;
  const result = runScript(text, onTraceLine);
  if (!isTraced) io.stdout.write(result.text);
  for (const what of result.violations) io.stderr.write(`zkpeer sim: ${path}: ${what}\n`);
  if (result.text !== text) {
    const [was, is] = [text.split("\n"), result.text.split("\n")];
    const at = is.findIndex((line, i) => line !== was[i]);
    io.stderr.write(`zkpeer sim: ${path}: the trace differs from line ${at + 1} on\n`);
  }
  return result.violations.length > 0 || result.text !== text ? 1 : 0;
}

function tell(io: CliIo, options: RunOptions, result: RunResult, mayShrink: boolean): void {
  const { seed, profile, members } = result;
  io.stdout.write(`\nseed ${seed} (${profile}, ${members} members) failed:\n`);
  for (const what of result.violations.slice(0, 10)) io.stdout.write(`  ${what}\n`);
  if (!mayShrink) return;
  const began = performance.now();
  const isEnough = (): boolean => performance.now() - began > SHRINK_MS;
  const smallest = shrink(options, result, SHRINK_TRIES, isEnough);
  io.stdout.write(`the smallest run that still fails, after ${smallest.tries} tries:\n`);
  for (const what of smallest.result.violations.slice(0, 3)) io.stdout.write(`  ${what}\n`);
  io.stdout.write(`  ${commandOf(smallest.options)}\n`);
}

/** The command line that repeats this run. */
export function commandOf(options: RunOptions): string {
  const words = ["zkpeer sim", `--seed ${options.seed}`];
  const { members, observers, clients, minutes, profile, skip, java, reconfig } = options;
  for (const [name, value] of Object.entries({ members, observers, clients, minutes, profile })) {
    if (value !== null && value !== undefined) words.push(`--${name} ${value}`);
  }
  if (java === true) words.push("--java");
  if (reconfig === true) words.push("--reconfig");
  if (skip !== undefined && skip.size > 0) {
    words.push(`--skip ${[...skip].sort((a, b) => a - b).join(",")}`);
  }
  return `${words.join(" ")} --trace`;
}

type Given = Extract<ReturnType<typeof readArgs<typeof spec.options>>, { ok: true }>["options"];

function wishesOf(given: Given): Wanted | string {
  const range = /^(\d{1,9})(?:\.\.(\d{1,9}))?$/.exec(given.seed ?? given.seeds ?? "1..100");
  const [from, to] = [Number(range?.[1]), Number(range?.[2] ?? range?.[1])];
  if (!(from <= to)) return "--seeds wants a range such as 1..100";
  const profile = PROFILES.find((name): name is Profile => name === given.profile) ?? null;
  if (given.profile !== null && profile === null) {
    return `unknown profile ${given.profile}; there are ${PROFILES.join(", ")}`;
  }
  const minutes = Number(given.minutes ?? 1);
  if (!(minutes > 0 && minutes <= MINUTES_MAX)) return "--minutes wants a number above 0";
  const members = small(given.members, 1, 9);
  const observers = small(given.observers, 0, 9);
  const clients = small(given.clients, 0, 100);
  if (members === undefined) return "--members wants a number from 1 to 9";
  if (observers === undefined) return "--observers wants a number from 0 to 9";
  if (clients === undefined) return "--clients wants a number from 0 to 100";
  const skip = new Set((given.skip ?? "").split(",").filter((word) => word !== "").map(Number));
  if ([...skip].some(Number.isNaN)) return "--skip wants numbers such as 3,17";
  const { java, reconfig } = given;
  if (java && reconfig) return "--java and --reconfig cannot be combined yet";
  return {
    from,
    to,
    options: { members, observers, clients, minutes, profile, skip, java, reconfig },
  };
}

/** Null: not given. Undefined: not a number in this range. */
function small(text: string | null, low: number, high: number): number | null | undefined {
  if (text === null) return null;
  const value = Number(text);
  return Number.isInteger(value) && value >= low && value <= high ? value : undefined;
}
