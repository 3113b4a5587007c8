// The messages of the client port: how the decoder recognises them anywhere in a stream, and which
// ops it treats alike.

import { WatcherEventShape } from "../../../codec/records/client.ts";
import type { Shape } from "../../../codec/bytes/shape.ts";
import { EventType } from "../../../server/tree/watches.ts";
import { ErrorCode, errorName, OpCode, Xid } from "../../../codec/txn/opcodes.ts";
import { requestCodec, responseCodec } from "../../../codec/wire/bodies.ts";
import { partCodec, resultCodec } from "../../../codec/wire/multi.ts";
import { i32 } from "../packets/bytes.ts";
import { failedPart, isMulti, PART_HEADER, textAt } from "./parts.ts";
import { EPOCH_MAX, fills, LENGTH_MAX, NEED, walk } from "./shapes.ts";

/** The number under which connect requests are counted; no op has it. */
export const CONNECT_OP = 108;

/** Length, xid and op; length, xid, zxid and error. */
export const REQUEST_HEADER = 12;
export const REPLY_HEADER = 20;

/** Requests whose body does not begin with a path. */
export const PATHLESS: ReadonlySet<number> = new Set([
  OpCode.ping,
  OpCode.closeSession,
  OpCode.multi,
  OpCode.multiRead,
  OpCode.auth,
  OpCode.setWatches,
  OpCode.setWatches2,
  OpCode.sasl,
  OpCode.whoAmI,
  OpCode.reconfig,
]);

export const isReadOfAZnode = (op: number): boolean =>
  op === OpCode.getData || op === OpCode.exists || op === OpCode.getChildren ||
  op === OpCode.getChildren2;

/** Whether a server closes the connection after this error (client.md 2.7). */
export const isFatal = (error: number): boolean =>
  error === ErrorCode.AUTHFAILED || error === ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH ||
  error === ErrorCode.UNIMPLEMENTED;

/** Why a multi has failed, from the results at `at`; 0 if it has not. */
export function errorOfMulti(bytes: Uint8Array, at: number, end: number): number {
  const part = failedPart(bytes, at, end);
  return part < 0 ? 0 : i32(bytes, at + part * (PART_HEADER + 4) + PART_HEADER);
}

/** The user of a digest or DIGEST-MD5 login, from the request's body. Kerberos encrypts its user. */
export function loginOf(op: number, bytes: Uint8Array, at: number, end: number): string | null {
  if (op === OpCode.sasl) {
    return /(?:^|,)username="([^"]{1,100})"/.exec(textAt(bytes, at, end) ?? "")?.[1] ?? null;
  }
  const scheme = "digest";
  if (textAt(bytes, at + 4, end) !== scheme) return null;
  // Without a colon, all of it may be a password.
  return /^([^:]{1,100}):/.exec(textAt(bytes, at + 8 + scheme.length, end) ?? "")?.[1] ?? null;
}

const EVENT_NAMES: ReadonlyMap<number, string> = new Map([
  [-1, "None"], // a change of the connection's state
  ...Object.entries(EventType).map(([name, type]): [number, string] => [type, name]),
]);

export const eventName = (type: number): string => EVENT_NAMES.get(type) ?? `event${type}`;

// ---- connect messages, which have no header ----------------------------------------------------

/**
 * A connect request: protocol version 0, a password of 16 bytes, perhaps a flag, and nothing else.
 * Some clients ask for a new session without a password; then the timeout must be plausible,
 * because notifications of old servers look similar.
 */
export function isConnectRequest(bytes: Uint8Array, at: number, end: number): boolean {
  if (end - at < 32) return false;
  const length = i32(bytes, at);
  const password = i32(bytes, at + 28);
  if (password < -1 || password > 1024) return false;
  const size = 28 + Math.max(0, password);
  if (length !== size && length !== size + 1) return false;
  if (length === size + 1 && at + 4 + length <= end && bytes[at + 3 + length] > 1) return false;
  if (i32(bytes, at + 4) !== 0) return false;
  const isNew = i32(bytes, at + 20) === 0 && i32(bytes, at + 24) === 0;
  return password === 16 || (isNew && i32(bytes, at + 16) >= 100);
}

/** True while these first bytes may become a connect request. */
export function mayBeConnectRequest(bytes: Uint8Array, at: number, end: number): boolean {
  const length = i32(bytes, at);
  const isFrame = length >= 28 && length <= 1056;
  return isFrame && end - at < 32 && (end - at < 8 || i32(bytes, at + 4) === 0);
}

/**
 * The beginning of a connect request whose rest was cut off. Its protocol version 0 is in the place
 * of a request's xid, and no request has xid 0.
 */
export const isCutConnect = (bytes: Uint8Array, at: number, end: number): boolean =>
  end - at >= 8 && end - at < 32 && i32(bytes, at + 4) === 0;

/** A connect response: protocol version 0 and a password of 16 bytes, perhaps a flag. */
export function isConnectResponse(bytes: Uint8Array, at: number, end: number): boolean {
  if (end - at < 24) return false;
  const length = i32(bytes, at);
  return (length === 36 || length === 37) && i32(bytes, at + 4) === 0 && i32(bytes, at + 20) === 16;
}

// ---- requests and replies in mid-stream ---------------------------------------------------------

const BODILESS: ReadonlySet<number> = new Set([
  OpCode.ping,
  OpCode.whoAmI,
  OpCode.closeSession,
]);

/** True when `op` is one that a client may send. */
const isRequestOp = (op: number): boolean =>
  BODILESS.has(op) || isMulti(op) || (op > 0 && requestCodec(op) !== null);

const isLength = (length: number, least: number): boolean =>
  length >= least && length <= LENGTH_MAX;

/** Xids count up from 1; lower ones are special. */
const isXid = (xid: number): boolean => xid >= Xid.setWatches && xid !== 0;

/** An unfinished message is checked again with each segment, so only this much of it is read. */
const HEAD_MAX = 4096;
const checkedEnd = (at: number, end: number, stop: number): number =>
  stop <= end ? end : Math.min(end, at + HEAD_MAX);

/** Size of a client's request at `at`; 0: none, -1: perhaps. */
export function checkRequest(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < REQUEST_HEADER) return end - at >= 4 && !isLength(i32(bytes, at), 8) ? 0 : -1;
  const length = i32(bytes, at);
  const xid = i32(bytes, at + 4);
  const op = i32(bytes, at + 8);
  if (!isLength(length, 8) || !isXid(xid) || !isRequestOp(op)) return 0;
  const body = at + REQUEST_HEADER;
  const stop = at + 4 + length;
  const codec = requestCodec(op);
  const fits = codec !== null
    ? fills(codec.shape, bytes, body, checkedEnd(at, end, stop), stop)
    : isMulti(op)
    ? partsFit(partCodec, bytes, body, checkedEnd(at, end, stop), stop)
    : stop === body;
  if (!fits) return 0;
  return stop <= end ? 4 + length : -1;
}

/** Size of a server's reply or watch event at `at`; 0: none, -1: perhaps. */
export function checkReply(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < REPLY_HEADER) return end - at >= 4 && !isLength(i32(bytes, at), 16) ? 0 : -1;
  const length = i32(bytes, at);
  if (!isLength(length, 16)) return 0;
  const xid = i32(bytes, at + 4);
  const high = i32(bytes, at + 8);
  const low = i32(bytes, at + 12);
  const error = i32(bytes, at + 16);
  if (!isXid(xid) || (error !== 0 && !isError(error))) return 0;
  if (high < -1 || high > EPOCH_MAX || (high === -1 && low !== -1)) return 0;
  // Zeros are in every protocol; only auth and SASL are answered without a zxid (client.md 3.5).
  if (xid > 0 && high === 0 && low === 0) return 0;
  const body = at + REPLY_HEADER;
  const stop = at + 4 + length;
  const fits = xid === Xid.watchEvent
    ? error === 0 && eventFits(bytes, body, end, stop)
    : error !== 0
    ? length === 16 || length === 20
    : replyFits(bytes, body, checkedEnd(at, end, stop), stop);
  if (!fits) return 0;
  return stop <= end ? 4 + length : -1;
}

const isError = (code: number): boolean => code < 0 && !errorName(code).startsWith("error");

/** KeeperState.SyncConnected: the only state of an event about a node. */
const CONNECTED_STATE = 3;
const EVENT_TYPE_MAX = 7;

function eventFits(bytes: Uint8Array, at: number, end: number, stop: number): boolean {
  if (!fills(WatcherEventShape, bytes, at, end, stop)) return false;
  return end - at < 8 ||
    (i32(bytes, at) >= -1 && i32(bytes, at) <= EVENT_TYPE_MAX &&
      i32(bytes, at + 4) === CONNECTED_STATE);
}

/** The possible bodies of replies, each shape once. */
const REPLIES: readonly Shape[] = [
  OpCode.exists,
  OpCode.create,
  OpCode.getData,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.create2,
  OpCode.getACL,
  OpCode.getAllChildrenNumber,
  OpCode.whoAmI,
].flatMap((op) => responseCodec(op)?.shape ?? []);

/** The op is not known here, so the body may be that of any op. */
function replyFits(bytes: Uint8Array, at: number, end: number, stop: number): boolean {
  if (stop === at) return true;
  return REPLIES.some((shape) => fills(shape, bytes, at, end, stop)) ||
    partsFit(resultCodec, bytes, at, end, stop);
}

/** A multi: headers with their records; the last header says that it is the last. */
function partsFit(
  codecOf: (type: number) => { readonly shape: Shape } | null | undefined,
  bytes: Uint8Array,
  at: number,
  end: number,
  stop: number,
): boolean {
  let next = at;
  while (next + PART_HEADER <= stop) {
    if (next + PART_HEADER > end) return true;
    const type = i32(bytes, next);
    if (bytes[next + 4] === 1) return type === -1 && next + PART_HEADER === stop;
    const codec = codecOf(type);
    if (codec === undefined || bytes[next + 4] !== 0) return false;
    next += PART_HEADER;
    if (codec === null) continue;
    next = walk(codec.shape, undefined, bytes, next, end, stop);
    if (next < 0) return next === NEED;
  }
  return false;
}
