// `zkpeer sim`: simulates whole ensembles in virtual time, one for each seed. For a seed that
// fails, it finds a smaller run that fails in the same way, and prints the command that repeats it.
// The simulator is in lib/sim.

import { readFileSync } from "node:fs";
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { isFault } from "../base/errors.ts";
import { PROFILES } from "../sim/nemesis.ts";
import type { RunOptions, RunResult } from "../sim/run.ts";
import { parseScript, runScript, scriptText } from "../sim/script.ts";
import { shrink, tryRun } from "../sim/shrink.ts";
import { parseDuration } from "../base/text/amounts.ts";
import { command, Refusal } from "./frame/command.ts";
import type { CliIo } from "./frame/io.ts";
import { kind, oneOf, whole } from "../base/text/kinds.ts";

/** Maximum number of runs to find a smaller one that fails. */
const SHRINK_TRIES = 200;
const SHRINK_MS = 60_000;
const MINUTES_MAX = 100_000;

const SEEDS = kind("A..B", "a range such as 1..100", (text) => {
  const [, from, to = from] = /^(\d{1,9})(?:\.\.(\d{1,9}))?$/.exec(text) ?? [];
  return Number(from) <= Number(to) ? { from: Number(from), to: Number(to) } : null;
});
const NUMBERS = kind(
  "A,B,...",
  "numbers such as 3,17",
  (text) => /^[\d, ]*$/.test(text) ? new Set(text.match(/\d+/g)?.map(Number)) : null,
);

/** In minutes. A bare number is not converted, so that a printed command repeats its run exactly. */
const MINUTES = kind(
  "TIME",
  `a time such as 30s, or a number of minutes above 0, at most ${MINUTES_MAX}`,
  (text) => {
    const millis = parseDuration(text);
    const minutes = millis === null ? Number(text) : millis / 60_000;
    return minutes > 0 && minutes <= MINUTES_MAX ? minutes : null;
  },
);

export const sim = command({
  name: "sim",
  summary: "simulate ensembles with faults, in virtual time",
  options: {
    seeds: { kind: SEEDS, fallback: "1..100", help: "run these seeds" },
    seed: { kind: SEEDS, value: "N", help: "run a single seed" },
    members: { kind: whole(1, 9), help: "number of voters; random by default" },
    observers: { kind: whole(0, 9), help: "number of observers; random by default" },
    clients: { kind: whole(0, 100), help: "number of clients; random by default" },
    minutes: {
      kind: MINUTES,
      fallback: "1m",
      help: "virtual time with faults; a number alone counts minutes",
    },
    profile: { kind: oneOf(PROFILES), help: `${PROFILES.join(", ")}; random by default` },
    script: { value: "FILE", help: "run a scenario file (fixtures/scripts) instead of seeds" },
    java: { help: "some members behave like Apache ZooKeeper (Java)" },
    guests: { help: "unlisted observers (zkpeer observe) come and go, also with wrong lists" },
    reconfig: { help: "the membership changes during the run" },
    skip: { kind: NUMBERS, help: "omit these faults, by number" },
    trace: { help: "print every event" },
    coverage: { help: "print how often each kind of event happened" },
    "keep-going": { help: "continue after a seed that fails" },
  },
  more: `
  zkpeer sim --seeds 1..1000 --profile chaos
  zkpeer sim --seed 40 --trace
  zkpeer sim --script fixtures/scripts/first_election.txt

A seed always gives the same run, on every runtime. When a seed fails, smaller runs are tried for
up to a minute, and the command for the smallest one that fails in the same way is printed. With
--trace, the run is printed instead.

Exit codes: 0 no failure, 1 a seed failed, 2 wrong arguments, 130 stopped before the last seed.
`,
  async run(given, io) {
    if (given.script !== null) {
      return runScenario(io, given.script, given.trace);
    }
    const { from, to } = given.seed ?? given.seeds;
    const { members, observers, clients, minutes, profile, java, reconfig, guests } = given;
    const wanted = { members, observers, clients, minutes, profile, java, reconfig, guests };
    const onTraceLine = given.trace ? (line: string) => io.stdout.write(`${line}\n`) : undefined;
    const totals = new Totals();
    let shown = performance.now();
    for (let seed = from; seed <= to; seed++) {
      const options: RunOptions = { ...wanted, skip: given.skip ?? new Set(), seed };
      const result = tryRun({ ...options, onTraceLine });
      totals.add(result);
      if (result.violations.length > 0) {
        tell(io, options, result, !given.trace);
        if (!given["keep-going"]) break;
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
    if (given.coverage) {
      const rows = [...totals.coverage].sort((a, b) => b[1] - a[1]);
      for (const [what, count] of rows) io.stdout.write(`${String(count).padStart(10)} ${what}\n`);
    }
    io.stdout.write(`${totals.line()}\n`);
    if (totals.failed > 0) return 1;
    if (from + totals.seeds > to) return 0;
    io.stderr.write(`zkpeer sim: stopped; seeds ${from + totals.seeds}..${to} did not run\n`);
    return 130;
  },
});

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

/** Prints the scenario with the current results. A file without a trace is not compared. */
function runScenario(io: CliIo, path: string, isTraced: boolean): number {
  let text: string;
  try {
    text = scriptText(readFileSync(path));
  } catch (error) {
    const where = isFault(error) ? `${path}: ` : "";
    io.stderr.write(`zkpeer sim: ${where}${error instanceof Error ? error.message : error}\n`);
    return 2;
  }
  if (!/^\s*[^#\s]/m.test(text)) throw new Refusal(`${path} has no command; name a scenario file`);
  const onTraceLine = isTraced ? (line: string) => io.stdout.write(`${line}\n`) : undefined;
  const result = runScript(text, onTraceLine);
  if (!isTraced) io.stdout.write(result.text);
  for (const what of result.violations) io.stderr.write(`zkpeer sim: ${path}: ${what}\n`);
  const differs = parseScript(text).some(({ trace }) => trace.length > 0) && result.text !== text;
  if (differs) {
    const [was, is] = [text.split("\n"), result.text.split("\n")];
    const at = is.findIndex((line, i) => line !== was[i]);
    io.stderr.write(`zkpeer sim: ${path}: the trace differs from line ${at + 1} on\n`);
  }
  return result.violations.length > 0 || differs ? 1 : 0;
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
  const { members, observers, clients, minutes, profile, skip, java, reconfig, guests } = options;
  for (const [name, value] of Object.entries({ members, observers, clients, minutes, profile })) {
    if (value !== null && value !== undefined) words.push(`--${name} ${value}`);
  }
  if (java === true) words.push("--java");
  if (guests === true) words.push("--guests");
  if (reconfig === true) words.push("--reconfig");
  if (skip !== undefined && skip.size > 0) {
    words.push(`--skip ${[...skip].sort((a, b) => a - b).join(",")}`);
  }
  return `${words.join(" ")} --trace`;
}
