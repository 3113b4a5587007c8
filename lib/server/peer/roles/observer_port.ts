// The port on which a follower serves observers: executes the effects of zab/serving/observer_master.ts. It
// syncs observers from this server's own tree and log. It forwards their requests to the leader as
// if they came from clients of this server, and passes the answers back.
//
// Must agree with Java's ObserverMaster. An observer that sends invalid packets, or reads too
// slowly, loses its link; the follower itself continues.

import { listenerText } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import { type Epoch, hex, type SessionId, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Clock, Closable, Link } from "../../../ports.ts";
import { kindOf } from "../../requests/op_kinds.ts";
import { REFUSAL } from "../../requests/request.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { PROBE_SESSION, URGENT_PROBE } from "../../../codec/wire/packets.ts";
import type { ForwardedRequest, LeaderEffect, LearnerView } from "../../zab/leader/events.ts";
import { ObserverMaster, type ObserverMasterEvent } from "../../zab/serving/observer_master.ts";
import { listenAtAny } from "../links/listen_any.ts";
import { PacketLink } from "../links/packet_link.ts";
import { ConnectedLearner } from "./connected_learner.ts";
import type { LeaderRoleOptions } from "./leader.ts";
import { LearnerSyncs } from "./learner_syncs.ts";
import { MachineLoop } from "../machine_loop.ts";
import type { RoleContext } from "./role.ts";

/** At most this many links are open. For a new one, the oldest that is not synced is closed. */
const LINKS_MAX = 1000;
/** Longest buffer in a packet of an observer that is not synced yet. */
const INTRODUCTION_MAX = 1024;
/** Most sessions whose open writes a planned stop waits for. */
const WRITERS_MAX = 100_000;
const NO_SESSIONS: readonly [SessionId, Millis][] = [];

/** The follower's link to the leader. */
export interface Upstream {
  /** A sync is answered by {@link ObserverPort.synced}, in the order of the requests. */
  request(link: number, request: ForwardedRequest): void;
  revalidate(sessionId: SessionId, timeoutMs: Millis): void;
  /** Makes this server report its sessions, and those of its observers, as soon as it can. */
  hastenReport(): void;
  /** Whether the leader knows {@link REFUSAL}. */
  canRefuse(): boolean;
}

export class ObserverPort {
  readonly #context: RoleContext;
  readonly #upstream: Upstream;
  readonly #clock: Clock;
  readonly #master: ObserverMaster;
  readonly #syncs: LearnerSyncs;
  readonly #loop: MachineLoop<ObserverMasterEvent, LeaderEffect>;
  readonly #observers = new Map<number, ConnectedLearner>();
  readonly #listeners: readonly Closable[];
  /** The observers that wait for the leader's answer, in the order of their requests. */
  readonly #revalidations = new Map<SessionId, number[]>();
  #touched = new Map<SessionId, Millis>();
  /** The observers that have answered a PING since this server last did. */
  readonly #reporters = new Set<number>();
  /**
   * How many probes wait for our next report; null while probes pass. An observer
   * takes an answer as the receipt for its report before the last, so that must have left first.
   */
  #heldProbes: number | null = null;
  /** For each session with forwarded writes that are not committed yet: the cxid of the last. */
  readonly #lastWrites = new Map<SessionId, number>();
  /** Where a session has moved through this server: an observer's link, or null for itself. */
  readonly #owners = new Map<SessionId, number | null>();
  #takesRequests = true;
  #nextLink = 1;

  constructor(
    context: RoleContext,
    options: LeaderRoleOptions,
    epoch: Epoch,
    upstream: Upstream,
  ) {
    this.#context = context;
    this.#upstream = upstream;
    this.#clock = context.newClock();
    const { lastZxid } = context.replica.tree;
    const machineOptions = { ...options, acceptedEpoch: epoch, currentEpoch: epoch, lastZxid };
    this.#master = new ObserverMaster(machineOptions, epoch, this.#clock.now().mono);
    this.#syncs = new LearnerSyncs(context, this.#clock, options, this.#observers, {
      role: "follower",
      membership: () => options.committed,
      learners: () => this.#master.learners.views(),
      planned: (link, _observer, plan) => this.#step({ type: "planned", link, plan }),
      streamed: (link) => this.#step({ type: "streamed", link }),
      taken: (link, now) => this.#master.learners.taken(link, now),
      close: (link, why) => this.#close(link, why),
    });
    this.#loop = new MachineLoop(this.#master, this.#clock, {
      perform: (effect) => this.#do(effect),
      woken: () => {
        this.#step({ type: "time" });
        this.#syncs.check();
      },
      busy: () => context.busy(),
      failed: (fault) => this.stop(fault.message),
    });
    this.#loop.start();
    const { bind, keepAlive } = options;
    const warn = (fault: Fault): void =>
      context.note("warn", "follower", "cannot serve observers", {
        at: bind.map(listenerText).join(","),
        why: fault.message,
        hint: "see observerMasterPort; observers use other members",
      });
    this.#listeners = listenAtAny(
      context.network,
      bind,
      { keepAlive },
      {
        accepted: (link) => this.#accepted(link),
        missed: (_at, fault) => warn(fault),
        settled: (fault) => {
          if (fault !== null) return warn(fault);
          context.note("info", "follower", "serving observers", {
            at: bind.map(listenerText).join(","),
          });
        },
      },
    );
    this.#step({ type: "time" });
  }

  get logNeededFrom(): Zxid | null {
    return this.#master.learners.logNeededFrom;
  }

  learners(): LearnerView[] {
    return this.#master.learners.views();
  }

  /** The link of an observer, with its counts. */
  connectionOf({ link }: LearnerView): ConnectedLearner | null {
    return this.#observers.get(link) ?? null;
  }

  /** Sessions of observers that wait for a write which this server has forwarded. */
  get openWriters(): number {
    return this.#lastWrites.size;
  }

  /** This server stops. Later requests are dropped, so they are never executed. */
  takeNoRequests(): void {
    this.#takesRequests = false;
  }

  /**
   * The leader sees one owner for this server and all its observers. So this server must stop the
   * writes that come late from a session's earlier connection (quorum.md 7.17).
   */
  moved(sessionId: SessionId, to: number | null): void {
    if (this.#context.replica.tree.sessions.has(sessionId)) this.#owners.set(sessionId, to);
  }

  // ---- what the leader sends --------------------------------------------------------------------

  /** `designated`: the next leader after a reconfig; else null. */
  committed(txn: Txn, designated: Sid | null): void {
    const { clientId, cxid, type } = txn.header;
    const last = this.#lastWrites.size > 0 ? this.#lastWrites.get(clientId) : undefined;
    // A leader drops the requests of a session that it is ending.
    if (last === cxid || type === OpCode.closeSession) this.#lastWrites.delete(clientId);
    if (type === OpCode.closeSession) this.#owners.delete(clientId);
    if (this.#observers.size > 0) this.#step({ type: "committed", txn, designated });
  }

  /** The leader has answered a sync of this observer. */
  synced(link: number): void {
    this.#step({ type: "synced", link });
  }

  /** False: no observer has asked for this session. */
  revalidated(sessionId: SessionId, valid: boolean, ageMs?: Millis): boolean {
    const asked = this.#revalidations.get(sessionId);
    const link = asked?.shift();
    if (asked?.length === 0) this.#revalidations.delete(sessionId);
    if (link === undefined) return false;
    this.#step({ type: "revalidated", link, sessionId, valid, ageMs });
    return true;
  }

  reconfigured(options: LeaderRoleOptions): void {
    const { committed, configText } = options;
    this.#step({ type: "reconfigured", committed, configText });
  }

  /** Sessions that observers have reported since the last call. */
  touched(): Iterable<readonly [SessionId, Millis]> {
    if (this.#touched.size === 0) return NO_SESSIONS;
    const touched = this.#touched;
    this.#touched = new Map();
    return touched;
  }

  /** The sessions of {@link touched} are on their way to the leader. */
  reported(): void {
    const held = this.#heldProbes ?? 0;
    this.#heldProbes = null;
    this.#reporters.clear();
    for (let i = 0; i < held; i++) this.#upstream.revalidate(PROBE_SESSION, 0);
  }

  #probed(link: number, isUrgent: boolean): void {
    if (isUrgent) {
      this.#step({ type: "reportWanted", link });
      this.#upstream.hastenReport();
    }
    if (this.#heldProbes === null) this.#upstream.revalidate(PROBE_SESSION, 0);
    else this.#heldProbes += 1;
  }

  #reportCame(link: number): void {
    if (this.#reporters.has(link) && this.#touched.size > 0) this.#heldProbes ??= 0;
    this.#reporters.add(link);
  }

  flushTurn(): void {
    for (const [link, observer] of this.#observers) {
      if (observer.stream === null) observer.packets.flush();
      else this.#syncs.send(link, observer, observer.stream);
      if (observer.packets.isFull) this.#syncs.checkLag(observer);
    }
  }

  stop(why: string): void {
    if (!this.#loop.isRunning) return;
    this.#loop.stop();
    for (const listener of this.#listeners) listener.close();
    for (const observer of this.#observers.values()) {
      observer.cancelSync();
      if (observer.stream === null) observer.packets.end();
      else observer.packets.destroy();
    }
    if (this.#observers.size > 0) {
      this.#context.note("info", "follower", "observers must find another master", { why });
    }
    this.#observers.clear();
  }

  // ---- links ------------------------------------------------------------------------------------

  #accepted(accepted: Link): void {
    if (!this.#loop.isRunning) return accepted.destroy();
    if (this.#observers.size >= LINKS_MAX) {
      const oldest = this.learners().find(({ isSynced }) => !isSynced);
      if (oldest === undefined) return accepted.destroy();
      this.#close(oldest.link, "there are too many links");
    }
    const link = this.#nextLink++;
    const packets = new PacketLink(accepted, INTRODUCTION_MAX, {
      heard: () => this.#master.learners.heard(link, this.#now().mono),
      packet: (packet) => {
        if (packet.type === PacketType.PING) this.#reportCame(link);
        this.#step({ type: "packet", link, packet });
      },
      drained: () => this.#context.busy(),
      closed: (why) => {
        const observer = this.#syncs.forget(link);
        if (observer === null) return;
        this.#tell("GOODBYE: an observer disconnected", observer, { why });
        this.#step({ type: "unlinked", link });
      },
    });
    this.#observers.set(link, new ConnectedLearner(link, packets, this.#now().wall));
    this.#step({ type: "linked", link, remote: packets.remote });
    packets.attach();
  }

  #drop(link: number, why: string): void {
    const observer = this.#syncs.forget(link);
    if (observer === null) return;
    this.#tell("GOODBYE: closing the link of an observer", observer, { why });
    observer.packets.destroy();
  }

  /** Like {@link #drop}, but also tells the state machine. */
  #close(link: number, why: string): void {
    this.#drop(link, why);
    this.#step({ type: "unlinked", link });
  }

  #tell(text: string, { packets }: ConnectedLearner, more: Record<string, unknown>): void {
    this.#context.note("info", "follower", text, { observer: packets.remote, ...more });
  }

  // ---- the machine ------------------------------------------------------------------------------

  #step(event: ObserverMasterEvent): void {
    this.#loop.step(event);
  }

  #do(effect: LeaderEffect): void {
    switch (effect.type) {
      case "packet":
        return this.#observers.get(effect.link)?.packets.send(effect.packet);
      case "requests":
        for (const request of effect.requests) this.#forward(effect.link, request);
        return;
      case "touch":
        for (const { sessionId, timeout } of effect.sessions) {
          this.#touched.set(sessionId, timeout);
        }
        return;
      case "revalidate": {
        const { sessionId, timeoutMs, link } = effect;
        const asked = this.#revalidations.get(sessionId);
        if (asked === undefined) this.#revalidations.set(sessionId, [link]);
        else asked.push(link);
        if (sessionId === PROBE_SESSION) return this.#probed(link, timeoutMs === URGENT_PROBE);
        this.moved(sessionId, link);
        return this.#upstream.revalidate(sessionId, timeoutMs);
      }
      case "catchUp":
        return this.#syncs.plan(effect);
      case "streamLog":
        return this.#syncs.beginLog(effect);
      case "stream":
        return this.#syncs.begin(effect);
      case "covered":
        return this.#syncs.covered(effect.link);
      case "drop":
        return this.#drop(effect.link, effect.why);
      case "dismiss": {
        const observer = this.#syncs.forget(effect.link);
        if (observer !== null) this.#tell(effect.why, observer, {});
        return observer?.packets.end();
      }
      case "warn":
        return this.#context.note("warn", "follower", effect.text, {
          observer: this.#observers.get(effect.link)?.packets.remote ?? null,
        });
      default:
        throw new Fault("PROTOCOL", `an observer master does not order ${effect.type}`);
    }
  }

  #forward(link: number, request: ForwardedRequest): void {
    if (!this.#takesRequests || !this.#observers.has(link)) return;
    const { sessionId, cxid, op } = request;
    const isWrite = op === OpCode.createSession || kindOf(op) === "write";
    const owner = this.#owners.get(sessionId);
    const isLate = isWrite && owner !== undefined && owner !== link;
    if (isLate && !this.#upstream.canRefuse()) {
      // Only a leader can refuse a write, and the observer would wait for ever for a dropped one.
      return this.#close(link, `it forwards a write of ${hex(sessionId)}, which has moved`);
    }
    const hasRoom = this.#lastWrites.size < WRITERS_MAX || this.#lastWrites.has(sessionId);
    if (isWrite && hasRoom) this.#lastWrites.set(sessionId, cxid);
    this.#upstream.request(link, isLate ? { ...request, ...REFUSAL } : request);
  }

  #now(): Instant {
    return this.#clock.now();
  }
}
