// Prints the places of zab, store and peer in lib/server that the simulator never runs. It runs all
// scenarios of fixtures/scripts and some seeds with V8's block coverage. Each seed also runs with
// `--java`, `--reconfig` and `--guests`. It can be started with Node or Deno, and measures with Deno.
//
// Many places are out of the simulator's reach, such as those for SASL, TLS, host names, damaged
// files, malformed packets and operators' commands. The tests of their directories cover those.
//
//   npx tsx tests/tools/branches.ts [--seeds A..B]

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
const WATCHED = "lib/server/(zab|store|peer)/";
const SEEDS = "1..10";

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

const lineOf = ({ file, line, length, source }: Place): string =>
  `${file.slice(ROOT.length + 1)}:${line}${length > 1 ? ` (${length} lines)` : ""}  ${source}`;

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

function main(args: readonly string[]): void {
  const valueOf = (name: string): string | undefined => args[args.indexOf(name) + 1];
  if (args[0] === "--measured") return measured(args[1]);
  const seeds = args.includes("--seeds") ? valueOf("--seeds") ?? SEEDS : SEEDS;
  const sourceOf = (path: string): string[] => readFileSync(path, "utf8").split("\n");
  const places = unreachedIn(lcovOf(seeds), sourceOf);
  for (const place of places) console.log(lineOf(place));
  console.log(`${places.length} places never ran in the scenarios and the seeds ${seeds}`);
}

if (process.argv[1] === SELF) main(process.argv.slice(2));
