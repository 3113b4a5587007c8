// A leader and its quorum port: carries out what zab/leader/leader.ts orders. Listens, syncs learners, logs,
// commits, and owns the sessions. ordering.ts turns requests of clients and learners into txns.
//
// Must agree with Java's Leader, LearnerHandler and LeaderZooKeeperServer. A learner that sends
// invalid packets, or reads too slowly, loses its link. Nothing else is affected.

import { type Address, listenerText } from "../../../base/address.ts";
import { assert, unreachable } from "../../../base/assert.ts";
import type { Fault } from "../../../base/errors.ts";
import { type Epoch, hex, type SessionId, type Sid, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Clock, Closable, Link } from "../../../ports.ts";
import {
  type Backend,
  expiryRequest,
  LOCAL,
  moveRequest,
  type Request,
} from "../../requests/request.ts";
import type { Server } from "../../requests/server.ts";
import type { SessionTracker } from "../../requests/sessions.ts";
import { Sizes, type Tally } from "../../requests/stats.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { CatchUpPlan } from "../../zab/serving/catch_up.ts";
import { Leader } from "../../zab/leader/leader.ts";
import type {
  ForwardedRequest,
  LeaderEffect,
  LeaderEvent,
  LeaderOptions,
  LearnerView,
} from "../../zab/leader/events.ts";
import {
  configOf,
  lastOf,
  PROBE_SESSION,
  URGENT_PROBE,
  type ZxidRun,
} from "../../../codec/wire/packets.ts";
import { listenAtAny } from "../links/listen_any.ts";
import { ConnectedLearner, type LearnerMeters, leastWanted } from "./connected_learner.ts";
import { LearnerSyncs } from "./learner_syncs.ts";
import { MachineLoop } from "../machine_loop.ts";
import { PacketLink } from "../links/packet_link.ts";
import { HandOver, type HandOverResult } from "./hand_over.ts";
import { Ordering } from "./ordering.ts";
import { AckSample, addAges, OwnAcks } from "./own_acks.ts";
import { type MemberContext, type Role, type RoleContext, saveEpoch, serverFor } from "./role.ts";

/** What the leader's machine must know beyond what is on disk, and the options of the links. */
export interface LeaderRoleOptions
  extends Omit<LeaderOptions, "acceptedEpoch" | "currentEpoch" | "lastZxid"> {
  /** Where to listen for learners. */
  readonly bind: readonly Address[];
  readonly forceSnapshot: boolean;
  /** Longest buffer that is accepted in a packet. */
  readonly packetLimit: number;
  readonly keepAlive: boolean;
  /** `leader.ackLoggingFrequency`: the acks of one txn in this many are timed; 0: of none. */
  readonly ackSampling: number;
  /** `leaderServes`: with false, clients must connect to other members. */
  readonly servesClients: boolean;
}

/** Most links at a time. Each costs memory before the learner has said who it is. */
const LINKS_MAX = 2000;
/** Longest buffer in a packet of a learner that is not synced yet. It needs 20 bytes. */
const INTRODUCTION_MAX = 1024;
/** From this many COMMITs on, sending them early is worth an extra write to the link. */
const LONG_RUN = 32;

/** What exists once the leader serves. */
interface Serving {
  readonly server: Server;
  readonly tracker: SessionTracker;
}

export class LeaderRole implements Role, Backend {
  readonly role = "leader";
  /** Bytes of the proposals. */
  readonly proposalSizes: Sizes = new Sizes();
  readonly #context: RoleContext;
  readonly #member: MemberContext;
  readonly #options: LeaderRoleOptions;
  readonly #clock: Clock;
  readonly #leader: Leader;
  readonly #learners = new Map<number, ConnectedLearner>();
  readonly #syncs: LearnerSyncs;
  readonly #loop: MachineLoop<LeaderEvent, LeaderEffect>;
  /** False: another program has the quorum port. */
  hasPort = true;
  #listeners: Closable[] = [];
  #nextLink = 1;
  #serving: Serving | null = null;
  readonly #ordering: Ordering;
  readonly #proposals: Tally;
  readonly #commits: Tally;
  readonly #quorumLatency: Tally;
  readonly #ownAcks: OwnAcks;
  readonly #revalidations: Tally;
  /** When the current chunk arrived: the clock is read once for all its packets. */
  #heardAt: Instant;
  /** When a quorum was last known to follow. */
  #quorumHeardAt: Millis = -Infinity;
  #handOver: HandOver | null = null;
  /** If the role ends now, that is on purpose: learners still get what was sent to them. */
  #isEndPlanned = false;
  #isOver = false;

  constructor(context: RoleContext, member: MemberContext, options: LeaderRoleOptions) {
    this.#context = context;
    this.#member = member;
    this.#options = options;
    this.#clock = context.newClock();
    this.#heardAt = this.#clock.now();
    this.#proposals = context.tally("proposal_count");
    this.#commits = context.tally("commit_count");
    this.#quorumLatency = context.tally("quorum_ack_latency");
    this.#ownAcks = new OwnAcks(
      context,
      new AckSample(context, options.sid, options.ackSampling),
    );
    this.#revalidations = context.tally("revalidate_count");
    const { tree, store, earlierSyncs } = context.replica;
    const { accepted, current } = member.epochs;
    this.#leader = new Leader({
      ...options,
      earlierSyncs,
      acceptedEpoch: accepted,
      currentEpoch: current,
      lastZxid: tree.lastZxid,
    }, store.durable);
    this.#syncs = new LearnerSyncs(context, this.#clock, options, this.#learners, {
      role: "leader",
      membership: () => this.#leader.membership,
      learners: () => this.#leader.learners.views(),
      planned: (link, learner, plan) => this.#planned(link, learner, plan),
      streamed: (link) => this.#step({ type: "streamed", link }),
      taken: (link, now) => this.#leader.learners.taken(link, now),
      close: (link, why) => this.#close(link, why),
    });
    this.#loop = new MachineLoop(this.#leader, this.#clock, {
      perform: (effect) => this.#do(effect),
      woken: () => {
        this.#quorumHeardAt = this.#leader.quorumHeardAt ?? this.#quorumHeardAt;
        this.#step({ type: "time" });
        if (this.#loop.isRunning) this.#syncs.check();
      },
      busy: () => context.busy(),
      failed: (fault) => this.#failed(fault),
    });
    this.#ordering = new Ordering(this.#leader, this.#loop, member, context.note);
  }

  get server(): Server | null {
    return this.#serving?.server ?? null;
  }

  /** The newest epoch that a voter is known to have promised. */
  get promised(): Epoch {
    return this.#leader.promised;
  }

  get phase(): string {
    const { phase } = this.#leader;
    if (phase === "serving" || phase === "over") return "broadcast";
    return phase === "syncing" ? "synchronization" : "discovery";
  }

  /** Syncs that wait for a commit or for a quorum to answer. */
  get pendingSyncs(): number {
    return this.#leader.traffic.pendingSyncs;
  }

  get logNeededFrom(): Zxid | null {
    return this.#leader.learners.logNeededFrom;
  }

  learners(): LearnerView[] {
    return this.#leader.learners.views();
  }

  /** The link of a learner, with its counts. */
  connectionOf({ link }: LearnerView): ConnectedLearner | null {
    return this.#learners.get(link) ?? null;
  }

  start(): void {
    assert(!this.#loop.isRunning && !this.#isOver, "a role begins once");
    this.#loop.start();
    this.durable(this.#context.replica.store.durable);
    const { bind, keepAlive } = this.#options;
    this.#listeners = listenAtAny(
      this.#context.network,
      bind,
      { keepAlive },
      {
        accepted: (link) => this.#accepted(link),
        missed: (at, { message: why }) =>
          this.#context.note("warn", "leader", "cannot listen at one of the addresses", {
            at: listenerText(at),
            why,
          }),
        settled: (fault) => {
          this.hasPort = fault === null;
          if (fault !== null) this.stop(`the quorum port: ${fault.message}`);
          else this.#step({ type: "started" });
        },
      },
    );
  }

  /** Whether the synced followers could lead and have room on their disks. */
  get hasRoomElsewhere(): boolean {
    return this.#leader.hasRoomElsewhere;
  }

  get followersInTime(): Sid[] {
    return this.#leader.followersInTime;
  }

  /** Whether there is still a quorum without the followers whose disks are low. */
  get hasRoomWithoutLow(): boolean {
    return this.#leader.hasRoomWithoutLow;
  }

  get isPaused(): boolean {
    return this.#ordering.isPaused;
  }

  /** Why this leader cannot hand over, to judge by its links; null: it can. */
  whyNoHandOver(successor: Sid | null): string | null {
    if (this.isPaused) return "this server is stopping, or handing over already";
    return this.#leader.whyLeadOn(successor);
  }

  /**
   * Proposes no more requests, and finishes the open proposals (hand_over.ts). Then the caller must
   * end the role, or call {@link goOn} if the result is `late`.
   */
  finish(successor: Sid | null, done: (result: HandOverResult) => void): void {
    assert(this.#serving !== null && !this.isPaused, "a leader hands over while it serves");
    const leader = this.#leader;
    this.orderSubmitted();
    this.#ordering.pause();
    this.#handOver = new HandOver(
      {
        get outstandingCount() {
          return leader.traffic.outstandingCount;
        },
        hasAll: (sid) => leader.traffic.hasAll(sid),
        favour: (sid) => {
          const txn = this.#ordering.emptyTxn(this.#now());
          if (txn !== null) this.#step({ type: "favoured", sid, txn });
        },
      },
      successor,
      this.#context.newClock(),
      done,
    );
    if (this.#isOver) this.#handOver.end("ended");
    this.#context.busy();
  }

  goOn(): void {
    this.#handOver = null;
    this.#ordering.resume(this.#now());
  }

  /** Steps down so that another member can lead. What was sent to followers still reaches them. */
  handOver(why: string): void {
    this.#isEndPlanned = true;
    this.stop(why);
  }

  /** The election heard a voter that looks for a leader (quorum.md 7.8). */
  voterLooks(sid: Sid, isCandidate: boolean): void {
    if (this.#isOver) return;
    this.#step({ type: "voterLooks", sid, isCandidate });
    if (this.#isOver) this.#context.tally("quit_leading_due_to_disloyal_voter").add(1);
  }

  durable(upTo: Zxid): void {
    const now = this.#now();
    this.#ownAcks.durable(upTo, now.wall);
    this.#step({ type: "durable", upTo }, now);
  }

  orderSubmitted(): void {
    if (this.#ordering.hasWaiting) this.#ordering.orderSubmitted(this.#now());
  }

  flushTurn(): void {
    this.#handOver?.look();
    for (const learner of this.#learners.values()) {
      if (learner.stream === null) learner.flush(this.#clock);
      else this.#syncs.send(learner.link, learner, learner.stream);
      if (learner.packets.isFull) this.#syncs.checkLag(learner, this.#leader.traffic);
    }
  }

  stop(why: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#loop.stop();
    this.#ordering.close();
    for (const listener of this.#listeners) listener.close();
    for (const learner of this.#learners.values()) {
      learner.cancelSync();
      const isPlanned = this.#isEndPlanned || this.#handOver !== null;
      if (isPlanned && learner.stream === null) learner.packets.end();
      else learner.packets.destroy();
    }
    this.#learners.clear();
    this.#handOver?.end("ended");
    this.#context.holdClients(this.#leader.quorumHeardAt ?? this.#quorumHeardAt);
    this.#serving = null;
    const { replica } = this.#context;
    // What we logged is our history, committed or not: the next leader decides (ZOOKEEPER-2845).
    replica.catchUpWithLog([...this.#leader.traffic.outstanding].map(({ txn }) => txn));
    this.#context.ended(why);
  }

  // ---- what our own clients ask (Backend) -------------------------------------------------------

  holdsLease(now: Millis): boolean {
    return this.#leader.holdsLease(now);
  }

  provedAt(now: Millis): Millis {
    return this.#leader.provedAt(now);
  }

  renewLeases(): void {
    this.#step({ type: "proofWanted" });
  }

  submit(request: Request): void {
    this.#ordering.submit(request);
    this.#context.busy();
  }

  revalidate(sessionId: SessionId, timeoutMs: Millis): void {
    const isAlive = this.#renew(sessionId, timeoutMs);
    if (isAlive) this.submit(moveRequest(sessionId, LOCAL));
    this.server?.revalidated(sessionId, isAlive);
  }

  sync(request: Request): void {
    this.#ordering.submit(request);
    this.#context.busy();
  }

  // ---- links --------------------------------------------------------------------------------------

  #accepted(accepted: Link): void {
    if (!this.#loop.isRunning) return accepted.destroy();
    if (this.#learners.size >= LINKS_MAX && !this.#makeRoom()) return accepted.destroy();
    const link = this.#nextLink++;
    const packets = new PacketLink(accepted, INTRODUCTION_MAX, {
      heard: () => {
        this.#heardAt = this.#now();
        this.#leader.learners.heard(link, this.#heardAt.mono);
        this.#context.heardMember();
      },
      packet: (packet) => {
        if (packet.type === PacketType.ACK) this.#countAcks(link, packet.zxid, packet.zxid);
        this.#step({ type: "packet", link, packet }, this.#heardAt);
      },
      batch: (packets) => this.#step({ type: "batch", link, packets }, this.#heardAt),
      acks: (run) => {
        this.#countAcks(link, run.first, lastOf(run));
        this.#step({ type: "acks", link, run }, this.#heardAt);
      },
      drained: () => {
        this.#learners.get(link)?.drained(this.#now().mono);
        this.#context.busy();
      },
      closed: (why) => this.#lost(link, why),
    });
    this.#learners.set(link, new ConnectedLearner(link, packets, this.#now().wall));
    this.#step({ type: "linked", link, remote: packets.remote });
    packets.attach();
  }

  #countAcks(link: number, first: Zxid, last: Zxid): void {
    const learner = this.#learners.get(link);
    if (learner === undefined) return;
    if (learner.syncedBy !== null) return this.#countSynced(learner, first);
    if (learner.meters === null) return;
    const { acks } = learner.meters;
    for (const zxid of acks.within(first, last)) {
      const txn = this.#leader.traffic.proposed(zxid);
      if (txn !== undefined) acks.add(txn.header.time, this.#heardAt.wall);
    }
  }

  /** The ACK of NEWLEADER ends a sync. */
  #countSynced(learner: ConnectedLearner, zxid: Zxid): void {
    if (zxid !== zxidOf(this.#leader.epoch, 0n)) return;
    const by = learner.syncedBy;
    learner.syncedBy = null;
    if (by !== null) this.#countSyncs(by);
  }

  /** Counts the syncs in progress, when one begins or ends. */
  #countSyncs(by: "diff" | "snap"): void {
    let count = 0;
    for (const { syncedBy } of this.#learners.values()) if (syncedBy === by) count += 1;
    this.#context.tally(`inflight_${by}_count`).add(count);
  }

  #makeRoom(): boolean {
    const oldest = leastWanted(this.#leader.learners.views(), this.#leader.membership);
    if (oldest === undefined) return false;
    this.#close(oldest.link, "there are too many links");
    return true;
  }

  #lost(link: number, why: string): void {
    const learner = this.#syncs.forget(link);
    if (learner === null) return;
    this.#context.note("info", "leader", "GOODBYE: a learner disconnected", {
      learner: learner.packets.remote,
      why,
    });
    this.#step({ type: "unlinked", link });
  }

  #drop(link: number, why: string): void {
    const learner = this.#syncs.forget(link);
    if (learner === null) return;
    this.#context.note("warn", "leader", "GOODBYE: closing the link of a learner", {
      learner: learner.packets.remote,
      why,
    });
    learner.packets.destroy();
  }

  /** Like {@link #drop}, but also tells the state machine. */
  #close(link: number, why: string): void {
    this.#drop(link, why);
    this.#step({ type: "unlinked", link });
  }

  #dismiss(link: number, why: string): void {
    const learner = this.#syncs.forget(link);
    if (learner === null) return;
    learner.packets.end();
    this.#context.note("info", "leader", why, { learner: learner.packets.remote });
  }

  // ---- the machine --------------------------------------------------------------------------------

  #step(event: LeaderEvent, now?: Instant): void {
    this.#loop.step(event, now);
  }

  /** Has no closures: V8 would allocate their variables for every effect. */
  #do(effect: LeaderEffect): void {
    switch (effect.type) {
      case "packet":
        return this.#learners.get(effect.link)?.packets.send(effect.packet);
      case "propose":
        return this.#propose(effect.txns, effect.to);
      case "commits":
        return this.#sendCommits(effect.link, effect.run);
      case "commit":
        return this.#commit(effect.txns, effect.designated);
      case "measured":
        return this.#ordering.measured(this.#now());
      case "synced":
        return this.#serving?.server.synced();
      case "requests":
        return this.#requests(effect.link, effect.requests);
      case "touch":
        for (const { sessionId, timeout } of effect.sessions) {
          this.#serving?.tracker.extend(sessionId, timeout, this.#now().mono);
        }
        return;
      case "revalidate":
        return this.#revalidate(effect.link, effect.sessionId, effect.timeoutMs);
      case "save":
        return saveEpoch(this.#context, this.#member, effect, this.#loop);
      case "catchUp":
        return this.#syncs.plan(effect);
      case "streamLog":
        return this.#syncs.beginLog(effect);
      case "stream":
        return this.#syncs.begin(effect);
      case "established":
        return this.#establish(effect.epoch);
      case "named":
        return this.#member.configSeen(effect.configText);
      case "activate":
        return this.#activate(effect.configText, null, zxidOf(this.#leader.epoch, 0n));
      case "covered":
        return this.#syncs.covered(effect.link);
      case "drop":
        return this.#drop(effect.link, effect.why);
      case "dismiss":
        return this.#dismiss(effect.link, effect.why);
      case "warn":
        return this.#context.note("warn", "leader", effect.text, {
          learner: this.#learners.get(effect.link)?.packets.remote ?? null,
        });
      case "resign":
        return this.stop(effect.why);
      default:
        return unreachable(effect);
    }
  }

  /** Steps down: another leader is better than one that cannot carry out its decisions. */
  #failed(fault: Fault): void {
    this.#context.note("error", "leader", "stepping down as leader", {
      why: fault.message,
      code: fault.code,
    });
    this.stop(fault.message);
  }

  // ---- serving ------------------------------------------------------------------------------------

  #establish(epoch: Epoch): void {
    const { tree } = this.#context.replica;
    this.#member.established(epoch);
    this.#context.note("info", "leader", "Have quorum of supporters", {
      epoch,
      lastZxid: hex(tree.lastZxid),
    });
    this.#open(epoch);
  }

  #open(epoch: Epoch): void {
    const context = this.#context;
    const { tree } = context.replica;
    const tracker = context.newTracker();
    tracker.load(tree.sessions, this.#now().mono);
    const hasSpace = (): boolean => this.#member.takesData;
    const prepare = context.newPrepare(tree, tracker, hasSpace, {
      plan: (asked, zxid) =>
        this.#member.planReconfig(asked, zxid, (next) => this.#leader.hasSynced(next)),
    });
    prepare.nextZxid = zxidOf(epoch, 1n);
    prepare.room.hasQuorum = () => this.#leader.hasMemoryWithoutLow;
    if (!this.#options.servesClients) context.replica.hold?.closeAll("not_serving");
    const server = serverFor(context, epoch, this, tracker);
    this.#serving = { server, tracker };
    this.#ordering.open(prepare);
    this.#closeOrphans();
    context.serve(server, this.#options.servesClients);
  }

  /**
   * Ephemerals whose session is gone. Java removes them on the leader alone, which makes trees
   * differ; a closeSession removes them everywhere (ZOOKEEPER-1367, 4837).
   */
  #closeOrphans(): void {
    const { replica: { tree }, note } = this.#context;
    for (const sessionId of tree.endedOwners()) {
      this.submit(expiryRequest(sessionId, { name: "orphans" }));
    }
    const znodes = tree.unexpiringCount;
    if (znodes === 0) return;
    const hint = "set extendedTypesEnabled=true on all members";
    note("warn", "peer", "znodes with a TTL do not expire while this server leads", {
      znodes,
      hint,
    });
  }

  #propose(txns: readonly Txn[], to: readonly { readonly link: number }[]): void {
    const { store } = this.#context.replica;
    for (const { link } of to) this.#learners.get(link)?.packets.sendProposals(txns);
    this.#proposals.add(txns.length);
    this.#ownAcks.logged(txns);
    for (const txn of txns) {
      if (!this.#loop.isRunning) return;
      this.proposalSizes.add(txn.bytes.length);
      store.append(txn);
    }
  }

  /**
   * Sends at once if a client of this follower waits, or if the run is long. The follower then
   * applies the txns while the leader does.
   */
  #sendCommits(link: number, run: ZxidRun): void {
    const learner = this.#learners.get(link);
    if (learner === undefined) return;
    learner.packets.sendRun(PacketType.COMMIT, run);
    if (learner.lastRequested >= run.first || run.count >= LONG_RUN) learner.flush(this.#clock);
  }

  #commit(txns: readonly Txn[], designated: Sid | null): void {
    const { replica } = this.#context;
    const serving = this.#serving;
    assert(serving !== null, "only a serving leader commits");
    this.#commits.add(txns.length);
    const { now } = this.#loop;
    addAges(this.#quorumLatency, txns, now.wall);
    for (const txn of txns) {
      if (!this.#loop.isRunning) return;
      replica.commit(txn, serving.server, now);
    }
    const last = txns[txns.length - 1];
    this.#ordering.applied(last.header.zxid);
    if (designated !== null) this.#activate(configOf(last), designated, last.header.zxid);
  }

  /**
   * May end this role. What was sent to learners before that must still reach them (quorum.md 8.6).
   */
  #activate(text: string, designated: Sid | null, zxid: Zxid): void {
    this.#isEndPlanned = true;
    this.#member.configCommitted(text, designated, zxid);
    this.#isEndPlanned = false;
  }

  #requests(link: number, forwarded: readonly ForwardedRequest[]): void {
    const owner = this.#learners.get(link);
    if (owner === undefined) return;
    const requests = forwarded.map((request): Request => {
      const { sessionId, cxid, op, body, auth } = request;
      return { sessionId, cxid, op, body, auth, owner };
    });
    this.#ordering.order(requests, this.#loop.now);
  }

  /** The answer does not wait for the txn of the move, because a slow disk must fail no handshake. */
  #revalidate(link: number, sessionId: SessionId, timeoutMs: Millis): void {
    const learner = this.#learners.get(link);
    if (learner === undefined) return;
    if (sessionId === PROBE_SESSION) {
      return this.#step({ type: "probed", link, isUrgent: timeoutMs === URGENT_PROBE });
    }
    this.#revalidations.add(1);
    const valid = this.#renew(sessionId, timeoutMs);
    this.#step({ type: "revalidated", link, sessionId, valid });
    if (valid) this.#ordering.order([moveRequest(sessionId, learner)], this.#loop.now);
  }

  /** False: the session has ended. Its owner changes with the txn of the move (quorum.md 7.17). */
  #renew(sessionId: SessionId, timeoutMs: Millis): boolean {
    return this.#serving?.tracker.touch(sessionId, timeoutMs, this.#now().mono) ?? false;
  }

  // ---- syncing learners -----------------------------------------------------------------------------

  #planned(link: number, learner: ConnectedLearner, plan: CatchUpPlan): void {
    if (learner.sid !== null) learner.meters = this.#metersOf(learner.sid);
    learner.syncedBy = plan.syncMode === "snap" ? "snap" : "diff";
    this.#context.tally(`${learner.syncedBy}_count`).add(1);
    this.#countSyncs(learner.syncedBy);
    this.#member.syncing(plan.syncMode);
    this.#step({ type: "planned", link, plan });
  }

  #metersOf(sid: Sid): LearnerMeters {
    const context = this.#context;
    return {
      queueSize: context.keyed("learner_handler_qp_size", String(sid)),
      queueTime: context.keyed("learner_handler_qp_time_ms", String(sid)),
      acks: new AckSample(context, sid, this.#options.ackSampling),
    };
  }

  #now(): ReturnType<Clock["now"]> {
    return this.#clock.now();
  }
}
