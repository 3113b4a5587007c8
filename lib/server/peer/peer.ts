// One server process: its ports, its disk, its listeners for clients and operators, and the turns
// at whose end everything is sent together. The current role does the work. A standalone server
// orders its own writes; a member of an ensemble leads, follows or observes. A role is an object.
// The next role replaces it, so nothing of the old one remains by accident. A member's clients may
// wait for the next role (client_hold.ts).
//
// Must agree with QuorumPeerMain and ZooKeeperServerMain.

import { allowedWords } from "../admin/four_letter.ts";
import { type AcceptingSide, KerberosAcceptor } from "../auth/mechanism.ts";
import type { AuthOptions } from "../auth/mod.ts";
import { addressText, listenerText } from "../../base/address.ts";
import { earlier } from "../../base/earlier.ts";
import { ExitCode, Fault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import { assert } from "../../base/assert.ts";
import type { Random } from "../../base/random.ts";
import { atOnce, type Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type {
  BoundAddress,
  Clock,
  Disk,
  Done,
  FolderLock,
  Http,
  Kerberos,
  Network,
  Processor,
} from "../../ports.ts";
import type { Audit, AuditSink } from "../requests/audit.ts";
import { type Limits, limitsFor } from "../requests/limits.ts";
import type { Backend, ReconfigPlanner } from "../requests/request.ts";
import type { ServerOptions } from "../requests/options.ts";
import { SessionIds } from "../requests/passwords.ts";
import { Prepare } from "../requests/prepare.ts";
import { Server } from "../requests/server.ts";
import { SessionTracker } from "../requests/sessions.ts";
import type { Tally } from "../requests/stats.ts";
import { ConnectionCount } from "../requests/throttle.ts";
import { type Allowances, Turns } from "../requests/turns.ts";
import { type DataDirs, openDataDirs } from "../store/data_dirs.ts";
import { makeRoom } from "../store/make_room.ts";
import { Autopurge } from "../store/retention.ts";
import type { SnapshotInfo } from "../store/snapshot/writer.ts";
import { Store, type StoreRecovered, unflushedBytesMax } from "../store/store.ts";
import type { TreeDifference } from "../tree/digest_check.ts";
import type { Tree, TreeOptions } from "../tree/tree.ts";
import { AdminServer, type AdminServers } from "./operators/admin.ts";
import { auditOf } from "./operators/audit.ts";
import { followLine } from "./links/client_line.ts";
import { ClientListener } from "./links/clients.ts";
import type { ArrivalRules } from "./links/lobby.ts";
import { AuthenticatedNetwork, MemberSasl } from "./links/member_sasl.ts";
import type { Config, Member, Membership } from "../config/config.ts";
import { ClientHold } from "./client_hold.ts";
import type { CurrentRole } from "./current_role.ts";
import {
  UnlistedObserver,
  type UnlistedObserverHandler,
} from "./unlisted_observer/unlisted_observer.ts";
import { LoneServer } from "./lone_server.ts";
import { EnsembleMember } from "./member.ts";
import { MemoryWatch } from "./memory_watch.ts";
import { judgeMisfits } from "./misfits.ts";
import { inTurns } from "./operators/in_turns.ts";
import { LateLoop } from "./operators/late_loop.ts";
import { MetricsEndpoint } from "./operators/metrics_endpoint.ts";
import { type HostFacts, Operator } from "./operators/operator.ts";
import { PlannedStop } from "./planned_stop.ts";
import { type HistoryHandler, Replica } from "./replica.ts";
import { committedBytesMax, CommittedLog } from "../zab/serving/catch_up.ts";
import type { RoleContext } from "./roles/role.ts";
import { SelfTest, type SelfTestPorts } from "./self_test/self_test.ts";
import { Visits } from "./self_test/visits.ts";
import {
  authOptions,
  clientNames,
  memberSaslOptions,
  prepareOptions,
  serverOptions,
  treeOptions,
  waitsWhenEmpty,
} from "./settings.ts";

/** An alarm that rings later than this shows that the process was stalled. */
const STALL: Millis = 100;
/** A standalone server has no `syncLimit`. */
const USUAL_SYNC_LIMIT = 5;

export interface PeerPorts extends Pick<SelfTestPorts, "certificates" | "hasHandles"> {
  /** A new clock, with an alarm of its own. */
  newClock(): Clock;
  /** For the self-test, if a test moves the other clocks forward: disks and links take real time. */
  readonly newRealClock?: () => Clock;
  /** For links between members, and for clients unless `clientNetwork` is given. */
  readonly network: Network;
  /** Tells `network` how to ask who is listed, and whom to tell of a caller that it does not know. */
  readonly followMembers?: (
    roster: () => { memberships: readonly Membership[]; allowedNames: readonly string[] },
    lookFor: Visits["lookFor"],
  ) => void;
  /** Listens at `clientPort`. */
  readonly clientNetwork?: Network;
  /** Listens at `secureClientPort`, with TLS. */
  readonly secureNetwork?: Network;
  readonly disk: Disk;
  /** Locks a folder for this process. Fault DATA_DIR: another process uses it. */
  readonly lockFolder?: (dir: string) => FolderLock;
  /** The bytes that this process may use. */
  readonly memoryLimit?: number;
  /** The bytes that its engine allows for objects. */
  readonly heapLimit?: number;
  /** For the simulator, whose clients ask too little to fill a turn of the usual length. */
  readonly allowances?: Allowances;
  /** Collects all garbage now. */
  readonly releaseMemory?: () => void;
  /** See StorePorts. */
  readonly lookAtGarbage?: () => void;
  readonly random: Random;
  readonly note: Trace["note"];
  /** Facts about the machine, for operators. */
  readonly facts?: HostFacts;
  /** Only for a process that runs nothing but this server. It then tells when it runs late. */
  readonly processor?: Processor;
  /** For the AdminServer and for Prometheus; both are off without it. */
  readonly http?: Http;
  /** For the AdminServer, if it differs from `http`. */
  readonly adminHttp?: Http;
  readonly console?: AdminServers["console"];
  readonly configSource?: AdminServers["configSource"];
  /** For the Kerberos logins of the configuration. */
  readonly kerberos?: Kerberos;
  /** Gets the lines of the audit log, if the configuration asks for one. */
  readonly audit?: AuditSink;
}

export interface PeerHandler extends UnlistedObserverHandler, HistoryHandler {
  /** The server cannot continue; everything is closed already. The process must end. */
  failed(fault: Fault, exitCode?: number): void;
  /** A role serves clients, or none does any more (null). For status lines and tests. */
  role?(name: string | null): void;
  /** The client port that was bound. */
  bound?(port: number): void;
  /** The client port for TLS that was bound. */
  secureBound?(port: number): void;
  /** The port of the AdminServer; null when it could not be opened, which is not fatal. */
  adminBound?(port: number | null): void;
  /** The port that Prometheus scrapes. */
  metricsBound?(port: number): void;
  snapshotTaken?(snapshot: SnapshotInfo): void;
  /**
   * The tree differs from that of the leader or of a snapshot: the code or the disk is at fault.
   */
  treeDiffers?(difference: TreeDifference): void;
}

/** @internal */
export class Peer implements RoleContext {
  /** {@link retune} replaces it. */
  config: Config;
  readonly limits: Limits;
  readonly memory: MemoryWatch;
  readonly hold: ClientHold;
  readonly turns: Turns;
  readonly store: Store;
  readonly operator: Operator;
  /** For every tree of this server. */
  readonly treeOptions: TreeOptions;
  readonly network: Network;
  /** Null: members do not use SASL. */
  readonly #memberSasl: MemberSasl | null;
  readonly note: Trace["note"];
  readonly #audit: Audit | null;
  readonly #handler: PeerHandler;
  readonly #ports: PeerPorts;
  /** Alarm of the server and the store. */
  readonly #clock: Clock;
  clientAddress: BoundAddress | null = null;
  secureClientAddress: BoundAddress | null = null;
  /** Null before the start, and on an unlisted observer. */
  selfTest: SelfTest | null = null;
  /** One for plain connections and one for TLS. Each listens only if it has an address. */
  readonly #clientPorts: readonly ClientListener[];
  /** All parts share it, because a TLS port that a reconfig adds switches the scheme x509 on. */
  readonly #auth: AuthOptions & { x509Enabled: boolean };
  /** All servers for clients share them, so that a reload reaches one that is held too. */
  readonly #serverOptions: ServerOptions;
  /** This member's line, once a membership other than that of the start is in force. */
  #ownLine: Member | null = null;
  readonly #ids: SessionIds;
  /** Sessions of this server alone; null when they are off (client.md 7.4). */
  readonly #local: SessionTracker | null;
  #admin: AdminServer | null = null;
  #metrics: MetricsEndpoint | null = null;
  #replica: Replica | null = null;
  #ensemble: EnsembleMember | null = null;
  #unlistedObserver: UnlistedObserver | null = null;
  #visits: Visits | null = null;
  #current: CurrentRole | null = null;
  #alone: LoneServer | null = null;
  #purge: Autopurge | null = null;
  #server: Server | null = null;
  /** The locks on our data directories. */
  readonly #locks = new Map<string, FolderLock>();
  #isTurnDue = false;
  /** When the clock wakes us; null when it does not. */
  #alarm: Millis | null = null;
  #plannedStop: PlannedStop | null = null;
  #isStopped = false;
  #stopFault: Fault | null = null;

  constructor(config: Config, ports: PeerPorts, handler: PeerHandler) {
    this.config = config;
    this.#ports = ports;
    this.limits = limitsFor(config, ports.memoryLimit, ports.heapLimit);
    this.memory = new MemoryWatch(this, ports.note);
    const sasl = memberSaslOptions(config);
    this.#memberSasl = sasl === null ? null : new MemberSasl(sasl, ports.random, ports.kerberos);
    this.network = this.#memberSasl === null ? ports.network : new AuthenticatedNetwork(
      ports.network,
      this.#memberSasl,
      ports.newClock,
      config.initLimitTicks * config.tickTimeMs,
      ports.note,
    );
    this.note = ports.note;
    this.#handler = handler;
    this.#auth = authOptions(config);
    this.#serverOptions = { ...serverOptions(config), auth: this.#auth };
    this.#audit = auditOf(config, ports, this.#auth);
    this.treeOptions = {
      ...treeOptions(config, ports.note, (difference) => handler.treeDiffers?.(difference)),
      removedEphemeral: (session, path, isRemoved) => {
        // Transactions that a start reads from the log are in the audit log already.
        if (this.#replica !== null) this.#audit?.removedEphemeral(session, path, isRemoved);
      },
    };
    this.#clock = ports.newClock();
    this.turns = new Turns(this.#clock, (work) => this.#serveClients(work), ports.allowances);
    this.hold = new ClientHold(config.maxClientHoldTimeMs, ports.newClock(), ports.note, {
      begins: () => this.#clientPorts.forEach((port) => port.holdBegins()),
      ends: () => this.#clientPorts.forEach((port) => port.holdEnds()),
      hasQuorumLeft: () => (this.#ensemble ?? this.#unlistedObserver)?.hasQuorumLeft === true,
    });
    const storeClock = ports.newClock();
    const { disk, random, note, lookAtGarbage } = ports;
    const storeOptions = {
      ...config,
      commitLogBytes: committedBytesMax(ports.memoryLimit),
      diffBytes: this.limits.diffBytes,
      waitsWhenEmpty: waitsWhenEmpty(config),
      unflushedBytesMax: config.mode === "quorum" && !config.isUnlisted
        ? unflushedBytesMax(ports.memoryLimit)
        : Infinity,
    };
    const fileTime = ports.facts?.fileTime;
    const storePorts = { disk, random, note, lookAtGarbage, fileTime, clock: storeClock };
    this.store = new Store(storePorts, storeOptions, {
      durable: (upTo) => this.#durable(upTo),
      failed: (fault) => this.fatal(fault),
      flushed: (flush) => this.operator.flushed(flush),
      snapshotTaken: (snapshot, millis) => {
        this.tally("snapshottime").add(millis);
        handler.snapshotTaken?.(snapshot);
      },
      spaceChanged: (isLow, free) => this.#spaceChanged(isLow, free),
      lockAgain: () => this.#lock(this.store.dirs),
      hasLock: (dir) => this.#locks.get(dir)?.isInPlace() ?? ports.lockFolder === undefined,
      doubtfulCuts: () => this.#replica?.losses.cuts ?? [],
      overrun: (bytes) => storeClock.soon(() => this.#overrun(bytes)),
    });
    this.operator = new Operator(
      this,
      ports.facts ?? null,
      ports.processor && new LateLoop(ports.processor, note),
    );
    // Standalone servers call themselves 1, as Java's do (client.md 2.4).
    const serverId = config.mode === "standalone" ? 1 : Number(config.sid);
    this.#ids = new SessionIds(this.#clock.now().wall, serverId);
    // A standalone server has no other sessions than its own (operations.md 1.2).
    this.#local = config.localSessionsEnabled && config.mode === "quorum"
      ? new SessionTracker(config.tickTimeMs, this.#clock.now().mono)
      : null;
    const { network, clientNetwork = network, secureNetwork } = ports;
    this.#clientPorts = [
      this.#makeClientPort(config.client, clientNetwork, false),
      ...(secureNetwork === undefined
        ? []
        : [this.#makeClientPort(config.secureClient, secureNetwork, true)]),
    ];
  }

  /** Makes this the only server in its data directories. */
  #lockFolders(): void {
    const { disk, lockFolder } = this.#ports;
    if (lockFolder === undefined) return;
    const { dataDir, dataLogDir, dataDirAutocreate } = this.config;
    const dirs = openDataDirs(disk, dataDir, dataLogDir, dataDirAutocreate);
    makeRoom(disk, dirs, this.config, this.store.reserveBytes, this.note); // the lock is a file too
    this.#lock(dirs);
  }

  /** Keeps the locks that are still in place. */
  #lock({ snapshots, logs }: DataDirs): void {
    const { lockFolder } = this.#ports;
    if (lockFolder === undefined) return;
    for (const dir of new Set([snapshots, logs])) {
      const former = this.#locks.get(dir);
      if (former?.isInPlace()) continue;
      this.#locks.set(dir, lockFolder(dir));
      former?.close();
    }
  }

  #unlockFolders(): void {
    for (const lock of this.#locks.values()) lock.close();
    this.#locks.clear();
  }

  /** Reads the disk and begins. Faults: DATA_DIR, CORRUPT, DISK. */
  start(): void {
    atOnce(this.startSteps(), this.#ports.lookAtGarbage);
  }

  /** The same in steps. Nothing else may use this peer between them. */
  *startSteps(): Steps<void> {
    try {
      yield* this.#start();
    } catch (error) {
      this.#audit?.started(true);
      throw error;
    }
    this.#audit?.started();
  }

  *#start(): Steps<void> {
    const { config, store } = this;
    this.#warnOfLocalSessions();
    this.#lockFolders();
    const began = this.#clock.now().mono;
    const recovered = yield* store.recoverSteps(this.treeOptions);
    this.tally("dbinittime").add(this.#clock.now().mono - began);
    this.#countRecovery(recovered);
    const { disk } = this.#ports;
    judgeMisfits(config, recovered.tree, disk, this.note);
    this.#replica = new Replica(
      store,
      recovered,
      this.treeOptions,
      new CommittedLog(config.commitLogCount, committedBytesMax(this.#ports.memoryLimit)),
      this.#handler,
      this.#ports.releaseMemory,
    );
    this.#replica.hold = this.hold;
    const now = this.#clock.now().mono;
    this.#purge = new Autopurge(disk, store.dirs, config, this.note, now, store.ask);
    this.#listenForOperators();
    this.#listenForPrometheus();
    for (const port of this.#clientPorts) port.listen();
    if (config.mode === "standalone") {
      this.#testSelf();
      return this.#standAlone();
    }
    // The operator has told this server to trust the logs of a 3.4 server. With a snapshot, the
    // next start does not need to be told again (ZOOKEEPER-3781).
    if (recovered.snapshot === null && recovered.lastZxid > 0n) this.#takeFirstSnapshot();
    this.store.tick(now); // the first election must know whether the disk is low
    if (config.isUnlisted) return this.#beUnlistedObserver();
    this.#ensemble = new EnsembleMember(
      this,
      config,
      { ...this.#ports, sasl: this.#memberSasl, tests: this.#testSelf() },
      this.#handler,
    );
    this.#current = this.#ensemble.current;
    const memberships = (): Membership[] => this.#ensemble?.memberships ?? [];
    this.#visits = new Visits({ ...this.#ports, sasl: this.#memberSasl }, config, memberships);
    this.#ports.followMembers?.(
      () => ({ memberships: memberships(), allowedNames: this.config.quorumAllowedNames }),
      (certificate) => this.#visits?.lookFor(certificate),
    );
    this.#ensemble.start();
    this.#schedule();
  }

  #testSelf(): SelfTest {
    const { syncLimitTicks, tickTimeMs, mode } = this.config;
    const ticks = mode === "standalone" ? USUAL_SYNC_LIMIT : syncLimitTicks;
    const ports = { ...this.#ports, newClock: this.#ports.newRealClock ?? this.#ports.newClock };
    return this.selfTest = new SelfTest(
      { ...ports, files: this.store, lateLoop: this.operator.lateLoop },
      this.store,
      ticks * tickTimeMs,
    );
  }

  #beUnlistedObserver(): void {
    const ports = { ...this.#ports, sasl: this.#memberSasl };
    this.#unlistedObserver = new UnlistedObserver(this, this.config, ports, this.#handler);
    this.#current = this.#unlistedObserver.current;
    this.#unlistedObserver.start();
    this.#schedule();
  }

  /** As in Java, an empty database counts no loading at all, not a loading of 0 txns. */
  #countRecovery({ snapshotMillis, logMillis, snapshot, replayed }: StoreRecovered): void {
    this.tally("startup_snap_load_time").add(snapshotMillis);
    if (snapshot === null && replayed === 0) return;
    this.tally("startup_txns_loaded").add(replayed);
    this.tally("startup_txns_load_time").add(logMillis);
  }

  #standAlone(): void {
    this.#alone = new LoneServer(this);
    this.#current = this.#alone.current;
    this.#alone.next();
  }

  /** If the port is in use, a standalone server ends. A member continues, as in Java. */
  #listenForOperators(): void {
    const { note } = this.#ports;
    const http = this.#ports.adminHttp ?? this.#ports.http;
    const { config } = this;
    const scheme = config.adminForceHttps ? "https" : "http";
    if (!config.adminEnabled || http === undefined) return;
    this.#admin = new AdminServer({ ...this.#ports, http: inTurns(http, this.turns) }, this, {
      bound: (at) => {
        note("info", "admin", "AdminServer is listening", {
          at: `${scheme}://${addressText(at)}${config.adminCommandUrl}`,
        });
        this.#handler.adminBound?.(at.port);
      },
      failed: (fault) => {
        if (config.mode === "standalone") return this.fatal(fault, ExitCode.admin);
        note("warn", "admin", fault.message);
        this.#handler.adminBound?.(null);
      },
    });
    this.#admin.listen();
  }

  /** If the port is in use, the server ends, as in Java: nobody would notice otherwise. */
  #listenForPrometheus(): void {
    const { newClock, http } = this.#ports;
    const settings = this.config.prometheus;
    if (settings === null || http === undefined) return;
    const view = this.operator.prometheusView.bind(this.operator);
    this.#metrics = new MetricsEndpoint(newClock(), settings, view);
    this.#metrics.listen(inTurns(http, this.turns), {
      bound: (at) => {
        this.note("info", "metrics", "Prometheus can scrape", {
          at: `${settings.tls === null ? "http" : "https"}://${addressText(at)}/metrics`,
        });
        this.#handler.metricsBound?.(at.port);
      },
      failed: (fault) => this.fatal(fault, ExitCode.unexpected),
    });
  }

  /** Takes a configuration that differs only in the keys that may change (config/changes.ts). */
  retune(config: Config): void {
    this.config = config;
    const { slowRequestMs, saslUsers, saslNames, auth, throttle } = serverOptions(config);
    const [{ maxClientCnxns }, { superDigest, saslSuperUsers, x509SuperUser }] = [throttle, auth];
    // A connection keeps the ids that it has.
    Object.assign(this.#auth, { superDigest, saslSuperUsers, x509SuperUser });
    Object.assign(this.#serverOptions, { slowRequestMs, saslUsers, saslNames });
    Object.assign(this.#serverOptions.throttle, { maxClientCnxns });
    this.operator.words.allowed = allowedWords(config.fourLetterWords.join(), false);
    this.busy();
  }

  /** Closes about this percentage of the clients' connections. Returns how many it closed. */
  shed(percentage: number): number {
    const count = this.#server?.shed(percentage, this.#ports.random) ?? 0;
    this.busy();
    return count;
  }

  #takeFirstSnapshot(): void {
    this.store.takeSnapshot(false, (result) => {
      if (!(result instanceof Fault)) return;
      const text = "the first snapshot could not be written";
      this.note("warn", "store", text, { why: result.message });
    });
  }

  #warnOfLocalSessions(): void {
    if (this.config.localSessionsEnabled && this.config.mode === "standalone") {
      const text = "localSessionsEnabled has no effect on a server that stands alone";
      this.note("warn", "config", text);
    }
  }

  /**
   * Shuts down cleanly: reads no more requests, answers those that it has passed on, closes the
   * connections, and writes accepted transactions to disk. Clients may need a moment after `done`
   * to read their last replies. `done` gets a Fault if the files do not have all data.
   */
  stop(done: Done): void {
    (this.#plannedStop ??= this.#planStop()).run(() => done(this.#stopFault));
  }

  #planStop(): PlannedStop {
    for (const port of this.#clientPorts) port.close();
    this.#ensemble?.standAside();
    return new PlannedStop(
      {
        leader: () => this.#server === null ? null : this.#ensemble?.leaderRole ?? null,
        observers: () => this.#ensemble?.observerPort ?? null,
        busy: this.busy,
        halt: (done) => this.#stopNow(done),
      },
      (this.#server ?? this.hold.server)?.part() ?? null,
      this.newClock(),
      this.note,
    );
  }

  #stopNow(done: () => void): void {
    const stopped: Done = (fault) => {
      this.#stopFault ??= fault;
      this.#unlockFolders();
      done();
    };
    if (this.#isStopped) return stopped(null);
    this.#halt();
    const close: Done = (missing) => this.store.close((fault) => stopped(fault ?? missing));
    if (this.selfTest === null) close(null);
    else this.selfTest.runLast(close);
  }

  /** Something happened that a turn must end: replies, packets and log writes leave together. */
  readonly busy = (): void => {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.soon(this.#turn);
  };

  /** A member already sends its packets in batches, so the turn does not wait for more events. */
  heardMember(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.afterEvent(this.#turn);
  }

  get server(): Server | null {
    return this.#server;
  }

  get tree(): Tree | null {
    return this.#replica?.tree ?? null;
  }

  /** Null unless this server observes an ensemble that does not name it. */
  get unlistedObserver(): UnlistedObserver | null {
    return this.#unlistedObserver;
  }

  /** Null on a standalone server and on an unlisted observer. */
  get ensemble(): EnsembleMember | null {
    return this.#ensemble;
  }

  /**
   * Replaces the database of a standalone server (operations.md 3.3): disconnects its clients,
   * writes the tree to disk, and serves again. Transactions that were proposed are logged, but not
   * answered. `zxid` is that of the snapshot. `done` gets the zxid of the new tree, or why it is
   * not in place.
   */
  restore(tree: Tree, zxid: Zxid, done: (result: Zxid | Fault) => void): void {
    assert(this.#alone !== null, "only a standalone server restores a snapshot");
    this.#alone.restore(tree, zxid, (fault) => done(fault ?? tree.lastZxid));
  }

  #halt(): void {
    this.#isStopped = true;
    this.#audit?.stopped();
    this.selfTest?.stop();
    this.#visits?.stop();
    this.#ensemble?.stop();
    this.#unlistedObserver?.stop();
    this.#current?.stop();
    this.hold.closeAll("not_serving");
    this.#server?.stop();
    this.#server = null;
    for (const port of this.#clientPorts) port.close();
    this.#admin?.close();
    this.#metrics?.close();
    this.#clock.wakeAt(null, () => {});
  }

  // ---- what roles ask (roles/role.ts) -------------------------------------------------------------

  get replica(): Replica {
    assert(this.#replica !== null, "a role begins after the disk was read");
    return this.#replica;
  }

  get hasStarted(): boolean {
    return this.#replica !== null;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  newClock(): Clock {
    return this.#ports.newClock();
  }

  tally(name: string): Tally {
    return this.operator.meters.tally(name);
  }

  keyed(name: string, key: string): Tally {
    return this.operator.meters.keyed(name, key);
  }

  newTracker(): SessionTracker {
    const { config } = this;
    const rule = this.#local === null
      ? null
      : { sessions: this.#local, serverId: Number(BigInt.asUintN(8, config.sid)) };
    return new SessionTracker(config.tickTimeMs, this.#clock.now().mono, rule);
  }

  newPrepare(
    tree: Tree,
    tracker: SessionTracker,
    hasSpace: () => boolean,
    reconfig: ReconfigPlanner | null = null,
  ): Prepare {
    const quotaExceeded = (path: string): void => this.operator.quotaExceeded(path);
    const othersApply = this.config.mode !== "standalone";
    const options = prepareOptions(this.config, reconfig, quotaExceeded, othersApply);
    const { limits, operator: { meters }, memory: { ownBytes } } = this;
    return new Prepare(
      tree,
      tracker,
      { ...options, auth: this.#auth, hasSpace, limits, ownBytes, meters },
      this.note,
    );
  }

  newServer(tree: Tree, backend: Backend, tracker: SessionTracker | null): Server {
    return new Server({
      tree,
      backend,
      options: this.#serverOptions,
      limits: this.limits,
      tracker,
      local: this.#local,
      ids: this.#unlistedObserver?.sessionIds ?? this.#ids,
      random: this.#ports.random,
      meters: this.operator.meters,
      turns: this.turns,
      now: () => this.#clock.now(),
      note: this.note,
      word: (word, mask) => this.operator.word(word, mask),
      acceptTicket: this.#acceptTicket(),
      audit: this.#audit,
      outerAddress: () => this.#unlistedObserver?.outerAddress ?? null,
    });
  }

  #acceptTicket(): (() => AcceptingSide) | null {
    const { kerberos } = this.#ports;
    if (this.config.saslService === null || kerberos === undefined) return null;
    const nameOf = clientNames(this.config, kerberos.defaultRealm);
    return () => new KerberosAcceptor(kerberos.acceptClient(), nameOf);
  }

  serve(server: Server | null, takesClients = true): void {
    if (this.#server !== null && this.#server !== server) this.#server.stop();
    this.#server = server;
    for (const port of this.#clientPorts) port.serve(takesClients ? server : null);
    if (server === this.hold.server) this.hold.release();
    else if (server !== null) this.hold.closeAll("not_serving");
    this.#handler.role?.(server?.role ?? null);
    this.#schedule();
  }

  holdClients(heardAt: Millis): void {
    const server = this.#isStopped ? null : this.#server;
    if (server !== null) {
      this.#server = null;
      this.hold.begin(server, heardAt);
    }
    this.serve(null);
  }

  moveClients(own: Member): void {
    if (this.#isStopped || this.#plannedStop !== null) return; // the ports must stay closed
    if (own.secureClientPort !== null) this.#auth.x509Enabled = true;
    const before = this.#ownLine ?? this.config.membership.members.get(own.sid);
    this.#ownLine = own;
    followLine(this.#clientPorts, before, own, this.#ports.note);
  }

  ended(why: string): void {
    this.#current?.ended(why);
  }

  /** Ends this server. It acknowledges nothing any more. */
  fatal(fault: Fault, exitCode?: number): void {
    if (this.#isStopped) return;
    this.note("error", "peer", "Severe unrecoverable error", { why: fault.message });
    this.tally("unrecoverable_error_count").add(1);
    this.#halt();
    this.#handler.failed(fault, exitCode);
  }

  // ---- clients and operators ----------------------------------------------------------------------

  #makeClientPort(
    at: { host: string | null; port: number } | null,
    network: Network,
    secure: boolean,
  ): ClientListener {
    const { config } = this;
    const { note, newClock } = this.#ports;
    return new ClientListener(
      { network, note, clock: newClock() },
      {
        at: at && { host: at.host ?? "", port: at.port },
        backlog: config.clientPortListenBacklog,
        keepAlive: config.clientTcpKeepAlive,
        secure,
        auth: this.#auth,
        idleMs: config.sessionlessCnxnTimeoutMs,
        arrivals: this.#arrivalRules(secure),
        turns: this.turns,
      },
      {
        bound: (bound) => {
          const at = listenerText(bound);
          this.note("info", "client", `listening for clients${secure ? " with TLS" : ""}`, { at });
          if (secure) this.secureClientAddress = bound;
          else this.clientAddress = bound;
          if (secure) this.#handler.secureBound?.(bound.port);
          else this.#handler.bound?.(bound.port);
        },
        fatal: (fault) => this.fatal(fault, ExitCode.unexpected),
        busy: this.busy,
        inOwnTurn: (handle) => this.#inOwnTurn(handle),
        word: (word, mask) => this.operator.word(word, mask),
      },
    );
  }

  /** Clients that arrive during a hold share the limits with those that are kept. */
  #arrivalRules(secure: boolean): ArrivalRules {
    const { hold, config, limits } = this;
    const nobody = new ConnectionCount(this.#serverOptions.throttle);
    return {
      get takesArrivals() {
        return hold.takesArrivals;
      },
      waitsUntil: (acceptedAt, asked) => {
        const { members } = (this.#ensemble ?? this.#unlistedObserver ?? config).membership;
        const timeoutMs = Math.min(asked, config.maxSessionTimeoutMs);
        return hold.waitsUntil(acceptedAt, timeoutMs, members.size);
      },
      hasRoom: (host, ofHost, all) => {
        const kept = hold.server?.countOf({ secure }) ?? nobody;
        return kept.total + all < limits.connections && kept.hasRoom(host, ofHost, all);
      },
    };
  }

  /**
   * A full disk is fatal, because the server cannot acknowledge anything any more. Before that, it
   * purges the files that it may purge. A standalone server also refuses writes that add data;
   * disk_room.ts decides what a member does.
   */
  #spaceChanged(isLow: boolean, free: number): void {
    if (this.#isStopped) return;
    if (isLow) this.#purge?.reclaimable((bytes) => this.#spaceIsLow(free, bytes));
    else this.note("info", "store", "there is room on the disk again", { free });
    this.#ensemble?.lookAtSpace();
    this.#schedule();
  }

  #spaceIsLow(free: number, reclaimable: number | null): void {
    if (this.#isStopped) return;
    const { note } = this.#ports;
    const follows = this.config.mode === "standalone"
      ? "writes that add data are refused"
      : "another member leads if a quorum has room";
    const { dirs, reserveBytes } = this.store;
    const { purgeIntervalMs } = this.config;
    note("error", "store", `the disk is nearly full: ${follows}`, {
      free,
      reserve: reserveBytes,
      in: dirs.logs === dirs.snapshots ? dirs.logs : `${dirs.logs} or ${dirs.snapshots}`,
      reclaimable,
      hint: purgeIntervalMs > 0
        ? "old snapshots and logs are purged now; else free space or make the disk larger"
        : "free space, make the disk larger, or let autopurge.purgeInterval remove old files",
    });
    this.#purge?.hurry(this.#clock.now().mono);
    this.#schedule();
  }

  /** The others commit without our disk. The next role begins when the log has caught up. */
  #overrun(bytes: number): void {
    const why = "too many txns wait in memory for a flush of the log that hangs";
    const hint = "check the disk of dataLogDir";
    this.note("error", "store", `leaving the quorum: ${why}`, { bytes, hint });
    this.#current?.role?.stop(why);
  }

  // ---- turns and time ---------------------------------------------------------------------------

  readonly #turn = (): void => this.#endTurn(false);

  /** If an earlier event has begun a turn, this one joins it. */
  #inOwnTurn(handle: () => void): void {
    if (this.#isTurnDue) handle();
    else this.#endTurnAfter(handle);
  }

  /**
   * The packets and replies of the turn leave before the work that has waited. Its writes go to the
   * disk after that work, so that they all share one flush.
   */
  #serveClients(work: () => void): void {
    if (this.#isTurnDue && !this.#isStopped) this.#sendAll();
    this.#endTurnAfter(work);
  }

  /** A flush ends a turn of its own: its replies and ACKs leave before more requests are read. */
  #durable(upTo: Zxid): void {
    this.#endTurnAfter(() => this.#current?.role?.durable(upTo));
  }

  #endTurnAfter(handle: () => void): void {
    const wasDue = this.#isTurnDue;
    this.#isTurnDue = true; // so that `handle` does not schedule another turn
    handle();
    this.#endTurn(wasDue);
  }

  /** `isNextDue`: another turn is scheduled already. */
  #endTurn(isNextDue: boolean): void {
    this.#current?.role?.orderSubmitted?.(); // its txns leave in this turn
    this.#isTurnDue = isNextDue;
    if (this.#isStopped) return;
    this.#sendAll();
    this.store.commitTurn();
    this.#schedule();
  }

  #sendAll(): void {
    this.#current?.role?.flushTurn();
    this.#server?.flushTurn();
    for (const port of this.#clientPorts) port.flushed();
  }

  #schedule(): void {
    if (this.#isStopped) return;
    const disk = earlier(this.store.deadline, this.#purge?.deadline);
    const next = earlier(this.#server?.deadline, disk);
    // Most turns postpone the deadline. An alarm that comes too early costs less than setting many
    // new ones.
    if (next === null || (this.#alarm !== null && this.#alarm <= next)) return;
    this.#alarm = next;
    this.#clock.wakeAt(next, this.#tick);
  }

  readonly #tick = (): void => {
    this.#alarm = null;
    if (this.#isStopped) return;
    const now = this.#clock.now().mono;
    const due = (time: number | null | undefined): boolean =>
      time !== null && time !== undefined && time <= now;
    if (this.#clock.lateMs > STALL) this.#server?.stalled();
    if (due(this.#server?.deadline)) this.#server?.tick();
    if (due(this.store.deadline)) {
      this.store.tick(now);
      this.#ensemble?.lookAtSpace();
      this.memory.look(now);
    }
    if (due(this.#purge?.deadline)) {
      // A learner can begin again, but a full disk would end this server.
      this.#purge?.tick(now, this.store.isSpaceLow ? null : this.#current?.role?.logNeededFrom);
    }
    this.busy();
    this.#schedule();
  };
}
