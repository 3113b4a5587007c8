// Finds the falls of a subtree that may be an accident, and the gaps that may hide one.

import type { Steps } from "../base/steps.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import { type Fall, STALL_MS } from "./falls.ts";
import {
  brokenSeams,
  endsEarly,
  isStartOfAll,
  isStartOfEnsemble,
  type Stop,
  txnsWithStops,
} from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { type Cut, isAllLogged, isLater, mayResume, PAUSE_MS, Runs } from "./runs.ts";

const LAST_FALLS_MAX = 5;

export interface Found {
  /**
   * Each once: the last fall, the largest one, a routine run if that is later, and then some
   * earlier falls, newest first.
   */
  readonly falls: readonly Fall[];
  /** How many earlier falls are left out. */
  readonly more: number;
}

/** `stopped` hears of each stop in the logs, oldest first. */
export function* lastFalls(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  path: string,
  stopped: (stop: Cut) => void = () => {},
): Steps<Found> {
  const best: Record<"largest" | "last", Fall | null> = { largest: null, last: null };
  const recent: Fall[] = [];
  let count = 0;
  for (const history of histories) {
    const runs = new Runs(history, path, (fall) => {
      if (isLater(fall, best.last)) best.last = fall;
      if (fall.isRoutine) return;
      count += 1;
      if (recent.unshift(fall) > LAST_FALLS_MAX) recent.pop();
      if (fall.count >= (best.largest?.count ?? 0)) best.largest = fall;
    });
    yield* runs.read(
      txnsWithStops(disk, history, (stop) => stopped(runs.cutBy(stop))),
      () => false,
    );
  }
  const falls = [...new Set([recent[0] ?? null, best.largest, best.last, ...recent])]
    .filter((fall) => fall !== null);
  return { falls, more: count - falls.filter(({ isRoutine }) => !isRoutine).length };
}

/**
 * The gaps that may hide a later fall than `fall`, or a part of it; all gaps if it is null. `stops`
 * are those of `lastFalls`. Builds the tree if one of them is a change of epoch.
 */
export function* gapsSince(
  disk: ReadingDisk,
  stops: readonly Cut[],
  fall: Fall | null,
): Steps<Cut[]> {
  const end = stops.at(-1);
  const isEndWhole = end?.kind === "end" && !(yield* endsEarly(disk, end));
  const near = stopsNear(isEndWhole ? stops.slice(0, -1) : stops, fall);
  const broken = new Set<Stop>();
  for (const history of new Set(near.map((stop) => stop.history))) {
    const seams = near.filter((stop) => stop.history === history && stop.kind === "seam");
    for (const seam of yield* brokenSeams(disk, history, seams)) broken.add(seam);
  }
  const gaps = stopsNear(near.filter((stop) => stop.kind !== "seam" || broken.has(stop)), fall);
  // The end of a history stands for the gap before the next one.
  return gaps.filter((stop) =>
    stop.kind !== "start" || (stop === stops[0] && fall !== null && mayBeOlder(fall, stop))
  );
}

/** The stops after the beginning of a fall, and those before it through which it may have come. */
function stopsNear(stops: readonly Cut[], fall: Fall | null): readonly Cut[] {
  if (fall === null) return stops;
  const falls = [fall];
  let nextGap = Infinity;
  const far = stops.findLastIndex((stop) => {
    const isReached = nextGap - stop.until <= STALL_MS ||
      falls.some((each) => each.from - stop.until <= PAUSE_MS || mayResume(each, stop));
    falls.push(...stop.open);
    if (stop.last !== null && !isAfterStart(stop, fall)) nextGap = stop.from;
    return !(stop.next === null || isAfterStart(stop, fall) ||
      (isReached && !isStartOfEnsemble(stop)));
  });
  return stops.slice(far + 1);
}

const isAfterStart = ({ history, last }: Stop, fall: Fall): boolean =>
  history === fall.history
    ? (last?.zxid ?? 0n) >= fall.first
    : history.number > fall.history.number;

/** Whether a fall may have begun before the start of the logs that were read. */
const mayBeOlder = (fall: Fall, start: Stop): boolean =>
  !isStartOfAll(start) ||
  (fall.history === start.history && fall.from - start.until <= PAUSE_MS && !isAllLogged(fall));
