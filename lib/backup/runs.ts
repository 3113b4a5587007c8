// Groups the deletions of logs into runs. A run is what one session deleted in a subtree
// without a long pause, and without creating a znode there. One `deleteall` is one run, whatever
// other sessions write meanwhile. So is a loop with a session for each deletion, unless somebody
// creates a znode in between.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import { isSequential } from "../tree/paths.ts";
import { OpCode } from "../txn/opcodes.ts";
import type { Txn, TxnPart } from "../txn/txn.ts";
import type { Stop } from "./gaps.ts";
import type { HistoryFolder } from "./histories.ts";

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
  /** Its only session began just after the start of the logs, so they have all of the run. */
  isNew: boolean;
}

export interface Cut extends Stop {
  /** The runs that may go on in this stop, oldest first. */
  readonly open: readonly Run[];
}

export const PAUSE_MS: Millis = 5000;
/** A consumer takes fewer items in one transaction. */
const BULK = 100;
const STEP_TXNS = 5000;

/** Runs are reported when they are known to be over, which is not the order of their deletions. */
export const isLater = (run: Run, reported: Run | null): boolean =>
  reported?.history !== run.history || run.last > reported.last;

export class Runs {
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
  /** The sessions that began just after the start of the logs. */
  readonly #newSessions = new Set<SessionId>();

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

  /** Call this at a stop, before its next transaction. One sequential znode looks like a lock. */
  cutBy(stop: Stop): Cut {
    const open = [...this.#open.values()].filter(({ until, isRoutine, count }) =>
      stop.from - until <= PAUSE_MS && (!isRoutine || count > 1)
    );
    return { ...stop, open: open.sort((a, b) => Number(a.first - b.first)) };
  }

  /** Whether a run that had begun at this zxid may still go on. */
  hasOpen(zxid: Zxid): boolean {
    for (const { first } of this.#open.values()) if (first <= zxid) return true;
    return false;
  }

  #add({ header: { clientId: session, zxid, time, type }, body }: Txn): void {
    const now = Number(time);
    if (Number.isNaN(this.began)) this.began = now;
    if (type === OpCode.createSession && now - this.began <= PAUSE_MS) {
      this.#newSessions.add(session);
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
      [run.session, run.isShared, run.isNew] = [session, true, false];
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
      isNew: this.#newSessions.has(session),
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
