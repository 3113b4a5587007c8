// The one rule for all tables of state: a row is named if it keeps growing, or if it nears a limit.
// The tables differ only in how much growth is worth a word (heuristics.md, "State").

import { isLockNode, NEAR_BYTES } from "./definitions.ts";
import type { SeenQueue, SeenSubtree } from "./look.ts";
import type { Rise } from "./report.ts";

/** A shorter rise may be the start of a program. */
export const RISE_MS_MIN = 10_000;
/** Each of these parts of a steady rise has at least a third of its even share. */
export const RISE_PARTS = 4;
/** A rise has ended after a pause of this length, and of so many of its usual gaps. */
const ENDED = { ms: 1000, gaps: 5 };

/** The least gain that is named. */
export const NOTABLE = {
  lockWaiters: 5,
  /** Other names are mostly those of elections and groups, whose members start one by one. */
  otherWaiters: 10,
  ephemerals: 50,
  dataBytes: 64 << 10,
  /** They store nothing, as the parents that locks leave behind. */
  emptyZnodes: 50,
  znodes: 200,
  /** With {@link HEAVY_BYTES} each, on average. */
  heavyZnodes: 20,
  /** Somebody deletes there, and may catch up. */
  consumedZnodes: 1000,
  /** A database inserts with multis, and trims its history only when that is long. */
  batchedZnodes: 20_000,
} as const;

const HEAVY_BYTES = 64 << 10;

export const notableWaiters = ({ first }: SeenQueue): number =>
  isLockNode(first) ? NOTABLE.lockWaiters : NOTABLE.otherWaiters;

/** `then`: the row when the rise began; null if there was none. */
export function notableZnodes(now: SeenSubtree, then: SeenSubtree | null): number {
  const gained = (count: "persistent" | "empty" | "removed" | "bytes"): number =>
    now[count] - (then?.[count] ?? 0);
  if (now.isBatched) return NOTABLE.batchedZnodes;
  if (gained("removed") > gained("persistent") / 10) return NOTABLE.consumedZnodes;
  if (gained("bytes") >= HEAVY_BYTES * gained("persistent")) return NOTABLE.heavyZnodes;
  return gained("empty") >= 0.9 * gained("persistent") ? NOTABLE.emptyZnodes : NOTABLE.znodes;
}

export const nearsLimit = (bytes: number): boolean => bytes >= NEAR_BYTES;

export interface Level {
  readonly at: number;
  readonly level: number;
}

/**
 * The longest steady rise that goes on until the last level. `notableFrom`: the least gain for a
 * rise that begins at this index.
 */
export function riseOf(
  levels: readonly Level[],
  notableFrom: (start: number) => number,
): Rise | null {
  const last = levels[levels.length - 1];
  // What has fallen before may fall again, as a pile does that a job clears every minute.
  const usualSwing = 2 * deepestFall(levels);
  for (let start = 0; start + RISE_PARTS < levels.length; start++) {
    const [gain, ms] = [last.level - levels[start].level, last.at - levels[start].at];
    if (ms < RISE_MS_MIN) break;
    if (levels[start + 1].level <= levels[start].level || gain < notableFrom(start)) continue;
    if (gain <= usualSwing) continue;
    const rise = levels.slice(start);
    if (isSteady(rise, gain, ms) && goesOn(rise, ms / gain)) {
      return { gain, seconds: Math.round(ms / 1000) };
    }
  }
  return null;
}

function deepestFall(levels: readonly Level[]): number {
  let [top, fall] = [-Infinity, 0];
  for (const { level } of levels) {
    top = Math.max(top, level);
    fall = Math.max(fall, top - level);
  }
  return fall;
}

function isSteady(rise: readonly Level[], gain: number, ms: number): boolean {
  let from = 0;
  for (let part = 1; part <= RISE_PARTS; part++) {
    const distance = (index: number): number =>
      Math.abs(rise[index].at - rise[0].at - ms * part / RISE_PARTS);
    let to = from;
    while (to + 1 < rise.length && distance(to + 1) <= distance(to)) to += 1;
    if (rise[to].level - rise[from].level < gain / RISE_PARTS / 3) return false;
    from = to;
  }
  return true;
}

/** A job that leaks once a minute has paused for that long before. */
function goesOn(rise: readonly Level[], gapMs: number): boolean {
  let [top, pauseMs, allowedMs] = [rise[0], 0, Math.max(ENDED.ms, ENDED.gaps * gapMs)];
  // The looks could not have shown a pause that is shorter than their distance.
  let unseenMs = 0;
  for (const one of rise) {
    if (one.level > top.level) {
      if (pauseMs > 0) allowedMs = Math.max(allowedMs, one.at - top.at);
      unseenMs = one.at - top.at;
      top = one;
    }
    pauseMs = one.at - top.at;
  }
  return pauseMs <= allowedMs || pauseMs < unseenMs;
}
