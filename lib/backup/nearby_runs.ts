// Reads the runs of deletions and the stops around one state, and leaves the other logs unread.

import type { Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import type { Txn } from "../txn/txn.ts";
import { type Stop, txnsWithStops } from "./gaps.ts";
import { dirsOf, type HistoryFolder, logsOf } from "./histories.ts";
import { type Cut, headOf, isLater, type Run, Runs, STALL_MS } from "./runs.ts";

/** Routine runs occur only in the stops. */
export interface Nearby {
  /** The time of the last logged transaction of the state. */
  time: Millis;
  /** The run that the state lies in, or else the last one shortly before it. */
  run: Run | null;
  /** The first run that begins after the state. */
  next: Run | null;
  readonly stops: Cut[];
}

/** Reads further back until the beginning of the run is known. */
export function* nearbyRuns(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxid: Zxid,
): Steps<Nearby> {
  const logs = logsOf(disk, dirsOf(history).logs);
  const at = logs.findLastIndex((log) => log.zxid <= zxid);
  for (let back = 1;; back *= 2) {
    const since = at > back ? logs[at - back].zxid : 0n;
    const nearby: Nearby = { time: -Infinity, run: null, next: null, stops: [] };
    const runs = new Runs(history, path, (run) => keep(nearby, run, zxid));
    let [resumedAt, lastBegin] = [-Infinity, zxid];
    const stopped = (stop: Stop): void => {
      if (stop.last === null && since > 0n) return;
      nearby.stops.push(runs.cutBy(stop));
      if (isBefore(stop, zxid)) resumedAt = stop.until;
    };
    const isOver = ({ header }: Txn): boolean => {
      if (header.zxid <= zxid) nearby.time = Number(header.time);
      else if (Number(header.time) - resumedAt <= STALL_MS) lastBegin = header.zxid;
      else return !runs.hasOpen(lastBegin);
      return false;
    };
    yield* runs.read(txnsWithStops(disk, history, stopped, since), isOver);
    const { run, time } = nearby;
    // The first session may only have released an ephemeral that it created long before.
    const needsSession = run !== null && run.last > zxid && run.isShared && run.opened === 0n;
    const earliest = run === null ? time : headOf(run).from;
    if (since === 0n || (earliest - runs.began > STALL_MS && !needsSession)) return nearby;
  }
}

/** A state that only a snapshot has lies within a stop, so both can be true. */
export const isBefore = ({ last }: Stop, zxid: Zxid): boolean => last === null || last.zxid < zxid;
export const isAfter = ({ next }: Stop, zxid: Zxid): boolean => next === null || next.zxid > zxid;

function keep(nearby: Nearby, run: Run, zxid: Zxid): void {
  if (run.isRoutine) return;
  const { run: best, next } = nearby;
  if (run.first > zxid) {
    if (next === null || run.first < next.first) nearby.next = run;
  } else if (best === null || (best.last <= zxid && isLater(run, best))) nearby.run = run;
}
