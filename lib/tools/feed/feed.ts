// The final transactions of a running ensemble: once, in order and of one history, or the reason
// why not. finality.ts keeps the order. This file fetches what is missing, and checks the history.
//
// A leader syncs a learner by zxids alone, so it may continue a history that it never had. So each
// leader must send our last transaction once more (inquiry.ts). If it no longer has that, its first
// new transaction must lead from our tree to its digest. That is weaker: it leaves out sessions.

import { counterOf, hex, type SessionId, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock, Closable } from "../../ports.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { DIGEST_VERSION, type Txn } from "../../codec/txn/txn.ts";
import { type Check, Finality } from "./finality.ts";
import { type Answer, inquire, otherHistory, otherTxnAt } from "./inquiry.ts";
import { type Bookmark, isMarked, markAt, markOf } from "./bookmark.ts";
import type { Extent } from "./missed.ts";
import type { Source } from "./source.ts";

export interface Gap {
  readonly why: string;
  /** The ensemble has another history, so no later try can close the gap. */
  readonly isForeign: boolean;
}

export interface Consumer {
  /** A whole state: at first, or after a gap. The next transaction follows it. */
  begin(tree: Tree): void;
  txn(txn: Txn, mark: Bookmark): void;
  /** Whether it takes older transactions now. Call {@link Feed.goOn} when it does again. */
  hasRoom(): boolean;
  /** The tree with exactly the consumer's transactions; null while there is none. */
  level?(tree: Tree | null): void;
  gap(gap: Gap): "begin again" | "end";
}

export interface FeedOptions {
  /** The last transaction that the consumer has. Null: it begins when the observer joins. */
  readonly after: Bookmark | null;
  /** How many bytes of new transactions may wait for older ones. */
  readonly bytesMax: number;
  /**
   * A join without proof is a gap, and `begin` gets only a tree that the current leader has sent.
   * Otherwise the feed warns and continues.
   */
  readonly needsProof: boolean;
}

export interface FeedPorts {
  newClock(): Clock;
  readonly note: Trace["note"];
}

/** apart --joined--> joined --left--> apart. Both can become closed, and nothing follows that. */
type Link =
  /** The observer has no leader, or that leader still syncs it. */
  | { readonly kind: "apart" }
  /** `inquiry` is the last question that this leader was asked. */
  | { readonly kind: "joined"; inquiry: Closable | null }
  | { readonly kind: "closed" };

/**
 * Whether the next new transaction must prove that it continues the consumer's history.
 *
 *   settled --left--> due --treeReplaced--> dueWithoutDigest
 *
 * `treeReplaced` also leads there from settled. A new transaction or a beginning settles both.
 */
type Proof =
  /** No new transaction has come from the current leader. */
  | "due"
  /** Also, the tree was replaced since the last new transaction, so its digest proves nothing. */
  | "dueWithoutDigest"
  /** The consumer has begun with this leader, or its later transactions wait behind a check. */
  | "settled";

export class Feed {
  readonly #source: Source;
  readonly #consumer: Consumer;
  readonly #options: FeedOptions;
  readonly #note: Trace["note"];
  readonly #clock: Clock;
  /** Null until the consumer has begun, and after a gap. */
  #finality: Finality | null = null;
  /** The last transaction that the consumer got. */
  #mark: Bookmark;
  /** The sessions of the tree with which the consumer began. */
  #firstSessions: ReadonlySet<SessionId> = new Set();
  #link: Link = { kind: "apart" };
  #proof: Proof = "due";
  /** The whole tree came from the current leader. */
  #isLeadersTree: boolean;
  /** What the current leader has answered about the transactions up to a zxid. */
  #answered: { readonly upTo: Zxid; readonly isProven: boolean } | null = null;
  /** An open question. If the leader is lost, the next one is asked. */
  #question: (() => Closable) | null = null;
  /** Whether the consumer was level when `tellLevel` last looked. */
  #isLevel = false;

  /** The source has read its disk, and has not joined yet. */
  constructor(source: Source, consumer: Consumer, options: FeedOptions, ports: FeedPorts) {
    this.#source = source;
    this.#consumer = consumer;
    this.#options = options;
    this.#note = ports.note;
    this.#clock = ports.newClock();
    const at = source.tree?.lastZxid ?? 0n;
    this.#isLeadersTree = at === 0n;
    this.#mark = options.after ?? markAt(at);
    if (options.after !== null) this.#finality = this.#newFinality(at);
  }

  // ---- what happens to the observer -------------------------------------------------------------

  /** It is synced with a leader that a quorum follows. */
  joined(): void {
    this.#changeLink({ kind: "joined", inquiry: null });
    if (this.#finality === null) return this.#begin();
    this.#inquire();
    // An idle ensemble may have another history too. If the tree is ours, a digest may prove later
    // what the leader cannot prove now.
    this.#finality.established(this.#dueCheck(this.#proof === "dueWithoutDigest"));
    this.#tellLevel();
  }

  left(): void {
    this.#changeLink({ kind: "apart" });
    if (this.#proof === "settled") this.#proof = "due";
    this.#isLeadersTree = this.#source.tree?.lastZxid === 0n;
    this.#answered = null;
    this.#finality?.left();
    this.#tellLevel();
  }

  committed(txn: Txn): void {
    const finality = this.#finality;
    if (finality === null) return;
    const { zxid } = txn.header;
    const mark = this.#mark;
    const isDue = this.#proof !== "settled";
    if (zxid === mark.zxid && mark.stamp !== null && isDue) {
      if (!isMarked(txn, mark)) return this.#gap({ why: otherTxnAt(mark), isForeign: true });
      this.#answered = { upTo: zxid, isProven: true };
    }
    // Between two epochs, zxids do not show whether transactions are missing (H-R1).
    const isSeam = zxid > finality.told && (isDue || counterOf(zxid) === 1n);
    if (isSeam) this.#crossSeam(finality, txn);
    else finality.committed(txn);
    this.#tellLevel();
  }

  treeReplaced(zxid: Zxid): void {
    this.#proof = "dueWithoutDigest";
    this.#isLeadersTree = this.#source.isReceiving || zxid === 0n;
    this.#finality?.treeReplaced(zxid);
    if (this.#question === null || !this.#options.needsProof) return;
    // An answer of this leader says nothing about the transactions that wait from the last one.
    this.#gap({ why: this.#unproven(), isForeign: false });
  }

  // ---- what the consumer asks -------------------------------------------------------------------

  /** The consumer has room again. */
  goOn(): void {
    this.#finality?.goOn();
    this.#tellLevel();
  }

  /** The observer's tree is wrong. The consumer can begin again only with another one. */
  distrust(why: string): void {
    this.#isLeadersTree = false;
    this.#gap({ why, isForeign: false });
  }

  /** The consumer gets nothing more. */
  close(): void {
    this.#changeLink({ kind: "closed" });
    this.#drop();
  }

  // ---- beginnings and ends ----------------------------------------------------------------------

  /** A question to the leader ends with the link. */
  #changeLink(next: Link): void {
    if (this.#link.kind === "joined") this.#link.inquiry?.close();
    if (this.#link.kind !== "closed") this.#link = next;
  }

  #gap(gap: Gap): void {
    this.#drop();
    if (this.#consumer.gap(gap) === "end") this.#changeLink({ kind: "closed" });
    else this.#begin();
  }

  #begin(): void {
    const { tree } = this.#source;
    if (tree === null || this.#link.kind !== "joined") return;
    if (this.#options.needsProof && !this.#isLeadersTree) {
      // The observer is in the middle of a step, and cannot leave now.
      return this.#clock.soon(() => {
        if (this.#link.kind === "closed") return;
        this.#source.askSnapshot("its tree may not be the ensemble's");
      });
    }
    this.#mark = markAt(tree.lastZxid);
    this.#proof = "settled";
    this.#finality = this.#newFinality(tree.lastZxid);
    this.#finality.established();
    this.#consumer.begin(tree);
    this.#tellLevel();
  }

  #drop(): void {
    this.#finality?.end();
    this.#finality = null;
    this.#question = null;
    this.#answered = null;
    if (this.#link.kind === "joined") this.#link.inquiry?.close();
    this.#tellLevel();
  }

  #newFinality(at: Zxid): Finality {
    this.#firstSessions = new Set(this.#source.tree?.sessions.keys());
    return new Finality({
      final: (txn) => {
        this.#mark = markOf(txn, this.#mark.zxid);
        this.#consumer.txn(txn, this.#mark);
      },
      hasRoom: () => this.#consumer.hasRoom(),
      missing: (after, upTo) => this.#find(after, upTo),
      wentBack: (why) => this.#gap({ why, isForeign: true }),
      overflowed: (why) => this.#gap({ why, isForeign: false }),
    }, { after: this.#mark.zxid, at, bytesMax: this.#options.bytesMax });
  }

  #tellLevel(): void {
    const isLevel = this.#finality?.isLevel === true;
    if (isLevel === this.#isLevel) return;
    this.#isLevel = isLevel;
    if (!isLevel) return this.#consumer.level?.(null);
    // A leader's snapshot shows parts of later transactions. They follow in the step of the join.
    this.#clock.soon(() => {
      if (this.#isLevel) this.#consumer.level?.(this.#source.tree);
    });
  }

  // ---- proofs and missed transactions -----------------------------------------------------------

  /** `txn` is the first of a leader or of an epoch. */
  #crossSeam(finality: Finality, txn: Txn): void {
    const { tree } = this.#source;
    const isCompared = txn.digest?.version === DIGEST_VERSION && tree !== null &&
      tree.options.digest && tree.check.isSure && this.#proof !== "dueWithoutDigest";
    if (isCompared && this.#source.missesDigest) {
      this.#isLeadersTree = false;
      const why = `the digest of ${hex(txn.header.zxid)} does not fit the transactions before it`;
      return this.#gap({ why: otherHistory(why), isForeign: true });
    }
    const check = this.#dueCheck(!isCompared);
    this.#proof = "settled";
    finality.committed(txn, check);
  }

  /** Checks that the leader has the consumer's last txn. `isLastChance`: no digest can prove it. */
  #dueCheck(isLastChance: boolean): Check | null {
    if (this.#proof === "settled") return null;
    const conclude = (isProven: boolean): void => {
      if (!isProven && isLastChance) {
        if (this.#options.needsProof) return this.#gap({ why: this.#unproven(), isForeign: false });
        this.#note("warn", "observe", `continuing, although ${this.#unproven()}`);
        this.#answered = { upTo: this.#mark.zxid, isProven: true };
      }
      this.#finality?.passed();
    };
    return () => {
      const { zxid, stamp } = this.#mark;
      const answered = this.#answered;
      if (answered !== null && zxid <= answered.upTo) return conclude(answered.isProven);
      // Every history continues the empty one. A reader that names a bare zxid vouches for it.
      if (stamp === null && (zxid === 0n || !this.#options.needsProof)) return conclude(true);
      if (stamp === null) return this.#checkSession(() => conclude(false));
      this.#ask(this.#mark, "first", ({ kind }) => {
        this.#answered = { upTo: zxid, isProven: kind === "found" };
        conclude(kind === "found");
      });
    };
  }

  /**
   * The consumer has only a tree. The leader's txn at its zxid cannot prove that tree, but it
   * must exist, and be of a session that the tree knows.
   */
  #checkSession(passed: () => void): void {
    const { zxid } = this.#mark;
    if (counterOf(zxid) <= 1n) return passed(); // the zxid before it is unknown
    this.#ask(markAt(zxid - 1n), "first", (answer) => {
      this.#answered = { upTo: zxid, isProven: false };
      const header = answer.kind === "found" ? answer.txns.at(0)?.header : undefined;
      const fits = header !== undefined &&
        (header.type === OpCode.closeSession || this.#firstSessions.has(header.clientId));
      if (fits) passed();
      else this.#gap({ why: this.#unproven(), isForeign: false });
    });
  }

  #unproven(): string {
    return `the leader cannot show that its history has ${hex(this.#mark.zxid)}`;
  }

  #find(after: Zxid, upTo: Zxid): void {
    const kept = this.#source.kept(after, upTo);
    if (kept !== null) return this.#finality?.found(kept, false);
    const missed = `the transactions after ${hex(after)}, up to ${hex(upTo)}`;
    const gone =
      `the ensemble no longer has ${missed}: its leader would send a snapshot in their place`;
    if (this.#options.needsProof && this.#mark.stamp === null) {
      return this.#gap({ why: gone, isForeign: false });
    }
    this.#ask(this.#mark, "all", (answer) => {
      this.#answered = { upTo, isProven: answer.kind === "found" };
      if (answer.kind === "found") return this.#finality?.found(answer.txns.values());
      const why = answer.kind === "gone" ? gone : `cannot fetch ${missed}: ${answer.why}`;
      this.#gap({ why, isForeign: false });
    });
  }

  #ask(after: Bookmark, extent: Extent, done: (answer: Answer) => void): void {
    this.#question = () =>
      inquire(after, extent, this.#source, this.#clock, (answer) => {
        this.#question = null;
        if (answer.kind === "foreign") return this.#gap({ why: answer.why, isForeign: true });
        done(answer);
        this.#tellLevel();
      });
    this.#inquire();
  }

  /** Puts the open question to the leader, if there are both. */
  #inquire(): void {
    const link = this.#link;
    if (link.kind === "joined") link.inquiry = this.#question?.() ?? null;
  }
}
