// One link of the quorum port, the same on both sides. It turns chunks of bytes into packets, and
// sends the packets of a turn with one write. roles/leader.ts and roles/learner.ts know what the
// packets mean.

import { addressText } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import { longOf, type Zxid } from "../../../base/ids.ts";
import { Blocks } from "../../../codec/bytes/blocks.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Link } from "../../../ports.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { writeQuorumPacket } from "../../../codec/records/quorum.ts";
import { TreeLoader } from "../../tree/loader.ts";
import type { Tree, TreeOptions } from "../../tree/tree.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { PacketReader, type SnapshotPart } from "../../../codec/wire/learner.ts";
import {
  writeBare,
  writeBareRun,
  writeForwarded,
  writeTxnPacket,
} from "../../../codec/wire/payloads.ts";
import type { ForwardedRequest } from "../../zab/leader/events.ts";
import { lastOf, type ZxidRun } from "../../../codec/wire/packets.ts";

/** With more unsent bytes than this, the other side reads too slowly, and the link is closed. */
export const UNSENT_MAX = 256 << 20;

/**
 * Longest buffer or string that members accept from each other. The limit for clients is checked
 * where clients connect, and may differ between members (jute.maxbuffer).
 */
export const PEER_PACKET_MAX = 256 << 20;

export interface PacketHandler {
  packet(packet: QuorumPacket): void;
  /** Gets consecutive ACKs in one call. Without this method, `packet` gets each of them. */
  acks?(run: ZxidRun): void;
  /** The same for COMMITs. */
  commits?(run: ZxidRun): void;
  /** The same for PROPOSALs, INFORMs and REQUESTs, which may be mixed. */
  batch?(packets: readonly QuorumPacket[]): void;
  /** Bytes arrived, or the link is no longer held: packets may follow now. */
  heard(): void;
  /** Everything written has left, after a write had to wait. */
  drained(): void;
  /** The last call: the link is closed, by the other side or because of invalid bytes. */
  closed(why: string): void;
}

export class PacketLink {
  readonly remote: string;
  readonly out: Output = new Output(4096);
  /**
   * For operators: packets received and sent, the requests among them, and the newest zxid sent.
   */
  readonly counts = { received: 0, sent: 0, requests: 0, lastZxid: 0n };
  /** Its own, so that a link that is stuck does not keep the bytes of other links. */
  readonly #blocks = new Blocks(8192);
  readonly #link: Link;
  readonly #handler: PacketHandler;
  readonly #reader: PacketReader;
  /** Builds the tree of the snapshot that is being received. */
  #snapshot: { readonly loader: TreeLoader; readonly done: (tree: Tree) => void } | null = null;
  #isHeld = false;
  #isReading = false;
  #isClosed = false;
  #isFull = false;
  #written = 0;
  /** Packets written to the link, and how many of them were sent. */
  #flushed = 0;
  #left = 0;

  /** `limit`: longest buffer or string that is accepted. */
  constructor(link: Link, limit: number, handler: PacketHandler) {
    this.#link = link;
    this.#handler = handler;
    this.remote = addressText(link.remote);
    this.#reader = new PacketReader(limit, this.remote);
  }

  /** Begins to read. */
  attach(): void {
    this.#link.attach({
      bytes: (chunk) => {
        if (this.#isClosed) return;
        this.#reader.push(chunk);
        this.#handler.heard();
        this.#read();
      },
      drained: () => {
        this.#isFull = false;
        this.#left = this.#flushed;
        if (!this.#isClosed) this.#handler.drained();
      },
      closed: (why) => this.#lost(why === null ? "closed by the other side" : why.message),
    });
  }

  /** Bytes that the other side has not taken yet. */
  get queuedBytes(): number {
    return this.out.size + this.#link.queued;
  }

  /** Written bytes that the other side has not taken yet; `taken` counts those that it has. */
  get backlog(): number {
    return this.#link.queued;
  }

  get written(): number {
    return this.#written;
  }

  get taken(): number {
    return this.#written - this.#link.queued;
  }

  /** Written bytes wait for the other side. `drained` is called when they have left. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Packets that the other side has not received yet. */
  get queuedPackets(): number {
    return this.counts.sent - this.#left;
  }

  /** Accepts longer buffers and strings from now on. */
  believe(limit: number): void {
    this.#reader.believe(limit);
  }

  /** The next bytes are a snapshot. `done` gets its tree; after invalid bytes the link closes. */
  receiveSnapshot(options: TreeOptions, done: (tree: Tree) => void): void {
    this.#snapshot = { loader: new TreeLoader(options), done };
    this.#reader.expectSnapshot();
  }

  /** True: stops reading from the link, and keeps what was read already. */
  hold(on: boolean): void {
    if (this.#isHeld === on || this.#isClosed) return;
    this.#isHeld = on;
    this.#link.hold(on);
    if (on) return;
    this.#handler.heard();
    this.#read();
  }

  send(packet: QuorumPacket): void {
    this.counts.sent += 1;
    this.counts.lastZxid = packet.zxid;
    if (packet.data === null && packet.authinfo === null) {
      writeBare(this.out, packet.type as PacketType, packet.zxid);
    } else {
      writeQuorumPacket(this.out, packet);
    }
  }

  /** Sends a PROPOSAL for each txn. There is at least one. */
  sendProposals(txns: readonly Txn[]): void {
    this.counts.sent += txns.length;
    this.counts.lastZxid = txns[txns.length - 1].header.zxid;
    for (const { header, bytes } of txns) {
      writeTxnPacket(this.out, PacketType.PROPOSAL, header.zxid, bytes);
    }
  }

  /** Forwards a client's request. Session id and cxid are unchanged (H-L21). */
  sendRequest({ sessionId, cxid, op, body, auth }: ForwardedRequest): void {
    this.counts.sent += 1;
    const authinfo = op === OpCode.createSession ? null : auth;
    writeForwarded(this.out, { sessionId, cxid, type: op }, body, authinfo);
  }

  /** Sends a packet without data for each zxid. */
  sendRun(type: PacketType, run: ZxidRun): void {
    this.counts.sent += run.count;
    this.counts.lastZxid = lastOf(run);
    writeBareRun(this.out, type, run.first, run.count);
  }

  /** Sends what was written since the last call. False: wait for `drained` before writing more. */
  flush(): boolean {
    if (this.#isClosed || this.out.size === 0) return !this.#isFull;
    this.#written += this.out.size;
    this.#flushed = this.counts.sent;
    if (!this.#write()) this.#isFull = true;
    if (!this.#isFull) this.#left = this.#flushed;
    if (this.#link.queued > UNSENT_MAX) this.#lost("it reads too slowly");
    return !this.#isFull;
  }

  /** The system mostly takes all bytes at once. Then they need no copy. */
  #write(): boolean {
    const { out } = this;
    const link = this.#link;
    if (!link.releasesBytes || link.queued > 0) return link.write(this.#blocks.take(out));
    const hasRoom = link.write(out.view());
    if (link.queued === 0) out.reset();
    else out.renew();
    return hasRoom;
  }

  /** Closes at once. No handler is called afterwards. */
  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#snapshot = null;
    this.#link.destroy();
  }

  /** Sends what is left, then closes. No handler is called afterwards. */
  end(): void {
    if (this.#isClosed) return;
    if (this.out.size > 0) this.#link.write(this.out.take());
    this.#isClosed = true;
    this.#link.end();
  }

  #read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      while (!this.#isHeld && !this.#isClosed && this.#next());
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#lost(error.message);
    }
    this.#isReading = false;
  }

  /**
   * Hands on the next packet or part of a snapshot; false when it is not complete yet.
   */
  #next(): boolean {
    const reader = this.#reader;
    if (reader.inSnapshot) {
      const part = reader.nextSnapshotPart();
      if (part === null) return false;
      this.#load(part);
      return true;
    }
    const type = reader.bare();
    if (type !== 0) {
      this.#handBare(type, longOf(reader.hi, reader.lo));
      return true;
    }
    const handler = this.#handler;
    const packet = this.#take();
    if (packet === null) return false;
    if (handler.batch === undefined || !isBatched(packet.type)) handler.packet(packet);
    else handler.batch(this.#batchFrom(packet));
    return true;
  }

  #take(): QuorumPacket | null {
    const packet = this.#reader.next();
    if (packet === null) return null;
    this.counts.received += 1;
    if (packet.type === PacketType.REQUEST) this.counts.requests += 1;
    return packet;
  }

  #batchFrom(first: QuorumPacket): QuorumPacket[] {
    const { queue } = this.#reader;
    const packets = [first];
    while (queue.size >= 4 && isBatched(queue.intAt(0))) {
      const packet = this.#take();
      if (packet === null) break;
      packets.push(packet);
    }
    return packets;
  }

  #handBare(type: number, zxid: Zxid): void {
    const handler = this.#handler;
    if (type === PacketType.ACK && handler.acks !== undefined) {
      handler.acks(this.#runFrom(type, zxid));
    } else if (type === PacketType.COMMIT && handler.commits !== undefined) {
      handler.commits(this.#runFrom(type, zxid));
    } else {
      this.counts.received += 1;
      handler.packet({ type, zxid, data: null, authinfo: null });
    }
  }

  #runFrom(type: number, first: Zxid): ZxidRun {
    const count = 1 + this.#reader.bareSuccessors(type);
    this.counts.received += count;
    return { first, count };
  }

  #load(part: SnapshotPart): void {
    if (this.#snapshot === null) return;
    const { loader, done } = this.#snapshot;
    switch (part.kind) {
      case "session":
        return loader.session(part.session.id, part.session.timeout);
      case "acl":
        return loader.acl(part.entry.id, part.entry.acl);
      case "node": {
        const { path, data, acl, stat } = part.node;
        return loader.node(path ?? "", data, acl, stat);
      }
      case "end":
        this.#snapshot = null;
        return done(loader.finish());
    }
  }

  #lost(why: string): void {
    if (this.#isClosed) return;
    this.destroy();
    this.#handler.closed(why);
  }
}

/** These packets never change how the bytes after them are read. */
const isBatched = (type: number): boolean =>
  type === PacketType.PROPOSAL || type === PacketType.REQUEST || type === PacketType.INFORM;
