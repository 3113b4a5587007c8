// Decides how a learner is synced: by DIFF, TRUNC or SNAP, from its last zxid, from ours, and from
// the logs in memory and on disk (quorum.md 6.1 to 6.3). peer/roles/leader.ts sends the result.
//
// Must agree with Java's LearnerHandler.syncFollower, except where that lets members diverge: a
// learner with transactions that we do not have must first truncate its log, and then gets a SNAP
// (quorum.md 6.11; H-L6, H-R1, H-R4, ZOOKEEPER-4352, 4925).

import { assert } from "../../../base/assert.ts";
import { Deque } from "../../../base/deque.ts";
import { counterOf, type Epoch, epochOf, type Zxid, zxidOf } from "../../../base/ids.ts";
import { compactTxn, type Txn } from "../../../codec/txn/txn.ts";

/**
 * True when no transaction is missing between `previous` and `zxid` in a log: `zxid` is the next
 * one, or the first of a later epoch (quorum.md 7.1). Java accepts any first zxid of an epoch
 * (quorum.md 7.9), and may lose the transactions before it.
 */
export const mustFollow = (previous: Zxid, zxid: Zxid): boolean =>
  zxid === previous + 1n || (epochOf(zxid) > epochOf(previous) && counterOf(zxid) === 1n);

/** The zxid of a member that has synced with an epoch and logged no transaction since. */
export const isNewEpochZxid = (zxid: Zxid): boolean => zxid > 0n && counterOf(zxid) === 0n;

export const COMMITTED_LOG_DEFAULTS = {
  /** The minimum; `zookeeper.commitLogCount` can only raise it. */
  count: 500,
  /** Java has no such limit. 500 transactions of a megabyte would need half of our memory. */
  bytes: 128 << 20,
} as const;

/** The share is small, because large txns cost about twice their size in resident memory. */
export const committedBytesMax = (memoryLimit = Infinity): number =>
  Math.min(COMMITTED_LOG_DEFAULTS.bytes, memoryLimit / 32);

/** The newest committed transactions in memory, without a gap. */
export class CommittedLog {
  readonly #count: number;
  readonly #bytesMax: number;
  readonly #txns = new Deque<Txn>();
  /** The size of each. An old txn has left the processor's cache, and is dropped unread. */
  readonly #sizes = new Deque<number>();
  #bytes = 0;

  constructor(
    count: number = COMMITTED_LOG_DEFAULTS.count,
    bytesMax: number = COMMITTED_LOG_DEFAULTS.bytes,
  ) {
    this.#count = count;
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#txns.size;
  }

  /** The first kept zxid; null when empty. */
  get min(): Zxid | null {
    return this.#txns.first()?.header.zxid ?? null;
  }

  /** The last kept zxid; null when empty. */
  get max(): Zxid | null {
    return this.#txns.last()?.header.zxid ?? null;
  }

  /**
   * Adds a committed txn. Ignores one that is already there; after a gap, the older ones are
   * dropped.
   */
  push(txn: Txn): void {
    const max = this.max;
    const zxid = txn.header.zxid;
    if (max !== null && zxid <= max) return;
    if (max !== null && !mustFollow(max, zxid)) this.clear();
    this.#txns.push(compactTxn(txn));
    this.#sizes.push(txn.bytes.length);
    this.#bytes += txn.bytes.length;
    while (
      this.#txns.size > this.#count || (this.#bytes > this.#bytesMax && this.#txns.size > 1)
    ) {
      this.#txns.shift();
      this.#bytes -= this.#sizes.shift() ?? 0;
    }
  }

  /** Removes the txns above `zxid`. */
  truncate(zxid: Zxid): void {
    for (let max = this.max; max !== null && max > zxid; max = this.max) {
      this.#txns.pop();
      this.#bytes -= this.#sizes.pop() ?? 0;
    }
  }

  clear(): void {
    this.#txns.clear();
    this.#sizes.clear();
    this.#bytes = 0;
  }

  /** The kept txns above `zxid`, in order. */
  after(zxid: Zxid): Txn[] {
    const found: Txn[] = [];
    for (let i = this.#txns.size - 1; i >= 0; i--) {
      const txn = this.#txns.at(i);
      if (txn === undefined || txn.header.zxid <= zxid) break;
      found.push(txn);
    }
    return found.reverse();
  }

  has(zxid: Zxid): boolean {
    return this.floor(zxid) === zxid;
  }

  /** The newest kept zxid at or below `zxid`; null when there is none. */
  floor(zxid: Zxid): Zxid | null {
    for (let i = this.#txns.size - 1; i >= 0; i--) {
      const at = this.#txns.at(i)?.header.zxid;
      if (at !== undefined && at <= zxid) return at;
    }
    return null;
  }
}

/** What a sync needs of the log on disk. */
export interface DiskLog {
  /**
   * Reads from the newest txn at or below `from` on. Null when there is none, or when the rest is
   * too large compared with a snapshot (`snapshotSizeFactor`).
   */
  open(from: Zxid): Iterator<Txn> | null;
}

export interface CatchUpInput {
  /** From ACKEPOCH. */
  readonly peerLastZxid: Zxid;
  /** The learner's tree and snapshots may have txns above that zxid, up to an unknown one. */
  readonly mayHaveMore: boolean;
  /** Only a SNAP would be on its disk when it acknowledges NEWLEADER (reconfig.md 3). */
  readonly mayDropDiff: boolean;
  /** The last zxid of our tree. */
  readonly lastProcessed: Zxid;
  /** Our epoch if a snapshot may be named after it (quorum.md 6.11); else null. */
  readonly epoch: Epoch | null;
  readonly log: CommittedLog;
  /** Null: syncing from the log on disk is disabled. */
  readonly disk: DiskLog | null;
  /** `zookeeper.forceSnapshotSync`. */
  readonly forceSnapshot: boolean;
  /** The zxid that this learner had, if it must get a snapshot; else null. */
  readonly snapshotDue: Zxid | null;
  /** The learner will be recognised when it reconnects, so it may be told to truncate first. */
  readonly mayCut: boolean;
}

export type CatchUpPlan =
  | {
    readonly syncMode: "diff";
    /** The zxid of the DIFF packet: the end of the difference. */
    readonly zxid: Zxid;
    readonly txns: DiffSource;
    /** The last zxid of the learner afterwards. */
    readonly upTo: Zxid;
  }
  /** The learner has later proposals of ours: TRUNC, then it gets them again. */
  | { readonly syncMode: "trunc"; readonly zxid: Zxid; readonly upTo: Zxid }
  /**
   * The learner has transactions that no quorum has: TRUNC and the end of the link, then a SNAP on
   * the next one.
   */
  | { readonly syncMode: "cut"; readonly zxid: Zxid; readonly upTo: Zxid }
  /**
   * `upTo` is the name of the learner's next snapshot. `covers`: everything on the learner's disk
   * is below it, so its next start will use this snapshot.
   */
  | { readonly syncMode: "snap"; readonly upTo: Zxid; readonly covers: boolean };

/** How a learner is synced; `cut` is the first half of a SNAP that begins with a TRUNC. */
export type SyncMode = CatchUpPlan["syncMode"];

/** The transactions of a DIFF: first those that are only on disk, then those in memory. */
export class DiffSource {
  readonly fromDisk: boolean;
  #disk: Iterator<Txn> | null;
  #first: Txn | null;
  readonly #memory: readonly Txn[];
  #at = 0;
  #previous: Zxid;
  readonly #end: Zxid;

  /** From `previous`, which the learner has, up to `end`. `disk` is positioned after `first`. */
  constructor(
    previous: Zxid,
    end: Zxid,
    memory: readonly Txn[],
    disk: Iterator<Txn> | null = null,
    first: Txn | null = null,
  ) {
    this.#previous = previous;
    this.#end = end;
    this.#memory = memory;
    this.#disk = disk;
    this.#first = first;
    this.fromDisk = disk !== null;
  }

  /**
   * The next txn; null after the last; "gap" when the two logs do not connect. Then only a SNAP is
   * possible.
   */
  next(): Txn | null | "gap" {
    const found = this.#nextOnDisk();
    if (found === "gap") return found;
    const txn = found ?? this.#memory[this.#at++];
    if (txn === undefined) return this.#previous === this.#end ? null : "gap";
    if (!mustFollow(this.#previous, txn.header.zxid)) return "gap";
    this.#previous = txn.header.zxid;
    return txn;
  }

  /**
   * Null when memory continues. The disk must reach the first txn in memory, because at the
   * beginning of an epoch, zxids alone do not show whether something is missing.
   */
  #nextOnDisk(): Txn | null | "gap" {
    if (this.#disk === null) return null;
    let txn = this.#first;
    this.#first = null;
    if (txn === null) {
      const step = this.#disk.next();
      txn = step.done === true ? null : step.value;
    }
    const joins = this.#memory[0]?.header.zxid ?? null;
    if (txn !== null && txn.header.zxid < (joins ?? this.#end + 1n)) return txn;
    this.#disk.return?.();
    this.#disk = null;
    return joins === null || txn?.header.zxid === joins ? null : "gap";
  }
}

/** Applies the first matching rule of quorum.md 6.2, and the truncations of quorum.md 6.11. */
export function planCatchUp(input: CatchUpInput): CatchUpPlan {
  const { peerLastZxid: peer, lastProcessed, epoch, snapshotDue } = input;
  // Everything that a learner logged before this epoch is below the beginning of the epoch, so a
  // snapshot with that name covers all of it.
  const last = larger(lastProcessed, epoch === null ? 0n : zxidOf(epoch, 0n));
  // Later proposals of ours that it has are sent again. The beginning of an epoch is not a txn.
  const isOurs = epochOf(peer) === epoch;
  const had = larger(snapshotDue ?? 0n, isOurs || isNewEpochZxid(peer) ? 0n : peer);
  // A zxid above our epoch cannot be covered by any later snapshot either, so it must not make the
  // learner reconnect for one.
  const covers = (last >= had && !input.mayHaveMore) || epoch !== null;
  const snap: CatchUpPlan = { syncMode: "snap", upTo: last, covers };
  if (input.forceSnapshot || snapshotDue !== null || peer < 0n) return snap;
  const plan = fromLogs(input, snap);
  return plan.syncMode === "diff" && (input.mayHaveMore || input.mayDropDiff) ? snap : plan;
}

/** The plan that the learner's zxid and our logs allow; `snap` if there is no other. */
function fromLogs(input: CatchUpInput, snap: CatchUpPlan): CatchUpPlan {
  const { peerLastZxid: peer, lastProcessed, epoch, log } = input;
  const min = log.min ?? lastProcessed;
  const max = log.max ?? lastProcessed;
  assert(max <= lastProcessed, "what is in the committed log has been applied");
  if (peer === snap.upTo || peer === lastProcessed) {
    return diff(peer, new DiffSource(peer, peer, []));
  }
  // If the log does not end where the tree does, it cannot be used.
  const isWhole = log.size > 0
    ? max === lastProcessed || isNewEpochZxid(lastProcessed)
    : !isNewEpochZxid(lastProcessed);
  if (!isWhole) return snap;
  const cutTo = (zxid: Zxid | null): CatchUpPlan =>
    zxid === null || !input.mayCut ? snap : { syncMode: "cut", zxid, upTo: zxid };
  if (peer > max) {
    if (isNewEpochZxid(peer) || max === 0n) return snap;
    return epochOf(peer) === epoch ? { syncMode: "trunc", zxid: max, upTo: max } : cutTo(max);
  }
  if (peer >= min) {
    const isKnown = log.has(peer) || isNewEpochZxid(peer);
    return isKnown ? fromMemory(peer, max, log) ?? snap : cutTo(log.floor(peer));
  }
  if (input.disk === null) return snap;
  const found = fromDisk(peer, max, log, input.disk);
  return typeof found === "bigint" ? cutTo(found) : found ?? snap;
}

const larger = (a: Zxid, b: Zxid): Zxid => a > b ? a : b;

const diff = (upTo: Zxid, txns: DiffSource): CatchUpPlan => ({
  syncMode: "diff",
  zxid: upTo,
  txns,
  upTo,
});

/**
 * Rule of quorum.md 6.3 for the log in memory; null when something after the learner's last txn is
 * missing.
 */
function fromMemory(peer: Zxid, max: Zxid, log: CommittedLog): CatchUpPlan | null {
  const txns = log.after(peer);
  const first = txns[0]?.header.zxid;
  if (first !== undefined && !mustFollow(peer, first)) return null;
  return diff(max, new DiffSource(peer, max, txns));
}

/**
 * Rule of quorum.md 6.3 for the log on disk, continued in memory. If we do not have the learner's
 * last txn, starts from our newest one below it. Null when our log is not sufficient.
 */
function fromDisk(
  peer: Zxid,
  max: Zxid,
  log: CommittedLog,
  disk: DiskLog,
): CatchUpPlan | Zxid | null {
  const txns = disk.open(peer);
  if (txns === null) return null;
  const memory = log.after(peer);
  let below: Zxid | null = null;
  let floor: Zxid | null = null;
  for (let step = txns.next(); step.done !== true; step = txns.next()) {
    const zxid = step.value.header.zxid;
    if (zxid < peer) {
      below = zxid;
      continue;
    }
    if (zxid === peer) return diff(max, new DiffSource(peer, max, memory, txns));
    if (below === null || !mustFollow(below, zxid)) break;
    // Above it, but not found: valid only if the learner had logged nothing in this epoch.
    if (!isNewEpochZxid(peer)) floor = below;
    else if (mustFollow(peer, zxid)) {
      return diff(max, new DiffSource(peer, max, memory, txns, step.value));
    }
    break;
  }
  txns.return?.();
  return floor;
}
