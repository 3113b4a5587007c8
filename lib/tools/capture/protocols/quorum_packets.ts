// The packets of the learner port (quorum.md 4): their lengths, and how to recognise one in the
// middle of a stream.

import { opName, PacketType } from "../../../codec/txn/opcodes.ts";
import { i32 } from "../packets/bytes.ts";
import { EPOCH_MAX, LENGTH_MAX } from "./shapes.ts";

/** Type, zxid and the data's length. */
export const PACKET_HEADER = 16;
/** A packet without data: its header, and the null list of identities. */
const BARE_PACKET = 20;
/** Session, cxid, zxid, time and type. */
export const TXN_HEADER = 32;

const DATA_MAX = 1 << 28;
const IDENTITIES_MAX = 65536;
const IDENTITY_TEXT_MAX = 1 << 24;

const isPacketType = (type: number): boolean =>
  type >= PacketType.REQUEST && type <= PacketType.INFORMANDACTIVATE;

/** Size of the packet at `at`; negative: it has at least this many bytes, not all here; 0: none. */
export function packetSize(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < PACKET_HEADER) return -BARE_PACKET;
  const length = i32(bytes, at + 12);
  if (!isPacketType(i32(bytes, at)) || length < -1 || length > DATA_MAX) return 0;
  const data = Math.max(0, length);
  let next = at + PACKET_HEADER + data;
  if (end - next < 4) return -(BARE_PACKET + data);
  const identities = i32(bytes, next);
  next += 4;
  if (identities < -1 || identities > IDENTITIES_MAX) return 0;
  for (let i = 0; i < identities * 2; i++) {
    if (end - next < 4) return -(next - at + 4);
    const text = i32(bytes, next);
    if (text < -1 || text > IDENTITY_TEXT_MAX) return 0;
    next += 4 + Math.max(0, text);
  }
  return next <= end ? next - at : -(next - at);
}

/** Packets whose data and identities are always null. */
const BARE: ReadonlySet<number> = new Set([
  PacketType.ACK,
  PacketType.COMMIT,
  PacketType.SYNC,
  PacketType.UPTODATE,
  PacketType.DIFF,
  PacketType.TRUNC,
  PacketType.SNAP,
]);

/** Size of a packet at `at` that is beyond doubt; 0: none, -1: perhaps. */
export function checkPacket(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < BARE_PACKET) {
    return end - at >= 4 && (bytes[at] | bytes[at + 1] | bytes[at + 2]) ? 0 : -1;
  }
  const type = i32(bytes, at);
  if (!isPacketType(type)) return 0;
  const length = i32(bytes, at + 12);
  if (BARE.has(type) && (length !== -1 || i32(bytes, at + 16) !== -1)) return 0;
  const high = i32(bytes, at + 4);
  if (high < -1 || high > EPOCH_MAX) return 0;
  if (!dataFits(type, length, bytes, at, end)) return 0;
  const size = packetSize(bytes, at, end);
  if (size <= 0) return size === 0 ? 0 : -1;
  // Only a REQUEST carries identities.
  if (type !== PacketType.REQUEST && i32(bytes, at + size - 4) !== -1) return 0;
  return size;
}

/** A sid and a timeout or a flag: what REVALIDATE asks, and what its answer says. */
const REVALIDATE_QUESTION = 12;
export const REVALIDATE_ANSWER = 9;
/** LearnerInfo: a sid alone up to 3.3, then a protocol version, then a configuration version. */
const LEARNER_INFO: ReadonlySet<number> = new Set([8, 12, 20]);
/** A session and its timeout, for each session that the learner has heard of. */
const PING_ENTRY = 12;
const CONFIG_MAX = 1 << 20;

/** Checks the data of a packet: its own length, the repeated zxid, known codes. */
function dataFits(
  type: number,
  length: number,
  bytes: Uint8Array,
  at: number,
  end: number,
): boolean {
  const data = at + PACKET_HEADER;
  switch (type) {
    case PacketType.REQUEST:
      return length >= 16 && length <= LENGTH_MAX && i32(bytes, at + 4) === -1 &&
        i32(bytes, at + 8) === -1 && (end - data < 16 || isOp(i32(bytes, data + 12)));
    case PacketType.PROPOSAL:
    case PacketType.INFORM:
      return txnFits(length, bytes, at, data, end);
    case PacketType.INFORMANDACTIVATE:
      return length >= 8 && txnFits(length - 8, bytes, at, data + 8, end);
    case PacketType.COMMITANDACTIVATE:
      return length === 8;
    case PacketType.PING:
      return length === -1 || (length % PING_ENTRY === 0 && length <= PING_ENTRY << 20);
    case PacketType.REVALIDATE:
      return (length === REVALIDATE_QUESTION || length === REVALIDATE_ANSWER) &&
        i32(bytes, at + 4) === -1;
    case PacketType.FOLLOWERINFO:
    case PacketType.OBSERVERINFO:
      return LEARNER_INFO.has(length);
    case PacketType.LEADERINFO:
    case PacketType.ACKEPOCH:
      return length === 4 && (end - data < 8 || i32(bytes, data + 4) === -1);
    case PacketType.NEWLEADER:
      return i32(bytes, at + 8) === 0 && length <= CONFIG_MAX;
    default:
      return length === -1;
  }
}

const isOp = (op: number): boolean => !opName(op).startsWith("op");

function txnFits(
  length: number,
  bytes: Uint8Array,
  at: number,
  txn: number,
  end: number,
): boolean {
  if (length < TXN_HEADER || length > LENGTH_MAX) return false;
  if (end - txn < TXN_HEADER) return true;
  return i32(bytes, txn + 12) === i32(bytes, at + 4) &&
    i32(bytes, txn + 16) === i32(bytes, at + 8) && isOp(i32(bytes, txn + 28));
}
