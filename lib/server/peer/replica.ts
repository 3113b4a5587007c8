// The state that every role of this server uses and that outlives a role: the tree, the newest
// committed txns, the disk, and the clients that wait for the next role. While a leader's snapshot is
// being received, the tree and the disk differ.
//
// Must agree with Java's ZKDatabase, with one difference: at the end of a role, everything that was
// applied is in the log or in a snapshot (ZOOKEEPER-2845, 3642).

import { isFault } from "../../base/errors.ts";
import { counterOf, epochOf, type Sid, type Zxid } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import type { Instant } from "../../base/time.ts";
import type { Done } from "../../ports.ts";
import { type DiskLog, warnOfUnreadLog } from "../store/log/disk_log.ts";
import { LogTail } from "../store/log/tail.ts";
import type { Store, StoreRecovered } from "../store/store.ts";
import { missesDigest } from "../tree/locale_digest.ts";
import { isSameState } from "../tree/same_state.ts";
import { Tree, type TreeOptions } from "../tree/tree.ts";
import { isEmptyTxn, type Txn } from "../../codec/txn/txn.ts";
import type { CommittedLog } from "../zab/serving/catch_up.ts";
import { EarlierSyncs } from "../zab/serving/earlier_syncs.ts";
import type { ClientHold } from "./client_hold.ts";
import type { LogSource } from "./links/log_stream.ts";
import { LossWatch } from "./loss_watch.ts";

/** A collection costs compiled code, which a smaller tree is not worth. */
const COLLECTED_FROM = 8 * MIB;

/** Applies txns to the tree and answers the clients that asked for them: a Server. */
export interface ClientSide {
  committed(txn: Txn, now?: Instant): void;
}

/** Gets every change of this server's history. */
export interface HistoryHandler {
  /**
   * A txn was applied, in the order of zxids. While a member is being synced, its leader may still
   * fail and the next one roll the txn back: it is final once the member is established.
   */
  committed?(txn: Txn): void;
  /** A leader's snapshot, a restored one or the disk replaced the tree, which is now at `zxid`. */
  treeReplaced?(zxid: Zxid): void;
}

/** Txns that are read from the log on disk. Call `txns.next` only when they are ready. */
export interface LoggedTxns {
  readonly txns: Iterator<Txn>;
  /** If not, `ready` is called when they are. The first two are. */
  isReady(ready: () => void): boolean;
}

export class Replica {
  readonly store: Store;
  readonly log: CommittedLog;
  readonly losses: LossWatch;
  readonly #treeOptions: TreeOptions;
  readonly #handler: HistoryHandler;
  readonly #collect: () => void;
  #tree: Tree;
  #isStale = false;
  /** Begins the role that waits for a log that was overrun. */
  #whenDrained: Done | null = null;
  /** Our tree is wrong, or our log does not connect to the leader's: we need a snapshot. */
  needsSnapshot = false;
  /**
   * Learners that need a snapshot when they come back to this server as leader, and the zxid that
   * each had reached. Their log was cut, or the logs here have a gap. This map outlives the role,
   * which may end when it closes their links.
   */
  readonly snapshotDue: Map<Sid, Zxid> = new Map();
  readonly earlierSyncs: EarlierSyncs = new EarlierSyncs();
  /** Null: this server keeps no clients between two roles. */
  hold: ClientHold | null = null;

  constructor(
    store: Store,
    recovered: StoreRecovered,
    treeOptions: TreeOptions,
    log: CommittedLog,
    handler: HistoryHandler = {},
    collect: () => void = () => {},
  ) {
    this.#collect = collect;
    this.store = store;
    this.#handler = handler;
    this.#treeOptions = treeOptions;
    this.#tree = recovered.tree;
    this.log = log;
    this.losses = new LossWatch(treeOptions.note, store.lostHistories);
    for (const txn of recovered.recent) this.log.push(txn);
    this.#judge(recovered);
  }

  get tree(): Tree {
    return this.#tree;
  }

  get treeOptions(): TreeOptions {
    return this.#treeOptions;
  }

  /**
   * The tree came from a leader and is not on disk yet. Call {@link reload} before it is used for
   * anything else.
   */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Whether the tree differs from a leader's latest digest. Reads every znode if it does. */
  get missesDigest(): boolean {
    return missesDigest(this.#tree);
  }

  /** The same, unless the tree may still mix the states of its snapshot. */
  get isWrong(): boolean {
    return !this.#tree.check.isInDoubt && this.missesDigest;
  }

  /** Applies a committed txn: through the server that serves or holds clients, to answer them. */
  commit(txn: Txn, server: ClientSide | null, now?: Instant): void {
    const clients = server ?? this.hold?.server ?? null;
    if (clients === null) this.#tree.apply(txn, false);
    else clients.committed(txn, now);
    const { losses } = this;
    if (server !== null && !(losses.isUnconfirmed && isEmptyTxn(txn))) {
      // `isWrong` reads every znode of a wrong tree, so it is not asked for each txn of a batch.
      losses.step({
        type: "served",
        tree: this.#tree,
        confirms: !(losses.isUnconfirmed && (losses.differs || this.isWrong)),
      });
    }
    this.log.push(txn);
    this.#handler.committed?.(txn);
  }

  /** Another tree is coming. Frees the memory of ours, because two may not fit. */
  discard(): void {
    const isWorthCollecting = this.#mayBeLarge;
    this.hold?.closeAll("tree_replaced");
    this.#leaveHistory();
    this.#tree = new Tree(this.#treeOptions);
    if (isWorthCollecting) this.#collect();
  }

  /** Neither the disk nor the committed log leads to the next tree. */
  #leaveHistory(): void {
    this.#isStale = true;
    this.log.clear();
    this.store.detach();
  }

  /** A snapshot that was cut off has left a tree of unknown size. */
  get #mayBeLarge(): boolean {
    return this.#isStale || this.#tree.memory.held >= COLLECTED_FROM;
  }

  /**
   * Whether clients wait whose tree may be the very one that a leader sends as its snapshot of
   * `zxid`. A Java leader sends one if it has had no txn since its start (quorum.md 7.12).
   */
  mayHoldSnapshot(zxid: Zxid): boolean {
    return (this.hold?.server ?? null) !== null && counterOf(zxid) === 0n && !this.needsSnapshot;
  }

  /** Like {@link adopt} without {@link discard}: if `tree` equals ours, ours stays with its watches. */
  adoptIfOther(tree: Tree, zxid: Zxid): void {
    const isSame = this.mayHoldSnapshot(zxid) && isSameState(this.#tree, tree);
    if (isSame) this.#leaveHistory();
    else this.discard();
    this.adopt(isSame ? this.#tree : tree, zxid);
  }

  /** The tree of a leader, complete up to `zxid`; not on disk yet. */
  adopt(tree: Tree, zxid: Zxid): void {
    tree.lastZxid = zxid;
    this.#tree = tree;
    this.store.attach(tree);
    this.#handler.treeReplaced?.(zxid);
  }

  /**
   * Calls `done` when our history is on disk. An observer that keeps no log does not have it there.
   * When it becomes a voter, what it acknowledges and logs must build on a history on disk.
   */
  whenStored(done: Done): void {
    if (this.store.isOverrun) return this.#afterOverrun(done);
    if (this.store.appended >= this.#tree.lastZxid) return done(null);
    this.#treeOptions.note(
      "info",
      "store",
      "saving txns that this observer received without a log",
    );
    this.install(done);
  }

  /** A role would add to the txns that fill the memory. Only the latest one that waits begins. */
  #afterOverrun(done: Done): void {
    const isWaiting = this.#whenDrained !== null;
    this.#whenDrained = done;
    if (isWaiting) return;
    this.store.drain((fault) => {
      const latest = this.#whenDrained;
      this.#whenDrained = null;
      latest?.(fault);
    });
  }

  /** Makes the adopted tree our history, on disk. */
  install(done: Done): void {
    const loss = this.losses.lossTo(this.#tree, { wasMisled: this.needsSnapshot });
    this.store.install("sync", (fault) => {
      if (fault === null) {
        this.#isStale = false;
        this.needsSnapshot = false;
        this.losses.step({ type: "replaced" });
      }
      done(fault);
    }, loss);
  }

  /** The newest zxid that is in the tree or in the log. */
  get newestZxid(): Zxid {
    const { lastZxid } = this.#tree;
    return lastZxid > this.store.appended ? lastZxid : this.store.appended;
  }

  /**
   * Replaces the tree of a standalone server by that of an operator. New txns get zxids above
   * `zxid`. No role may be using the replica.
   */
  restore(tree: Tree, zxid: Zxid, done: Done): void {
    tree.lastZxid = zxid;
    this.#tree = tree;
    this.log.clear();
    this.losses.step({ type: "replaced" });
    this.store.attach(tree);
    this.#handler.treeReplaced?.(zxid);
    this.store.install("restore", done);
  }

  /** Reads the disk again. No write may be under way. Faults: as Store.recover. */
  reload(): void {
    this.discard();
    const recovered = this.store.recover(this.#treeOptions);
    this.#tree = recovered.tree;
    this.#isStale = false;
    for (const txn of recovered.recent) this.log.push(txn);
    this.#handler.treeReplaced?.(this.#tree.lastZxid);
    this.#judge(recovered);
  }

  /**
   * A tree that was correct and is wrong now has txns that its leaders did not have: a Java server
   * keeps txns in its snapshots that were rolled back (quorum.md 6.11). Only a leader's tree
   * repairs it.
   */
  #judge({ digest }: StoreRecovered): void {
    if (digest.charset !== null || !this.isWrong) return;
    this.needsSnapshot = true;
    this.losses.step({ type: "digestsDiffered" });
    this.#treeOptions.note("warn", "store", "asking the next leader for a snapshot", {
      why: "the tree on disk is not the one that earlier leaders had",
    });
  }

  /**
   * At the end of a role: applies the txns of `logged` that are in the log, so that the next leader
   * learns the same from the log and from the tree.
   */
  catchUpWithLog(logged: Iterable<Txn>): void {
    if (this.#isStale) return;
    for (const txn of logged) {
      const { zxid } = txn.header;
      if (zxid <= this.#tree.lastZxid || zxid > this.store.appended) continue;
      // A later TRUNC may take these txns back. It chooses a snapshot by the zxid in its name, and
      // the name of this snapshot would not show that it contains them.
      this.store.cancelSnapshot("the tree goes on with what may not be committed");
      this.commit(txn, null);
    }
  }

  /**
   * The log on disk from the newest txn up to `from` on, until it joins the log that is in memory
   * now. It stops where a snapshot replaced history. `worthBytes`: see {@link Store.readLog}.
   */
  readLog(from: Zxid, worthBytes: number, done: (logged: LoggedTxns | null) => void): void {
    this.store.readLog(from, this.log.min ?? this.#tree.lastZxid, worthBytes, (log) => {
      done(log && { txns: unbroken(log), isReady: (ready) => log.isReady(ready) });
    });
  }

  /**
   * The log on disk for the backlog of one learner. More is committed during each read, so the
   * learner might never reach the end. Therefore txns from now on come from memory, if they are
   * there.
   */
  logSource(): LogSource {
    const tail = new LogTail(this.store.ask, this.store.dirs.logs);
    const newest = this.#tree.lastZxid;
    return {
      durable: () => this.store.durable,
      read: (first, last, done) => {
        if (first > newest && this.log.has(first)) {
          return done(this.log.after(first - 1n).filter(({ header }) => header.zxid <= last));
        }
        tail.read(first, last, (txns) => {
          if (isFault(txns)) warnOfUnreadLog(txns, this.#treeOptions.note);
          done(isFault(txns) ? null : txns);
        });
      },
    };
  }
}

/**
 * Stops between two epochs if there is a snapshot between them. That snapshot came from a leader,
 * in place of transactions that this log does not have. So the txns before it do not connect to
 * those after it.
 */
function* unbroken(log: DiskLog): Generator<Txn, void> {
  let previous: Zxid | null = null;
  for (let txn = log.next(); txn !== null; txn = log.next()) {
    const { zxid } = txn.header;
    if (previous !== null && epochOf(zxid) !== epochOf(previous)) {
      const last = previous;
      if (log.snapshots.some((snapshot) => snapshot > last && snapshot < zxid)) return;
    }
    previous = zxid;
    yield txn;
  }
}
