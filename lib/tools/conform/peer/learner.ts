// The kit as a learner of the tested server, which leads: it introduces itself, takes what the
// leader sends to bring it up to date, and acknowledges.

import {
  type Epoch,
  epochOf,
  type SessionId,
  type Sid,
  type Zxid,
  zxidOf,
} from "../../../base/ids.ts";
import type { ForwardedHeader, QuorumPacket } from "../../../codec/records/quorum.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import { ackEpochPacket, helloPacket, revalidatePacket } from "../../../codec/wire/packets.ts";
import {
  type LearnerInfoSize,
  writeBare,
  writeForwarded,
  writePingReply,
} from "../../../codec/wire/payloads.ts";
import { check, same } from "./wrong.ts";
import type { PacketLink, Snapshot } from "./packet_link.ts";

export interface Introduction {
  readonly sid: Sid;
  readonly acceptedEpoch?: Epoch;
  readonly isObserver?: boolean;
  readonly size?: LearnerInfoSize;
  readonly configVersion?: Zxid;
}

/** What a learner gets between ACKEPOCH and NEWLEADER. */
export interface Synced {
  readonly way: typeof PacketType.DIFF | typeof PacketType.TRUNC | typeof PacketType.SNAP;
  /** The zxid of DIFF, TRUNC or SNAP. */
  readonly zxid: Zxid;
  readonly snapshot: Snapshot | null;
  /** Transactions that were proposed, and those of them that were committed. */
  readonly proposed: readonly Zxid[];
  readonly committed: readonly Zxid[];
  readonly newLeader: QuorumPacket;
}

const SESSION_MS = 30_000;
const WAYS = [PacketType.DIFF, PacketType.TRUNC, PacketType.SNAP] as const;

export class Learner {
  readonly link: PacketLink;
  epoch: Epoch = 0n;
  /** Pings of the leader. */
  readonly pings: QuorumPacket[] = [];
  /** Before UPTODATE a learner answers no PING. */
  #isServed = false;
  /** True: every proposal is acknowledged at once, and no packet is left for the case. */
  isWorking = false;
  /** The last COMMIT that came while this learner was working. */
  committed: Zxid = 0n;

  constructor(link: PacketLink) {
    this.link = link;
    link.reflex = (packet) => this.#reflex(packet);
  }

  hello(who: Introduction): void {
    const { isObserver = false, acceptedEpoch = 0n, sid, configVersion = 0n, size } = who;
    this.link.sendPacket(helloPacket(isObserver, acceptedEpoch, sid, configVersion, size));
  }

  /** Takes LEADERINFO. */
  async leaderInfo(): Promise<Epoch> {
    this.epoch = epochOf((await this.link.expect(PacketType.LEADERINFO)).zxid);
    return this.epoch;
  }

  ackEpoch(lastZxid: Zxid, currentEpoch: number): void {
    this.link.sendPacket(ackEpochPacket(lastZxid, BigInt(currentEpoch)));
  }

  ack(zxid: Zxid): void {
    this.link.send((out) => writeBare(out, PacketType.ACK, zxid));
  }

  /** Forwards a request of a client, with the body that its record has. */
  forwards(header: ForwardedHeader, body: Uint8Array): void {
    const identity = [{ scheme: "ip", id: "127.0.0.1" }];
    const authinfo = header.type === OpCode.createSession ? null : identity;
    this.link.send((out) => writeForwarded(out, header, body, authinfo));
  }

  revalidates(sessionId: SessionId): void {
    this.link.sendPacket(revalidatePacket(sessionId, SESSION_MS));
  }

  /** The whole handshake, up to the packet that says how this learner is synchronised. */
  async joins(who: Introduction, lastZxid: Zxid): Promise<void> {
    this.hello(who);
    await this.leaderInfo();
    this.ackEpoch(lastZxid, Number(epochOf(lastZxid)));
  }

  /** Everything up to NEWLEADER. */
  async synced(): Promise<Synced> {
    const first = await this.link.expect(...WAYS);
    const way = WAYS.find((type) => type === first.type) ?? PacketType.DIFF;
    const snapshot = way === PacketType.SNAP ? await this.link.wholeSnapshot() : null;
    const proposed: Zxid[] = [];
    const committed: Zxid[] = [];
    for (;;) {
      const packet = await this.link.expect(
        PacketType.NEWLEADER,
        PacketType.PROPOSAL,
        PacketType.COMMIT,
      );
      if (packet.type === PacketType.PROPOSAL) proposed.push(packet.zxid);
      else if (packet.type === PacketType.COMMIT) committed.push(packet.zxid);
      else {
        same("the zxid of NEWLEADER", packet.zxid, zxidOf(this.epoch, 0n));
        check(
          committed.every((zxid, i) => zxid === proposed[i]),
          "a COMMIT came that is not for the oldest proposal",
          "Java commits in order",
        );
        return { way, zxid: first.zxid, snapshot, proposed, committed, newLeader: packet };
      }
    }
  }

  /** Acknowledges NEWLEADER and waits for UPTODATE. */
  async confirms(): Promise<void> {
    this.ack(zxidOf(this.epoch, 0n));
    await this.link.expect(PacketType.UPTODATE);
    this.#isServed = true;
    this.ack(zxidOf(this.epoch, 0n));
  }

  #reflex(packet: QuorumPacket): boolean {
    if (packet.type === PacketType.PING) {
      this.pings.push(packet);
      if (this.#isServed) this.link.send((out) => writePingReply(out, packet.zxid, []));
      return true;
    }
    if (!this.isWorking) return false;
    if (packet.type === PacketType.PROPOSAL) this.ack(packet.zxid);
    if (packet.type === PacketType.COMMIT) this.committed = packet.zxid;
    return true;
  }
}
