// Finds branches of lib/server/zab, lib/server/store and lib/server/peer that the simulator never runs. It runs all
// scenarios of fixtures/scripts and some seeds with V8's block coverage. Each seed also runs with
// `--java`, `--reconfig` and `--guests`. fixtures/unreached.txt counts the places of each file that
// are not reached there, with reasons. If a file has more, the program prints its places and exits
// with 1. It also fails if more places than before have no reason. `--all` prints the places of
// every file. It can be started with Node or Deno, and measures with Deno.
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
const WATCHED = "lib/server/(zab|store|peer)/";
const SEEDS = "1..10";
const NO_REASON = "unexplained";
/** The places that are listed under {@link NO_REASON}. This number may only fall. */
const UNEXPLAINED_MAX = 172;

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

/** How many places of a file have the reason with this name. Infinity: all of them. */
export interface Share {
  readonly count: number;
  readonly reason: string;
}

export interface List {
  /** The text of each reason, by its name. */
  readonly reasons: ReadonlyMap<string, string>;
  /** By the path of a file, or of a folder with a slash at its end. */
  readonly files: ReadonlyMap<string, readonly Share[]>;
}

/** Reads lines `= name: reason`, and below them lines `path: 3 name, 1 name` or `path: all name`. */
export function readList(text: string): List {
  const reasons = new Map<string, string>();
  const files = new Map<string, Share[]>();
  for (const line of text.split("\n").filter((line) => line !== "" && !line.startsWith("#"))) {
    const [, mark, key, rest] = /^(= )?(\S+): (.+)$/.exec(line) ?? [];
    if (key === undefined) throw new Error(`neither a reason nor a file: ${line}`);
    if (reasons.has(key) || files.has(key)) throw new Error(`listed twice: ${key}`);
    if (mark !== undefined) reasons.set(key, rest);
    else files.set(key, rest.split(", ").map((share) => readShare(share, reasons)));
  }
  return { reasons, files };
}

function readShare(text: string, reasons: List["reasons"]): Share {
  const [, count, reason] = /^([1-9]\d*|all) (\S+)$/.exec(text) ?? [];
  if (!reasons.has(reason)) throw new Error(`not a count and the name of a reason: ${text}`);
  return { count: count === "all" ? Infinity : Number(count), reason };
}

/** The places of a file or folder, beside what the list allows. */
interface Tally {
  readonly path: string;
  readonly places: readonly Place[];
  readonly shares: readonly Share[];
  readonly allowed: number;
  /** The places that the list has no real reason for. */
  readonly unexplained: number;
}

function tally(places: readonly Place[], { files }: List): Tally[] {
  const folders = [...files.keys()].filter((path) => path.endsWith("/"));
  const pathOf = ({ file }: Place): string =>
    files.has(file) ? file : folders.find((folder) => file.startsWith(folder)) ?? file;
  const sum = (shares: readonly Share[]): number => shares.reduce((n, { count }) => n + count, 0);
  return [...new Set([...files.keys(), ...places.map(pathOf)])].sort().map((path) => {
    const own = places.filter((place) => pathOf(place) === path);
    const shares = files.get(path) ?? [];
    const unexplained = Math.min(own.length, sum(shares.filter((s) => s.reason === NO_REASON)));
    return { path, places: own, shares, allowed: sum(shares), unexplained };
  });
}

/** The lines to print, and whether the list still covers all places. */
export function judge(
  places: readonly Place[],
  list: List,
  { unexplainedMax, showsAll }: { readonly unexplainedMax: number; readonly showsAll: boolean },
): { lines: string[]; isGood: boolean } {
  const lines: string[] = [];
  let [unlisted, unexplained] = [0, 0];
  for (const file of tally(places, list)) {
    const { path, places: { length }, allowed } = file;
    unlisted += Math.max(0, length - allowed);
    unexplained += file.unexplained;
    const head = `${path}: ${length} never ran, ${allowed === Infinity ? "all" : allowed} listed`;
    if (length > allowed || showsAll) lines.push(head, ...details(file, list));
    else if (length < allowed && (allowed < Infinity || length === 0)) {
      lines.push(`${head}; lower the count`);
    }
  }
  lines.push(
    `${places.length} places never ran; ${unlisted} are not in fixtures/unreached.txt, ` +
      `and ${unexplained} have no reason there (at most ${unexplainedMax})`,
  );
  return { lines, isGood: unlisted === 0 && unexplained <= unexplainedMax };
}

const details = ({ places, shares }: Tally, { reasons }: List): string[] => [
  ...places.map(({ file, line, length, source }) =>
    `  ${file}:${line}${length > 1 ? ` (${length} lines)` : ""}  ${source}`
  ),
  ...shares.map(({ count, reason }) =>
    `  = ${count === Infinity ? "all" : count} ${reason}: ${reasons.get(reason)}`
  ),
];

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
  const list = readList(readFileSync(LIST, "utf8"));
  const places = unreachedIn(lcovOf(seeds), sourceOf)
    .map((place) => ({ ...place, file: place.file.slice(ROOT.length + 1) }));
  const options = { unexplainedMax: UNEXPLAINED_MAX, showsAll: args.includes("--all") };
  const { lines, isGood } = judge(places, list, options);
  console.log([`seeds ${seeds} and the scenarios`, ...lines].join("\n"));
  return isGood ? 0 : 1;
}

if (process.argv[1] === SELF) process.exitCode = main(process.argv.slice(2));
