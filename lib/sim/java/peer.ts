// One simulated server that treats its disk, its log, its snapshots and its learners as Apache
// ZooKeeper (Java) does: QuorumPeer. It speaks to our servers over the same links, and writes the
// same bytes to its folder. So a member may be a Java server at first and a zkpeer later.
//
// Elections, clients, sessions, the tree and the files of memberships are those of zkpeer. Only what
// outlives a process is modelled after Java.

import { DEFAULT_AUTH } from "../../server/auth/mod.ts";
import { earlier } from "../../base/earlier.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { type Epoch, hex, type Sid, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import { ASIDE_MS } from "../../server/peer/disk_room.ts";
import { ClientListener } from "../../server/peer/links/clients.ts";
import { ElectionService } from "../../server/peer/links/election.ts";
import { configIn, Memberships } from "../../server/peer/memberships.ts";
import type { PeerHandler, PeerPorts } from "../../server/peer/peer.ts";
import {
  electionAddresses,
  electionPlace,
  electionServiceOptions,
  electorateOf,
  observes,
  prepareOptions,
  quorumAddresses,
  serverOptions,
  treeOptions,
} from "../../server/peer/settings.ts";
import type { Clock, Network } from "../../ports.ts";
import { SessionIds } from "../../server/requests/passwords.ts";
import { Prepare } from "../../server/requests/prepare.ts";
import type { Backend, ReconfigPlanner } from "../../server/requests/request.ts";
import { Server } from "../../server/requests/server.ts";
import { SessionTracker } from "../../server/requests/sessions.ts";
import { NO_METERS } from "../../server/requests/stats.ts";
import { Turns } from "../../server/requests/turns.ts";
import { Autopurge } from "../../server/store/retention.ts";
import { filesFrom, filesOf, LOG } from "../../server/store/names.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { SyncMode } from "../../server/zab/serving/catch_up.ts";
import { ServerState, type Vote } from "../../server/zab/election/election.ts";
import { GOOD_DISK, SimDisk, type SimStorage } from "../disk.ts";
import { Process } from "../world.ts";
import { JavaDatabase } from "./database.ts";
import { EpochFiles } from "./epoch_files.ts";
import type { JavaHost, JavaRole } from "./host.ts";
import { JavaLeader } from "./leader.ts";
import { JavaLearner } from "./learner.ts";
import { lastLogged } from "./log_reader.ts";
import { JavaLogWriter, writeLogFile } from "./log_writer.ts";
import type { Release } from "./release.ts";

const FOLDER = "version-2";
/** The pause after a role ends: Java's threads take about as long to end. */
const PAUSE_MS = 50;

export interface JavaPeerOptions {
  readonly release: Release;
  /** Whether the last process on this folder was a Java server too. */
  readonly ownsFolder: boolean;
  /** Whether the member of this sid is a simulated Java server now. */
  isJava(sid: Sid): boolean;
  readonly javaSnap: JavaHost["javaSnap"];
  /** A file was closed without a flush. */
  closed(path: string): void;
}

export class JavaPeer implements JavaHost {
  readonly config: Config;
  readonly release: Release;
  readonly network: Network;
  readonly note: Trace["note"];
  readonly database: JavaDatabase;
  readonly members: Memberships;
  readonly isJava: (sid: Sid) => boolean;
  readonly javaSnap: JavaHost["javaSnap"];
  readonly #ports: PeerPorts;
  readonly #handler: PeerHandler;
  readonly #clock: Clock;
  readonly #turns: Turns;
  readonly #tickClock: Clock;
  readonly #ids: SessionIds;
  readonly #epochs: EpochFiles;
  readonly #clients: ClientListener;
  readonly #election: ElectionService;
  readonly #purge: Autopurge;
  #log: JavaLogWriter | null = null;
  #role: JavaRole | null = null;
  #vote: Vote | null = null;
  /** The next leader, if a reconfig has named it. */
  #designated: { readonly leader: Sid; readonly zxid: Zxid } | null = null;
  #server: Server | null = null;
  /** Transactions logged since the last snapshot, and how many make one due (storage.md 6.2). */
  #logged = 0;
  #snapshotAt = 0;
  #isSnapping = false;
  #owedAtExit: readonly Txn[] = [];
  #isTurnDue = false;
  #isStopped = false;

  constructor(config: Config, ports: PeerPorts, handler: PeerHandler, options: JavaPeerOptions) {
    this.config = config;
    this.release = options.release;
    this.isJava = options.isJava;
    this.javaSnap = options.javaSnap;
    this.network = ports.network;
    this.note = ports.note;
    this.#ports = ports;
    this.#handler = handler;
    this.#clock = ports.newClock();
    this.#turns = new Turns(this.#clock, (work) => {
      work();
      this.busy();
    });
    this.#tickClock = ports.newClock();
    this.#ids = new SessionIds(this.#clock.now().wall, Number(config.sid));
    const dir = `${config.dataDir}/${FOLDER}`;
    const trees = treeOptions(
      config,
      ports.note,
      (difference) => handler.treeDiffers?.(difference),
    );
    const { commitLogCount, snapshotSizeFactor } = config;
    this.database = new JavaDatabase(
      ports.disk,
      dir,
      { treeOptions: trees, release: this.release, commitLogCount, snapshotSizeFactor },
      options.closed,
    );
    this.#epochs = new EpochFiles(ports.disk, dir, this.release, options.ownsFolder);
    const now = this.#clock.now().mono;
    this.#purge = new Autopurge(ports.disk, { snapshots: dir, logs: dir }, config, ports.note, now);
    this.members = new Memberships(config, ports.disk, ports.note);
    this.#clients = this.#makeClients();
    this.#election = this.#makeElection();
  }

  get log(): JavaLogWriter {
    if (this.#log === null) throw new Fault("PROTOCOL", "the log is there after the start");
    return this.#log;
  }

  get server(): Server | null {
    return this.#server;
  }

  get tree(): Tree {
    return this.database.tree;
  }

  get roleName(): "looking" | JavaRole["name"] {
    return this.#role?.name ?? "looking";
  }

  get leader(): Sid | null {
    return this.#role === null ? null : this.#vote?.leader ?? null;
  }

  /** For a leader that does not serve yet: a vote from before its restart has elected it. */
  get hasOldVote(): boolean {
    return this.#vote !== null && this.#vote.zxid < this.tree.lastZxid;
  }

  get acceptedEpoch(): Epoch {
    return this.#epochs.accepted;
  }

  get currentEpoch(): Epoch {
    return this.#epochs.current;
  }

  /** Transactions that this server has acknowledged and not logged (release.ts, "spared"). */
  get owed(): readonly Txn[] {
    return this.#role instanceof JavaLearner ? this.#role.owed : this.#owedAtExit;
  }

  /** Fault CORRUPT: Java does not start on this folder. */
  start(): void {
    const { disk } = this.#ports;
    disk.makeDir(`${this.config.dataDir}/${FOLDER}`);
    this.#load();
    this.database.settle();
    this.#log = new JavaLogWriter(
      disk,
      `${this.config.dataDir}/${FOLDER}`,
      this.config.preAllocSizeKb * 1024,
      this.database.lastZxid,
      (fault) => this.exit(1, fault.message),
    );
    this.members.remember(configIn(this.tree), this.database.lastZxid);
    this.#membersChanged();
    this.setConfigNode();
    this.#drawSnapshot();
    this.#clients.listen();
    this.#election.start();
    this.#look();
    this.#tick();
  }

  #load(): void {
    this.database.load();
    this.#epochs.load(this.database.lastZxid);
  }

  stop(done: () => void): void {
    this.#halt();
    this.log.drain(done);
  }

  #halt(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#role?.stop("this server ends");
    this.#role = null;
    this.#election.stop();
    this.serve(null);
    this.#clients.close();
    this.#clock.wakeAt(null, () => {});
    this.#tickClock.wakeAt(null, () => {});
  }

  // ---- elections and roles --------------------------------------------------------------------------

  #look(): void {
    if (this.#isStopped) return;
    this.note("info", "java", "LOOKING");
    try {
      if (!this.database.isLoaded) {
        this.#load();
        this.setConfigNode();
      }
    } catch (error) {
      if (!isFault(error)) throw error;
      return this.exit(1, `Unable to run quorum server: ${error.message}`);
    }
    const { config, members } = this;
    const designated = this.#designated;
    this.#designated = null;
    if (designated === null) {
      const standsAside = members.isOutdated || !members.committed.members.has(config.sid);
      const asideMs = standsAside ? ASIDE_MS : 0;
      // Java's joining server supports an equal candidate. One that stood for ever would not.
      if (standsAside) {
        this.#clock.wakeAt(this.#clock.now().mono + 3 * ASIDE_MS, () => {
          if (this.#role === null) this.#look();
        });
      }
      return this.#election.look(this.database.lastZxid, this.currentEpoch, asideMs);
    }
    const learns = observes(config, members.committed) ? "observing" : "following";
    const state = ServerState[designated.leader === config.sid ? "leading" : learns];
    this.#election.designated(designated.leader, designated.zxid, state);
  }

  #decided(vote: Vote, state: ServerState): void {
    if (this.#isStopped || this.#role !== null) return;
    this.#vote = vote;
    this.#role = state === ServerState.leading
      ? new JavaLeader(this)
      : new JavaLearner(this, vote.leader, state === ServerState.observing);
    this.note("info", "java", this.#role.name.toUpperCase(), { leader: vote.leader });
    this.#role.start();
    this.busy();
  }

  /** Applies everything that is in the log, committed or not (ZOOKEEPER-2845). */
  ended(why: string, isRunning: boolean): void {
    const name = this.roleName;
    this.log.drain(() => {
      this.note("info", "java", `${name} is over`, { why });
      if (this.#isStopped) return;
      if (isRunning && this.database.isLoaded) this.#fastForward();
      this.#role = null;
      const { random } = this.#ports;
      const wait = PAUSE_MS + random.below(this.config.isObserver ? 200 : PAUSE_MS, "pause");
      this.#clock.wakeAt(this.#clock.now().mono + wait, () => this.#look());
    });
  }

  #fastForward(): void {
    try {
      this.database.fastForward();
    } catch (error) {
      if (!isFault(error)) throw error;
      this.note("error", "java", "Error updating DB", { why: error.message });
      this.database.clear();
    }
  }

  exit(code: number, why: string): void {
    if (this.#isStopped) return;
    this.#owedAtExit = this.owed;
    this.note("error", "java", "Exiting JVM", { code, why });
    this.#halt();
    this.#handler.failed(new Fault("CORRUPT", `Java ends with code ${code}: ${why}`), code);
  }

  // ---- for roles ------------------------------------------------------------------------------------

  saveEpoch(file: "acceptedEpoch" | "currentEpoch", epoch: Epoch): void {
    this.#epochs.save(file, epoch);
  }

  established(epoch: Epoch): void {
    this.#election.established(epoch);
    this.note("info", "java", "Peer state changed", { role: this.roleName, epoch });
    this.#handler.established?.(epoch, this.roleName);
  }

  syncing(by: SyncMode): void {
    this.#handler.syncing?.(by);
  }

  configSeen(text: string): void {
    if (this.members.seen(text)) this.#membersChanged();
  }

  /** quorum.md 8.5 */
  configCommitted(text: string, leader: Sid | null, zxid: Zxid): boolean {
    const before = this.members.commit(text);
    if (leader === null && this.config.reconfigEnabled) {
      this.members.writeTo(this.tree, this.#clock.now().wall);
    }
    if (before === null) return false;
    this.#membersChanged();
    const now = this.members.committed;
    const current = this.leader ?? -1n;
    const [was, is] = [before, now].map((each) =>
      JSON.stringify([
        observes(this.config, each),
        each.members.get(current)?.role,
        quorumAddresses(each, current),
      ])
    );
    if (was === is && (leader ?? current) === current) return false;
    this.#designated = leader === null ? null : { leader, zxid };
    return true;
  }

  /** A vote has brought a newer membership (quorum.md 2.3). */
  #configHeard(text: string): boolean {
    if (this.members.commitHeard(text) === null) return false;
    this.#membersChanged();
    this.setConfigNode();
    if (this.#role === null) this.#look();
    return true;
  }

  #membersChanged(): void {
    const { config, members } = this;
    this.#election.reconfigure(
      electorateOf(config, members.committed, members.lastSeen),
      (sid) => electionAddresses(members.naming(sid), sid),
      electionPlace(config, members.naming(config.sid)),
    );
  }

  /** Java also overwrites a newer membership, but then Java servers alone can elect two leaders. */
  setConfigNode(): void {
    if (!this.members.isNewerIn(this.tree)) this.members.writeTo(this.tree, this.#clock.now().wall);
  }

  logTxn(txn: Txn, flushed?: () => void): void {
    this.log.append(txn, flushed);
    this.#logged += 1;
    if (this.#logged <= this.#snapshotAt) return;
    this.#drawSnapshot();
    this.log.roll();
    if (this.#isSnapping || this.#server === null) return; // "Too busy to snap, skipping"
    this.#isSnapping = true;
    this.#clock.soon(() =>
      this.database.save(false, (fault) => {
        this.#isSnapping = false;
        if (fault !== null) this.exit(10, fault.message);
      })
    );
  }

  #drawSnapshot(): void {
    const half = Math.max(1, Math.floor(this.config.snapCount / 2));
    this.#logged = 0;
    this.#snapshotAt = half + this.#ports.random.below(half, "next snapshot");
  }

  newClock(): Clock {
    return this.#ports.newClock();
  }

  newTracker(): SessionTracker {
    return new SessionTracker(this.config.tickTimeMs, this.#clock.now().mono, null);
  }

  newPrepare(tree: Tree, tracker: SessionTracker, planner: ReconfigPlanner): Prepare {
    const options = {
      ...prepareOptions(this.config, planner, () => {}, true),
      hasSpace: () => true,
    };
    return new Prepare(tree, tracker, options, this.note);
  }

  newServer(tree: Tree, backend: Backend, tracker: SessionTracker | null): Server {
    return new Server({
      tree,
      backend,
      options: serverOptions(this.config),
      tracker,
      local: null,
      ids: this.#ids,
      random: this.#ports.random,
      meters: NO_METERS,
      turns: this.#turns,
      now: () => this.#clock.now(),
      note: this.note,
      word: (word) => word === "srvr" ? this.#srvr(tree, backend.role) : "",
    });
  }

  /** What `zkpeer status` needs. */
  #srvr({ lastZxid, nodeCount }: Tree, mode: string): string {
    return `Zookeeper version: ${this.release.name}.0\nLatency min/avg/max: 0/0/0\nConnections: 1\n` +
      `Outstanding: 0\nZxid: ${hex(lastZxid)}\nMode: ${mode}\nNode count: ${nodeCount}\n`;
  }

  serve(server: Server | null): void {
    if (this.#server !== null && this.#server !== server) this.#server.stop();
    this.#server = server;
    this.#clients.serve(server);
    this.#handler.role?.(server?.role ?? null);
  }

  // ---- turns and time -------------------------------------------------------------------------------

  readonly busy = (): void => {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.soon(() => {
      this.#isTurnDue = false;
      if (this.#isStopped) return;
      this.#role?.flushTurn();
      this.#server?.flushTurn();
      this.#clients.flushed();
      this.log.turn();
      this.#tick();
    });
  };

  /** Work that is due by time: sessions, containers and old files. */
  #tick(): void {
    if (this.#isStopped) return;
    const now = this.#clock.now().mono;
    this.members.save();
    const due = this.#server?.deadline ?? null;
    if (due !== null && due <= now) {
      this.#server?.tick();
      this.busy();
    }
    const { deadline } = this.#purge;
    if (deadline !== null && deadline <= now) this.#purge.tick(now);
    const next = earlier(this.#server?.deadline, this.#purge.deadline);
    if (next !== null) this.#tickClock.wakeAt(Math.max(next, now + 1), () => this.#tick());
  }

  #makeClients(): ClientListener {
    const { config } = this;
    const { client } = config;
    return new ClientListener(
      { network: this.network, note: this.note, clock: this.#ports.newClock() },
      {
        turns: this.#turns,
        at: { host: client?.host ?? "", port: client?.port ?? 0 },
        backlog: config.clientPortListenBacklog,
        keepAlive: false,
        secure: false,
        auth: DEFAULT_AUTH,
        idleMs: config.sessionlessCnxnTimeoutMs,
      },
      {
        bound: () => {},
        fatal: (fault) => this.exit(1, fault.message),
        busy: this.busy,
        inOwnTurn: (handle) => handle(),
        word: () => "",
      },
    );
  }

  #makeElection(): ElectionService {
    const { config, network, note } = this;
    const { membership } = config;
    return new ElectionService(
      { network, note, newClock: () => this.newClock() },
      electorateOf(config, membership, null),
      (sid) => electionAddresses(membership, sid),
      electionServiceOptions(config),
      {
        decided: (vote, state) => this.#decided(vote, state),
        voterLooks: (sid) => this.#role?.voterLooks(sid),
        newerConfig: (text) => this.#configHeard(text),
        fatal: (fault) => this.exit(14, fault.message),
      },
    );
  }
}

/** After a crash: writes the transactions that this server still owed its leader to its log. */
export function writeOwed(storage: SimStorage, owed: readonly Txn[]): void {
  if (owed.length === 0) return;
  const disk = new SimDisk(storage, new Process(storage.world, storage.name));
  const dir = `/data/${FOLDER}`;
  const { health } = storage;
  storage.health = GOOD_DISK; // there is room for it
  storage.spare(); // no process is there that could die at these calls
  const first = owed[0].header.zxid;
  const last = lastLogged(disk, dir, first);
  // Bytes that a failed flush left readable must also be written again: they may not be on the
  // device.
  for (const { path } of filesFrom(filesOf(disk, dir, LOG), first)) {
    disk.replaceNow(path, disk.read(path));
  }
  // The next files were begun, and nothing was written to them.
  for (const { path, zxid } of filesOf(disk, dir, LOG)) {
    if (zxid >= first && zxid > last) disk.remove(path);
  }
  writeLogFile(disk, dir, owed.filter(({ header }) => header.zxid > last));
  storage.health = health;
}
