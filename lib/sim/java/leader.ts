// A leader that behaves like Java's: Leader, LearnerHandler and LeaderZooKeeperServer
// (quorum.md 5.4, 5.5, 6.1 to 6.5, 7, 8). Of a learner it looks only at the last zxid, and compares
// it with its own committed log. It sends proposals that are not committed yet before NEWLEADER.

import {
  COUNTER_MAX,
  counterOf,
  type Epoch,
  epochOf,
  type SessionId,
  type Sid,
  type Zxid,
  zxidOf,
} from "../../base/ids.ts";
import { isFault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import { Input } from "../../codec/bytes/input.ts";
import { configText, parseMembership } from "../../server/config/config.ts";
import type { Clock, Closable, Link } from "../../ports.ts";
import { listenAtAny } from "../../server/peer/links/listen_any.ts";
import { PacketLink } from "../../server/peer/links/packet_link.ts";
import { bindAddresses, quorumAddresses, recordLimit } from "../../server/peer/settings.ts";
import {
  type QuorumPacket,
  readAckEpoch,
  readForwardedHeader,
  readLearnerInfo,
  readRevalidateRequest,
  readSessionTouch,
} from "../../codec/records/quorum.ts";
import type { Prepare } from "../../server/requests/prepare.ts";
import { type Backend, LOCAL, type Owner, type Request } from "../../server/requests/request.ts";
import type { Server } from "../../server/requests/server.ts";
import type { SessionTracker } from "../../server/requests/sessions.ts";
import { OpCode, PacketType } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { SNAPSHOT_SIGNATURE } from "../../codec/wire/learner.ts";
import { Changeover } from "../../server/zab/changeover.ts";
import { Broadcast, type Proposal } from "../../server/zab/leader/broadcast.ts";
import {
  bare,
  commitPacket,
  configOf,
  dataOf,
  informPacket,
  leaderInfoPacket,
  newLeaderPacket,
  NO_ZXID,
  revalidatedPacket,
  txnPacket,
} from "../../codec/wire/packets.ts";
import { Quorums } from "../../server/zab/quorums.ts";
import type { JavaHost, JavaRole } from "./host.ts";
import { planSync, type SyncPlan } from "./sync_plan.ts";

const SNAPSHOT_SLICE = 16 << 10;

/** LearnerHandler: one learner's link. */
class Handler implements Owner {
  readonly name: string;
  readonly wire: PacketLink;
  sid: Sid = -1n;
  isObserver = false;
  stage: "hello" | "waiting" | "offered" | "agreeing" | "syncing" | "acked" | "serving" = "hello";
  lastZxid: Zxid = 0n;
  heardAt: number;
  /** The learner gets proposals and commits. */
  isForwarding = false;
  /** Packets that wait until a snapshot is sent; null when packets are sent at once. */
  queue: QuorumPacket[] | null = null;
  /** PINGs sent, and PINGs answered. */
  pinged = 0;
  ponged = 0;
  /** The oldest proposal that this learner must acknowledge in time. */
  tracked: { readonly zxid: Zxid; readonly at: number } | null = null;

  constructor(wire: PacketLink, now: number) {
    this.wire = wire;
    this.name = `learner ${wire.remote}`;
    this.heardAt = now;
  }

  post(packet: QuorumPacket): void {
    if (this.queue === null) this.wire.send(packet);
    else this.queue.push(packet);
  }
}

/** A client's sync: answered when a quorum has answered a PING that was sent after it. */
interface Question {
  readonly handler: Handler | null;
  readonly after: Zxid;
  /** The PING that each follower must answer. */
  readonly marks: Map<Handler, number>;
}

interface Serving {
  readonly server: Server;
  readonly prepare: Prepare;
  readonly tracker: SessionTracker;
}

export class JavaLeader implements JavaRole, Backend {
  readonly name = "leading";
  readonly role = "leader";
  readonly #host: JavaHost;
  readonly #clock: Clock;
  readonly #changeover: Changeover;
  readonly #handlers = new Set<Handler>();
  readonly #own: { readonly epoch: Epoch; readonly zxid: Zxid };
  #listeners: Closable[] = [];
  /** Links that the system has accepted for it. */
  readonly #backlog: Link[] = [];
  #phase: "loading" | "gathering" | "agreeing" | "syncing" | "serving" | "over" = "loading";
  #since = 0;
  #epoch: Epoch = -1n;
  readonly #connecting = new Set<Sid>();
  readonly #electing = new Set<Sid>();
  readonly #newLeaderAcks = new Set<Sid>();
  #broadcast = new Broadcast(0n);
  #serving: Serving | null = null;
  #questions: Question[] = [];
  #isFullTick = false;

  constructor(host: JavaHost) {
    this.#host = host;
    this.#clock = host.newClock();
    const { committed, lastSeen } = host.members;
    this.#changeover = new Changeover(committed, lastSeen, configText(lastSeen ?? committed));
    this.#own = { epoch: host.currentEpoch, zxid: host.database.lastZxid };
  }

  get #sid(): Sid {
    return this.#host.config.sid;
  }

  get #quorums(): Quorums {
    return this.#changeover.quorums;
  }

  /** This server and its synced followers. */
  get #supporters(): Set<Sid> {
    const synced = [...this.#handlers].filter(({ stage, isObserver }) =>
      !isObserver && (stage === "serving" || stage === "acked")
    );
    return new Set([this.#sid, ...synced.map(({ sid }) => sid)]);
  }

  /** Java binds its port first, and accepts when it has loaded its data. */
  #load(): void {
    const { database, release } = this.#host;
    database.tree.killOrphanEphemerals();
    if (!release.savesWhenElected) return this.#gather();
    database.save(false, (fault) => {
      if (fault !== null) return this.#host.exit(10, fault.message);
      if (this.#phase === "loading") this.#gather();
    });
  }

  #gather(): void {
    this.#enter("gathering");
    this.#tick();
    this.#connected(this.#sid, this.#host.acceptedEpoch);
    for (const link of this.#backlog.splice(0)) this.#accepted(link);
  }

  start(): void {
    const { config, network, members } = this.#host;
    const bind = bindAddresses(config, quorumAddresses(members.naming(this.#sid), this.#sid));
    this.#listeners = listenAtAny(network, bind, { keepAlive: false }, {
      accepted: (link) => this.#accepted(link),
      missed: () => {},
      settled: (fault) => {
        if (fault !== null) return this.stop(fault.message);
        this.#load();
      },
    });
  }

  stop(why: string): void {
    if (this.#phase === "over") return;
    const wasServing = this.#phase === "serving";
    this.#phase = "over";
    this.#clock.wakeAt(null, () => {});
    for (const listener of this.#listeners) listener.close();
    for (const link of this.#backlog) link.destroy();
    for (const { wire } of this.#handlers) wire.destroy();
    this.#handlers.clear();
    this.#host.serve(null);
    this.#serving = null;
    this.#host.ended(why, wasServing);
  }

  flushTurn(): void {
    for (const { wire } of this.#handlers) wire.flush();
  }

  /**
   * Nothing to do: in Java the main loop of QuorumPeer gets this, and a leader without a quorum
   * gives up by itself.
   */
  voterLooks(): void {}

  #enter(phase: "gathering" | "agreeing" | "syncing" | "serving"): void {
    this.#phase = phase;
    this.#since = this.#now();
  }

  // ---- links --------------------------------------------------------------------------------------

  #accepted(link: Link): void {
    if (this.#phase === "over") return link.destroy();
    if (this.#phase === "loading") return void this.#backlog.push(link);
    const handler: Handler = new Handler(
      new PacketLink(link, recordLimit(this.#host.config), {
        heard: () => void (handler.heardAt = this.#now()),
        packet: (packet) => {
          try {
            this.#packet(handler, packet);
          } catch (error) {
            if (!isFault(error) || error.code === "DISK") throw error;
            this.#drop(handler, error.message);
          }
          this.#host.busy();
        },
        drained: () => this.#host.busy(),
        closed: (why) => this.#drop(handler, why),
      }),
      this.#now(),
    );
    this.#handlers.add(handler);
    handler.wire.attach();
  }

  #drop(handler: Handler, why: string): void {
    if (!this.#handlers.delete(handler)) return;
    this.#host.note("info", "java", "learner is gone", { learner: handler.name, why });
    handler.wire.destroy();
  }

  #packet(handler: Handler, packet: QuorumPacket): void {
    switch (handler.stage) {
      case "hello":
        return this.#hello(handler, packet);
      case "offered":
        return this.#ackEpoch(handler, packet);
      case "syncing":
        return this.#newLeaderAck(handler, packet);
      case "serving":
        return this.#request(handler, packet);
      default:
        // Java's thread reads the packet later, so an early acknowledgement counts later.
        if (packet.type === PacketType.ACK) this.#ack(handler.sid, packet.zxid);
    }
  }

  // ---- epochs ---------------------------------------------------------------------------------------

  #hello(handler: Handler, packet: QuorumPacket): void {
    const { type } = packet;
    if (type !== PacketType.FOLLOWERINFO && type !== PacketType.OBSERVERINFO) {
      return this.#drop(handler, "First packet is not FOLLOWERINFO or OBSERVERINFO");
    }
    const { serverid, configVersion } = readLearnerInfo(new Input(dataOf(packet)));
    const { committed, lastSeen } = this.#host.members;
    if (configVersion > (lastSeen ?? committed).version) {
      return this.#drop(handler, "Follower has a later activated configuration");
    }
    handler.sid = serverid;
    handler.isObserver = type === PacketType.OBSERVERINFO;
    handler.stage = "waiting";
    // Java goes on, and the learner stays outside until the next election (spared).
    if (this.#phase === "serving" && epochOf(packet.zxid) > this.#epoch) {
      return this.stop(`server ${handler.sid} has promised a later epoch`);
    }
    this.#connected(handler.sid, epochOf(packet.zxid));
    if (this.#phase !== "gathering") this.#offer(handler);
  }

  /** getEpochToPropose */
  #connected(sid: Sid, accepted: Epoch): void {
    if (this.#phase !== "gathering") return;
    if (accepted >= this.#epoch) this.#epoch = accepted + 1n;
    if (this.#quorums.isVoter(sid)) this.#connecting.add(sid);
    if (!this.#connecting.has(this.#sid) || !this.#quorums.committed.holds(this.#connecting)) {
      return;
    }
    this.#host.saveEpoch("acceptedEpoch", this.#epoch);
    this.#enter("agreeing");
    for (const handler of this.#handlers) if (handler.stage === "waiting") this.#offer(handler);
    this.#agreed(this.#sid, this.#own.epoch, this.#own.zxid);
  }

  #offer(handler: Handler): void {
    if (handler.stage !== "waiting") return;
    handler.stage = "offered";
    handler.wire.send(leaderInfoPacket(this.#epoch));
  }

  #ackEpoch(handler: Handler, packet: QuorumPacket): void {
    if (packet.type !== PacketType.ACKEPOCH) return this.#drop(handler, "not ACKEPOCH");
    const { currentEpoch } = readAckEpoch(new Input(dataOf(packet)));
    handler.lastZxid = packet.zxid;
    handler.stage = "agreeing";
    if (this.#phase !== "agreeing") return this.#sync(handler); // late learners are not checked
    const { epoch, zxid } = this.#own;
    const theirs = BigInt(currentEpoch);
    if (theirs > epoch || (theirs === epoch && packet.zxid > zxid)) {
      return this.#drop(handler, "Follower is ahead of the leader");
    }
    this.#agreed(handler.isObserver ? -1n : handler.sid, theirs, packet.zxid);
  }

  /** waitForEpochAck */
  #agreed(sid: Sid, epoch: Epoch, zxid: Zxid): void {
    if (epoch !== -1n && zxid !== -1n && this.#quorums.isVoter(sid)) this.#electing.add(sid);
    if (!this.#electing.has(this.#sid) || !this.#quorums.committed.holds(this.#electing)) return;
    this.#host.saveEpoch("currentEpoch", this.#epoch);
    this.#nameMembership();
    this.#enter("syncing");
    this.#newLeaderAcks.add(this.#sid);
    for (const handler of this.#handlers) if (handler.stage === "agreeing") this.#sync(handler);
    this.#startServing();
  }

  // ---- syncing learners -----------------------------------------------------------------------------

  #sync(handler: Handler): void {
    const { database, release, config } = this.#host;
    // The log of a Java server has a hole after each SNAP that the server received. Spared when the
    // learner is a Java server too: no server of ours could help there.
    const readsLog = release.readsLogForLearners && !this.#host.isJava(handler.sid);
    // Java counts the ACK of a Java observer that an open reconfig promotes, although its DIFF is
    // not on disk. Spared for the same reason.
    const isPromoted = this.#phase !== "serving" && handler.isObserver &&
      this.#quorums.isVoter(handler.sid) && this.#host.isJava(handler.sid);
    const plan = config.forceSnapshotSync || isPromoted
      ? { packets: null, upTo: database.lastZxid }
      : planSync(handler.lastZxid, database, release, readsLog);
    handler.stage = "syncing";
    handler.heardAt = this.#now();
    this.#host.syncing(wayOf(plan));
    // Forgets what the learner acknowledged earlier: its disk may not have that any more. Java goes
    // on counting it (spared).
    if (!handler.isObserver) this.#broadcast.forget(handler.sid);
    handler.queue = [];
    handler.isForwarding = true;
    for (const { txn } of this.#broadcast.outstanding) {
      const isNew = txn.header.zxid > plan.upTo;
      if (isNew && !handler.isObserver) this.#propose(handler, txn);
    }
    if (plan.packets !== null) {
      for (const packet of plan.packets) handler.wire.send(packet);
      return this.#synced(handler);
    }
    const newLeaderAt = release.name === "3.4" ? handler.queue.length : undefined;
    handler.wire.send(bare(PacketType.SNAP, database.lastZxid));
    this.#dump(handler, () => this.#synced(handler, newLeaderAt));
  }

  /**
   * Sends the queue and NEWLEADER. Java's NEWLEADER has the membership of an open reconfig, which
   * the learner then activates too early. Spared: it has the committed one, and comes first.
   */
  #synced(handler: Handler, newLeaderAt = Infinity): void {
    const packets = handler.queue ?? [];
    const { quorums, configText } = this.#changeover;
    const open = packets.findIndex(({ zxid }) => zxid === quorums.lastSeen?.membership.version);
    packets.splice(open < 0 ? newLeaderAt : open, 0, newLeaderPacket(this.#epoch, configText));
    handler.queue = null;
    for (const packet of packets) handler.wire.send(packet);
    this.#host.busy();
  }

  /** The tree keeps changing while it is sent. */
  #dump(handler: Handler, done: () => void): void {
    const dump = this.#host.database.tree.dump();
    const next = (): void => {
      if (!this.#handlers.has(handler)) return dump.cancel();
      handler.heardAt = this.#now();
      const isLast = dump.fill(handler.wire.out, SNAPSHOT_SLICE);
      if (isLast) {
        handler.wire.out.ustring(SNAPSHOT_SIGNATURE);
        return done();
      }
      handler.wire.flush();
      this.#clock.soon(next);
    };
    next();
  }

  #newLeaderAck(handler: Handler, { type, zxid }: QuorumPacket): void {
    if (type !== PacketType.ACK) {
      return this.#drop(handler, "Next packet was supposed to be an ACK");
    }
    handler.stage = "acked";
    const isVote = zxid === zxidOf(this.#epoch, 0n);
    if (this.#phase === "syncing" && isVote) this.#newLeaderAcks.add(handler.sid);
    if (this.#phase === "serving") this.#upToDate(handler);
    else this.#startServing();
  }

  #upToDate(handler: Handler): void {
    handler.stage = "serving";
    handler.heardAt = this.#now();
    handler.post(bare(PacketType.UPTODATE, -1n));
    // The followers that an open sync has asked may be gone.
    if (handler.isObserver) return;
    for (const { marks } of this.#questions) marks.set(handler, handler.pinged + 1);
  }

  // ---- serving --------------------------------------------------------------------------------------

  #startServing(): void {
    if (this.#phase !== "syncing" || !this.#quorums.holds(this.#newLeaderAcks)) return;
    const host = this.#host;
    const base = zxidOf(this.#epoch, 0n);
    this.#changeover.activate();
    if (host.configCommitted(this.#changeover.configText, null, base)) return this.#handOver();
    this.#enter("serving");
    const { tree } = host.database;
    host.established(this.#epoch);
    this.#broadcast = new Broadcast(base);
    tree.lastZxid = base;
    const tracker = host.newTracker();
    tracker.load(tree.sessions, this.#now());
    const prepare = host.newPrepare(tree, tracker, {
      plan: (asked, zxid) =>
        host.members.plan(asked, zxid, (next) => new Quorums(next).holds(this.#supporters)),
    });
    prepare.nextZxid = base + 1n;
    const server = host.newServer(tree, this, tracker);
    server.syncedTo(this.#epoch);
    this.#serving = { server, prepare, tracker };
    host.serve(server);
    for (const handler of this.#handlers) if (handler.stage === "acked") this.#upToDate(handler);
  }

  submit(request: Request): void {
    const serving = this.#serving;
    if (serving === null) return;
    const { host, last } = { host: this.#host, last: this.#broadcast.lastProposed };
    if (counterOf(last) >= BigInt(Math.min(host.config.zxidCounterMax, Number(COUNTER_MAX)))) {
      return this.stop("zxid lower 32 bits have rolled over, forcing re-election");
    }
    const txn = serving.prepare.prepare(request, this.#clock.now());
    if (txn.header.type === OpCode.reconfig) this.#proposeMembership(configOf(txn));
    this.#broadcast.propose(txn, this.#quorums);
    for (const handler of this.#handlers) {
      if (handler.isForwarding && !handler.isObserver) this.#propose(handler, txn);
    }
    host.logTxn(txn, () => this.#ack(this.#sid, txn.header.zxid));
    host.busy();
  }

  /** A client of this leader's own has come back. Java remembers the owner, and logs nothing. */
  revalidate(sessionId: SessionId, timeoutMs: Millis): void {
    if (this.#serving === null) return;
    const { tracker, server } = this.#serving;
    const isValid = tracker.touch(sessionId, timeoutMs, this.#now());
    if (isValid) tracker.setOwner(sessionId, LOCAL);
    server.revalidated(sessionId, isValid);
  }

  sync(): void {
    this.#ask(null);
  }

  #propose(handler: Handler, txn: Txn): void {
    handler.tracked ??= { zxid: txn.header.zxid, at: this.#now() };
    handler.post(txnPacket(PacketType.PROPOSAL, txn));
  }

  #ack(sid: Sid, zxid: Zxid): void {
    if (this.#phase !== "serving" || counterOf(zxid) === 0n) return;
    this.#broadcast.ack(sid, zxid);
    for (;;) {
      const proposal = this.#broadcast.takeCommitted();
      if (proposal === null || this.#serving === null) return;
      this.#commit(proposal, this.#serving);
      this.#answer((question) => this.#isConfirmed(question));
    }
  }

  #commit(proposal: Proposal, { server, prepare }: Serving): void {
    const { txn } = proposal;
    const { zxid, type } = txn.header;
    const next = type === OpCode.reconfig ? this.#designate(proposal) : null;
    this.#answer((question) => question.after < zxid);
    for (const handler of this.#handlers) {
      if (!handler.isForwarding) continue;
      handler.post(handler.isObserver ? informPacket(txn, next) : commitPacket(zxid, next));
    }
    server.committed(txn);
    prepare.applied(zxid);
    this.#host.database.remember(txn);
    this.#host.busy();
    if (next !== null && this.#host.configCommitted(configOf(txn), next, zxid)) this.#handOver();
  }

  #request(handler: Handler, packet: QuorumPacket): void {
    const tracker = this.#serving?.tracker;
    const input = packet.data === null ? null : new Input(packet.data);
    switch (packet.type) {
      case PacketType.ACK:
        if (handler.tracked !== null && packet.zxid >= handler.tracked.zxid) handler.tracked = null;
        if (!handler.isObserver) this.#ack(handler.sid, packet.zxid);
        return;
      case PacketType.PING:
        while (input !== null && input.left > 0) {
          const { sessionId, timeout } = readSessionTouch(input);
          tracker?.touch(sessionId, timeout, this.#now());
        }
        if (packet.zxid !== NO_ZXID) handler.ponged += 1; // else no PING has asked for it
        return this.#answer((question) => this.#isConfirmed(question));
      case PacketType.REVALIDATE: {
        const { sessionId, timeout } = readRevalidateRequest(new Input(dataOf(packet)));
        const isValid = tracker?.touch(sessionId, timeout, this.#now()) ?? false;
        if (isValid) tracker?.setOwner(sessionId, handler);
        return handler.post(revalidatedPacket(sessionId, isValid));
      }
      case PacketType.REQUEST: {
        const body = new Input(dataOf(packet));
        const { sessionId, cxid, type: op } = readForwardedHeader(body);
        if (op === OpCode.sync) return this.#ask(handler);
        const auth = packet.authinfo ?? [];
        this.submit({
          sessionId,
          cxid,
          op,
          body: body.take(body.left).slice(),
          auth,
          owner: handler,
        });
      }
    }
  }

  // ---- reconfig ---------------------------------------------------------------------------------------

  /** The first membership gets a version (reconfig.md 5). */
  #nameMembership(): void {
    const { config, members: { committed, lastSeen } } = this.#host;
    if (!config.reconfigEnabled || (lastSeen ?? committed).version !== 0n) return;
    const version = zxidOf(this.#epoch, 0n);
    this.#changeover.name(version, configText({ ...committed, version }));
    this.#host.configSeen(this.#changeover.configText);
  }

  #proposeMembership(text: string): void {
    const membership = parseMembership(text);
    const [was, is] = [this.#host.members.committed, membership]
      .map((each) => JSON.stringify(quorumAddresses(each, this.#sid)));
    this.#changeover.propose({ membership, configText: text, keepsAddress: was === is });
    this.#host.configSeen(text);
  }

  /** getDesignatedLeader. In Java, open proposals go on needing the old quorum, too (spared). */
  #designate(reconfig: Proposal): Sid {
    const acks = [reconfig, ...this.#broadcast.outstanding].map((proposal) => proposal.acks);
    const next = this.#changeover.commit(this.#sid, acks);
    this.#broadcast.reconfigured(this.#quorums);
    return next;
  }

  /** Java stays until its learners have left, and commits nothing. The model leaves at once. */
  #handOver(): void {
    this.#serving?.server.flushTurn();
    for (const { wire } of this.#handlers) wire.end();
    this.stop("a reconfig moved or removed the leader");
  }

  // ---- sync -------------------------------------------------------------------------------------------

  /**
   * Java answers at once when nothing is outstanding. A deposed leader can then let its clients
   * read a stale tree. Spared: it asks a quorum first.
   */
  #ask(handler: Handler | null): void {
    const marks = new Map<Handler, number>();
    for (const each of this.#handlers) {
      if (each.stage !== "serving" || each.isObserver) continue;
      this.#ping(each);
      marks.set(each, each.pinged);
    }
    this.#questions.push({ handler, after: this.#broadcast.lastProposed, marks });
    this.#answer((question) => this.#isConfirmed(question));
  }

  #isConfirmed({ after, marks }: Question): boolean {
    if (after > this.#broadcast.lastCommitted) return false;
    const heard = [...marks].filter(([{ ponged }, mark]) => ponged >= mark).map(([{ sid }]) => sid);
    return this.#quorums.holds(new Set([this.#sid, ...heard]));
  }

  #answer(isDue: (question: Question) => boolean): void {
    for (
      let next = this.#questions[0];
      next !== undefined && isDue(next);
      next = this.#questions[0]
    ) {
      this.#questions.shift();
      if (next.handler === null) this.#serving?.server.synced();
      else if (this.#handlers.has(next.handler)) next.handler.post(bare(PacketType.SYNC, 0n));
    }
  }

  #ping(handler: Handler): void {
    if (handler.stage === "serving") handler.pinged += 1; // no learner answers before UPTODATE
    handler.post(bare(PacketType.PING, this.#broadcast.lastProposed));
  }

  // ---- time -------------------------------------------------------------------------------------------

  #tick(): void {
    if (this.#phase === "over") return;
    const { tickTimeMs: tick, initLimitTicks, syncLimitTicks } = this.#host.config;
    const now = this.#now();
    this.#clock.wakeAt(now + tick / 2, () => this.#tick());
    this.#isFullTick = !this.#isFullTick;
    const initMs = tick * initLimitTicks;
    const syncMs = tick * syncLimitTicks;
    if (this.#phase !== "serving" && now - this.#since > initMs) {
      return this.stop(`Timeout while ${this.#phase}`);
    }
    for (const handler of [...this.#handlers]) {
      const limit = handler.stage === "serving" ? syncMs : initMs;
      const isLate = handler.tracked !== null && handler.stage === "serving" &&
        now - handler.tracked.at > syncMs;
      const isAwaited = handler.stage !== "waiting" && handler.stage !== "agreeing" &&
        handler.stage !== "acked";
      if (isAwaited && now - handler.heardAt > limit) this.#drop(handler, "Read timed out");
      else if (isLate) this.#drop(handler, "transaction timeout");
    }
    if (this.#phase === "serving" && this.#isFullTick && !this.#quorums.holds(this.#supporters)) {
      return this.stop("Not sufficient followers synced");
    }
    for (const handler of this.#handlers) {
      if (handler.stage === "serving") this.#ping(handler);
      else if (handler.stage === "syncing" && handler.queue === null) this.#ping(handler);
    }
    this.#host.busy();
  }

  #now(): number {
    return this.#clock.now().mono;
  }
}

function wayOf({ packets }: SyncPlan): "diff" | "trunc" | "snap" {
  if (packets === null) return "snap";
  return packets[0]?.type === PacketType.TRUNC ? "trunc" : "diff";
}
