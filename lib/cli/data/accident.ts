// Finds an accident for `zkpeer restore`: the last deletions in a subtree, and whether a chosen
// state already lacks some of what they deleted.

import { gapsSince, lastRuns } from "../../backup/deletions.ts";
import { dirsOf, numberInName } from "../../backup/histories.ts";
import { placeOf, RECENT_TXNS } from "../../backup/place_of_state.ts";
import { type Cut, headOf, type Run } from "../../backup/runs.ts";
import type { Lookup, State } from "../../backup/state.ts";
import { hex } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import type { ReadingDisk } from "../../store/reading_disk.ts";
import { replacedFiles } from "../../store/set_aside.ts";
import { countText, znodesText } from "../../text/amounts.ts";
import { readable } from "../../text/safe.ts";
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

const MAY_BE_INSIDE = "this state may be in the middle of a run of deletions";
const REPLACED_NOTE = "note: a leader has replaced older files of this server, and they were " +
  "not searched. To search them, copy the files before-sync-ZXID.* of one ZXID to a new folder, " +
  "remove that prefix from their names, and run this command on that folder\n";

function fromLogs<T>(io: CliIo, read: (disk: ReadingDisk) => Steps<T>): Promise<T | null> {
  const disk = followingRenames(new HostDisk());
  return whileWritten(disk, () => finished(read(disk), io.signal));
}

const runText = ({ session, isShared, count, top, from, until }: Run): string =>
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

/** Prints the runs, and the option for the state before each. False if a signal came. */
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
    const runs = yield* lastRuns(disk, source.histories, path, (stop) => stops.push(stop));
    const gaps = yield* gapsSince(disk, stops, runs[0] ?? null);
    const hasReplaced = source.histories.some((each) =>
      replacedFiles(disk, dirsOf(each)).length > 0
    );
    return { runs, stops, gaps, hasReplaced, hasSeveral: source.histories.length > 1 };
  });
  if (found === null) return false;
  const { runs, stops, gaps, hasReplaced, hasSeveral } = found;
  const [main] = runs;
  for (const run of runs) {
    const kind = run === main ? "the last" : isLater(run, main) ? "a later" : "a larger";
    io.stdout.write(
      `${readable(`${kind} run of deletions in ${path}: ${runText(run)}${routineText(run)}`)}\n` +
        `  the state before it: ${readable(beforeText(run, hasSeveral))}\n` +
        detailLines(run, hasSeveral).map((line) => `  ${readable(line)}\n`).join(""),
    );
  }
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

/** Where else the accident may have begun, and what the state before a run lacks. */
function detailLines(run: Run, hasSeveral: boolean): string[] {
  if (run.isRoutine) return [];
  const { writes, resumes, top, topFirst } = run;
  const lines = writes > 0
    ? [`that state lacks ${countText(writes, "write")} that this subtree got during the run`]
    : [];
  if (topFirst > run.first) {
    lines.push(
      `the session that deleted ${top} began later, so the first deletions may be ordinary work`,
      `the state before that session: ${beforeText({ ...run, first: topFirst }, hasSeveral)}`,
    );
  }
  if (resumes !== null) {
    lines.push(
      `the accident may have begun earlier, if that session only paused: ${runText(resumes)}`,
      `the state before that: ${beforeText(resumes, hasSeveral)}`,
    );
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
  const beginnings = runs.map(headOf).map((run) =>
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
  /** Whether the state has a part of a run, so that the subtree is not whole in it. */
  readonly inside: "yes" | "maybe" | "no";
}

/** The subtree's stats show deletions too. They count where the logs have a gap. */
export async function doubtOf(
  { point, history, ranges, tree }: Lookup & State,
  path: string,
  { lastDeletion, deletions }: Subtree,
  io: CliIo,
): Promise<Doubt | null> {
  const { zxid, time } = point;
  const place = history &&
    await fromLogs(io, (disk) => placeOf(disk, { history, tree, path, deletions }));
  const hasSeveral = hasHistories(ranges);
  const maybe = (run: Run, why: string): Doubt => ({
    text: `${MAY_BE_INSIDE}: ${runText(run)}, ${why}; ` +
      `if those deletions were part of the accident, use ${beforeText(run, hasSeveral)}`,
    inside: "maybe",
  });
  if (place?.kind === "inside" && zxid < place.run.topFirst) {
    const why = `but the session that deleted ${place.run.top} had not begun, ` +
      "so the deletions before this state may be ordinary work";
    return maybe(place.run, why);
  }
  if (place?.kind === "inside") {
    const text = "this state is in the middle of a run of deletions, so it lacks some znodes: " +
      `${runText(place.run)}; for the state before the run, use ${
        beforeText(place.run, hasSeveral)
      }`;
    return { text, inside: "yes" };
  }
  if (place?.kind === "inStall") return maybe(place.run, "and deleted more after a pause");
  if (place?.kind === "beforeGap") return maybe(place.run, "and then the logs have a gap");
  if (place?.kind === "afterGap") {
    const source = history && numberInName(history) > 0 ? "the whole backup" : "these files";
    const text = `${MAY_BE_INSIDE} that began in a gap of the logs; to look for a state before ` +
      `that gap, run zkpeer restore on ${source} with --path, but without --to, --before and --into`;
    return { text, inside: "maybe" };
  }
  const run = place?.run;
  if (run && (zxid - run.last < RECENT_TXNS || (time ?? Infinity) - run.until < RECENT_MS)) {
    const text = `shortly before this state, ${runText(run)}; ` +
      `if that was part of the accident, use ${beforeText(run, hasSeveral)}`;
    return { text, inside: "no" };
  }
  if (lastDeletion === null || zxid - lastDeletion >= RECENT_TXNS) return null;
  const text = `transaction ${hex(lastDeletion)} had already deleted znodes below ${path}; ` +
    `if it was part of the accident, use --before ${hex(lastDeletion)} or an earlier moment`;
  return { text, inside: "no" };
}
