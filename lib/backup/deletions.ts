// Finds the runs of deletions that look like an accident, and the gaps that may hide one.

import type { Steps } from "../base/steps.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import {
  brokenSeams,
  endsEarly,
  isStartOfAll,
  isStartOfEnsemble,
  type Stop,
  txnsWithStops,
} from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import {
  type Cut,
  headOf,
  isAllLogged,
  isLater,
  mayResume,
  PAUSE_MS,
  type Run,
  Runs,
  STALL_MS,
} from "./runs.ts";

/**
 * The runs that someone would look for, each once. The likeliest accident is the first. `stopped`
 * hears of each stop in the logs, oldest first.
 */
export function* lastRuns(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  path: string,
  stopped: (stop: Cut) => void = () => {},
): Steps<Run[]> {
  const best: Record<"sweeping" | "largest" | "last", Run | null> = {
    sweeping: null,
    largest: null,
    last: null,
  };
  for (const history of histories) {
    const runs = new Runs(history, path, (run) => {
      if (isLater(run, best.last)) best.last = run;
      if (run.isRoutine) return;
      if (isLater(run, best.sweeping)) best.sweeping = run;
      const lead = run.count - (best.largest?.count ?? 0);
      if (lead > 0 || (lead === 0 && isLater(run, best.largest))) best.largest = run;
    });
    yield* runs.read(
      txnsWithStops(disk, history, (stop) => stopped(runs.cutBy(stop))),
      () => false,
    );
  }
  return [...new Set(Object.values(best))].filter((run) => run !== null);
}

/**
 * The gaps that may hide a later run than `run`, or a part of it; all gaps if it is null. `stops`
 * are those of `lastRuns`. Builds the tree if one of them is a change of epoch.
 */
export function* gapsSince(
  disk: ReadingDisk,
  stops: readonly Cut[],
  run: Run | null,
): Steps<Cut[]> {
  const end = stops.at(-1);
  const isEndWhole = end?.kind === "end" && !(yield* endsEarly(disk, end));
  const near = stopsNear(isEndWhole ? stops.slice(0, -1) : stops, run);
  const broken = new Set<Stop>();
  for (const history of new Set(near.map((stop) => stop.history))) {
    const seams = near.filter((stop) => stop.history === history && stop.kind === "seam");
    for (const seam of yield* brokenSeams(disk, history, seams)) broken.add(seam);
  }
  const gaps = stopsNear(near.filter((stop) => stop.kind !== "seam" || broken.has(stop)), run);
  // The end of a history stands for the gap before the next one.
  return gaps.filter((stop) =>
    stop.kind !== "start" || (stop === stops[0] && run !== null && mayBeOlder(headOf(run), stop))
  );
}

/** The stops after the beginning of a run, and those before it through which it may have come. */
function stopsNear(stops: readonly Cut[], run: Run | null): readonly Cut[] {
  if (run === null) return stops;
  const head = headOf(run);
  const runs = [head];
  let nextGap = Infinity;
  const far = stops.findLastIndex((stop) => {
    const isReached = nextGap - stop.until <= STALL_MS ||
      runs.some((each) => each.from - stop.until <= PAUSE_MS || mayResume(each, stop));
    runs.push(...stop.open.map(headOf));
    if (stop.last !== null && !isAfterStart(stop, head)) nextGap = stop.from;
    return !(stop.next === null || isAfterStart(stop, head) ||
      (isReached && !isStartOfEnsemble(stop)));
  });
  return stops.slice(far + 1);
}

const isAfterStart = ({ history, last }: Stop, run: Run): boolean =>
  history === run.history ? (last?.zxid ?? 0n) >= run.first : history.number > run.history.number;

/** Whether a run may have begun before the start of the logs that were read. */
const mayBeOlder = (run: Run, start: Stop): boolean =>
  !isStartOfAll(start) ||
  (run.history === start.history && run.from - start.until <= PAUSE_MS && !isAllLogged(run));
