// The data in the packets of the learner port (quorum.md 4, 5.3, 7.2, 7.10, 8.6): readers for every
// type, and writers that put frequent packets straight into a link's buffer. packets.ts makes the
// others, learner.ts reads the stream, and lib/server/zab decides their order and meaning.
//
// Must agree with Java's Leader, Learner, LearnerHandler and Follower.

import { Fault } from "../../base/errors.ts";
import type { SessionId, Sid, Zxid } from "../../base/ids.ts";
import { decodeText, Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Id } from "../records/data.ts";
import { writeId } from "../records/data.ts";
import {
  type ForwardedHeader,
  type LearnerInfo,
  type QuorumPacket,
  readForwardedHeader,
  readRevalidateReply,
  readRevalidateRequest,
  readSessionTouch,
  type RevalidateReply,
  type RevalidateRequest,
  type SessionTouch,
  writeForwardedHeader,
  writeQuorumAuthPacket,
} from "../records/quorum.ts";
import { PacketType } from "../txn/opcodes.ts";
import { decodeTxn, type Txn } from "../txn/txn.ts";
import { readRequestBody, type RequestBody, writeRequestBody } from "./client.ts";
import { PAYLOAD_FORMS } from "./forms.ts";
import { AUTH_MAGIC } from "./learner.ts";
import { NO_ZXID } from "./packets.ts";

/**
 * Bytes of LearnerInfo: only the sid (3.3.x), with the protocol (3.4.x), with the config (3.5+).
 */
export type LearnerInfoSize = 8 | 12 | 20;

/** The config text is plain UTF-8, unlike the strings of records. */
const encoder = new TextEncoder();

// ---- writing ------------------------------------------------------------------------------------

/** Writes a packet without data: ACK, COMMIT, DIFF, TRUNC, SNAP, a leader's PING, and so on. */
export function writeBare(out: Output, type: PacketType, zxid: Zxid): void {
  out.int(type);
  out.long(zxid);
  out.int(-1);
  out.int(-1);
}

/** The same for one or more consecutive zxids. It counts in words, since bigints are slow. */
export function writeBareRun(out: Output, type: PacketType, first: Zxid, count: number): void {
  const zxidAt = out.size + 4;
  writeBare(out, type, first);
  let hi = out.dataView.getInt32(zxidAt);
  let lo = out.dataView.getInt32(zxidAt + 4);
  for (let i = 1; i < count; i++) {
    lo = (lo + 1) | 0;
    if (lo === 0) hi += 1;
    writeBareWords(out, type, hi, lo);
  }
}

/** One such packet with the zxid as two signed words, for ACK, COMMIT and PING. */
export function writeBareWords(out: Output, type: PacketType, hi: number, lo: number): void {
  out.int(type);
  out.words(hi, lo);
  out.int(-1);
  out.int(-1);
}

/** Writes type and zxid and reserves the length of the data; finish with {@link closeData}. */
function openData(out: Output, type: PacketType, zxid: Zxid): number {
  out.int(type);
  out.long(zxid);
  return out.reserve();
}

function closeData(out: Output, length: number, authinfo: readonly Id[] | null = null): void {
  out.patchLength(length);
  out.vector(authinfo, writeId);
}

function writeLearnerInfoPart(out: Output, info: LearnerInfo, size: LearnerInfoSize): void {
  out.long(info.serverid);
  if (size >= 12) out.int(info.protocolVersion);
  if (size >= 20) out.long(info.configVersion);
}

/** PROPOSAL or INFORM with the bytes of a txn. */
export function writeTxnPacket(
  out: Output,
  type: typeof PacketType.PROPOSAL | typeof PacketType.INFORM,
  zxid: Zxid,
  txn: Uint8Array,
): void {
  out.int(type);
  out.long(zxid);
  out.buffer(txn);
  out.int(-1);
}

/**
 * By this id in a PING, one of our followers tells a zkpeer leader that its disk is low. Java's
 * leaders ignore the authinfo of a PING, and Java's followers send the leader's own back.
 */
const DISK_LOW: Id = { scheme: "zkpeer", id: "disk-low" };
/** The same for the memory of its tree. */
const MEMORY_LOW: Id = { scheme: "zkpeer", id: "memory-low" };

/**
 * By this id in an ACKEPOCH, one of our followers says that a TRUNC leaves nothing in its tree. So
 * it needs no snapshot after an unfinished sync (quorum.md 6.11). Java's leaders ignore it.
 */
export const CUTS_EXACTLY: Id = { scheme: "zkpeer", id: "cuts-exactly" };

/**
 * By this id in an ACKEPOCH, one of our observers says that its history is on disk before an ACK of
 * NEWLEADER that counts. So it needs no snapshot when an open reconfig promotes it (reconfig.md 3).
 */
export const STORES_FIRST: Id = { scheme: "zkpeer", id: "stores-first" };

const says = (what: Id) => ({ authinfo }: QuorumPacket): boolean =>
  authinfo?.some(({ scheme, id }) => scheme === what.scheme && id === what.id) === true;

export const saysDiskLow = says(DISK_LOW);
export const saysMemoryLow = says(MEMORY_LOW);
export const saysCutsExactly = says(CUTS_EXACTLY);
export const saysStoresFirst = says(STORES_FIRST);

/** A learner's answer to a PING, with the zxid of that PING. No sessions: empty data, not null. */
export function writePingReply(
  out: Output,
  zxid: Zxid,
  touched: Iterable<readonly [SessionId, number]>,
  isDiskLow = false,
  isMemoryLow = false,
): void {
  const data = openData(out, PacketType.PING, zxid);
  for (const [sessionId, timeoutMs] of touched) {
    out.long(sessionId);
    out.int(timeoutMs);
  }
  const low = [...isDiskLow ? [DISK_LOW] : [], ...isMemoryLow ? [MEMORY_LOW] : []];
  closeData(out, data, low.length > 0 ? low : null);
}

/** A client's request, forwarded to the leader. `body` is the record without its header. */
export function writeForwarded(
  out: Output,
  header: ForwardedHeader,
  body: Uint8Array,
  authinfo: readonly Id[] | null,
): void {
  const data = openData(out, PacketType.REQUEST, NO_ZXID);
  writeForwardedHeader(out, header);
  out.raw(body);
  closeData(out, data, authinfo);
}

/** A SASL packet; `token` holds the bytes of the mechanism. */
export function writeAuth(out: Output, status: number, token: Uint8Array): void {
  writeQuorumAuthPacket(out, { magic: AUTH_MAGIC, status, token });
}

// ---- reading ------------------------------------------------------------------------------------

/** The side that sent a packet: PING and REVALIDATE differ. */
export type Side = "leader" | "learner";

/** The data of a packet, by its type. */
export type Payload =
  /** Data is null. */
  | { readonly kind: "none" }
  | { readonly kind: "learnerInfo"; readonly info: LearnerInfo; readonly size: LearnerInfoSize }
  | { readonly kind: "leaderInfo"; readonly protocolVersion: number }
  | { readonly kind: "ackEpoch"; readonly currentEpoch: number }
  | { readonly kind: "config"; readonly text: string }
  | { readonly kind: "txn"; readonly txn: Txn }
  | { readonly kind: "activate"; readonly leader: Sid }
  | { readonly kind: "activateTxn"; readonly leader: Sid; readonly txn: Txn }
  | { readonly kind: "touched"; readonly sessions: readonly SessionTouch[] }
  | { readonly kind: "revalidate"; readonly request: RevalidateRequest }
  | { readonly kind: "revalidated"; readonly reply: RevalidateReply }
  | { readonly kind: "request"; readonly header: ForwardedHeader; readonly body: RequestBody }
  /** An unknown type, or data in a packet whose type has none. */
  | { readonly kind: "raw"; readonly bytes: Uint8Array };

/**
 * Decodes the data of any packet. Bytes after the last field are ignored, as in Java.
 *
 * Faults: SHORT, LENGTH, UNKNOWN_TYPE. Txns are copied out of the packet; other bytes are views.
 */
export function readPayload(packet: QuorumPacket, from: Side): Payload {
  const { type, data } = packet;
  if (data === null) return { kind: "none" };
  const input = new Input(data);
  switch (PAYLOAD_FORMS[type as keyof typeof PAYLOAD_FORMS]) {
    case "learnerInfo":
      return { kind: "learnerInfo", ...readLearnerInfo(data) };
    case "leaderInfo":
      return { kind: "leaderInfo", protocolVersion: input.int() };
    case "ackEpoch":
      return { kind: "ackEpoch", currentEpoch: input.int() };
    case "config":
      return { kind: "config", text: readConfigText(data) };
    case "txn":
      return { kind: "txn", txn: decodeTxn(data.slice()) };
    case "activate":
      return { kind: "activate", leader: input.long() };
    case "activateTxn":
      return { kind: "activateTxn", leader: input.long(), txn: decodeTxn(data.slice(8)) };
    case "touched":
      if (from === "leader") break;
      return { kind: "touched", sessions: readTouched(data) };
    case "revalidate":
      return from === "learner"
        ? { kind: "revalidate", request: readRevalidateRequest(input) }
        : { kind: "revalidated", reply: readRevalidateReply(input) };
    case "request": {
      const header = readForwardedHeader(input);
      return { kind: "request", header, body: readRequestBody(input, header.type) };
    }
  }
  return { kind: "raw", bytes: data };
}

/**
 * What a learner says about itself. Missing fields get Java's defaults: protocol version 1, config
 * version 0. Data shorter than a sid is a Fault SHORT.
 */
export function readLearnerInfo(
  data: Uint8Array,
): { info: LearnerInfo; size: LearnerInfoSize } {
  const input = new Input(data);
  const serverid = input.long();
  const size = data.length >= 20 ? 20 : data.length >= 12 ? 12 : 8;
  const protocolVersion = size >= 12 ? input.int() : 1;
  const configVersion = size >= 20 ? input.long() : 0n;
  return { info: { serverid, protocolVersion, configVersion }, size };
}

/** Sessions in a learner's PING. A partial entry is a Fault SHORT; Java closes the link as well. */
export function readTouched(data: Uint8Array): SessionTouch[] {
  const input = new Input(data);
  const sessions: SessionTouch[] = [];
  while (input.left > 0) sessions.push(readSessionTouch(input));
  return sessions;
}

/** Config text of NEWLEADER. */
export const readConfigText = (data: Uint8Array): string => decodeText(data, 0, data.length);

/** A REQUEST's header, and its body as a view. Faults: SHORT. */
export function readForwarded(
  data: Uint8Array | null,
): { header: ForwardedHeader; body: Uint8Array } {
  if (data === null) throw new Fault("SHORT", "a REQUEST without data", { where: "learner port" });
  const input = new Input(data);
  return { header: readForwardedHeader(input), body: input.take(input.left) };
}

// ---- encoding decoded payloads ------------------------------------------------------------------

/** Writes the data of a packet from its decoded form. Null stays null, empty stays empty. */
export function writePayload(out: Output, payload: Payload): void {
  switch (payload.kind) {
    case "none":
      return;
    case "learnerInfo":
      return writeLearnerInfoPart(out, payload.info, payload.size);
    case "leaderInfo":
      return out.int(payload.protocolVersion);
    case "ackEpoch":
      return out.int(payload.currentEpoch);
    case "config":
      return out.raw(encoder.encode(payload.text));
    case "txn":
      return out.raw(payload.txn.bytes);
    case "activate":
      return out.long(payload.leader);
    case "activateTxn":
      out.long(payload.leader);
      return out.raw(payload.txn.bytes);
    case "touched":
      for (const { sessionId, timeout } of payload.sessions) {
        out.long(sessionId);
        out.int(timeout);
      }
      return;
    case "revalidate":
      out.long(payload.request.sessionId);
      return out.int(payload.request.timeout);
    case "revalidated":
      out.long(payload.reply.sessionId);
      return out.boolean(payload.reply.valid);
    case "request":
      writeForwardedHeader(out, payload.header);
      return writeRequestBody(out, payload.body);
    case "raw":
      return out.raw(payload.bytes);
  }
}
