// Notices when a sync discards writes that were committed, and tells the operator what was lost and
// how to get it back. That happens when members without the data are a quorum: a lone server has
// grown to three, most disks were emptied, or the others were given an older backup.
//
// A sync may also discard the uncommitted tail of a lost leader, which is no loss. No file says
// what was committed, so this file collects the proofs of it. Java discards both without a word.

import { foldersOf, restoreCommand } from "../admin/lost_history.ts";
import { unreachable } from "../../base/assert.ts";
import {
  COUNTER_MAX,
  counterOf,
  type Epoch,
  epochOf,
  hex,
  maxOf,
  minOf,
  type SessionId,
  type Zxid,
  zxidOf,
} from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { DataDirs } from "../store/data_dirs.ts";
import type { LostHistories } from "../store/lost_histories.ts";
import type { Loss } from "../store/store.ts";
import { countCreatedAfter, Landmarks, type Span } from "../tree/landmarks.ts";
import type { Tree } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";

export const DATA_LOST = "data was lost: the leader's history has replaced this server's";
export const DATA_MAY_BE_LOST = "data may be lost: the leader's history has replaced this server's";
export const DATA_DIFFERS = "this server and its leader have different data under the same zxids";

/** No tail has so many txns and so many new znodes: ten times the usual globalOutstandingLimit. */
const TAIL_MAX = 10_000;
/** Digests may differ at every sync, as with a rare charset. The copies must not fill the disk. */
const UNPROVEN_MAX = 3;
/** Only a standalone server writes txns of epoch 0, and each of them is committed. */
const STANDALONE_MAX: Zxid = zxidOf(0n, COUNTER_MAX);

/** The landmarks of our tree when a leader began to send its own, and the epoch of that leader. */
interface Offer {
  readonly landmarks: Landmarks;
  readonly epoch: Epoch;
}

/** What this server had before its sync began. A sync may take several links. */
interface Former {
  readonly lastZxid: Zxid;
  readonly znodes: number;
  /** See {@link newestAnswered}. */
  readonly answered: Zxid;
  /** This process had not served yet, so the data of a first epoch all look like a tail. */
  readonly isFromDisk: boolean;
  /** The part that truncations have left, and the zxids to which they went. */
  span: Span;
  readonly cuts: Zxid[];
  /** A leader has asked to cut more than a tail. The landmarks are of all that we had. */
  deepCut: { readonly to: Zxid; readonly landmarks: Landmarks } | null;
  /** Where the files were copied before that cut. */
  copy: DataDirs | null;
  /** Exists once a leader has begun to send a snapshot. */
  snapshot: Offer | null;
}

export type LossEvent =
  /** A learner is about to be synced. `recent`: its newest txns; `saved`: its newest snapshot. */
  | {
    readonly type: "syncBegan";
    readonly tree: Tree;
    readonly recent: readonly Txn[];
    readonly saved: Zxid;
  }
  /** A learner that has only a copy is about to be synced. Whatever that discards is no loss. */
  | { readonly type: "syncIgnored" }
  /** The files must be kept when a snapshot replaces this tree, because it may be the right one. */
  | { readonly type: "digestsDiffered" }
  /** The newest txn of a DIFF or TRUNC has no digest, so a hole before it does not show yet. */
  | { readonly type: "syncLackedDigest" }
  /** The files were copied, as the plan "copy and cut" demands. */
  | { readonly type: "copied"; readonly kept: DataDirs }
  /** `tree` is what is left. */
  | { readonly type: "truncated"; readonly to: Zxid; readonly tree: Tree }
  /** A snapshot from the leader of `epoch` is about to replace this tree. */
  | { readonly type: "snapshotBegan"; readonly tree: Tree; readonly epoch: Epoch }
  /** A learner serves. If its sync had txns, their digests have confirmed its history. */
  | { readonly type: "synced"; readonly tree: Tree }
  /**
   * A txn was applied for clients. `confirms`: the tree has its digest. If the history
   * {@link LossWatch.isUnconfirmed} afterwards, the member must ask for a snapshot.
   */
  | { readonly type: "served"; readonly tree: Tree; readonly confirms: boolean }
  /** Another tree is our history now. */
  | { readonly type: "replaced" };

export class LossWatch {
  readonly #note: Trace["note"];
  readonly #histories: Pick<LostHistories, "record"> | undefined;
  /** The newest zxid that this process has served; null before it has served. */
  #served: Zxid | null = null;
  #former: Former | null = null;
  /** Our tree does not fit a leader's digest. Nothing says which of the two is right. */
  #differs = false;
  /** Until the next digest, which may come from another leader. */
  #mayHaveHole = false;

  constructor(note: Trace["note"], histories?: Pick<LostHistories, "record">) {
    this.#histories = histories;
    this.#note = note;
  }

  /** Equal zxids do not prove equal histories. Only the digest of a leader's txn does. */
  get isUnconfirmed(): boolean {
    return this.#former !== null || this.#mayHaveHole;
  }

  /** The zxids of the truncations since the history was last confirmed. */
  get cuts(): readonly Zxid[] {
    return this.#former?.cuts ?? [];
  }

  get differs(): boolean {
    return this.#differs;
  }

  step(event: LossEvent): void {
    const former = this.#former;
    switch (event.type) {
      case "syncBegan":
        return this.#syncBegan(event.tree, event.recent, event.saved);
      case "syncIgnored":
        return this.#forget();
      case "digestsDiffered":
        this.#differs = true;
        return;
      case "syncLackedDigest":
        this.#mayHaveHole = true;
        return;
      case "copied":
        if (former !== null) former.copy = event.kept;
        return;
      case "truncated":
        return this.#truncated(event.to, event.tree);
      case "snapshotBegan":
        if (former === null) return;
        former.snapshot = { landmarks: new Landmarks(event.tree, former.span), epoch: event.epoch };
        return;
      case "synced":
        return this.#synced(event.tree);
      case "served":
        return this.#txnServed(event.tree, event.confirms);
      case "replaced":
        this.#forget();
        this.#mayHaveHole = false;
        return;
      default:
        return unreachable(event);
    }
  }

  #syncBegan({ lastZxid, nodeCount: znodes }: Tree, recent: readonly Txn[], saved: Zxid): void {
    if (this.#former !== null || lastZxid <= 0n) return;
    // A leader proposes only when all txns of earlier epochs are committed.
    const earlier = counterOf(lastZxid) === 0n ? 0n : zxidOf(epochOf(lastZxid), 0n);
    const answered = newestAnswered(recent);
    // A server that logs more after a snapshot was serving when it took that.
    const passed = saved < lastZxid ? saved : 0n;
    const proven = [this.#served ?? 0n, earlier, answered, passed, STANDALONE_MAX].reduce(maxOf);
    this.#former = {
      lastZxid,
      znodes,
      answered,
      isFromDisk: this.#served === null,
      span: { lastZxid, committed: minOf(lastZxid, proven) },
      cuts: [],
      deepCut: null,
      copy: null,
      snapshot: null,
    };
  }

  /**
   * How to follow a TRUNC. A tail is just cut. A member that has served obeys a deeper cut too, as
   * Java does, but copies its files first. Data from before the start may be of another history
   * than the leader's altogether, so a snapshot must replace all of it.
   */
  planTruncation(tree: Tree, to: Zxid): "cut" | "copy and cut" | "snapshot" {
    const former = this.#former;
    if (former === null || former.copy !== null) return "cut";
    const { span, span: { lastZxid } } = former;
    const znodes = countCreatedAfter(tree, to);
    const isLong = lastZxid - to > TAIL_MAX && znodes > TAIL_MAX;
    // A client writes only after its session is committed, so a tail begins after some txn.
    const isAll = former.isFromDisk && to <= zxidOf(1n, 0n) && znodes > 0;
    const isCommitted = maxOf(former.answered, new Landmarks(tree, span).newestChange) > to;
    if (!isLong && !isAll && !isCommitted) return "cut";
    former.deepCut = { to, landmarks: new Landmarks(tree, { lastZxid, committed: lastZxid }) };
    return former.isFromDisk || former.cuts.length > 0 ? "snapshot" : "copy and cut";
  }

  #truncated(to: Zxid, tree: Tree): void {
    const former = this.#former;
    if (former === null) return;
    // The leader may still have those txns in its tree (quorum.md 6.11). Its next digest tells.
    if (former.copy !== null && former.cuts.length === 0) {
      this.#report(former, tree, former.copy, false);
    }
    const { lastZxid, committed } = former.span;
    former.cuts.push(to);
    former.span = { lastZxid: minOf(lastZxid, to), committed: minOf(committed, to) };
  }

  /**
   * What the store must keep when the leader's `tree` replaces ours; null if nothing is lost.
   * `wasMisled`: the leader's txns did not fit our tree.
   */
  lossTo(tree: Tree, { wasMisled }: { readonly wasMisled: boolean }): Loss | null {
    const former = this.#former;
    if (former === null || former.snapshot === null) return null;
    const verdict = judge({ former, offer: former.snapshot, tree, wasMisled });
    if (verdict === "kept" && !this.#differs) return null;
    const { cuts, span, copy } = former;
    if (copy !== null) {
      if (verdict === "lost" || cuts.length === 0) {
        this.#report(former, tree, copy, verdict === "lost");
      }
      return null;
    }
    return {
      foldersMax: verdict === "kept" ? UNPROVEN_MAX : Infinity,
      // After a truncation, later files have the leader's txns under the names of those cut off.
      files: (zxid) => [
        ...cuts.map((cut) => ({ zxid: cut, upTo: null })),
        { zxid, upTo: cuts.length === 0 ? null : span.lastZxid },
      ],
      kept: (dirs) => this.#report(former, tree, dirs, verdict === "lost"),
    };
  }

  #report({ lastZxid, znodes }: Former, tree: Tree, kept: DataDirs, isSure: boolean): void {
    this.#histories?.record(kept, { isProven: isSure, zxid: lastZxid });
    const command = restoreCommand({ ...kept, zxid: hex(lastZxid) }, null);
    const cause = "members without this data have elected a leader";
    this.#note(isSure ? "error" : "warn", "peer", isSure ? DATA_LOST : DATA_MAY_BE_LOST, {
      znodesBefore: znodes,
      zxidBefore: hex(lastZxid),
      znodesNow: tree.nodeCount,
      zxidNow: hex(tree.lastZxid),
      keptIn: foldersOf(kept),
      why: isSure ? cause : `the two differ in a way that has no sure cause; perhaps ${cause}`,
      hint: `to copy the znodes into the ensemble, run: ${command}; ` +
        "docs/operate/ensembles.md also tells how to go back to that state",
    });
  }

  /** This server keeps its tree, as Java does: the leader may be the one that is wrong. */
  #reportDifference({ lastZxid, znodes }: Former): void {
    this.#note("error", "peer", DATA_DIFFERS, {
      znodesBefore: znodes,
      zxidBefore: hex(lastZxid),
      hint: "copy this server's data directory now, and find out which member is right before " +
        "you restart any; docs/operate/ensembles.md has the steps",
    });
  }

  #synced(tree: Tree): void {
    this.#served = tree.lastZxid;
    if (tree.lastZxid > (this.#former?.span.lastZxid ?? tree.lastZxid)) this.#settle(tree, true);
  }

  #txnServed(tree: Tree, confirms: boolean): void {
    this.#served = tree.lastZxid;
    if (!confirms && this.#mayHaveHole) return this.step({ type: "digestsDiffered" });
    this.#mayHaveHole = false;
    this.#settle(tree, confirms);
  }

  /** Reports what has become of the former history. */
  #settle(tree: Tree, confirms: boolean): void {
    const former = this.#former;
    if (confirms && former?.copy) this.#report(former, tree, former.copy, true);
    if (!confirms && former !== null) {
      // A leader never cuts the logs of a whole quorum, so it cannot replace all right trees so.
      if (former.cuts.length > 0) return this.step({ type: "digestsDiffered" });
      this.#reportDifference(former);
    }
    this.#former = null;
  }

  #forget(): void {
    this.#former = null;
    this.#differs = false;
    if (this.#served !== null) this.#served = 0n;
  }
}

/** What has become of the former history in the leader's `tree`. */
function judge({ former, offer, tree, wasMisled }: {
  readonly former: Former;
  readonly offer: Offer;
  readonly tree: Tree;
  readonly wasMisled: boolean;
}): "kept" | "doubtful" | "lost" {
  const { lastZxid, znodes, isFromDisk, deepCut } = former;
  const { landmarks, epoch } = offer;
  if (landmarks.areLostIn(tree, { isSuspect: wasMisled })) return "lost";
  if (isFromDisk && landmarks.areLostIn(tree, { isSuspect: wasMisled, trustsFirst: true })) {
    // Even our first znode never existed there. Only a later leader can have dropped it as a tail.
    return wasMisled || epoch <= epochOf(lastZxid) || znodes > TAIL_MAX ? "lost" : "doubtful";
  }
  // None of a standalone server's znodes is left, but clients may have deleted them all.
  const isStandalone = lastZxid <= STANDALONE_MAX;
  if (isStandalone && landmarks.areLostIn(tree, { isSuspect: true, trustsFirst: true })) {
    return "doubtful";
  }
  if (deepCut === null) return "kept";
  // A Java leader also truncates txns that only its tree has, after a snapshot (quorum.md 6.11).
  if (new Landmarks(tree, { lastZxid, committed: lastZxid }).newestChange > deepCut.to) {
    return "kept";
  }
  return deepCut.landmarks.areLostIn(tree) ? "lost" : "doubtful";
}

/**
 * The newest txn that opened a session whose client then wrote; 0 if there is none. The client had
 * waited for its answer, so that txn was committed. A local session does not wait when it becomes
 * global, but then its first write is an ephemeral znode.
 */
function newestAnswered(txns: readonly Txn[]): Zxid {
  const opened = new Map<SessionId, Zxid>();
  let newest = 0n;
  for (const { header: { type, clientId, zxid }, body } of txns) {
    const isPlain = body.kind === "create"
      ? !body.record.ephemeral
      : type === OpCode.setData || type === OpCode.delete;
    if (isPlain) newest = maxOf(newest, opened.get(clientId) ?? 0n);
    if (type === OpCode.createSession) opened.set(clientId, zxid);
    else opened.delete(clientId);
  }
  return newest;
}
