// A follower or observer on its link to the leader: executes the effects of zab/learner/learner.ts. It
// dials, reads a snapshot stream into a new tree, logs and applies txns, and forwards clients'
// requests to the leader.
//
// Must agree with Java's Learner, Follower and Observer. A snapshot counts only when it is complete
// and flushed to disk. An incomplete one leaves nothing behind (ZOOKEEPER-2872, 3642).

import type { Address } from "../../../base/address.ts";
import { assert, unreachable } from "../../../base/assert.ts";
import { Deque } from "../../../base/deque.ts";
import { ExitCode, Fault, isFault } from "../../../base/errors.ts";
import {
  type Epoch,
  epochOf,
  hex,
  type SessionId,
  type Sid,
  type Zxid,
} from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Clock, Closable, Link } from "../../../ports.ts";
import type { Backend, Request } from "../../requests/request.ts";
import type { Server } from "../../requests/server.ts";
import type { Tally } from "../../requests/stats.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import { isEmptyTxn, type Txn } from "../../../codec/txn/txn.ts";
import { PACKET_BUFFER_LEAST } from "../../../codec/wire/learner.ts";
import { NO_ZXID, PROBE_SESSION, URGENT_PROBE } from "../../../codec/wire/packets.ts";
import { writePingReply } from "../../../codec/wire/payloads.ts";
import type { LeaderLink } from "../../zab/election/silence.ts";
import { UNTRUSTED_ZXID } from "../../zab/leader/discovery.ts";
import type { ForwardedRequest } from "../../zab/leader/events.ts";
import { Learner } from "../../zab/learner/learner.ts";
import type { LearnerEffect, LearnerEvent } from "../../zab/learner/events.ts";
import { MachineLoop } from "../machine_loop.ts";
import { PacketLink } from "../links/packet_link.ts";
import type { LeaderRoleOptions } from "./leader.ts";
import { ObserverPort } from "./observer_port.ts";
import { addAges, OwnAcks } from "./own_acks.ts";
import { type Purpose, Receipts } from "./receipts.ts";
import { type LearnerContext, type Role, type RoleContext, saveEpoch, serverFor } from "./role.ts";

export interface LearnerRoleOptions {
  readonly sid: Sid;
  readonly isObserver: boolean;
  /** See LearnerOptions. */
  readonly isUnlisted?: boolean;
  readonly votesUnder?: (configText: string) => boolean;
  /** The server to follow, with all its addresses. For an observer it may be a follower. */
  readonly leader: Sid;
  readonly addresses: readonly Address[];
  /** That server is not the leader. */
  readonly isRelayed?: boolean;
  /** This server has no data, and must not count for the quorum that accepts the epoch. */
  readonly abstains?: boolean;
  /** This server has no data, and helps only a leader that has reached this epoch. */
  readonly reportedEpoch?: Epoch;
  /** Version of the committed membership. */
  readonly configVersion: Zxid;
  readonly tickMs: Millis;
  readonly initLimit: number;
  readonly syncLimit: number;
  /** An observer with `syncEnabled=false` keeps no log. */
  readonly logs: boolean;
  /** How long dialling may take in all, and the pause after a failed try (quorum.md 5.1). */
  readonly connectWithinMs: Millis;
  readonly connectPauseMs: Millis;
  /** Longest buffer that is accepted in a packet. */
  readonly packetLimit: number;
  /** How long the first dial waits, so that a master's observers do not all connect at once. */
  readonly connectAfterMs: Millis;
  /** How this follower serves observers under the current membership; null: it does not. */
  readonly observers: (() => LeaderRoleOptions) | null;
}

/**
 * An unlisted observer connects to the leader by itself, and measures its lag
 * (unlisted_observer/pace.ts).
 */
export interface UnlistedObserverLink {
  readonly link: Link;
  /**
   * Stands in for {@link RoleContext.serve}, because an unlisted observer may have to keep clients
   * out.
   */
  serve(server: Server): void;
  /** It lags too much from then on, whatever its own syncLimit is. */
  behindAt(): Millis;
  probeAnswered(): void;
  pinged(now: Millis): void;
}

/** Java gives up after 5 tries 100 ms apart; our elections may end before its leader listens. */
const DIAL_TRIES = 12;
/** The leader was elected at the same moment, and is about to listen. Then we try less often. */
const FIRST_PAUSES: readonly Millis[] = [5, 20];

/** One of the leader's addresses. */
interface Candidate {
  readonly address: Address;
  tries: number;
}

/** When a leader cannot read a packet, it closes the link within this time. */
const LARGE_MS: Millis = 2000;

export class LearnerRole implements Role, Backend, LeaderLink {
  readonly role: "follower" | "observer";
  readonly #context: RoleContext;
  readonly #member: LearnerContext;
  readonly #options: LearnerRoleOptions;
  readonly #unlistedObserver: UnlistedObserverLink | null;
  readonly #zxidBeforeSync: Zxid;
  readonly #clock: Clock;
  readonly #learner: Learner;
  readonly #loop: MachineLoop<LearnerEvent, LearnerEffect>;
  readonly #proposals: Tally;
  readonly #commits: Tally;
  readonly #commitLatency: Tally;
  readonly #proposalLatency: Tally;
  /** Null on observers, which acknowledge nothing. */
  readonly #ownAcks: OwnAcks | null;
  #server: Server | null = null;
  /** Exists while this follower serves observers. */
  observers: ObserverPort | null = null;
  /** The senders of outstanding syncs: an observer's link, or null for our own clients. */
  readonly #syncs = new Deque<number | null>();
  readonly #receipts = new Receipts();
  #hasReceipt = false;
  /** Java's answers to probes tell no age, and nor do those of zkpeer 1.3.0. Null before the first. */
  #isLeaderJava: boolean | null = null;
  /** A report was hastened, and no receipt has come since. */
  #isRenewing = false;
  /** A reconfig is committed, but its next leader is not known yet. */
  #reconfig: Txn | null = null;
  /** The latest request that not every leader can read. */
  #large: { readonly bytes: number; readonly at: Millis } | null = null;
  #wire: PacketLink | null = null;
  readonly #dials = new Set<Closable>();
  /** Addresses that wait for their next try. */
  readonly #again: Candidate[] = [];
  #linkedAt: Millis = 0;
  #whyUnreached = "the time for connecting is over";
  #dialUntil: Millis = 0;
  /** When the current chunk arrived: the clock is read once for all its packets. */
  #heardAt: Instant;
  /** The disk is replacing our history: the role cannot end before that is over. */
  #isReplacing = false;
  #endedWhy: string | null = null;
  #isEnded = false;

  constructor(
    context: RoleContext,
    member: LearnerContext,
    options: LearnerRoleOptions,
    unlistedObserver: UnlistedObserverLink | null = null,
  ) {
    this.#unlistedObserver = unlistedObserver;
    this.#context = context;
    this.#member = member;
    this.#options = options;
    this.#clock = context.newClock();
    this.#heardAt = this.#clock.now();
    this.role = options.isObserver ? "observer" : "follower";
    this.#proposals = context.tally("learner_proposal_received_count");
    this.#commits = context.tally("learner_commit_received_count");
    this.#commitLatency = context.tally("commit_propagation_latency");
    this.#proposalLatency = context.tally("proposal_latency");
    this.#ownAcks = options.isObserver ? null : new OwnAcks(context, null);
    const { store, tree, log, needsSnapshot, losses } = context.replica;
    // An observer that is unlisted or has no log has only a copy. An observer's master may lag.
    if (!options.logs || options.isUnlisted === true || options.isRelayed === true) {
      losses.step({ type: "syncIgnored" });
    } else {
      const saved = store.lastSnapshot?.zxid ?? 0n;
      losses.step({ type: "syncBegan", tree, recent: log.after(0n), saved });
    }
    this.#zxidBeforeSync = tree.lastZxid;
    const { accepted, current } = member.epochs;
    const { isEmpty } = store.emptiness;
    this.#learner = new Learner({
      ...options,
      acceptedEpoch: accepted,
      currentEpoch: isEmpty ? 0n : current,
      lastZxid: tree.lastZxid,
      // A leader sends everything to a learner that reports zxid 0.
      ...(needsSnapshot || isEmpty ? { reportedZxid: 0n } : {}),
      ...(options.abstains === true ? { reportedZxid: UNTRUSTED_ZXID } : {}),
      isEmpty,
    }, options.logs ? store.durable : tree.lastZxid);
    this.#loop = new MachineLoop(this.#learner, this.#clock, {
      perform: (effect) => this.#do(effect),
      woken: () => this.#step({ type: "time" }),
      busy: () => context.busy(),
      failed: (fault) => this.stop(fault.message),
    });
  }

  get server(): Server | null {
    return this.#server;
  }

  get isLeaderBefore35(): boolean {
    return this.#learner.isLeaderBefore35;
  }

  get forgetsMoves(): boolean {
    return this.#isLeaderJava !== false;
  }

  get isRelayed(): boolean {
    return this.#options.isRelayed === true;
  }

  get hidesMoves(): boolean {
    return this.isRelayed || this.#learner.syncMode === "snap";
  }

  get silentSince(): Millis | null {
    return this.#wire === null ? this.#heardAt.mono : this.#learner.silentSince;
  }

  get epoch(): Epoch | null {
    return this.#server === null ? null : this.#learner.epoch;
  }

  /** Proposals that wait for their COMMIT. */
  get pendingCount(): number {
    return this.#learner.pendingCount;
  }

  get syncMode(): Learner["syncMode"] {
    return this.#learner.syncMode;
  }

  get logNeededFrom(): Zxid | null {
    return this.observers?.logNeededFrom ?? null;
  }

  get phase(): string {
    const { phase, syncMode } = this.#learner;
    if (phase === "serving" || phase === "left") return "broadcast";
    return syncMode === null ? "discovery" : `synchronization - ${syncMode}`;
  }

  start(): void {
    assert(!this.#loop.isRunning && !this.#isEnded, "a role begins once");
    this.#loop.start();
    this.durable(this.#context.replica.store.durable);
    if (this.#unlistedObserver !== null) return this.#linked(this.#unlistedObserver.link);
    this.#dialUntil = this.#now().mono + this.#options.connectWithinMs;
    const { addresses } = this.#options;
    assert(addresses.length > 0, "a leader has an address");
    const dial = (): void => {
      for (const address of addresses) this.#dial({ address, tries: 0 });
    };
    const { connectAfterMs } = this.#options;
    if (connectAfterMs === 0) return dial();
    this.#dialUntil += connectAfterMs;
    this.#clock.wakeAt(this.#now().mono + connectAfterMs, dial);
  }

  durable(upTo: Zxid): void {
    const now = this.#now();
    this.#ownAcks?.durable(upTo, now.wall);
    this.#step({ type: "durable", upTo }, now);
  }

  /** Asks something that changes nothing. The answer comes behind all that the leader has queued. */
  probe(): void {
    this.#probe("lag");
  }

  #probe(purpose: Purpose, timeoutMs: Millis = 0): void {
    this.#receipts.asked({ askedAt: this.#now().mono, purpose });
    this.#step({ type: "revalidate", sessionId: PROBE_SESSION, timeoutMs });
  }

  flushTurn(): void {
    this.#wire?.flush();
    this.observers?.flushTurn();
  }

  stop(why: string): void {
    if (this.#endedWhy !== null) return;
    this.#endedWhy = why;
    this.#loop.stop();
    if (this.#large !== null && this.#now().mono - this.#large.at < LARGE_MS) {
      this.#context.note("warn", this.role, "the link ended behind a large write of a client", {
        bytes: this.#large.bytes,
        hint: "the leader may have a smaller jute.maxbuffer: start all members with the same " +
          "-Djute.maxbuffer in SERVER_JVMFLAGS",
      });
    }
    for (const dial of this.#dials) dial.close();
    this.#dials.clear();
    this.#wire?.destroy();
    this.observers?.stop(why);
    this.observers = null;
    this.#context.holdClients(Math.min(this.#learner.provedAt, this.#receipts.missingSince));
    this.#server = null;
    if (!this.#isReplacing) this.#cleanUp();
  }

  // ---- what the server asks (Backend) -----------------------------------------------------------

  holdsLease(now: Millis): boolean {
    return now < this.#learner.leaseEnd && now < (this.#unlistedObserver?.behindAt() ?? Infinity);
  }

  provedAt(): Millis {
    return this.#receipts.provedAt;
  }

  /** An observer master keeps only the last report of a session, whoever has sent it. */
  get mayShortenSessions(): boolean {
    return this.#isLeaderJava !== false || this.isRelayed;
  }

  renewLeases(): void {
    // The answer to the first probe brings a proof, and with it the next call.
    if (this.#isRenewing || this.#isLeaderJava === null) return;
    this.#isRenewing = true;
    this.#hastenReport();
  }

  /**
   * A Java leader takes a report at any time. A zkpeer counts it as the answer to a PING, so it is
   * asked for one. So is an observer master, because its receipts rest on the order of its PINGs.
   */
  #hastenReport(): void {
    if (this.#isLeaderJava && !this.isRelayed) this.#pong(NO_ZXID);
    else this.#probe("proof", URGENT_PROBE);
  }

  submit(request: Request): void {
    this.#forward(request, null);
  }

  /** `observer`: the link on which the request arrived; null for our own clients. */
  #forward(request: ForwardedRequest, observer: number | null): void {
    if (!this.#loop.isRunning) return;
    const { op, body } = request;
    if (body.length >= PACKET_BUFFER_LEAST) {
      this.#large = { bytes: body.length, at: this.#now().mono };
    }
    this.#wire?.sendRequest(request);
    this.#context.busy();
    if (op !== OpCode.sync) return;
    this.#syncs.push(observer);
    this.#step({ type: "syncAsked" });
  }

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    this.observers?.moved(sessionId, null);
    this.#step({ type: "revalidate", sessionId, timeoutMs });
  }

  sync(request: Request): void {
    this.submit(request);
  }

  // ---- the link -----------------------------------------------------------------------------------

  /** Tries one of the addresses once more. The first that connects wins (quorum.md 5.1). */
  #dial(candidate: Candidate): void {
    if (!this.#loop.isRunning) return;
    const within = this.#dialUntil - this.#now().mono;
    candidate.tries += 1;
    // After this many refusals we give up on the other addresses too: nothing listens there.
    if (within <= 0 || candidate.tries > DIAL_TRIES) {
      return this.stop(`server ${this.#options.leader} cannot be reached: ${this.#whyUnreached}`);
    }
    const dial = this.#context.network.dial(candidate.address, within, (link) => {
      this.#dials.delete(dial);
      if (link instanceof Fault) {
        this.#dialLater(candidate, link);
      } else if (this.#wire !== null || !this.#loop.isRunning) {
        link.destroy();
      } else {
        this.#linked(link);
      }
    });
    this.#dials.add(dial);
  }

  #dialLater(candidate: Candidate, fault: Fault): void {
    if (!this.#loop.isRunning || this.#wire !== null) return;
    this.#context.note("debug", this.role, "the leader does not answer yet", {
      why: fault.message,
    });
    this.#whyUnreached = fault.message;
    this.#again.push(candidate);
    if (this.#again.length > 1) return;
    const { connectPauseMs } = this.#options;
    const pause = Math.min(FIRST_PAUSES[candidate.tries - 1] ?? connectPauseMs, connectPauseMs);
    const at = this.#now().mono + pause;
    this.#clock.wakeAt(at, () => { // the loop needs no alarm before there is a link
      for (const next of this.#again.splice(0)) this.#dial(next);
    });
  }

  #linked(link: Link): void {
    for (const dial of this.#dials) dial.close();
    this.#dials.clear();
    this.#again.length = 0;
    const wire = new PacketLink(link, this.#options.packetLimit, {
      heard: () => {
        this.#heardAt = this.#now();
        // Not earlier: the last txns of a sync are applied in the step that begins to serve.
        if (this.#server !== null) this.#context.replica.tree.check.synced();
        this.#learner.heard(this.#heardAt);
        this.#context.heardMember();
      },
      packet: (packet) => this.#step({ type: "packet", packet }, this.#heardAt),
      batch: (packets) => this.#step({ type: "batch", packets }, this.#heardAt),
      commits: (run) => this.#step({ type: "commits", run }, this.#heardAt),
      drained: () => {},
      closed: (why) => this.stop(`the link to server ${this.#options.leader} is gone: ${why}`),
    });
    this.#wire = wire;
    this.#linkedAt = this.#now().mono;
    this.#context.note("info", this.role, "connected", {
      to: this.#options.leader,
      at: wire.remote,
    });
    this.#step({ type: "linked" });
    wire.attach();
  }

  // ---- the machine --------------------------------------------------------------------------------

  #step(event: LearnerEvent, now?: Instant): void {
    this.#loop.step(event, now);
  }

  /** Has no closures: V8 would allocate their variables for every effect. */
  #do(effect: LearnerEffect): void {
    const { replica } = this.#context;
    switch (effect.type) {
      case "packet":
        return this.#wire?.send(effect.packet);
      case "log":
        return this.#log(effect.txns);
      case "commit":
        return this.#commit(effect.txns, effect.isServing);
      case "acks":
        return this.#wire?.sendRun(PacketType.ACK, effect.run);
      case "pong":
        this.#unlistedObserver?.pinged(this.#heardAt.mono);
        return this.#pong(effect.zxid);
      case "synced": {
        const observer = this.#syncs.shift() ?? null;
        return observer === null ? this.#server?.synced() : this.observers?.synced(observer);
      }
      case "probe":
        return this.#probe("proof");
      case "revalidated":
        return this.#revalidated(effect.sessionId, effect.valid, effect.ageMs);
      case "save":
        if (effect.file === "current" && this.#isMisled()) return this.#leaveMisled();
        return saveEpoch(this.#context, this.#member, effect, this.#loop);
      case "announce":
        return this.#announce(effect.epoch);
      case "receiveSnapshot":
        return this.#receive(effect.zxid);
      case "saveSnapshot":
        return this.#install();
      case "truncate":
        return this.#truncate(effect.to);
      case "configSeen":
        return this.#member.configSeen(effect.text);
      case "configCommitted":
        if (this.#reconfig !== null) this.observers?.committed(this.#reconfig, effect.leader);
        this.#reconfig = null;
        this.#member.configCommitted(effect.text, effect.leader, effect.zxid);
        if (this.#options.observers !== null) {
          this.observers?.reconfigured(this.#options.observers());
        }
        return;
      case "serve":
        return this.#serve(effect.epoch);
      case "warn":
        return this.#context.note("warn", this.role, effect.text);
      case "leave":
        replica.needsSnapshot ||= effect.needsSnapshot;
        return this.stop(effect.why);
      default:
        return unreachable(effect);
    }
  }

  #revalidated(sessionId: SessionId, valid: boolean, ageMs?: Millis): void {
    if (sessionId === PROBE_SESSION) return this.#probeAnswered(ageMs);
    if (this.observers?.revalidated(sessionId, valid) === true) return;
    this.#server?.revalidated(sessionId, valid);
  }

  #probeAnswered(ageMs?: Millis): void {
    const probe = this.#receipts.answered(ageMs);
    if (probe === null) return;
    this.#learner.answered(probe.askedAt);
    this.#isLeaderJava = ageMs === undefined;
    switch (probe.purpose) {
      case "receipt":
        // An observer master passes a report on only at its own next PING, so after the probe.
        // There an answer is the receipt for the report before (observer_port.ts).
        if (this.#hasReceipt || !this.isRelayed) this.#server?.reportArrived();
        this.#hasReceipt = true;
        this.#isRenewing = false;
        return;
      case "proof":
        return;
      case "lag":
        return this.#unlistedObserver?.probeAnswered();
      case "observer":
        return void this.observers?.revalidated(PROBE_SESSION, false, ageMs);
      default:
        return unreachable(probe.purpose);
    }
  }

  #announce(epoch: Epoch): void {
    this.#context.replica.store.announceEpoch(epoch, (fault) => {
      if (fault === null) this.#step({ type: "announced", epoch });
    });
  }

  /**
   * A leader's log may lack txns between two epochs, and only a digest shows it (H-R1). After a
   * SNAP, the tree may differ from the digest because it mixes states; after a DIFF it may not.
   */
  #isMisled(): boolean {
    const { replica } = this.#context;
    return this.#learner.syncMode === "diff" ? replica.missesDigest : replica.isWrong;
  }

  /**
   * Takes back the txns of a DIFF, of which none is acknowledged yet. With them, this member could
   * win an election, or a Java server could start here, and serve a tree with a hole.
   */
  #leaveMisled(): void {
    const { replica } = this.#context;
    replica.needsSnapshot = true;
    replica.losses.step({ type: "digestsDiffered" });
    const takesBack = this.#learner.syncMode === "diff" && this.#options.isUnlisted !== true &&
      this.#options.logs && replica.store.appended > this.#zxidBeforeSync;
    this.#isReplacing = takesBack;
    this.stop("what the leader sent does not lead to its tree");
    if (!takesBack) return;
    replica.store.truncate(this.#zxidBeforeSync, (fault) => {
      this.#isReplacing = false;
      if (fault === null) replica.discard();
      else if (fault.code !== "CORRUPT") return this.#context.fatal(fault, ExitCode.quorumPacket);
      this.#cleanUp();
    });
  }

  #log(txns: readonly Txn[]): void {
    const { store } = this.#context.replica;
    this.#proposals.add(txns.length);
    if (this.#server !== null && this.#ownAcks !== null) { // a sync brings old txns
      addAges(this.#proposalLatency, txns, this.#heardAt.wall);
      this.#ownAcks.logged(txns);
    }
    for (const txn of txns) {
      if (!this.#loop.isRunning) return;
      store.append(txn);
    }
  }

  #commit(txns: readonly Txn[], isServing: boolean): void {
    const { replica } = this.#context;
    this.#commits.add(txns.length);
    if (isServing) addAges(this.#commitLatency, txns, this.#heardAt.wall);
    for (const txn of txns) {
      if (!this.#loop.isRunning) return;
      replica.commit(txn, isServing ? this.#server : null, this.#loop.now);
      if (txn.header.type === OpCode.reconfig) this.#reconfig = txn;
      else this.observers?.committed(txn, null);
    }
    if (isServing) {
      if (!txns.every(isEmptyTxn)) this.#leaveIfMisled();
    } else if (this.#learner.syncMode !== "snap" && isEmptyTxn(txns[txns.length - 1])) {
      replica.losses.step({ type: "syncLackedDigest" });
    }
  }

  /**
   * The first digest after a sync may show that the DIFF had a hole, or that a truncation has left
   * the beginning of another history.
   */
  #leaveIfMisled(): void {
    const { replica } = this.#context;
    if (!replica.losses.isUnconfirmed) return;
    replica.needsSnapshot = true;
    this.#clock.soon(() =>
      this.stop("the leader's transactions do not fit the tree of this server")
    );
  }

  /** Reports the sessions that were used here and at our observers since the last report. */
  #pong(zxid: Zxid): void {
    if (this.#wire === null) return;
    const { replica, memory } = this.#context;
    const { tickMs } = this.#options;
    // So long may pass until a client's next ping is known to be reported.
    const own = this.#server?.touched(this.isRelayed ? tickMs : tickMs / 2) ?? [];
    const used = this.observers === null ? own : [...own, ...this.observers.touched()];
    const votes = !this.#options.isObserver;
    const [isDiskLow, isMemoryLow] = [replica.store.isSpaceLow, memory?.isLow === true];
    writePingReply(this.#wire.out, zxid, used, votes && isDiskLow, votes && isMemoryLow);
    this.#probe("receipt");
    this.observers?.reported();
  }

  #serve(epoch: bigint): void {
    const { tree } = this.#context.replica;
    this.#context.tally(`${this.role}_sync_time`).add(this.#now().mono - this.#linkedAt);
    this.#context.replica.losses.step({ type: "synced", tree });
    this.#member.established(epoch);
    if (this.#endedWhy !== null) return; // an unlisted observer's user may leave at once
    this.#server = serverFor(this.#context, epoch, this, null);
    this.#context.note("info", this.role, "synced with the leader", {
      leader: this.#options.leader,
      by: this.#learner.syncMode,
      epoch,
      lastZxid: hex(tree.lastZxid),
    });
    this.#probe("proof");
    (this.#unlistedObserver ?? this.#context).serve(this.#server);
    const { observers } = this.#options;
    if (observers === null) return;
    this.observers = new ObserverPort(this.#context, observers(), epoch, {
      request: (link, request) => this.#forward(request, link),
      revalidate: (sessionId, timeoutMs) => {
        if (sessionId === PROBE_SESSION) return this.#probe("observer");
        this.#server?.movesToObserver(sessionId);
        this.#step({ type: "revalidate", sessionId, timeoutMs });
      },
      hastenReport: () => this.#hastenReport(),
      canRefuse: () => !this.forgetsMoves,
    });
  }

  // ---- being synced ------------------------------------------------------------------------

  #receive(zxid: Zxid): void {
    const { replica, memory } = this.#context;
    // Only the tree of an observer has nothing that was not committed.
    const compares = this.#options.isObserver && replica.mayHoldSnapshot(zxid) &&
      memory?.hasRoomForSecondTree !== false;
    if (replica.missesDigest) replica.losses.step({ type: "digestsDiffered" });
    replica.losses.step({ type: "snapshotBegan", tree: replica.tree, epoch: this.#learner.epoch });
    if (!compares) replica.discard();
    this.#wire?.receiveSnapshot(replica.treeOptions, (tree) => {
      if (compares) replica.adoptIfOther(tree, zxid);
      else replica.adopt(tree, zxid);
      this.#member.treeReplaced(replica.tree);
      this.#step({ type: "snapshotReceived" });
    });
  }

  /**
   * Java servers refuse a snapshot of a later epoch than currentEpoch, as they refuse such a log,
   * unless that epoch was announced (storage.md 9).
   */
  #install(): void {
    this.#isReplacing = true;
    const { store, tree } = this.#context.replica;
    const epoch = epochOf(tree.lastZxid);
    if (epoch <= this.#member.epochs.current) return this.#installNow();
    store.announceEpoch(epoch, (fault) => {
      if (fault !== null) return; // the store has told the process already
      if (!this.#context.isStopped) return this.#installNow();
      this.#isReplacing = false;
      this.#cleanUp();
    });
  }

  #installNow(): void {
    this.#context.replica.install((fault) => {
      this.#isReplacing = false;
      if (fault !== null) {
        if (fault.code !== "PROTOCOL") this.#context.fatal(fault, ExitCode.disk);
        else this.stop(fault.message);
      }
      if (this.#endedWhy !== null) return this.#cleanUp();
      this.#step({ type: "snapshotSaved" });
    });
  }

  #truncate(to: Zxid): void {
    const { replica } = this.#context;
    const why = `a truncation to ${hex(to)} would drop committed transactions`;
    const plan = replica.losses.planTruncation(replica.tree, to);
    if (plan === "snapshot") {
      replica.needsSnapshot = true;
      return this.stop(why);
    }
    this.#wire?.hold(true);
    this.#isReplacing = true;
    if (plan === "cut") return this.#cut(to);
    replica.store.copyAsLost((kept) => {
      if (this.#context.isStopped) return;
      if (!isFault(kept)) {
        replica.losses.step({ type: "copied", kept });
        return this.#cut(to);
      }
      this.#isReplacing = false;
      replica.needsSnapshot = true;
      if (this.#endedWhy !== null) return this.#cleanUp();
      this.stop(`${why}, and they cannot be copied: ${kept.message}`);
    });
  }

  #cut(to: Zxid): void {
    const { replica } = this.#context;
    replica.store.truncate(to, (fault) => {
      this.#isReplacing = false;
      if (fault === null) {
        if (!this.#context.isStopped) this.#reload();
        replica.losses.step({ type: "truncated", to, tree: replica.tree });
      } else {
        replica.needsSnapshot = true;
        if (fault.code !== "CORRUPT") return this.#context.fatal(fault, ExitCode.quorumPacket);
        if (this.#endedWhy === null) this.stop(fault.message);
      }
      if (this.#endedWhy !== null) return this.#cleanUp();
      this.#step({ type: "truncated", lastZxid: replica.tree.lastZxid });
      this.#wire?.hold(false);
    });
  }

  #reload(): void {
    const { replica } = this.#context;
    try {
      replica.reload();
      this.#member.treeReplaced(replica.tree);
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      this.#context.fatal(fault, ExitCode.quorumPacket);
    }
  }

  // ---- the end ------------------------------------------------------------------------------------

  /** Makes the log and the tree agree again. This member may look for a leader only after that. */
  #cleanUp(): void {
    if (this.#isEnded) return;
    const { replica, isStopped } = this.#context;
    const why = this.#endedWhy ?? "";
    this.#isEnded = true;
    replica.catchUpWithLog(this.#learner.pending);
    if (!replica.isStale || isStopped) return this.#context.ended(why);
    replica.store.settle((fault) => {
      if (fault !== null) return; // the store has told the process already
      if (this.#context.isStopped) return this.#context.ended(why);
      this.#reload();
      this.#context.ended(why);
    });
  }

  #now(): ReturnType<Clock["now"]> {
    return this.#clock.now();
  }
}
