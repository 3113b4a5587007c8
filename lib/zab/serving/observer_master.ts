// A follower that serves observers instead of the leader, as a state machine (quorum.md 6.9). To an
// observer it looks like a leader whose epoch is established. It decides nothing: it forwards
// requests to the real leader, and committed transactions to the observers.
//
//   greeting → offered → catchingUp → newLeader → serving
//
// Must agree with Java's ObserverMaster and LearnerHandler. Like our leader, and unlike Java, it
// sends only PINGs between NEWLEADER and UPTODATE (quorum.md 6.8).

import { assert, unreachable } from "../../base/assert.ts";
import { Fault } from "../../base/errors.ts";
import {
  counterOf,
  type Epoch,
  type SessionId,
  type Sid,
  type Zxid,
  zxidOf,
} from "../../base/ids.ts";
import { Input } from "../../codec/input.ts";
import type { Instant, Millis } from "../../ports.ts";
import { type QuorumPacket, readAckEpoch } from "../../records/quorum.ts";
import { packetName, PacketType } from "../../txn/opcodes.ts";
import { makeTxn, type Txn } from "../../txn/txn.ts";
import type { CatchUpPlan } from "./catch_up.ts";
import { Changeover } from "../changeover.ts";
import type { LeaderEffect, LeaderOptions, LearnerView } from "../leader/events.ts";
import { readHello } from "./hello.ts";
import { type Late, LearnerLink } from "./link.ts";
import { LeaderState } from "../leader/state.ts";
import { LATE_BYTES_MAX } from "../leader/traffic.ts";
import { requestOf, revalidationOf, touchOf } from "./requests.ts";
import type { LinkId } from "../election/mesh.ts";
import {
  bare,
  dataOf,
  informPacket,
  leaderInfoPacket,
  misplaced,
  newLeaderPacket,
  revalidatedPacket,
  txnPacket,
} from "../packets.ts";

export type ObserverMasterEvent =
  | { readonly type: "linked"; readonly link: LinkId; readonly remote: string }
  | { readonly type: "unlinked"; readonly link: LinkId }
  | { readonly type: "packet"; readonly link: LinkId; readonly packet: QuorumPacket }
  /** The answers to `catchUp` and `stream`. */
  | { readonly type: "planned"; readonly link: LinkId; readonly plan: CatchUpPlan }
  | { readonly type: "streamed"; readonly link: LinkId }
  /** The leader has committed a txn, and this server has applied it. */
  | { readonly type: "committed"; readonly txn: Txn; readonly designated: Sid | null }
  /** The leader has answered a sync or a `revalidate` of this observer. */
  | { readonly type: "synced"; readonly link: LinkId }
  | {
    readonly type: "revalidated";
    readonly link: LinkId;
    readonly sessionId: SessionId;
    readonly valid: boolean;
  }
  | {
    readonly type: "reconfigured";
    readonly committed: LeaderOptions["committed"];
    readonly configText: string;
  }
  | { readonly type: "time" };

export class ObserverMaster {
  readonly #state: LeaderState;
  readonly #epoch: Epoch;
  #configText: string;
  #last: Zxid;
  #nextBeat: Millis;

  /** `options` are those of a leader; `epoch` is the leader's. */
  constructor(options: LeaderOptions, epoch: Epoch, now: Millis) {
    this.#state = new LeaderState(options);
    this.#epoch = epoch;
    this.#configText = options.configText;
    this.#last = options.lastZxid;
    this.#nextBeat = now + options.tickMs / 2;
  }

  get deadline(): Millis {
    return this.#nextBeat;
  }

  learners(): LearnerView[] {
    return [...this.#state.links.values()].map((l) => ({
      link: l.link,
      sid: l.sid,
      remote: l.remote,
      isObserver: true,
      isSynced: l.isServing,
      isVoter: false,
    }));
  }

  step(event: ObserverMasterEvent, now: Instant): readonly LeaderEffect[] {
    this.#state.now = now.mono;
    this.#step(event);
    return this.#state.effects.take();
  }

  #step(event: ObserverMasterEvent): void {
    const state = this.#state;
    switch (event.type) {
      case "linked": {
        const { link, remote } = event;
        state.links.set(link, new LearnerLink(link, remote, state.now, Infinity));
        return;
      }
      case "unlinked": {
        const learner = state.links.get(event.link);
        if (learner !== undefined) state.forget(learner);
        return;
      }
      case "packet":
        return state.guarded(event.link, this.#packet.bind(this), event.packet);
      case "planned":
        return state.guarded(event.link, this.#planned.bind(this), event.plan);
      case "streamed":
        return state.guarded(event.link, this.#streamed.bind(this), null);
      case "committed":
        return this.#committed({ txn: event.txn, designated: event.designated });
      case "synced":
        if (state.links.has(event.link)) state.send(event.link, bare(PacketType.SYNC, 0n));
        return;
      case "revalidated": {
        const { link, sessionId, valid } = event;
        if (state.links.has(link)) state.send(link, revalidatedPacket(sessionId, valid));
        return;
      }
      case "reconfigured":
        state.changeover = new Changeover(event.committed, null, event.configText);
        this.#configText = event.configText;
        return;
      case "time":
        return this.#beat();
      default:
        return unreachable(event);
    }
  }

  #packet(learner: LearnerLink, packet: QuorumPacket): void {
    learner.heardAt = this.#state.now;
    switch (learner.stage) {
      case "greeting":
        return this.#hello(learner, packet);
      case "offered": {
        if (packet.type !== PacketType.ACKEPOCH) throw misplaced(packet, "in answer to LEADERINFO");
        readAckEpoch(new Input(dataOf(packet)));
        learner.stage = "catchingUp";
        const { link } = learner;
        const epoch = this.#epoch;
        this.#state.effects.push({
          type: "catchUp",
          link,
          peerLastZxid: packet.zxid,
          epoch,
          mayHaveMore: false,
        });
        return;
      }
      case "newLeader":
        if (packet.type !== PacketType.ACK) throw misplaced(packet, "in answer to NEWLEADER");
        if (packet.zxid === zxidOf(this.#epoch, 0n)) this.#serve(learner);
        return;
      case "serving":
        return this.#asked(learner, packet);
      default:
        throw misplaced(packet, `while the observer is ${learner.stage}`);
    }
  }

  #asked(learner: LearnerLink, packet: QuorumPacket): void {
    const { link } = learner;
    const { effects } = this.#state;
    switch (packet.type) {
      case PacketType.ACK:
        if (counterOf(packet.zxid) !== 0n) throw misplaced(packet, "from an observer");
        return; // of UPTODATE
      case PacketType.PING: {
        const touch = touchOf(link, packet);
        if (touch !== null) effects.push(touch);
        return;
      }
      case PacketType.REVALIDATE:
        return void effects.push(revalidationOf(link, packet));
      case PacketType.REQUEST:
        return effects.request(link, requestOf(packet));
      default:
        this.#state.warn(learner, `${packetName(packet.type)} is ignored`);
    }
  }

  #hello(learner: LearnerLink, packet: QuorumPacket): void {
    const { sid, isObserver } = readHello(packet, this.#state);
    if (!isObserver) {
      throw new Fault("PROTOCOL", `server ${sid} is a follower`, {
        hint: "only observers are served here; followers connect to the leader",
      });
    }
    learner.sid = sid;
    learner.isObserver = true;
    learner.stage = "offered";
    this.#state.send(learner.link, leaderInfoPacket(this.#epoch));
  }

  #planned(learner: LearnerLink, plan: CatchUpPlan): void {
    assert(learner.stage === "catchingUp", "a sync is planned once");
    const { links, options } = this.#state;
    const isSnap = plan.syncMode === "snap";
    const running = [...links.values()].filter((other) =>
      other.plan !== null && (other.plan.syncMode === "snap") === isSnap
    );
    if (running.length >= (isSnap ? options.snapSyncsMax : options.diffSyncsMax)) {
      return this.#state.drop(learner, `too many observers are being synced by ${plan.syncMode}`);
    }
    learner.plan = plan;
    this.#state.effects.push({ type: "stream", link: learner.link, plan });
  }

  /** Like a leader, sends the transactions that were committed during the sync, then NEWLEADER. */
  #streamed(learner: LearnerLink): void {
    const { link, plan } = learner;
    assert(learner.stage === "catchingUp" && plan !== null, "a sync ends after its plan");
    if (plan.syncMode === "cut") {
      this.#state.forget(learner);
      const why = `server ${learner.sid} cuts its log and comes back for a snapshot`;
      this.#state.effects.push({ type: "dismiss", link, why });
      return;
    }
    for (const late of learner.takeLate(plan.upTo)) {
      const { header, body } = late.txn;
      const txn = plan.syncMode === "snap" ? makeTxn(header, body, null) : late.txn;
      this.#state.send(link, txnPacket(PacketType.PROPOSAL, txn));
      this.#state.send(link, bare(PacketType.COMMIT, header.zxid));
    }
    learner.stage = "newLeader";
    learner.heardAt = this.#state.now;
    this.#state.send(link, newLeaderPacket(this.#epoch, this.#configText));
  }

  #serve(learner: LearnerLink): void {
    const { link, plan } = learner;
    if (plan?.syncMode === "snap" && plan.covers) {
      this.#state.effects.push({ type: "covered", link });
    }
    learner.plan = null;
    learner.stage = "serving";
    this.#state.observers.push(learner);
    this.#state.send(link, bare(PacketType.UPTODATE, -1n));
    for (const { txn, designated } of learner.takeLate(-1n)) {
      this.#state.send(link, informPacket(txn, designated));
    }
  }

  #committed(late: Late): void {
    this.#last = late.txn.header.zxid;
    const packet = informPacket(late.txn, late.designated);
    for (const learner of [...this.#state.links.values()]) {
      if (learner.isServing) this.#state.send(learner.link, packet);
      if (!learner.isCollecting) continue;
      learner.collect(late.txn, late.designated);
      if (learner.lateBytes > LATE_BYTES_MAX) {
        this.#state.drop(learner, "it is too slow to catch up");
      }
    }
  }

  #beat(): void {
    const { now, options, links, initMs, syncMs } = this.#state;
    if (now < this.#nextBeat) return;
    const half = options.tickMs / 2;
    const lost = now - this.#nextBeat;
    if (lost > half) { for (const learner of links.values()) learner.forgive(lost); }
    this.#nextBeat = lost > half ? now + half : this.#nextBeat + half;
    for (const learner of [...links.values()]) {
      const limit = learner.isServing ? syncMs : initMs;
      if (learner.isAwaited && now - learner.heardAt > limit) {
        this.#state.drop(learner, `silent for ${limit} ms`);
      } else if (learner.mayBePinged) {
        this.#state.send(learner.link, bare(PacketType.PING, this.#last));
      }
    }
  }

  /** The observer is alive: it sent bytes, or read waiting packets. */
  heard(link: LinkId, now: Millis): void {
    const learner = this.#state.links.get(link);
    if (learner !== undefined && learner.stage !== "greeting") learner.heardAt = now;
  }
}
