// Finds branches of lib/zab, lib/store and lib/peer that the simulator never runs. It runs all
// scenarios of fixtures/scripts and some seeds with V8's block coverage. Each seed also runs with
// `--java`, `--reconfig` and `--guests`. fixtures/unreached.txt lists what is not reached there,
// with reasons. The program exits with 1 if a place is not listed, or if more places than before
// have no reason. It can be started with Node or Deno, and measures with Deno.
//
//   npx tsx tests/tools/branches.ts [--seeds A..B] [--all]

import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { runSeed } from "../../lib/sim/run.ts";
import { runScript } from "../../lib/sim/script.ts";
import { denoPath } from "../support/servers/zkpeer.ts";

const SELF = fileURLToPath(import.meta.url);
const ROOT = dirname(dirname(dirname(SELF)));
const SCRIPTS = join(ROOT, "fixtures", "scripts");
const LIST = join(ROOT, "fixtures", "unreached.txt");
const WATCHED = "lib/(zab|store|peer)/";
const SEEDS = "1..10";
const NO_REASON = "No reason yet.";
/** The places that are listed under {@link NO_REASON}. This number may only fall. */
const UNEXPLAINED_MAX = 198;

/** Code that never ran: a line, or the first of several. */
export interface Place {
  readonly file: string;
  readonly line: number;
  /** How many lines. */
  readonly length: number;
  /** The first line without its indentation. */
  readonly source: string;
}

/** The lines, functions and branches that never ran, according to a report in lcov format. */
export function unreachedIn(lcov: string, sourceOf: (path: string) => readonly string[]): Place[] {
  const places: Place[] = [];
  for (const part of lcov.split("end_of_record")) {
    const path = /^SF:(.*)$/m.exec(part)?.[1];
    if (path === undefined) continue;
    const never = new Set<number>();
    for (const [, line] of part.matchAll(/^DA:(\d+),0$/gm)) never.add(Number(line));
    for (const [, line] of part.matchAll(/^BRDA:(\d+),\d+,\d+,(?:0|-)$/gm)) never.add(Number(line));
    const names = new Map<string, number>();
    for (const [, line, name] of part.matchAll(/^FN:(\d+),(.*)$/gm)) names.set(name, Number(line));
    for (const [, name] of part.matchAll(/^FNDA:0,(.*)$/gm)) never.add(names.get(name) ?? 1);
    const source = sourceOf(path);
    const isBare = (line: number): boolean => /^[\s})\];,]*$/.test(source[line - 1] ?? "");
    const lines = [...never].filter((line) => !isBare(line)).sort((a, b) => a - b);
    for (let i = 0; i < lines.length;) {
      let end = i + 1;
      while (end < lines.length && lines[end] === lines[end - 1] + 1) end += 1;
      const text = (source[lines[i] - 1] ?? "").trim();
      places.push({ file: path, line: lines[i], length: end - i, source: text });
      i = end;
    }
  }
  return places;
}

/**
 * Reads the list of code that cannot be reached: `= reason`, followed by lines `file: first line`.
 * `path: *` stands for a whole file or folder.
 */
export function readList(text: string): Map<string, string> {
  const reasons = new Map<string, string>();
  let reason = "";
  for (const line of text.split("\n")) {
    if (line.startsWith("= ")) reason = line.slice(2);
    else if (/^lib\/\S+: /.test(line)) reasons.set(line, reason);
  }
  return reasons;
}

function measured(seeds: string): void {
  for (const name of readdirSync(SCRIPTS).filter((file) => file.endsWith(".txt"))) {
    runScript(readFileSync(join(SCRIPTS, name), "utf8"));
  }
  const [from, to] = seeds.split("..").map(Number);
  for (let seed = from; seed <= to; seed++) {
    for (const kind of [{}, { java: true }, { reconfig: true }, { guests: true }]) {
      runSeed({ seed, members: null, minutes: 1, profile: null, ...kind });
    }
  }
}

function lcovOf(seeds: string): string {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-branches-"));
  const deno = (args: string[]): string => {
    const options = { cwd: ROOT, encoding: "utf8", maxBuffer: 1 << 28 } as const;
    const result = spawnSync(denoPath(), args, options);
    if (result.status !== 0) throw new Error(`deno ${args[0]}: ${result.stderr}`);
    return result.stdout;
  };
  try {
    deno(["run", "-A", "--no-check", `--coverage=${folder}`, SELF, "--measured", seeds]);
    return deno(["coverage", "--lcov", `--include=${WATCHED}`, folder]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function main(args: readonly string[]): number {
  const valueOf = (name: string): string | undefined => args[args.indexOf(name) + 1];
  if (args[0] === "--measured") {
    measured(args[1]);
    return 0;
  }
  const seeds = args.includes("--seeds") ? valueOf("--seeds") ?? SEEDS : SEEDS;
  const sourceOf = (path: string): string[] => readFileSync(path, "utf8").split("\n");
  const known = readList(readFileSync(LIST, "utf8"));
  const whole = [...known.keys()].filter((key) => key.endsWith(": *"));
  const places = unreachedIn(lcovOf(seeds), sourceOf)
    .map((place) => ({ ...place, file: place.file.slice(ROOT.length + 1) }));
  const keyOf = ({ file, source }: Place): string =>
    whole.find((key) => file.startsWith(key.slice(0, -3))) ?? `${file}: ${source}`;
  const unknown = places.filter((place) => !known.has(keyOf(place)));
  for (const place of args.includes("--all") ? places : unknown) {
    const span = place.length > 1 ? ` (${place.length} lines)` : "";
    const why = known.get(keyOf(place));
    console.log(`${place.file}:${place.line}${span}  ${place.source}`);
    if (why !== undefined) console.log(`    ${why}`);
  }
  const met = new Set(places.map(keyOf));
  const reached = [...known.keys()].filter((key) => !met.has(key));
  for (const key of reached) console.log(`listed, but reached: ${key}`);
  const unexplained = places.filter((place) => known.get(keyOf(place)) === NO_REASON).length;
  console.log(
    `seeds ${seeds} and the scenarios: ${places.length} places never ran; ` +
      `${unknown.length} are not in fixtures/unreached.txt, ` +
      `and ${unexplained} have no reason there (at most ${UNEXPLAINED_MAX})`,
  );
  return unknown.length > 0 || unexplained > UNEXPLAINED_MAX ? 1 : 0;
}

if (process.argv[1] === SELF) process.exitCode = main(process.argv.slice(2));
