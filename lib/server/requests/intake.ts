// Handles requests as they arrive. Some are answered at once, some wait in line, some go to the
// server that orders writes, and some cost the client its connection (client.md 2.7, 3.2, 3.3,
// 3.6). Requests are read in the chunk that brought them; only those that span chunks are copied
// together.
//
// Must agree with ZooKeeperServer.processPacket and submitRequestNow, and with what the first
// processor of each role lets through.

import { Buffer } from "node:buffer";
import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Input } from "../../codec/bytes/input.ts";
import { authenticate, ensembleCheck, idsBytes, idsRoom, isEnough } from "../auth/mod.ts";
import { readAuthPacket } from "../../codec/records/client.ts";
import { ErrorCode, OpCode, opName } from "../../codec/txn/opcodes.ts";
import { LARGE_BYTES } from "./client_memory.ts";
import type { Connection, Waiting } from "./connection.ts";
import { Cost, costOfBytes, costOfRequest, type Micros } from "./costs.ts";
import { eagerRefusal } from "./eager_acl.ts";
import { forwardRefusal, isUnknownBefore35 } from "./forwarding.ts";
import type { Handshake } from "./handshake.ts";
import type { LocalSessions } from "./local_sessions.ts";
import { kindOf, NO_OP, shortName } from "./op_kinds.ts";
import { hasOnlyBarrier, passesBarrier } from "./pending.ts";
import { LATER, type Reads } from "./reads.ts";
import { LOCAL, type Request } from "./request.ts";
import { SaslExchanges } from "./sasl.ts";
import type { ServerState } from "./state.ts";
import type { Tally } from "./stats.ts";
import { otherProtocolOf } from "./other_protocols.ts";
import { wordOf } from "./words.ts";

const HEADER_SIZE = 8;
/** Of a frame: its length and the xid come before the op. */
const OP_AT = 8;
/** Length, xid, zxid and error code. */
const EMPTY_REPLY_SIZE = 20;

export class Intake {
  readonly #state: ServerState;
  readonly #handshake: Handshake;
  readonly #reads: Reads;
  readonly #locals: LocalSessions;
  readonly #sasl: SaslExchanges;
  #isLearner = false;
  /**
   * Whether this server belongs to an ensemble. A sync is then answered by the leader, and on the
   * leader after a quorum has replied.
   */
  readonly #isMember: boolean;
  readonly #isReadOnly: boolean;
  readonly #isEager: boolean;
  readonly #bytesReceived: Tally;
  readonly #readLatency: Tally;
  readonly #throttledOps: Tally;
  readonly #throttledFor: Tally;
  readonly #largeRejected: Tally;
  readonly #otherProtocols = new Rarely(60_000);

  constructor(state: ServerState, handshake: Handshake, reads: Reads, locals: LocalSessions) {
    this.#state = state;
    this.#handshake = handshake;
    this.#reads = reads;
    this.#locals = locals;
    this.#sasl = new SaslExchanges(state);
    const { role } = state.backend;
    this.roleChanged();
    this.#isMember = this.#isLearner || role === "leader";
    this.#isReadOnly = role === "read-only";
    this.#isEager = state.options.eagerAclCheck && this.#isMember;
    this.#bytesReceived = state.meters.tally("bytes_received_count");
    this.#readLatency = state.meters.tally("readlatency");
    this.#throttledOps = state.meters.tally("throttled_ops");
    this.#throttledFor = state.meters.tally("request_throttle_queue_time_ms");
    this.#largeRejected = state.meters.tally("large_requests_rejected");
  }

  /** A member stays a member, but may begin to lead or to learn. */
  roleChanged(): void {
    const { role } = this.#state.backend;
    this.#isLearner = role === "follower" || role === "observer";
  }

  /** A request of an earlier role goes to the present leader, which must hear of its session. */
  forwardedAgain({ conn }: Waiting): void {
    this.#touch(conn);
  }

  /** Whether a write that was accepted in an earlier role cannot harm the present leader. */
  mayForward({ op, body }: Waiting): boolean {
    this.#state.input.reset(body);
    return !this.#isLearner || this.#hazardRefusal(op) === 0;
  }

  bytes(conn: Connection, chunk: Uint8Array): void {
    this.#bytesReceived.add(chunk.length);
    this.#notIdle(conn);
    if (this.#state.isParting) return this.#drop(conn);
    if (conn.mayWaitLong) this.#touch(conn);
    if (conn.state === "open" && conn.frames.queue.size === 0) {
      this.#readChunk(conn, chunk);
      return conn.frames.queue.size > 0 ? this.readOn(conn) : undefined;
    }
    conn.frames.push(chunk);
    if (conn.state !== "kept" && conn.state !== "deciding") this.readOn(conn);
    else if (conn.frames.queue.size > LARGE_BYTES) this.#state.flow.hold(conn, true);
  }

  /**
   * A server that stops drops the bytes. If they stayed in the socket, the system would reset the
   * connection when it is closed, and replies on their way would be lost.
   */
  #drop(conn: Connection): void {
    if (conn.state === "open") this.#touch(conn);
  }

  /** The client is alive, though nothing is read from it. */
  heard(conn: Connection): void {
    this.#notIdle(conn);
    this.#touch(conn);
    this.#state.outbox.retry(conn);
  }

  #notIdle(conn: Connection): void {
    const { idle, mono, options } = this.#state;
    const hasSession = conn.state === "open" || conn.state === "kept";
    idle.touch(conn, mono, hasSession ? conn.timeoutMs : options.sessionlessTimeoutMs);
  }

  /** Handles requests that were received and not read yet. */
  readOn(conn: Connection): void {
    if (this.#state.isParting) return;
    const { queue } = conn.frames;
    while (queue.size > 0) {
      if (conn.state === "fresh") {
        if (this.#isWord(conn)) return;
      } else if (conn.state !== "open") {
        return;
      }
      const frame = this.#nextFrame(conn);
      if (frame === null) return;
      this.#frame(conn, frame, 0, frame.length);
      this.#state.flow.answered(conn);
      // The rest after a spanning frame is mostly in one chunk. Several are not copied together.
      if (conn.state === "open" && queue.head?.length === queue.headAt + queue.size) {
        this.#readChunk(conn, queue.take(queue.size));
      }
    }
  }

  /** Answers the first request in line; false when none can be answered yet. */
  answerNext(conn: Connection): boolean {
    const request = this.#state.pending.next(conn);
    if (request === null) return false;
    const isAnswered = this.#answer(conn, request);
    if (isAnswered) this.#state.flow.charge(conn, Cost.read);
    else this.#state.pending.putBack(request);
    return isAnswered;
  }

  /**
   * Reads the requests of a chunk when nothing is left from an earlier one: no byte is copied. From
   * the first that is large, incomplete or must wait, the rest goes to the connection's queue.
   */
  #readChunk(conn: Connection, chunk: Uint8Array): void {
    const { flow } = this.#state;
    let at = 0;
    while (conn.state === "open") {
      const end = conn.frames.endIn(chunk, at);
      if (end < 0 || end - at > LARGE_BYTES) break;
      const op = end - at < OP_AT + 4 ? 0 : intAt(chunk, at + OP_AT);
      if (!this.#takes(conn, costOfRequest(op, end - at), op)) break;
      this.#frame(conn, chunk, at + 4, end);
      at = end;
      flow.answered(conn);
    }
    if (at === chunk.length || !conn.isOpen) return;
    conn.frames.push(at === 0 ? chunk : chunk.subarray(at));
  }

  /** Whether the next request is handled now. */
  #takes(conn: Connection, cost: Micros, op = 0): boolean {
    const { flow } = this.#state;
    if (conn.move.awaitsSync && kindOf(op) !== null && !passesBarrier(op)) flow.awaitMove(conn);
    const takes = !conn.flow.isThrottled && flow.hasTime(conn, cost);
    if (takes) flow.charge(conn, cost);
    return takes;
  }

  #nextFrame(conn: Connection): Uint8Array | null {
    const { flow, memory } = this.#state;
    const { frames } = conn;
    try {
      const isWhole = frames.missing() === 0;
      const length = frames.queue.size < 4 ? 0 : 4 + frames.queue.intAt(0);
      if (flow.admitsFrame(conn, length) && isWhole) {
        const op = length < OP_AT + 4 ? 0 : frames.queue.intAt(OP_AT);
        if (
          this.#takes(conn, conn.state === "fresh" ? Cost.session : costOfRequest(op, length), op)
        ) {
          memory.incoming.complete(conn);
          return frames.next();
        }
      }
      if (conn.isPaused) flow.stopReading(conn);
    } catch (fault) {
      this.#badLength(conn, fault);
    }
    return null;
  }

  #badLength(conn: Connection, fault: unknown): void {
    if (!isFault(fault)) throw fault;
    const { length } = fault.detail;
    const protocol = conn.state === "fresh" && typeof length === "number"
      ? otherProtocolOf(length)
      : null;
    if (protocol !== null) {
      this.#logOtherProtocol(conn, protocol);
      return this.#state.close(conn);
    }
    const text = `Len error: ${fault.message}`;
    const { accounting, note } = this.#state;
    const isRequest = conn.state === "open" && typeof length === "number" && length > 0;
    note("warn", "server", text, {
      session: hex(conn.sessionId),
      client: accounting.nameOf(conn),
      ...isRequest && accounting.tooLong(conn, length),
    });
    this.#state.close(conn);
  }

  #logOtherProtocol(conn: Connection, what: string): void {
    const { host } = conn.client;
    const times = this.#otherProtocols.happened(`${what} ${host}`, this.#state.mono);
    if (times === 0) return;
    const text = `${what} came to the client port; the connection was closed`;
    this.#state.note("info", "server", text, { from: host, times });
  }

  /** True when the connection brought a four-letter word, or too few bytes to tell. */
  #isWord(conn: Connection): boolean {
    const { stats, word } = this.#state;
    const asked = wordOf(conn.frames);
    if (asked === null) return false;
    if (asked === undefined || !this.#takes(conn, Cost.word)) return true;
    stats.received += 1;
    conn.stats.received += 1;
    this.#state.flow.hold(conn, true);
    const answer = Buffer.from(word(asked.word, asked.mask), "utf8");
    conn.output().raw(answer);
    this.#state.flow.charge(conn, answer.length >>> 5); // text is put together piece by piece
    stats.sent += 1;
    this.#state.close(conn);
    return true;
  }

  #frame(conn: Connection, bytes: Uint8Array, start: number, end: number): void {
    const state = this.#state;
    state.stats.received += 1;
    conn.stats.received += 1;
    if (conn.state === "fresh") return this.#handshake.connect(conn, bytes, start, end);
    if (end - start < HEADER_SIZE) return state.close(conn);
    if (!state.requests.fits(end - start)) {
      this.#largeRejected.add(1);
      return state.close(conn);
    }
    const input = state.input.reset(bytes, start, end);
    const xid = input.int();
    const op = input.int();
    if (op === OpCode.auth) return this.#auth(conn, xid, input);
    if (op === OpCode.sasl) return this.#sasl.step(conn, xid, input);
    if (!isEnough(conn.ids, state.auth)) {
      state.outbox.reply(conn, xid, 0n, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH);
      state.outbox.countSent(conn);
      return state.close(conn);
    }
    if (!this.#touch(conn)) return; // dropped: the session is closing
    this.#request(conn, xid, op);
  }

  #request(conn: Connection, xid: number, op: number): void {
    const state = this.#state;
    if (conn.move.doubtedUntil !== 0 && !state.moves.admits(conn, op)) return;
    const kind = kindOf(op);
    const isStale = conn.flow.throttledSince !== 0 && this.#waitedTooLong(conn, op);
    const isNext = !conn.isWaiting || (passesBarrier(op) && hasOnlyBarrier(conn));
    if (kind === "read" && isNext && !isStale && this.#read(conn, xid, op, 0)) return;
    if (kind === null) {
      state.outbox.reply(conn, xid, -1n, ErrorCode.UNIMPLEMENTED);
      state.outbox.countSent(conn);
      return state.close(conn);
    }
    const request: Waiting = {
      conn,
      sessionId: conn.sessionId,
      xid,
      op,
      body: state.input.rest(),
      ids: conn.ids,
      arrivedMono: state.mono,
      waitsFor: "predecessors",
      err: isStale ? ErrorCode.THROTTLEDOP : this.#refused(conn, kind, op),
      unblocks: null,
    };
    if (conn.flow.pausedFor !== null) return state.pending.add(request); // its long reply must wait
    if (request.err === ErrorCode.THROTTLEDOP) this.#throttledOps.add(1);
    if (request.err !== null || kind === "read" || this.#isOwn(conn, op)) {
      this.#answerInOrder(conn, request);
    } else if (kind === "sync") {
      this.#sync(conn, request);
    } else {
      request.waitsFor = "commit";
      state.pending.add(request);
      state.backend.submit(forwarded(request), state.instant);
    }
    state.flow.waits(conn);
  }

  /** Answers now, or after the requests that are pending. */
  #answerInOrder(conn: Connection, request: Waiting): void {
    if (!conn.isWaiting) return void this.#answer(conn, request);
    const { estimate, flow, pending } = this.#state;
    pending.add(request);
    if (request.err === null) flow.promise(conn, estimate.costOf(request));
  }

  #sync(conn: Connection, request: Waiting): void {
    if (!this.#isMember) return this.#answerInOrder(conn, request);
    request.waitsFor = "sync";
    this.#state.pending.add(request);
    this.#state.backend.sync(forwarded(request));
  }

  /** A request whose predecessors are answered and that needs no other server. See {@link #read}. */
  #answer(conn: Connection, request: Waiting): boolean {
    const state = this.#state;
    const { outbox } = state;
    const { xid, op, err, body } = request;
    const waited = state.mono - request.arrivedMono;
    if (err !== null) {
      // The reply to an eager refusal has no zxid. Only eager refusals give these two codes here.
      const isEager = err === ErrorCode.NOAUTH || err === ErrorCode.INVALIDACL;
      outbox.reply(conn, xid, isEager ? 0n : state.tree.lastZxid, err);
      state.accounting.wrote(request, err, EMPTY_REPLY_SIZE, null);
      outbox.answered(conn, NO_OP, xid, waited, EMPTY_REPLY_SIZE);
    } else if (op === OpCode.closeSession) {
      this.#locals.close(conn);
      state.accounting.wrote(request, 0, EMPTY_REPLY_SIZE, null);
      outbox.replyNow(conn, xid, 0);
      outbox.countSent(conn);
      state.close(conn);
    } else if (kindOf(op) === "read" || op === OpCode.sync) {
      state.input.reset(body);
      const { ids } = conn;
      conn.ids = request.ids;
      const isAnswered = this.#read(conn, xid, op, waited);
      conn.ids = ids;
      return isAnswered;
    }
    return true;
  }

  /** Answers a read that arrived `waited` ms ago. False: its reply is long, and must wait. */
  #read(conn: Connection, xid: number, op: number, waited: Millis): boolean {
    const { input, outbox, accounting, flow } = this.#state;
    const { session } = conn;
    if (session !== null && session.owner !== LOCAL && !conn.move.awaitsSync) {
      if (session.owner !== null) {
        this.#state.close(conn); // it has moved to another server
        return true;
      }
      session.owner = LOCAL;
    }
    const before = conn.unflushed;
    const start = input.at;
    const err = this.#reads.answer(conn, xid, op, input);
    if (err === LATER) {
      input.at = start;
      return false;
    }
    const size = Math.max(EMPTY_REPLY_SIZE, conn.unflushed - before);
    flow.charge(conn, costOfBytes(size));
    accounting.read(conn, op, start, err, size, waited);
    outbox.answered(conn, shortName(op), xid, waited, size);
    this.#readLatency.add(waited);
    return true;
  }

  /** The error with which this server alone refuses a request, or null. */
  #refused(conn: Connection, kind: string, op: number): number | null {
    if (this.#isReadOnly && kind !== "read" && !this.#isOwn(conn, op)) {
      return ErrorCode.NOTREADONLY;
    }
    if (kind !== "write") return null;
    const hazard = this.#isLearner ? this.#hazardRefusal(op) : 0;
    if (hazard !== 0) return hazard;
    const eager = this.#isEager ? eagerRefusal(this.#state, conn, op, this.#state.input) : 0;
    const err = eager === 0 ? this.#locals.refuses(conn, op) : eager;
    return err === 0 ? null : err;
  }

  /** A write that would stall or halt Java servers is not forwarded. */
  #hazardRefusal(op: number): number {
    const { input, backend, options, note } = this.#state;
    if (backend.isLeaderBefore35 === true && isUnknownBefore35(op)) return ErrorCode.UNIMPLEMENTED;
    const start = input.at;
    try {
      return forwardRefusal(input, op, options.recordLimit);
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      note("warn", "server", `cannot decode a request: ${fault.message}`, {
        op: opName(op),
      });
      return ErrorCode.MARSHALLINGERROR;
    } finally {
      input.at = start;
    }
  }

  /** closeSession of a session that only this server knows. */
  #isOwn(conn: Connection, op: number): boolean {
    return op === OpCode.closeSession && conn.isLocal;
  }

  /** For a request that the throttle left unread for a while. */
  #waitedTooLong(conn: Connection, op: number): boolean {
    const waited = this.#state.mono - conn.flow.throttledSince;
    this.#throttledFor.add(waited);
    return op !== OpCode.ping && op !== OpCode.closeSession && this.#state.requests.isStale(waited);
  }

  /** False: the session is closing or gone, and the request is dropped. */
  #touch(conn: Connection): boolean {
    const { leases, local, tracker, mono } = this.#state;
    const { session } = conn;
    leases.used(conn);
    if (session === null) return tracker === null;
    const owner = conn.isLocal ? local : tracker;
    return owner !== null && owner.touchSession(session, conn.timeoutMs, mono);
  }

  /** The auth op is answered at once, before any request that waits. */
  #auth(conn: Connection, xid: number, input: Input): void {
    const { auth, options, outbox, stats } = this.#state;
    let ok = false;
    try {
      const packet = readAuthPacket(input);
      const result = authenticate(packet.scheme, packet.auth, conn.ids, auth);
      if (packet.scheme === "ensemble" && auth.ensembleEnabled) {
        this.#state.meters.tally(`ensemble_auth_${ensembleCheck(packet.auth, auth)}`).add(1);
      }
      // A leader that cannot read the ids of a forwarded request closes the link to its learner.
      ok = result.ok && idsBytes(result.ids) <= idsRoom(options.recordLimit);
      if (ok) conn.ids = result.ids;
      conn.hasWideDigest ||= packet.scheme === "digest" &&
        packet.auth?.some((byte) => byte > 0x7f) === true;
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      return this.#state.close(conn);
    }
    outbox.reply(conn, xid, 0n, ok ? 0 : ErrorCode.AUTHFAILED);
    outbox.countSent(conn);
    if (ok) return;
    stats.authFailed += 1;
    this.#state.close(conn);
  }
}

const intAt = (bytes: Uint8Array, at: number): number =>
  (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];

/** The form of a request for the server that orders writes. */
export function forwarded({ sessionId, xid, op, body, ids }: Waiting): Request {
  return { sessionId, cxid: xid, op, body, auth: ids, owner: LOCAL };
}
