// One member without elections, in virtual time: a role with its store, tree and links. The member
// at the other end of the link sends exactly what the test wants.

import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import { Fault } from "../../lib/base/errors.ts";
import type { Epoch, Sid, Zxid } from "../../lib/base/ids.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { LearnerRole, type LearnerRoleOptions } from "../../lib/server/peer/roles/learner.ts";
import { Replica } from "../../lib/server/peer/replica.ts";
import { CommittedLog } from "../../lib/server/zab/serving/catch_up.ts";
import type { MemberContext, Role, RoleContext } from "../../lib/server/peer/roles/role.ts";
import type { Clock, Link, Network } from "../../lib/ports.ts";
import { type QuorumPacket, writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { defaultServerOptions } from "../support/fakes/options.ts";
import { SessionIds } from "../../lib/server/requests/passwords.ts";
import type { Prepare } from "../../lib/server/requests/prepare.ts";
import type { Backend } from "../../lib/server/requests/request.ts";
import { Server } from "../../lib/server/requests/server.ts";
import type { SessionTracker } from "../../lib/server/requests/sessions.ts";
import { Turns } from "../../lib/server/requests/turns.ts";
import { NO_METERS } from "../../lib/server/requests/stats.ts";
import { SimDisk, SimStorage } from "../../lib/sim/disk.ts";
import { SimInternet, SimNetwork } from "../../lib/sim/network.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { type Epochs, Store } from "../../lib/server/store/store.ts";
import type { Tree } from "../../lib/server/tree/tree.ts";
import { PacketReader } from "../../lib/codec/wire/learner.ts";
import type { EpochFile } from "../../lib/server/zab/leader/events.ts";
import { storeOptions, treeOptions } from "../support/data/store_kit.ts";
import { shown } from "../support/fakes/zab.ts";

export const LEADER_AT = { host: "10.0.0.9", port: 2888 };

/** The ports, and one disk that survives its servers. */
export class Harness {
  readonly world = new World(7);
  readonly internet = new SimInternet(this.world);
  readonly storage: SimStorage;
  readonly leader = new ScriptedLeader(this);

  constructor() {
    this.storage = new SimStorage(this.world, "s1");
    this.storage.folders.add("/data");
  }

  /** Lets time pass until `claim` is true. */
  until(claim: () => boolean, what: string, within = 30_000): void {
    if (!this.world.runFor(within, claim)) throw new Error(`timeout after ${within} ms: ${what}`);
  }

  run(ms: number): void {
    this.world.runUntil(this.world.now + ms);
  }
}

/** A leader that sends only what the test wants. What it receives is recorded as lines. */
export class ScriptedLeader {
  readonly #harness: Harness;
  readonly #network: Network;
  link: Link | null = null;
  links = 0;
  heard: string[] = [];
  packets: QuorumPacket[] = [];
  /** Lines before this one were already waited for. */
  #passed = 0;

  constructor(harness: Harness) {
    this.#harness = harness;
    const owner = new Process(harness.world, "leader");
    this.#network = new SimNetwork(harness.internet, owner, LEADER_AT.host);
  }

  listen(): void {
    this.#network.listen(LEADER_AT, (link) => {
      this.link = link;
      this.links += 1;
      const reader = new PacketReader();
      link.attach({
        bytes: (chunk) => {
          reader.push(chunk);
          for (let packet = reader.next(); packet !== null; packet = reader.next()) {
            this.heard.push(shown(packet));
            this.packets.push(packet);
          }
        },
        drained: () => {},
        closed: () => {
          if (this.link === link) this.link = null;
        },
      });
    }, () => {});
  }

  say(...packets: QuorumPacket[]): void {
    const out = new Output();
    for (const packet of packets) writeQuorumPacket(out, packet);
    this.sayBytes(out.take());
  }

  sayBytes(bytes: Uint8Array): void {
    this.link?.write(bytes);
  }

  /** Waits for this line, after those that were waited for before. */
  hears(line: string): void {
    const find = (): number => this.heard.indexOf(line, this.#passed);
    this.#harness.until(
      () => find() >= 0,
      `the leader receives ${line}; so far ${this.heard.join(", ")}`,
    );
    this.#passed = find() + 1;
  }

  /** Forgets what was received. */
  reset(): void {
    this.heard = [];
    this.#passed = 0;
  }
}

/** A member in one role. */
export class TestMember implements RoleContext, MemberContext {
  readonly takesData = true;
  readonly harness: Harness;
  readonly process: Process;
  readonly network: Network;
  readonly store: Store;
  readonly replica: Replica;
  epochs: Epochs;
  role: Role | null = null;
  /** The reasons why roles ended. */
  ends: string[] = [];
  faults: Fault[] = [];
  notes: string[] = [];
  seen: string[] = [];
  /** The last tree that was reported as replaced. */
  toldOf: Tree | null = null;
  served = 0;
  isStopped = false;
  established: (epoch: Epoch) => void = () => {};
  #isTurnDue = false;
  readonly #clock: Clock;

  constructor(harness: Harness) {
    this.harness = harness;
    this.process = new Process(harness.world, "member");
    this.network = new SimNetwork(harness.internet, this.process, "10.0.0.1");
    this.#clock = this.newClock();
    const disk = new SimDisk(harness.storage, this.process);
    const ports = {
      disk,
      clock: this.newClock(),
      random: harness.world.random("store"),
      note: this.note,
    };
    this.store = new Store(ports, storeOptions({ preAllocSizeKb: 8, snapshotSizeFactor: 0 }), {
      durable: (upTo) => this.role?.durable(upTo),
      failed: (fault) => this.fatal(fault),
    });
    const recovered = this.store.recover(treeOptions(this.note));
    this.epochs = this.store.epochs();
    this.replica = new Replica(
      this.store,
      recovered,
      treeOptions(this.note),
      new CommittedLog(),
    );
  }

  follow(options: Partial<LearnerRoleOptions> = {}): LearnerRole {
    const port = new LearnerRole(this, this, {
      sid: 1n,
      isObserver: false,
      leader: 9n,
      addresses: [LEADER_AT],
      configVersion: 0n,
      tickMs: 500,
      initLimit: 10,
      syncLimit: 5,
      logs: true,
      connectWithinMs: 5000,
      connectPauseMs: 100,
      packetLimit: 2_097_150,
      connectAfterMs: 0,
      observers: null,
      ...options,
    });
    this.role = port;
    port.start();
    return port;
  }

  /** Kills the process; unflushed data is lost. */
  crash(): TestMember {
    this.process.end();
    this.harness.internet.died(this.process);
    this.harness.storage.crash();
    return new TestMember(this.harness);
  }

  readonly note = (_level: string, _area: string, text: string): void => void this.notes.push(text);

  newClock(): Clock {
    return new SimClock(this.process, { offset: 0 });
  }

  epochSaved(file: EpochFile, epoch: Epoch): void {
    this.epochs = { ...this.epochs, [file]: epoch };
  }

  heardMember(): void {
    this.busy();
  }

  busy(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.soon(() => {
      this.#isTurnDue = false;
      this.role?.flushTurn();
      this.store.commitTurn();
    });
  }

  newServer(tree: Tree, backend: Backend, tracker: SessionTracker | null): Server {
    return new Server({
      tree,
      backend,
      options: defaultServerOptions(DEFAULT_AUTH),
      tracker,
      local: null,
      ids: new SessionIds(0, 1),
      random: this.harness.world.random("server"),
      meters: NO_METERS,
      turns: new Turns(this.#clock, (work) => work()),
      now: () => this.#clock.now(),
      note: this.note,
      word: () => "",
    });
  }

  tally(): { add(): void } {
    return { add: () => {} };
  }

  keyed(): { add(): void } {
    return { add: () => {} };
  }

  newTracker(): SessionTracker {
    throw new Error("this member can only learn");
  }

  holdClients(): void {
    this.serve(null);
  }

  moveClients(): void {}

  planReconfig(): never {
    throw new Error("only a leader plans a reconfig");
  }

  reconfigProposed(): never {
    throw new Error("only a leader proposes a reconfig");
  }

  newPrepare(): Prepare {
    throw new Error("this member can only learn");
  }

  serve(server: Server | null): void {
    if (server !== null) this.served += 1;
  }

  syncing(): void {}

  treeReplaced(tree: Tree): void {
    this.toldOf = tree;
  }

  configSeen(text: string): void {
    this.seen.push(text);
  }

  configCommitted(_text: string, _leader: Sid | null, _zxid: Zxid): void {}

  ended(why: string): void {
    this.ends.push(why);
    this.role = null;
  }

  fatal(fault: Fault): void {
    this.faults.push(fault instanceof Fault ? fault : new Fault("DISK", String(fault)));
  }
}
