// Finds the falls and the stops around one state. A fall may have begun at any time before it, so
// the logs are read from their start, and up to the end of that fall.

import type { Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import type { Txn } from "../txn/txn.ts";
import { type Fall, STALL_MS } from "./falls.ts";
import { type Stop, txnsWithStops } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { type Cut, isLater, Runs } from "./runs.ts";

/** Routine runs occur only in the stops. */
export interface Nearby {
  /** The time of the last logged transaction of the state. */
  time: Millis;
  /** The fall that the state lies in, or else the last one before it. */
  fall: Fall | null;
  /** The first fall that begins after the state. */
  next: Fall | null;
  readonly stops: Cut[];
}

export function* nearbyRuns(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxid: Zxid,
): Steps<Nearby> {
  const nearby: Nearby = { time: -Infinity, fall: null, next: null, stops: [] };
  const runs = new Runs(history, path, (fall) => keep(nearby, fall, zxid));
  let [resumedAt, lastBegin] = [-Infinity, zxid];
  const stopped = (stop: Stop): void => {
    nearby.stops.push(runs.cutBy(stop));
    if (isBefore(stop, zxid)) resumedAt = stop.until;
  };
  const isOver = ({ header }: Txn): boolean => {
    if (header.zxid <= zxid) nearby.time = Number(header.time);
    else if (Number(header.time) - resumedAt <= STALL_MS) lastBegin = header.zxid;
    // The transaction after the state may begin a fall, which the undo is then meant for.
    else if (lastBegin === zxid) lastBegin = header.zxid;
    else return !runs.hasOpen(lastBegin);
    return false;
  };
  yield* runs.read(txnsWithStops(disk, history, stopped), isOver);
  return nearby;
}

/** A state that only a snapshot has lies within a stop, so both can be true. */
export const isBefore = ({ last }: Stop, zxid: Zxid): boolean => last === null || last.zxid < zxid;
export const isAfter = ({ next }: Stop, zxid: Zxid): boolean => next === null || next.zxid > zxid;

function keep(nearby: Nearby, fall: Fall, zxid: Zxid): void {
  if (fall.isRoutine) return;
  const { fall: best, next } = nearby;
  if (fall.first > zxid) {
    if (next === null || fall.first < next.first) nearby.next = fall;
  } else if (best === null || (best.last <= zxid && isLater(fall, best))) nearby.fall = fall;
}
