// Finds guards without a test: draws small changes of the code by a seed, with Stryker's mutators,
// and runs the nearest fast tests on each. It fails if more than 5 in 100 survive without a reason
// in harmless_mutants.ts. A run that was interrupted continues, unless lib/ or tests/ has changed.
//
//   deno run -A tests/tools/draw_mutants.ts [--seed 1] [--count 100] [--only 7,12] [--from tls/,auth/]
//     [--since COMMIT]

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { FileResult } from "../runner/results.ts";
import { Seeded } from "../support/generate.ts";
import { HARMLESS } from "./harmless_mutants.ts";
import { ProjectCopy, ROOT } from "./project_copy.ts";

/**
 * Beginnings of paths below lib/, and of those of their tests. Quick tests come first. A source
 * without a row takes the tests of its folder.
 */
export const AREAS: readonly (readonly [sources: string[], tests: string[]])[] = [
  // Decisions about data. Each has a table of rows, which comes before the tests of whole servers.
  [["server/zab/election/empty_voter_check.ts"], ["peer/empty_voter_steps"]],
  [["server/peer/empty_voter.ts"], [
    "peer/empty_voter_steps",
    "peer/empty_voter_test",
    "peer/late_data",
  ]],
  [["server/store/emptiness.ts", "server/store/mark.ts"], ["store/mark", "peer/lost_files"]],
  [
    ["needed_files", "file_keeper", "foreign_files"].map((name) => `server/store/${name}.ts`),
    ["peer/removed_files"],
  ],
  [["server/store/mend.ts"], ["store/survey", "store/recovery"]],
  [
    ["descent", "beginning", "losses"].map((name) => `tools/backup/${name}.ts`),
    ["backup/loss_files", "backup/descent_test", "backup/beginning_test", "backup/losses_test"],
  ],
  [
    ["runs", "falls", "deletions", "place_of_state"].map((name) => `tools/backup/${name}.ts`),
    ["backup/falls", "backup/runs", "backup/deletions", "backup/place_of_state", "undo/deletions"],
  ],
  [
    ["tools/backup/aftermath.ts", "cli/data/accident.ts"],
    ["undo/taken_items", "undo/one_event", "undo/deletions", "undo/accidents"],
  ],
  [["tools/undo/origin.ts"], ["undo/target"]],
  [["server/requests/leases.ts", "server/requests/lapsed_holders.ts"], [
    "requests/lease_rules",
    "requests/leases_test",
    "peer/client_lease",
  ]],
  [["server/requests/moves.ts"], ["requests/keeping", "peer/moves"]],
  [["server/zab/leader/leader.ts"], ["zab/leader", "peer/slow_sync", "zab/"]],
  [["server/zab/leader/proof.ts"], ["zab/leader_test", "peer/client_lease"]],
  [
    ["server/admin/page_auth.ts", "server/admin/hiding.ts"],
    ["admin/page_auth", "admin/pages", "admin/four_letter"],
  ],
  [["server/tls/member_names.ts"], ["host/member_names"]],
  [
    ["host/tls/tls_feed.ts", "host/net/link_stream.ts"],
    ["host/tls_feed", "host/http", "host/poller", "host/tls_epoll"],
  ],
  [
    ["server/tls/"],
    [
      "tls/chain",
      "tls/certificate",
      "tls/revocation",
      "tls/rare",
      "tls/",
      "host/member_names",
      "host/tls_test",
    ],
  ],
  [["server/auth/"], ["auth/", "requests/sasl"]],
  [["tools/undo/"], ["undo/", "cli/restore"]],
  [["tools/backup/"], ["backup/", "cli/restore", "undo/deletions", "cli/backup", "cli/histories"]],
  [["tools/feed/"], ["feed/", "backup/simulated"]],
  [
    ["client/"],
    ["requests", "connection", "recipes", "watches", "session", ""].map((name) => `client/${name}`),
  ],
  [["server/admin/outlook.ts"], ["peer/late_loop", "admin/"]],
  [["server/requests/inspect.ts"], ["admin/four_letter", "admin/pages", "requests/"]],
  [["server/store/store.ts"], ["store/store", "peer/removed_files", "store/"]],
  [["host/launch/members.ts"], ["testbed/taken_ports", "launch/", "cli/ensemble"]],
  [["server/admin/health.ts"], ["admin/health", "sim/verdict", "cli/status"]],
  [
    ["limits", "client_room", "write_room", "usage", "refusals"].map((name) =>
      `server/requests/${name}.ts`
    ),
    ["requests/room", "requests/limits", "peer/memory"],
  ],
  [["server/peer/links/election.ts"], ["peer/multi_address", "peer/"]],
  [["server/peer/links/clients.ts"], ["peer/client_address", "peer/"]],
  [["server/peer/roles/leader.ts"], ["peer/metrics", "peer/"]],
  [["server/peer/member.ts"], ["peer/election", "peer/silent_leader", "peer/"]],
  [["server/peer/membership_files.ts"], ["peer/memberships", "peer/reconfig"]],
  [["server/peer/peer.ts"], ["peer/keeping", "peer/"]],
  [["server/peer/settings.ts"], ["peer/observer_master", "peer/"]],
  [["server/peer/guest/"], ["peer/guest_search", "peer/guest", "sim/guests"]],
  [["sim/checks.ts"], ["sim/checks", "sim/seeds"]],
  [["sim/script"], ["sim/scripts"]],
  // The hold
  [["server/requests/keeping.ts"], [
    "requests/keeping",
    "peer/client_hold",
    "peer/keeping",
    "peer/audit",
  ]],
  [
    ["server/peer/client_hold.ts", "server/zab/election/departures.ts"],
    ["peer/client_hold", "peer/arrivals", "peer/keeping", "peer/dead_leader"],
  ],
  [["server/peer/links/lobby.ts"], ["peer/arrivals", "peer/clients"]],
  // The step-down
  [["server/peer/step_down.ts", "server/peer/roles/hand_over.ts"], [
    "peer/hand_over",
    "peer/step_down_test",
  ]],
  [
    ["cli/step_down.ts", "tools/remote/step_down.ts", "tools/remote/admin_login.ts"],
    ["remote/step_down", "cli/step_down_outcomes", "cli/step_down_test"],
  ],
  // The self-tests
  [["server/peer/self_test/files.ts"], ["peer/removed_files", "peer/routine", "peer/self_test"]],
  [["server/peer/self_test/"], [
    "peer/routine",
    "peer/self_test",
    "peer/voter_tests",
    "sim/verdict",
  ]],
  [["server/admin/prospects.ts", "server/admin/next_election.ts"], [
    "admin/prospects",
    "admin/health",
  ]],
  [["tools/remote/outlooks.ts", "tools/remote/outside.ts"], ["remote/out", "sim/verdict"]],
  // The dry run
  [
    ["host/wiring/rehearsal.ts", "host/disk/untouched_disk.ts"],
    ["host/untouched_disk", "peer/misfits", "cli/dry_run_outcomes"],
  ],
  [
    [
      ...["dry_run", "java_defaults", "port_changes", "unknown_keys", "losses"]
        .map((name) => `cli/serve/${name}.ts`),
      "server/config/security_names.ts",
      "host/wiring/running_server.ts",
    ],
    ["cli/running_server", "cli/dry_run_test", "cli/losses_test", "cli/dry_run_outcomes"],
  ],
  [["host/wiring/loopback_check.ts"], ["cli/loopback"]],
  // Commands. All tests of their folder would take a quarter of an hour for each survivor.
  [["cli/data/restore_into.ts"], ["undo/undo", "undo/", "cli/restore", "cli/histories"]],
  [
    ["cli/data/restore.ts"],
    ["cli/restore", "cli/histories", "undo/deletions", "undo/target", "undo/undo"],
  ],
  [["cli/data/inspect.ts"], ["cli/inspect", "cli/histories", "cli/progress"]],
  [["cli/data/init.ts"], ["cli/deploy", "cli/linked_paths", "cli/other_owner", "cli/file_modes"]],
  [["cli/data/server_folders.ts"], ["cli/purge", "cli/repair", "cli/histories"]],
  [["cli/main.ts"], ["cli/cli_test", "cli/spelling", "cli/serve_test"]],
  [["cli/frame/show.ts"], ["cli/inspect", "cli/histories", "cli/restore", "cli/secrets"]],
  [
    ["host/wiring/tls_settings.ts"],
    ["host/tls_versions", "host/split_stores", "host/member_names", "cli/tls", "cli/reload"],
  ],
  [["cli/decode/"], ["capture/output", "capture/files", "capture/summary", "cli/tls"]],
  [["cli/observe/"], ["observe/", "cli/signals", "cli/observe", "cli/backup"]],
  [["cli/serve/serve.ts"], ["cli/serve", "cli/lock", "cli/signals", "cli/reload"]],
  // A silent leader, the planned stop, and the watch for lost data
  [
    [
      "server/zab/election/silence.ts",
      "server/peer/silence_watch.ts",
    ],
    ["zab/silence", "peer/silent_leader", "peer/short_outage"],
  ],
  [["server/zab/beat.ts"], ["zab/beat", "peer/lease"]],
  [["server/peer/planned_stop.ts", "server/requests/parting.ts"], [
    "peer/planned_stop",
    "peer/step_down_test",
  ]],
  [["server/peer/loss_watch.ts", "server/tree/landmarks.ts"], ["peer/lost_history"]],
  // Sockets and files
  [
    ["host/net/epoll/", "host/loop_work.ts"],
    ["host/epoll_link", "host/poller", "host/chunks", "host/network", "cli/transport"],
  ],
  [["host/tls/"], ["host/tls", "host/member_names", "host/split_stores", "host/credentials"]],
  [
    [
      "flush_mailbox",
      "file_thread",
      "file_calls",
      "file_queue",
      "operations",
      "pool",
      "steps",
      "thread_program",
    ].map((
      name,
    ) => `host/disk/${name}.ts`),
    ["host/call_order", "host/drivers", "host/flush_mailbox", "host/rolling_file", "host/disk"],
  ],
  [["host/system/memory_groups.ts"], ["host/memory_groups"]],
  [["server/store/read_ahead.ts"], ["store/read_ahead", "peer/frozen_disk"]],
  [
    ["server/store/asking.ts", "server/store/folder_sizes.ts"],
    ["store/disk_space", "store/store", "peer/blocking_calls", "peer/frozen_disk"],
  ],
  // The account of usage, and the log lines about clients
  [["server/usage/"], ["usage/", "observe/top", "requests/accounting", "cli/top"]],
  [["server/requests/accounting.ts"], ["requests/accounting", "requests/slow_requests", "cli/top"]],
  [["server/requests/slow_requests.ts", "server/requests/long_lists.ts"], [
    "requests/slow_requests",
  ]],
  [["server/requests/session_troubles.ts"], ["requests/session_troubles"]],
  [["tools/remote/usage.ts", "server/admin/usage_page.ts", "cli/top.ts"], ["cli/top"]],
  [["tools/remote/session_rates.ts"], ["remote/session_rates", "cli/top"]],
  // The causes of a member's silence
  [
    ["server/admin/silence.ts", "server/admin/unknowns.ts", "tools/remote/tls_mismatch.ts"],
    ["admin/health", "remote/silence_test"],
  ],
  // The findings of the decoder
  [
    [
      "tools/capture/incidents/applications/",
      "tools/capture/incidents/tree/",
      "tools/capture/protocols/parts.ts",
      "tools/capture/protocols/repeats.ts",
    ],
    ["capture/applications", "capture/usage", "capture/tree_state", "capture/limits"],
  ],
  [
    ["explanations", "link_end", "restarts"].map((name) =>
      `tools/capture/incidents/findings/${name}.ts`
    ),
    ["findings", "incidents", "tcp", "fates", "applications", "sim"].map((name) =>
      `capture/${name}`
    ),
  ],
  [["tools/capture/incidents/findings/"], ["capture/findings", "capture/fates", "capture/"]],
  // The codecs and the conformance kit
  [["codec/wire/port_codecs.ts", "codec/wire/message_check.ts"], [
    "wire/port_codecs",
    "wire/vectors",
  ]],
  [
    [
      ...["judge", "chance", "expect", "changes", "symptoms"].map((name) =>
        `tools/conform/${name}.ts`
      ),
      "host/wiring/conform",
    ],
    ["conform/expect"],
  ],
  [["tools/conform/peer/cases/"], ["conform/cases", "conform/peer"]],
  [["tools/conform/client/cases/"], ["conform/cases", "conform/client"]],
  [["tools/conform/cases/"], [
    "conform/cases",
    "conform/set_up",
    "conform/conform",
    "conform/wrong",
  ]],
  [["tools/conform/answers.ts", "tools/conform/differences.ts"], [
    "conform/differences",
    "conform/proxy",
  ]],
  [["tools/conform/blame.ts", "tools/conform/operations.ts"], [
    "conform/set_up",
    "conform/applications",
  ]],
  [["tools/conform/transcript.ts", "tools/conform/client/missing.ts"], ["conform/transcript"]],
  [
    ["tools/conform/applications/findings.ts", "tools/conform/applications/report.ts"],
    ["conform/applications"],
  ],
];

/** The tests of the folders of lib/ that have no namesake in tests/. */
const TESTED_ELSEWHERE: Readonly<Record<string, string>> = {
  wiring: "cli/",
  std: "codec/std",
  records: "codec/",
  wireshark: "cli/cli_test",
};
/** The groups of lib/ whose directories have tests of their own name. */
const GROUPS_OF_SUBJECTS = ["base", "codec", "server", "tools", "host"];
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

/** The test with the name of the source comes first, unless the area gives it another place. */
export function nearestTests(file: string): string[] {
  const [group, directory] = file.split("/");
  const isSubject = (name: string): boolean =>
    name in TESTED_ELSEWHERE || fs.existsSync(join(ROOT, "tests", name));
  const folder = GROUPS_OF_SUBJECTS.includes(group) && isSubject(directory) ? directory : group;
  const tests = AREAS.find(([sources]) => sources.some((start) => file.startsWith(start)))?.[1] ??
    [TESTED_ELSEWHERE[folder] ?? `${folder}/`];
  const namesake = `${folder}/${basename(file, ".ts")}_test`;
  return filesOf("tests", tests.includes(namesake) ? tests : [namesake, ...tests], "_test.ts");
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
async function finderOf({ file, source }: Drawn, copy: ProjectCopy, journal: Journal) {
  const id = createHash("sha256").update(source).digest("hex");
  for (const test of nearestTests(file)) {
    const measure = async (): Promise<number> => {
      const { failed, wallSeconds } = await copy.run(test, UNCHANGED_LIMIT_MS);
      if (failed.length > 0) throw new Error(`${test} fails without a mutant: ${failed[0]}`);
      return 10_000 + 3000 * wallSeconds;
    };
    const run = (limitMs: number) => copy.run(test, limitMs, new Map([[file, source]]));
    const limitMs = await journal.once(test, measure);
    const failed = await journal.once(
      `${id} ${test}`,
      () => repeatedFailures(run, limitMs, measure),
    );
    if (failed.length > 0) return `${test}: ${brief(failed[0])}`;
  }
  return null;
}

async function main(): Promise<void> {
  const text = { type: "string" } as const;
  const { seed = "1", count = "100", only, since, from = [""] } = parseArgs({
    options: {
      seed: text,
      count: text,
      only: text,
      since: text,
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
    const by = await finderOf(mutant, copy, journal);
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
