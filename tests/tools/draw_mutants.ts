// Finds guards without a test: draws small changes of the code by a seed, with Stryker's mutators,
// and runs the nearest tests on each. It fails if more than 5 in 100 survive without a reason
// in harmless_mutants.ts. A run that was interrupted continues, unless lib/ or tests/ has changed.
//
//   deno run -A tests/tools/draw_mutants.ts [--seed 1] [--count 100] [--only 7,12]
//     [--from codec/,server/] [--since COMMIT] [--quick]

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { batchesOf, setOf } from "../runner/batches.ts";
import type { FileResult } from "../runner/results.ts";
import { Seeded } from "../support/generate.ts";
import { HARMLESS } from "./harmless_mutants.ts";
import { ProjectCopy, ROOT } from "./project_copy.ts";

/**
 * Beginnings of paths below lib/, and of the tests that follow the quick tests of their directory.
 * A beginning of tests counts both below tests/ and below tests/system/. A source without a row
 * takes the system tests of its directory.
 */
export const AREAS: readonly (readonly [sources: string[], tests: string[]])[] = [
  [["std/"], ["codec/"]],
  // The server
  [["server/admin/self_test_report.ts"], ["peer/late_loop"]],
  [["server/admin/silence.ts", "tools/status/unknowns.ts"], ["remote/silence_test"]],
  [["server/admin/usage_page.ts"], ["cli/top"]],
  [["server/auth/"], ["requests/sasl"]],
  [["server/peer/unlisted_observer/"], ["peer/unlisted_observer", "sim/unlisted_observers"]],
  [["server/peer/self_test/"], ["sim/verdict"]],
  [["server/requests/accounting.ts"], ["cli/top"]],
  [["server/requests/inspect.ts"], ["admin/four_letter", "admin/pages"]],
  [["server/requests/keeping.ts"], ["peer/client_hold", "peer/keeping", "peer/audit"]],
  [["server/requests/leases.ts", "server/requests/lapsed_holders.ts"], ["peer/client_lease"]],
  [
    ["limits", "client_room", "write_room", "usage", "refusals"]
      .map((name) => `server/requests/${name}.ts`),
    ["peer/memory"],
  ],
  [["server/requests/moves.ts"], ["peer/moves"]],
  [["server/requests/parting.ts"], ["peer/planned_stop", "peer/step_down_test"]],
  [
    ["server/store/asking.ts", "server/store/folder_sizes.ts"],
    ["peer/blocking_calls", "peer/frozen_disk"],
  ],
  [["server/store/emptiness.ts", "server/store/mark.ts"], ["peer/lost_files"]],
  [
    ["needed_files", "file_keeper", "foreign_files", "store"].map((name) =>
      `server/store/${name}.ts`
    ),
    ["peer/removed_files"],
  ],
  [["server/store/read_ahead.ts"], ["peer/frozen_disk"]],
  [["server/tls/"], ["tls/", "host/member_names", "host/tls_test"]],
  [["server/tree/landmarks.ts"], ["peer/lost_history"]],
  [["server/usage/"], ["usage/", "observe/top", "requests/accounting", "cli/top"]],
  [["server/zab/beat.ts"], ["peer/lease"]],
  [["server/zab/election/empty_voter_check.ts"], ["peer/empty_voter_steps"]],
  [
    ["server/zab/election/departures.ts"],
    ["peer/client_hold", "peer/arrivals", "peer/keeping", "peer/dead_leader"],
  ],
  [["server/zab/election/silence.ts"], ["peer/silent_leader", "peer/short_outage"]],
  [["server/zab/leader/leader.ts"], ["peer/slow_sync"]],
  [["server/zab/leader/proof.ts"], ["peer/client_lease"]],
  // The tools
  [
    ["runs", "falls", "deletions", "place_of_state"].map((name) => `tools/backup/${name}.ts`),
    ["undo/deletions"],
  ],
  [
    ["tools/backup/aftermath.ts", "cli/data/accident.ts"],
    ["undo/taken_items", "undo/one_event", "undo/deletions", "undo/accidents"],
  ],
  [["tools/backup/"], ["backup/", "cli/restore", "undo/deletions", "cli/backup", "cli/histories"]],
  [["tools/feed/"], ["backup/simulated"]],
  [["tools/remote/self_test_reports.ts", "tools/remote/outside.ts"], ["sim/verdict"]],
  [
    ["cli/step_down.ts", "tools/remote/step_down.ts", "tools/remote/admin_login.ts"],
    ["remote/step_down", "cli/step_down"],
  ],
  [["tools/status/"], ["admin/prospects", "sim/verdict", "cli/status"]],
  [["tools/remote/tls_mismatch.ts"], ["status/health", "remote/silence_test"]],
  [["tools/remote/usage.ts", "tools/remote/session_rates.ts", "cli/top.ts"], ["cli/top"]],
  [["tools/undo/"], ["undo/", "cli/restore"]],
  [["tools/wireshark/"], ["cli/cli_test"]],
  // The system tests of conform, host and cli take minutes for each survivor, so these name some.
  [
    [
      ...["judge", "chance", "expect", "changes", "symptoms"]
        .map((name) => `tools/conform/${name}.ts`),
      "host/wiring/conform",
    ],
    ["conform/expect"],
  ],
  [["tools/conform/peer/cases/"], ["conform/peer"]],
  [["tools/conform/client/cases/"], ["conform/client"]],
  [["tools/conform/cases/"], ["conform/set_up", "conform/conform"]],
  [
    ["tools/conform/answers.ts", "tools/conform/differences.ts"],
    ["conform/differences", "conform/proxy"],
  ],
  [
    ["tools/conform/blame.ts", "tools/conform/operations.ts"],
    ["conform/set_up", "conform/applications"],
  ],
  [["tools/conform/transcript.ts", "tools/conform/client/missing.ts"], ["conform/transcript"]],
  [
    ["tools/conform/applications/findings.ts", "tools/conform/applications/report.ts"],
    ["conform/applications"],
  ],
  [
    ["host/tls/tls_feed.ts", "host/net/link_stream.ts"],
    ["host/http", "host/poller", "host/tls_epoll"],
  ],
  [["host/net/epoll/", "host/loop_work.ts"], ["host/poller", "host/network", "cli/transport"]],
  [["host/tls/"], ["host/tls", "host/member_names", "host/split_stores", "host/credentials"]],
  [
    [
      ...["flush_mailbox", "file_thread", "file_calls", "file_queue"],
      ...["operations", "pool", "steps", "thread_program"],
    ].map((name) => `host/disk/${name}.ts`),
    ["host/drivers", "host/disk"],
  ],
  [["host/launch/members.ts"], ["testbed/taken_ports", "launch/", "cli/ensemble"]],
  [
    ["host/wiring/dry_run/rehearsal.ts", "host/disk/untouched_disk.ts"],
    ["host/untouched_disk", "peer/misfits", "cli/dry_run_outcomes"],
  ],
  [
    [
      ...["dry_run", "java_defaults", "port_changes", "unknown_keys", "losses"]
        .map((name) => `cli/serve/${name}.ts`),
      "server/config/security_names.ts",
      "host/wiring/dry_run/running_server.ts",
    ],
    ["cli/running_server", "cli/dry_run_test", "cli/losses_test", "cli/dry_run_outcomes"],
  ],
  [
    ["host/wiring/tls_settings.ts"],
    ["host/tls_versions", "host/split_stores", "host/member_names", "cli/tls", "cli/reload"],
  ],
  [["cli/data/restore_into.ts"], ["undo/", "cli/restore"]],
  [["cli/data/restore.ts"], ["cli/restore", "undo/deletions", "undo/target", "undo/undo"]],
  [["cli/data/init.ts"], ["cli/deploy", "cli/linked_paths", "cli/other_owner", "cli/file_modes"]],
  [["cli/main.ts"], ["cli/cli_test", "cli/serve_test"]],
  [["cli/frame/show.ts"], ["cli/restore", "cli/secrets"]],
  [["cli/decode/"], ["capture/output", "capture/files", "capture/summary", "cli/tls"]],
  [["cli/observe/"], ["observe/", "cli/signals", "cli/observe", "cli/backup"]],
  [["cli/serve/serve.ts"], ["cli/serve", "cli/lock", "cli/signals", "cli/reload"]],
];

/** The groups of lib/ in which each directory has tests of its own name. */
const GROUPS_OF_SUBJECTS = ["server", "tools"];
/** Directories of other groups that do not take the tests of their group. */
const SUBJECTS: Readonly<Record<string, string>> = {
  "base/text": "text",
  "codec/txn": "txn",
  "codec/wire": "wire",
  "host/launch": "launch",
  "host/wiring": "cli",
};
/** These run whole servers, so of the distant tests they are the likeliest to find a mutant. */
const WIDEST_TESTS = ["peer/", "sim/", "requests/"];
/** Generated code, and a file of interfaces. */
const NOT_DRAWN = ["codec/records/", "tools/web/built.ts", "ports.ts"];

const STRYKER = "@stryker-mutator/instrumenter@9.6.1";
const FOLDER = join(ROOT, ".cache", "stryker");
const SURVIVORS_MAX_SHARE = 0.05;
const UNCHANGED_LIMIT_MS = 600_000;

/** Reads files from stdin, and prints their mutants. It runs on Node, beside Stryker. */
const LIST_MUTANTS = `
  import { readFileSync } from "node:fs";
  import { Instrumenter } from "@stryker-mutator/instrumenter";
  const logger = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };
  const options = { plugins: null, excludedMutations: [], ignorers: [] };
  const files = JSON.parse(readFileSync(0, "utf8"));
  const { mutants } = await new Instrumenter(logger).instrument(files, options);
  console.log(JSON.stringify(mutants));`;

interface Drawn {
  readonly file: string;
  readonly line: number;
  readonly key: string;
  /** The whole file with the change. */
  readonly source: string;
}

/** The files below `folder` that end and begin so, in the order of the beginnings. */
export function filesOf(folder: string, beginnings: readonly string[], ending: string): string[] {
  const all = fs.readdirSync(join(ROOT, folder), { recursive: true })
    .filter((name) => name.endsWith(ending)).sort();
  return [...new Set(beginnings.flatMap((start) => all.filter((name) => name.startsWith(start))))];
}

const sourceOf = (file: string): string => fs.readFileSync(join(ROOT, "lib", file), "utf8");
const brief = (code: string): string => code.replace(/\s+/g, " ").slice(0, 70).trim();

function mutantsOf(files: readonly string[]): Drawn[] {
  if (!fs.existsSync(join(FOLDER, "node_modules", "@stryker-mutator", "instrumenter"))) {
    execFileSync("npm", ["install", "--prefix", FOLDER, "--ignore-scripts", STRYKER]);
  }
  const sources = new Map(files.map((file) => [file, sourceOf(file)]));
  const input = [...sources].map(([name, content]) => ({ name, content, mutate: true }));
  const listed = execFileSync("node", ["--input-type=module", "-e", LIST_MUTANTS], {
    cwd: FOLDER,
    input: JSON.stringify(input),
    maxBuffer: 1 << 28,
  });
  return JSON.parse(String(listed)).flatMap(({ fileName: file, location, ...mutant }) => {
    const text = sources.get(file);
    const [from, to] = [location.start, location.end].map(({ line, column }) =>
      text.split("\n", line).reduce((sum, { length }) => sum + length + 1, column)
    );
    const original = text.slice(from, to);
    // Tests do not fix the wording of messages, and a changed path could name any file.
    if (mutant.mutatorName === "StringLiteral" && /[ /]/.test(original)) return [];
    // Stryker replaces a node of the syntax tree, so the text may need parentheses.
    const isOperand = /^(Logical|Equality|Arithmetic)/.test(mutant.mutatorName);
    const code = isOperand ? `(${mutant.replacement})` : mutant.replacement;
    return [{
      file,
      line: location.start.line + 1,
      key: `${file}: ${brief(original)} → ${brief(mutant.replacement)}`,
      source: text.slice(0, from) + code + text.slice(to),
    }];
  });
}

/** The sources that differ from those of a commit, or that it lacks. */
export function changedSince(commit: string, root = ROOT): Set<string> {
  const git = (...words: string[]): string[] =>
    execFileSync("git", words, { cwd: join(root, "lib"), encoding: "utf8", stdio: "pipe" }).split(
      "\0",
    );
  try {
    git("cat-file", "-e", `${commit}^{commit}`);
  } catch {
    throw new Error(
      `this clone has no commit ${commit}; if it is shallow, run git fetch --unshallow`,
    );
  }
  return new Set([
    ...git("diff", "-z", "--name-only", "--relative", commit, "--"),
    ...git("ls-files", "-z", "--others", "--exclude-standard"),
  ].filter(Boolean));
}

/** The sources that have one of these beginnings. */
export function sourcesFrom(beginnings: readonly string[]): string[] {
  const all = filesOf("lib", [""], ".ts").filter((file) =>
    !NOT_DRAWN.some((start) => file.startsWith(start))
  );
  const unknown = beginnings.find((start) => !all.some((file) => file.startsWith(start)));
  if (unknown !== undefined) throw new Error(`no source begins with ${unknown}`);
  return all.filter((file) => beginnings.some((start) => file.startsWith(start)));
}

/** A file is drawn by its length, then one of its mutants. A larger count only adds to a draw. */
function draw(seed: number, count: number, files: readonly string[]): Drawn[] {
  const random = new Seeded(seed);
  const lots = files.flatMap((file) => sourceOf(file).split("\n").map(() => file));
  // A file of types has no mutants, so some more are drawn.
  const picks = Array.from({ length: 2 * count + 5 }, () => [random.pick(lots), random.next()]);
  const left = new Set(mutantsOf([...new Set(picks.map(([file]) => file))]));
  return picks.flatMap(([file, number]) => {
    const own = [...left].filter((mutant) => mutant.file === file);
    const mutant = own[number % own.length];
    return left.delete(mutant) ? [mutant] : [];
  }).slice(0, count);
}

function subjectOf(file: string): string {
  const [group, directory] = file.split("/");
  return GROUPS_OF_SUBJECTS.includes(group)
    ? directory
    : SUBJECTS[`${group}/${directory}`] ?? group;
}

/** The tests with these beginnings, in the groups that share a process. */
function runsOf(beginnings: readonly string[]): string[][] {
  const read = (path: string): string => fs.readFileSync(join(ROOT, path), "utf8");
  const runs = beginnings.flatMap((start) =>
    batchesOf(filesOf("tests", [start], "_test.ts").map((test) => `tests/${test}`), read)
  ).map(({ files }) => files.map((path) => relative("tests", path)));
  return [...new Map(runs.map((tests) => [tests.join(), tests])).values()];
}

/**
 * The runs for a mutant of this source, nearest first: the quick test of its name, the quick tests
 * of its directory, and the tests of its area. With `isQuick`, the rest of the quick set takes the
 * place of the system tests.
 */
export function nearestTests(file: string, isQuick = false): string[][] {
  const subject = subjectOf(file);
  const namesake = `${subject}/${basename(file, ".ts")}_test`;
  const area = AREAS.find(([sources]) => sources.some((start) => file.startsWith(start)))?.[1] ??
    [`${subject}/`];
  const near = [namesake, `${subject}/`, ...area];
  if (!isQuick) return runsOf([...near, ...[namesake, ...area].map((start) => `system/${start}`)]);
  // The files at the top of tests/ read the text of the code, and would fail for a line's length.
  return runsOf([...near, ...WIDEST_TESTS, ""])
    .filter(([test]) => test.includes("/") && setOf(`tests/${test}`) === "quick");
}

/** Results on the present sources and tests. They outlive the process. */
class Journal {
  readonly #path: string;
  readonly #known: Map<string, unknown>;

  constructor() {
    const hash = createHash("sha256");
    for (const folder of ["lib", "tests"]) {
      for (const file of filesOf(folder, [""], ".ts")) {
        hash.update(fs.readFileSync(join(ROOT, folder, file)));
      }
    }
    fs.mkdirSync(FOLDER, { recursive: true });
    this.#path = join(FOLDER, `results-${hash.digest("hex").slice(0, 16)}.jsonl`);
    const lines = fs.readFileSync(this.#path, { encoding: "utf8", flag: "a+" }).split("\n");
    this.#known = new Map(lines.slice(0, -1).map((line) => JSON.parse(line)));
  }

  async once<T>(key: string, find: () => T | Promise<T>): Promise<T> {
    if (!this.#known.has(key)) {
      this.#known.set(key, await find());
      fs.appendFileSync(this.#path, `${JSON.stringify([key, this.#known.get(key)])}\n`);
    }
    return this.#known.get(key) as T;
  }
}

/**
 * What fails with a mutant. Load can fail a test too, so a failure must repeat. After a hang, the
 * second run gets a limit that `measure` derives from the present load.
 */
export async function repeatedFailures(
  run: (limitMs: number) => Promise<Pick<FileResult, "failed" | "wallSeconds">>,
  limitMs: number,
  measure: () => Promise<number>,
): Promise<readonly string[]> {
  const { failed, wallSeconds } = await run(limitMs);
  if (failed.length === 0) return [];
  return (await run(1000 * wallSeconds < limitMs ? limitMs : await measure())).failed;
}

/** The test that fails or hangs with this mutant; null: it survives. */
async function finderOf(mutant: Drawn, isQuick: boolean, copy: ProjectCopy, journal: Journal) {
  const { file, source } = mutant;
  const id = createHash("sha256").update(source).digest("hex");
  for (const tests of nearestTests(file, isQuick)) {
    const name = tests.length === 1 ? tests[0] : `${dirname(tests[0])}/`;
    const measure = async (): Promise<number> => {
      const { failed, wallSeconds } = await copy.run(tests, UNCHANGED_LIMIT_MS);
      if (failed.length > 0) throw new Error(`${name} fails without a mutant: ${failed[0]}`);
      return 10_000 + 3000 * wallSeconds;
    };
    const run = (limitMs: number) => copy.run(tests, limitMs, new Map([[file, source]]));
    const limitMs = await journal.once(`${tests}`, measure);
    const failed = await journal.once(
      `${id} ${tests}`,
      () => repeatedFailures(run, limitMs, measure),
    );
    if (failed.length > 0) return `${name}: ${brief(failed[0])}`;
  }
  return null;
}

async function main(): Promise<void> {
  const text = { type: "string" } as const;
  const { seed = "1", count = "100", only, since, quick = false, from = [""] } = parseArgs({
    options: {
      seed: text,
      count: text,
      only: text,
      since: text,
      quick: { type: "boolean" },
      from: { ...text, multiple: true },
    },
  }).values;
  if (!/^\d+ [1-9]\d*$/.test(`${seed} ${count}`)) {
    throw new Error("--seed and --count take numbers");
  }
  const changed = since === undefined ? null : changedSince(since);
  const files = sourcesFrom(from.flatMap((list) => list.split(","))).filter((file) =>
    changed?.has(file) ?? true
  );
  if (files.length === 0) throw new Error(`none of these sources has changed since ${since}`);
  console.log(`drawing from ${files.length} files`);
  const journal = new Journal();
  const mutants = await journal.once(
    `${seed} ${count} ${files}`,
    () => draw(Number(seed), Number(count), files),
  );
  const copy = new ProjectCopy();
  process.on("exit", () => copy.remove());
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const sum = { found: 0, harmless: 0, SURVIVED: 0 };
  for (const [at, mutant] of mutants.entries()) {
    if (only?.split(",").includes(`${at + 1}`) === false) continue;
    const by = await finderOf(mutant, quick, copy, journal);
    const outcome = by !== null ? "found" : mutant.key in HARMLESS ? "harmless" : "SURVIVED";
    sum[outcome] += 1;
    console.log(`${at + 1} ${outcome} (line ${mutant.line}) ${mutant.key}`);
    if (by !== null) console.log(`    by ${by}`);
  }
  const { found, harmless, SURVIVED: survived } = sum;
  console.log(`seed ${seed}: ${found} found, ${harmless} harmless, ${survived} survived`);
  process.exit(survived > SURVIVORS_MAX_SHARE * (found + harmless + survived) ? 1 : 0);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
