// GENERATED from jute/quorum.jute by jute/compile.ts. Do not edit: deno task jute.
// The learner port (quorum.md 4 to 7): packets, and the records packed into their data field.
// LearnerInfo comes in 8, 12 and 20 bytes: lib/codec/wire/learner.ts.

import type { SessionId, Sid, Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";
import type { Id } from "./data.ts";
import { readId, writeId, IdShape } from "./data.ts";

/** Every message between a leader and a learner. It has no length in front. */
export interface QuorumPacket {
  /** One of `PacketType`. Jute: `int`. */
  type: number;
  /** Its meaning depends on the type. Jute: `long`. */
  zxid: Zxid;
  /** Its layout depends on the type. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The identities of the client in a REQUEST; else null. Jute: `vector<Id>`. */
  authinfo: Id[] | null;
}
/** Appends one {@link QuorumPacket}, with no length in front. */
export function writeQuorumPacket(out: Output, r: QuorumPacket): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setInt32(at, r.type);
  view.setBigInt64(at + 4, r.zxid);
  out.buffer(r.data);
  out.vector(r.authinfo, writeId);
}
/** Reads one {@link QuorumPacket}. Faults: SHORT, LENGTH. */
export function readQuorumPacket(input: Input): QuorumPacket {
  const at = input.run(12);
  const view = input.dataView;
  return {
    type: view.getInt32(at),
    zxid: view.getBigInt64(at + 4),
    data: input.buffer(),
    authinfo: input.vector(readId),
  };
}
/** The names and types of the fields of {@link QuorumPacket}. */
export const QuorumPacketShape: Shape = {
  name: "QuorumPacket",
  fields: [
    ["type", "int", "packet"],
    ["zxid", "long", "zxid"],
    ["data", "buffer"],
    ["authinfo", { vector: IdShape }],
  ],
};
/** The shape, reader and writer of {@link QuorumPacket}. */
export const QuorumPacketCodec: Codec<QuorumPacket> = { shape: QuorumPacketShape, read: readQuorumPacket, write: writeQuorumPacket };

/** One step of the SASL exchange between two servers. */
export interface QuorumAuthPacket {
  /** Always 0x5f2435013501edcc. Jute: `long`. */
  magic: bigint;
  /** 0 in progress, 1 success, -1 error. Jute: `int`. */
  status: number;
  /** The bytes of the SASL mechanism. Jute: `buffer`. */
  token: Uint8Array | null;
}
/** Appends one {@link QuorumAuthPacket}, with no length in front. */
export function writeQuorumAuthPacket(out: Output, r: QuorumAuthPacket): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setBigInt64(at, r.magic);
  view.setInt32(at + 8, r.status);
  out.buffer(r.token);
}
/** Reads one {@link QuorumAuthPacket}. Faults: SHORT, LENGTH. */
export function readQuorumAuthPacket(input: Input): QuorumAuthPacket {
  const at = input.run(12);
  const view = input.dataView;
  return {
    magic: view.getBigInt64(at),
    status: view.getInt32(at + 8),
    token: input.buffer(),
  };
}
/** The names and types of the fields of {@link QuorumAuthPacket}. */
export const QuorumAuthPacketShape: Shape = {
  name: "QuorumAuthPacket",
  fields: [
    ["magic", "long", "magic"],
    ["status", "int"],
    ["token", "buffer"],
  ],
};
/** The shape, reader and writer of {@link QuorumAuthPacket}. */
export const QuorumAuthPacketCodec: Codec<QuorumAuthPacket> = { shape: QuorumAuthPacketShape, read: readQuorumAuthPacket, write: writeQuorumAuthPacket };

/** The data of FOLLOWERINFO and OBSERVERINFO. Older releases send only 8 or 12 bytes. */
export interface LearnerInfo {
  /** The sid of the learner. Jute: `long`. */
  serverid: Sid;
  /** 0x10000 from 3.4 on. Read as 1 where it is missing. Jute: `int`. */
  protocolVersion: number;
  /** The version of its configuration. Read as 0 where it is missing. Jute: `long`. */
  configVersion: Zxid;
}
/** Appends one {@link LearnerInfo}, with no length in front. */
export function writeLearnerInfo(out: Output, r: LearnerInfo): void {
  const at = out.run(20);
  const view = out.dataView;
  view.setBigInt64(at, r.serverid);
  view.setInt32(at + 8, r.protocolVersion);
  view.setBigInt64(at + 12, r.configVersion);
}
/** Reads one {@link LearnerInfo}. Faults: SHORT, LENGTH. */
export function readLearnerInfo(input: Input): LearnerInfo {
  const at = input.run(20);
  const view = input.dataView;
  return {
    serverid: view.getBigInt64(at),
    protocolVersion: view.getInt32(at + 8),
    configVersion: view.getBigInt64(at + 12),
  };
}
/** The names and types of the fields of {@link LearnerInfo}. */
export const LearnerInfoShape: Shape = {
  name: "LearnerInfo",
  fields: [
    ["serverid", "long", "sid"],
    ["protocolVersion", "int"],
    ["configVersion", "long", "zxid"],
  ],
};
/** The shape, reader and writer of {@link LearnerInfo}. */
export const LearnerInfoCodec: Codec<LearnerInfo> = { shape: LearnerInfoShape, read: readLearnerInfo, write: writeLearnerInfo };

/** The data of LEADERINFO. */
export interface LeaderInfo {
  /** Always 0x10000. Jute: `int`. */
  protocolVersion: number;
}
/** Appends one {@link LeaderInfo}, with no length in front. */
export function writeLeaderInfo(out: Output, r: LeaderInfo): void {
  out.int(r.protocolVersion);
}
/** Reads one {@link LeaderInfo}. Faults: SHORT, LENGTH. */
export function readLeaderInfo(input: Input): LeaderInfo {
  return {
    protocolVersion: input.int(),
  };
}
/** The names and types of the fields of {@link LeaderInfo}. */
export const LeaderInfoShape: Shape = {
  name: "LeaderInfo",
  fields: [
    ["protocolVersion", "int"],
  ],
};
/** The shape, reader and writer of {@link LeaderInfo}. */
export const LeaderInfoCodec: Codec<LeaderInfo> = { shape: LeaderInfoShape, read: readLeaderInfo, write: writeLeaderInfo };

/** The data of ACKEPOCH. */
export interface AckEpoch {
  /** The learner's current epoch; -1 if it had accepted the new epoch before. Jute: `int`. */
  currentEpoch: number;
}
/** Appends one {@link AckEpoch}, with no length in front. */
export function writeAckEpoch(out: Output, r: AckEpoch): void {
  out.int(r.currentEpoch);
}
/** Reads one {@link AckEpoch}. Faults: SHORT, LENGTH. */
export function readAckEpoch(input: Input): AckEpoch {
  return {
    currentEpoch: input.int(),
  };
}
/** The names and types of the fields of {@link AckEpoch}. */
export const AckEpochShape: Shape = {
  name: "AckEpoch",
  fields: [
    ["currentEpoch", "int"],
  ],
};
/** The shape, reader and writer of {@link AckEpoch}. */
export const AckEpochCodec: Codec<AckEpoch> = { shape: AckEpochShape, read: readAckEpoch, write: writeAckEpoch };

/** PING replies repeat this until the end of the data. */
export interface SessionTouch {
  /** The id of the session. Jute: `long`. */
  sessionId: SessionId;
  /** The session timeout, in ms. Jute: `int`. */
  timeout: number;
}
/** Appends one {@link SessionTouch}, with no length in front. */
export function writeSessionTouch(out: Output, r: SessionTouch): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setBigInt64(at, r.sessionId);
  view.setInt32(at + 8, r.timeout);
}
/** Reads one {@link SessionTouch}. Faults: SHORT, LENGTH. */
export function readSessionTouch(input: Input): SessionTouch {
  const at = input.run(12);
  const view = input.dataView;
  return {
    sessionId: view.getBigInt64(at),
    timeout: view.getInt32(at + 8),
  };
}
/** The names and types of the fields of {@link SessionTouch}. */
export const SessionTouchShape: Shape = {
  name: "SessionTouch",
  fields: [
    ["sessionId", "long", "session"],
    ["timeout", "int", "duration"],
  ],
};
/** The shape, reader and writer of {@link SessionTouch}. */
export const SessionTouchCodec: Codec<SessionTouch> = { shape: SessionTouchShape, read: readSessionTouch, write: writeSessionTouch };

/** The data of a learner's REVALIDATE: it asks whether a session is still open. */
export interface RevalidateRequest {
  /** The id of the session. Jute: `long`. */
  sessionId: SessionId;
  /** The session timeout, in ms. Jute: `int`. */
  timeout: number;
}
/** Appends one {@link RevalidateRequest}, with no length in front. */
export function writeRevalidateRequest(out: Output, r: RevalidateRequest): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setBigInt64(at, r.sessionId);
  view.setInt32(at + 8, r.timeout);
}
/** Reads one {@link RevalidateRequest}. Faults: SHORT, LENGTH. */
export function readRevalidateRequest(input: Input): RevalidateRequest {
  const at = input.run(12);
  const view = input.dataView;
  return {
    sessionId: view.getBigInt64(at),
    timeout: view.getInt32(at + 8),
  };
}
/** The names and types of the fields of {@link RevalidateRequest}. */
export const RevalidateRequestShape: Shape = {
  name: "RevalidateRequest",
  fields: [
    ["sessionId", "long", "session"],
    ["timeout", "int", "duration"],
  ],
};
/** The shape, reader and writer of {@link RevalidateRequest}. */
export const RevalidateRequestCodec: Codec<RevalidateRequest> = { shape: RevalidateRequestShape, read: readRevalidateRequest, write: writeRevalidateRequest };

/** The data of the leader's REVALIDATE. */
export interface RevalidateReply {
  /** The id of the session. Jute: `long`. */
  sessionId: SessionId;
  /** Whether the session is open. Jute: `boolean`. */
  valid: boolean;
}
/** Appends one {@link RevalidateReply}, with no length in front. */
export function writeRevalidateReply(out: Output, r: RevalidateReply): void {
  const at = out.run(9);
  const view = out.dataView;
  view.setBigInt64(at, r.sessionId);
  view.setInt8(at + 8, r.valid ? 1 : 0);
}
/** Reads one {@link RevalidateReply}. Faults: SHORT, LENGTH. */
export function readRevalidateReply(input: Input): RevalidateReply {
  const at = input.run(9);
  const view = input.dataView;
  return {
    sessionId: view.getBigInt64(at),
    valid: view.getInt8(at + 8) !== 0,
  };
}
/** The names and types of the fields of {@link RevalidateReply}. */
export const RevalidateReplyShape: Shape = {
  name: "RevalidateReply",
  fields: [
    ["sessionId", "long", "session"],
    ["valid", "boolean"],
  ],
};
/** The shape, reader and writer of {@link RevalidateReply}. */
export const RevalidateReplyCodec: Codec<RevalidateReply> = { shape: RevalidateReplyShape, read: readRevalidateReply, write: writeRevalidateReply };

/** REQUEST: the request record follows, without a length. */
export interface ForwardedHeader {
  /** The id of the session. Jute: `long`. */
  sessionId: SessionId;
  /** The xid of the client's request. Jute: `int`. */
  cxid: number;
  /** One of `OpCode`. Jute: `int`. */
  type: number;
}
/** Appends one {@link ForwardedHeader}, with no length in front. */
export function writeForwardedHeader(out: Output, r: ForwardedHeader): void {
  const at = out.run(16);
  const view = out.dataView;
  view.setBigInt64(at, r.sessionId);
  view.setInt32(at + 8, r.cxid);
  view.setInt32(at + 12, r.type);
}
/** Reads one {@link ForwardedHeader}. Faults: SHORT, LENGTH. */
export function readForwardedHeader(input: Input): ForwardedHeader {
  const at = input.run(16);
  const view = input.dataView;
  return {
    sessionId: view.getBigInt64(at),
    cxid: view.getInt32(at + 8),
    type: view.getInt32(at + 12),
  };
}
/** The names and types of the fields of {@link ForwardedHeader}. */
export const ForwardedHeaderShape: Shape = {
  name: "ForwardedHeader",
  fields: [
    ["sessionId", "long", "session"],
    ["cxid", "int"],
    ["type", "int", "op"],
  ],
};
/** The shape, reader and writer of {@link ForwardedHeader}. */
export const ForwardedHeaderCodec: Codec<ForwardedHeader> = { shape: ForwardedHeaderShape, read: readForwardedHeader, write: writeForwardedHeader };

/** COMMITANDACTIVATE; in INFORMANDACTIVATE the txn follows. */
export interface Activation {
  /** The sid that leads after the reconfig. Jute: `long`. */
  designatedLeader: Sid;
}
/** Appends one {@link Activation}, with no length in front. */
export function writeActivation(out: Output, r: Activation): void {
  out.long(r.designatedLeader);
}
/** Reads one {@link Activation}. Faults: SHORT, LENGTH. */
export function readActivation(input: Input): Activation {
  return {
    designatedLeader: input.long(),
  };
}
/** The names and types of the fields of {@link Activation}. */
export const ActivationShape: Shape = {
  name: "Activation",
  fields: [
    ["designatedLeader", "long", "sid"],
  ],
};
/** The shape, reader and writer of {@link Activation}. */
export const ActivationCodec: Codec<Activation> = { shape: ActivationShape, read: readActivation, write: writeActivation };

/** The codecs of all these records. */
export const quorumCodecs: readonly Codec<unknown>[] = [
  QuorumPacketCodec,
  QuorumAuthPacketCodec,
  LearnerInfoCodec,
  LeaderInfoCodec,
  AckEpochCodec,
  SessionTouchCodec,
  RevalidateRequestCodec,
  RevalidateReplyCodec,
  ForwardedHeaderCodec,
  ActivationCodec,
];
