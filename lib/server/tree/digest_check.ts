// Checks that this tree is equal to its leaders' (storage.md 5.3 and 5.4). A txn contains the
// digest of the tree after it. A snapshot file contains the digest at some zxid while it was
// written. Each is compared once. A difference is logged and counted, and has no other effect.
//
// A snapshot that was written while txns were applied mixes states, and a Java server may even
// store the digest of the previous txn in it. So a loaded tree is in doubt, and its differences do
// not count, until it has matched a digest or a leader has synced it. Must agree with
// DataTree.compareDigest and compareSnapshotDigests otherwise.

import type { Zxid } from "../../base/ids.ts";
import { epochOf, hex } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import { DIGEST_VERSION, type Txn } from "../../codec/txn/txn.ts";
import type { DigestSum } from "./digest.ts";
import { DigestHistory } from "./history.ts";
import type { LocaleGap } from "./locale_digest.ts";

/** The tree at `zxid` does not have the recorded digest. */
export interface TreeDifference {
  /** Whether it was found when a txn was applied, or after the disk was read. */
  readonly source: "transaction" | "disk";
  readonly zxid: Zxid;
}

/** After the first difference, one in this many is logged. */
const NOTE_INTERVAL = 1000;

/** Differences, and the zxid of the first. */
interface Differences {
  count: number;
  first: Zxid | null;
}

export class DigestCheck {
  readonly history: DigestHistory = new DigestHistory();
  /** While the disk is read, its reader reports the differences and their reasons. */
  isReplaying = false;
  readonly #sum: DigestSum;
  readonly #locale: LocaleGap;
  readonly #note: Trace["note"];
  readonly #differs: (difference: TreeDifference) => void;
  /** The digest of a snapshot whose zxid has not been reached: until then nothing is compared. */
  #awaited: { readonly zxid: Zxid; readonly digest: bigint } | null = null;
  /** Null unless the tree is in doubt. */
  #doubts: Differences | null = null;
  #isSure = true;
  /** The result for the latest txn with a digest; null if it does not count. */
  #fits: boolean | null = null;
  #fitsAt: Zxid = 0n;
  readonly #found: Differences = { count: 0, first: null };
  #compared = 0;
  #mixedUntil: Zxid = 0n;
  #missed: bigint | null = null;

  constructor(
    sum: DigestSum,
    locale: LocaleGap,
    note: Trace["note"],
    differs: (difference: TreeDifference) => void = () => {},
  ) {
    this.#sum = sum;
    this.#locale = locale;
    this.#note = note;
    this.#differs = differs;
  }

  /** How often digests were compared. */
  get compared(): number {
    return this.#compared;
  }

  /** How often they differed while the tree was not in doubt. */
  get mismatches(): number {
    return this.#found.count;
  }

  /** All differences, including those of a tree that is still in doubt. */
  get differences(): Readonly<Differences> {
    return this.#doubts ?? this.#found;
  }

  /** False until a loaded tree has matched a digest. */
  get isSure(): boolean {
    return this.#isSure;
  }

  /** True while a loaded tree may mix states of different times. */
  get isInDoubt(): boolean {
    return this.#doubts !== null;
  }

  /** Whether the tree is that of the leader of this zxid's epoch; null if no txn has shown it. */
  fitsLeaderOf(zxid: Zxid): boolean | null {
    return epochOf(zxid) === epochOf(this.#fitsAt) ? this.#fits : null;
  }

  /** The digest that the latest comparison expected, if the tree had another one. */
  get missed(): bigint | null {
    return this.#missed;
  }

  /** The zxid up to which a loaded tree mixes states; null if unknown. */
  get fuzzyUntil(): Zxid | null {
    return this.#awaited?.zxid ?? null;
  }

  /** The tree was loaded, and may be ahead of its zxid in places. */
  loaded(): void {
    this.#awaited = null;
    this.#doubts = { count: 0, first: null };
    this.#isSure = false;
  }

  /** The tree has all that a leader had committed after it was loaded, so it mixes no states. */
  synced(): void {
    this.#awaited = null;
    this.#doubts = null;
    this.#mixedUntil = 0n;
  }

  /**
   * The tree was loaded from the snapshot of `at`, which contains the digest of `zxid`. Zxid 0
   * means no digest. A zxid before that in the snapshot's name is of no use.
   */
  loadedWith(at: Zxid, zxid: Zxid, version: number, digest: bigint): void {
    this.loaded();
    if (zxid <= 0n || zxid < at || version !== DIGEST_VERSION) return;
    if (zxid > at) this.#awaited = { zxid, digest };
    else this.#compare(zxid, digest);
  }

  /**
   * The stats of the loaded tree show this zxid, so earlier txns may differ until one matches. The
   * snapshot's digest proves nothing here: a learner saves its leader's tree before that is exact.
   */
  mixesUntil(zxid: Zxid): void {
    this.#mixedUntil = zxid;
  }

  /** The txn has just been applied. */
  applied(txn: Txn): void {
    const { zxid } = txn.header;
    const awaited = this.#awaited;
    if (awaited !== null) {
      if (zxid < awaited.zxid) return;
      this.#awaited = null;
      if (zxid === awaited.zxid) this.#compare(zxid, awaited.digest);
    }
    const expected = txn.digest?.version === DIGEST_VERSION ? txn.digest.treeDigest : null;
    if (zxid < this.#mixedUntil && (expected === null || !this.#sum.is(expected))) return;
    this.#mixedUntil = 0n;
    if (expected !== null) {
      this.#fits = this.#compare(zxid, expected, txn);
      this.#fitsAt = zxid;
    }
    if (!this.isInDoubt) this.history.record(zxid, this.#sum, this.#locale.gap);
  }

  /** Null: the digests differ, but that may have a harmless cause. */
  #compare(zxid: Zxid, expected: bigint, txn: Txn | null = null): boolean | null {
    this.#compared += 1;
    if (this.#sum.is(expected)) {
      if (this.#missed !== null) this.#locale.matched();
      this.#missed = null;
      this.#doubts = null;
      return this.#isSure = true;
    }
    this.#missed = expected;
    const counts = !this.isInDoubt && !this.isReplaying;
    if (counts && txn !== null && this.#locale.explains(expected, txn)) return true;
    this.#differed(zxid, expected, counts);
    return counts ? false : null;
  }

  #differed(zxid: Zxid, expected: bigint, counts: boolean): void {
    const differences = this.#doubts ?? this.#found;
    differences.first ??= zxid;
    const isFirstOfMany = differences.count++ % NOTE_INTERVAL === 0;
    if (!counts || !isFirstOfMany) return;
    this.#note("error", "digest", "Digests are not matching: the tree differs from its leader's", {
      zxid: hex(zxid),
      expected: hex(expected),
      found: hex(this.#sum.value),
    });
    this.#differs({ source: "transaction", zxid });
  }
}
