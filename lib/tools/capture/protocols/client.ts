// A client's connection: the connect exchange, requests with their replies, watch events. Replies
// come in the order of requests (client.md 3.6), except for auth and SASL, which are answered at
// once. A reply whose request was not captured is never given to another request.

import type { SessionId } from "../../../base/ids.ts";
import { decodeText } from "../../../codec/bytes/input.ts";
import { ErrorCode, errorName, isWrite, OpCode, opName, Xid } from "../../../codec/txn/opcodes.ts";
import { parentOf } from "../../../server/tree/paths.ts";
import { type Message, PART_FAILED, type Protocol } from "../message.ts";
import { i32, i64 } from "../packets/bytes.ts";
import { NO_BYTES, type Piece, type Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import { NO_PATH, OTHER_PATH } from "../paths.ts";
import type { Exchange } from "../state.ts";
import {
  checkReply,
  checkRequest,
  CONNECT_OP,
  errorOfMulti,
  eventName,
  isConnectRequest,
  isConnectResponse,
  isCutConnect,
  isFatal,
  isReadOfAZnode,
  loginOf,
  mayBeConnectRequest,
  PATHLESS,
  REPLY_HEADER,
  REQUEST_HEADER,
} from "./client_messages.ts";
import { FramedConversation } from "./conversation.ts";
import { type ClientConnection, type ConversationHandler, RUN_NS, SLOW_NS } from "./handler.ts";
import {
  bulkOf,
  dataBytesAt,
  failedPart,
  isCreate,
  isEphemeralMode,
  isMulti,
  requestParts,
} from "./parts.ts";
import { type Asked, PendingRequests, Trait, TRAIT_BITS } from "./pending.ts";
import type { Opening, ProtocolDefinition, Sign } from "./protocol.ts";
import { Repeats } from "./repeats.ts";
import { LARGE_MIN, Tally } from "./tally.ts";
import { asksForWatch, isArming, Watches } from "./watches.ts";

const CONNECT_REQUEST: Sign = { role: "client", why: "a connect request" };
const CONNECT_RESPONSE: Sign = { role: "server", why: "a connect response" };

export const client: ProtocolDefinition = {
  name: "client",
  port: 2181,
  start(bytes, start, end) {
    if (isConnectRequest(bytes, start, end)) return CONNECT_REQUEST;
    if (isConnectResponse(bytes, start, end)) return CONNECT_RESPONSE;
    return mayBeConnectRequest(bytes, start, end) ? "more" : null;
  },
  messages: [
    { role: "client", why: "a request", check: checkRequest, least: 1 },
    { role: "server", why: "a reply", check: checkReply, least: 1, isWeak: true },
  ],
  open: (opening) => new ClientConversation(opening),
};

/** The longest frame that is accepted in step. The servers' own limit is a setting. */
const FRAME_MAX = 1 << 28;
/** With more requests waiting, as in a capture of one direction, the parts of a multi are not kept. */
const PENDING_MULTIS_MAX = 1024;
/** Length of a connect response that says whether the server is read-only. */
const CONNECT_RESPONSE_WITH_FLAG = 41;
/** The highest number of a sequential name, and the first one after its overflow. */
const LAST_NUMBERS = /214748364[78]$/;

export class ClientConversation extends FramedConversation implements ClientConnection {
  readonly protocol: Protocol = "client";
  readonly pending = new PendingRequests();
  readonly tally = new Tally();
  session: SessionId | null = this.conn.knownSession;
  readonly #handler: ConversationHandler;
  readonly #clientSide: Side;
  readonly #watches = new Watches();
  readonly #repeats = new Repeats((repeat) => this.#handler.repeated(this, repeat));
  /** The next message of that side is its first. */
  readonly #isFirst: [boolean, boolean] = [true, true];
  /** Requests were lost: a reply with a special xid may belong to one of them. */
  #isUncertain: boolean;
  /** After a slow read, quick ones are reported too, because they show that it was an exception. */
  #readsMatterUntil = -Infinity;
  /** The last ephemeral sequential znode that it has created, and the sibling that it watches. */
  #queue: { readonly own: string; watched: string | null } | null = null;
  #hasEventXid = false;
  #connectTime = NaN;
  /** Number of the connect request. */
  #connect: number | null = null;
  readonly #exchange: Exchange = {
    op: 0,
    error: 0,
    latency: NaN,
    path: NO_PATH,
    time: NaN,
    zxidHigh: 0,
    zxidLow: 0,
    requestBytes: 0,
    replyBytes: 0,
    isWatch: false,
    isEphemeral: false,
    dataBytes: 0,
    parts: null,
    failedPart: -1,
  };

  constructor(opening: Opening) {
    super(opening);
    this.#handler = opening.handler;
    this.#clientSide = opening.conn.clientSide;
    this.#isUncertain = !opening.inStep[this.#clientSide];
  }

  override lost(side: Side, length: number, why: LossReason, time: number): void {
    if (side === this.#clientSide) this.#isUncertain = true;
    else this.pending.doubt();
    super.lost(side, length, why, time);
  }

  override close(time: number): void {
    super.close(time);
    this.#repeats.end();
    this.#handler.left(this);
    this.state.counter?.left?.(this.conn);
    this.#countDropped();
    if (!Number.isNaN(this.#connectTime) && this.tally.timeoutMs === null) {
      this.state.counter?.unanswered(this.conn, CONNECT_OP);
    }
    for (let i = 0; i < this.pending.size; i++) {
      this.state.counter?.unanswered(this.conn, this.pending.opAt(i));
    }
    // The session may refer to this object for hours; it needs only times and ops.
    this.pending.forgetDetails();
    this.#watches.clear();
  }

  /** A server hangs up on a request that is too large. Its client then gets CONNECTIONLOSS. */
  #countDropped(): void {
    const { conn, pending, tally: { large } } = this;
    if (large === null || large.isReply || conn.flow.closer !== conn.serverSide) return;
    const at = pending.find(large.xid);
    if (at < 0) return;
    const { op, path, time, length: requestBytes } = large;
    this.state.counter?.dropped?.(conn, {
      ...{ op, path, time, requestBytes, error: ErrorCode.CONNECTIONLOSS, latency: NaN },
      ...{ zxidHigh: 0, zxidLow: 0, replyBytes: 0, isWatch: false, isEphemeral: false },
      parts: pending.detailsAt(at)?.parts ?? null,
      failedPart: -1,
    });
  }

  /** Memory and watches that are kept for later messages. */
  get kept(): number {
    const [one, other] = this.streams;
    return one.kept + other.kept + this.#watches.size;
  }

  // ---- where messages begin and end ----------------------------------------------------------------

  measure(_side: Side, bytes: Uint8Array, at: number, end: number): number {
    if (end - at < 4) return -4;
    const length = i32(bytes, at);
    if (length < 0 || length > FRAME_MAX) return 0;
    return end - at >= 4 + length ? 4 + length : -4 - length;
  }

  sizeOf(_side: Side, bytes: Uint8Array, length: number): number {
    if (length < 4) return 0;
    const size = i32(bytes, 0);
    return size < 0 || size > FRAME_MAX ? 0 : 4 + size;
  }

  check(side: Side, bytes: Uint8Array, at: number, end: number): number {
    if (side !== this.#clientSide) {
      return this.#isFirst[side] && isConnectResponse(bytes, at, end)
        ? 4 + i32(bytes, at)
        : checkReply(bytes, at, end);
    }
    return this.#isFirst[side] && isConnectRequest(bytes, at, end)
      ? 4 + i32(bytes, at)
      : checkRequest(bytes, at, end);
  }

  outOfStep(side: Side): void {
    if (side === this.#clientSide) this.#isUncertain = true;
  }

  override skipped(side: Side, count: number, time: number): void {
    if (side !== this.#clientSide) this.pending.doubt();
    super.skipped(side, count, time);
  }

  // ---- messages ------------------------------------------------------------------------------------

  message(piece: Piece): void {
    const { side, bytes, start, end } = piece;
    this.state.count(this.conn, piece);
    const isFirst = this.#isFirst[side];
    if (isFirst) this.#isFirst[side] = false;
    if (side === this.#clientSide) {
      const isCut = piece.lost > 0 && isCutConnect(bytes, start, end);
      if (isFirst && (isCut || isConnectRequest(bytes, start, end))) this.#connecting(piece);
      else if (end - start < REQUEST_HEADER) this.#malformed(piece);
      else this.#request(piece);
    } else if (isFirst && isConnectResponse(bytes, start, end)) this.#connected(piece);
    else if (end - start < REPLY_HEADER) this.#malformed(piece);
    else if (i32(bytes, start + 4) === Xid.watchEvent && !this.#isReply(piece)) this.#event(piece);
    else this.#reply(piece);
  }

  /** A client whose xids have overflowed also uses that of events. Old events have the zxid -1. */
  #isReply({ bytes, start }: Piece): boolean {
    const { pending } = this;
    return this.#hasEventXid && pending.find(Xid.watchEvent) === 0 && i32(bytes, start + 8) !== -1;
  }

  #malformed(piece: Piece): void {
    if (!this.state.wantsMessages) return;
    const isCut = piece.lost > 0;
    this.state.emit(this.conn, {
      kind: "malformed",
      name: isCut ? "(cut)" : "(malformed)",
      note: isCut ? "its header was lost" : "too short for a header",
      layout: { of: "raw" },
    }, piece);
  }

  #connecting(piece: Piece): void {
    const { bytes, start, end } = piece;
    this.#connectTime = piece.time;
    this.#exchange.requestBytes = piece.size - 4;
    const isCut = end - start < 28;
    this.tally.asked = isCut ? null : i64(bytes, start + 20);
    if (!isCut) this.tally.zxidSeen = i64(bytes, start + 8);
    if (!isCut) this.tally.askedTimeoutMs = i32(bytes, start + 16);
    this.#isUncertain = false;
    if (!this.state.wantsMessages) return;
    const message = this.state.emit(this.conn, {
      kind: "connect",
      name: "connect",
      layout: { of: "connectRequest" },
      session: this.tally.asked,
      zxid: isCut ? null : i64(bytes, start + 8),
      note: isCut ? "" : `timeout ${i32(bytes, start + 16)} ms`,
    }, piece);
    this.#connect = message.n;
  }

  #connected(piece: Piece): void {
    const { bytes, start, end, time } = piece;
    const timeoutMs = i32(bytes, start + 8);
    const session = i64(bytes, start + 12);
    const latency = time - this.#connectTime;
    const isRefused = timeoutMs <= 0;
    const error = isRefused ? ErrorCode.SESSIONEXPIRED : ErrorCode.OK;
    if (!isRefused) this.session = session;
    this.tally.timeoutMs = timeoutMs;
    this.tally.isEnding ||= isRefused;
    const exchange = this.#exchange;
    exchange.op = CONNECT_OP;
    exchange.error = error;
    exchange.latency = latency;
    exchange.path = NO_PATH;
    exchange.time = time;
    exchange.zxidHigh = 0;
    exchange.zxidLow = 0;
    exchange.replyBytes = piece.size - 4;
    this.state.counter?.answered(this.conn, exchange);
    this.conn.traffic.answered(this.#clientSide, latency);
    this.conn.traffic.result(error);
    if (this.state.wantsMessages) {
      this.state.emit(this.conn, {
        kind: "connected",
        name: "connect",
        layout: { of: "connectResponse" },
        session,
        error,
        latency: Number.isNaN(latency) ? null : latency,
        about: this.#connect,
        note: isRefused ? "refused" : `timeout ${timeoutMs} ms`,
      }, piece);
    }
    const hasFlag = piece.size === CONNECT_RESPONSE_WITH_FLAG;
    const isFlagCut = end - start < CONNECT_RESPONSE_WITH_FLAG;
    this.#handler.connected(this, {
      asked: Number.isNaN(latency) ? null : this.tally.asked,
      session,
      timeoutMs,
      isReadOnly: hasFlag && (isFlagCut || bytes[start + CONNECT_RESPONSE_WITH_FLAG - 1] !== 0),
      time,
      latency,
    });
  }

  #request(piece: Piece): void {
    const { bytes, start, end, time } = piece;
    const xid = i32(bytes, start + 4);
    const op = i32(bytes, start + 8);
    const body = start + REQUEST_HEADER;
    const path = PATHLESS.has(op) ? NO_PATH : this.state.paths.numberAt(bytes, body, end);
    this.tally.request(op, path);
    if (op === OpCode.auth || op === OpCode.sasl) {
      this.tally.login ??= loginOf(op, bytes, body, end);
    }
    if (xid === Xid.watchEvent) this.#hasEventXid = true;
    const length = piece.size - 4;
    // The last field says whether a read sets a watch, and has the flags of a create.
    const flags = end - start === piece.size ? bytes[end - 1] : 0;
    let traits = length << TRAIT_BITS | (asksForWatch(op, flags) ? Trait.watch : 0);
    if (op === OpCode.create || op === OpCode.create2) {
      if (isEphemeralMode(flags)) traits |= Trait.ephemeral;
      this.tally.isEphemeral = (flags & 1) !== 0;
      this.tally.isSequential = (flags & 2) !== 0;
    }
    if (this.#queue !== null && path !== NO_PATH) this.#inQueue(op, piece);
    const parts = isMulti(op) ? requestParts(op, bytes, body, end) : null;
    if (length > LARGE_MIN) {
      const about = parts?.length ? this.state.paths.numberOfText(bulkOf(parts)) : path;
      this.tally.large = { isReply: false, xid, op, path: about, length, time };
    }
    let asked: Asked | null = null;
    if (this.state.wantsMessages) {
      const message = this.state.emit(this.conn, {
        kind: "request",
        name: opName(op),
        layout: { of: "request" },
        xid,
        session: this.session,
        path: path === NO_PATH ? null : textOf(bytes, body, end),
        parts,
      }, piece);
      asked = askedBy(message, op);
    }
    const kept = this.pending.size < PENDING_MULTIS_MAX ? parts : null;
    const dataBytes = isCreate(op) ? dataBytesAt(bytes, body, end) : 0;
    const isPlain = asked === null && kept === null && dataBytes === 0;
    const details = isPlain ? null : { asked, parts: kept, dataBytes };
    const dropped = this.pending.push(xid, op, path, time, details, traits);
    if (dropped >= 0) this.state.counter?.unanswered(this.conn, dropped);
    if (op !== OpCode.closeSession) return;
    this.tally.isEnding = true;
    this.#handler.closing(this, xid, time);
  }

  #inQueue(op: number, { bytes, start, end, time }: Piece): void {
    const queue = this.#queue;
    const isWatch = (op === OpCode.getData || op === OpCode.exists) && bytes[end - 1] === 1;
    if (queue === null || !(isWatch || op === OpCode.delete)) return;
    const path = textOf(bytes, start + REQUEST_HEADER, end);
    const isSibling = path !== queue.own && parentOf(path) === parentOf(queue.own);
    if (isWatch ? !isSibling : path !== queue.own) return;
    queue.watched = isWatch ? path : null;
    this.#handler.queued(this.conn, queue.own, queue.watched, time);
    if (!isWatch) this.#queue = null;
  }

  #reply(piece: Piece): void {
    const { bytes, start, time } = piece;
    const xid = i32(bytes, start + 4);
    const high = i32(bytes, start + 8);
    const low = i32(bytes, start + 12);
    const code = i32(bytes, start + 16);
    const { pending, state } = this;
    const at = pending.find(xid);
    const op = at < 0 ? null : pending.opAt(at);
    // The header of a failed multi has no error.
    const hasParts = op === OpCode.multi && code === 0;
    const error = hasParts ? errorOfMulti(bytes, start + REPLY_HEADER, piece.end) : code;
    const isSure = at >= 0 && (xid > 0 || (!this.#isUncertain && !pending.isSecond(at)));
    const latency = isSure ? time - pending.timeAt(at) : NaN;
    const details = at < 0 ? null : pending.detailsAt(at);
    if (op !== null) {
      this.conn.traffic.answered(this.#clientSide, latency);
      if (op !== OpCode.ping) this.conn.traffic.result(error);
      const traits = pending.traitsAt(at);
      const exchange = this.#exchange;
      exchange.op = op;
      exchange.error = error;
      exchange.latency = latency;
      exchange.path = pending.pathAt(at);
      exchange.time = time;
      exchange.zxidHigh = high;
      exchange.zxidLow = low;
      exchange.requestBytes = traits >>> TRAIT_BITS;
      exchange.replyBytes = piece.size - 4;
      exchange.isWatch = (traits & Trait.watch) !== 0;
      exchange.isEphemeral = (traits & Trait.ephemeral) !== 0;
      exchange.dataBytes = details?.dataBytes ?? 0;
      exchange.parts = details?.parts ?? null;
      exchange.failedPart = error === code
        ? -1
        : failedPart(bytes, start + REPLY_HEADER, piece.end);
      state.counter?.answered(this.conn, exchange);
    }
    const request = details?.asked ?? null;
    if (state.wantsMessages) {
      state.emit(this.conn, {
        kind: "reply",
        name: op === null ? xid === Xid.ping ? "ping" : "(unseen request)" : opName(op),
        layout: { of: "reply", op },
        xid,
        session: this.session,
        zxid: i64(bytes, start + 8),
        path: request?.path ?? null,
        parts: details?.parts,
        error: code,
        note: error === code ? "" : `${PART_FAILED} ${errorName(error)}`,
        latency: Number.isNaN(latency) ? null : latency,
        about: request?.n ?? null,
      }, piece);
    }
    if (high > 0 || (high === 0 && low !== 0)) {
      this.tally.zxidHigh = high;
      this.tally.zxidLow = low;
      this.tally.zxidTime = time;
    }
    if (op === null) return;
    if (error !== 0 || isWrite(op)) this.#result(piece, op, error, pending.pathAt(at));
    if (error === ErrorCode.NONODE || low === this.#handler.deniedAt) this.#sighted(piece, at);
    const length = piece.size - 4;
    if (length > LARGE_MIN) {
      this.tally.large = { isReply: true, xid, op, path: pending.pathAt(at), length, time };
    }
    if (isWrite(op)) this.#handler.replied(this, at, high, low, time);
    else if (latency >= SLOW_NS || time < this.#readsMatterUntil) this.#read(latency, time);
    if (op !== OpCode.ping) this.#answered(piece);
    if (request !== null) this.#watches.answered(request, op, error, time);
    if (op === OpCode.closeSession && error === ErrorCode.OK) this.#handler.closed(this, time);
    if (xid > 0) this.#isUncertain = false;
    const skipped = pending.remove(at, op === OpCode.sasl || xid === Xid.auth);
    for (const lostOp of skipped) state.counter?.unanswered(this.conn, lostOp);
  }

  #answered(reply: Piece): void {
    const { tally } = this;
    const exchange = this.#exchange;
    tally.lastAnswered = reply.time;
    this.#handler.answered(this, exchange, reply);
    if (exchange.path > OTHER_PATH && isReadOfAZnode(exchange.op)) {
      this.#repeats.read(exchange, reply, tally.writes);
    }
  }

  /** Reports what the reply to the pending request `at` says about the existence of a znode. */
  #sighted({ bytes, start, time }: Piece, at: number): void {
    const { conn, pending } = this;
    const path = pending.pathAt(at);
    if (path <= OTHER_PATH || conn.lost > 0 || !isReadOfAZnode(pending.opAt(at))) return;
    const [high, error] = [i32(bytes, start + 8), i32(bytes, start + 16)];
    if (error === 0) this.#handler.found(conn, path, high, time);
    if (error === ErrorCode.NONODE) {
      this.#handler.denied(conn, path, high, i32(bytes, start + 12), time);
    }
  }

  #read(latency: number, time: number): void {
    if (latency >= SLOW_NS) this.#readsMatterUntil = time + RUN_NS;
    this.#handler.waited(this.conn, time - latency, time);
  }

  #result({ bytes, start, end, time }: Piece, op: number, error: number, path: number): void {
    if (isFatal(i32(bytes, start + 16))) this.tally.fatalTime = time;
    this.tally.result(op, error);
    if (error !== 0) this.#handler.failed(this, op, error, path, time);
    const hasCreated = error === 0 && (op === OpCode.create || op === OpCode.create2);
    const { isEphemeral, isSequential } = this.tally;
    if (!hasCreated || !(isEphemeral || isSequential) || end - start < REPLY_HEADER + 4) return;
    const own = textOf(bytes, start + REPLY_HEADER, end);
    if (isEphemeral && /\d{10}$/.test(own)) this.#queue = { own, watched: null };
    if (isSequential && LAST_NUMBERS.test(own)) this.#handler.overflowed(this.conn, own, time);
  }

  #event(piece: Piece): void {
    const { bytes, start, end, time } = piece;
    const body = start + REPLY_HEADER;
    const type = end - body >= 4 ? i32(bytes, body) : 0;
    const number = this.state.paths.numberAt(bytes, body + 8, end);
    this.tally.events += 1;
    this.state.counter?.event(this.conn, type, time, number, piece.size - 4);
    if (number > OTHER_PATH) this.#handler.fired(this, type, number, time);
    if (
      this.#queue?.watched && number !== NO_PATH &&
      this.#queue.watched === textOf(bytes, body + 8, end)
    ) {
      this.#handler.queued(this.conn, this.#queue.own, this.#queue.watched = null, time);
    }
    if (!this.state.wantsMessages) return;
    // Type, state, and the path with its length.
    const path = end - body >= 12 ? textOf(bytes, body + 8, end) : null;
    const armed = path === null ? null : this.#watches.fired(type, path);
    this.state.emit(this.conn, {
      kind: "event",
      name: eventName(type),
      layout: { of: "reply", op: null },
      xid: Xid.watchEvent,
      session: this.session,
      zxid: i64(bytes, start + 8),
      path,
      latency: armed === null ? null : time - armed.time,
      about: armed?.message ?? null,
      note: armed === null ? "" : `watch of ${armed.op}`,
    }, piece);
  }
}

/** The captured part of the text at `at`. */
const textOf = (bytes: Uint8Array, at: number, end: number): string =>
  decodeText(bytes, at + 4, Math.min(end, at + 4 + i32(bytes, at)));

/**
 * Only requests that set watches keep their data, because thousands of writes may wait for a reply.
 */
function askedBy({ n, name, path, lost, bytes }: Message, op: number): Asked {
  return { n, name, path, lost, bytes: isArming(op) ? bytes : NO_BYTES };
}
