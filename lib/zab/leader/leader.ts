// A leader as a state machine: establishes its epoch, syncs learners, orders txns, and notices when
// it is no longer the leader (quorum.md 5 to 7). server/prepare.ts turns requests into txns;
// peer/roles/leader.ts has the links, the log, the tree and the clients.
//
//   gathering → promising → agreeing → founding → syncing → serving → over
//
// Must agree with Java's Leader and LearnerHandler of 3.9.5, with two differences: between
// NEWLEADER and UPTODATE we send only PINGs (quorum.md 6.8: old followers lose a COMMIT there,
// H-L9), and no uncommitted proposal before UPTODATE.

import { assert, unreachable } from "../../base/assert.ts";
import { Fault } from "../../base/errors.ts";
import { type Epoch, epochOf, hex, type Sid, type Zxid, zxidOf } from "../../base/ids.ts";
import { Input } from "../../codec/input.ts";
import type { Instant, Millis } from "../../ports.ts";
import { type QuorumPacket, readAckEpoch } from "../../records/quorum.ts";
import { PacketType } from "../../txn/opcodes.ts";
import { makeTxn } from "../../txn/txn.ts";
import type { CatchUpPlan } from "../serving/catch_up.ts";
import { Discovery } from "./discovery.ts";
import type { LeaderEffect, LeaderEvent, LeaderOptions, LearnerView } from "./events.ts";
import { readHello, UNNAMED } from "../serving/hello.ts";
import { LearnerLink } from "../serving/link.ts";
import { LeaderState } from "./state.ts";
import { LeaderSizes } from "./sizes.ts";
import { LeaderTraffic } from "./traffic.ts";
import { Outsiders } from "./outsiders.ts";
import { UnfinishedCuts } from "./unfinished_cuts.ts";
import type { LinkId } from "../election/mesh.ts";
import {
  bare,
  dataOf,
  leaderInfoPacket,
  markTxn,
  misplaced,
  newLeaderPacket,
  revalidatedPacket,
  txnPacket,
  type ZxidRun,
} from "../packets.ts";
import { type Membership, QuorumRule } from "../quorums.ts";

export type LeaderPhase =
  | "gathering"
  | "promising"
  | "agreeing"
  | "founding"
  | "syncing"
  | "serving"
  | "over";

/** How long a voter that cannot follow this leader has to wait for another election. */
const OUTSIDE_TICKS = 2;

export class Leader {
  readonly #state: LeaderState;
  readonly #discovery: Discovery;
  #traffic: LeaderTraffic;
  #phase: Exclude<LeaderPhase, "over"> = "gathering";
  #phaseSince: Millis = 0;
  #nextBeat: Millis | null = null;
  #isFullTick = true;
  #epoch: Epoch = -1n;
  #durable: Zxid;
  readonly #newLeaderAcks = new Set<Sid>();
  readonly #outsiders: Outsiders;
  readonly #cuts = new UnfinishedCuts();
  /** The maximum size of a txn that the learners accept. */
  readonly sizes: LeaderSizes;

  /** `durable`: our log was durable up to this zxid when the role began. */
  constructor(options: LeaderOptions, durable: Zxid = options.lastZxid) {
    this.#state = new LeaderState(options);
    this.#durable = durable;
    const { sid, currentEpoch, lastZxid } = options;
    const own = { currentEpoch, lastZxid };
    this.#discovery = new Discovery(sid, this.#state.quorums.committed, own);
    this.#traffic = new LeaderTraffic(this.#state, 0n);
    this.sizes = new LeaderSizes(this.#state);
    this.#outsiders = new Outsiders(OUTSIDE_TICKS * options.tickMs);
  }

  get phase(): LeaderPhase {
    return this.#state.isOver ? "over" : this.#phase;
  }

  get epoch(): Epoch {
    return this.#epoch;
  }

  /**
   * The highest epoch that a voter is known to have accepted. The next leader's must be above it.
   */
  get promised(): Epoch {
    return this.#state.promised;
  }

  get deadline(): Millis | null {
    return this.#state.isOver ? null : this.#nextBeat;
  }

  /** Proposals: the outstanding ones, the last zxid, and waiting syncs. */
  get traffic(): LeaderTraffic {
    return this.#traffic;
  }

  /** The membership in force. */
  get membership(): Membership {
    return this.#state.quorums.committed.membership;
  }

  /**
   * Whether a quorum of that membership is present: this server, and followers that answer in time.
   * A reconfig needs it (reconfig.md 2). Observers do not count, even if they are to become voters.
   */
  hasSynced(membership: Membership): boolean {
    const { followers, now, options } = this.#state;
    const synced = followers.filter((l) => l.syncedUntil > now).map((l) => l.sid);
    return new QuorumRule(membership).holds(new Set([options.sid, ...synced]));
  }

  /**
   * Whether a quorum without this server is synced and has disk space. Java's followers do not
   * report their space: we assume that they have some.
   */
  get hasRoomElsewhere(): boolean {
    const { followers, now, quorums } = this.#state;
    const able = followers.filter((l) => l.ponged > 0 && l.syncedUntil > now && !l.isDiskLow);
    return this.#phase === "serving" && quorums.holds(able.map((l) => l.sid));
  }

  /** Whether the voters are still a quorum without the followers with low disk space. */
  get hasRoomWithoutLow(): boolean {
    const { followers, quorums } = this.#state;
    if (!followers.some((l) => l.isDiskLow)) return true;
    const low = new Set(followers.filter((l) => l.isDiskLow).map((l) => l.sid));
    return quorums.holds([...quorums.voters].filter((sid) => !low.has(sid)));
  }

  learners(): LearnerView[] {
    return [...this.#state.links.values()].map((l) => ({
      link: l.link,
      sid: l.sid,
      remote: l.remote,
      isObserver: l.isObserver,
      isSynced: l.isServing && l.syncedUntil > this.#state.now,
      isVoter: this.#state.quorums.isVoter(l.sid),
    }));
  }

  /**
   * Bytes arrived on a link. A served learner may be sending a long packet, so this counts as a
   * sign of life (quorum.md 5.2, 7.6).
   */
  heard(link: LinkId, now: Instant): void {
    const learner = this.#state.links.get(link);
    if (learner?.isServing) learner.heardAt = now.mono;
  }

  /**
   * A learner is reading a long backlog; the PING that it must answer may be at its end (quorum.md
   * 5.2, 7.6).
   */
  taken(link: LinkId, now: Millis): void {
    const learner = this.#state.links.get(link);
    if (learner === undefined) return;
    const { stage } = learner;
    if (stage === "catchingUp" || stage === "newLeader") learner.heardAt = now;
    else if (learner.isServing) learner.sentOnly(now);
  }

  step(event: LeaderEvent, now: Instant): readonly LeaderEffect[] {
    this.#state.now = now.mono;
    if (!this.#state.isOver) this.#step(event);
    if (!this.#state.isOver) this.sizes.look();
    return this.#state.effects.take();
  }

  /** Has no closures: V8 would allocate their variables for every event. */
  #step(event: LeaderEvent): void {
    switch (event.type) {
      case "started":
        return this.#started();
      case "linked":
        return this.#linked(event.link, event.remote);
      case "unlinked":
        return this.#unlinked(event.link);
      case "packet":
        return this.#state.guarded(event.link, this.#packet, event.packet);
      case "batch":
        return this.#state.guarded(event.link, this.#batch, event.packets);
      case "acks":
        return this.#state.guarded(event.link, this.#acks, event.run);
      case "saved":
        return event.file === "accepted" ? this.#promised() : this.#founded();
      case "durable":
        return this.#flushed(event.upTo);
      case "proposed":
        assert(this.#phase === "serving", "only an established leader proposes");
        return this.#traffic.propose(event.txns, event.change);
      case "planned":
        return this.#state.guarded(event.link, this.#planned.bind(this), event.plan);
      case "streamed":
        return this.#state.guarded(event.link, this.#streamed.bind(this), null);
      case "revalidated":
        if (!this.#state.links.has(event.link)) return;
        return this.#state.send(event.link, revalidatedPacket(event.sessionId, event.valid));
      case "syncAsked":
        return this.#traffic.syncs.ask(event.link ?? null);
      case "measure":
        return this.sizes.ask(event.size, this.#traffic.lastProposed);
      case "voterLooks":
        return this.#voterLooks(event.sid, event.isCandidate);
      case "time":
        return this.#beat();
      default:
        return unreachable(event);
    }
  }

  // ---- epochs (quorum.md 5.4, 5.5) --------------------------------------------------------------

  #started(): void {
    this.#nextBeat = this.#state.now + this.#state.options.tickMs / 2;
    this.#phaseSince = this.#state.now;
    this.#arrived(this.#state.options.sid, this.#state.promised, false);
  }

  #enter(phase: Exclude<LeaderPhase, "over">): void {
    this.#phase = phase;
    this.#phaseSince = this.#state.now;
  }

  #arrived(sid: Sid, acceptedEpoch: Epoch, isObserver: boolean): void {
    if (!this.#discovery.connected(sid, acceptedEpoch, isObserver)) return;
    this.#epoch = this.#discovery.epoch ?? this.#epoch;
    this.#state.promised = this.#epoch;
    this.#enter("promising");
    this.#state.effects.push({ type: "save", file: "accepted", epoch: this.#epoch });
  }

  /** acceptedEpoch is on disk, so the epoch may be sent now. */
  #promised(): void {
    assert(this.#phase === "promising", "an epoch is promised once");
    this.#enter("agreeing");
    for (const learner of this.#state.at("waiting")) this.#offer(learner);
    this.#accepted(
      this.#state.options.sid,
      this.#state.options.currentEpoch,
      this.#state.options.lastZxid,
    );
  }

  /**
   * Offers the epoch to a waiting learner as soon as that is due: to those that the quorums need
   * when it is promised, to observers when it is established. If we died before, an observer could
   * have promised an epoch that no later leader offers. Or it could keep a snapshot that the next
   * leader cannot cut, on which a Java observer ends at each start (quorum.md 6.11).
   */
  #offer(learner: LearnerLink): void {
    if (this.#phase === "gathering" || this.#phase === "promising") return;
    if (this.#phase !== "serving" && !this.#isNeeded(learner)) return;
    learner.stage = "offered";
    learner.heardAt = this.#state.now;
    this.#state.send(learner.link, leaderInfoPacket(this.#epoch));
  }

  #accepted(sid: Sid, currentEpoch: Epoch, lastZxid: Zxid): boolean {
    const verdict = this.#discovery.accepted(sid, { currentEpoch, lastZxid });
    if (verdict === "agreed") {
      this.#enter("founding");
      this.#state.effects.push({ type: "save", file: "current", epoch: this.#epoch });
    }
    return verdict !== "ahead";
  }

  /** currentEpoch is on disk, so syncs may begin. */
  #founded(): void {
    assert(this.#phase === "founding", "an epoch is founded once");
    this.#enter("syncing");
    this.#nameMembership();
    this.#traffic = new LeaderTraffic(this.#state, zxidOf(this.#epoch, 0n));
    for (const learner of this.#state.at("agreeing")) this.#catchUp(learner);
    this.#establish();
  }

  /** Gives an ensemble's first membership its version (reconfig.md 5). */
  #nameMembership(): void {
    const { firstConfigText } = this.#state.options;
    if (firstConfigText === null) return;
    const version = zxidOf(this.#epoch, 0n);
    const configText = firstConfigText(version);
    this.#state.changeover.name(version, configText);
    this.#state.effects.push({ type: "named", configText });
  }

  /** Begins to serve when a quorum, including this server, has our history on disk. */
  #establish(): void {
    if (this.#phase !== "syncing") return;
    if (this.#durable >= this.#state.options.lastZxid) {
      this.#newLeaderAcks.add(this.#state.options.sid);
    }
    if (!this.#newLeaderAcks.has(this.#state.options.sid)) return;
    if (!this.#state.quorums.holds(this.#newLeaderAcks)) return;
    this.#enter("serving");
    this.#state.effects.push({ type: "established", epoch: this.#epoch });
    for (const learner of this.#state.at("acked")) this.#traffic.serve(learner);
    this.#activate();
    for (const learner of this.#state.at("waiting")) this.#offer(learner);
  }

  /**
   * A quorum of the last-seen membership has also acknowledged NEWLEADER, which contains that
   * membership. Learners use it from UPTODATE on, so this server must use it too; otherwise it
   * would refuse them when they reconnect (quorum.md 5.5 step 6, 5.3 rule 4).
   */
  #activate(): void {
    const { changeover } = this.#state;
    if (!changeover.activate()) return;
    this.#state.effects.push({ type: "activate", configText: changeover.configText });
  }

  #flushed(upTo: Zxid): void {
    if (upTo > this.#durable) this.#durable = upTo;
    if (this.#phase === "syncing") return this.#establish();
    if (this.#phase === "serving") this.#traffic.flushed(upTo);
  }

  /**
   * A voter that looks can end a leadership that no quorum follows: a candidate after a tick,
   * others after `maxTimeToWaitForEpochMs`. (Java treats both alike.) Two servers that need the
   * votes of each other could otherwise lead in turns and never look at the same time.
   */
  #voterLooks(sid: Sid, isCandidate: boolean): void {
    const epoch = this.#outsiders.looks(sid, this.#state.now);
    if (epoch !== null) {
      this.#state.promised = epoch;
      return this.#state.resign(`server ${sid} has promised epoch ${epoch}, later than ours`);
    }
    const { maxTimeToWaitForEpochMs, tickMs } = this.#state.options;
    const limit = isCandidate ? tickMs : maxTimeToWaitForEpochMs;
    if (limit < 0 || this.#phase !== "gathering" || !this.#state.quorums.isVoter(sid)) return;
    if (this.#state.now - this.#phaseSince <= limit) return;
    this.#state.resign(`voter ${sid} looks for a leader and no quorum came within ${limit} ms`);
  }

  // ---- learners
  // -------------------------------------------------------------------------------------

  #linked(link: LinkId, remote: string): void {
    const { tickMs, initLimit, syncLimit } = this.#state.options;
    const syncedUntil = this.#state.now + tickMs * (initLimit + syncLimit);
    this.#state.links.set(link, new LearnerLink(link, remote, this.#state.now, syncedUntil));
  }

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
        return this.#traffic.ack(learner, packet.zxid);
      case "serving":
        return this.#traffic.packet(learner, packet);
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
    if (learner.isServing) return this.#traffic.acks(learner, run);
    for (let i = 0, zxid = run.first; i < run.count; i++, zxid++) {
      if (!this.#isLinked(learner)) return;
      this.#packet(learner, bare(PacketType.ACK, zxid));
    }
  };

  #isLinked(learner: LearnerLink): boolean {
    return !this.#state.isOver && this.#state.links.has(learner.link);
  }

  #hello(learner: LearnerLink, packet: QuorumPacket): void {
    const { sid, isObserver, acceptedEpoch } = readHello(packet, this.#state);
    if (!isObserver) this.#refuseTwin(sid);
    if (!isObserver && this.#isTooLateFor(sid, acceptedEpoch)) {
      this.#outsiders.claimed(sid, acceptedEpoch);
    }
    learner.sid = sid;
    learner.acceptedEpoch = acceptedEpoch;
    learner.isObserver = isObserver;
    learner.stage = "waiting";
    if (this.#phase === "gathering") this.#arrived(sid, acceptedEpoch, isObserver);
    else this.#offer(learner);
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

  /**
   * Whether a voter says that it has accepted a later epoch. We still offer it ours, as to any
   * server, and it refuses (quorum.md 5.4).
   */
  #isTooLateFor(sid: Sid, acceptedEpoch: Epoch): boolean {
    const isOpen = this.#phase === "gathering" || this.#phase === "promising";
    return !isOpen && acceptedEpoch > this.#epoch && this.#state.quorums.committed.isVoter(sid);
  }

  #ackEpoch(learner: LearnerLink, packet: QuorumPacket): void {
    if (packet.type !== PacketType.ACKEPOCH) throw misplaced(packet, "in answer to LEADERINFO");
    const { currentEpoch } = readAckEpoch(new Input(dataOf(packet)));
    if (!learner.isObserver) this.#makeWayFor(learner);
    if (!learner.isObserver) this.#outsiders.joined(learner.sid);
    learner.lastZxid = packet.zxid;
    learner.mayHaveMore = this.#isNeeded(learner) &&
      this.#cuts.suspects(learner, packet, BigInt(currentEpoch));
    learner.stage = "agreeing";
    const voter = learner.isObserver ? UNNAMED : learner.sid;
    if (!this.#accepted(voter, BigInt(currentEpoch), packet.zxid)) {
      throw new Fault("PROTOCOL", `server ${learner.sid} is ahead of this leader`, {
        where: `epoch ${currentEpoch}, zxid ${hex(packet.zxid)}`,
        hint: "its history is newer than this leader's: let it win an election",
      });
    }
    if (this.#phase === "syncing" || this.#phase === "serving") this.#catchUp(learner);
  }

  // ---- synchronisation (quorum.md 6)
  // --------------------------------------------------------------

  #catchUp(learner: LearnerLink): void {
    this.#traffic.restart(learner);
    const { link, lastZxid, mayHaveMore } = learner;
    const epoch = this.#mayName(learner) ? this.#epoch : null;
    this.#state.effects.push({ type: "catchUp", link, peerLastZxid: lastZxid, epoch, mayHaveMore });
  }

  /**
   * Whether a snapshot for this learner may be named after our epoch. Other members treat a server
   * with that zxid as one that has our history. So a quorum including this learner must have our
   * history by then: a later leader needs one of them, and continues with our history (quorum.md
   * 6.11).
   */
  #mayName({ sid }: LearnerLink): boolean {
    if (this.#phase === "serving") return true;
    if (this.#durable < this.#state.options.lastZxid) return false;
    return this.#state.quorums.holds(
      new Set([...this.#newLeaderAcks, this.#state.options.sid, sid]),
    );
  }

  #planned(learner: LearnerLink, plan: CatchUpPlan): void {
    assert(learner.stage === "catchingUp", "a sync is planned once");
    if (!this.#isNeeded(learner) && !this.#hasRoomFor(plan)) {
      return this.#state.drop(learner, `too many learners are being synced by ${plan.syncMode}`);
    }
    learner.plan = plan;
    this.#state.effects.push({ type: "stream", link: learner.link, plan });
  }

  /**
   * Whether the quorums may need this learner: a voter, or an observer that the last-seen
   * membership makes one. It observes until that membership is in force, which needs its ACK of
   * NEWLEADER. (A voter that has been told to observe does not count; Java counts it.)
   */
  #isNeeded({ sid, isObserver }: LearnerLink): boolean {
    const { committed, lastSeen } = this.#state.quorums;
    if (committed.isVoter(sid)) return !isObserver;
    return lastSeen?.isVoter(sid) === true;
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
   * The sync was sent. It continues with everything that was committed in the meantime; then
   * NEWLEADER follows. A SNAP was written while the tree changed, and these txns make it exact.
   * Digests do not match before the last of them, so they are sent without digests (H-L26; 3.9.5
   * compares them here). After a TRUNC they are sent later: releases before 3.9.4 apply them here
   * without adding them to their committed log, and would send others a DIFF without them.
   */
  #streamed(learner: LearnerLink): void {
    assert(learner.stage === "catchingUp" && learner.plan !== null, "a sync ends after its plan");
    if (learner.plan.syncMode === "cut") {
      if (this.#mayMark(learner.plan.zxid)) this.#mark(learner.link, learner.plan.zxid);
      return this.#dismiss(learner, "cuts its log");
    }
    const { syncMode, upTo } = learner.plan;
    const isFuzzy = syncMode === "snap";
    for (const late of learner.takeLate(upTo)) {
      if (syncMode === "trunc") {
        learner.collect(late.txn, late.designated);
        continue;
      }
      const txn = isFuzzy ? makeTxn(late.txn.header, late.txn.body, null) : late.txn;
      this.#state.send(learner.link, txnPacket(PacketType.PROPOSAL, txn));
      this.#state.send(learner.link, bare(PacketType.COMMIT, txn.header.zxid));
    }
    learner.stage = "newLeader";
    learner.heardAt = this.#state.now;
    this.#state.send(learner.link, newLeaderPacket(this.#epoch, this.#state.changeover.configText));
  }

  /**
   * Whether no later history can contain the zxid after `end`: this epoch is established, or a
   * later one than that of `end` was, because we have transactions of it.
   */
  #mayMark(end: Zxid): boolean {
    return this.#phase === "serving" || epochOf(this.#state.options.lastZxid) > epochOf(end);
  }

  /**
   * Moves the tree of a learner one zxid beyond the end of its truncated log. From a snapshot, the
   * tree may still contain transactions that no quorum has. If this leader dies before the learner
   * has its snapshot, the zxid shows the next leader that it must do the same (quorum.md 6.11).
   */
  #mark(link: LinkId, end: Zxid): void {
    this.#state.send(link, txnPacket(PacketType.PROPOSAL, markTxn(end + 1n)));
    this.#state.send(link, bare(PacketType.COMMIT, end + 1n));
  }

  /**
   * Disconnects a learner after its log was truncated. Its newest snapshot may contain the same
   * transactions, so it needs one of ours, and it can only request that in the first packet of a
   * link (quorum.md 6.11). If we need this learner to establish the epoch, this leadership ends,
   * because a looking member joins only a leader that a quorum follows.
   */
  #dismiss(learner: LearnerLink, does: string): void {
    const why = `server ${learner.sid} ${does} and comes back for a snapshot`;
    this.#state.forget(learner);
    this.#state.effects.push({ type: "dismiss", link: learner.link, why });
    const isLast = !this.#state.at("catchingUp").some(({ plan }) => plan?.syncMode === "cut");
    if (this.#phase !== "syncing" || learner.isObserver || !isLast) return;
    const left = new Set<Sid>([this.#state.options.sid]);
    for (const other of this.#state.links.values()) if (!other.isObserver) left.add(other.sid);
    if (!this.#state.quorums.holds(left)) this.#state.resign(`there is no quorum until ${why}`);
  }

  #newLeaderAnswer(learner: LearnerLink, packet: QuorumPacket): void {
    if (packet.type !== PacketType.ACK) throw misplaced(packet, "in answer to NEWLEADER");
    // 3.5.10 to 3.9.1 may first acknowledge what they received before NEWLEADER (ZOOKEEPER-4685).
    if (packet.zxid !== zxidOf(this.#epoch, 0n)) return this.#traffic.ack(learner, packet.zxid);
    learner.stage = "acked";
    const { plan, link } = learner;
    if (plan?.syncMode === "snap") {
      learner.isUncovered = !plan.covers;
      if (plan.covers) this.#state.effects.push({ type: "covered", link });
    }
    learner.plan = null;
    learner.syncedUntil = this.#state.now + this.#state.syncMs;
    if (this.#isNeeded(learner)) {
      this.#newLeaderAcks.add(learner.sid);
      this.#cuts.clear(learner.sid);
    }
    if (this.#phase !== "serving") return this.#establish();
    this.#traffic.serve(learner);
    this.#cover();
  }

  // ---- time (quorum.md 7.6) ---------------------------------------------------------------------

  #beat(): void {
    if (this.#nextBeat === null || this.#state.now < this.#nextBeat) return;
    const half = this.#state.options.tickMs / 2;
    const lost = this.#state.now - this.#nextBeat;
    if (lost > half) { for (const learner of this.#state.links.values()) learner.forgive(lost); }
    this.#nextBeat = lost > half ? this.#state.now + half : this.#nextBeat + half;
    this.#isFullTick = !this.#isFullTick;
    this.#checkPhase();
    if (this.#state.isOver) return;
    for (const learner of [...this.#state.links.values()]) this.#checkLearner(learner);
    if (this.#phase === "serving" && this.#isFullTick && !this.#hasQuorum()) {
      return this.#state.resign("not enough followers are in time to make a quorum");
    }
    // Without its follower, a leader with an oracle commits what that did not acknowledge.
    if (this.#state.options.mayStandAlone !== null) this.#traffic.commitReady();
    if (this.#phase === "serving" && this.#isFullTick) this.#cover();
    const ping = bare(PacketType.PING, this.#traffic.lastProposed);
    for (const learner of this.#state.links.values()) {
      if (!learner.mayBePinged) continue;
      if (learner.isServing) learner.pinged += 1;
      this.#state.send(learner.link, ping);
    }
  }

  /**
   * Before it serves, a leader waits at most initLimit for each of its quorums (quorum.md 14.2).
   */
  #checkPhase(): void {
    const limit = this.#state.initMs;
    if (this.#phase === "serving" || this.#state.now - this.#phaseSince <= limit) return;
    this.#state.resign(`no quorum within ${limit} ms while ${this.#phase}`);
  }

  #checkLearner(learner: LearnerLink): void {
    const limit = learner.isServing ? this.#state.syncMs : this.#state.initMs;
    if (learner.isAwaited && this.#state.now - learner.heardAt > limit) {
      return this.#state.drop(learner, `silent for ${limit} ms`);
    }
    const overdue = learner.overdue(this.#state.now, this.#state.syncMs);
    if (overdue !== null) {
      this.#state.drop(learner, `no ACK of ${hex(overdue)} in ${this.#state.syncMs} ms`);
    }
  }

  /** Whether enough followers answer in time, not counting `without`. */
  #hasQuorum(without: LearnerLink | null = null): boolean {
    const inTime = new Set<Sid>([this.#state.options.sid]);
    for (const learner of this.#state.links.values()) {
      if (learner.isObserver || learner === without) continue;
      if (learner.syncedUntil > this.#state.now) inTime.add(learner.sid);
    }
    return this.#state.quorums.holds(inTime);
  }

  /**
   * A learner that got a snapshot while the epoch was being established may need a later one, when
   * it can be spared.
   */
  #cover(): void {
    const learner = this.#state.at("serving").find(({ isUncovered }) => isUncovered);
    if (learner === undefined || !this.#hasQuorum(learner)) return;
    this.#dismiss(learner, "has older files");
  }

  #unlinked(link: LinkId): void {
    const learner = this.#state.links.get(link);
    if (learner === undefined) return;
    this.#state.forget(learner);
    if (this.#phase === "gathering" && !this.#state.has(learner.sid)) {
      this.#discovery.disconnected(learner.sid);
    }
  }
}
