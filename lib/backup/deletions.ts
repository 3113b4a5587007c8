// Finds runs of deletions in transaction logs. A run is what one session deleted in a subtree
// without a long pause, and without creating a znode there. One `deleteall` is one run, whatever
// other sessions write meanwhile. So is a loop with a session for each deletion, unless somebody
// creates a znode in between.

import { counterOf, epochOf, type SessionId, type Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import type { ReadingDisk } from "../store/reading_disk.ts";
import { isSequential } from "../tree/paths.ts";
import { OpCode } from "../txn/opcodes.ts";
import type { Txn, TxnPart } from "../txn/txn.ts";
import { brokenSeams, endsEarly, type Stop, txnsOf, txnsWithStops } from "./gaps.ts";
import { dirsOf, type HistoryFolder, logsOf } from "./histories.ts";

export interface Run {
  readonly history: HistoryFolder;
  /** The last one, if several have deleted in turn. */
  session: SessionId;
  isShared: boolean;
  readonly first: Zxid;
  readonly from: Millis;
  last: Zxid;
  until: Millis;
  /** The number of deleted znodes. */
  count: number;
  /** The deleted path that is nearest to the root. */
  top: string;
  /** It deleted only sequential znodes, and few at a time, as consumers and locks do. */
  isRoutine: boolean;
  /** The most deletions in one of its transactions. */
  batch: number;
  /**
   * A hole just before the run, in which it may have begun. Null if its only session began after
   * that hole.
   */
  hole: Hole | null;
}

/** The logs have no zxid between these two. `last` is 0 where they begin. */
export interface Hole {
  readonly last: Zxid;
  readonly next: Zxid;
}

const PAUSE_MS: Millis = 5000;
/** A consumer takes fewer items in one transaction. */
const BULK = 100;
const STEP_TXNS = 5000;

/**
 * The runs that someone would look for, each once. The likeliest accident is the first. `stopped`
 * hears of each stop in the logs, oldest first.
 */
export function* lastRuns(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  path: string,
  stopped: (stop: Stop) => void = () => {},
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
    yield* runs.read(txnsWithStops(disk, history, stopped), () => false);
  }
  return [...new Set(Object.values(best))].filter((run) => run !== null);
}

/**
 * The gaps that may hide a later run than `run`, or a part of it; all gaps if it is null. `stops`
 * are those of `lastRuns`. Builds the tree if one of them is a change of epoch.
 */
export function* gapsSince(
  disk: ReadingDisk,
  stops: readonly Stop[],
  run: Run | null,
): Steps<Stop[]> {
  const near = stops.filter((stop) => run === null || mayHide(stop, run));
  const before = run === null ? [] : gapBeforeLogs(stops, run);
  const broken = new Set<Stop>();
  for (const history of new Set(near.map((stop) => stop.history))) {
    const seams = near.filter((stop) => stop.history === history && stop.kind === "seam");
    for (const seam of yield* brokenSeams(disk, history, seams)) broken.add(seam);
  }
  const end = stops.at(-1);
  if (end?.kind === "end" && (yield* endsEarly(disk, end))) broken.add(end);
  const isGap = (stop: Stop): boolean =>
    stop.kind === "gap" || broken.has(stop) || (stop.kind === "end" && stop !== end);
  return [...before, ...near.filter(isGap)];
}

/** For a run at the start of its logs: the end of the history before, or else that start. */
function gapBeforeLogs(stops: readonly Stop[], { hole, history }: Run): Stop[] {
  if (hole?.last !== 0n || isFirstOfEnsemble(hole.next)) return [];
  const start = stops.findIndex((stop) => stop.history === history);
  return [stops[Math.max(0, start - 1)]];
}

const isFirstOfEnsemble = (zxid: Zxid): boolean => epochOf(zxid) <= 1n && counterOf(zxid) === 1n;

function mayHide({ history, last, next }: Stop, run: Run): boolean {
  if (history !== run.history) return history.number > run.history.number;
  return (last?.zxid ?? 0n) >= run.first || run.from - (next?.time ?? 0) <= PAUSE_MS;
}

/**
 * The run that a state lies in, or else the last one shortly before it. Routine ones do not count.
 * Reads only the logs around that state.
 */
export function runAround(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxid: Zxid,
): Steps<Run | null> {
  return runNear(disk, history, path, zxid, {
    isBetter: (run, best) =>
      run.first <= zxid && (best === null || (best.last <= zxid && isLater(run, best))),
    mayBegin: ({ header }) => header.zxid <= zxid,
  });
}

/** A run just after a state that may have begun in a hole before it. Routine ones do not count. */
export function runFromHole(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxid: Zxid,
): Steps<Run | null> {
  let end: Millis | null = null;
  return runNear(disk, history, path, zxid, {
    isBetter: ({ first, hole }, best) =>
      best === null && first > zxid && hole !== null && hole.last < zxid,
    mayBegin: ({ header }) =>
      header.zxid <= zxid || Number(header.time) <= (end ??= Number(header.time) + PAUSE_MS),
  });
}

interface Search {
  isBetter(run: Run, best: Run | null): boolean;
  /** Whether a wanted run can still begin with this transaction. */
  mayBegin(txn: Txn): boolean;
}

/** Reads further back until the beginning of the run is known. */
function* runNear(
  disk: ReadingDisk,
  history: HistoryFolder,
  path: string,
  zxid: Zxid,
  { isBetter, mayBegin }: Search,
): Steps<Run | null> {
  const logs = logsOf(disk, dirsOf(history).logs);
  const at = logs.findLastIndex((log) => log.zxid <= zxid);
  for (let back = 1;; back *= 2) {
    const start = Math.max(0, at - back);
    const found: Run[] = [];
    const runs = new Runs(history, path, (run) => {
      if (!run.isRoutine && isBetter(run, found[0] ?? null)) found[0] = run;
    });
    let lastBegin = 0n;
    const isOver = (txn: Txn): boolean => {
      if (!mayBegin(txn)) return !runs.hasOpen(lastBegin);
      lastBegin = txn.header.zxid;
      return false;
    };
    yield* runs.read(txnsOf(disk, logs.slice(start)), isOver);
    const [run = null] = found;
    if (run === null || start === 0 || run.from - runs.began > PAUSE_MS) return run;
  }
}

/** Runs are reported when they are known to be over, which is not the order of their deletions. */
const isLater = (run: Run, reported: Run | null): boolean =>
  reported?.history !== run.history || run.last > reported.last;

class Runs {
  /** The time of the first transaction that was read. */
  began: Millis = NaN;
  readonly #history: HistoryFolder;
  readonly #path: string;
  readonly #prefix: string;
  readonly #ended: (run: Run) => void;
  /** The one with the oldest deletion comes first. */
  readonly #open = new Map<SessionId, Run>();
  /** The open run that another session may continue. */
  #sweeping: Run | undefined;
  #lastZxid: Zxid = 0n;
  /** The latest hole, the time of its end, and the sessions that began soon after it. */
  #resumed: { hole: Hole; time: Millis; sessions: Set<SessionId> } | null = null;

  constructor(history: HistoryFolder, path: string, ended: (run: Run) => void) {
    this.#history = history;
    this.#path = path;
    this.#prefix = path === "/" ? "/" : `${path}/`;
    this.#ended = ended;
  }

  *read(txns: Iterable<Txn>, isOver: (txn: Txn) => boolean): Steps<void> {
    let count = 0;
    for (const txn of txns) {
      this.#add(txn);
      if (isOver(txn)) break;
      if (++count % STEP_TXNS === 0) yield;
    }
    for (const run of this.#open.values()) this.#ended(run);
  }

  /** Whether a run that had begun at this zxid may still go on. */
  hasOpen(zxid: Zxid): boolean {
    for (const { first } of this.#open.values()) if (first <= zxid) return true;
    return false;
  }

  #add({ header: { clientId: session, zxid, time, type }, body }: Txn): void {
    const now = Number(time);
    if (Number.isNaN(this.began)) this.began = now;
    if (zxid > this.#lastZxid + 1n) {
      const hole = { last: this.#lastZxid, next: zxid };
      this.#resumed = { hole, time: now, sessions: new Set() };
    }
    this.#lastZxid = zxid;
    if (type === OpCode.createSession && this.#holeBefore(zxid, now) !== null) {
      this.#resumed?.sessions.add(session);
    }
    for (const run of this.#open.values()) {
      if (now - run.until <= PAUSE_MS) break;
      this.#end(run);
    }
    const parts = body.kind === "multi" ? body.parts : [{ type, body }];
    if (this.#open.size === 0 && !parts.some(isDelete)) return;
    const deleted = this.#pathsIn(parts, isDelete);
    const isRoutine = deleted.length < BULK && deleted.every(isSequential);
    let run = this.#open.get(session);
    // No batch of a deleteall is larger than its first. So a consumer has begun other work.
    const isOther = run?.isRoutine && !isRoutine && deleted.length > run.batch;
    const creates = this.#pathsIn(parts, isCreate).length > 0;
    if (creates) this.#sweeping = undefined;
    if (run !== undefined && (isOther || creates)) {
      this.#end(run);
      run = undefined;
    }
    // A transaction that also creates is a move, or a restore that raises a counter.
    if (deleted.length === 0 || creates) return;
    if (run === undefined && !isRoutine && this.#sweeping !== undefined) {
      run = this.#sweeping;
      this.#open.delete(run.session);
      [run.session, run.isShared] = [session, true];
      run.hole ??= this.#holeBefore(run.first, run.from);
    }
    const begin = { session, isShared: false, first: zxid, from: now, top: deleted[0] };
    run ??= {
      ...begin,
      history: this.#history,
      last: zxid,
      until: now,
      count: 0,
      isRoutine,
      batch: 0,
      hole: this.#resumed?.sessions.has(session) ? null : this.#holeBefore(zxid, now),
    };
    [run.last, run.until] = [zxid, now];
    run.count += deleted.length;
    run.batch = Math.max(run.batch, deleted.length);
    run.isRoutine &&= isRoutine;
    for (const path of deleted) if (depthOf(path) < depthOf(run.top)) run.top = path;
    this.#open.delete(session);
    this.#open.set(session, run);
    if (!run.isRoutine) this.#sweeping = run;
  }

  /** The hole that this transaction follows without a long pause. */
  #holeBefore(zxid: Zxid, time: Millis): Hole | null {
    if (this.#resumed === null) return null;
    const { hole, time: resumedAt } = this.#resumed;
    return hole.next <= zxid && time - resumedAt <= PAUSE_MS ? hole : null;
  }

  #end(run: Run): void {
    this.#open.delete(run.session);
    if (run === this.#sweeping) this.#sweeping = undefined;
    this.#ended(run);
  }

  #pathsIn(parts: readonly TxnPart[], isWanted: (part: TxnPart) => boolean): string[] {
    return parts.filter(isWanted).flatMap(({ body }) => {
      const path = "record" in body && "path" in body.record ? body.record.path ?? "" : "";
      return path === this.#path || path.startsWith(this.#prefix) ? [path] : [];
    });
  }
}

const isDelete = ({ type }: TxnPart): boolean => type === OpCode.delete;
const isCreate = ({ body }: TxnPart): boolean => body.kind.startsWith("create");
const depthOf = (path: string): number => path.split("/").length;
