// A whole ensemble in one process: its members run the same code as in production, with virtual
// time, links and disks. Members can be started, stopped, crashed, paused and cut off. This file
// records what they log and how they end; nemesis.ts chooses the faults, and checks.ts has the
// rules.

import { assert } from "../base/assert.ts";
import { type Fault, isFault } from "../base/errors.ts";
import { type Epoch, hex, type Sid, type Zxid } from "../base/ids.ts";
import type { Level } from "../base/trace.ts";
import { type Config, loadConfig, type Membership } from "../server/config/config.ts";
import type { RoleName } from "../server/peer/member.ts";
import { Peer, type PeerHandler, type PeerPorts } from "../server/peer/peer.ts";
import type { SnapshotInfo } from "../server/store/snapshot/writer.ts";
import type { TreeDifference } from "../server/tree/digest_check.ts";
import type { SyncMode } from "../server/zab/serving/catch_up.ts";
import { ConfigFiles } from "./config_files.ts";
import { type DiskHealth, GOOD_DISK, SimDisk, SimStorage } from "./disk.ts";
import type { CrashOutcome } from "./file.ts";
import { JavaPeer, writeOwed } from "./java/peer.ts";
import { RELEASE, type ReleaseName } from "./java/release.ts";
import { SimInternet, SimNetwork, type WeatherOptions } from "./network.ts";
import { type QuorumRule, quorumRuleOf } from "./quorum.ts";
import { Process, SimClock, SimTrace, type WallClock, type World } from "./world.ts";

export interface ClusterOptions {
  readonly voters: number;
  readonly observers: number;
  /** Lines of zoo.cfg for every member, instead of the defaults below. */
  readonly settings?: Readonly<Record<string, string>>;
  readonly weather?: WeatherOptions;
  /** The write speed of every disk. */
  readonly bytesPerMs?: number;
  /** The kind of each member at the start; zkpeer by default. */
  readonly kinds?: readonly Kind[];
  /**
   * The membership may change (config_files.ts). This many servers run from the start and are not
   * members yet.
   */
  readonly spares?: number;
  /** Two voters have an oracle, which lets this one lead alone. */
  readonly favourite?: Sid | null;
  /** The bytes that each zkpeer may use. */
  readonly memory?: Pick<PeerPorts, "memoryLimit" | "heapLimit">;
  readonly allowances?: PeerPorts["allowances"];
}

export const INIT_LIMIT = 10;
const SYNC_LIMIT = 5;

/**
 * Small limits, so that every run starts new logs, takes snapshots and exceeds a leader's memory.
 */
const SETTINGS: Readonly<Record<string, string>> = {
  tickTime: "500",
  initLimit: String(INIT_LIMIT),
  syncLimit: String(SYNC_LIMIT),
  snapCount: "300",
  preAllocSize: "8",
  // The tests want full disks, not to avoid them.
  diskReserveSize: "0",
  maxClientCnxns: "0",
  // Scenarios ask for this if they want it.
  maxClientHoldTime: "0",
  extendedTypesEnabled: "true",
  "znode.container.checkIntervalMs": "5000",
  "autopurge.purgeInterval": "1",
};

/** The beginning of the address of each client. */
export const CLIENT_NETWORK = "10.0.1.";
export const CLIENT_PORT = 2181;
export const ELECTION_PORT = 3888;
export const QUORUM_PORT = 2888;
/** Where a reconfig may move it. */
export const MOVED_QUORUM_PORT = 2889;
/** The `observerMasterPort` of ensembles that have one. */
export const OBSERVER_PORT = 2191;
const ORACLE = "/data/oracle";

export const isLearnerPort = (port: number): boolean =>
  port === QUORUM_PORT || port === OBSERVER_PORT;

/** A line of a member's log. */
export interface LogLine {
  readonly level: Level;
  readonly area: string;
  readonly text: string;
  readonly detail: Readonly<Record<string, unknown>>;
}

export interface ClusterObserver {
  /** A member has logged a line. Only for people, and for the table of coverage. */
  noted?(node: Node, said: LogLine): void;
  established?(node: Node, epoch: Epoch, role: RoleName): void;
  /** A zkpeer has applied this txn while it served. */
  served?(zxid: Zxid): void;
  syncing?(node: Node, by: SyncMode): void;
  roleEnded?(node: Node, why: string): void;
  snapshotTaken?(node: Node, snapshot: SnapshotInfo): void;
  treeDiffers?(node: Node, difference: TreeDifference): void;
  /** A member's process ended by itself. */
  failed?(node: Node, fault: Fault, exitCode: number | null): void;
}

export const ACCEPTED_EPOCH = "/data/version-2/acceptedEpoch";
export const CURRENT_EPOCH = "/data/version-2/currentEpoch";

const epochIn = (text: string | null): Epoch | null =>
  text !== null && /^\d+$/.test(text.trim()) ? BigInt(text.trim()) : null;

/** The kind of server: ours, or a release of Apache ZooKeeper (java/peer.ts). */
export type Kind = "zkpeer" | ReleaseName;

/** One member. Its disk survives its processes. */
export class Node {
  readonly sid: Sid;
  readonly host: string;
  readonly #isObserver: boolean;
  readonly storage: SimStorage;
  readonly wall: WallClock = { offset: 0 };
  proc: Process | null = null;
  peer: Peer | JavaPeer | null = null;
  /** The kind of the next process. */
  kind: Kind;
  /** The kind of the last process that started successfully; it has written the current files. */
  lastKind: Kind | null = null;
  /** Number of processes so far. */
  starts = 0;
  isStopping = false;
  /** An operator has removed its logs, and it has not served since. */
  lacksLogs = false;
  /** When its latest role began to serve. A standalone server serves from its start. */
  establishedAt = 0;
  /** Why the last process ended by itself; null when it did not. */
  fault: Fault | null = null;
  readonly #cluster: Cluster;
  readonly #javaSnap: { zxid: Zxid | null } = { zxid: null };

  constructor(cluster: Cluster, sid: Sid, isObserver: boolean, kind: Kind) {
    this.#cluster = cluster;
    this.sid = sid;
    this.kind = kind;
    this.#isObserver = isObserver;
    this.host = hostOf(sid);
    this.storage = new SimStorage(cluster.world, `s${sid}`);
    this.storage.folders.add("/data");
  }

  get name(): string {
    return `s${this.sid}`;
  }

  get isUp(): boolean {
    return this.proc !== null;
  }

  /** It has no vote. */
  get isObserver(): boolean {
    const { files } = this.#cluster;
    return files === null ? this.#isObserver : !files.isVoter(this.sid);
  }

  /**
   * The last zxid that it would have after a crash, with what it owes (java/release.ts, "spared").
   */
  get durable(): Zxid {
    const { durable } = this.storage;
    const owed = this.peer instanceof JavaPeer ? this.peer.owed.at(-1)?.header.zxid ?? -1n : -1n;
    return owed > durable ? owed : durable;
  }

  get roleName(): RoleName | null {
    const { peer } = this;
    return peer instanceof JavaPeer ? peer.roleName : peer?.ensemble?.roleName ?? null;
  }

  /** The leader that it follows, or itself when it leads; null while it is looking. */
  get leader(): Sid | null {
    const { peer } = this;
    return peer instanceof JavaPeer ? peer.leader : peer?.ensemble?.leader ?? null;
  }

  /** It is a zkpeer that observes through an observer master. */
  get isRelayed(): boolean {
    const ensemble = this.peer instanceof JavaPeer ? null : this.peer?.ensemble;
    const master = ensemble?.master ?? null;
    return master !== null && master !== this.#cluster.leader()?.sid;
  }

  /**
   * The last txn whose changes its tree may show. After a TRUNC of a Java server, that may be an
   * open proposal above the zxid of the tree (quorum.md 6.11).
   */
  get mayShowUpTo(): Zxid {
    return this.peer instanceof JavaPeer ? this.peer.database.mayShowUpTo : 0n;
  }

  /** The membership that is in force on it. */
  get membership(): Membership | null {
    const { peer } = this;
    return peer instanceof JavaPeer ? peer.members.committed : peer?.ensemble?.membership ?? null;
  }

  /** That membership and a proposed one; none while it is down. */
  get memberships(): Membership[] {
    const { peer } = this;
    if (!(peer instanceof JavaPeer)) return peer?.ensemble?.memberships ?? [];
    const { committed, lastSeen } = peer.members;
    return lastSeen === null ? [committed] : [committed, lastSeen];
  }

  /** It has finished no sync on its present disk, or none since it lost its logs. */
  get isEmpty(): boolean {
    return this.lacksLogs || (this.currentEpoch ?? 0n) === 0n;
  }

  /** The accepted epoch on its disk; null when the file is missing or incomplete. */
  get acceptedEpoch(): Epoch | null {
    return epochIn(this.storage.text(ACCEPTED_EPOCH));
  }

  /** The current epoch on its disk; null when the file is missing or incomplete. */
  get currentEpoch(): Epoch | null {
    return epochIn(this.storage.text(CURRENT_EPOCH));
  }

  /** Starts a process. A failed start is reported like any other end. */
  start(): void {
    assert(this.proc === null, "one proc at a time");
    const { world, internet, observer } = this.#cluster;
    const proc = new Process(world, this.name);
    this.proc = proc;
    this.starts += 1;
    this.establishedAt = world.now;
    this.storage.begun();
    this.fault = null;
    world.note(this.name, "starts", { proc: this.starts });
    const trace = new SimTrace(proc);
    const random = world.random(this.name);
    const ports: PeerPorts = {
      newClock: () => new SimClock(proc, this.wall),
      network: new SimNetwork(internet, proc, this.host),
      disk: new SimDisk(this.storage, proc),
      random,
      ...this.#cluster.memory,
      allowances: this.#cluster.allowances,
      note: (level, area, text, detail = {}) => {
        if (!proc.isAlive) return;
        trace.note(level, area, text, detail);
        observer.noted?.(this, { level, area, text, detail });
      },
    };
    const handler: PeerHandler = {
      failed: (fault, exitCode) => this.#failed(fault, exitCode ?? null),
      established: (epoch, role) => {
        this.establishedAt = this.#cluster.world.now;
        this.lacksLogs = false;
        observer.established?.(this, epoch, role);
      },
      committed: ({ header }) => void (this.peer?.server && observer.served?.(header.zxid)),
      syncing: (by) => observer.syncing?.(this, by),
      roleEnded: (why) => observer.roleEnded?.(this, why),
      snapshotTaken: (snapshot) => observer.snapshotTaken?.(this, snapshot),
      treeDiffers: (difference) => observer.treeDiffers?.(this, difference),
    };
    const config = this.#cluster.configOf(this);
    if (this.kind !== "zkpeer") this.storage.removeHeadless();
    const peer = this.kind === "zkpeer" ? new Peer(config, ports, handler) : new JavaPeer(
      config,
      ports,
      handler,
      {
        release: RELEASE[this.kind],
        ownsFolder: this.lastKind !== "zkpeer",
        isJava: (sid) => this.#cluster.nodes.find((n) => n.sid === sid)?.peer instanceof JavaPeer,
        javaSnap: this.#javaSnap,
        closed: (path) => this.storage.writeBack(path),
      },
    );
    this.peer = peer;
    // The host ends a process after an uncaught fault, and a disk may cause one at any call.
    proc.uncaught = (error) => {
      const isBorne = isFault(error) && error.code === "DISK" && this.storage.health !== GOOD_DISK;
      if (isBorne) {
        world.count("process ended by a fault that nobody caught");
        this.#failed(error, null);
      }
      return isBorne;
    };
    proc.run(() => {
      try {
        peer.start();
        this.lastKind = this.kind;
      } catch (error) {
        if (!isFault(error)) throw error;
        this.#failed(error, null);
      }
    });
  }

  /** Kills the process. Unflushed data is lost in part or completely, as `luck` decides. */
  crash(luck?: CrashOutcome): void {
    if (this.proc === null) return;
    this.#cluster.world.note(this.name, "crashes");
    const { peer } = this;
    this.#end();
    this.storage.crash(luck);
    if (peer instanceof JavaPeer) writeOwed(this.storage, peer.owed);
  }

  /** Shuts the process down, as an operator would. */
  stop(): void {
    const { peer, proc } = this;
    if (peer === null || proc === null) return;
    this.#cluster.world.note(this.name, "is stopped");
    this.isStopping = true;
    proc.run(() => {
      peer.stop(() => {
        if (this.proc === proc) this.#end();
      });
    });
  }

  pause(): void {
    if (this.proc === null || this.proc.isPaused) return;
    this.#cluster.world.note(this.name, "is paused");
    this.proc.pause();
  }

  resume(): void {
    if (this.proc === null || !this.proc.isPaused) return;
    this.#cluster.world.note(this.name, "goes on");
    this.proc.resume();
  }

  #failed(fault: Fault, exitCode: number | null): void {
    if (this.proc === null) return;
    this.#cluster.world.note(this.name, "ends by itself", { why: fault.message });
    this.fault = fault;
    const { peer } = this;
    this.#end();
    if (peer instanceof JavaPeer) writeOwed(this.storage, peer.owed);
    // The process ended but the machine did not, so the system still writes what it was given.
    this.#cluster.observer.failed?.(this, fault, exitCode);
  }

  #end(): void {
    const { proc } = this;
    if (proc === null) return;
    proc.end();
    this.isStopping = false;
    this.proc = null;
    this.peer = null;
    this.#cluster.internet.died(proc);
  }

  set health(health: DiskHealth) {
    this.storage.health = health;
  }
}

const hostOf = (sid: Sid): string => `10.0.0.${sid}`;

/** The line of a member whose membership may change: it has the client port, too. */
export function memberLine(sid: Sid, isObserver: boolean, quorumPort = QUORUM_PORT): string {
  const role = isObserver ? "observer" : "participant";
  return `server.${sid}=${hostOf(sid)}:${quorumPort}:${ELECTION_PORT}:${role};${CLIENT_PORT}`;
}

export class Cluster {
  readonly world: World;
  readonly internet: SimInternet;
  readonly nodes: readonly Node[];
  readonly observer: ClusterObserver;
  /** Whether these voters are enough to commit. */
  readonly isQuorum: QuorumRule;
  /** Null: the membership stays as it is. */
  readonly files: ConfigFiles | null;
  readonly memory: ClusterOptions["memory"];
  readonly allowances: ClusterOptions["allowances"];
  readonly #settings: Readonly<Record<string, string>>;
  readonly #configs = new Map<Node, Config>();

  constructor(world: World, options: ClusterOptions, observer: ClusterObserver = {}) {
    this.world = world;
    this.observer = observer;
    this.memory = options.memory;
    this.allowances = options.allowances;
    this.internet = new SimInternet(world, options.weather);
    const { favourite = null } = options;
    this.#settings = {
      ...SETTINGS,
      ...options.settings,
      ...(favourite === null ? {} : { oraclePath: ORACLE }),
    };
    const members = options.voters + options.observers;
    const count = members + (options.spares ?? 0);
    this.files = options.spares === undefined ? null : new ConfigFiles(
      Array.from({ length: members }, (_, i) => memberLine(BigInt(i + 1), i >= options.voters)),
      (sid) => memberLine(sid, false),
      this.#settings,
    );
    this.nodes = Array.from(
      { length: count },
      (_, i) => new Node(this, BigInt(i + 1), i >= options.voters, options.kinds?.[i] ?? "zkpeer"),
    );
    // A voter that may lead alone must have every commit, and needs no other.
    const deciding = favourite === null ? this.voters.map(({ sid }) => sid) : [favourite];
    this.isQuorum = quorumRuleOf(this.#settings, deciding);
    if (favourite !== null) this.node(favourite).storage.put(ORACLE, "1");
    for (const { storage } of this.nodes) storage.bytesPerMs = options.bytesPerMs ?? Infinity;
  }

  node(sid: Sid): Node {
    const node = this.nodes.find((n) => n.sid === sid);
    assert(node !== undefined, `there is a member ${sid}`);
    return node;
  }

  get tickMs(): number {
    return Number(this.#settings.tickTime);
  }

  get syncLimit(): number {
    return Number(this.#settings.syncLimit);
  }

  get voters(): Node[] {
    return this.nodes.filter((node) => !node.isObserver);
  }

  /** A voter without weight is never elected. */
  hasWeight(sid: Sid): boolean {
    return this.#settings[`weight.${sid}`] !== "0";
  }

  /** The member that leads and serves, if there is one. */
  leader(): Node | null {
    return this.nodes.find((node) => node.peer?.server?.role === "leader") ?? null;
  }

  /** The file of an oracle is not on that disk. */
  emptyDisk({ storage }: Node): void {
    const oracle = storage.text(ORACLE);
    storage.wipe();
    if (oracle !== null) storage.put(ORACLE, oracle);
  }

  /** Repairs all links, disks and processes. */
  heal(): void {
    this.world.note("world", "heals");
    this.internet.healAll();
    for (const node of this.nodes) {
      node.health = GOOD_DISK;
      node.storage.spare();
      node.storage.release();
      if (node.isStopping) node.crash();
      node.resume();
      if (!node.isUp) node.start();
      // A start may need a rotten file that earlier starts did not read.
      if (!node.isUp && node.storage.restore()) node.start();
    }
  }

  configOf(node: Node): Config {
    if (this.files !== null) return this.files.configOf(node);
    let config = this.#configs.get(node);
    if (config === undefined) {
      config = this.#readConfig(node);
      this.#configs.set(node, config);
    }
    return config;
  }

  #readConfig(node: Node): Config {
    const lines: string[] = [];
    for (const { sid, host, isObserver } of this.nodes) {
      const role = isObserver ? ":observer" : "";
      lines.push(`server.${sid}=${host}:${QUORUM_PORT}:${ELECTION_PORT}${role}`);
    }
    lines.push("dataDir=/data", `clientPort=${CLIENT_PORT}`);
    if (node.isObserver) lines.push("peerType=observer");
    const result = loadConfig({
      path: "/zoo.cfg",
      readFile: (path) => path === "/zoo.cfg" ? lines.join("\n") : null,
      // Not in the file, because a member ignores there what Java's members ignore.
      overrides: Object.entries(this.#settings).map(([key, value]) => `${key}=${value}`),
      myid: String(node.sid),
    });
    // Configurations cannot set such a low value. A learner that is a little behind is then synced
    // from disk.
    const { commitLogCount } = this.#settings;
    if (result.ok && commitLogCount === undefined) return result.config;
    if (result.ok) return { ...result.config, commitLogCount: Number(commitLogCount) };
    throw new TypeError(result.complaints.map((c) => c.message).join("; "));
  }

  /** Role and zxid of each member, in one readable line. */
  status(): string {
    return this.nodes.map(({ name, proc, peer }) => {
      if (proc === null || peer === null) return `${name} down`;
      const role = proc.isPaused ? "paused" : peer.server?.role ?? "looking";
      return `${name} ${role} ${hex(peer.tree?.lastZxid ?? 0n)}`;
    }).join(", ");
  }
}
