// The client port: the connect records in both forms, headers, the bodies of all ops, watch events,
// four-letter words (client.md 2 to 4, 6.2). The frames around them are in frames.ts, the tables of
// records in bodies.ts, multi in multi.ts. Sessions and the order of requests are not handled here.
//
// Must agree with Java's ClientCnxn and ZooKeeperServer.

import { isFault } from "../../base/errors.ts";
import { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec } from "../bytes/shape.ts";
import * as records from "../records/client.ts";
import type { ConnectRequest, ConnectResponse } from "../records/client.ts";
import type { ReplyHeader, RequestHeader, WatcherEvent } from "../records/client.ts";
import { OpCode, Xid } from "../txn/opcodes.ts";
import {
  requestCodec,
  type RequestOp,
  type RequestRecords,
  REQUESTS,
  responseCodec,
} from "./bodies.ts";
import * as multi from "./multi.ts";

export type { RequestOp, RequestRecords, ResponseOp, ResponseRecords } from "./bodies.ts";
export {
  type MultiPart,
  type MultiRequest,
  type MultiResponse,
  type MultiResult,
  partHeader,
  readMultiRequest,
  readMultiResponse,
  writeMultiRequest,
  writeMultiResponse,
} from "./multi.ts";

// ---- connecting ---------------------------------------------------------------------------------

/**
 * Reads a connect request. `readOnly` is null when the client did not send the flag, as clients
 * before
 * 3.4; then the response must not have it either. `passwd` is a view.
 */
export function readConnectRequest(
  input: Input,
): { request: ConnectRequest; readOnly: boolean | null } {
  const request = records.readConnectRequest(input);
  return { request, readOnly: input.left > 0 ? input.boolean() : null };
}

export function writeConnectRequest(
  out: Output,
  request: ConnectRequest,
  readOnly: boolean | null,
): void {
  records.writeConnectRequest(out, request);
  if (readOnly !== null) out.boolean(readOnly);
}

/** Reads a connect response; `readOnly` is null when the server did not send the flag. */
export function readConnectResponse(
  input: Input,
): { response: ConnectResponse; readOnly: boolean | null } {
  const response = records.readConnectResponse(input);
  return { response, readOnly: input.left > 0 ? input.boolean() : null };
}

export function writeConnectResponse(
  out: Output,
  response: ConnectResponse,
  readOnly: boolean | null,
): void {
  records.writeConnectResponse(out, response);
  if (readOnly !== null) out.boolean(readOnly);
}

// ---- bodies -------------------------------------------------------------------------------------

/** What follows a header. Buffers in records are views of the frame. */
export type Body<M> =
  | { readonly kind: "none" }
  | { readonly kind: "record"; readonly codec: Codec<unknown>; readonly record: unknown }
  | { readonly kind: "multi"; readonly multi: M }
  /** Bytes without a known record: an unknown op, or deleteContainer before 3.9. */
  | { readonly kind: "raw"; readonly bytes: Uint8Array };
/** What follows the header of a request. */
export type RequestBody = Body<multi.MultiRequest>;
/** What follows the header of a reply. */
export type ResponseBody = Body<multi.MultiResponse>;

const isMulti = (op: number): boolean => op === OpCode.multi || op === OpCode.multiRead;

/** The request record of an op that is known at compile time. */
export const readRequestRecord = <O extends RequestOp>(input: Input, op: O): RequestRecords[O] =>
  REQUESTS[op].read(input);

/**
 * The body of a request, as a client sends it and as a REQUEST packet forwards it.
 *
 * Faults: SHORT, LENGTH, UNKNOWN_TYPE (an op that a multi cannot contain).
 */
export function readRequestBody(input: Input, op: number): RequestBody {
  if (isMulti(op)) return { kind: "multi", multi: multi.readMultiRequest(input) };
  const codec = requestCodec(op);
  if (codec !== null && !(op === OpCode.deleteContainer && !isTextRecord(input))) {
    return { kind: "record", codec, record: codec.read(input) };
  }
  return rest(input);
}

/** The body of a successful reply to `op`. */
export function readResponseBody(input: Input, op: number): ResponseBody {
  if (isMulti(op)) return { kind: "multi", multi: multi.readMultiResponse(input) };
  const codec = responseCodec(op);
  if (codec !== null) return { kind: "record", codec, record: codec.read(input) };
  return rest(input);
}

/**
 * What may follow an error: the token of a refused SASL step, or the results that a multiRead had
 * before it failed (client.md 3.1). Clients ignore it. It is decoded so that the dissector can name
 * every byte.
 */
function readErrorBody(input: Input, op: number): ResponseBody {
  if (input.left === 0) return { kind: "none" };
  const start = input.at;
  try {
    if (op === OpCode.sasl || isMulti(op)) return readResponseBody(input, op);
  } catch (error) {
    if (!isFault(error)) throw error;
    input.at = start;
  }
  return rest(input);
}

export function writeRequestBody(out: Output, body: RequestBody): void {
  if (body.kind === "record") body.codec.write(out, body.record);
  else if (body.kind === "multi") multi.writeMultiRequest(out, body.multi.parts, body.multi.end);
  else if (body.kind === "raw") out.raw(body.bytes);
}

export function writeResponseBody(out: Output, body: ResponseBody): void {
  if (body.kind === "record") body.codec.write(out, body.record);
  else if (body.kind === "multi") multi.writeMultiResponse(out, body.multi.parts, body.multi.end);
  else if (body.kind === "raw") out.raw(body.bytes);
}

function rest(input: Input): Body<never> {
  return input.left === 0 ? { kind: "none" } : { kind: "raw", bytes: input.take(input.left) };
}

/** Since 3.9 deleteContainer has a record; before, its body was the path without a length. */
function isTextRecord(input: Input): boolean {
  if (input.left < 4) return false;
  const length = input.int();
  input.at -= 4;
  return Math.max(0, length) === input.left - 4;
}

// ---- whole frames -------------------------------------------------------------------------------

/** A message from a client after the connect request. */
export interface RequestFrame {
  /** The xid and the op. */
  readonly header: RequestHeader;
  /** The record of that op. */
  readonly body: RequestBody;
  /** Bytes after the body. Every reader ignores them (client.md 1.1). */
  readonly tail: Uint8Array;
}

/** A message from a server after the connect response. */
export type ReplyFrame =
  | {
    readonly kind: "event";
    readonly header: ReplyHeader;
    readonly event: WatcherEvent;
    readonly tail: Uint8Array;
  }
  | {
    readonly kind: "reply";
    readonly header: ReplyHeader;
    readonly body: ResponseBody;
    readonly tail: Uint8Array;
  };

/** Decodes a whole request frame. For decoders and tests; a server reads header and body itself. */
export function parseRequest(frame: Uint8Array): RequestFrame {
  const input = new Input(frame);
  const header = records.readRequestHeader(input);
  const body = readRequestBody(input, header.type);
  return { header, body, tail: input.take(input.left) };
}

export function writeRequest(out: Output, request: RequestFrame): void {
  records.writeRequestHeader(out, request.header);
  writeRequestBody(out, request.body);
  out.raw(request.tail);
}

/**
 * Decodes a frame from a server. `op` is the op of the oldest unanswered request. If it is null,
 * the request was not seen and the body stays raw. Watch events and pings are recognised by their
 * xid.
 */
export function parseReply(frame: Uint8Array, op: number | null): ReplyFrame {
  const input = new Input(frame);
  const header = records.readReplyHeader(input);
  if (header.xid === Xid.watchEvent) {
    const event = records.readWatcherEvent(input);
    return { kind: "event", header, event, tail: input.take(input.left) };
  }
  const body = header.xid === Xid.ping || op === null
    ? rest(input)
    : header.err === 0
    ? readResponseBody(input, op)
    : readErrorBody(input, op);
  return { kind: "reply", header, body, tail: input.take(input.left) };
}

export function writeReply(out: Output, reply: ReplyFrame): void {
  records.writeReplyHeader(out, reply.header);
  if (reply.kind === "event") records.writeWatcherEvent(out, reply.event);
  else writeResponseBody(out, reply.body);
  out.raw(reply.tail);
}

/** Writes header and record of a request whose op is known at compile time. */
export function writeRequestOf<O extends RequestOp>(
  out: Output,
  xid: number,
  op: O,
  record: RequestRecords[O],
): void {
  records.writeRequestHeader(out, { xid, type: op });
  REQUESTS[op].write(out, record);
}

/** SyncConnected: the only state that servers send in an event. */
export const EVENT_STATE = 3;

/** Writes a watch event; `zxid` is −1 from servers before 3.9 (client.md 3.5). */
export function writeWatchEvent(out: Output, zxid: bigint, type: number, path: string): void {
  records.writeReplyHeader(out, { xid: Xid.watchEvent, zxid, err: 0 });
  records.writeWatcherEvent(out, { type, state: EVENT_STATE, path });
}

// ---- four-letter words --------------------------------------------------------------------------

/** The commands of all releases (operations.md 2.1). The answer is plain text; then we close. */
export const FOUR_LETTER_WORDS: readonly string[] = [
  ..."conf cons crst dirs dump envi gtmk hash isro mntr ruok".split(" "),
  ..."srst srvr stat stmk wchc wchp wchs".split(" "),
];
/**
 * A zkpeer puts its self-test report before `srvr` if eight more bytes come with the word: this
 * constant and an int. It repeats the tests whose results are older than so many ms; none if the
 * int is negative.
 */
export const SELF_TEST_REQUEST = 0x01000000;
const WORDS: ReadonlySet<string> = new Set(FOUR_LETTER_WORDS);

/** True when a word of FrameSplitter.peekWord() is a command and not the length of a frame. */
export const isFourLetterWord = (word: string | null): word is string =>
  word !== null && WORDS.has(word);

/** First int of a connection that telnet closes; a command without an answer. */
export const TELNET_CLOSE = 0xfff4fffd | 0;
/** `stmk` is followed by this many bytes: the new trace mask. */
export const STMK_MASK_BYTES = 8;
