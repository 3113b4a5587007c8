// `zkpeer restore --into`: its options, its session, and its last line.
// lib/undo does the work.

import type { Lookup, State } from "../../backup/state.ts";
import { isFault } from "../../base/errors.ts";
import { isZkError } from "../../client/errors.ts";
import { PathRoot } from "../../client/root.ts";
import { openSession, pause } from "../../remote/remote.ts";
import type { Target } from "../../remote/target.ts";
import { znodesText } from "../../text/amounts.ts";
import { readable } from "../../text/safe.ts";
import { type Difference, verdictOf, type Why } from "../../undo/outcome.ts";
import type { Plan } from "../../undo/plan.ts";
import { isReserved, subtreeOf } from "../../undo/saved.ts";
import { type Outcome, undo } from "../../undo/undo.ts";
import { differenceLines, planLines } from "../../undo/words.ts";
import type { CliIo } from "../frame/io.ts";
import { type Options, Refusal, type Values } from "../frame/options.ts";
import { ACCESS_OPTIONS, remoteWithFlags, targetNamed } from "../frame/target.ts";
import { ownPassword } from "../frame/own_password.ts";
import { type Doubt, doubtOf } from "./accident.ts";
import type { Working } from "../frame/progress.ts";
import { stateText, ZNODE_PATH } from "./states.ts";

export const INTO_OPTIONS = {
  into: {
    value: "SERVERS",
    needs: "path",
    excludes: ["data-dir", "check"],
    help: "write a subtree into this running ensemble: HOST:PORT,... or a zoo.cfg",
  },
  path: {
    kind: ZNODE_PATH,
    help: "the top of that subtree; without a moment, show its last deletions",
  },
  "dry-run": { needs: "into", help: "show the plan and check the rights, but change no znode" },
  overwrite: { needs: "into", help: "also replace the data and access lists of existing znodes" },
  "skip-counters": { needs: "into", help: "do not raise sequence counters to their saved values" },
  verbose: { short: "v", needs: "into", help: "name every znode in the plan and the result" },
  "own-password": {
    value: "P",
    env: "ZK_RESTORE_PASSWORD",
    help: "the password that guards unfinished znodes, in place of a random one in a file",
  },
  ...ACCESS_OPTIONS,
} as const satisfies Options;

type IntoOptions = Values<typeof INTO_OPTIONS>;

export interface Destination {
  readonly name: string;
  readonly path: string;
  readonly target: Target;
}

const UNKNOWN_WARNING = "warning: znodes that this login cannot compare may differ, or may be " +
  "locked by an interrupted restore with another password; log in as their owner to check them";

const EXIT_NOT_BACK = 4;
const ROUND_PAUSE_MS = 200;
const CONNECT_WITHIN_MS = 30_000;

/** Null without `--into`. Fault CONFIG. */
export function destinationOf(options: IntoOptions, io: CliIo): Destination | null {
  const { into: name, path } = options;
  if (name === null || path === null) return null;
  const target = targetNamed(name, remoteWithFlags(options, io), io);
  if (isReserved(path) || isReserved(target.root)) {
    throw new Refusal("/zookeeper belongs to the servers, and is never restored");
  }
  return { name, path, target };
}

export async function restoreInto(
  state: Lookup & State,
  { name, path, target }: Destination,
  options: IntoOptions,
  { io, progress }: Working,
): Promise<number> {
  const { "dry-run": isDry, overwrite: overwrites, verbose } = options;
  const subtree = subtreeOf(state.tree, path, !options["skip-counters"]);
  const { znodes, ephemerals } = subtree;
  const doubt = await doubtOf(state, path, subtree, io);
  const inside = doubt?.inside ?? "no";
  const password = (): string => options["own-password"] || ownPassword(io, isDry);
  const say = (line: string): void => io.stderr.write(`${readable(line)}\n`);
  const print = (title: string, lines: readonly string[] = []): void =>
    io.stdout.write([title, ...lines].map((line) => `${readable(line)}\n`).join("  "));
  let isPlanned = false;
  const planned = (plan: Plan): void => {
    if (!isPlanned) io.stdout.write(`from: ${stateText(state)}`);
    const title = isPlanned ? "plan for the rest:" : `plan for ${path} in ${name}:`;
    print(title, planLines(plan, ephemerals, verbose));
    if (!isPlanned && doubt !== null) say(`${inside === "no" ? "note" : "warning"}: ${doubt.text}`);
    isPlanned = true;
  };
  const interrupted = (why: string): Promise<void> => {
    say(`comparing again after ${why}`);
    return pause(target, ROUND_PAUSE_MS);
  };
  const report = ({ plan, differences, unlisted }: Outcome): number => {
    const { kept, unknown, doubtful } = plan.existing;
    if (isDry) {
      if (unknown.length > 0) say(UNKNOWN_WARNING);
      print("dry run: no znode was changed");
      const isWhole = inside === "no" && kept.length + unknown.length + doubtful.length === 0;
      return isWhole ? 0 : EXIT_NOT_BACK;
    }
    const root = new PathRoot(target.root);
    const named = differences.map(({ why, path }) => ({ why, path: root.outer(path) }));
    const lines = differenceLines(named, verbose);
    if (unlisted > 0) {
      lines.push(
        `${znodesText(unlisted)} that the saved state lacks, among too many siblings to list`,
      );
    }
    if (differences.some(({ why }) => why === "unreadable")) say(UNKNOWN_WARNING);
    print(`compared with the saved state:${lines.length > 0 ? "" : " no difference"}`, lines);
    const found = verdictOf(differences);
    const isUnsure = inside === "maybe" && found === "restored";
    const verdict = inside === "yes" ? "not restored" : isUnsure ? "not confirmed" : found;
    print([`${verdict}: ${root.outer(path)}`, ...sumsOf(differences, inside)].join("; "));
    return verdict === "restored" ? 0 : EXIT_NOT_BACK;
  };
  progress(`connecting to ${readable(name)}`);
  try {
    const zk = await openSession(target, {
      servers: target.members.map(({ client }) => client),
      root: target.root,
      renewSession: true,
      connectWithinMs: CONNECT_WITHIN_MS,
    }, io.signal);
    const abandon = (): void => zk.abandon();
    io.signal.addEventListener("abort", abandon);
    try {
      const settings = { overwrites, isDry, password, progress, planned, interrupted };
      return report(await undo(zk, znodes, settings));
    } finally {
      await zk.close();
      io.signal.removeEventListener("abort", abandon);
    }
  } catch (error) {
    if (!isZkError(error) && !isFault(error)) throw error;
    const hasBegun = isPlanned && !isDry;
    const why = isZkError(error) ? `${name}: ${error.message}` : error.message;
    say(`zkpeer restore: ${io.signal.aborted ? "interrupted" : why}`);
    say(hasBegun ? "the restore is incomplete; run it again to finish it" : "no znode was changed");
    if (io.signal.aborted) return 130;
    return isFault(error) && !hasBegun ? 2 : 1;
  }
}

function sumsOf(differences: readonly Difference[], inside: Doubt["inside"]): string[] {
  const sum = (words: (znodes: string) => string, ...reasons: Why[]): string[] => {
    const { length } = differences.filter(({ why }) => reasons.includes(why));
    return length === 0 ? [] : [words(znodesText(length))];
  };
  return [
    ...inside === "yes" ? ["the state is in the middle of a run of deletions"] : [],
    ...inside === "maybe" ? ["the state may be in the middle of a run of deletions"] : [],
    ...sum((znodes) => `lacks ${znodes}`, "missing", "deleted"),
    ...sum((znodes) => `did not finish ${znodes}`, "held", "counter"),
    ...sum((znodes) => `kept ${znodes} with other content`, "data", "acl", "ephemeral"),
    ...sum((znodes) => `could not compare ${znodes}`, "unreadable", "unknown", "container"),
    ...sum((znodes) => `kept ${znodes} above it with other content`, "parent"),
  ];
}
