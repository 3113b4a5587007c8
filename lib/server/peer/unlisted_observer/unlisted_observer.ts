// An unlisted observer, which no configuration of the ensemble names. It is not a member. It has no
// election, listens for no server, and sends no membership and no epoch.
//
//   searching --found--> connecting --> visiting (roles/learner.ts) --> pausing --> searching
//
// search.ts finds the leader, and pace.ts decides when to leave it and for how long.
//
// Its clients wait for the next leader as those of a member do (client_hold.ts). They cannot wait
// long, so the observer also searches for a successor of its leader while it pauses, and while that
// leader is silent.

import { type Address, addressText, isLoopback } from "../../../base/address.ts";
import { ExitCode, Fault } from "../../../base/errors.ts";
import type { Epoch, Sid, Zxid } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { type Config, configText, type Membership } from "../../config/config.ts";
import type { Clock, Closable, Link, Network } from "../../../ports.ts";
import type { CloseReason } from "../../requests/keeping.ts";
import { SessionIds } from "../../requests/passwords.ts";
import type { Server } from "../../requests/server.ts";
import type { Epochs } from "../../store/store.ts";
import type { Tree } from "../../tree/tree.ts";
import type { EpochFile } from "../../zab/leader/events.ts";
import { CurrentRole, type Succession } from "../current_role.ts";
import type { ElectionPorts } from "../links/election.ts";
import type { MemberHandler } from "../member.ts";
import { LearnerRole, type LearnerRoleOptions } from "../roles/learner.ts";
import type { LearnerContext, Role, RoleContext } from "../roles/role.ts";
import {
  type ConnectionTestResult,
  testAnyAddress,
  testElectionPort,
} from "../self_test/test_connection.ts";
import { electionAddresses, learnerRoleOptions } from "../settings.ts";
import { differences, isWith, misnumbered, toldMembership } from "./answers.ts";
import { CATCH_UP_MAX, weighGap } from "./gap.ts";
import { freeSessionByte, isUnlistedId, UNLISTED_SID, usesSessionByte } from "./ids.ts";
import { LeaderTick } from "./leader_tick.ts";
import { LAG_MAX, Pace, Pauses, PROBE_FOR_CLIENTS_MS, PROBE_MS, RETRY_MIN } from "./pace.ts";
import { type FoundLeader, LeaderSearch } from "./search.ts";

export interface Clearance {
  /** The observer's address as a member sees it; null if that member does not tell. */
  readonly address: string | null;
}

export interface UnlistedObserverHandler extends MemberHandler {
  /** The observer joins, but serves no client before {@link UnlistedObserver.clear}. */
  readonly needsClearance?: boolean;
}

/** What a second, short link to the leader needs. */
export interface SideLink {
  readonly options: LearnerRoleOptions;
  /** Fault LENGTH: the missed txns would cost the leader too much. */
  readonly network: Pick<Network, "dial">;
  /** Calls `cut` when the link has lasted too long or the observer leaves, unless closed before. */
  limit(cut: (why: string) => void): Closable;
}

interface Stay {
  readonly leader: FoundLeader;
  readonly address: Address;
  readonly role: LearnerRole;
  readonly pace: Pace;
  readonly began: Millis;
  servedSince: Millis | null;
  isBehind: boolean;
  /** The leader of a later epoch, if the observer leaves for one. */
  successor: FoundLeader | null;
}

export class UnlistedObserver implements LearnerContext, Succession {
  readonly current: CurrentRole;
  readonly #context: RoleContext;
  readonly #config: Config;
  readonly #ports: ElectionPorts & { readonly random: Random };
  readonly #handler: UnlistedObserverHandler;
  readonly #clock: Clock;
  readonly #search: LeaderSearch;
  readonly #pauses = new Pauses();
  /** Each ends a side link. */
  readonly #cutters = new Set<(why: string) => void>();
  #epochs: Epochs = { accepted: 0n, current: 0n };
  /** The user's list until a leader has told its membership. */
  #membership: Membership;
  #configText: string;
  #isListChecked = false;
  /** Null while it must not serve clients. */
  #clearance: Clearance | null;
  /** Our end of the latest link to a leader. */
  #localHost: string | null = null;
  #hasToldOfTick = false;
  /** How many digests were compared at the start; null once the tree is known to be the leader's. */
  #comparedAtStart: number | null = null;
  #sessions: { readonly byte: number; readonly ids: SessionIds } | null = null;
  #connecting: Closable | null = null;
  /** Visits that failed since the last sync. Each tries another address of the leader. */
  #failures = 0;
  #stay: Stay | null = null;
  /** The last visit ended before its sync began. */
  #wasRefused = false;
  /** The observer has all that was committed before this time. */
  #levelAt: Millis = -Infinity;
  /** The leader with which its clients were served last. */
  #served: FoundLeader | null = null;
  /** What follows the visit that has ended. */
  #goOn: () => void = () => {};
  #isReady: () => boolean = () => true;

  constructor(
    context: RoleContext,
    config: Config,
    ports: ElectionPorts & { readonly random: Random },
    handler: UnlistedObserverHandler,
  ) {
    this.#context = context;
    this.#config = config;
    this.#ports = ports;
    this.#handler = handler;
    this.#clearance = handler.needsClearance === true ? null : { address: null };
    this.#clock = context.newClock();
    this.#search = new LeaderSearch(config, ports, context.network);
    this.#membership = config.membership;
    this.#configText = configText(config.membership);
    this.current = new CurrentRole(context, this);
  }

  /** Faults: CORRUPT, when the epoch files contradict the log. */
  start(): void {
    const { store, tree } = this.#context.replica;
    this.#epochs = store.epochs();
    if (tree.lastZxid > 0n && this.#servesClients) this.#comparedAtStart = tree.check.compared;
    this.#look();
  }

  stop(): void {
    this.#clock.wakeAt(null, () => {});
    this.#connecting?.close();
    this.#connecting = null;
    this.#search.close();
  }

  // ---- what its users see and ask -----------------------------------------------------------------

  /** As the last leader told it. Leaders of 3.4 tell none: then it is the user's list. */
  get membership(): Membership {
    return this.#membership;
  }

  /** Whether {@link membership} came from the ensemble. */
  get knowsMembers(): boolean {
    return this.#membership !== this.#config.membership;
  }

  get leader(): Sid | null {
    return this.#stay?.leader.sid ?? null;
  }

  /** False also while it pauses. */
  get lacksLeader(): boolean {
    return this.#search.lacksLeader;
  }

  get leaderAddress(): Address | null {
    return this.#stay?.address ?? null;
  }

  /** The leader's epoch; null unless the observer is synced. */
  get epoch(): Epoch | null {
    return (this.#stay?.servedSince ?? null) === null ? null : this.#epochs.current;
  }

  /** For the sessions of its own clients; null before the first sync. */
  get sessionIds(): SessionIds | null {
    return this.#sessions?.ids ?? null;
  }

  /** The address of this machine as the members see it; null if they are on its loopback. */
  get outerAddress(): string | null {
    const address = this.#clearance?.address ?? this.#localHost;
    return address === null || isLoopback(address) ? null : address;
  }

  /** The gauges of an observer (operations.md 4.2). */
  gauges(): [string, number | bigint | string][] {
    const voters = [...this.#membership.members.values()].filter((m) => m.role === "participant");
    return [
      ["peer_state", this.#stay === null ? "looking" : `observing - ${this.#stay.role.phase}`],
      ["quorum_size", voters.length],
      ["observer_master_id", this.leader ?? -1n],
    ];
  }

  /** Tries a member's election port. A zkpeer answers with facts about itself. */
  testConnection(sid: Sid, done: (result: ConnectionTestResult) => void): void {
    const { network, sasl = null, newClock } = this.#ports;
    const addresses = electionAddresses(this.#membership, sid);
    const within = this.#config.electionConnectTimeoutMs;
    testAnyAddress(testElectionPort, { network, sasl, newClock }, addresses, within, done);
  }

  /** Leaves the leader at once, and looks for one again. */
  #leave(why: string): void {
    this.#stay?.role.stop(why);
  }

  /** Leaves, and comes back after a growing pause, but not before `isReady` says so. */
  fellBehind(why: string, isReady: () => boolean = () => true): void {
    // After Ctrl-Z, a pause that is about to end must not lead to a visit before the process stops.
    const earliest = this.#clock.now().mono + PROBE_MS;
    this.#isReady = () => this.#clock.now().mono >= earliest && isReady();
    const isOnItsWay = this.#search.isSearching || this.#connecting !== null;
    if (this.#stay !== null || isOnItsWay) this.stop();
    if (this.#stay !== null) this.#stay.isBehind = true;
    else if (isOnItsWay) this.#after(PROBE_MS, () => this.#look());
    this.#leave(why);
    this.#closeClients("not_serving");
  }

  /** Leaves, and comes back for the leader's whole tree. */
  askSnapshot(why: string): void {
    this.#context.replica.needsSnapshot = true;
    this.#leave(why);
    this.#closeClients("tree_replaced");
  }

  /** For the txns after a zxid. Null unless the observer is synced. */
  sideLink(after: Zxid): SideLink | null {
    if (this.#stay === null || this.#stay.servedSince === null) return null;
    const { leader, address } = this.#stay;
    return {
      options: this.#optionsFor(leader, address),
      network: { dial: (to, _within, done) => this.#linkFor(after, leader, to, done) },
      limit: (cut) => {
        const clock = this.#context.newClock();
        clock.wakeAt(clock.now().mono + this.#syncMaxMs, () => cut("the leader sends too slowly"));
        this.#cutters.add(cut);
        return {
          close: () => {
            clock.wakeAt(null, () => {});
            this.#cutters.delete(cut);
          },
        };
      },
    };
  }

  // ---- its clients --------------------------------------------------------------------------------

  /** Lets the observer serve clients from now on. */
  clear(clearance: Clearance): void {
    this.#clearance = clearance;
    this.#serve(this.#stay?.role.server ?? null);
  }

  #serve(server: Server | null): void {
    if (server !== null && this.#clearance !== null) this.#context.serve(server);
  }

  get #servesClients(): boolean {
    return this.#config.client !== null || this.#config.secureClient !== null;
  }

  get #areClientsWaiting(): boolean {
    return (this.#context.replica.hold?.server ?? null) !== null;
  }

  /** Whether a quorum has lost the leader with which its clients were served last. */
  get hasQuorumLeft(): boolean {
    return this.#served !== null && this.#search.hasQuorumLeft(this.#served, this.#membership);
  }

  /** For clients that would wait in vain. The sooner they know, the sooner they try elsewhere. */
  #closeClients(reason: CloseReason): void {
    this.#context.replica.hold?.closeAll(reason);
  }

  /** The leader hears of sessions only once in half of its tick. Shorter ones expire while in use. */
  #checkTick(leaderTickMs: Millis | null): void {
    const { minSessionTimeoutMs } = this.#config;
    if (leaderTickMs === null || leaderTickMs <= minSessionTimeoutMs) return;
    if (this.#hasToldOfTick || !this.#servesClients) return;
    this.#hasToldOfTick = true;
    const text = "short sessions of this observer's clients will expire while they are in use: " +
      "the leader's tickTime is longer than they are";
    this.#context.note("warn", "observe", text, {
      leaderTickMs: Math.round(leaderTickMs / 100) * 100,
      minSessionTimeout: minSessionTimeoutMs,
      hint: "give the observer the members' tickTime, in its zoo.cfg or with --set tickTime=MS",
    });
  }

  /**
   * Whether clients may read the tree. A folder of an earlier run may be of an ensemble that was
   * made anew since. That has the same zxids, so its leader sends only what seems to be missing.
   */
  #isTreeConfirmed({ syncMode }: LearnerRole): boolean {
    const { compared, missed } = this.#context.replica.tree.check;
    if (this.#comparedAtStart === null || syncMode === "snap") return true;
    return compared > this.#comparedAtStart && missed === null;
  }

  // ---- the way to a leader ------------------------------------------------------------------------

  #look(): void {
    if (!this.#isReady()) return this.#after(PROBE_MS, () => this.#look());
    this.#context.tally("looking_count").add(1);
    this.#find(null, (leader) => this.#found(leader));
  }

  /** Searches for a leader: any, or one of a later epoch than that of `former`. */
  #find(former: FoundLeader | null, found: (leader: FoundLeader) => void): void {
    const { replica } = this.#context;
    this.#search.find({
      seen: { epoch: this.#epochs.accepted, zxid: replica.newestZxid },
      after: former?.answer.peerEpoch ?? null,
      hurryMs: this.#servesClients ? this.#config.maxClientHoldTimeMs : 0,
      heard: (answer) => {
        const isOldReign = this.#served !== null && isWith(answer, this.#served.answer);
        if (isOldReign && this.#stay === null) replica.hold?.othersFollowOn();
      },
      found,
    });
  }

  /**
   * A pause spares the leader that the observer has left. So it ends early for a successor, if
   * clients wait for one or if that leader has fallen `silent`.
   */
  #pauseFor(ms: Millis, silent: FoundLeader | null = null): void {
    const former = silent ?? (this.#areClientsWaiting ? this.#served : null);
    if (former === null || ms <= RETRY_MIN) return this.#after(ms, () => this.#look());
    this.#after(RETRY_MIN, () => {
      this.#after(ms - RETRY_MIN, () => this.#look());
      this.#find(former, (leader) => this.#foundSuccessor(leader));
    });
  }

  #foundSuccessor(leader: FoundLeader): void {
    if (!this.#isReady()) return this.#look();
    this.#clock.wakeAt(null, () => {});
    this.#found(leader);
  }

  #found(leader: FoundLeader): void {
    const { replica } = this.#context;
    if (leader.membership !== null) this.#learn(leader.membership, leader.answer.config ?? "");
    if (this.#context.isStopped) return;
    const isPutBack = leader.epoch !== null && leader.epoch < this.#epochs.accepted;
    // A leader without a txn sends no snapshot, not even to a learner that asks for one.
    const mayBeEmpty = replica.needsSnapshot && leader.answer.zxid <= 0n && this.#wasRefused;
    if (!isPutBack && !mayBeEmpty) return this.#connect(leader);
    this.#forget(() => this.#isReady() ? this.#connect(leader) : this.#look());
  }

  /** Sets the observer's own history aside, because the ensemble has another. */
  #forget(done: () => void): void {
    const { replica, note } = this.#context;
    note("warn", "observe", "the ensemble has another history than this observer: copying it anew");
    const then = (next: () => void) => (fault: Fault | null): void => {
      if (fault !== null) this.#context.fatal(fault, ExitCode.disk);
      else if (!this.#context.isStopped) next();
    };
    const reset = (file: EpochFile, next: () => void) => (): void =>
      replica.store.saveEpoch(`${file}Epoch`, 0n, then(next));
    this.#epochs = { accepted: 0n, current: 0n };
    replica.discard();
    replica.adopt(replica.tree, 0n);
    replica.install(then(reset("current", reset("accepted", done))));
  }

  #connect(leader: FoundLeader): void {
    const address = leader.addresses.at(this.#failures % leader.addresses.length);
    if (address === undefined) return this.#missed(leader, "its quorum port is unknown");
    const { replica, note } = this.#context;
    const linked = (link: Link | Fault): void => {
      this.#connecting = null;
      if (!(link instanceof Fault)) return this.#visit(leader, address, link);
      if (link.code !== "LENGTH") return this.#missed(leader, link.message);
      note(
        "warn",
        "observe",
        `asking for a snapshot, not for missed transactions: ${link.message}`,
      );
      replica.needsSnapshot = true;
      this.#connect(leader);
    };
    const isRecent = this.#clock.now().mono - this.#levelAt < LAG_MAX;
    this.#connecting = isRecent || replica.needsSnapshot
      ? this.#search.connect(leader, address, linked)
      : this.#linkFor(replica.tree.lastZxid, leader, address, linked);
  }

  /** A link on which to ask for the txns after a zxid. Fault LENGTH: they are too large. */
  #linkFor(
    after: Zxid,
    leader: FoundLeader,
    to: Address,
    done: (link: Link | Fault) => void,
  ): Closable {
    const connect = (linked: typeof done): Closable => this.#search.connect(leader, to, linked);
    // Leaders of 3.4 do not read their logs for learners.
    if (after <= 0n || leader.membership === null) return connect(done);
    const { tree, log } = this.#context.replica;
    const { catchUpMax: bytesMax = CATCH_UP_MAX } = this.#config;
    const clock = this.#context.newClock();
    const proceed = (isTooLarge: boolean | Fault): void => {
      current.close();
      if (isTooLarge === false) current = connect(done);
      else done(isTooLarge === true ? tooLarge(bytesMax) : isTooLarge);
    };
    clock.wakeAt(
      clock.now().mono + LAG_MAX,
      () => proceed(new Fault("TIMEOUT", "it sends too slowly")),
    );
    let current = weighGap({
      after,
      head: this.#stay === null ? null : tree.lastZxid,
      elected: leader.answer.zxid,
      seen: log.after(0n),
      bytesMax,
      connect,
    }, (result) => clock.wakeAt(clock.now().mono, () => proceed(result)));
    return {
      close: () => {
        clock.wakeAt(null, () => {});
        current.close();
      },
    };
  }

  #missed({ sid }: FoundLeader, why: string): void {
    this.#context.note("warn", "observe", `cannot join server ${sid}: ${why}`);
    this.#failures += 1;
    const visit = { lastedMs: 0, servedMs: 0, tookSnapshot: false, wasBehind: false };
    this.#pauseFor(this.#pauses.after(visit));
  }

  #visit(leader: FoundLeader, address: Address, link: Link): void {
    this.#localHost = link.local.host;
    const began = this.#clock.now().mono;
    const pace = new Pace(began, this.#syncMaxMs);
    const leaderTick = new LeaderTick();
    const options = this.#optionsFor(leader, address);
    const role = new LearnerRole(this.#context, this, options, {
      link,
      serve: (server) => this.#serve(server),
      behindAt: () => pace.deadline,
      probeAnswered: () => pace.answered(),
      pinged: (now) => this.#checkTick(leaderTick.pinged(now)),
    });
    const stay: Stay = {
      leader,
      address,
      role,
      pace,
      began,
      servedSince: null,
      isBehind: false,
      successor: null,
    };
    this.#stay = stay;
    this.#watch(stay);
    this.current.begin(role);
  }

  #optionsFor({ sid }: FoundLeader, address: Address): LearnerRoleOptions {
    const options = learnerRoleOptions(this.#config, this.#membership, sid, true);
    return { ...options, sid: UNLISTED_SID, isUnlisted: true, addresses: [address] };
  }

  get #syncMaxMs(): Millis {
    return Math.max(LAG_MAX, this.#config.initLimitTicks * this.#config.tickTimeMs);
  }

  #watch(stay: Stay): void {
    const { pace, role } = stay;
    const { store } = this.#context.replica;
    const now = this.#clock.now().mono;
    if (role.server !== null) pace.logged(store.appended, store.durable, now);
    const why = pace.whyBehind(now);
    if (why !== null) return this.#search.lacksLeader ? this.#leave(why) : this.fellBehind(why);
    const everyMs = this.#servesClients ? PROBE_FOR_CLIENTS_MS : PROBE_MS;
    this.#after(Math.min(everyMs, pace.deadline - now), () => this.#watch(stay));
    if (role.server !== null) {
      pace.probed(now);
      role.probe();
    }
    this.#watchForSuccessor(stay, pace.isOverdue(now));
  }

  /** A leader whose machine has died closes no link. Only the voters can tell that it is gone. */
  #watchForSuccessor(stay: Stay, isOverdue: boolean): void {
    if (isOverdue === this.#search.isSearching) return;
    if (!isOverdue) return this.#search.callOff();
    this.#find(stay.leader, (leader) => {
      stay.successor = leader;
      this.#leave(`server ${leader.sid} leads a newer epoch`);
    });
  }

  #after(ms: Millis, task: () => void): void {
    this.#clock.wakeAt(this.#clock.now().mono + ms, task);
  }

  #learn(membership: Membership, text: string): void {
    this.#membership = membership;
    this.#configText = text;
    this.#search.learned(membership);
    const twin = [...membership.members.keys()].find(isUnlistedId);
    if (twin !== undefined) {
      const hint = `give it an id below ${UNLISTED_SID}`;
      this.#context.fatal(new Fault("CONFIG", `server ${twin} has an observer's id`, { hint }));
    } else if (this.#sessions !== null && usesSessionByte(membership, this.#sessions.byte)) {
      this.#sessions = null;
      this.#leave("a new member makes session ids like those of this observer");
      // Their server would go on with the old ids.
      this.#closeClients("not_serving");
    }
  }

  #checkList({ leader }: Stay): void {
    if (this.#isListChecked) return;
    this.#isListChecked = true;
    const listed = this.#config.membership;
    const found = leader.membership === null
      ? misnumbered(listed, leader.sid, leader.informant.address)
      : differences(listed, leader.membership);
    if (found.length === 0) return;
    this.#context.note(
      "warn",
      "observe",
      `the ensemble differs from the list: ${found.join("; ")}`,
    );
  }

  #chooseSessionIds(): void {
    if (this.#sessions !== null || !this.#servesClients) return;
    const sessions = this.#context.replica.tree.sessions.keys();
    const byte = freeSessionByte(this.#membership, sessions, this.#ports.random);
    if (byte === null) {
      const text = "the ensemble leaves no id below 255 for the sessions of this observer";
      return this.#context.fatal(new Fault("CONFIG", text, { hint: "observe without clients" }));
    }
    this.#sessions = { byte, ids: new SessionIds(this.#clock.now().wall, byte) };
  }

  // ---- what follows a visit (current_role.ts) -----------------------------------------------------

  ended(_role: Role, why: string): void {
    const stay = this.#stay;
    this.#stay = null;
    for (const cut of [...this.#cutters]) cut(why);
    if (stay === null || this.#context.isStopped) return;
    const now = this.#clock.now().mono;
    const { servedSince, isBehind, role, leader, address, successor } = stay;
    const isSilent = this.#search.lacksLeader;
    if (this.#search.isSearching) this.#search.callOff();
    this.#wasRefused = role.syncMode === null;
    if (this.#wasRefused) this.#failures += 1;
    // Without a log, a sync that was broken off leads back to an old snapshot.
    this.#levelAt = servedSince === null ? -Infinity : stay.pace.levelAt;
    // A leader with short time limits drops a slow observer before it leaves by itself.
    const wasBehind = isBehind || now - stay.pace.levelAt > LAG_MAX / 2;
    const pause = successor !== null ? 0 : this.#pauses.after({
      lastedMs: now - stay.began,
      servedMs: servedSince === null ? 0 : Math.max(1, now - servedSince),
      tookSnapshot: role.syncMode === "snap",
      wasBehind,
    });
    this.#goOn = successor === null
      ? () => this.#pauseFor(pause, isSilent ? leader : null)
      : () => this.#after(0, () => this.#foundSuccessor(successor));
    if (this.#context.replica.needsSnapshot) this.#closeClients("tree_replaced");
    const isUsual = servedSince !== null && pause < PROBE_MS;
    const reason = withoutMemberHint(why);
    const text = `the observer left server ${leader.sid} (${addressText(address)}): ${reason}`;
    this.#context.note(isUsual ? "info" : "warn", isUsual ? "peer" : "observe", text, {
      pauseSeconds: Math.round(pause / 100) / 10,
    });
    this.#handler.roleEnded?.(why);
  }

  next(): void {
    this.#goOn();
  }

  // ---- what the learner asks (roles/role.ts) ------------------------------------------------------

  get epochs(): Epochs {
    return this.#epochs;
  }

  epochSaved(file: EpochFile, epoch: Epoch): void {
    this.#epochs = { ...this.#epochs, [file]: epoch };
  }

  established(epoch: Epoch): void {
    const stay = this.#stay;
    if (stay === null) return;
    const isConfirmed = this.#isTreeConfirmed(stay.role);
    this.#comparedAtStart = null;
    if (!isConfirmed) {
      return this.askSnapshot("no digest confirms the data folder of an earlier run");
    }
    stay.servedSince = this.#clock.now().mono;
    this.#served = stay.leader;
    this.#failures = 0;
    this.#search.close();
    this.#after(0, () => this.#watch(stay));
    this.#checkList(stay);
    this.#chooseSessionIds();
    if (!this.#context.isStopped) this.#handler.established?.(epoch, "observing");
  }

  treeReplaced(tree: Tree): void {
    const text = new TextEncoder().encode(this.#configText);
    tree.setConfigNode(text, this.#membership.version, this.#clock.now().wall);
  }

  /** A proposed membership matters only to those who vote. */
  configSeen(): void {}

  configCommitted(text: string, next: Sid | null): void {
    const stay = this.#stay;
    if (stay === null) return;
    const told = toldMembership(text, stay.leader.informant.address.host);
    if (told !== null && told.version >= this.#membership.version) this.#learn(told, text);
    // A reconfig's own txn writes /zookeeper/config (quorum.md 8.2).
    if (next === null) this.treeReplaced(this.#context.replica.tree);
    else if (next !== stay.leader.sid) this.#leave("a reconfig designated another leader");
  }
}

const tooLarge = (bytesMax: number): Fault =>
  new Fault(
    "LENGTH",
    `they would take more than ${bytesMax / 2 ** 20} MiB of the leader's memory`,
    {
      hint: "raise --catch-up if it has more",
    },
  );

/**
 * The store tells the operator of a member to move damaged files away. This observer replaces its
 * own files by itself, and its operator might apply that hint to a member.
 */
const withoutMemberHint = (why: string): string =>
  why.replace(/\); (?:(?!\); ).)*let the server copy from the leader.*$/, ")");
