// `zkpeer restore --into`: its options, its session, and its last line.
// lib/tools/undo does the work.

import type { Target as Moment } from "../../tools/backup/contents.ts";
import { stillOwned } from "../../tools/backup/live_owners.ts";
import type { Lookup, State } from "../../tools/backup/state.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import type { ZkClient } from "../../client/client.ts";
import { isZkError } from "../../client/errors.ts";
import { PathRoot, splitRoot } from "../../client/root.ts";
import { openSession, pause } from "../../tools/remote/remote.ts";
import type { Target } from "../../tools/remote/target.ts";
import { countText, znodesText } from "../../base/text/amounts.ts";
import { readable, shellWord } from "../../base/text/safe.ts";
import { isSequential } from "../../server/tree/paths.ts";
import type { LiveTree } from "../../tools/undo/live.ts";
import {
  compareTarget,
  type Origin,
  type Place,
  type SavedState,
} from "../../tools/undo/origin.ts";
import { type Difference, verdictOf, type Why } from "../../tools/undo/outcome.ts";
import type { Plan } from "../../tools/undo/plan.ts";
import { isReserved, type Saved, subtreeOf } from "../../tools/undo/saved.ts";
import { type Outcome, undo } from "../../tools/undo/undo.ts";
import { differenceLines, leftOut, planLines } from "../../tools/undo/words.ts";
import type { CliIo } from "../frame/io.ts";
import { type Options, Refusal, type Values } from "../../base/text/options.ts";
import { ACCESS_OPTIONS, remoteWithFlags, targetNamed } from "../frame/target.ts";
import { ownPassword } from "../frame/own_password.ts";
import { type Doubt, doubtAbout, fromLogs } from "./accident.ts";
import type { Working } from "../frame/progress.ts";
import { hasHistories, stateText, ZNODE_PATH } from "./states.ts";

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
  confirm: { needs: "into", help: "this is the right state, although the logs allow another" },
  "other-ensemble": {
    needs: "into",
    help: "overwrite, and add items to queues, also in another ensemble than the saved one",
  },
  "skip-counters": { needs: "into", help: "do not raise sequence counters to their saved values" },
  "repeat-chroot": {
    needs: "into",
    help: "write below the chroot of --into even if --path begins with it",
  },
  verbose: { short: "v", needs: "into", help: "name every znode in the plan and the result" },
  "own-password": {
    value: "P",
    env: "ZK_RESTORE_PASSWORD",
    help: "the password that guards unfinished znodes, in place of a random one in a file",
  },
  ...ACCESS_OPTIONS,
} as const satisfies Options;

type IntoOptions = Values<typeof INTO_OPTIONS> & {
  readonly before: Moment | null;
  readonly "data-log-dir": string | null;
};

export interface Destination {
  /** The saved data, as the user has named it. */
  readonly source: string;
  readonly name: string;
  readonly path: string;
  readonly target: Target;
}

const UNKNOWN_WARNING = "warning: znodes that this login cannot compare may differ, or may be " +
  "locked by an interrupted restore with another password; log in as their owner to check them";

const EXIT_NOT_BACK = 4;
const ROUND_PAUSE_MS = 200;
const CONNECT_WITHIN_MS = 30_000;
/** When one member has answered, the others get so long. */
const MEMBER_MS = 5000;

/** Null without `--into`. Fault CONFIG. */
export function destinationOf(source: string, options: IntoOptions, io: CliIo): Destination | null {
  const { into: name, path } = options;
  if (name === null || path === null) return null;
  const target = targetNamed(name, remoteWithFlags(options, io), io);
  if (isReserved(path) || isReserved(target.root)) {
    throw new Refusal("/zookeeper belongs to the servers, and is never restored");
  }
  return { source, name, path, target };
}

export async function restoreInto(
  state: Lookup & State,
  destination: Destination,
  options: IntoOptions,
  { io, progress }: Working,
): Promise<number> {
  const { name, path, target } = destination;
  const root = new PathRoot(target.root);
  const real = (path: string): string => root.outer(path);
  const { overwrite: overwrites, verbose } = options;
  const subtree = subtreeOf(state.tree, path, !options["skip-counters"]);
  const { znodes, ephemerals } = subtree;
  let doubt: Doubt | null = null;
  // A second run can add what this state lacks, but none takes back what it has too much.
  const isDry = (): boolean => options["dry-run"] || doubt?.mayBeEarly === true;
  const password = (): string => options["own-password"] || ownPassword(io, options["dry-run"]);
  const say = (line: string): void => io.stderr.write(`${readable(line)}\n`);
  const print = (title: string, lines: readonly string[] = []): void =>
    io.stdout.write([title, ...lines].map((line) => `${readable(line)}\n`).join("  "));
  let isPlanned = false;
  let elsewhere: string[] = [];
  let isForeign = false;
  const planned = async (plan: Plan, live: LiveTree): Promise<void> => {
    if (isForeign) {
      refuseForeign(name, plan.existing.overwritten, isPlanned ? [] : itemsInReach(plan, live));
    }
    if (!isPlanned) io.stdout.write(`from: ${stateText(state)}`);
    const title = isPlanned
      ? "plan for the rest:"
      : `${[`plan for ${real(path)} in ${name}`, ...elsewhere].join("; ")}:`;
    print(title, planLines(plan, ephemerals.size, verbose, real));
    if (isPlanned) return;
    const intent = elsewhere.length > 0 ? null : { plan, live };
    if (!options.confirm) doubt = await doubtAbout(state, path, subtree, intent, io);
    if (io.signal.aborted) throw new Fault("CONFIG", "interrupted");
    isPlanned = true;
    for (const reason of doubt?.reasons ?? []) say(`warning: ${reason}`);
  };
  const interrupted = (why: string): Promise<void> => {
    say(`comparing again after ${why}`);
    return pause(target, ROUND_PAUSE_MS);
  };
  const report = ({ plan, differences, unlisted, restarted, orphans }: Outcome): number => {
    const { kept, items, unknown, doubtful } = plan.existing;
    const remarks = [...elsewhere, ...doubt === null ? [] : [doubt.sum]];
    const left = leftOut(
      orphans.map(([path, id]) => [real(path), id]),
      restarted.map(({ path }) => real(path)),
      verbose,
    );
    const ends = (...sums: string[]): void => {
      if (doubt?.mayBeEarly) return print([...sums, ...remarks].join("; "));
      if (left.lines.length > 0) print("not back:", left.lines);
      print([...sums, ...left.sums, ...remarks].join("; "));
    };
    if (isDry()) {
      if (unknown.length > 0) say(UNKNOWN_WARNING);
      ends(`${options["dry-run"] ? "dry run" : "not confirmed"}: no znode was changed`);
      const isWhole = doubt === null && [kept, items, unknown, doubtful].flat().length === 0;
      return isWhole ? 0 : EXIT_NOT_BACK;
    }
    const named = differences.map(({ why, path }) => ({ why, path: real(path) }));
    const lines = differenceLines(named, verbose);
    if (unlisted > 0) {
      lines.push(
        `${znodesText(unlisted)} that the saved state lacks, among too many siblings to list`,
      );
    }
    if (differences.some(({ why }) => why === "unreadable")) say(UNKNOWN_WARNING);
    print(`compared with the saved state:${lines.length > 0 ? "" : " no difference"}`, lines);
    const found = verdictOf(differences);
    const verdict = found === "restored" && doubt !== null ? "not confirmed" : found;
    ends(`${verdict}: ${real(path)}`, ...sumsOf(differences));
    return verdict === "restored" ? 0 : EXIT_NOT_BACK;
  };
  progress(`connecting to ${readable(name)}`);
  try {
    const saved = { tree: state.tree, ...state.point };
    const { origin, repeatsRoot, members } = await compareMembers(destination, saved, io);
    if (repeatsRoot && !options["repeat-chroot"]) throw repeatedRoot(state, destination, options);
    elsewhere = elsewhereText(origin, path, real(path));
    isForeign = origin === "other" && !options["other-ensemble"];
    // A copy in another place is of no concern to the owners of the saved ephemerals.
    const owners = elsewhere.length > 0 ? new Map() : ephemerals;
    const owned = await fromLogs(io, (disk) => stillOwned(disk, state, owners)) ?? [];
    const settings = { overwrites, isDry, owned, password, progress, planned, interrupted };
    return await inSession(
      { ...target, members },
      target.root,
      io,
      async (zk) => report(await undo(zk, znodes, settings)),
    );
  } catch (error) {
    if (!isZkError(error) && !isFault(error)) throw error;
    const hasBegun = isPlanned && !isDry();
    const why = isZkError(error) ? `${name}: ${error.message}` : error.message;
    say(`zkpeer restore: ${io.signal.aborted ? "interrupted" : why}`);
    say(hasBegun ? "the restore is incomplete; run it again to finish it" : "no znode was changed");
    if (io.signal.aborted) return 130;
    return isFault(error) && !hasBegun ? 2 : 1;
  }
}

/** A session may move to any server of a list, so the writes go only to those that were compared. */
async function compareMembers(
  { name, path, target }: Destination,
  saved: SavedState,
  io: CliIo,
): Promise<Place & Pick<Target, "members">> {
  const compare = (members: Target["members"], withinMs?: number): Promise<Place> =>
    inSession(
      { ...target, members },
      "",
      io,
      (zk) => compareTarget(zk, saved, target.root, path),
      withinMs,
    );
  const place = await compare(target.members);
  if (target.members.length === 1) return { ...place, members: target.members };
  const each = await Promise.allSettled(target.members.map((one) => compare([one], MEMBER_MS)));
  const members = target.members.filter((_, at) => each[at].status === "fulfilled");
  const origins = each.flatMap((one) => one.status === "fulfilled" ? [one.value.origin] : []);
  if (origins.some((origin) => (origin === "other") !== (place.origin === "other"))) {
    throw new Fault("CONFIG", `${name} has servers of the saved ensemble and of another`, {
      hint: "zkpeer status shows which; correct the list",
    });
  }
  if (members.length === 0) throw (each[0] as PromiseRejectedResult).reason;
  return { ...place, members };
}

async function inSession<T>(
  target: Target,
  root: string,
  { signal }: CliIo,
  work: (zk: ZkClient) => Promise<T>,
  connectWithinMs = CONNECT_WITHIN_MS,
): Promise<T> {
  const zk = await openSession(target, {
    servers: target.members.map(({ client }) => client),
    root,
    renewSession: true,
    connectWithinMs,
  }, signal);
  const abandon = (): void => zk.abandon();
  signal.addEventListener("abort", abandon);
  try {
    return await work(zk);
  } finally {
    await zk.close();
    signal.removeEventListener("abort", abandon);
  }
}

function elsewhereText(origin: Origin, saved: string, real: string): string[] {
  return [
    ...origin === "other"
      ? ["this is another ensemble than the saved one, or it has lost its data"]
      : [],
    ...real === saved ? [] : [`this is another place than the saved ${saved}`],
  ];
}

/** The items that consumers could take at once: their queue exists, and no restore has locked it. */
function itemsInReach({ creates, existing }: Plan, live: LiveTree): Saved[] {
  const locked = new Set(existing.unfinished);
  return creates.filter(({ path, parent }) =>
    isSequential(path) && parent !== null && live.has(parent) && !locked.has(parent)
  );
}

/** A copy in a wrong ensemble can be deleted again. These two kinds of writes cannot be undone. */
function refuseForeign(name: string, overwritten: readonly Saved[], items: readonly Saved[]): void {
  const [first] = overwritten.length > 0 ? overwritten : items;
  if (first === undefined) return;
  const harm = overwritten.length > 0
    ? `--overwrite would replace ${znodesText(overwritten.length)}`
    : `this would add ${countText(items.length, "item")} to a queue`;
  const claim = `${harm} in ${name}, such as ${first.path}, but that is another ensemble than ` +
    "the saved one, or it has lost its data";
  throw new Fault("CONFIG", claim, { hint: "check --into; if it is right, add --other-ensemble" });
}

/** The command has no logins, because they would print passwords. */
function repeatedRoot(
  { point, history, ranges }: Lookup & State,
  { source, name, path, target: { root } }: Destination,
  options: IntoOptions,
): Fault {
  const { before, "data-log-dir": logs } = options;
  const flags = ["dry-run", "overwrite", "confirm", "skip-counters", "verbose"] as const;
  const command = [
    history !== null && hasHistories(ranges) ? history.path : source,
    ...logs === null ? [] : ["--data-log-dir", logs],
    ...before?.kind === "before" ? ["--before", hex(before.zxid)] : ["--to", hex(point.zxid)],
    ...["--path", path, "--into", splitRoot(name)[0]],
    ...flags.filter((flag) => options[flag]).map((flag) => `--${flag}`),
  ].map(shellWord).join(" ");
  const hasAccess = options.auth ?? options.sasl ?? options["trust-store"];
  return new Fault(
    "CONFIG",
    `--path already begins with the chroot ${root}, so this would write to ${root}${path}`,
    {
      hint: `to write there all the same, add --repeat-chroot; to restore ${path} itself, ` +
        `run${
          hasAccess ? " this with your options for logins and TLS" : ""
        }: zkpeer restore ${command}`,
    },
  );
}

function sumsOf(differences: readonly Difference[]): string[] {
  const sum = (words: (znodes: string) => string, ...reasons: Why[]): string[] => {
    const { length } = differences.filter(({ why }) => reasons.includes(why));
    return length === 0 ? [] : [words(znodesText(length))];
  };
  return [
    ...sum((znodes) => `lacks ${znodes}`, "missing", "deleted"),
    ...sum((znodes) => `may lack ${znodes}`, "unanswered"),
    ...sum((znodes) => `did not finish ${znodes}`, "held", "counter"),
    ...sum((znodes) => `kept ${znodes} with other content`, "data", "acl", "ephemeral", "item"),
    ...sum((znodes) => `could not compare ${znodes}`, "unreadable", "unknown", "container"),
    ...sum((znodes) => `kept ${znodes} above it with other content`, "parent"),
  ];
}
