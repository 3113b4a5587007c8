// The broadcast half of a leader: sends proposals, counts acks, sends commits and informs in zxid
// order (quorum.md 7.1 to 7.5).
//
// Must agree with Java's Leader.propose, processAck and commit.

import { assert } from "../../../base/assert.ts";
import {
  COUNTER_MAX,
  counterOf,
  hex,
  maxOf,
  minOf,
  type Sid,
  type Zxid,
} from "../../../base/ids.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { Broadcast, type Proposal } from "./broadcast.ts";
import type { MembershipChange } from "../changeover.ts";
import type { LearnerLink } from "../serving/link.ts";
import type { LeaderState } from "./state.ts";
import { LeaderSyncs } from "./client_syncs.ts";
import { commitPacket, txnPacket } from "../../../codec/wire/packets.ts";

export const ZXIDS_USED_UP = "the zxids of this epoch are used up";

export class LeaderTraffic {
  readonly #state: LeaderState;
  readonly #broadcast: Broadcast;
  /** Our own durable proposals are counted up to this zxid. */
  #selfAcked: Zxid;
  /** The sync operations of clients, ours and those of learners. */
  readonly syncs: LeaderSyncs;
  /** After a hand-over nothing is committed any more (quorum.md 8.6). */
  #isRetired = false;
  /** The latest COMMITs of the current step, while more can be added to them. */
  #run: { readonly first: Zxid; count: number } | null = null;

  /** `base`: the zxid before the first proposal, (epoch, 0). */
  constructor(state: LeaderState, base: Zxid) {
    this.#state = state;
    this.#broadcast = new Broadcast(base);
    this.syncs = new LeaderSyncs(state, this.#broadcast);
    this.#selfAcked = base;
  }

  get outstanding(): Iterable<Proposal> {
    return this.#broadcast.outstanding;
  }

  /** The txn with this zxid, if it is proposed and not committed. */
  proposed(zxid: Zxid): Txn | undefined {
    return this.#broadcast.find(zxid);
  }

  get outstandingCount(): number {
    return this.#broadcast.size;
  }

  get lastProposed(): Zxid {
    return this.#broadcast.lastProposed;
  }

  /** Syncs that wait for a commit or for the answers of a quorum. */
  get pendingSyncs(): number {
    return this.syncs.size;
  }

  /** Whether the next proposal needs a new epoch (quorum.md 7.7). */
  get isExhausted(): boolean {
    return counterOf(this.#broadcast.lastProposed) >= this.#state.options.counterMax;
  }

  /** The learner has every commit so far. A follower now gets the open proposals. */
  join(learner: LearnerLink): void {
    if (learner.isObserver) {
      this.#state.observers.push(learner);
      return;
    }
    this.#state.followers = [...this.#state.followers, learner];
    for (const { txn } of this.#broadcast.outstanding) {
      this.#sendProposal(learner, txnPacket(PacketType.PROPOSAL, txn));
    }
    this.syncs.joined(learner);
  }

  /** `change`: the new membership, if one of the txns is a reconfig. */
  propose(txns: readonly Txn[], change: MembershipChange | null): void {
    for (const txn of txns) {
      if (this.#state.isOver) return;
      this.#propose(txn, txn.header.type === OpCode.reconfig ? change : null);
    }
  }

  /** From a reconfig on, proposals also need the new quorum. */
  #propose(txn: Txn, change: MembershipChange | null): void {
    assert(txn.header.type !== OpCode.check, "no server can read a check outside a multi (H-R9)");
    if (counterOf(txn.header.zxid) > COUNTER_MAX || this.isExhausted) {
      // Counters start again in a new epoch (quorum.md 7.7).
      return this.#state.resign(ZXIDS_USED_UP);
    }
    if (change !== null) this.#state.changeover.propose(change);
    this.#broadcast.propose(txn, this.#state.quorums);
    const { followers, now, effects } = this.#state;
    for (const learner of followers) learner.proposed(txn.header.zxid, now);
    effects.propose(txn, followers);
  }

  /** Whether this follower has acknowledged all that was proposed to it. */
  hasAll(sid: Sid): boolean {
    return this.#state.followers.some((learner) => learner.sid === sid && learner.owesNothing);
  }

  /**
   * Proposes a last txn to one follower alone. The others would not understand its COMMIT, so the
   * next leader commits it.
   */
  favour(sid: Sid, txn: Txn): void {
    if (this.isExhausted) return this.#state.resign(ZXIDS_USED_UP);
    const { followers, now, effects, quorums } = this.#state;
    const favourite = followers.filter((learner) => learner.sid === sid);
    this.#isRetired = true;
    this.#broadcast.propose(txn, quorums);
    for (const learner of favourite) learner.proposed(txn.header.zxid, now);
    effects.propose(txn, favourite);
  }

  #sendProposal(learner: LearnerLink, packet: QuorumPacket): void {
    learner.proposed(packet.zxid, this.#state.now);
    this.#state.send(learner.link, packet);
  }

  /** Our own disk counts as one ack. */
  flushed(upTo: Zxid): void {
    const last = minOf(upTo, this.#broadcast.lastProposed);
    this.#broadcast.ack(this.#state.options.sid, this.#selfAcked + 1n, last);
    this.#selfAcked = maxOf(this.#selfAcked, last);
    this.commitReady();
  }

  /**
   * The sync of a learner begins. What it has acknowledged but nobody has committed is cut from its
   * log now and proposed again at the end. Its earlier acks must not count until it has that on
   * disk again. Java continues to count them, and may commit what no quorum has. Its earlier
   * link is closed, so no more acks can arrive there.
   */
  restart(learner: LearnerLink): void {
    if (learner.isObserver) return;
    this.#broadcast.forget(learner.sid);
  }

  /** The learner acknowledges each zxid from `first` to `last`. */
  ack(learner: LearnerLink, first: Zxid, last: Zxid): void {
    if (counterOf(last) === 0n) return; // an ACK of NEWLEADER or UPTODATE
    learner.acked(first, last);
    if (learner.isObserver || this.#isRetired) return;
    if (this.#broadcast.ack(learner.sid, first, last)) this.commitReady();
    if (last > this.#broadcast.lastProposed) {
      this.#state.warn(learner, `ACK of ${hex(last)}, which was never proposed`);
    }
  }

  commitReady(): void {
    // With an oracle, one ack may be enough. It must be ours, because we may also restart alone.
    const needsOwnAck = this.#state.quorums.hasOracle && this.#state.followers.length === 0;
    while (!this.#isRetired) {
      if (needsOwnAck && this.#selfAcked <= this.#broadcast.lastCommitted) break;
      const proposal = this.#broadcast.takeCommitted();
      if (proposal === null) break;
      this.#commit(proposal);
    }
    this.#run = null;
  }

  #commit(proposal: Proposal): void {
    const { txn } = proposal;
    // The answer to a sync has its place between two COMMITs.
    const isPlain = txn.header.type !== OpCode.reconfig && this.syncs.size === 0;
    this.syncs.committing(txn.header.zxid);
    const designated = txn.header.type === OpCode.reconfig ? this.#activate(proposal) : null;
    if (isPlain) {
      this.#addToRun(txn.header.zxid);
    } else {
      this.#run = null;
      const packet = commitPacket(txn.header.zxid, designated);
      for (const { link } of this.#state.followers) this.#state.send(link, packet);
    }
    this.#state.passOn(txn, designated);
    this.#state.effects.commit(txn, designated);
    // This role ends now, even if the same server leads again at another address. The proposals
    // after the reconfig must stay outstanding: the next role finds them there.
    if (designated !== null && !this.#state.changeover.leadsOn) this.#isRetired = true;
    this.syncs.answer();
  }

  #addToRun(zxid: Zxid): void {
    if (this.#run === null) {
      const run = this.#run = { first: zxid, count: 0 };
      const { followers, effects } = this.#state;
      for (const { link } of followers) effects.push({ type: "commits", link, run });
    }
    this.#run.count += 1;
  }

  /** Activates the new membership. Returns its leader (quorum.md 8.6 step 2). */
  #activate(reconfig: Proposal): Sid {
    const acks = [reconfig, ...this.#broadcast.outstanding].map((proposal) => proposal.acks);
    const designated = this.#state.changeover.commit(this.#state.options.sid, acks);
    this.#broadcast.reconfigured(this.#state.quorums);
    this.syncs.reconfigured();
    return designated;
  }
}
