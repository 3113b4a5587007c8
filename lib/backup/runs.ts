// Groups the deletions of logs into runs. A run is what one session deleted in a subtree without a
// long pause, and without creating a znode there. A run that looks like the work of a consumer or
// a lock is reported by itself. falls.ts joins the others into falls.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import { OpCode } from "../txn/opcodes.ts";
import type { Txn } from "../txn/txn.ts";
import { type Fall, fallOf, Falls, type Run, STALL_MS, topOf } from "./falls.ts";
import { isStartOfAll, type Stop } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";
import { type Change, type Changed, SubtreeChanges } from "./subtree_changes.ts";

export interface Cut extends Stop {
  /** The falls and routine runs that may go on in this stop, oldest first. */
  readonly open: readonly Fall[];
}

interface OpenRun extends Run {
  /** The most deletions in one of its transactions. */
  batch: number;
}

/** Deletions that are this near to a gap may go on in it. */
export const PAUSE_MS: Millis = 5000;
/** A consumer takes fewer items in one transaction. */
const BULK = 100;
const STEP_TXNS = 5000;

/** Falls are reported when they are known to be over, which is not the order of their deletions. */
export const isLater = (fall: Fall, reported: Fall | null): boolean =>
  reported?.history !== fall.history || fall.last > reported.last;

/** Whether the session of a run may have deleted in an earlier stop, and then stalled. */
export const mayResume = (
  { opened, from }: Pick<Run, "opened" | "from">,
  { next, until }: Stop,
): boolean => next !== null && opened < next.zxid && from - until <= STALL_MS;

/** Whether the logs have the beginning of its only session, and so all of the fall. */
export const isAllLogged = ({ opened, isShared }: Fall): boolean => opened > 0n && !isShared;

export class Runs {
  readonly #history: HistoryFolder;
  readonly #changes: SubtreeChanges;
  readonly #falls: Falls;
  readonly #ended: (fall: Fall) => void;
  /** The one with the oldest deletion comes first. */
  readonly #open = new Map<SessionId, OpenRun>();
  /** Where each live session began, or 0. */
  readonly #opened = new Map<SessionId, Zxid>();
  #stop: Stop | null = null;

  /** `ended` hears of each fall, and of each routine run in the form of one. */
  constructor(history: HistoryFolder, path: string, ended: (fall: Fall) => void) {
    this.#history = history;
    this.#changes = new SubtreeChanges(path);
    this.#falls = new Falls(ended);
    this.#ended = ended;
  }

  *read(txns: Iterable<Txn>, isOver: (txn: Txn) => boolean): Steps<void> {
    let count = 0;
    for (const txn of txns) {
      this.#add(txn);
      if (isOver(txn)) break;
      if (++count % STEP_TXNS === 0) yield;
    }
    for (const run of this.#open.values()) this.#end(run);
    this.#falls.end();
  }

  /** Call this at a stop, before its next transaction. One sequential znode looks like a lock. */
  cutBy(stop: Stop): Cut {
    const open = new Set<Fall>();
    for (const run of this.#open.values()) {
      const fall = run.isRoutine ? fallOf(run) : this.#falls.of(run);
      if (fall === undefined || (run.isRoutine && run.count === 1)) continue;
      // A single deletion looks like work by hand, unless a stop may hide others before it.
      const mayStall = !run.isRoutine && this.#opened.has(run.session) &&
        (run.count > 1 || run.followsStop);
      if (stop.from - run.until <= (mayStall ? STALL_MS : PAUSE_MS)) open.add(fall);
    }
    if (stop.kind === "seam" ? stop.hasSnapshot : !isStartOfAll(stop)) this.#stop = stop;
    return { ...stop, open: [...open].sort((a, b) => Number(a.first - b.first)) };
  }

  /** Whether a run or a fall that had begun at this zxid may still go on. */
  hasOpen(zxid: Zxid): boolean {
    if ((this.#falls.oldest ?? Infinity) <= zxid) return true;
    for (const { first } of this.#open.values()) if (first <= zxid) return true;
    return false;
  }

  #add(txn: Txn): void {
    const { header } = txn;
    const { clientId: session, zxid, type } = header;
    const now = Number(header.time);
    this.#expire(now);
    if (type === OpCode.createSession) this.#opened.set(session, zxid);
    if (type === OpCode.closeSession) this.#opened.delete(session);
    const change = this.#changes.of(txn);
    if (change === null) return;
    const { created, deleted } = change;
    const isRoutine = deleted.length < BULK &&
      deleted.every(({ isEphemeral, isSequential }) => isEphemeral || isSequential);
    const own = this.#open.get(session);
    if (own !== undefined && this.#isOtherWork(own, change, isRoutine, now)) this.#end(own);
    // A transaction that creates as much as it deletes is a move, or a restore that raises a counter.
    const run = deleted.length > created.length
      ? this.#open.get(session) ?? this.#begin(header, deleted[0].path)
      : null;
    if (run !== null) {
      run.isRoutine &&= isRoutine;
      this.#extend(run, deleted, zxid, now);
    }
    this.#falls.count(change, run?.isRoutine ? null : run, now);
  }

  /** Whether this change of a run's session is not a part of that run. */
  #isOtherWork(run: OpenRun, change: Change, isRoutine: boolean, now: Millis): boolean {
    const { created, deleted } = change;
    if (created.length > 0) return true;
    // No batch of a deleteall is larger than its first.
    if (run.isRoutine && !isRoutine && deleted.length > run.batch) return true;
    // A deleteall lists its znodes first. A worker goes on to newer ones, and would never end.
    if (deleted.every(({ czxid }) => czxid < run.first)) return false;
    return run.isRoutine ? now - run.from > STALL_MS : this.#falls.isOver(run, now);
  }

  #expire(now: Millis): void {
    for (const run of this.#open.values()) {
      if (now - run.until <= STALL_MS) break;
      this.#end(run);
    }
    this.#falls.expire(now);
    if (this.#open.size === 0 && this.#falls.oldest === null) this.#changes.forgetAges();
  }

  #begin({ clientId: session, zxid, time }: Txn["header"], top: string): OpenRun {
    const [opened, from] = [this.#opened.get(session) ?? 0n, Number(time)];
    this.#opened.set(session, opened);
    return {
      history: this.#history,
      session,
      first: zxid,
      from,
      last: zxid,
      until: from,
      count: 0,
      top,
      isRoutine: true,
      batch: 0,
      opened,
      followsStop: this.#stop !== null && mayResume({ opened, from }, this.#stop),
      writesBefore: this.#falls.writes,
    };
  }

  #extend(run: OpenRun, deleted: readonly Changed[], zxid: Zxid, now: Millis): void {
    if (!run.isRoutine) this.#falls.extend(run, deleted, zxid, now);
    this.#open.delete(run.session);
    this.#open.set(run.session, run);
    [run.last, run.until] = [zxid, now];
    run.count += deleted.length;
    run.batch = Math.max(run.batch, deleted.length);
    for (const { path } of deleted) run.top = topOf(run.top, path);
  }

  #end(run: Run): void {
    this.#open.delete(run.session);
    if (run.isRoutine) this.#ended(fallOf(run));
  }
}
