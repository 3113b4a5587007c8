// A leader as a state machine: establishes its epoch, syncs learners, orders txns, and notices when
// it is no longer the leader (quorum.md 5 to 7). requests/prepare.ts turns requests into txns;
// peer/roles/leader.ts has the links, the log, the tree and the clients.
//
//   gathering → promising → agreeing → founding → syncing → serving → over
//
// Must agree with Java's Leader of 3.9.5. serving/learners.ts talks to each learner.

import { assert } from "../../../base/assert.ts";
import { earlier } from "../../../base/earlier.ts";
import { Fault } from "../../../base/errors.ts";
import { type Epoch, epochOf, hex, type Sid, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { saysStoresFirst } from "../../../codec/wire/payloads.ts";
import { Discovery } from "./discovery.ts";
import type { LeaderEffect, LeaderEvent, LeaderOptions } from "./events.ts";
import { UNNAMED } from "../serving/hello.ts";
import { Learners } from "../serving/learners.ts";
import type { LearnerLink } from "../serving/link.ts";
import { LeaderState } from "./state.ts";
import { LeaderSizes } from "./sizes.ts";
import { LeaderTraffic } from "./traffic.ts";
import { QuorumProof } from "./proof.ts";
import { Outsiders } from "./outsiders.ts";
import { UnfinishedCuts } from "./unfinished_cuts.ts";
import type { LinkId } from "../election/mesh.ts";
import { type Membership, ORACLE_VOTERS_MAX, QuorumRule } from "../quorums.ts";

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
const NO_QUORUM = "not enough followers are in time to make a quorum";

export class Leader {
  readonly #state: LeaderState;
  readonly #discovery: Discovery;
  #traffic: LeaderTraffic;
  #phase: Exclude<LeaderPhase, "over"> = "gathering";
  /** Infinity until the quorum port is open: votes can arrive before that, and no wait has begun. */
  #phaseSince: Millis = Infinity;
  #isFullTick = true;
  /** Until then, no quorum can have given up this leader by Java's rules; null before it serves. */
  #leaseEnd: Millis | null = null;
  #durable: Zxid;
  readonly #newLeaderAcks = new Set<Sid>();
  /** Until when each of those ACKs lets its learner count for the lease. */
  readonly #ackedUntil = new Map<Sid, Millis>();
  /** Until then the first followers keep this leader in its role, even if their ACKs are old. */
  #graceUntil: Millis = -Infinity;
  readonly #outsiders: Outsiders;
  readonly #cuts: UnfinishedCuts;
  /** Voters that look for a leader during our syncs, and since when. */
  readonly #looking = new Map<Sid, Millis>();
  readonly learners: Learners;
  /** The maximum size of a txn that the learners accept. */
  readonly sizes: LeaderSizes;
  readonly #proof: QuorumProof;

  /** `durable`: our log was durable up to this zxid when the role began. */
  constructor(options: LeaderOptions, durable: Zxid = options.lastZxid) {
    this.#state = new LeaderState(options);
    this.#durable = durable;
    this.#cuts = new UnfinishedCuts(this.#state.earlierSyncs);
    const { sid, currentEpoch, lastZxid } = options;
    const own = { currentEpoch, lastZxid };
    this.#discovery = new Discovery(sid, this.#state.quorums.committed, own);
    this.#traffic = new LeaderTraffic(this.#state, 0n);
    this.sizes = new LeaderSizes(this.#state);
    this.#outsiders = new Outsiders(OUTSIDE_TICKS * options.tickMs);
    this.#proof = new QuorumProof(this.#state, {
      quorumTime: (learners) => this.#quorumUntil(learners),
      isFavoured: () => this.#isFavoured,
      pingAll: () => this.learners.ping(this.#traffic.lastProposed),
    });
    this.learners = new Learners(this.#state, {
      greeted: (learner) => this.#greeted(learner),
      accepted: (learner, packet, epoch) => this.#learnerAccepted(learner, packet, epoch),
      synced: (learner) => this.#synced(learner),
      joined: (learner) => this.#traffic.join(learner),
      acked: (learner, first, last) => this.#traffic.ack(learner, first, last),
      ponged: (learner) => {
        this.#traffic.syncs.ponged(learner);
        if (!learner.isObserver) this.#proof.look();
      },
      dismissed: (learner, why) => this.#dismissed(learner, why),
      isNeeded: (learner) => this.#isNeeded(learner),
      maySendEmptyTxn: (end) => this.#maySendEmptyTxn(end),
    });
  }

  get phase(): LeaderPhase {
    return this.#state.isOver ? "over" : this.#phase;
  }

  get epoch(): Epoch {
    return this.#state.epoch;
  }

  /**
   * The highest epoch that a voter is known to have accepted. The next leader's must be above it.
   */
  get promised(): Epoch {
    return this.#state.promised;
  }

  get deadline(): Millis | null {
    const { isOver, beat } = this.#state;
    if (isOver) return null;
    return beat.isAfterStall ? beat.deadline : earlier(beat.deadline, this.#leaseEnd);
  }

  /** Whether clients may be answered: a quorum was heard within syncLimit (quorum.md 7.15). */
  holdsLease(now: Millis): boolean {
    if (now < this.#graceUntil && !this.#holdsLeaseWithoutGrace(now)) return false;
    return this.#leaseEnd === null || now < this.#leaseEnd || now < this.#renewLease(now);
  }

  /** The latest time at which a quorum certainly followed (quorum.md 7.16). */
  provedAt(now: Millis): Millis {
    return this.#proof.provedAt(now);
  }

  #holdsLeaseWithoutGrace(now: Millis): boolean {
    const heardAgain = [...this.#state.links.values()]
      .filter((l) => !l.isObserver && l.syncedUntil > this.#graceUntil)
      .map((l): [Sid, Millis] => [l.sid, l.syncedUntil]);
    return now < this.#quorumUntil([...this.#ackedUntil, ...heardAgain]) || this.#isFavoured;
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

  /** The voters that follow and answer in time; none before this leader serves. */
  get followersInTime(): Sid[] {
    const { followers, now, quorums } = this.#state;
    if (this.#phase !== "serving") return [];
    return followers.filter((l) => l.syncedUntil > now && quorums.isVoter(l.sid)).map((l) => l.sid);
  }

  /** The latest time at which a quorum had answered; null when too few follow. */
  get quorumHeardAt(): Millis | null {
    const { followers, now, syncMs } = this.#state;
    const until = this.#quorumUntil(followers.map((l) => [l.sid, l.syncedUntil]));
    return until === -Infinity ? null : Math.min(now, until - syncMs);
  }

  /** Until when these learners, each with its own time, are a quorum with this server. */
  #quorumUntil(learners: [Sid, Millis][]): Millis {
    const { quorums, options } = this.#state;
    const sids = new Set([options.sid]);
    if (quorums.holds(sids)) return Infinity;
    for (const [sid, until] of learners.sort(([, a], [, b]) => b - a)) {
      if (quorums.holds(sids.add(sid))) return until;
    }
    return -Infinity;
  }

  /** Returns the new end. What a follower has proved still holds when its link is gone. */
  #renewLease(now: Millis): Millis {
    const { links, beat, syncMs } = this.#state;
    // A follower counts through its sync, but must not prolong the lease beyond that.
    const untilOf = ({ isServing, syncedUntil }: LearnerLink): Millis =>
      isServing ? syncedUntil : Math.min(syncedUntil, beat.arrivalOf(now) + syncMs);
    const followers = [...links.values()].filter(({ isObserver }) => !isObserver);
    const until = this.#quorumUntil(followers.map((l) => [l.sid, untilOf(l)]));
    const end = until <= now && this.#isFavoured ? now + syncMs : Math.min(until, now + syncMs);
    return this.#leaseEnd = Math.max(this.#leaseEnd ?? end, end);
  }

  /** The oracle favours this voter, so the other one cannot lead. */
  get #isFavoured(): boolean {
    const { quorums, options: { mayStandAlone } } = this.#state;
    return quorums.voters.size <= ORACLE_VOTERS_MAX && mayStandAlone?.() === true;
  }

  /** Why the followers, or this one of them, could not take over; null: they could. */
  whyLeadOn(successor: Sid | null): string | null {
    const { followers, quorums } = this.#state;
    const inTime = this.followersInTime;
    const mayLead = (sid: Sid): boolean =>
      quorums.committed.isVoter(sid) && quorums.committed.weightOf(sid) > 0n;
    const hasRoom = (sid: Sid): boolean => !followers.some((l) => l.sid === sid && l.isDiskLow);
    if (successor !== null) {
      if (!mayLead(successor)) return `server ${successor} has no vote`;
      if (!inTime.includes(successor)) return `server ${successor} does not follow this leader`;
      if (!hasRoom(successor)) return `the disk of server ${successor} is nearly full`;
    }
    if (!quorums.holds(inTime)) return "the others are not a quorum";
    return inTime.filter(mayLead).some(hasRoom) ? null : "the disks of the others are nearly full";
  }

  /** Whether the connected voters are still a quorum without those with low disk space. */
  get hasRoomWithoutLow(): boolean {
    return this.#isQuorumWithout((l) => l.isDiskLow);
  }

  /** The same for memory. */
  get hasMemoryWithoutLow(): boolean {
    return this.#isQuorumWithout((l) => l.isMemoryLow);
  }

  #isQuorumWithout(isLow: (follower: LearnerLink) => boolean): boolean {
    const { followers, quorums, options } = this.#state;
    if (!followers.some(isLow)) return true;
    return quorums.holds([options.sid, ...followers.filter((l) => !isLow(l)).map((l) => l.sid)]);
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
      case "unlinked":
        return this.#unlinked(event.link);
      case "saved":
        return event.file === "accepted" ? this.#promised() : this.#founded();
      case "durable":
        return this.#flushed(event.upTo);
      case "proposed":
        assert(this.#phase === "serving", "only an established leader proposes");
        this.#traffic.propose(event.txns, event.change);
        return event.change === null ? undefined : this.#proof.look();
      case "probed":
        return this.#proof.probed(event.link, event.isUrgent);
      case "proofWanted":
        return this.#proof.renew();
      case "favoured":
        return this.#traffic.favour(event.sid, event.txn);
      case "syncAsked":
        return this.#traffic.syncs.ask(event.link ?? null);
      case "measure":
        return this.sizes.ask(event.size, this.#traffic.lastProposed);
      case "voterLooks":
        return this.#voterLooks(event.sid, event.isCandidate);
      case "time":
        return this.#beat();
      default:
        return this.learners.step(event);
    }
  }

  // ---- epochs (quorum.md 5.4, 5.5) --------------------------------------------------------------

  #started(): void {
    this.learners.start(this.#state.now);
    this.#phaseSince = this.#state.now;
    this.#arrived(this.#state.options.sid, this.#state.promised, false);
  }

  #enter(phase: Exclude<LeaderPhase, "over">): void {
    this.#phase = phase;
    this.#phaseSince = this.#state.now;
  }

  #arrived(sid: Sid, acceptedEpoch: Epoch, isObserver: boolean): void {
    if (!this.#discovery.connected(sid, acceptedEpoch, isObserver)) return;
    this.#state.epoch = this.#discovery.epoch ?? this.#state.epoch;
    this.#state.promised = this.#state.epoch;
    this.#enter("promising");
    this.#state.effects.push({ type: "save", file: "accepted", epoch: this.#state.epoch });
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
    this.learners.offer(learner);
  }

  #accepted(sid: Sid, currentEpoch: Epoch, lastZxid: Zxid): boolean {
    const verdict = this.#discovery.accepted(sid, { currentEpoch, lastZxid });
    if (verdict === "agreed") {
      this.#enter("founding");
      this.#state.effects.push({ type: "save", file: "current", epoch: this.#state.epoch });
    }
    return verdict !== "ahead";
  }

  /** currentEpoch is on disk, so syncs may begin. */
  #founded(): void {
    assert(this.#phase === "founding", "an epoch is founded once");
    this.#enter("syncing");
    this.#cuts.founded(this.#state.epoch);
    this.#nameMembership();
    this.#traffic = new LeaderTraffic(this.#state, zxidOf(this.#state.epoch, 0n));
    for (const learner of this.#state.at("agreeing")) this.#catchUp(learner);
    this.#establish();
  }

  /** Gives an ensemble's first membership its version (reconfig.md 5). */
  #nameMembership(): void {
    const { firstConfigText } = this.#state.options;
    if (firstConfigText === null) return;
    const version = zxidOf(this.#state.epoch, 0n);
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
    this.#state.effects.push({ type: "established", epoch: this.#state.epoch });
    this.#graceUntil = this.#state.provesUntil;
    const untils = new Map(this.#ackedUntil);
    for (const learner of this.#state.at("acked")) {
      this.learners.serve(learner);
      this.#graceUntil = Math.max(this.#graceUntil, learner.syncedUntil);
      if (untils.has(learner.sid)) untils.set(learner.sid, learner.syncedUntil);
    }
    // A follower that has left since its ACK may be part of another quorum by now.
    this.#leaseEnd = Math.min(this.#state.provesUntil, this.#quorumUntil([...untils]));
    this.#activate();
    this.#proof.look();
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
    if (this.#phase === "syncing" && this.#state.quorums.isVoter(sid) && !this.#looking.has(sid)) {
      this.#looking.set(sid, this.#state.now);
    }
    const { maxTimeToWaitForEpochMs, tickMs } = this.#state.options;
    const limit = isCandidate ? tickMs : maxTimeToWaitForEpochMs;
    if (limit < 0 || this.#phase !== "gathering" || !this.#state.quorums.isVoter(sid)) return;
    if (this.#state.now - this.#phaseSince <= limit) return;
    this.#state.resign(`voter ${sid} looks for a leader and no quorum came within ${limit} ms`);
  }

  // ---- learners ---------------------------------------------------------------------------------

  #greeted(learner: LearnerLink): void {
    const { sid, isObserver, acceptedEpoch } = learner;
    if (!isObserver && this.#isTooLateFor(sid, acceptedEpoch)) {
      this.#outsiders.claimed(sid, acceptedEpoch);
    }
    if (this.#phase === "gathering") this.#arrived(sid, acceptedEpoch, isObserver);
    else this.#offer(learner);
  }

  /**
   * Whether a voter says that it has accepted a later epoch. We still offer it ours, as to any
   * server, and it refuses (quorum.md 5.4).
   */
  #isTooLateFor(sid: Sid, acceptedEpoch: Epoch): boolean {
    const isOpen = this.#phase === "gathering" || this.#phase === "promising";
    return !isOpen && acceptedEpoch > this.#state.epoch &&
      this.#state.quorums.committed.isVoter(sid);
  }

  #learnerAccepted(learner: LearnerLink, packet: QuorumPacket, currentEpoch: Epoch): void {
    if (!learner.isObserver) this.#outsiders.joined(learner.sid);
    learner.mayHaveMore = this.#isNeeded(learner) &&
      this.#cuts.suspects(learner, packet, currentEpoch);
    // A Java observer logs its DIFF only after UPTODATE, and not at all if that makes it a voter.
    learner.mayDropDiff = learner.isObserver && this.#phase !== "serving" &&
      !saysStoresFirst(packet);
    const voter = learner.isObserver ? UNNAMED : learner.sid;
    if (!this.#accepted(voter, currentEpoch, packet.zxid)) {
      throw new Fault("PROTOCOL", `server ${learner.sid} is ahead of this leader`, {
        where: `epoch ${currentEpoch}, zxid ${hex(packet.zxid)}`,
        hint: "its history is newer than this leader's: let it win an election",
      });
    }
    if (this.#phase === "syncing" || this.#phase === "serving") this.#catchUp(learner);
  }

  #catchUp(learner: LearnerLink): void {
    this.#traffic.restart(learner);
    this.learners.catchUp(learner, this.#mayName(learner));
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

  /**
   * Whether no later history can contain the zxid after `end`: this epoch is established, or a
   * later one than that of `end` was, because we have transactions of it.
   */
  #maySendEmptyTxn(end: Zxid): boolean {
    return this.#phase === "serving" || epochOf(this.#state.options.lastZxid) > epochOf(end);
  }

  /**
   * If we need a dismissed learner to establish the epoch, this leadership ends, because a looking
   * member joins only a leader that a quorum follows.
   */
  #dismissed(learner: LearnerLink, why: string): void {
    const isLast = !this.#state.at("catchingUp").some(({ plan }) => plan?.syncMode === "cut");
    if (this.#phase !== "syncing" || learner.isObserver || !isLast) return;
    const left = new Set<Sid>([this.#state.options.sid]);
    for (const other of this.#state.links.values()) if (!other.isObserver) left.add(other.sid);
    if (!this.#state.quorums.holds(left)) this.#state.resign(`there is no quorum until ${why}`);
  }

  #synced(learner: LearnerLink): void {
    if (this.#isNeeded(learner)) {
      this.#newLeaderAcks.add(learner.sid);
      this.#ackedUntil.set(learner.sid, this.#state.provesUntil);
      this.#cuts.clear(learner.sid);
    }
    if (this.#phase !== "serving") return this.#establish();
    this.learners.serve(learner);
    this.#cover();
  }

  // ---- time (quorum.md 7.6) ---------------------------------------------------------------------

  #beat(): void {
    const { now, beat, syncMs } = this.#state;
    const rang = this.learners.beats();
    const hasLease = this.#leaseEnd === null || now < this.#renewLease(now);
    const mayRenew = beat.mayRenew(syncMs, now);
    if (!hasLease && !mayRenew) {
      const cause = beat.isAfterStall ? "; this process was stalled" : "";
      return this.#state.resign(NO_QUORUM + cause);
    }
    if (rang === null) return;
    this.#isFullTick = !this.#isFullTick || rang === "after a stall";
    this.learners.dropSlow();
    this.#checkPhase();
    if (this.#state.isOver) return;
    const isChecked = this.#phase === "serving" && this.#isFullTick;
    if (isChecked && !mayRenew && !this.#hasQuorum() && !this.#isFavoured) {
      return this.#state.resign(NO_QUORUM);
    }
    // Without its follower, a leader with an oracle commits what that did not acknowledge.
    if (this.#state.options.mayStandAlone !== null) this.#traffic.commitReady();
    if (isChecked) this.#cover();
    if (this.#phase === "serving") this.#proof.beat();
    else this.learners.ping(this.#traffic.lastProposed);
  }

  /**
   * Before it serves, a leader waits initLimit for each of its quorums (quorum.md 14.2). It waits
   * longer for syncs that are under way, because the next epoch would only begin them again.
   */
  #checkPhase(): void {
    if (this.#phase === "syncing" && this.#isDeserted()) {
      return this.#state.resign("too few voters have stayed for their sync, and one looks again");
    }
    const limit = this.#state.initMs;
    if (this.#phase === "serving" || this.#state.now - this.#phaseSince <= limit) return;
    if (this.#phase === "syncing" && this.#areSyncsEnough()) return;
    this.#state.resign(`no quorum within ${limit} ms while ${this.#phase}`);
  }

  /**
   * A looking voter joins only a leader that a quorum follows. So it cannot come back to complete
   * that quorum, for example to get a snapshot after it has refused its DIFF.
   */
  #isDeserted(): boolean {
    const state = this.#state;
    const { sid: own, tickMs } = state.options;
    const isAnyOutside = [...this.#looking]
      .some(([sid, at]) => state.now - at > tickMs && !state.has(sid));
    const linked = Array.from(state.links.values(), ({ sid }) => sid);
    return isAnyOutside && !state.quorums.holds(new Set([own, ...this.#newLeaderAcks, ...linked]));
  }

  /**
   * Whether the syncs under way would complete a quorum. A learner that is silent after NEWLEADER
   * may be writing or dead. It is taken for dead if another voter cannot join us (quorum.md 6.13).
   */
  #areSyncsEnough(): boolean {
    const state = this.#state;
    const isLongAgo = (time: Millis): boolean => state.now - time > state.initMs;
    const isAnyLeftOut = [...this.#looking].some(([sid, at]) => isLongAgo(at) && !state.has(sid));
    const storing = state.at("newLeader").filter((l) => !isAnyLeftOut || !isLongAgo(l.heardAt));
    const coming = [...state.at("catchingUp"), ...storing].filter((l) => this.#isNeeded(l));
    return this.#newLeaderAcks.has(state.options.sid) &&
      state.quorums.holds(new Set([...this.#newLeaderAcks, ...coming.map(({ sid }) => sid)]));
  }

  /** Whether enough of these learners are followers that answer in time. */
  #hasQuorum(learners: Iterable<LearnerLink> = this.#state.links.values()): boolean {
    const followers = [...learners].filter(({ isObserver }) => !isObserver);
    return this.#quorumUntil(followers.map((l) => [l.sid, l.syncedUntil])) > this.#state.now;
  }

  /**
   * A learner that got a snapshot while the epoch was being established may need a later one, when
   * it can be spared.
   */
  #cover(): void {
    const learner = this.#state.at("serving").find(({ isUncovered }) => isUncovered);
    if (learner === undefined) return;
    // One that is still being synced cannot acknowledge in its place.
    if (!this.#hasQuorum(this.#state.followers.filter((other) => other !== learner))) return;
    this.learners.dismiss(learner, "has older files");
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
