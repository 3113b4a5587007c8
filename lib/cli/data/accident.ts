// Finds an accident for `zkpeer restore`: the last falls of a subtree, and whether a chosen state
// already lacks some of what one of them deleted.

import { gapsSince, lastFalls } from "../../backup/deletions.ts";
import type { Fall, Run } from "../../backup/falls.ts";
import { dirsOf, type HistoryFolder, numberInName } from "../../backup/histories.ts";
import { type Loss, placeOf, RECENT_TXNS } from "../../backup/place_of_state.ts";
import type { Cut } from "../../backup/runs.ts";
import { sizeOf, type Sizes, sizesAround } from "../../backup/sizes.ts";
import type { Lookup, State } from "../../backup/state.ts";
import { hex } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import type { ReadingDisk } from "../../store/reading_disk.ts";
import { replacedFiles } from "../../store/set_aside.ts";
import { countText, numberText, znodesText } from "../../text/amounts.ts";
import { readable } from "../../text/safe.ts";
import type { Verdict } from "../../undo/outcome.ts";
import type { Subtree } from "../../undo/saved.ts";
import { finished, sourceAt } from "../../wiring/saved_state.ts";
import { followingRenames, whileWritten } from "../../wiring/while_written.ts";
import type { CliIo } from "../frame/io.ts";
import { pointText, timeText } from "../frame/moment.ts";
import { Refusal } from "../frame/options.ts";
import { hasHistories } from "./states.ts";

/** A deletion within this time before a state may be its accident. */
const RECENT_MS = 60_000;
const RUNS_OF_A_GAP_MAX = 3;
/** The state before a fall is doubted if it lacks a new znode for every ten old ones it gains. */
const GAINED_PER_UNSAVED = 10;

const MIDDLE = "in the middle of a run of deletions";
const MAY_BE_INSIDE = { verdict: "not confirmed", sum: `the state may be ${MIDDLE}` } as const;
const REPLACED_NOTE = "note: a leader has replaced older files of this server, and they were " +
  "not searched. To search them, copy the files before-sync-ZXID.* of one ZXID to a new folder, " +
  "remove that prefix from their names, and run this command on that folder\n";

function fromLogs<T>(io: CliIo, read: (disk: ReadingDisk) => Steps<T>): Promise<T | null> {
  const disk = followingRenames(new HostDisk());
  return whileWritten(disk, () => finished(read(disk), io.signal));
}

const runText = (
  { session, isShared, count, top, from, until }: Run & { readonly isShared?: boolean },
): string =>
  `session ${hex(session)}${isShared ? " and others" : ""} deleted ${znodesText(count)}, ` +
  `such as ${top}, ` +
  (from === until ? `at ${timeText(from)}` : `from ${timeText(from)} to ${timeText(until)}`);

const routineText = ({ isRoutine }: Run): string =>
  isRoutine ? "; that looks like the ordinary work of a consumer or a lock" : "";

/** Histories may use the same zxids, so the option alone is not enough if there are several. */
const beforeText = ({ history, first }: Run, hasSeveral: boolean): string =>
  `${hasSeveral ? `${history.path} ` : ""}--before ${hex(first)}`;

const isLater = (a: Run, b: Run): boolean =>
  a.history === b.history ? a.last > b.last : a.history.number > b.history.number;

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
    const stops: Cut[] = [];
    const { falls, more } = yield* lastFalls(disk, source.histories, path, (at) => stops.push(at));
    const gaps = yield* gapsSince(disk, stops, falls[0] ?? null);
    const sizes = new Map<HistoryFolder, Sizes>();
    for (const history of source.histories) {
      const zxids = falls.filter((fall) => fall.history === history && !fall.isRoutine)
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
      `${kindOf(fall, main)} run of deletions in ${path}: ${runText(fall)}${routineText(fall)}`,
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
  if (fall === main) return "the last";
  return isLater(fall, main) ? "a later" : fall.count > main.count ? "a larger" : "an earlier";
}

/** The size of the subtree over the time of a fall, and what the state before it lacks. */
function detailLines(fall: Fall, sizes: Sizes, hasSeveral: boolean): string[] {
  if (fall.isRoutine) return [];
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
    const hidden = run === runs.at(-1) ? runCount - runs.length : 0;
    if (hidden > 0) lines.push(`then ${countText(hidden, "more step")}`);
    lines.push(`${run === runs[0] ? "first" : "then"} ${runText(run)}`);
    if (run === runs[0]) continue;
    const size = sizes.get(run.first)?.before;
    if (size !== undefined) lines.push(`  the subtree had ${znodesText(size)} left before that`);
    lines.push(`  the state before that session: ${beforeText(run, hasSeveral)}`);
  }
  return lines;
}

function gapText({ kind, history, last, open }: Cut, hasSeveral: boolean): string {
  if (kind === "start") {
    return "warning: the logs begin just before the last run, so the accident may have begun earlier\n";
  }
  const folder = readable(history.path);
  const [place, state] = last === null ? [folder, "latest"] : [pointText(last), hex(last.zxid)];
  const runs = open.toSorted((a, b) =>
    Number(a.isRoutine) - Number(b.isRoutine) || b.count - a.count
  )
    .slice(0, RUNS_OF_A_GAP_MAX);
  const beginnings = runs.map((run) =>
    "  the accident may have begun just before the gap: " +
    `${readable(runText(run))}${routineText(run)}\n` +
    `  the state before that: ${readable(beforeText(run, hasSeveral))}\n`
  );
  return `warning: the logs have a gap after ${place}, and the accident may lie in it\n` +
    `  the state before the gap: ${hasSeveral ? `${folder} ` : ""}--to ${state}\n${
      beginnings.join("")
    }`;
}

export interface Doubt {
  readonly text: string;
  /** The best verdict that an undo from this state can get. */
  readonly verdict: Verdict;
  /** The short form, for the last line of the result. */
  readonly sum?: string;
}

/** The subtree's stats show deletions too. They count where the logs have a gap. */
export async function doubtOf(
  { point, history, next, ranges, tree }: Lookup & State,
  path: string,
  { lastDeletion, deletions }: Subtree,
  io: CliIo,
): Promise<Doubt | null> {
  const { zxid, time } = point;
  const place = history &&
    await fromLogs(io, (disk) => placeOf(disk, { history, tree, path, deletions }));
  const hasSeveral = hasHistories(ranges);
  if (place?.kind === "inside") {
    return insideDoubt(place.fall, place.loss, sizeOf(tree, path), hasSeveral);
  }
  if (place?.kind === "beforeGap") {
    const text = `this state may be ${MIDDLE}: ${runText(place.fall)}, and then the logs have a ` +
      `gap; if those deletions were part of the accident, use ${
        beforeText(place.fall, hasSeveral)
      }`;
    return { text, ...MAY_BE_INSIDE };
  }
  if (place?.kind === "afterGap") {
    const source = history && numberInName(history) > 0 ? "the whole backup" : "these files";
    const text = `this state may be ${MIDDLE} that began in a gap of the logs; to look for a ` +
      `state before that gap, run zkpeer restore on ${source} with --path, but without --to, ` +
      "--before and --into";
    return { text, ...MAY_BE_INSIDE };
  }
  const outdated = place?.next && place.next.first === next?.header.zxid &&
    outdatedDoubt(place.next, hasSeveral);
  if (outdated) return outdated;
  const run = place?.fall;
  if (run && (zxid - run.last < RECENT_TXNS || (time ?? Infinity) - run.until < RECENT_MS)) {
    const text = `shortly before this state, ${runText(run)}; ` +
      `if that was part of the accident, use ${beforeText(run, hasSeveral)}`;
    return { text, verdict: "restored" };
  }
  if (lastDeletion === null || zxid - lastDeletion >= RECENT_TXNS) return null;
  const text = `transaction ${hex(lastDeletion)} had already deleted znodes below ${path}; ` +
    `if it was part of the accident, use --before ${hex(lastDeletion)} or an earlier moment`;
  return { text, verdict: "restored" };
}

function insideDoubt(fall: Fall, loss: Loss | null, size: number, hasSeveral: boolean): Doubt {
  const before = beforeText(fall, hasSeveral);
  const lacking = loss === null ? "some znodes" : znodesText(loss.lacking);
  const sizes = loss === null
    ? `the run began with ${hex(fall.first)}, but these files cannot give the state before it`
    : `it has ${znodesText(size)}, and the state before the run has ${numberText(loss.size)}: ` +
      `use ${before}`;
  return {
    text: `this state is ${MIDDLE}, so it lacks ${lacking}: ${runText(fall)}; ` +
      `for the state before the run, use ${before}`,
    verdict: "not restored",
    sum: `the state is ${MIDDLE}; ${sizes}`,
  };
}

/** What the state before a fall lacks, because clients went on writing during that fall. */
function outdatedDoubt({ unsaved, writes, runs }: Fall, hasSeveral: boolean): Doubt | null {
  if (unsaved === null) {
    const text = `this state lacks ${countText(writes, "write")} that the subtree got during ` +
      "the run of deletions";
    return writes > 0 && runs.length > 1 ? { text, verdict: "restored" } : null;
  }
  const { count, run, lostBefore } = unsaved;
  const sum = `the state lacks ${znodesText(count)} that clients created during the run of ` +
    "deletions, and that it deleted too";
  if (lostBefore === 0) return { text: sum, verdict: "restored", sum };
  // The subtree may have been emptied on purpose, and filled with the data that is wanted.
  const verdict = count * GAINED_PER_UNSAVED > lostBefore ? "not confirmed" : "restored";
  const both = `${sum}; for those, use ${beforeText(run, hasSeveral)}`;
  return { text: both, verdict, sum: both };
}
