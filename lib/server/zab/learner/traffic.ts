// The broadcast half of a learner, from UPTODATE on: proposals that wait for their commit and their
// ack, informs, and the leader's answers (quorum.md 7.5).
//
// Must agree with Java's Follower.processPacket and Observer.processPacket. On a COMMIT that does
// not belong to the oldest pending txn, Java halts with exit code 12. Our state is still correct
// then, so we start a new sync.

import { Deque } from "../../../base/deque.ts";
import { Fault } from "../../../base/errors.ts";
import { hex, minOf, numberOf, type Zxid } from "../../../base/ids.ts";
import { Input } from "../../../codec/bytes/input.ts";
import {
  type QuorumPacket,
  readActivation,
  readRevalidateReply,
} from "../../../codec/records/quorum.ts";
import { OpCode, packetName, PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { LearnerEffects } from "./effects.ts";
import type { LearnerEvent, LearnerOptions } from "./events.ts";
import type { LearnerHistory } from "./history.ts";
import {
  configOf,
  dataOf,
  misplaced,
  revalidatePacket,
  txnOf,
} from "../../../codec/wire/packets.ts";

export class LearnerTraffic {
  readonly #options: LearnerOptions;
  readonly #history: LearnerHistory;
  readonly #effects: LearnerEffects;
  /** Given to the log, waiting for COMMIT. */
  readonly #pending = new Deque<Txn>();
  /** Given to the log, waiting to be durable and acknowledged: ranges of consecutive zxids. */
  readonly #unacked = new Deque<{ first: Zxid; last: Zxid }>();
  /** Syncs of our clients that the leader has not answered. */
  #syncs = 0;

  constructor(options: LearnerOptions, history: LearnerHistory, effects: LearnerEffects) {
    this.#options = options;
    this.#history = history;
    this.#effects = effects;
  }

  /** Txns in our log that are not in the tree yet, oldest first. */
  get pending(): Iterable<Txn> {
    return this.#pending;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  packet(packet: QuorumPacket): void {
    const handled = this.#options.isObserver ? this.#informed(packet) : this.#proposed(packet);
    if (handled || this.#answered(packet)) return;
    const role = this.#options.isObserver ? "observer" : "follower";
    this.#warn(`${packetName(packet.type)} is ignored by a serving ${role}`);
  }

  #proposed(packet: QuorumPacket): boolean {
    switch (packet.type) {
      case PacketType.PROPOSAL: {
        const txn = txnOf(packet, 0);
        this.#history.follow(txn.header.zxid);
        this.seen(txn);
        this.propose(txn);
        return true;
      }
      case PacketType.COMMIT:
        this.commit(packet.zxid);
        return true;
      case PacketType.COMMITANDACTIVATE: {
        const { designatedLeader } = readActivation(new Input(dataOf(packet)));
        const txn = this.commit(packet.zxid);
        if (txn !== null) this.activate(txn, designatedLeader);
        return true;
      }
    }
    return false;
  }

  #informed(packet: QuorumPacket): boolean {
    switch (packet.type) {
      case PacketType.INFORM:
        this.#inform(txnOf(packet, 0));
        return true;
      case PacketType.INFORMANDACTIVATE: {
        const { designatedLeader } = readActivation(new Input(dataOf(packet)));
        const txn = txnOf(packet, 8);
        this.#inform(txn);
        this.activate(txn, designatedLeader);
        return true;
      }
    }
    return false;
  }

  #answered(packet: QuorumPacket): boolean {
    switch (packet.type) {
      case PacketType.PING:
        this.#effects.push({ type: "pong", zxid: packet.zxid });
        return true;
      case PacketType.REVALIDATE: {
        const { sessionId, valid } = readRevalidateReply(new Input(dataOf(packet)));
        const age = packet.zxid < 0n ? null : { ageMs: Number(packet.zxid) };
        this.#effects.push({ type: "revalidated", sessionId, valid, ...age });
        return true;
      }
      case PacketType.SYNC:
        if (this.#syncs > 0) this.#effects.push({ type: "synced" });
        else this.#warn("the leader answers a sync that nobody requested");
        this.#syncs = Math.max(0, this.#syncs - 1);
        return true;
      case PacketType.SNAP:
        throw misplaced(packet, "after UPTODATE"); // its snapshot would be read as packets
    }
    return false;
  }

  /** A reconfig was proposed. Its membership is the last-seen one from now on (quorum.md 8.5). */
  seen(txn: Txn): void {
    if (txn.header.type === OpCode.reconfig) {
      this.#effects.push({ type: "configSeen", text: configOf(txn) });
    }
  }

  activate(txn: Txn, leader: bigint): void {
    const { zxid } = txn.header;
    this.#effects.push({ type: "configCommitted", text: configOf(txn), leader, zxid });
  }

  propose(txn: Txn): void {
    this.#pending.push(txn);
    this.#oweAck(txn.header.zxid);
    this.#effects.log(txn);
  }

  commit(zxid: Zxid): Txn | null {
    const txn = this.#pending.first();
    if (txn === undefined) {
      this.#warn(`COMMIT of ${hex(zxid)}, which nothing waits for`);
      return null;
    }
    if (txn.header.zxid !== zxid) {
      throw new Fault("PROTOCOL", `COMMIT of ${hex(zxid)} before ${hex(txn.header.zxid)}`);
    }
    this.#pending.shift();
    this.#apply(txn);
    return txn;
  }

  #inform(txn: Txn): void {
    this.#history.follow(txn.header.zxid);
    if (this.#options.logs) this.#effects.log(txn);
    this.#apply(txn);
  }

  #apply(txn: Txn): void {
    this.#history.applied = txn.header.zxid;
    this.#effects.commit(txn, true);
  }

  /**
   * Our log is durable up to `upTo`. Sends one ACK for each proposal, in order, because Java does
   * not count ranges (quorum.md 7.4).
   */
  flushed(upTo: Zxid): void {
    for (let range = this.#unacked.first(); range !== undefined; range = this.#unacked.first()) {
      const { first } = range;
      if (first > upTo) return;
      const last = minOf(range.last, upTo);
      this.#effects.push({ type: "acks", run: { first, count: numberOf(last - first) + 1 } });
      if (last < range.last) range.first = last + 1n;
      else this.#unacked.shift();
    }
  }

  #oweAck(zxid: Zxid): void {
    const range = this.#unacked.last();
    if (range !== undefined && zxid === range.last + 1n) range.last = zxid;
    else this.#unacked.push({ first: zxid, last: zxid });
  }

  syncAsked(): void {
    this.#syncs += 1;
  }

  revalidate(event: LearnerEvent & { readonly type: "revalidate" }): void {
    this.#effects.push({
      type: "packet",
      packet: revalidatePacket(event.sessionId, event.timeoutMs),
    });
  }

  #warn(text: string): void {
    this.#effects.push({ type: "warn", text });
  }
}
