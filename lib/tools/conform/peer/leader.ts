// The kit as a leader whom the tested server follows: it runs the handshake step by step, proposes
// transactions, and answers what the server forwards for its own clients.

import { type Epoch, epochOf, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { Input } from "../../../codec/bytes/input.ts";
import type { Clock } from "../../../ports.ts";
import type { SnapshotNode } from "../../../codec/records/disk.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { readRevalidateRequest } from "../../../codec/records/quorum.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import { makeTxn, type Txn, type TxnBody } from "../../../codec/txn/txn.ts";
import { SNAPSHOT_SIGNATURE, writeSnapshotPart } from "../../../codec/wire/learner.ts";
import {
  bare,
  leaderInfoPacket,
  newLeaderPacket,
  NO_ZXID,
  PROBE_SESSION,
  revalidatedPacket,
} from "../../../codec/wire/packets.ts";
import {
  type Payload,
  readPayload,
  writeBare,
  writeTxnPacket,
} from "../../../codec/wire/payloads.ts";
import { broken, same } from "./wrong.ts";
import type { PacketLink } from "./packet_link.ts";

const OPEN_ACL = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

/** The body of a transaction that creates a node of the root. */
const nodeBody = (path: string, parentCVersion: number): TxnBody => ({
  kind: "create",
  beforeV34: false,
  record: { path, data: new Uint8Array(0), acl: OPEN_ACL, ephemeral: false, parentCVersion },
});

/** The types of transactions that a case sends. */
const TYPES: Partial<Record<TxnBody["kind"], number>> = {
  create: OpCode.create,
  createSession: OpCode.createSession,
  closeSession: OpCode.closeSession,
};

export interface Follower {
  readonly acceptedEpoch: Epoch;
  readonly lastZxid: Zxid;
  /** What ACKEPOCH says; -1 when the epoch had been accepted before. */
  readonly reported: number;
}

export class Leader {
  readonly link: PacketLink;
  /** The epoch of this leader; 0 before {@link greets}. */
  epoch: Epoch = 0n;
  /** The last transaction that was sent. */
  last: Zxid = 0n;
  /** Requests of the server's clients, as they came. */
  readonly requests: QuorumPacket[] = [];
  /** Pings that the server has answered. */
  readonly pongs: QuorumPacket[] = [];
  /** False: requests are only collected. */
  isServing = true;
  readonly #clock: Clock;
  readonly #configText: string;
  /** A number above all before it: how often the children of the root have changed. */
  readonly #count: () => number;
  /** Transactions for the server's own clients. Their acknowledgements are not for the case. */
  readonly #served = new Set<Zxid>();

  constructor(link: PacketLink, clock: Clock, configText: string, count: () => number) {
    this.link = link;
    this.#clock = clock;
    this.#configText = configText;
    this.#count = count;
    link.reflex = (packet) => this.#reflex(packet);
  }

  /** Takes the first packet; returns the epoch that the server has accepted. */
  async hello(): Promise<Epoch> {
    return epochOf((await this.link.expect(PacketType.FOLLOWERINFO)).zxid);
  }

  /** Sends LEADERINFO. */
  offers(epoch: Epoch): void {
    this.epoch = epoch;
    this.link.sendPacket(leaderInfoPacket(epoch));
  }

  /** Everything up to ACKEPOCH. */
  async greets(): Promise<Follower> {
    const acceptedEpoch = await this.hello();
    // One epoch is left out, for the transactions of an earlier leader that a sync brings.
    this.offers(acceptedEpoch + 2n);
    return { acceptedEpoch, ...await this.epochAck() };
  }

  async epochAck(): Promise<Pick<Follower, "lastZxid" | "reported">> {
    const ack = await this.link.expect(PacketType.ACKEPOCH);
    const payload = readPayload(ack, "learner");
    if (payload.kind !== "ackEpoch") {
      throw broken("ACKEPOCH has no epoch", "Java sends one", "ACKEPOCH");
    }
    return { lastZxid: ack.zxid, reported: payload.currentEpoch };
  }

  /** DIFF, NEWLEADER, UPTODATE, and the two acknowledgements. */
  async syncs({ lastZxid }: Pick<Follower, "lastZxid">): Promise<void> {
    this.last = lastZxid;
    this.say(PacketType.DIFF, lastZxid);
    await this.newLeader();
    await this.upToDate();
  }

  say(type: PacketType, zxid: Zxid): void {
    this.link.send((out) => writeBare(out, type, zxid));
  }

  sayNewLeader(): void {
    this.link.sendPacket(newLeaderPacket(this.epoch, this.#configText));
  }

  /** Ends the synchronisation. The first acknowledgement must be that of NEWLEADER. */
  async newLeader(): Promise<void> {
    this.sayNewLeader();
    await this.acked(zxidOf(this.epoch, 0n));
  }

  sayUpToDate(): void {
    this.link.sendPacket(bare(PacketType.UPTODATE, NO_ZXID));
    this.last = zxidOf(this.epoch, 0n);
  }

  async upToDate(): Promise<void> {
    this.sayUpToDate();
    await this.acked(zxidOf(this.epoch, 0n));
  }

  /** SNAP with these nodes, but not its end. Without sessions and access lists. */
  halfSnapshot(zxid: Zxid, nodes: readonly SnapshotNode[]): void {
    this.say(PacketType.SNAP, zxid);
    this.link.sendRaw((out) => {
      writeSnapshotPart(out, { kind: "sessionCount", count: 0 });
      writeSnapshotPart(out, { kind: "aclCount", count: 0 });
      for (const node of nodes) writeSnapshotPart(out, { kind: "node", node });
    });
  }

  snapshot(zxid: Zxid, nodes: readonly SnapshotNode[], signature = SNAPSHOT_SIGNATURE): void {
    this.halfSnapshot(zxid, nodes);
    this.link.sendRaw((out) => {
      out.ustring("/");
      out.ustring(signature);
    });
  }

  async acked(zxid: Zxid): Promise<void> {
    const ack = await this.link.expect(PacketType.ACK);
    same("the zxid of the ACK", ack.zxid, zxid);
  }

  /** The next transaction of a history that ended before this epoch. */
  earlier(path: string): Txn {
    const epoch = this.epoch - 1n;
    const next = epochOf(this.last) === epoch ? this.last + 1n : zxidOf(epoch, 1n);
    return this.txn(next, nodeBody(path, this.#count()));
  }

  /** The next transaction of this epoch. */
  next(path: string): Txn {
    return this.txn(this.last + 1n, nodeBody(path, this.#count()));
  }

  txn(zxid: Zxid, body: TxnBody, client = { clientId: 0x1234n, cxid: 1 }): Txn {
    this.last = zxid;
    const time = BigInt(Math.trunc(this.#clock.now().wall));
    return makeTxn({ ...client, zxid, time, type: TYPES[body.kind] ?? 0 }, body, null);
  }

  propose(txn: Txn): Zxid {
    const { zxid } = txn.header;
    this.link.send((out) => writeTxnPacket(out, PacketType.PROPOSAL, zxid, txn.bytes));
    return zxid;
  }

  commit(zxid: Zxid): void {
    this.say(PacketType.COMMIT, zxid);
  }

  /** Proposes and commits, and takes the acknowledgement. */
  async write(path: string): Promise<Zxid> {
    const zxid = this.propose(this.next(path));
    await this.acked(zxid);
    this.commit(zxid);
    return zxid;
  }

  /** Sends a PING twice in a tick until the connection is closed. */
  keepAlive(tickMs: Millis): void {
    const beat = (): void => {
      if (this.link.isClosed) return;
      this.say(PacketType.PING, this.last);
      this.#clock.wakeAt(this.#clock.now().mono + tickMs / 2, beat);
    };
    beat();
  }

  #reflex(packet: QuorumPacket): boolean {
    switch (packet.type) {
      case PacketType.PING:
        this.pongs.push(packet);
        return true;
      case PacketType.REVALIDATE: {
        const { sessionId } = readRevalidateRequest(new Input(packet.data ?? new Uint8Array(0)));
        // Java knows no session 0. A yes for it would say that the kit is a zkpeer leader.
        const isValid = sessionId !== PROBE_SESSION;
        this.link.sendPacket({ ...revalidatedPacket(sessionId, isValid), zxid: packet.zxid });
        return true;
      }
      case PacketType.REQUEST: {
        this.requests.push(packet);
        if (!this.isServing) return true;
        const payload = readPayload(packet, "learner");
        if (payload.kind === "request") this.#serve(payload);
        return true;
      }
      case PacketType.ACK:
        return this.#served.delete(packet.zxid);
      default:
        return false;
    }
  }

  #serve({ header, body }: Extract<Payload, { readonly kind: "request" }>): void {
    if (header.type === OpCode.sync) return this.link.sendPacket(bare(PacketType.SYNC, 0n));
    const txnBody = this.#bodyOf(header.type, body);
    if (txnBody === null) return;
    const txn = this.txn(this.last + 1n, txnBody, {
      clientId: header.sessionId,
      cxid: header.cxid,
    });
    this.#served.add(txn.header.zxid);
    this.commit(this.propose(txn));
  }

  #bodyOf(
    type: number,
    body: Extract<Payload, { readonly kind: "request" }>["body"],
  ): TxnBody | null {
    if (type === OpCode.closeSession) return { kind: "closeSession", paths: null };
    if (body.kind !== "record") return null;
    const record: unknown = body.record;
    if (record === null || typeof record !== "object") return null;
    if (type === OpCode.createSession && "timeOut" in record) {
      return { kind: "createSession", record: { timeOut: Number(record.timeOut) } };
    }
    if ("path" in record && typeof record.path === "string") {
      return nodeBody(record.path, this.#count());
    }
    return null;
  }
}
