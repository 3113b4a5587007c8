// The clients of the simulator: sessions that move from member to member, write to shared
// registers, create nodes of every kind, set watches, and record their requests and replies with
// times. They use the same ClientSession as real clients, with the pings of some library (habits.ts).
// history.ts checks their histories.

import type { Fault } from "../base/errors.ts";
import { counterOf, hex, type SessionId, type Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import type { ClientSession, Reply, SessionState } from "../client/session.ts";
import { type LinkLoss, SessionLink } from "../client/session_link.ts";
import type { Output } from "../codec/bytes/output.ts";
import * as records from "../codec/records/client.ts";
import { readStat, type Stat } from "../codec/records/data.ts";
import type { ReconfigAsked } from "../server/requests/request.ts";
import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import { partHeader, readMultiResponse, writeMultiRequest } from "../codec/wire/multi.ts";
import { CLIENT_NETWORK, CLIENT_PORT, type Cluster, type Node } from "./cluster.ts";
import { type Habit, OUR_HABIT, sessionWith } from "./habits.ts";
import { SimNetwork } from "./network.ts";
import { beginOperation, endOperation, type Operation } from "./operation.ts";
import { Watcher } from "./watcher.ts";
import { Change } from "./watching.ts";
import { Process, SimClock, type SimRandom } from "./world.ts";

const OPEN = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Maximum number of pending requests of one client. */
const PENDING_MAX = 8;

export interface ClientHandler {
  /** A guarantee was broken, as seen by one client. */
  violation(what: string): void;
  /** For the zxid of a zkpeer's event. */
  isCommitted?(zxid: Zxid): boolean;
}

/** A machine whose server takes clients. */
type Door = Pick<Node, "host" | "peer">;

/** What a read has found; null: it got no answer, or another error. */
type Found = { value: string; stat: Stat } | "absent" | null;

export interface WorkloadOptions {
  readonly clients: number;
  readonly registers: number;
  readonly timeoutMs: Millis;
  /** Mean time before a client sends requests. */
  readonly thinkMs: Millis;
  /** It then sends 1 to this many requests at once. */
  readonly burst: number;
  /** That of our own client by default. */
  readonly habit?: Habit;
}

/** One client: it has one session after another, on any member that accepts it. */
export class SimClient {
  readonly number: number;
  readonly host: string;
  readonly ops: Operation[] = [];
  /** The sessions of this client, in order; true: closed, or reported as expired by a server. */
  readonly sessions = new Map<SessionId, boolean>();
  session: ClientSession;
  isStopped = false;
  /** For the moment, it sends only what it is told to send. */
  isQuiet = false;
  /** No fault makes a server silent, so each must answer in time or close the connection. */
  expectsAnswers = false;
  /** It makes every second connection to one of these. */
  unlistedObservers: readonly Door[] = [];
  /** It connects only to this member. Null: to any. */
  home: Node | null = null;
  readonly habit: Habit;
  #proc: Process;
  #index = 0;
  #value = 0;
  #syncedAt: Millis | null = null;
  #highest: Zxid = 0n;
  #node: Node | null = null;
  #unlistedObserver: Door | null = null;
  /** The server it is connected to. A member that closes its clients begins another one. */
  #server: object | null = null;
  #isAtZkpeer = false;
  #readsAtOnce = false;
  readonly #watcher: Watcher;
  /** Nodes that this client created and may delete. */
  readonly #created: string[] = [];
  readonly #clock: SimClock;
  readonly #link: SessionLink;
  readonly #cluster: Cluster;
  readonly #random: SimRandom;
  readonly #options: WorkloadOptions;
  readonly #handler: ClientHandler;

  constructor(number: number, cluster: Cluster, options: WorkloadOptions, handler: ClientHandler) {
    this.number = number;
    this.host = `${CLIENT_NETWORK}${number}`;
    this.habit = options.habit ?? OUR_HABIT;
    this.#cluster = cluster;
    this.#options = options;
    this.#handler = handler;
    this.#random = cluster.world.random(`client ${number}`);
    this.#watcher = new Watcher(
      this,
      (op, write, done) => this.#ask(op, write, done),
      (what) => handler.violation(`client ${number}: ${what}`),
    );
    this.#proc = new Process(cluster.world, `c${number}`);
    this.#clock = new SimClock(this.#proc, { offset: 0 });
    const network = new SimNetwork(cluster.internet, this.#proc, this.host);
    this.session = this.#newSession();
    this.#link = new SessionLink({ network, clock: this.#clock }, this.session, {
      lost: (why, fault) => this.#lost(why, fault),
    });
  }

  start(): void {
    this.#dial();
    this.#next();
  }

  /** Sends no more operations; the session continues. */
  stop(): void {
    this.isStopped = true;
  }

  /** Ends as a killed process does. Its session expires. */
  quit(): void {
    this.stop();
    this.#link.abandon();
  }

  get isConnected(): boolean {
    return this.session.state === "connected";
  }

  /** The member that it is connected to, or null. */
  get node(): Node | null {
    return this.isConnected ? this.#node : null;
  }

  /** The server that it is connected to, or null. */
  get server(): object | null {
    return this.isConnected ? this.#server : null;
  }

  /** Of its latest connection. */
  get serverHost(): string {
    return (this.#unlistedObserver ?? this.#node)?.host ?? "";
  }

  /** Its latest connection is not to a Java server. */
  get isAtZkpeer(): boolean {
    return this.#isAtZkpeer;
  }

  /** Sends a write, if it is connected. */
  write(): void {
    if (!this.isConnected) return;
    if (this.#random.oneIn(2)) this.#set("/r0");
    else this.#create("create", `/n/c${this.number}-${this.#index}`, 0);
  }

  /** Sets a persistent watch on the register that {@link write} sets. */
  watchWrites(): void {
    if (this.isConnected) this.#watcher.watch("/r0", false);
  }

  /** Sets that register, if it is connected. */
  writeWatched(): void {
    if (this.isConnected) this.#set("/r0");
  }

  /** Sends as many requests as it may have open. */
  burst(): void {
    for (let i = 0; i < PENDING_MAX; i++) this.#actIfFree();
  }

  /** Creates a node outside of the history. `done` gets the error code, or null without an answer. */
  create(path: string, flags: number, done: (err: number | null) => void): void {
    const record = { path, data: null, acl: OPEN, flags };
    this.#ask(OpCode.create, (out) => records.writeCreateRequest(out, record), (reply) => {
      done(reply.lost ? null : reply.err);
    });
  }

  /** Deletes such a node. */
  delete(path: string): void {
    const record = { path, version: -1 };
    this.#ask(OpCode.delete, (out) => records.writeDeleteRequest(out, record), () => {});
  }

  /** Connects to another member, as clients may at any time. */
  move(): void {
    this.#link.drop();
  }

  /** The same without a pause. It reads as soon as it is connected, with or without a sync. */
  moveAndRead(): void {
    this.#readsAtOnce = true;
    this.move();
    this.#dial();
  }

  /** Uses only members from now on. */
  leaveUnlistedObservers(): void {
    this.unlistedObservers = [];
    if (this.#unlistedObserver !== null) this.move();
  }

  /** Called at the end: the watches must have reported the last change of each node. */
  judgeWatches(nodes: ReadonlyMap<string, Stat>): void {
    if (this.isConnected) this.#watcher.judge(nodes);
  }

  /** Creates a node, and tries again until it exists. */
  make(path: string, data: Uint8Array | null, done: () => void): void {
    const again = (): void => {
      if (!this.isConnected) return void this.#proc.after(50, again);
      const record = { path, data, acl: OPEN, flags: 0 };
      this.#ask(OpCode.create, (out) => records.writeCreateRequest(out, record), (reply) => {
        if (!reply.lost && (reply.err === 0 || reply.err === ErrorCode.NODEEXISTS)) return done();
        this.#proc.after(50, again);
      });
    };
    again();
  }

  /**
   * Asks for another membership. `done` gets its version, an error code, or null if no answer came.
   */
  reconfigure(asked: ReconfigAsked, done: (result: Zxid | number | null) => void): void {
    this.#ask(OpCode.reconfig, (out) => records.writeReconfigRequest(out, asked), (reply) => {
      if (reply.lost) return done(null);
      done(reply.err !== 0 ? reply.err : records.readGetDataResponse(reply.body).stat.mzxid);
    });
  }

  /** Reads the current value of a path, after a sync. */
  syncAndRead(path: string, done: (found: Found) => void): void {
    if (!this.isConnected) return done(null);
    this.#ask(OpCode.sync, (out) => records.writeSyncRequest(out, { path }), (reply) => {
      if (reply.lost || reply.err !== 0 || !this.isConnected) return done(null);
      this.read(path, done);
    });
  }

  read(path: string, done: (found: Found) => void): void {
    this.#ask(
      OpCode.getData,
      (out) => records.writeGetDataRequest(out, { path, watch: false }),
      (reply) => {
        if (reply.lost) return done(null);
        if (reply.err !== 0) return done(reply.err === ErrorCode.NONODE ? "absent" : null);
        const { data, stat } = records.readGetDataResponse(reply.body);
        done({ value: decoder.decode(data ?? new Uint8Array(0)), stat });
      },
    );
  }

  #newSession(): ClientSession {
    const { habit } = this;
    const dice = this.#cluster.world.random(`pings of client ${this.number}`);
    const session: ClientSession = sessionWith(habit, dice, {
      event: (event, zxid) => this.#event(session, event, zxid),
      state: (state) => this.#state(session, state),
      authFailed: () => {},
    }, { timeoutMs: this.#options.timeoutMs, readOnly: false, frameLimit: 1 << 24 });
    return session;
  }

  #state(session: ClientSession, state: SessionState): void {
    if (session !== this.session) return;
    if (state === "connected") {
      this.#server = (this.#unlistedObserver ?? this.#node)?.peer?.server ?? null;
      this.#isAtZkpeer = this.#unlistedObserver !== null || this.#node?.lastKind === "zkpeer";
      this.sessions.set(session.id, this.sessions.get(session.id) ?? false);
      this.#cluster.world.count("session connected");
      if (this.#readsAtOnce && !this.isStopped) {
        if (this.#random.oneIn(3)) this.#sync("/r0");
        else this.#get("/r0");
      }
      this.#readsAtOnce = false;
    }
    if (state === "disconnected") this.#watcher.disconnected();
    if (state !== "expired" && state !== "closed") return;
    this.#cluster.world.count(`session ${state}`);
    for (const id of this.sessions.keys()) this.sessions.set(id, true);
    this.#watcher.over();
    this.#highest = 0n;
    this.#syncedAt = null;
    this.session = this.#newSession();
    this.#link.renew(this.session);
    this.#later();
  }

  #dial(): void {
    if (!this.#link.isIdle) return;
    const random = this.#random;
    const node = this.home ?? random.pick(this.#cluster.nodes);
    this.#unlistedObserver = this.unlistedObservers.length > 0 && random.oneIn(2)
      ? random.pick(this.unlistedObservers)
      : null;
    this.#node = this.#unlistedObserver === null ? node : null;
    this.#link.dial({ host: (this.#unlistedObserver ?? node).host, port: CLIENT_PORT }, 2000);
  }

  #later(): void {
    this.#proc.after(20 + this.#random.below(200), () => this.#dial());
  }

  #lost(why: LinkLoss, fault: Fault | null): void {
    if (why === "nonsense") this.#handler.violation(`client ${this.number}: ${fault?.message}`);
    // Other libraries may give up for one slow packet, also on Java. answer_check.ts judges those.
    const wasPatient = this.habit.patienceShare === OUR_HABIT.patienceShare;
    const isOwed = why === "silent" && wasPatient && this.expectsAnswers && this.#isServed;
    if (isOwed && !this.#awaitsFirstReceipt && !this.#isAnswerOnItsWay) {
      this.#handler.violation(`client ${this.number}: ${this.#node?.name} has stopped answering`);
    }
    this.#syncedAt = null;
    this.#later();
  }

  /** Behind an observer master, the first receipt of a role takes up to a tick (quorum.md 7.16). */
  get #awaitsFirstReceipt(): boolean {
    const { world, tickMs } = this.#cluster;
    const node = this.#node;
    return node !== null && node.isRelayed && world.now - node.establishedAt < tickMs;
  }

  /** A slow ping and a slow reply together take longer than the shortest session waits. */
  get #isAnswerOnItsWay(): boolean {
    const { world, internet } = this.#cluster;
    return (internet.arrivals.get(`${this.#node?.host}>${this.host}`) ?? 0) > world.now;
  }

  /** Its member follows or leads, and a quorum works. */
  get #isServed(): boolean {
    const { internet, voters, isQuorum } = this.#cluster;
    const serving = voters.filter(({ peer }) => peer?.server).map(({ sid }) => sid);
    return this.#node !== null && this.#node.peer?.server === this.#server && isQuorum(serving) &&
      !internet.isCut(this.host, this.#node.host);
  }

  #next(): void {
    const wait = this.#random.below(2 * this.#options.thinkMs);
    this.#proc.after(wait, () => {
      if (this.isStopped) return;
      const { burst } = this.#options;
      const count = burst === 1 ? 1 : 1 + this.#random.below(burst);
      for (let i = 0; i < count && !this.isQuiet; i++) this.#actIfFree();
      this.#next();
    });
  }

  #actIfFree(): void {
    if (this.isConnected && this.session.pending < PENDING_MAX) this.#act();
  }

  #act(): void {
    const dice = this.#random.below(100);
    const register = `/r${this.#random.below(this.#options.registers)}`;
    if (dice < 35) return this.#set(register);
    if (dice < 55) return this.#get(register);
    if (dice < 62) return this.#create("create", `/n/c${this.number}-${this.#index}`, 0);
    if (dice < 67) return this.#create("ephemeral", `/n/e${this.number}-${this.#index}`, 1);
    if (dice < 73) return this.#create("sequence", "/q/s-", 2);
    if (dice < 79) return this.#multi(register);
    if (dice < 84) return this.#deleteOwn();
    if (dice < 93) return this.#sync(register);
    if (dice < 95) return this.#watch(register);
    if (dice < 98) return;
    if (dice < 99) return this.move();
    this.session.close(() => {}, this.#clock.now());
    this.#link.flushSoon();
  }

  #op(kind: Operation["kind"], path: string, value: string | null): Operation {
    const op = beginOperation({
      client: this.number,
      index: this.#index++,
      session: this.session.id,
      kind,
      path,
      value,
      began: this.#cluster.world.now,
      afterSync: kind === "get" ? this.#syncedAt : null,
      server: this.#server,
      isAtZkpeer: this.#isAtZkpeer,
    });
    this.ops.push(op);
    return op;
  }

  #finish(op: Operation, reply: Reply): boolean {
    endOperation(op, reply, this.#cluster.world.now);
    if (!reply.lost && reply.zxid < this.#highest && this.session.id === op.session) {
      this.#handler.violation(
        `client ${this.number}: zxid went back from ${this.#highest} to ${reply.zxid}`,
      );
    }
    // (epoch, 0), where a Java leader begins, is no transaction: others may answer with the one before.
    const isTxn = counterOf(reply.zxid) !== 0n;
    if (!reply.lost && isTxn && this.session.id === op.session && reply.zxid > this.#highest) {
      this.#highest = reply.zxid;
    }
    return op.outcome === "ok";
  }

  #ask(op: number, write: (out: Output) => void, done: (reply: Reply) => void): void {
    this.session.request(op, write, (reply) => {
      if (!reply.lost && reply.err === 0) this.#watcher.heard(reply.zxid);
      done(reply);
    }, this.#clock.now());
    this.#link.flushSoon();
  }

  /** Sets a watch of a kind that reads of registers do not set. */
  #watch(register: string): void {
    const kind = this.#random.below(4);
    if (kind === 1) return this.#watcher.watchChildren("/q");
    if (kind === 2) return this.#watcher.watch(register, false);
    if (kind === 3) return this.#watcher.watch(this.#random.oneIn(2) ? "/n" : register, true);
    const path = `/n/x${this.number}-${this.#index}`;
    this.#watcher.await(path);
    this.#create("create", path, 0);
  }

  #fresh(): Uint8Array {
    return encoder.encode(`${this.number}:${this.#value++}`);
  }

  #set(path: string): void {
    const data = this.#fresh();
    const op = this.#op("set", path, decoder.decode(data));
    this.#ask(
      OpCode.setData,
      (out) => records.writeSetDataRequest(out, { path, data, version: -1 }),
      (reply) => {
        if (!this.#finish(op, reply)) return;
        op.stat = readStat(reply.body);
        this.#watcher.shown(Change.data, path, op.stat.mzxid);
      },
    );
  }

  #create(kind: "create" | "ephemeral" | "sequence", path: string, flags: number): void {
    const data = this.#fresh();
    const op = this.#op(kind, path, decoder.decode(data));
    this.#ask(
      OpCode.create,
      (out) => records.writeCreateRequest(out, { path, data, acl: OPEN, flags }),
      (reply) => {
        if (!this.#finish(op, reply)) return;
        op.made = records.readCreateResponse(reply.body).path;
        if (kind === "create") this.#created.push(path);
        this.#watcher.shown(Change.created, op.made ?? path, reply.zxid);
        if (kind === "sequence") {
          this.#watcher.shown(Change.children, "/q", reply.zxid);
        }
      },
    );
  }

  #deleteOwn(): void {
    if (this.#created.length === 0) return;
    const path = this.#random.pick(this.#created);
    const op = this.#op("delete", path, null);
    this.#ask(
      OpCode.delete,
      (out) => records.writeDeleteRequest(out, { path, version: -1 }),
      (reply) => {
        if (!this.#finish(op, reply)) return;
        this.#watcher.shown(Change.deleted, path, reply.zxid);
      },
    );
  }

  /** Writes two registers and creates a node, or does nothing. */
  #multi(path: string): void {
    const data = this.#fresh();
    const made = `/n/m${this.number}-${this.#index}`;
    const op = this.#op("multi", path, decoder.decode(data));
    const isDoomed = this.#random.oneIn(3);
    op.isDoomed = isDoomed;
    this.#ask(OpCode.multi, (out) =>
      writeMultiRequest(out, [
        {
          kind: "create",
          header: partHeader(OpCode.create),
          record: { path: made, data, acl: OPEN, flags: 0 },
        },
        {
          kind: "setData",
          header: partHeader(OpCode.setData),
          record: { path, data, version: -1 },
        },
        {
          kind: "check",
          header: partHeader(OpCode.check),
          record: { path: "/n", version: isDoomed ? 99 : -1 },
        },
      ]), (reply) => {
      if (!this.#finish(op, reply)) return;
      const { parts } = readMultiResponse(reply.body);
      const [, set] = parts;
      if (set?.kind === "setData") {
        op.stat = set.record.stat;
        op.made = made;
        this.#watcher.shown(Change.data, path, op.stat.mzxid);
        this.#watcher.shown(Change.created, made, op.stat.mzxid);
      } else {
        op.outcome = "error";
        const codes = parts.map((part) => part.kind === "error" ? part.record.err : 0);
        op.err = codes.find((code) => code !== 0) ?? ErrorCode.SYSTEMERROR;
      }
    });
  }

  #get(path: string): void {
    const op = this.#op("get", path, null);
    const watch = this.#random.oneIn(4);
    this.#ask(
      OpCode.getData,
      (out) => records.writeGetDataRequest(out, { path, watch }),
      (reply) => {
        if (!this.#finish(op, reply)) return;
        const { data, stat } = records.readGetDataResponse(reply.body);
        op.value = decoder.decode(data ?? new Uint8Array(0));
        op.stat = stat;
        this.#watcher.shown(Change.data, path, stat.version > 0 ? stat.mzxid : -1n);
        if (watch) {
          this.#watcher.armed("data", path, stat.mzxid);
        }
      },
    );
  }

  #sync(path: string): void {
    const op = this.#op("sync", path, null);
    this.#ask(OpCode.sync, (out) => records.writeSyncRequest(out, { path }), (reply) => {
      if (!this.#finish(op, reply)) return;
      this.#syncedAt = op.began;
      if (this.isConnected && !this.isStopped) this.#get(path);
      this.#syncedAt = null;
    });
  }

  #event(session: ClientSession, event: records.WatcherEvent, zxid: Zxid): void {
    if (session !== this.session) return;
    this.#cluster.world.count("watch event");
    if (this.#isAtZkpeer && this.#handler.isCommitted?.(zxid) === false) {
      this.#handler.violation(`client ${this.number}: an event of ${hex(zxid)} before its commit`);
    }
    this.#watcher.event(event, zxid);
  }
}
