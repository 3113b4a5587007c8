// A learner's connection to its leader, or to an observer master: packets in both directions
// without frames, with a snapshot between them if the leader chose SNAP (quorum.md 4 to 7). The
// learner dialled, so the client side of the connection is the learner's.

import { decodeText } from "../../../codec/bytes/input.ts";
import { OpCode, opName, packetName, PacketType, txnNameOf } from "../../../codec/txn/opcodes.ts";
import { PROBE_SESSION } from "../../../codec/wire/packets.ts";
import type { Protocol, SnapshotPartName } from "../message.ts";
import { i32, i64 } from "../packets/bytes.ts";
import type { Piece, Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import { NO_PATH, OTHER_PATH } from "../paths.ts";
import type { Draft } from "../state.ts";
import { PATHLESS } from "./client_messages.ts";
import { FramedConversation } from "./conversation.ts";
import type { ConversationHandler, LearnerProgress } from "./handler.ts";
import { dataBytesAt, isCreate, requestParts, txnParts } from "./parts.ts";
import type { Opening, ProtocolDefinition, Role, Sign } from "./protocol.ts";
import {
  checkPacket,
  PACKET_HEADER,
  packetSize,
  REVALIDATE_ANSWER,
  TXN_HEADER,
} from "./quorum_packets.ts";
import { isSasl, readSasl, saslSize } from "./sasl.ts";
import { checkPiece, isEnd, isSignature, pieceSize, pieceSizeOf } from "./snapshot.ts";

const SASL: Sign = { role: "client", why: "SASL between servers" };
const FIRST_PACKET: Sign = { role: "client", why: "a learner's first packet" };

export const quorum: ProtocolDefinition = {
  name: "quorum",
  port: 2888,
  start(bytes, start, end, hint) {
    if (isSasl(bytes, start, end) && hint !== "election") return SASL;
    const type = i32(bytes, start);
    if (type !== PacketType.FOLLOWERINFO && type !== PacketType.OBSERVERINFO) return null;
    if (end - start < 20) return "more";
    return checkPacket(bytes, start, end) === 0 ? null : FIRST_PACKET;
  },
  messages: [
    { role: "client", why: "quorum packets", check: checkPacket, least: 1, roleOf: senderOf },
  ],
  open: (opening) => new QuorumConversation(opening),
};

/** Packets that only a leader sends. ACK, PING and REVALIDATE go both ways. */
const FROM_LEADER: ReadonlySet<number> = new Set([
  PacketType.PROPOSAL,
  PacketType.COMMIT,
  PacketType.SYNC,
  PacketType.INFORM,
  PacketType.COMMITANDACTIVATE,
  PacketType.NEWLEADER,
  PacketType.UPTODATE,
  PacketType.DIFF,
  PacketType.TRUNC,
  PacketType.SNAP,
  PacketType.LEADERINFO,
  PacketType.INFORMANDACTIVATE,
]);

function senderOf(bytes: Uint8Array, at: number): Role {
  const type = i32(bytes, at);
  const length = i32(bytes, at + 12);
  const isLeader = FROM_LEADER.has(type) || (type === PacketType.PING && length === -1) ||
    (type === PacketType.REVALIDATE && length === REVALIDATE_ANSWER);
  return isLeader ? "server" : "client";
}

/** The longest path that is read from a request or a transaction. */
const PATH_MAX = 1 << 20;

export class QuorumConversation extends FramedConversation {
  readonly protocol: Protocol = "quorum";
  readonly #handler: ConversationHandler;
  readonly #learner: LearnerProgress;
  /** What the leader sends next: packets, or a piece of a snapshot. */
  #next: "packets" | SnapshotPartName = "packets";
  /** Sessions or ACLs of the snapshot still to come. */
  #left = 0;
  /** The position in the leader's stream was lost, and the next bytes may be part of a snapshot. */
  #isInSnapshot: boolean;

  constructor(opening: Opening) {
    super(opening);
    this.#handler = opening.handler;
    this.#learner = opening.handler.learner(opening.conn);
    this.#isInSnapshot = !opening.inStep[opening.conn.serverSide];
  }

  override lost(side: Side, length: number, why: LossReason, time: number): void {
    if (side !== this.conn.clientSide) this.#learner.lost(length);
    super.lost(side, length, why, time);
  }

  override close(time: number): void {
    super.close(time);
    this.#learner.close(time);
  }

  // ---- where messages begin and end ----------------------------------------------------------------

  #nextOf(side: Side): "packets" | SnapshotPartName {
    return side === this.conn.clientSide ? "packets" : this.#next;
  }

  measure(side: Side, bytes: Uint8Array, at: number, end: number): number {
    const next = this.#nextOf(side);
    if (next !== "packets") return pieceSize(next, bytes, at, end);
    return isSasl(bytes, at, end) ? saslSize(bytes, at, end) : packetSize(bytes, at, end);
  }

  sizeOf(side: Side, bytes: Uint8Array, length: number): number {
    const next = this.#nextOf(side);
    if (next !== "packets") return pieceSizeOf(next, bytes, length);
    if (length < PACKET_HEADER) return 0;
    if (isSasl(bytes, 0, length)) return Math.abs(saslSize(bytes, 0, length));
    // After its data, a packet has four bytes that mean "null"; only a REQUEST may have identities.
    if (i32(bytes, 0) === PacketType.REQUEST || packetSize(bytes, 0, length) === 0) return 0;
    return PACKET_HEADER + Math.max(0, i32(bytes, 12)) + 4;
  }

  check(side: Side, bytes: Uint8Array, at: number, end: number): number {
    if (side !== this.conn.clientSide && this.#isInSnapshot) {
      const piece = checkPiece(bytes, at, end);
      if (piece !== 0) return piece;
    }
    return checkPacket(bytes, at, end);
  }

  outOfStep(side: Side): void {
    if (side === this.conn.clientSide) return;
    // Until the learner is synced, a SNAP may be among the lost packets.
    this.#isInSnapshot = this.#next !== "packets" || !this.#learner.isOver;
    this.#next = "packets";
  }

  inStep(side: Side, bytes: Uint8Array, at: number, end: number): void {
    if (side === this.conn.clientSide || !this.#isInSnapshot) return;
    this.#isInSnapshot = false;
    if (isSignature(bytes, at, end)) this.#next = "signature";
    else if (isEnd(bytes, at, end) || checkPacket(bytes, at, end) <= 0) this.#next = "node";
  }

  override skipped(side: Side, count: number, time: number): void {
    if (side !== this.conn.clientSide) this.#learner.lost(count);
    super.skipped(side, count, time);
  }

  // ---- messages ------------------------------------------------------------------------------------

  message(piece: Piece): void {
    this.state.count(this.conn, piece);
    const next = this.#nextOf(piece.side);
    const draft = next !== "packets"
      ? this.#snapshot(next, piece)
      : isSasl(piece.bytes, piece.start, piece.end)
      ? readSasl(this.conn, piece)
      : this.#packet(piece);
    if (this.state.wantsMessages && draft !== null) this.state.emit(this.conn, draft, piece);
  }

  #snapshot(next: SnapshotPartName, piece: Piece): Draft | null {
    const { bytes, start, end } = piece;
    const isLast = next === "node" && isEnd(bytes, start, end);
    const part: SnapshotPartName = isLast ? "end" : next;
    this.#learner.snapshot(part, piece.size - piece.unsent);
    this.#next = this.#after(part, bytes, start);
    if (!this.state.wantsMessages) return null;
    const path = part === "node"
      ? decodeText(bytes, start + 4, Math.min(end, start + 4 + i32(bytes, start)))
      : null;
    return { kind: "snapshot", name: part, layout: { of: "snapshot", part }, path };
  }

  /** What follows a piece of a snapshot. */
  #after(part: SnapshotPartName, bytes: Uint8Array, start: number): "packets" | SnapshotPartName {
    switch (part) {
      case "sessionCount":
        this.#left = i32(bytes, start);
        return this.#left > 0 ? "session" : "aclCount";
      case "session":
        this.#left -= 1;
        return this.#left > 0 ? "session" : "aclCount";
      case "aclCount":
        this.#left = i32(bytes, start);
        return this.#left > 0 ? "acl" : "node";
      case "acl":
        this.#left -= 1;
        return this.#left > 0 ? "acl" : "node";
      case "node":
        return "node";
      case "end":
        return "signature";
      case "signature":
        return "packets";
    }
  }

  #packet(piece: Piece): Draft | null {
    const { bytes, start, end, time } = piece;
    if (end - start < PACKET_HEADER) {
      return { kind: "malformed", name: "(cut)", layout: { of: "raw" } };
    }
    const type = i32(bytes, start);
    const isLearner = piece.side === this.conn.clientSide;
    this.state.counter?.packet(this.conn, type, piece.size - piece.unsent, time);
    if (type === PacketType.SNAP && !isLearner) this.#next = "sessionCount";
    this.#learner.packet(isLearner, type, piece);
    const more = this.#report(isLearner, type, piece);
    if (!this.state.wantsMessages) return null;
    const hasZxid = type !== PacketType.REQUEST && type !== PacketType.REVALIDATE;
    return {
      kind: "packet",
      name: packetName(type),
      layout: { of: "packet", from: isLearner ? "learner" : "leader" },
      zxid: hasZxid ? i64(bytes, start + 4) : null,
      ...more,
    };
  }

  /** Reports the packet's effect on the ensemble, and returns more text for its message. */
  #report(isLearner: boolean, type: number, piece: Piece): Partial<Draft> {
    const { conn } = this;
    const { bytes, start, time } = piece;
    const high = i32(bytes, start + 4);
    const low = i32(bytes, start + 8);
    switch (type) {
      case PacketType.REQUEST:
        return this.#request(piece);
      case PacketType.PROPOSAL:
      case PacketType.INFORM:
        return this.#txn(type, start + PACKET_HEADER, piece);
      case PacketType.INFORMANDACTIVATE:
        return this.#txn(type, start + PACKET_HEADER + 8, piece); // after the new leader's sid
      case PacketType.ACK:
        if (isLearner && low !== 0) this.#handler.acked(conn, high, low, time);
        return NOTHING;
      case PacketType.COMMIT:
      case PacketType.COMMITANDACTIVATE:
        this.#handler.committed(conn, high, low, time);
        return NOTHING;
      case PacketType.REVALIDATE: {
        const at = start + PACKET_HEADER;
        const isValid = !isLearner && piece.end >= at + REVALIDATE_ANSWER && bytes[at + 8] !== 0;
        const session = isValid ? i64(bytes, at) : PROBE_SESSION;
        if (session !== PROBE_SESSION) this.#handler.revalidated(session, time);
        return NOTHING;
      }
      case PacketType.LEADERINFO:
        this.#handler.epoch(conn, BigInt(high), "proposed", time);
        return { note: `epoch ${high}` };
      case PacketType.FOLLOWERINFO:
      case PacketType.OBSERVERINFO: {
        const { sid } = this.#learner;
        this.#handler.running(BigInt(high));
        if (sid !== null) this.#handler.greeted(conn, sid, [], time);
        return { note: `sid ${sid ?? "?"}, accepted epoch ${high}` };
      }
      case PacketType.NEWLEADER:
        if (piece.lost === 0) this.#config(piece);
        return { note: `epoch ${high}` };
      case PacketType.UPTODATE: {
        const { epoch } = this.#learner;
        if (epoch !== null) this.#handler.epoch(conn, epoch, "established", time);
        return NOTHING;
      }
      default:
        return NOTHING;
    }
  }

  #config({ bytes, start, end }: Piece): void {
    const length = i32(bytes, start + 12);
    const text = start + PACKET_HEADER;
    if (length <= 0 || text + length > end) return;
    this.state.members.config(decodeText(bytes, text, text + length));
  }

  #request(piece: Piece): Partial<Draft> {
    const { bytes, start, end, time } = piece;
    const data = start + PACKET_HEADER;
    if (end - data < 16) return NOTHING;
    const session = i64(bytes, data);
    const cxid = i32(bytes, data + 8);
    const op = i32(bytes, data + 12);
    this.#handler.forwarded(this.conn, session, cxid, op, time);
    this.#handler.forwardedBody(session, cxid, op, piece, data + 16);
    if (!this.state.wantsMessages) return NOTHING;
    const path = PATHLESS.has(op) || op < 0 ? null : textAt(bytes, data + 16, end);
    const parts = op === OpCode.multi ? requestParts(op, bytes, data + 16, end) : null;
    return { session, xid: cxid, path, parts, note: opName(op) };
  }

  /** A PROPOSAL or INFORM with its transaction at `data`. */
  #txn(packetType: number, data: number, piece: Piece): Partial<Draft> {
    const { bytes, start, end, time } = piece;
    if (end - data < TXN_HEADER) return NOTHING;
    const session = i64(bytes, data);
    const cxid = i32(bytes, data + 8);
    const type = i32(bytes, data + 28);
    const body = data + TXN_HEADER;
    const error = type === OpCode.error && end - body >= 4 ? i32(bytes, body) : 0;
    const { paths } = this.state;
    const pathNumber = type === OpCode.setData ? paths.numberAt(bytes, body, end, false) : NO_PATH;
    const knownPath = pathNumber > OTHER_PATH ? paths.text(pathNumber) : null;
    const path = type > 0 && type !== OpCode.multi ? knownPath ?? textAt(bytes, body, end) : null;
    const parts = hasParts(type) ? txnParts(type, bytes, body, dataEnd(piece)) : null;
    if (!this.#learner.isReplaying) {
      const [high, low] = [i32(bytes, start + 4), i32(bytes, start + 8)];
      const dataBytes = type === OpCode.setData ? dataBytesAt(bytes, body, end) : 0;
      const wallMs = i32(bytes, data + 20) * 2 ** 32 + (i32(bytes, data + 24) >>> 0);
      const txn = {
        high,
        low,
        session,
        cxid,
        type,
        error,
        path,
        pathNumber,
        wallMs,
        dataBytes,
        parts,
      };
      const isInform = packetType !== PacketType.PROPOSAL;
      this.#handler.proposed(this.conn, txn, isInform, time);
      // No client asked for it: a client's closeSession has a cxid.
      const isExpiry = type === OpCode.closeSession && cxid === 0 && piece.lost === 0;
      if (isExpiry) {
        this.#handler.expiring(this.conn, session, i64(bytes, start + 4), isInform, time);
      }
    }
    if (!this.state.wantsMessages) return NOTHING;
    return {
      ...{
        session,
        xid: cxid,
        path,
        error: error === 0 ? null : error,
        note: txnNameOf(type, cxid, error),
      },
      parts: type === OpCode.multi ? parts : null,
    };
  }
}

const NOTHING: Partial<Draft> = {};

const hasParts = (type: number): boolean =>
  type === OpCode.multi || type === OpCode.delete || type === OpCode.closeSession || isCreate(type);

/** Where the captured data of a packet ends. */
const dataEnd = ({ bytes, start, end }: Piece): number =>
  Math.min(end, start + PACKET_HEADER + i32(bytes, start + 12));

/** The captured part of the string at `at`; null if there is none. */
function textAt(bytes: Uint8Array, at: number, end: number): string | null {
  if (end - at < 4) return null;
  const length = i32(bytes, at);
  if (length < 0 || length > PATH_MAX) return null;
  return decodeText(bytes, at + 4, Math.min(end, at + 4 + length));
}
