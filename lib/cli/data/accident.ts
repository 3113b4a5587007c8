// Finds an accident for `zkpeer restore`: the last falls of a subtree, and whether a chosen state
// is certainly the one before the accident.

import type { Aftermath } from "../../tools/backup/aftermath.ts";
import { type Cut, gapsSince, lastFalls } from "../../tools/backup/deletions.ts";
import type { Fall, Run } from "../../tools/backup/falls.ts";
import { dirsOf, type HistoryFolder } from "../../tools/backup/histories.ts";
import { placeOf } from "../../tools/backup/place_of_state.ts";
import { sizeOf, type Sizes, sizesAround } from "../../tools/backup/sizes.ts";
import type { Lookup, State } from "../../tools/backup/state.ts";
import { hex } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { replacedFiles } from "../../server/store/set_aside.ts";
import { countText, numberText, znodesText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import type { LiveTree } from "../../tools/undo/live.ts";
import type { Plan } from "../../tools/undo/plan.ts";
import type { Saved, Subtree } from "../../tools/undo/saved.ts";
import { finished, sourceAt } from "../../host/wiring/saved_state.ts";
import { followingRenames, whileWritten } from "../../host/wiring/while_written.ts";
import type { CliIo } from "../frame/io.ts";
import { pointText, timeText } from "../frame/moment.ts";
import { Refusal } from "../../base/text/options.ts";
import { hasHistories } from "./states.ts";

const RUNS_OF_A_GAP_MAX = 3;
const REPLACED_NOTE = "note: a leader has replaced older files of this server, and they were " +
  "not searched. To search them, copy the files before-sync-ZXID.* of one ZXID to a new folder, " +
  "remove that prefix from their names, and run this command on that folder\n";

export function fromLogs<T>(io: CliIo, read: (disk: ReadingDisk) => Steps<T>): Promise<T | null> {
  const disk = followingRenames(new HostDisk());
  return whileWritten(disk, () => finished(read(disk), io.signal));
}

const runText = (
  { session, isShared, count, top, from, until }: Run & { readonly isShared?: boolean },
): string =>
  `session ${hex(session)}${isShared ? " and others" : ""} deleted ${znodesText(count)}, ` +
  `such as ${top}, ` +
  (from === until ? `at ${timeText(from)}` : `from ${timeText(from)} to ${timeText(until)}`);

/** Histories may use the same zxids, so the option alone is not enough if there are several. */
const beforeText = ({ history, first }: Run, hasSeveral: boolean): string =>
  `${hasSeveral ? `${history.path} ` : ""}--before ${hex(first)}`;

/** Prints the falls, and the option for the state before each. False if a signal came. */
export async function showAccident(
  name: string,
  path: string,
  dataLogDir: string | null,
  io: CliIo,
): Promise<boolean> {
  const found = await fromLogs(io, function* (disk) {
    const source = sourceAt(disk, name, { cwd: io.cwd, dataLogDir });
    if (source.kind === "snapshot") {
      throw new Refusal(
        "a snapshot has no log in which to look for deletions; name its data directory, " +
          "or restore its only state with --to latest",
      );
    }
    const { falls, more, stops } = yield* lastFalls(disk, source.histories, path);
    const gaps = yield* gapsSince(disk, stops, falls[0] ?? null);
    const sizes = new Map<HistoryFolder, Sizes>();
    for (const history of source.histories) {
      const zxids = falls.filter((fall) => fall.history === history)
        .flatMap(({ runs, last }) => [...runs.map(({ first }) => first), last]);
      sizes.set(history, yield* sizesAround(disk, history, path, zxids));
    }
    const hasReplaced = source.histories.some((each) =>
      replacedFiles(disk, dirsOf(each)).length > 0
    );
    const hasSeveral = source.histories.length > 1;
    return { falls, more, sizes, stops, gaps, hasReplaced, hasSeveral };
  });
  if (found === null) return false;
  const { falls, more, sizes, stops, gaps, hasReplaced, hasSeveral } = found;
  const [main] = falls;
  for (const fall of falls) {
    const lines = [
      `${kindOf(fall, main)} run of deletions in ${path}: ${runText(fall)}`,
      `the state before it: ${beforeText(fall, hasSeveral)}`,
      ...detailLines(fall, sizes.get(fall.history) ?? new Map(), hasSeveral),
    ];
    io.stdout.write(lines.map((line) => `${readable(line)}\n`).join("  "));
  }
  if (more > 0) io.stdout.write(`not shown: ${countText(more, "earlier run")} of deletions\n`);
  for (const gap of gaps) io.stderr.write(gapText(gap, hasSeveral));
  if (hasReplaced && (main === undefined || gaps.length > 0)) io.stderr.write(REPLACED_NOTE);
  const [first, last] = [stops.find(({ next }) => next !== null)?.next, stops.at(-1)?.last];
  if (main === undefined) {
    const from = first ? ` from ${pointText(first)}` : "";
    const upTo = last ? ` up to ${pointText(last)}` : "";
    throw new Refusal(
      `these logs have no deletion in ${readable(path)}${from}${upTo}` +
        "; check the path, or name a state with --to",
    );
  }
  if (last) io.stdout.write(`the logs end with ${pointText(last)}\n`);
  return true;
}

function kindOf(fall: Fall, main: Fall): string {
  return fall === main ? "the last" : fall.count > main.count ? "a larger" : "an earlier";
}

/** The size of the subtree over the time of a fall, and what the state before it lacks. */
function detailLines(fall: Fall, sizes: Sizes, hasSeveral: boolean): string[] {
  const { writes, runs, runCount } = fall;
  const [before, after] = [sizes.get(fall.first)?.before, sizes.get(fall.last)?.after];
  const lines = [
    before === undefined
      ? "these files cannot give that state, so its size is unknown"
      : `the subtree had ${znodesText(before)} in that state` +
        (after === undefined ? "" : `, and fell to ${numberText(after)}`),
  ];
  if (writes > 0) {
    lines.push(
      `that state lacks ${countText(writes, "write")} that this subtree got during the run`,
    );
  }
  for (const run of runCount > 1 ? runs : []) {
    lines.push(`${run === runs[0] ? "first" : "then"} ${runText(run)}`);
    if (run === runs[0]) continue;
    const size = sizes.get(run.first)?.before;
    if (size !== undefined) lines.push(`  the subtree had ${znodesText(size)} left before that`);
    lines.push(`  the state before that session: ${beforeText(run, hasSeveral)}`);
  }
  if (runCount > runs.length) {
    lines.push(`not shown: ${countText(runCount - runs.length, "smaller step")}`);
  }
  return lines;
}

function gapText({ kind, history, last, open }: Cut, hasSeveral: boolean): string {
  if (kind === "start") {
    return "warning: the logs begin shortly before the last run, so the accident may have begun earlier\n";
  }
  const folder = readable(history.path);
  const [place, state] = last === null ? [folder, "latest"] : [pointText(last), hex(last.zxid)];
  const runs = open.toSorted((a, b) => b.count - a.count).slice(0, RUNS_OF_A_GAP_MAX);
  const beginnings = runs.map((run) =>
    "  the accident may have begun just before the gap: " +
    `${readable(runText(run))}\n` +
    `  the state before that: ${readable(beforeText(run, hasSeveral))}\n`
  );
  return `warning: the logs have a gap after ${place}, and the accident may lie in it\n` +
    `  the state before the gap: ${hasSeveral ? `${folder} ` : ""}--to ${state}\n${
      beginnings.join("")
    }`;
}

export interface Doubt {
  /** What was deleted, in whole sentences. */
  readonly reasons: readonly string[];
  /** The states to choose from, for the last line of the result. */
  readonly sum: string;
  /** The state may have znodes that were deleted on purpose, such as the items that a consumer took. */
  readonly mayBeEarly: boolean;
}

/** What a restore would do in the saved place. A copy in another place takes nothing back. */
export interface Intent {
  readonly plan: Plan;
  /** Read before the logs, so that those of a running backup are at least as new. */
  readonly live: LiveTree;
}

/**
 * Null if the first session after the state has done all that `intent` would take back, and the logs
 * show no other deletions. Also null if a signal came.
 */
export async function doubtAbout(
  { history, next, ranges, tree }: Lookup & State,
  path: string,
  { deletions, ephemerals }: Subtree,
  intent: Intent | null,
  io: CliIo,
): Promise<Doubt | null> {
  const found = await fromLogs(io, function* (disk) {
    const place = yield* placeOf(disk, { history, tree, path, deletions, ephemerals });
    const isOther = (run: Run | null): run is Run =>
      run !== null && run.first !== next?.header.zxid;
    const others = [place.lacked, place.later].filter(isOther)
      .filter((run, at, all) => at === 0 || run.first !== all[0].first);
    const zxids = others.map(({ first }) => first);
    return { ...place, others, sizes: history && (yield* sizesAround(disk, history, path, zxids)) };
  });
  if (found === null) return null;
  const { lacked, later, isAfterGap, others, sizes, aftermath } = found;
  const choices = others.map((run) => {
    const size = sizes?.get(run.first)?.before;
    const state = beforeText(run, hasHistories(ranges));
    return size === undefined
      ? `these files cannot give ${state}`
      : `${state} has ${numberText(size)}`;
  });
  const early = later
    ? "the accident may be only a part of the deletions after this state, and a restore " +
      `would also undo the others: ${runText(later)}`
    : intent && workOfOthers(aftermath, intent);
  const reasons = [
    lacked && `this state lacks ${znodesText(lacked.lacked)} that the accident may have ` +
      `deleted, or their last writes: ${runText(lacked)}`,
    isAfterGap && "this state may lack znodes that were deleted where these files have no log; " +
      "an earlier history or a member's files may have an earlier state",
    early,
    early && intent && finishedUndo(aftermath, intent),
  ].filter((reason) => typeof reason === "string");
  if (reasons.length === 0) return null;
  const sum = [`this state has ${znodesText(sizeOf(tree, path))}`, ...choices].join(", ") +
    "; if this is the right state, add --confirm";
  return { reasons, sum, mayBeEarly: early !== null };
}

/** Both states may look right then, so the user must hear that doing nothing is a choice. */
function finishedUndo({ returned }: Aftermath, { plan }: Intent): string | null {
  const gone = plan.creates.filter(({ path }) => returned.has(path));
  if (gone.length === 0) return null;
  return `${znodesText(gone.length)}, such as ${gone[0].path}, came back after this state and ` +
    "went again; if an earlier restore has finished and consumers took them, nothing is left to do";
}

/** Why the plan may take back more than the accident, or null. */
function workOfOthers(aftermath: Aftermath, { plan, live }: Intent): string | null {
  // An empty container does no harm, and the server may have removed it after the end of the files.
  const missing = plan.creates.filter(({ isAbove, kind }) => !isAbove && !kind.container);
  const unexplained = [
    ...missing.filter(({ path }) => !aftermath.deleted.has(path)),
    ...plan.existing.overwritten.filter((saved) => {
      const znode = live.get(saved);
      return typeof znode !== "object" || !aftermath.explains(saved.path, znode);
    }),
  ];
  if (unexplained.length > 0) {
    return "these files do not show that the accident was the last to delete or change " +
      `${znodesText(unexplained.length)}, such as ${unexplained[0].path}; ` +
      "a restore may undo the work of a consumer or an application";
  }
  // The user who names one item in --path wants that item.
  const items = missing.filter(({ path, parent }) =>
    !parent?.isAbove && aftermath.mayBeConsumed(path)
  );
  if (items.length > 0) {
    return `the session after this state deleted ${countText(items.length, "item")} without ` +
      `the queue, as a consumer does, such as ${items[0].path}; consumers may get such items ` +
      "twice, unless you choose a later state or a smaller --path";
  }
  const again = missing.find((saved) => mayHaveReturned(saved, live, aftermath));
  if (again === undefined) return null;
  return `an earlier restore may have brought ${again.path} back for a consumer: a znode above ` +
    `it has lost a child since ${hex(aftermath.end)}, the last transaction that was read`;
}

/**
 * A znode that came back and went again has left a deletion in a list above it. That list is of the
 * nearest znode that the logs know, or of a younger one.
 */
function mayHaveReturned(saved: Saved, live: LiveTree, aftermath: Aftermath): boolean {
  for (let above = saved.parent; above !== null; above = above.parent) {
    const list = live.get(above);
    if (typeof list !== "object") continue;
    const losses = list.counter - list.children;
    if (list.czxid <= aftermath.end) {
      return list.pzxid > aftermath.end && losses > aftermath.lossesOf(above.path);
    }
    if (losses > 0) return true;
  }
  return false;
}
