// The way of each learner from its first packet to being served: handshake, sync, NEWLEADER,
// UPTODATE, pings and timeouts (quorum.md 5.2 to 6.12). A leader and an observer master each own one
// of these machines. The owner decides when a learner may take the steps that need a quorum.
//
// Must agree with Java's LearnerHandler of 3.9.5, with two differences: between NEWLEADER and
// UPTODATE we send only PINGs (quorum.md 6.8: old followers lose a COMMIT there, H-L9), and no
// uncommitted proposal before UPTODATE.

import { assert, unreachable } from "../../../base/assert.ts";
import { Fault } from "../../../base/errors.ts";
import { type Epoch, hex, minOf, type Sid, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { Input } from "../../../codec/bytes/input.ts";
import { type QuorumPacket, readAckEpoch } from "../../../codec/records/quorum.ts";
import { packetName, PacketType } from "../../../codec/txn/opcodes.ts";
import { saysDiskLow, saysMemoryLow } from "../../../codec/wire/payloads.ts";
import type { LinkId } from "../election/mesh.ts";
import type { LearnersEvent, LearnerView } from "../leader/events.ts";
import type { LeaderState } from "../leader/state.ts";
import {
  bare,
  dataOf,
  emptyTxnAfterCut,
  lastOf,
  leaderInfoPacket,
  misplaced,
  newLeaderPacket,
  revalidatedPacket,
  txnPacket,
  type ZxidRun,
} from "../../../codec/wire/packets.ts";
import { Backlog, type MissedForm, missedPackets } from "./backlog.ts";
import type { CatchUpPlan } from "./catch_up.ts";
import { readHello } from "./hello.ts";
import { LearnerLink } from "./link.ts";
import { requestOf, revalidationOf, touchOf } from "./requests.ts";

/** What differs between a leader and an observer master. A fault costs the learner its link. */
export interface LearnersOwner {
  /** The learner has said who it is. Call `offer`, now or later. */
  greeted(learner: LearnerLink): void;
  /** It has accepted the epoch. Call `catchUp`, now or later. */
  accepted(learner: LearnerLink, ackEpoch: QuorumPacket, currentEpoch: Epoch): void;
  /** It has acknowledged NEWLEADER. Call `serve`, now or later. */
  synced(learner: LearnerLink): void;
  /** It has every commit so far, and must get all later ones. */
  joined(learner: LearnerLink): void;
  /** It acknowledges each zxid from `first` to `last`. */
  acked(learner: LearnerLink, first: Zxid, last: Zxid): void;
  ponged(learner: LearnerLink): void;
  dismissed(learner: LearnerLink, why: string): void;
  /** Whether a quorum may need it. */
  isNeeded(learner: LearnerLink): boolean;
  /** Whether no later history can contain the zxid after `end`. */
  maySendEmptyTxn(end: Zxid): boolean;
}

export class Learners {
  readonly #state: LeaderState;
  readonly #owner: LearnersOwner;

  constructor(state: LeaderState, owner: LearnersOwner) {
    this.#state = state;
    this.#owner = owner;
  }

  /** Has no closures: V8 would allocate their variables for every event. */
  step(event: LearnersEvent): void {
    const state = this.#state;
    switch (event.type) {
      case "linked": {
        const { link, remote } = event;
        const { now, initMs, provesUntil } = state;
        state.links.set(link, new LearnerLink(link, remote, now, provesUntil + initMs));
        return;
      }
      case "unlinked":
        return state.guarded(event.link, state.forget.bind(state), null);
      case "packet":
        return state.guarded(event.link, this.#packet, event.packet);
      case "batch":
        return state.guarded(event.link, this.#batch, event.packets);
      case "acks":
        return state.guarded(event.link, this.#acks, event.run);
      case "planned":
        return state.guarded(event.link, this.#planned.bind(this), event.plan);
      case "streamed":
        return state.guarded(event.link, this.#streamed.bind(this), null);
      case "revalidated":
        return state.answer(
          event.link,
          revalidatedPacket(event.sessionId, event.valid, event.ageMs),
        );
      default:
        return unreachable(event);
    }
  }

  views(): LearnerView[] {
    return [...this.#state.links.values()].map((l) => ({
      link: l.link,
      sid: l.sid,
      remote: l.remote,
      isObserver: l.isObserver,
      isSynced: l.isServing && l.backlog === null && l.syncedUntil > this.#state.now,
      isVoter: this.#state.quorums.isVoter(l.sid),
    }));
  }

  // ---- packets ----------------------------------------------------------------------------------

  readonly #packet = (learner: LearnerLink, packet: QuorumPacket): void => {
    learner.heardAt = this.#state.now;
    switch (learner.stage) {
      case "greeting":
        return this.#hello(learner, packet);
      case "offered":
        return this.#ackEpoch(learner, packet);
      case "newLeader":
        return this.#newLeaderAnswer(learner, packet);
      case "acked":
        if (packet.type !== PacketType.ACK) throw misplaced(packet, "before UPTODATE");
        // Old followers acknowledge their diff at this point (quorum.md 6.8).
        return this.#owner.acked(learner, packet.zxid, packet.zxid);
      case "serving":
        return this.#servedPacket(learner, packet);
      default:
        throw misplaced(packet, `while the learner is ${learner.stage}`);
    }
  };

  /** A packet may close its link without a fault. */
  readonly #batch = (learner: LearnerLink, packets: readonly QuorumPacket[]): void => {
    for (const packet of packets) {
      if (!this.#isLinked(learner)) return;
      this.#packet(learner, packet);
    }
  };

  /** Until a learner is served, each of its ACKs may change how the next one is handled. */
  readonly #acks = (learner: LearnerLink, run: ZxidRun): void => {
    learner.heardAt = this.#state.now;
    if (learner.isServing) {
      learner.countsUntil(this.#state.provesUntil);
      return this.#owner.acked(learner, run.first, lastOf(run));
    }
    for (let i = 0, zxid = run.first; i < run.count; i++, zxid++) {
      if (!this.#isLinked(learner)) return;
      this.#packet(learner, bare(PacketType.ACK, zxid));
    }
  };

  #isLinked(learner: LearnerLink): boolean {
    return !this.#state.isOver && this.#state.links.has(learner.link);
  }

  #servedPacket(learner: LearnerLink, packet: QuorumPacket): void {
    const { effects, provesUntil } = this.#state;
    learner.countsUntil(provesUntil);
    switch (packet.type) {
      case PacketType.ACK:
        return this.#owner.acked(learner, packet.zxid, packet.zxid);
      case PacketType.PING: {
        const touch = touchOf(learner.link, packet);
        if (touch !== null) effects.push(touch);
        learner.isDiskLow = saysDiskLow(packet);
        learner.isMemoryLow = saysMemoryLow(packet);
        learner.answeredPing();
        return this.#owner.ponged(learner);
      }
      case PacketType.REVALIDATE:
        return effects.push(revalidationOf(learner.link, packet));
      case PacketType.REQUEST:
        return effects.request(learner.link, requestOf(packet));
      default:
        this.#state.warn(learner, `${packetName(packet.type)} is ignored`);
    }
  }

  // ---- handshake (quorum.md 5.3) ----------------------------------------------------------------

  #hello(learner: LearnerLink, packet: QuorumPacket): void {
    const { sid, isObserver, acceptedEpoch } = readHello(packet, this.#state);
    if (!isObserver) this.#refuseTwin(sid);
    learner.sid = sid;
    learner.acceptedEpoch = acceptedEpoch;
    learner.isObserver = isObserver;
    learner.stage = "waiting";
    this.#owner.greeted(learner);
  }

  offer(learner: LearnerLink): void {
    learner.stage = "offered";
    learner.heardAt = this.#state.now;
    this.#state.send(learner.link, leaderInfoPacket(this.#state.epoch));
  }

  #ackEpoch(learner: LearnerLink, packet: QuorumPacket): void {
    if (packet.type !== PacketType.ACKEPOCH) throw misplaced(packet, "in answer to LEADERINFO");
    const { currentEpoch } = readAckEpoch(new Input(dataOf(packet)));
    if (!learner.isObserver) this.#makeWayFor(learner);
    learner.lastZxid = packet.zxid;
    learner.stage = "agreeing";
    this.#owner.accepted(learner, packet, BigInt(currentEpoch));
  }

  /**
   * A follower has only one link, so that its acks match what it has, and it gets its proposals
   * again when it reconnects (H-F19; Java keeps both). One that is synced or served and answers
   * keeps its link, so that nobody can take its place by using its sid. A follower that reconnects
   * before its old link has timed out succeeds with a later attempt.
   */
  #refuseTwin(sid: Sid): void {
    const { now, options } = this.#state;
    for (const { stage, heardAt, remote } of this.#acceptedBy(sid)) {
      if (stage === "agreeing" || now - heardAt > options.tickMs) continue;
      throw new Fault("PROTOCOL", `server ${sid} follows already, from ${remote}`, {
        hint: "each server needs a myid of its own",
      });
    }
  }

  /** Closes the previous link of a follower that has accepted our epoch on this one. */
  #makeWayFor({ sid }: LearnerLink): void {
    this.#refuseTwin(sid);
    for (const other of this.#acceptedBy(sid)) {
      this.#state.drop(other, `server ${sid} has come on another link`);
    }
  }

  #acceptedBy(sid: Sid): LearnerLink[] {
    const links = [...this.#state.links.values()];
    return links.filter((other) => other.sid === sid && !other.isObserver && other.hasAccepted);
  }

  // ---- synchronisation (quorum.md 6) ------------------------------------------------------------

  /** `mayName`: a snapshot for this learner may be named after our epoch. */
  catchUp(learner: LearnerLink, mayName: boolean): void {
    learner.stage = "catchingUp";
    learner.backlog = new Backlog(this.#state.options.backlogBytes);
    learner.syncBeganAt = this.#state.now;
    const { link, lastZxid: peerLastZxid, mayHaveMore, mayDropDiff } = learner;
    const epoch = mayName ? this.#state.epoch : null;
    this.#state.effects.push({
      type: "catchUp",
      link,
      peerLastZxid,
      epoch,
      mayHaveMore,
      mayDropDiff,
    });
  }

  #planned(learner: LearnerLink, plan: CatchUpPlan): void {
    assert(learner.stage === "catchingUp", "a sync is planned once");
    if (!this.#owner.isNeeded(learner) && !this.#hasRoomFor(plan)) {
      return this.#state.drop(learner, `too many learners are being synced by ${plan.syncMode}`);
    }
    learner.plan = plan;
    learner.logNeededFrom = plan.syncMode === "diff" ? learner.lastZxid : plan.upTo;
    this.#state.effects.push({ type: "stream", link: learner.link, plan });
  }

  /** Voters are counted but never refused. Java never refuses any follower (quorum.md 6.10). */
  #hasRoomFor(plan: CatchUpPlan): boolean {
    const isSnap = plan.syncMode === "snap";
    let running = 0;
    for (const { plan: other, stage } of this.#state.links.values()) {
      if (other === null || (stage !== "catchingUp" && stage !== "newLeader")) continue;
      if ((other.syncMode === "snap") === isSnap) running += 1;
    }
    return running < (isSnap ? this.#state.options.snapSyncsMax : this.#state.options.diffSyncsMax);
  }

  /**
   * The sync was sent, or a part of the backlog. NEWLEADER follows when the backlog is empty. After
   * a TRUNC the backlog waits for UPTODATE: releases before 3.9.4 apply it here without adding it
   * to their committed log, and would send others a DIFF without it.
   */
  #streamed(learner: LearnerLink): void {
    if (learner.isServing) return this.#join(learner);
    assert(learner.stage === "catchingUp" && learner.plan !== null, "a sync ends after its plan");
    if (learner.plan.syncMode === "cut") {
      if (this.#owner.maySendEmptyTxn(learner.plan.zxid)) {
        this.#sendEmptyTxn(learner.link, learner.plan.zxid);
      }
      return this.dismiss(learner, "cuts its log");
    }
    const { syncMode } = learner.plan;
    if (syncMode !== "trunc" && !this.#sendBacklog(learner, syncMode)) return;
    learner.stage = "newLeader";
    learner.heardAt = learner.newLeaderSentAt = this.#state.now;
    this.#state.send(
      learner.link,
      newLeaderPacket(this.#state.epoch, this.#state.changeover.configText),
    );
  }

  /**
   * Moves the tree of a learner one zxid beyond the end of its truncated log. From a snapshot, the
   * tree may still contain transactions that no quorum has. If this leader dies before the learner
   * has its snapshot, the zxid shows the next leader that it must do the same (quorum.md 6.11).
   */
  #sendEmptyTxn(link: LinkId, end: Zxid): void {
    this.#state.send(link, txnPacket(PacketType.PROPOSAL, emptyTxnAfterCut(end + 1n)));
    this.#state.send(link, bare(PacketType.COMMIT, end + 1n));
  }

  /**
   * Disconnects a learner that needs one of our snapshots. It can only request that in the first
   * packets of a link (quorum.md 6.11).
   */
  dismiss(learner: LearnerLink, does: string): void {
    const why = `server ${learner.sid} ${does} and comes back for a snapshot`;
    this.#state.forget(learner);
    this.#state.effects.push({ type: "dismiss", link: learner.link, why });
    this.#owner.dismissed(learner, why);
  }

  #newLeaderAnswer(learner: LearnerLink, packet: QuorumPacket): void {
    if (packet.type !== PacketType.ACK) throw misplaced(packet, "in answer to NEWLEADER");
    // 3.5.10 to 3.9.1 may first acknowledge what they received before NEWLEADER (ZOOKEEPER-4685).
    if (packet.zxid !== zxidOf(this.#state.epoch, 0n)) {
      return this.#owner.acked(learner, packet.zxid, packet.zxid);
    }
    learner.stage = "acked";
    learner.followedAt = learner.newLeaderSentAt;
    this.#state.earlierSyncs.answered(learner.sid);
    const { plan, link } = learner;
    if (plan?.syncMode === "snap") {
      learner.isUncovered = !plan.covers;
      if (plan.covers) this.#state.effects.push({ type: "covered", link });
    }
    learner.plan = null;
    const { provesUntil, syncMs } = this.#state;
    learner.syncedUntil = Math.max(provesUntil, learner.newLeaderSentAt + syncMs);
    this.#owner.synced(learner);
  }

  /** Sends UPTODATE, then everything committed since the sync was planned. */
  serve(learner: LearnerLink): void {
    learner.stage = "serving";
    learner.heardAt = this.#state.now;
    // After its ACK of NEWLEADER it may have waited long for others (quorum.md 7.6).
    learner.countsUntil(this.#state.provesUntil);
    this.#state.send(learner.link, bare(PacketType.UPTODATE, -1n));
    this.#join(learner);
  }

  /** A served learner takes part in the broadcast when its backlog is empty. */
  #join(learner: LearnerLink): void {
    if (!this.#sendBacklog(learner, learner.isObserver ? "observer" : "follower")) return;
    learner.backlog = null;
    learner.logNeededFrom = null;
    this.#owner.joined(learner);
  }

  /** True: everything is sent. False: a part of the log is being sent, and `streamed` follows. */
  #sendBacklog(learner: LearnerLink, form: MissedForm): boolean {
    const { link, backlog } = learner;
    assert(backlog !== null, "a learner has a backlog until it joins the broadcast");
    for (let missed = backlog.take(); missed !== null; missed = backlog.take()) {
      if (missed.kind === "log") {
        const { first, last } = missed;
        learner.logNeededFrom = first;
        this.#state.effects.push({ type: "streamLog", link, first, last, form });
        return false;
      }
      const packets = missed.kind === "answer"
        ? [missed.packet]
        : missedPackets(form, missed.txn, missed.designated);
      for (const packet of packets) this.#state.send(link, packet);
    }
    return true;
  }

  /** A purge must keep the log from this zxid on; null when no learner needs it. */
  get logNeededFrom(): Zxid | null {
    const zxids = [...this.#state.links.values()].flatMap((l) => l.logNeededFrom ?? []);
    return zxids.length === 0 ? null : zxids.reduce(minOf);
  }

  // ---- time (quorum.md 7.6) ---------------------------------------------------------------------

  /** When the next half of a tick is over; null before {@link start}. */
  get deadline(): Millis | null {
    return this.#state.beat.deadline;
  }

  start(now: Millis): void {
    this.#state.beat.start(now);
  }

  /** Null unless half a tick is over. A stall of this process costs no learner its link. */
  beats(): "in time" | "after a stall" | null {
    const { now, beat, links, syncMs } = this.#state;
    const lostMs = beat.ring(now);
    if (lostMs === null) return null;
    if (lostMs === 0) return "in time";
    for (const learner of links.values()) {
      learner.forgive(lostMs);
      learner.doubt(now, now + syncMs);
    }
    return "after a stall";
  }

  dropSlow(): void {
    const { now, links, syncMs, earlierSyncs } = this.#state;
    for (const learner of links.values()) {
      const limit = this.#silenceMs(learner);
      const overdue = learner.overdue(now, syncMs);
      if (learner.isAwaited && now - learner.heardAt > limit) {
        if (this.#isStoringMember(learner)) earlierSyncs.timedOut(learner.sid);
        this.#state.drop(learner, `silent for ${limit} ms`);
      } else if (learner.backlog?.isHopeless === true) {
        this.#state.drop(learner, "it is too slow to catch up: its link is slower than the writes");
      } else if (overdue !== null) {
        this.#state.drop(learner, `no ACK of ${hex(overdue)} in ${syncMs} ms`);
      }
    }
  }

  #silenceMs(learner: LearnerLink): Millis {
    const { initMs, syncMs, earlierSyncs } = this.#state;
    if (!this.#isStoringMember(learner)) return learner.isServing ? syncMs : initMs;
    return earlierSyncs.storingMs(
      learner.sid,
      initMs,
      Math.round(learner.heardAt - learner.syncBeganAt),
    );
  }

  /** Any program can be an unlisted observer, so only members get more time than initLimit. */
  #isStoringMember({ stage, sid }: LearnerLink): boolean {
    const { quorums } = this.#state;
    return stage === "newLeader" &&
      (quorums.isVoter(sid) || quorums.committed.membership.members.has(sid));
  }

  ping(zxid: Zxid, learners: Iterable<LearnerLink> = this.#state.links.values()): void {
    const ping = bare(PacketType.PING, zxid);
    for (const learner of learners) {
      if (!learner.mayBePinged) continue;
      if (learner.isServing) learner.countPing(this.#state.now);
      this.#state.send(learner.link, ping);
    }
  }

  /**
   * Bytes arrived on a link. A served learner may be sending a long packet, so this counts as a
   * sign of life (quorum.md 5.2, 7.6).
   */
  heard(link: LinkId, now: Millis): void {
    const learner = this.#state.links.get(link);
    if (learner?.isServing) learner.heardAt = now;
  }

  /**
   * A learner is reading a long backlog; the PING that it must answer may be at its end (quorum.md
   * 5.2, 7.6).
   */
  taken(link: LinkId, now: Millis): void {
    const learner = this.#state.links.get(link);
    if (learner === undefined) return;
    if (learner.backlog !== null) learner.heardAt = now;
    else if (learner.isServing) learner.sentOnly(now);
  }
}
