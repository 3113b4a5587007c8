// Proposals that wait for their quorum: who has acknowledged each of them, and which can be
// committed. Commits are always in zxid order, whatever the order of the acks: a proposal that has
// its quorum before an older one waits until the older one is committed (quorum.md 7.4; H-F11
// describes a leader that does otherwise). leader.ts sends the packets.
//
// Must agree with Java's Leader.processAck and tryToCommit.

import { assert } from "../../../base/assert.ts";
import { Deque } from "../../../base/deque.ts";
import { maxOf, minOf, numberOf, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { Quorums } from "../quorums.ts";
import { Votes } from "./votes.ts";

export interface Proposal {
  readonly txn: Txn;
  readonly acks: readonly Sid[];
}

export class Broadcast {
  /** Two queues of the same length. Acks come in runs, so neighbours mostly share their votes. */
  readonly #txns = new Deque<Txn>();
  readonly #votes = new Deque<Votes>();
  #lastProposed: Zxid;
  #lastCommitted: Zxid;
  /** The votes without acks, which all new proposals share. */
  #none: Votes | null = null;

  /** `base`: the zxid before the first proposal, (epoch, 0). */
  constructor(base: Zxid) {
    this.#lastProposed = base;
    this.#lastCommitted = base;
  }

  get lastProposed(): Zxid {
    return this.#lastProposed;
  }

  get lastCommitted(): Zxid {
    return this.#lastCommitted;
  }

  get size(): number {
    return this.#txns.size;
  }

  /** Proposed but not committed, oldest first. */
  get outstanding(): Proposal[] {
    return [...this.#txns].map((txn, i) => ({ txn, acks: this.#votesAt(i).acks }));
  }

  propose(txn: Txn, quorums: Quorums): void {
    const { zxid } = txn.header;
    assert(zxid === this.#lastProposed + 1n, "zxids of proposals follow one another");
    this.#lastProposed = zxid;
    if (this.#none?.quorums !== quorums) this.#none = new Votes(quorums, []);
    this.#txns.push(txn);
    this.#votes.push(this.#none);
  }

  /** The outstanding txn with this zxid. */
  find(zxid: Zxid): Txn | undefined {
    if (zxid <= this.#lastCommitted || zxid > this.#lastProposed) return undefined;
    return this.#txns.at(numberOf(zxid - this.#lastCommitted - 1n));
  }

  /** `sid` has the txns from `first` to `last` on disk. False when none of them is outstanding. */
  ack(sid: Sid, first: Zxid, last: Zxid = first): boolean {
    const oldest = this.#lastCommitted + 1n;
    const from = maxOf(first, oldest);
    const to = minOf(last, this.#lastProposed);
    if (from > to) return false;
    this.#change(numberOf(from - oldest), numberOf(to - oldest) + 1, (votes) => votes.with(sid));
    return true;
  }

  /** All earlier acks of this server no longer count. */
  forget(sid: Sid): void {
    this.#change(0, this.size, (votes) => votes.without(sid));
  }

  /**
   * A reconfig was committed: later proposals no longer need a quorum of the membership before it.
   * Voters that it removed may never acknowledge them. Any later leader has the reconfig, so it
   * needs a quorum of the new membership, and finds these proposals there.
   */
  reconfigured(quorums: Quorums): void {
    this.#change(0, this.size, ({ acks }) => new Votes(quorums, acks));
  }

  /** Removes and returns the oldest proposal if it has its quorum, else null. */
  takeCommitted(): Proposal | null {
    const txn = this.#txns.first();
    if (txn === undefined) return null;
    const { acks, areEnough } = this.#votesAt(0);
    if (!areEnough) return null;
    this.#txns.shift();
    this.#votes.shift();
    this.#lastCommitted = txn.header.zxid;
    return { txn, acks };
  }

  /** Replaces the votes from `start` to before `end`. Equal neighbours share the result. */
  #change(start: number, end: number, change: (votes: Votes) => Votes): void {
    for (let i = start; i < end;) {
      const before = this.#votesAt(i);
      const after = change(before);
      for (; i < end && this.#votes.at(i) === before; i++) this.#votes.set(i, after);
    }
  }

  #votesAt(index: number): Votes {
    const votes = this.#votes.at(index);
    assert(votes !== undefined, "outstanding proposals have no gaps");
    return votes;
  }
}
