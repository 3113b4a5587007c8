// Finds the falls of a subtree that may be an accident, and the gaps that may hide one.

import type { Steps } from "../../base/steps.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { DOUBTED_MS, type Fall, STALL_MS } from "./falls.ts";
import { brokenSeams, endsEarly, isStartOfAll, type Stop, txnsWithStops } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { Runs } from "./runs.ts";

const LAST_FALLS_MAX = 5;

export interface Cut extends Stop {
  /** The falls that deleted shortly before this stop, and so may go on in it. */
  readonly open: readonly Fall[];
}

export interface Found {
  /** Each once: the last fall, the largest one, and then some earlier ones, newest first. */
  readonly falls: readonly Fall[];
  /** How many earlier falls are left out. */
  readonly more: number;
  /** Oldest first. */
  readonly stops: readonly Cut[];
}

export function* lastFalls(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  path: string,
): Steps<Found> {
  const [recent, largest, stops]: [Fall[], Fall[], Cut[]] = [[], [], []];
  let count = 0;
  for (const history of histories) {
    const runs = new Runs(history, path, (fall) => {
      count += 1;
      if (recent.unshift(fall) > LAST_FALLS_MAX) recent.pop();
      if (fall.count >= (largest[0]?.count ?? 0)) largest[0] = fall;
    });
    yield* runs.read(txnsWithStops(disk, history, (stop) => {
      const open = runs.falls.recent.filter(({ until }) => stop.from - until <= STALL_MS);
      stops.push({ ...stop, open });
    }));
  }
  const falls = [...new Set([...recent.slice(0, 1), ...largest, ...recent])];
  return { falls, more: count - falls.length, stops };
}

/**
 * The gaps that may hide a later fall than `fall`, or its beginning; all gaps if it is null. Builds
 * the tree if one of the stops is a change of epoch.
 */
export function* gapsSince(
  disk: ReadingDisk,
  stops: readonly Cut[],
  fall: Fall | null,
): Steps<Cut[]> {
  const end = stops.at(-1);
  const isEndWhole = end?.kind === "end" && !(yield* endsEarly(disk, end));
  const since = (fall?.from ?? -Infinity) - DOUBTED_MS;
  // The end of a history stands for the gap before the next one, and lasts until that begins.
  const near = (isEndWhole ? stops.slice(0, -1) : stops).filter((stop, at) =>
    stop.kind === "start"
      ? at === 0 && fall !== null && stop.until >= since && !isStartOfAll(stop)
      : (stop.next === null ? stops[at + 1] ?? stop : stop).until >= since
  );
  const broken = new Set<Stop>();
  for (const history of new Set(near.map((stop) => stop.history))) {
    const seams = near.filter((stop) => stop.history === history && stop.kind === "seam");
    for (const seam of yield* brokenSeams(disk, history, seams)) broken.add(seam);
  }
  return near.filter((stop) => stop.kind !== "seam" || broken.has(stop));
}
