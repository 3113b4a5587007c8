// Makes quorum packets as values, and takes txns out of them (quorum.md 4). learner.ts reads packets
// from a stream.

import { Fault } from "../../base/errors.ts";
import {
  type Epoch,
  hex,
  longOf,
  type SessionId,
  type Sid,
  type Zxid,
  zxidOf,
} from "../../base/ids.ts";
import { Blocks } from "../bytes/blocks.ts";
import { decodeText } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import {
  type QuorumPacket,
  writeAckEpoch,
  writeActivation,
  writeLeaderInfo,
  writeLearnerInfo,
  writeRevalidateReply,
  writeRevalidateRequest,
} from "../records/quorum.ts";
import { OpCode, packetName, PacketType } from "../txn/opcodes.ts";
import { decodeTxn, makeTxn, type Txn } from "../txn/txn.ts";

/** Zab 1.0, the protocol of all releases from 3.4 on. */
export const PROTOCOL_VERSION = 0x10000;
/** The zxid of packets that do not belong to a txn. */
export const NO_ZXID: Zxid = -1n;

const encoder = new TextEncoder();
const blocks = new Blocks();

/** A packet without data. */
export const bare = (type: PacketType, zxid: Zxid): QuorumPacket => ({
  type,
  zxid,
  data: null,
  authinfo: null,
});

/** ACKs or COMMITs of consecutive zxids. On the wire, each is a packet of its own. */
export interface ZxidRun {
  readonly first: Zxid;
  readonly count: number;
}

export const lastOf = ({ first, count }: ZxidRun): Zxid =>
  count === 1 ? first : first + longOf(0, count - 1);

function filled(type: PacketType, zxid: Zxid, write: (out: Output) => void): QuorumPacket {
  write(blocks.begin());
  return { type, zxid, data: blocks.end(), authinfo: null };
}

/** `size`: old releases send only the first 8 or 12 bytes. */
export const helloPacket = (
  isObserver: boolean,
  acceptedEpoch: Epoch,
  sid: Sid,
  configVersion: Zxid,
  size = 20,
): QuorumPacket =>
  filled(
    isObserver ? PacketType.OBSERVERINFO : PacketType.FOLLOWERINFO,
    zxidOf(acceptedEpoch, 0n),
    (out) => {
      const start = out.size;
      writeLearnerInfo(out, { serverid: sid, protocolVersion: PROTOCOL_VERSION, configVersion });
      out.rewind(start + size);
    },
  );

export const leaderInfoPacket = (epoch: Epoch): QuorumPacket =>
  filled(
    PacketType.LEADERINFO,
    zxidOf(epoch, 0n),
    (out) => writeLeaderInfo(out, { protocolVersion: PROTOCOL_VERSION }),
  );

/** `reported` is −1 when the epoch had been accepted before. */
export const ackEpochPacket = (lastZxid: Zxid, reported: Epoch): QuorumPacket =>
  filled(
    PacketType.ACKEPOCH,
    lastZxid,
    (out) => writeAckEpoch(out, { currentEpoch: Number(BigInt.asIntN(32, reported)) }),
  );

/** A 3.4 leader sends no `configText`. */
export const newLeaderPacket = (epoch: Epoch, configText: string | null): QuorumPacket => ({
  type: PacketType.NEWLEADER,
  zxid: zxidOf(epoch, 0n),
  data: configText === null ? null : encoder.encode(configText),
  authinfo: null,
});

/** PROPOSAL or INFORM. The packet shares the txn's bytes. */
export const txnPacket = (
  type: typeof PacketType.PROPOSAL | typeof PacketType.INFORM,
  txn: Txn,
): QuorumPacket => ({ type, zxid: txn.header.zxid, data: txn.bytes, authinfo: null });

/**
 * A txn that changes nothing and has no client and no time. After a TRUNC, a leader sends it to
 * show that a tree may contain more than the log (quorum.md 6.11).
 */
export const emptyTxnAfterCut = (zxid: Zxid): Txn =>
  makeTxn(
    { clientId: 0n, cxid: 0, zxid, time: 0n, type: OpCode.error },
    { kind: "error", record: { err: 0 } },
    null,
  );

export const isEmptyTxnAfterCut = ({ header }: Txn): boolean =>
  header.type === OpCode.error && header.clientId === 0n && header.time === 0n;

export const commitAndActivatePacket = (zxid: Zxid, designatedLeader: Sid): QuorumPacket =>
  filled(
    PacketType.COMMITANDACTIVATE,
    zxid,
    (out) => writeActivation(out, { designatedLeader }),
  );

/** `designated`: the leader after a reconfig, else null. */
export const commitPacket = (zxid: Zxid, designated: Sid | null): QuorumPacket =>
  designated === null ? bare(PacketType.COMMIT, zxid) : commitAndActivatePacket(zxid, designated);

export const informAndActivatePacket = (txn: Txn, designatedLeader: Sid): QuorumPacket =>
  filled(PacketType.INFORMANDACTIVATE, txn.header.zxid, (out) => {
    writeActivation(out, { designatedLeader });
    out.raw(txn.bytes);
  });

/**
 * The packet with which an observer gets a committed txn. `designated`: the leader after a
 * reconfig, else null.
 */
export const informPacket = (txn: Txn, designated: Sid | null): QuorumPacket =>
  designated === null
    ? txnPacket(PacketType.INFORM, txn)
    : informAndActivatePacket(txn, designated);

/** A learner probes its leader with a REVALIDATE of this session, which no client can have. */
export const PROBE_SESSION: SessionId = 0n;
/** The timeout of a probe that asks for a PING at once, because replies wait for a lease. */
export const URGENT_PROBE = 1;

export const revalidatePacket = (sessionId: SessionId, timeout: number): QuorumPacket =>
  filled(
    PacketType.REVALIDATE,
    NO_ZXID,
    (out) => writeRevalidateRequest(out, { sessionId, timeout }),
  );

/** `ageMs`, for a probe: a quorum has followed the leader so long ago (quorum.md 7.16). */
export const revalidatedPacket = (
  sessionId: SessionId,
  valid: boolean,
  ageMs?: number,
): QuorumPacket =>
  filled(
    PacketType.REVALIDATE,
    ageMs === undefined ? NO_ZXID : BigInt(ageMs),
    (out) => writeRevalidateReply(out, { sessionId, valid }),
  );

// ---- reading
// --------------------------------------------------------------------------------------

/** The fault for a packet that is not allowed at this point; `where` completes "PING ...". */
export const misplaced = (packet: QuorumPacket, where: string): Fault =>
  new Fault("PROTOCOL", `${packetName(packet.type)} ${where}`, { zxid: hex(packet.zxid) });

/** The data of a packet that must have data. */
export function dataOf(packet: QuorumPacket): Uint8Array {
  if (packet.data === null) throw misplaced(packet, "without data");
  return packet.data;
}

/**
 * The txn in a packet's data, from `offset` on. It keeps the chunk of the packet alive. That wastes
 * little, since a leader sends mostly txns.
 */
export function txnOf(packet: QuorumPacket, offset: number): Txn {
  const data = dataOf(packet);
  const txn = decodeTxn(offset === 0 ? data : data.subarray(offset));
  if (txn.header.zxid !== packet.zxid) {
    throw misplaced(packet, `of ${hex(packet.zxid)} contains transaction ${hex(txn.header.zxid)}`);
  }
  return txn;
}

/** The membership in a reconfig txn. */
export function configOf(txn: Txn): string {
  if (txn.body.kind !== "setData") {
    throw new Fault("PROTOCOL", `transaction ${hex(txn.header.zxid)} contains no configuration`);
  }
  const data = txn.body.record.data ?? new Uint8Array(0);
  return decodeText(data, 0, data.length);
}
