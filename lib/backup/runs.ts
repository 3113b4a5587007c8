// Groups the deletions of logs into runs. A run is what one session deleted in a subtree
// without a long pause, and without creating a znode there. One `deleteall` is one run, whatever
// other sessions write meanwhile. So is a loop with a session for each deletion, unless somebody
// creates a znode in between.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Steps } from "../base/steps.ts";
import type { Millis } from "../ports.ts";
import { isSequential } from "../tree/paths.ts";
import { OpCode } from "../txn/opcodes.ts";
import { isRefusedMulti, type Txn, type TxnPart } from "../txn/txn.ts";
import { isStartOfAll, type Stop } from "./gaps.ts";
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
  /** It deleted only sequential znodes or its own ephemerals, and few at a time. */
  isRoutine: boolean;
  /** The most deletions in one of its transactions. */
  batch: number;
  /** Where its first session began; 0 if the logs do not have that. */
  readonly opened: Zxid;
  /** That session may have deleted in the stop before the run. */
  readonly followsStop: boolean;
  /** The first deletion of the session that deleted `top`. */
  topFirst: Zxid;
  /** How many znodes of the subtree were created or set meanwhile. */
  writes: number;
  /** The count of all such writes when it began. */
  readonly writesBefore: number;
  /** The first of the runs that its session may have resumed with this one, after stalls. */
  readonly resumes: Run | null;
}

export interface Cut extends Stop {
  /** The runs that may go on in this stop, oldest first. */
  readonly open: readonly Run[];
}

interface Session {
  readonly opened: Zxid;
  /** Those that it has created in the subtree, without sequential ones. */
  ephemerals?: Set<string>;
  /** Its last run, and its first deletion in that run. */
  part?: { readonly run: Run; readonly first: Zxid };
}

export const PAUSE_MS: Millis = 5000;
/** An election or a frozen server may hold up a session for this long. */
export const STALL_MS: Millis = 60_000;
/** A consumer takes fewer items in one transaction. */
const BULK = 100;
const STEP_TXNS = 5000;

/** Runs are reported when they are known to be over, which is not the order of their deletions. */
export const isLater = (run: Run, reported: Run | null): boolean =>
  reported?.history !== run.history || run.last > reported.last;

export const headOf = (run: Run): Run => run.resumes ?? run;

/** Whether the session of a run may have deleted in an earlier stop, and then stalled. */
export const mayResume = (
  { opened, from }: Pick<Run, "opened" | "from">,
  { next, until }: Stop,
): boolean => next !== null && opened < next.zxid && from - until <= STALL_MS;

/** Whether the logs have the beginning of its only session, and so all of the run. */
export const isAllLogged = ({ opened, isShared }: Run): boolean => opened > 0n && !isShared;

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
  /** The runs that a pause has ended while their sessions live, oldest first. */
  readonly #stalled = new Map<SessionId, Run>();
  readonly #sessions = new Map<SessionId, Session>();
  /** Counts writes while a run is open. */
  #writes = 0;
  #stop: Stop | null = null;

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
    const open = [...this.#stalled.values(), ...this.#open.values()].filter((run) =>
      stop.from - run.until <= (!run.isRoutine && this.#mayStall(run) ? STALL_MS : PAUSE_MS) &&
      (!run.isRoutine || run.count > 1)
    );
    if (stop.kind === "seam" ? stop.hasSnapshot : !isStartOfAll(stop)) this.#stop = stop;
    return { ...stop, open: open.sort((a, b) => Number(a.first - b.first)) };
  }

  /** Whether a run that had begun at this zxid may still go on. */
  hasOpen(zxid: Zxid): boolean {
    for (const run of this.#open.values()) if (headOf(run).first <= zxid) return true;
    for (const { first } of this.#stalled.values()) if (first <= zxid) return true;
    return false;
  }

  #add({ header, body }: Txn): void {
    const { clientId: session, zxid, type } = header;
    const now = Number(header.time);
    if (Number.isNaN(this.began)) this.began = now;
    this.#expire(now);
    if (type === OpCode.createSession) this.#sessions.set(session, { opened: zxid });
    if (type === OpCode.closeSession) {
      this.#sessions.delete(session);
      this.#stalled.delete(session);
    }
    const parts = body.kind === "multi" ? body.parts : [{ type, body }];
    // A log has the parts before the one that failed, although none of them was applied.
    if (isRefusedMulti(parts)) return;
    if (parts.some(isEphemeral)) this.#noteEphemerals(session, parts);
    if (this.#open.size + this.#stalled.size === 0 && !parts.some(isDelete)) return;
    const deleted = this.#pathsIn(parts, isDelete);
    const owned = this.#sessions.get(session)?.ephemerals;
    const isRoutine = deleted.length < BULK &&
      deleted.every((path) => isSequential(path) || owned?.has(path));
    for (const path of deleted) owned?.delete(path);
    const created = this.#pathsIn(parts, isCreate).length;
    this.#writes += created + this.#pathsIn(parts, isSet).length;
    if (created > 0) this.#sweeping = undefined;
    const own = this.#open.get(session) ?? this.#stalled.get(session);
    // No batch of a deleteall is larger than its first. So a consumer has begun other work.
    const isOther = own?.isRoutine && !isRoutine && deleted.length > own.batch;
    if (own !== undefined && (isOther || created > 0)) {
      if (this.#open.has(session)) this.#end(own);
      this.#stalled.delete(session);
    }
    // A transaction that also creates is a move, or a restore that raises a counter.
    if (deleted.length === 0 || created > 0) return;
    const run = this.#open.get(session) ?? (isRoutine ? undefined : this.#sweeping) ??
      this.#begin(header, deleted[0]);
    run.isRoutine &&= isRoutine;
    this.#extend(run, header, deleted);
  }

  #sessionOf(id: SessionId): Session {
    const session = this.#sessions.get(id) ?? { opened: 0n };
    this.#sessions.set(id, session);
    return session;
  }

  #noteEphemerals(id: SessionId, parts: readonly TxnPart[]): void {
    for (const path of this.#pathsIn(parts, isEphemeral)) {
      if (!isSequential(path)) (this.#sessionOf(id).ephemerals ??= new Set()).add(path);
    }
  }

  #expire(now: Millis): void {
    for (const run of this.#open.values()) {
      if (now - run.until <= PAUSE_MS) break;
      this.#end(run);
      if (this.#mayStall(run)) this.#stalled.set(run.session, run);
    }
    for (const run of this.#stalled.values()) {
      if (now - run.until <= STALL_MS) break;
      this.#stalled.delete(run.session);
    }
  }

  /** A single deletion looks like work by hand, unless a stop may hide others before it. */
  #mayStall({ session, count, resumes, followsStop }: Run): boolean {
    return this.#sessions.has(session) && (count > 1 || resumes !== null || followsStop);
  }

  #begin({ clientId: session, zxid, time }: Txn["header"], top: string): Run {
    const opened = this.#sessions.get(session)?.opened ?? 0n;
    const stalled = this.#stalled.get(session);
    return {
      history: this.#history,
      session,
      isShared: false,
      first: zxid,
      from: Number(time),
      last: zxid,
      until: Number(time),
      count: 0,
      top,
      isRoutine: true,
      batch: 0,
      opened,
      followsStop: this.#stop !== null && mayResume({ opened, from: Number(time) }, this.#stop),
      topFirst: zxid,
      writes: 0,
      writesBefore: this.#writes,
      resumes: stalled?.resumes ?? stalled ?? null,
    };
  }

  #extend(run: Run, { clientId, zxid, time }: Txn["header"], deleted: readonly string[]): void {
    const session = this.#sessionOf(clientId);
    if (session.part?.run !== run) session.part = { run, first: zxid };
    this.#stalled.delete(clientId);
    this.#open.delete(run.session);
    this.#open.set(clientId, run);
    if (!run.isRoutine) this.#sweeping = run;
    run.isShared ||= run.session !== clientId;
    [run.session, run.last, run.until] = [clientId, zxid, Number(time)];
    run.count += deleted.length;
    run.batch = Math.max(run.batch, deleted.length);
    run.writes = this.#writes - run.writesBefore;
    for (const path of deleted) {
      if (depthOf(path) < depthOf(run.top)) [run.top, run.topFirst] = [path, session.part.first];
    }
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
const isEphemeral = ({ body }: TxnPart): boolean => body.kind === "create" && body.record.ephemeral;
const isSet = ({ type }: TxnPart): boolean => type === OpCode.setData;
const isCreate = ({ body }: TxnPart): boolean => body.kind.startsWith("create");
const depthOf = (path: string): number => path.split("/").length;
