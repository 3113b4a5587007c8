// Proposals that wait for their quorum: who has acknowledged each of them, and which can be
// committed. Commits are always in zxid order, whatever the order of the acks: a proposal that has
// its quorum before an older one waits until the older one is committed (quorum.md 7.4; H-F11
// describes a leader that does otherwise). leader.ts sends the packets.
//
// Must agree with Java's Leader.processAck and tryToCommit.

import { assert } from "../base/assert.ts";
import { Deque } from "../base/deque.ts";
import { maxOf, minOf, numberOf, type Sid, type Zxid } from "../base/ids.ts";
import type { Txn } from "../txn/txn.ts";
import type { Quorums } from "./quorums.ts";

export interface Proposal {
  readonly txn: Txn;
  /**
   * The rules at the time of the proposal: all of them must agree (quorum.md 7.4). After a reconfig
   * is committed, only the new membership decides.
   */
  quorums: Quorums;
  /** Voters that have it on disk, without duplicates. */
  acks: readonly Sid[];
}

const NO_ACKS: readonly Sid[] = [];

export class Broadcast {
  readonly #outstanding = new Deque<Proposal>();
  #lastProposed: Zxid;
  #lastCommitted: Zxid;
  /**
   * Acks come in runs, so neighbours mostly have the same ones. They share one list. This is how
   * the last list was made.
   */
  #added: { quorums: Quorums; sid: Sid; before: readonly Sid[]; after: readonly Sid[] } | null =
    null;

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
    return this.#outstanding.size;
  }

  /** Proposed but not committed, oldest first. */
  get outstanding(): Iterable<Proposal> {
    return this.#outstanding;
  }

  propose(txn: Txn, quorums: Quorums): void {
    const { zxid } = txn.header;
    assert(zxid === this.#lastProposed + 1n, "zxids of proposals follow one another");
    this.#lastProposed = zxid;
    this.#outstanding.push({ txn, quorums, acks: NO_ACKS });
  }

  /** The outstanding proposal with this zxid. */
  find(zxid: Zxid): Proposal | undefined {
    if (zxid <= this.#lastCommitted || zxid > this.#lastProposed) return undefined;
    return this.#outstanding.at(numberOf(zxid - this.#lastCommitted - 1n));
  }

  /** `sid` has the txns from `first` to `last` on disk. False when none of them is outstanding. */
  ack(sid: Sid, first: Zxid, last: Zxid = first): boolean {
    const oldest = this.#lastCommitted + 1n;
    const from = maxOf(first, oldest);
    const to = minOf(last, this.#lastProposed);
    if (from > to) return false;
    for (let i = numberOf(from - oldest), end = numberOf(to - oldest); i <= end; i++) {
      const proposal = this.#outstanding.at(i);
      assert(proposal !== undefined, "outstanding proposals have no gaps");
      proposal.acks = this.#with(sid, proposal);
    }
    return true;
  }

  #with(sid: Sid, { quorums, acks: before }: Proposal): readonly Sid[] {
    const added = this.#added;
    if (added?.before === before && added.sid === sid && added.quorums === quorums) {
      return added.after;
    }
    const after = quorums.isVoter(sid) && !before.includes(sid) ? [...before, sid] : before;
    this.#added = { quorums, sid, before, after };
    return after;
  }

  /** All earlier acks of this server no longer count. */
  forget(sid: Sid): void {
    for (const proposal of this.#outstanding) {
      proposal.acks = proposal.acks.filter((other) => other !== sid);
    }
  }

  /**
   * A reconfig was committed: later proposals no longer need a quorum of the membership before it.
   * Voters that it removed may never acknowledge them. Any later leader has the reconfig, so it
   * needs a quorum of the new membership, and finds these proposals there.
   */
  reconfigured(quorums: Quorums): void {
    for (const proposal of this.#outstanding) proposal.quorums = quorums;
  }

  /** Removes and returns the oldest proposal if it has its quorum, else null. */
  takeCommitted(): Proposal | null {
    const proposal = this.#outstanding.first();
    if (proposal === undefined || !proposal.quorums.holdsFixed(proposal.acks)) return null;
    this.#outstanding.shift();
    this.#lastCommitted = proposal.txn.header.zxid;
    return proposal;
  }
}
