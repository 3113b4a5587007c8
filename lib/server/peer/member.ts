// A member of an ensemble: looks for a leader, then leads, follows or observes, then looks again.
//
//   looking --decided--> leading | following | observing --ended--> looking
//
// Elections are links/election.ts, the roles are roles/leader.ts and roles/learner.ts. Must agree with
// QuorumPeer.run (quorum.md 0.5).

import type { EmptyStart } from "../admin/empty_member.ts";
import { selfTestLine } from "../admin/self_test_report.ts";
import type { ProcessReport } from "../admin/process_report.ts";
import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { ExitCode, type Fault, isFault, plainReason } from "../../base/errors.ts";
import { type Epoch, hex, type Sid, type Zxid } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import { FewLines } from "../../base/rarely.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Clock, Disk, Network } from "../../ports.ts";
import type { ReconfigAsked, ReconfigPlan } from "../requests/request.ts";
import type { Epochs } from "../store/store.ts";
import type { Tree } from "../tree/tree.ts";
import type { SyncMode } from "../zab/serving/catch_up.ts";
import type { MembershipChange } from "../zab/changeover.ts";
import { Departures } from "../zab/election/departures.ts";
import { ServerState, type Vote } from "../zab/election/election.ts";
import type { EpochFile } from "../zab/leader/events.ts";
import { type MayStandAlone, Quorums } from "../zab/quorums.ts";
import type { Config, Membership } from "../config/config.ts";
import { Candidacy } from "./candidacy.ts";
import { CurrentRole, type Succession } from "./current_role.ts";
import { DiskRoom } from "./disk_room.ts";
import { EmptyVoter } from "./empty_voter.ts";
import { type Master, ObserverMasters } from "./observer_masters.ts";
import { readOracle } from "./oracle.ts";
import { QuorumPort } from "./quorum_port.ts";
import { ElectionService } from "./links/election.ts";
import type { MemberSasl } from "./links/member_sasl.ts";
import { configIn, Memberships } from "./memberships.ts";
import { ReadOnlyMode } from "./read_only.ts";
import { LeaderRole } from "./roles/leader.ts";
import { LearnerRole } from "./roles/learner.ts";
import type { ObserverPort } from "./roles/observer_port.ts";
import type { MemberContext, Role, RoleContext } from "./roles/role.ts";
import type { Test } from "./self_test/routine.ts";
import type { SelfTest, TestedMember } from "./self_test/self_test.ts";
import { whyStay } from "./self_test/stepping_down.ts";
import { SilenceWatch } from "./silence_watch.ts";
import { StepDown, type SteppingMember } from "./step_down.ts";
import { VoterTests } from "./self_test/voter.ts";
import type { ConnectionTestPorts } from "./self_test/test_connection.ts";
import {
  bindAddresses,
  electionAddresses,
  electionPlace,
  electionServiceOptions,
  electorateOf,
  leaderRoleOptions,
  learnerRoleOptions,
  observerPortOptions,
  observes,
  quorumAddresses,
} from "./settings.ts";

/**
 * A role that ends sooner is followed by a pause, because the next role would probably end as well.
 * Each pause is longer than the last.
 */
const STABLE_MS: Millis = 2000;
const PAUSE_MIN: Millis = 50;
const PAUSE_MAX: Millis = 1000;

/** The tests that decide whether a leader steps down need a few seconds. Then the log tells. */
const STAYS_UNTOLD = 10;

export type RoleName = "looking" | "leading" | "following" | "observing";

export interface MemberHandler {
  /** This member has joined `epoch`: it leads it, or is synced with its leader. */
  established?(epoch: Epoch, role: RoleName): void;
  /** This leader has decided how to sync a learner. */
  syncing?(by: SyncMode): void;
  /** A role of this member is over. */
  roleEnded?(why: string): void;
}

/**
 * The next leader when a reconfig has named it: there is no election then (quorum.md 8.5 step 4d).
 */
interface Designation {
  readonly leader: Sid;
  readonly zxid: Zxid;
}

export class EnsembleMember implements MemberContext, Succession, TestedMember, SteppingMember {
  readonly current: CurrentRole;
  readonly stepDown: StepDown;
  readonly #context: RoleContext;
  readonly #config: Config;
  readonly #random: Random;
  readonly #handler: MemberHandler;
  readonly #clock: Clock;
  readonly #members: Memberships;
  /** Null without `oraclePath`. */
  readonly #oracle: MayStandAlone | null;
  readonly #election: ElectionService;
  readonly #room: DiskRoom;
  readonly #port: QuorumPort;
  readonly #tests: SelfTest;
  /** Each user adds its clock: the self-tests keep real time when a test moves the others. */
  readonly #connectionTestPorts: Omit<ConnectionTestPorts, "newClock">;
  readonly #candidacy: Candidacy;
  /** For how many looks of the self-test this leader has stayed although its flush hangs. */
  #stays = 0;
  /** Null: off. */
  readonly #readOnly: ReadOnlyMode | null;
  #epochs: Epochs = { accepted: 0n, current: 0n };
  /** Whether `acceptedEpoch` is being saved, and whether an election waits for that. */
  #promise: "none" | "saving" | "awaited" = "none";
  /** The newest epoch that a voter was known to have promised when a leadership of ours ended. */
  #epochFloor: Epoch = 0n;
  #vote: Vote | null = null;
  /** The vote of the last role that served, with its epoch. Held clients are from that time. */
  #served: Vote | null = null;
  /** The voters that have left the leader of that role. */
  #departures: Departures | null = null;
  readonly #masters: ObserverMasters;
  /** The server that this learner follows; for an observer it may be a follower. */
  #master: Master | null = null;
  #designated: Designation | null = null;
  /** Exists while this member has a learner's role. */
  #silence: SilenceWatch | null = null;
  /** It has left a silent leader for a newer one, and the next election has not begun yet. */
  #hasNewerLeader = false;
  readonly #startedAt: Instant;
  /** Why the last role has ended; empty once another one serves. */
  #lastEnd = "";
  /** Any client can ask for a reconfig that is refused. */
  readonly #refusals = new FewLines(60_000, 10);
  #roleBegan: Millis = 0;
  #pause: Millis = 0;
  #lookedAt: Millis = 0;
  /** Since when this server has not been part of a quorum; null while it is. */
  #unavailableSince: Millis | null = null;
  /** Exists from the first election on an empty disk until the first sync is durable. */
  #empty: EmptyVoter | null = null;
  /** This member has voted without data, and its leader may lack writes. */
  #missingWrites: EmptyStart | null = null;
  /** Number of znodes at the start of this server if its database was empty; else null. */
  #beganEmptyWith: number | null = null;

  constructor(
    context: RoleContext,
    config: Config,
    ports: {
      readonly disk: Disk;
      readonly random: Random;
      /** A network without SASL: the election port runs the SASL exchange itself. */
      readonly network: Network;
      readonly sasl: MemberSasl | null;
      readonly tests: SelfTest;
    },
    handler: MemberHandler,
  ) {
    const { note } = context;
    const { network, sasl } = ports;
    this.#context = context;
    this.#config = config;
    this.#random = ports.random;
    this.#handler = handler;
    this.current = new CurrentRole(context, this);
    this.#clock = context.newClock();
    this.stepDown = new StepDown(this, context.newClock());
    this.#tests = ports.tests;
    this.#connectionTestPorts = { network, sasl };
    this.#startedAt = this.#clock.now();
    this.#room = new DiskRoom(context.replica.store, note);
    this.#port = new QuorumPort(network, context.newClock(), note);
    this.#readOnly = config.readOnlyModeEnabled
      ? new ReadOnlyMode(context, config.tickTimeMs)
      : null;
    this.#masters = new ObserverMasters(config, ports.random);
    this.#members = new Memberships(config, ports.disk, note, context.replica.store);
    const { tree } = context.replica;
    this.#members.remember(configIn(tree), tree.lastZxid);
    this.#candidacy = new Candidacy({
      sid: config.sid,
      members: this.#members,
      port: this.#port,
      room: this.#room,
      replica: context.replica,
    });
    this.#oracle = config.oraclePath === null
      ? null
      : readOracle(config.oraclePath, ports.disk, note);
    this.#election = new ElectionService(
      {
        network,
        note,
        newClock: () => context.newClock(),
        sasl,
      },
      this.#electorate(),
      (sid) => this.#electionAddresses(sid),
      electionServiceOptions(config),
      {
        decided: (vote, state) => this.#decided(vote, state),
        voterLooks: (sid, isCandidate) => this.leaderRole?.voterLooks(sid, isCandidate),
        newerConfig: (text) => this.#gossiped(text),
        notified: (from, notification, mayBeOld) => {
          this.#empty?.step({ type: "notified", from, notification, mayBeOld });
          this.#silence?.notified(from, notification);
          if (this.#electorate().voters.has(from)) {
            this.#departures?.notified(from, notification, this.#clock.now().mono);
          }
        },
        absent: (sid) => this.#empty?.step({ type: "absent", sid }),
        heardLooking: (sid) => this.#tests.voters.get(sid)?.looks(),
        heardSettled: (leader, epoch) => {
          const isOldReign = leader === this.#served?.leader && epoch === this.#served.peerEpoch;
          if (isOldReign && this.current.role === null) context.replica.hold?.othersFollowOn();
        },
        connectionTested: (isConsulted) => {
          if (isConsulted) this.#tests.renew(0);
          return selfTestLine(this.#tests.report);
        },
        fatal: (fault) => context.fatal(fault, ExitCode.electionPort),
      },
    );
  }

  /** Faults: CORRUPT, when the epoch files contradict the log. */
  start(): void {
    const { replica } = this.#context;
    this.#epochs = replica.store.epochs();
    this.#unavailableSince = this.#clock.now().mono; // the first election counts, as in Java
    this.treeReplaced(replica.tree);
    this.#beganEmptyWith = replica.tree.lastZxid > 0n ? null : replica.tree.nodeCount;
    this.#election.start();
    this.#tests.include(this);
    this.#look();
  }

  stop(): void {
    this.#clock.wakeAt(null, () => {});
    this.stepDown.stop();
    this.#silence?.stop();
    this.#empty?.stop();
    this.#readOnly?.end();
    this.#port.stop();
    this.#election.stop();
  }

  /** Call this about once a second, and when the disk runs low or has room again. */
  lookAtSpace(): void {
    this.#members.save();
    this.#room.look(this.leaderRole, this.#clock.now().mono, () => this.whyStay() === null);
  }

  // ---- the self-test ----------------------------------------------------------------------------

  readonly portTest: Test = {
    about: { code: "port-closed", other: null },
    run: (done) => {
      const end = (why: string | null): void =>
        done({ failure: why === null ? null : { ...this.portTest.about, why } });
      const at = this.#ownQuorumPort;
      if (at.length === 0) return end(null);
      if (!this.#election.isListening) return end("it does not listen on its election port");
      if (this.roleName !== "following") return end(null);
      this.#port.test(at, (fault) => end(fault && `its quorum port: ${plainReason(fault)}`));
    },
  };

  otherVoters(): Sid[] {
    const { voters } = this.#quorums;
    const { sid } = this.#config;
    return voters.has(sid) ? [...voters].filter((other) => other !== sid) : [];
  }

  newTests(sid: Sid, newClock: () => Clock): VoterTests {
    return new VoterTests(
      sid,
      { ...this.#connectionTestPorts, newClock },
      {
        election: () => this.#electionAddresses(sid),
        // While this member looks, it does not know who leads.
        quorum: () =>
          (this.leader ?? sid) === sid ? [] : quorumAddresses(this.#members.naming(sid), sid),
        connectTimeoutMs: this.#config.electionConnectTimeoutMs,
      },
    );
  }

  tested(): void {
    const { doesDiskHang, doesLogHang } = this.#tests;
    if (this.#election.election.state === ServerState.looking) {
      if (doesDiskHang !== this.#candidacy.isAsideForDisk) this.#look();
    } else if (doesLogHang && this.leaderRole !== null) return this.#leaveHungLog(this.leaderRole);
    this.#stays = 0;
  }

  #leaveHungLog(leader: LeaderRole): void {
    const { note } = this.#context;
    const hint = "check the disk of dataLogDir";
    const why = this.whyStay();
    if (why === null) {
      const why = "a flush of the log hangs, and the others are a quorum";
      note("error", "leader", "stepping down as leader", { why, hint });
      return leader.handOver(why);
    }
    if (++this.#stays !== STAYS_UNTOLD) return;
    note("error", "leader", "a flush of the log hangs, but this server still leads", { why, hint });
  }

  standAside(): void {
    this.#candidacy.steppedDown();
  }

  /** The roles of the followers began a little later than ours. */
  get isRoleYoung(): boolean {
    return this.roleMs < 1.25 * STABLE_MS;
  }

  whyStay(): string | null {
    const quorums = this.#quorums;
    const sids = this.leaderRole?.followersInTime ?? [];
    const isQuorum = (some: ReadonlySet<Sid>): boolean => quorums.holds(some);
    return whyStay(this.#config.sid, { sids, isQuorum }, this.#tests);
  }

  /** Without the oracle: ours does not say what the other voter may do. */
  get #quorums(): Quorums {
    return new Quorums(this.#members.committed, this.#members.lastSeen);
  }

  get #ownQuorumPort(): Address[] {
    const { sid, isObserver } = this.#config;
    const places = isObserver ? [] : quorumAddresses(this.#members.naming(sid), sid);
    return bindAddresses(this.#config, places);
  }

  // ---- what operators see -----------------------------------------------------------------------

  get tree(): Tree {
    return this.#context.replica.tree;
  }

  get membership(): Membership {
    return this.#members.committed;
  }

  /** The committed membership, and a proposed one. */
  get memberships(): Membership[] {
    const { committed, lastSeen } = this.#members;
    return lastSeen === null ? [committed] : [committed, lastSeen];
  }

  get processReport(): ProcessReport {
    const { wall, mono } = this.#startedAt;
    const emptyStart = this.#empty?.wait ?? this.#missingWrites;
    const start = `${wall}+${mono}`;
    return { sid: this.#config.sid, start, lastEnd: this.#lastEnd, emptyStart };
  }

  /** The sid of the leader: our own when this server leads, null while it looks. */
  get leader(): Sid | null {
    return this.current.role === null ? null : this.#vote?.leader ?? null;
  }

  /** The current role, whether it serves already or not. */
  get roleName(): RoleName {
    const { role } = this.current;
    if (role === null) return "looking";
    if (role instanceof LeaderRole) return "leading";
    return role instanceof LearnerRole && role.role === "observer" ? "observing" : "following";
  }

  /** How long the current role has lasted. */
  get roleMs(): Millis {
    return this.#clock.now().mono - this.#roleBegan;
  }

  /** The phase of the current role; empty between two roles. */
  get phase(): string {
    return this.current.role?.phase ?? "";
  }

  /** The current role if this member leads. */
  get leaderRole(): LeaderRole | null {
    const { role } = this.current;
    return role instanceof LeaderRole ? role : null;
  }

  /** The port for observers, on a follower that serves them. */
  get observerPort(): ObserverPort | null {
    const { role } = this.current;
    return role instanceof LearnerRole ? role.observers : null;
  }

  /** The member that an observer is connected to; null when this server does not observe. */
  get master(): Sid | null {
    return this.roleName === "observing" ? this.#master?.sid ?? null : null;
  }

  /** Moves this observer to another master, at once. False: it cannot go there. */
  moveTo(master: Sid): boolean {
    if (this.roleName !== "observing") return false;
    if (!this.#masters.prefer(master, this.#members.committed)) return false;
    if (master !== this.master) this.current.role?.stop("an operator named another master");
    return true;
  }

  // ---- elections --------------------------------------------------------------------------------

  /** Whether a quorum has lost the leader with which this member served last. */
  get hasQuorumLeft(): boolean {
    const { sid, isVoter, isQuorum } = this.#electorate();
    const others = this.#departures?.voters(this.#clock.now().mono) ?? [];
    return isQuorum(new Set(isVoter ? [sid, ...others] : others));
  }

  #look(): void {
    this.#candidacy.looked(this.#tests.doesDiskHang);
    this.#port.whenKnown(this.#ownQuorumPort, () => {
      if (this.current.role === null) this.#startElection();
    });
  }

  #startElection(): void {
    const { isStopped, replica, note } = this.#context;
    if (isStopped) return;
    // The next role would not know of that promise, and could replace it with a lower one.
    if (this.#promise !== "none") return void (this.#promise = "awaited");
    this.#lookedAt = this.#clock.now().mono;
    this.#context.tally("looking_count").add(1);
    note("info", "peer", "LOOKING");
    this.#followStore();
    // An empty tree would tell clients that their znodes are gone.
    if (this.#empty === null) this.#readOnly?.looking();
    const epoch = this.#empty?.epoch ?? this.#epochs.current;
    this.#election.look(replica.tree.lastZxid, epoch, this.#candidacy.asideMs, this.#empty?.terms);
    this.#hasNewerLeader = false;
    const { retryMs } = this.#candidacy;
    if (retryMs === null) return;
    this.#clock.wakeAt(this.#clock.now().mono + retryMs, () => {
      this.#candidacy.retried();
      if (this.current.role === null) this.#startElection();
    });
  }

  /** Begins or ends the time in which this member may have forgotten writes. */
  #followStore(): void {
    const { replica: { store: { emptiness }, tree }, note } = this.#context;
    if (!emptiness.isEmpty) {
      this.#empty?.stop();
      this.#empty = null;
      return;
    }
    this.#empty ??= new EmptyVoter(
      { newClock: () => this.#context.newClock(), note, emptiness },
      this.#config,
      { ...this.#epochs, lastZxid: tree.lastZxid },
      {
        electorate: () => this.#electorate(),
        abstains: () => this.#election.election.abstains,
        floorChanged: (floor) => this.#election.setFloor(floor),
        readsLateFiles: () => this.#readLateFiles(),
        epochChanged: () => {
          if (this.current.role === null) this.#look();
        },
      },
    );
  }

  #readLateFiles(): boolean {
    const { replica, note } = this.#context;
    if (this.current.role !== null) return false;
    try {
      if (!replica.store.claimLateFiles()) return false;
      note("info", "store", "data files have come since the start, so they are read now");
      replica.reload();
      this.#epochs = replica.store.epochs();
      this.treeReplaced(replica.tree);
      this.#look();
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      this.#context.fatal(fault, ExitCode.disk);
    }
    return true;
  }

  #decided(vote: Vote, state: ServerState): void {
    const { isStopped, note } = this.#context;
    if (isStopped || this.current.role !== null) return;
    this.#readOnly?.end();
    const now = this.#clock.now().mono;
    const took = Math.round(now - this.#lookedAt);
    this.#context.tally("election_time").add(took);
    note("info", "peer", `${stateName(state)} - LEADER ELECTION TOOK - ${took} MS`, {
      leader: vote.leader,
      zxid: hex(vote.zxid),
      round: vote.round,
    });
    // The others still follow our old leader, so there was no election to wait for.
    const isSameReign = vote.leader === this.#served?.leader && vote.round === this.#served.round;
    if (isSameReign && vote.round >= 0n) this.#context.replica.hold?.closeAll("same_epoch");
    this.#candidacy.decided();
    this.#vote = vote;
    this.#roleBegan = now;
    const backs = this.#empty?.backs(vote) ?? true;
    this.#missingWrites ??= this.#empty?.warnOfMissingWrites(vote) ?? null;
    if (state === ServerState.leading) return this.#begin(() => this.#lead(), true);
    const { committed } = this.#members;
    const membership = this.#members.naming(vote.leader);
    if (quorumAddresses(membership, vote.leader).length === 0) {
      note("warn", "peer", "the elected leader is not in our configuration", {
        leader: vote.leader,
      });
      return this.next();
    }
    const isObserver = state === ServerState.observing;
    const { observerReconnectDelayMs: reconnectDelayMs } = this.#config;
    this.#master = isObserver
      ? this.#masters.choose(vote.leader, membership)
      : { sid: vote.leader, addresses: quorumAddresses(membership, vote.leader) };
    const isRelayed = this.#master.sid !== vote.leader;
    const options = {
      ...learnerRoleOptions(this.#config, committed, vote.leader, isObserver),
      votesUnder: isObserver && this.#config.reconfigEnabled
        ? (text: string) => this.#members.givesVote(text)
        : undefined,
      leader: this.#master.sid,
      isRelayed,
      abstains: !backs && !isObserver,
      // A vote may name data that the leader has lost since. It then refuses us as ahead of it.
      reportedEpoch: backs && !isObserver ? this.#empty?.floor.currentEpoch : undefined,
      addresses: this.#master.addresses,
      connectAfterMs: isObserver && reconnectDelayMs > 0 ? this.#spread(reconnectDelayMs) : 0,
      observers: isObserver || this.#config.observerMasterPort === 0
        ? null
        : () => observerPortOptions(this.#config, this.#members.committed),
    };
    const learn = (): Role =>
      this.#watch(new LearnerRole(this.#context, this, options), vote.leader);
    this.#begin(learn, options.logs);
  }

  #watch(role: LearnerRole, leader: Sid): LearnerRole {
    this.#silence = new SilenceWatch(
      this.#context,
      role,
      {
        election: this.#election,
        electorate: () => this.#electorate(),
        leave: (why) => {
          this.#silence?.stop();
          this.#hasNewerLeader = true;
          role.stop(why);
        },
      },
      { leader, tickMs: this.#config.tickTimeMs },
    );
    return role;
  }

  #lead(): LeaderRole {
    const { committed, lastSeen } = this.#members;
    const options = leaderRoleOptions(
      this.#config,
      committed,
      lastSeen,
      this.#epochFloor,
      this.#oracle,
    );
    return new LeaderRole(this.#context, this, options);
  }

  #begin(newRole: () => Role, logs: boolean): void {
    const begin = (fault: Fault | null): void => {
      if (this.#context.isStopped) return;
      if (fault !== null) return this.#context.fatal(fault, ExitCode.disk);
      this.current.begin(newRole());
    };
    // With its first snapshot, it still votes after a crash in the middle of a first start.
    if (this.#empty?.votesForAnybody === true) this.#context.replica.store.beginEmpty(begin);
    else if (logs) this.#context.replica.whenStored(begin);
    else begin(null);
  }

  // ---- what follows a role (current_role.ts) ------------------------------------------------------

  ended(role: Role, why: string): void {
    const now = this.#clock.now().mono;
    const lasted = now - this.#roleBegan;
    this.#unavailableSince ??= now;
    this.#lastEnd = why;
    this.#silence?.stop();
    this.#silence = null;
    this.#election.left();
    this.#port.endTest();
    this.#handler.roleEnded?.(why);
    this.#closeHeldIfRemoved();
    if (role instanceof LeaderRole) {
      this.#epochFloor = role.promised;
      if (!role.hasPort) this.#port.forget();
    }
    // Java's words, for alerts (operations.md 6.2).
    const text = role instanceof LeaderRole
      ? "Shutdown called. For the reason"
      : "Disconnected from leader";
    this.#context.note("info", "peer", text, {
      why,
      lastedMs: Math.round(lasted),
    });
    const looksAtOnce = lasted >= STABLE_MS || this.#hasNewerLeader;
    this.#pause = looksAtOnce ? 0 : Math.min(PAUSE_MAX, this.#pause * 2 || PAUSE_MIN);
  }

  /** Follows the next leader at once when a reconfig named it; else looks for one, soon. */
  next(): void {
    const config = this.#config;
    const designated = this.#designated;
    this.#designated = null;
    if (designated !== null) {
      const state = designated.leader === config.sid
        ? ServerState.leading
        : observes(config, this.#members.committed)
        ? ServerState.observing
        : ServerState.following;
      return this.#election.designated(designated.leader, designated.zxid, state);
    }
    const spread = config.isObserver ? this.#spread(config.observerElectionDelayMs) : 0;
    const wait = this.#pause + spread;
    if (wait === 0) return this.#look();
    this.#clock.wakeAt(this.#clock.now().mono + wait, () => this.#look());
  }

  /** Observers of one leader or master must not all reconnect at once. */
  #spread(maxMs: Millis): Millis {
    return this.#random.below(Math.max(1, maxMs), "observer's delay");
  }

  // ---- what leader and learner ask (roles/role.ts) ------------------------------------------------

  get epochs(): Epochs {
    return this.#epochs;
  }

  get takesData(): boolean {
    return this.#room.takesData(this.leaderRole);
  }

  promising(): void {
    this.#promise = "saving";
  }

  epochSaved(file: EpochFile, epoch: Epoch): void {
    this.#epochs = { ...this.#epochs, [file]: epoch };
    this.#followStore();
    if (file !== "accepted") return;
    const isAwaited = this.#promise === "awaited";
    this.#promise = "none";
    if (isAwaited) this.#look();
  }

  established(epoch: Epoch): void {
    if (this.#members.isNewerIn(this.tree)) this.#writeMembership(this.tree);
    if (this.#unavailableSince !== null) {
      const took = this.#clock.now().mono - this.#unavailableSince;
      this.#unavailableSince = null;
      this.#context.tally("unavailable_time").add(took);
      if (this.leaderRole !== null) this.#context.tally("leader_unavailable_time").add(took);
    }
    this.#served = this.#vote && { ...this.#vote, peerEpoch: epoch };
    this.#departures = this.#served && new Departures(this.#served);
    this.#election.established(epoch);
    this.#masters.served();
    this.#candidacy.established();
    this.#lastEnd = "";
    this.#context.note("info", "peer", `Peer state changed: ${this.roleName} - broadcast`, {
      epoch,
      zxid: hex(this.tree.lastZxid),
      leader: this.#vote?.leader,
    });
    this.#tellCopied();
    this.#handler.established?.(epoch, this.roleName);
  }

  /**
   * Warns when an empty database was filled by the leader. A new member begins like this, but also
   * a member whose dataDir names the wrong folder.
   */
  #tellCopied(): void {
    const znodes = this.tree.nodeCount;
    const isCopied = this.#beganEmptyWith !== null && znodes > this.#beganEmptyWith;
    this.#beganEmptyWith = null;
    if (!isCopied || this.leaderRole !== null) return;
    const text =
      "this server had no data, but its ensemble has some: it was copied from the leader";
    this.#context.note("warn", "peer", text, {
      dataDir: this.#config.dataDir,
      znodes,
      hint: "if this is not a new member, dataDir names the wrong folder",
    });
  }

  syncing(by: SyncMode): void {
    this.#handler.syncing?.(by);
  }

  treeReplaced(tree: Tree): void {
    if (!this.#members.isNewerIn(tree)) this.#writeMembership(tree);
  }

  #writeMembership(tree: Tree): void {
    this.#members.writeTo(tree, this.#clock.now().wall);
  }

  planReconfig(
    asked: ReconfigAsked,
    zxid: Zxid,
    hasQuorum: (membership: Membership) => boolean,
  ): ReconfigPlan {
    return this.#members.plan(asked, zxid, hasQuorum, (why) => {
      if (!this.#refusals.allows(why, this.#clock.now().mono)) return;
      this.#context.note("warn", "leader", "refusing a reconfig", { why });
    });
  }

  reconfigProposed(text: string): MembershipChange {
    this.configSeen(text);
    const { committed, lastSeen } = this.#members;
    assert(lastSeen !== null, "a reconfig is newer than what is committed");
    const { sid } = this.#config;
    const keepsAddress = quorumPlace(committed, sid) === quorumPlace(lastSeen, sid);
    return { membership: lastSeen, configText: text, keepsAddress };
  }

  configSeen(text: string): void {
    if (!this.#members.seen(text)) return;
    this.#membersChanged();
  }

  configCommitted(text: string, leader: Sid | null, zxid: Zxid): void {
    const before = this.#members.commit(text);
    // A reconfig's own txn writes /zookeeper/config, the same on every member (quorum.md 8.2). A
    // sync may have brought an older one than is in force.
    if (leader === null) this.#writeMembership(this.tree);
    if (before === null) return;
    this.#membersChanged();
    this.#moveClients();
    const why = this.#whyLeave(before, leader);
    if (why === null) return;
    this.#designated = leader === null ? null : { leader, zxid };
    this.current.role?.stop(why);
  }

  /** Why the new membership ends the current role, or null (quorum.md 8.5 step 4). */
  #whyLeave(before: Membership, leader: Sid | null): string | null {
    const now = this.#members.committed;
    // A server that was removed keeps following, without a vote (quorum.md 8.6 step 8).
    if (observes(this.#config, before) !== observes(this.#config, now)) return ROLE_CHANGE;
    const current = this.#vote?.leader ?? null;
    if (leader !== null && leader !== current) return "a reconfig designated another leader";
    // A leader whose address changes keeps its role only if there is no other voter.
    const hasMoved = current !== null && quorumPlace(before, current) !== quorumPlace(now, current);
    if (leader !== null) return hasMoved ? "a reconfig moved the leader" : null;
    if (current === null) return null;
    const isVoter = [before, now].every((m) => m.members.get(current)?.role === "participant");
    return isVoter && !hasMoved ? null : "a reconfig moved or removed the leader";
  }

  /**
   * Adopts a newer membership that came with a vote; true when it is in force now (quorum.md 2.3).
   */
  #gossiped(text: string): boolean {
    if (this.#members.commitHeard(text) === null) return false;
    this.#membersChanged();
    this.#moveClients();
    this.treeReplaced(this.tree);
    if (this.current.role === null) this.#look();
    return true;
  }

  #moveClients(): void {
    const own = this.#members.committed.members.get(this.#config.sid);
    if (own !== undefined) this.#context.moveClients(own);
  }

  #closeHeldIfRemoved(): void {
    if (this.membership.members.has(this.#config.sid)) return;
    this.#context.replica.hold?.closeAll("not_serving");
  }

  #membersChanged(): void {
    this.#closeHeldIfRemoved();
    const place = electionPlace(this.#config, this.#members.naming(this.#config.sid));
    this.#election.reconfigure(this.#electorate(), (sid) => this.#electionAddresses(sid), place);
  }

  #electorate(): ReturnType<typeof electorateOf> {
    const { committed, lastSeen } = this.#members;
    return electorateOf(this.#config, committed, lastSeen, this.#oracle);
  }

  #electionAddresses(sid: Sid): ReturnType<typeof electionAddresses> {
    return electionAddresses(this.#members.naming(sid), sid);
  }
}

/** Where a member listens for learners, as configured: names, not what they resolve to. */
const quorumPlace = (membership: Membership, sid: Sid): string =>
  JSON.stringify(quorumAddresses(membership, sid));

const ROLE_CHANGE = "a reconfig changed this server's role";

const stateName = (state: ServerState): string =>
  state === ServerState.leading
    ? "LEADING"
    : state === ServerState.observing
    ? "OBSERVING"
    : "FOLLOWING";
