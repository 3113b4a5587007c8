// Everything that the clients of this process see. Connections open and close, bytes arrive,
// committed txns come back, time passes. Other files do the work; this one calls them.
//
//   bytes --> Intake --reads--> Reads ---------------------> Outbox: one write per connection and turn
//                `-----writes-> Backend ... committed() --> Tree --> watches, the reply, what waits
//
// turns.ts shares the time among the clients, and flow.ts pauses those that must wait. A member's
// server may outlive its role: keeping.ts decides which connections stay.
//
// Must agree with Java's ZooKeeperServer, ServerCnxnFactory and CommitProcessor (client.md 8).

import { isLoopback } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { earlier } from "../../base/earlier.ts";
import { Rarely } from "../../base/rarely.ts";
import { type Epoch, epochOf, numberOf, type SessionId, zxidOf } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { Instant, Millis } from "../../base/time.ts";
import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { Applied, Tree } from "../tree/tree.ts";
import { EventType } from "../tree/watches.ts";
import { Connection, type Waiting } from "./connection.ts";
import { Cost, costOfBytes } from "./costs.ts";
import { Expiry } from "./expiry.ts";
import { Handshake } from "./handshake.ts";
import { Inspection } from "./inspect.ts";
import { Intake } from "./intake.ts";
import { type CloseReason, type HoldResult, Keeping } from "./keeping.ts";
import { LocalSessions } from "./local_sessions.ts";
import { countWrite, NamespaceMeter } from "./namespaces.ts";
import { NO_OP, shortName } from "./op_kinds.ts";
import { Parting } from "./parting.ts";
import { Reads } from "./reads.ts";
import { Reaper } from "./reaper.ts";
import { errorOf, writeApplied } from "./replies.ts";
import type { Backend, ClientConn, RoleName } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";
import { type ServerDeps, ServerState } from "./state.ts";
import type { Meters, Tally } from "./stats.ts";
import { ConnectionCount } from "./throttle.ts";

/** The pause between two slices that free the watches of ended connections. */
const SWEEP_EVERY: Millis = 25;
/** Length, version, timeout, session and password. */
const CONNECT_REPLY_SIZE = 40;

export class Server {
  /** For operators. */
  readonly inspection: Inspection;
  readonly #state: ServerState;
  readonly #handshake: Handshake;
  readonly #intake: Intake;
  readonly #expiry: Expiry;
  #reaper: Reaper | null;
  /** Not null between two roles. */
  #keeping: Keeping | null = null;
  /** The plain and the secure port have separate counts. */
  readonly #counts: { readonly plain: ConnectionCount; readonly secure: ConnectionCount };
  readonly #rejections = new Rarely(60_000);
  #isStopped = false;
  #nextSweep: Millis = 0;
  #mismatches: number;
  readonly #digestMismatches: Tally;
  readonly #rejected: Tally;
  readonly #updateLatency: Tally;
  readonly #propagation: Tally;
  readonly #drops: Tally;
  readonly #staleReplies: Tally;
  readonly #namespaces: NamespaceMeter;

  constructor(deps: ServerDeps) {
    const state = new ServerState(deps, {
      answerNext: (conn) => this.#intake.answerNext(conn),
      readOn: (conn) => this.#intake.readOn(conn),
      heard: (conn) => this.#intake.heard(conn),
    });
    this.#state = state;
    this.inspection = new Inspection(state);
    this.#handshake = new Handshake(state);
    const locals = new LocalSessions(state);
    this.#intake = new Intake(state, this.#handshake, new Reads(state), locals);
    this.#expiry = new Expiry(state, locals);
    this.#reaper = reaperOf(state);
    const { throttle } = deps.options;
    this.#counts = { plain: new ConnectionCount(throttle), secure: new ConnectionCount(throttle) };
    this.#mismatches = deps.tree.check.mismatches;
    this.#digestMismatches = deps.meters.tally("digest_mismatches_count");
    this.#rejected = deps.meters.tally("connection_rejected");
    this.#updateLatency = deps.meters.tally("updatelatency");
    this.#propagation = deps.meters.tally("propagation_latency");
    this.#drops = deps.meters.tally("connection_drop_count");
    this.#staleReplies = deps.meters.tally("stale_replies");
    this.#namespaces = new NamespaceMeter(deps.meters, "write_per_namespace");
    deps.tree.watches.onFired = firedWatches(deps.meters);
  }

  get role(): RoleName {
    return this.#state.backend.role;
  }

  get backend(): Backend {
    return this.#state.backend;
  }

  /** What the connections and local sessions need. */
  get ownBytes(): number {
    return this.#state.room.ownBytes + this.#state.memory.tls.bytes;
  }

  /** The connections of the plain or the secure port. */
  countOf({ secure }: Pick<ClientConn, "secure">): ConnectionCount {
    return secure ? this.#counts.secure : this.#counts.plain;
  }

  get tree(): Tree {
    return this.#state.tree;
  }

  /**
   * Members of an ensemble: this server has everything that was committed before `epoch`. A Java
   * leader that was just elected shows its clients (epoch, 0), which is not a txn. A client that
   * has seen it is not ahead of us.
   */
  syncedTo(epoch: Epoch): void {
    this.#handshake.epochStart = zxidOf(epoch, 0n);
  }

  /** A new client connection; null when a limit refuses it: close its socket (client.md 9.5). */
  accept(client: ClientConn): Connection | null {
    const state = this.#state;
    state.readClock();
    state.turns.spend(Cost.accept);
    if (this.#isStopped || !this.countOf(client).enter(client.host)) {
      this.#rejected.add(1);
      if (!this.#isStopped) this.#tellRejected(client.host);
      return null;
    }
    const { frameLimit, sessionlessTimeoutMs } = state.options;
    const outer = isLoopback(client.host) ? state.outerAddress?.() : null;
    const conn = new Connection(state.outbox, client, frameLimit, state.wall, outer ?? client.host);
    state.connections.add(conn);
    state.room.accepted(conn);
    state.memory.tls.accepted(conn);
    if (!client.ids.some(({ scheme }) => scheme === "x509")) {
      if (isLoopback(conn.address)) state.stats.nonMtlsLocal += 1;
      else state.stats.nonMtlsRemote += 1;
    }
    state.idle.touch(conn, state.mono, sessionlessTimeoutMs);
    return conn;
  }

  #tellRejected(host: string): void {
    const { note, mono, options: { throttle: { maxClientCnxns, maxCnxns } } } = this.#state;
    const times = this.#rejections.happened(host, mono);
    if (times === 0) return;
    const max = maxClientCnxns > 0 ? maxClientCnxns : maxCnxns;
    note("warn", "server", `Too many connections from ${host} - max is ${max}`, {
      times,
      hint: "raise maxClientCnxns if they are meant",
    });
  }

  /** Bytes from the client; the chunk is the server's to keep. */
  bytes(conn: Connection, chunk: Uint8Array): void {
    this.#state.readClock();
    this.#state.flow.received(conn, chunk.length);
    if (conn.isOpen) this.#intake.bytes(conn, chunk);
    this.#state.memory.incoming.count(conn);
  }

  /** The client has taken everything it was sent, after {@link ClientConn.send} said false. */
  drained(conn: Connection): void {
    this.#state.readClock();
    this.#state.slow.drained(conn);
    this.#state.flow.drained(conn);
  }

  /**
   * The client has stopped sending. True: close its socket after this turn. False: some of its
   * requests wait, and the server closes it after them.
   */
  ended(conn: Connection): boolean {
    conn.hasLeft = true;
    this.#keeping?.close(conn, "client_left");
    // Its client may have moved on, and have found none of the writes that it sent here.
    if (conn.move.awaitsSync || (conn.move.awaitsTxn && conn.state === "deciding")) {
      this.#state.close(conn);
    }
    return !conn.isPaused;
  }

  /** The socket is gone. Called once, also after the server closed it itself. */
  closed(conn: Connection): void {
    if (conn.state === "closed") return;
    if (conn.isOpen) {
      this.#drops.add(1); // the client left without closing its session
      this.#state.lapsed.left(conn);
      this.#state.forget(conn);
    }
    conn.state = "closed";
    this.#state.memory.unsent.release(conn);
    this.#state.memory.tls.closed(conn);
    this.#state.room.closed(conn);
    if (this.#state.connections.delete(conn)) this.countOf(conn.client).leave(conn.client.host);
  }

  /** The next committed txn, in zxid order: applies it, fires watches, answers our client. */
  committed(txn: Txn, now?: Instant): void {
    const state = this.#state;
    const { tree, tracker } = state;
    const { header } = txn;
    const write = state.pending.committed(txn);
    state.readClock(now);
    if (write !== null) {
      this.#keeping?.committing(write);
      state.flow.answerBeforeWrite(write.conn);
      if (txn.body.kind === "delete") {
        state.troubles.deleting(header.clientId, txn.body.record.path ?? "");
      }
    }
    if (header.type === OpCode.closeSession) {
      state.troubles.ending(header.clientId, write === null && header.cxid === 0);
      // While its ephemerals are still there, so that a holder gets no last reply without a lease.
      if (write === null) this.#closeSession(header.clientId);
    }
    const applied = tree.apply(txn, write !== null);
    const { mismatches } = tree.check;
    if (mismatches !== this.#mismatches) {
      this.#digestMismatches.add(mismatches - this.#mismatches);
      this.#mismatches = mismatches;
    }
    const lag = state.wall - numberOf(header.time);
    if (lag >= 0) this.#propagation.add(lag);
    if (header.type === OpCode.createSession && txn.body.kind === "createSession") {
      tracker?.track(header.clientId, txn.body.record.timeOut, state.mono);
    } else if (header.type === OpCode.closeSession) {
      tracker?.remove(header.clientId);
    }
    countWrite(this.#namespaces, txn.body);
    state.longLists.committed(txn.body);
    state.surveys.committed(txn, applied, write);
    if (write !== null) this.#finish(write, applied);
    else if (state.bySession.size > 0) this.#noteRival(state.moves.rivalledBy(txn, applied));
    if (header.type === OpCode.closeSession) this.#closeSession(header.clientId);
  }

  /** Members: the leader's answer to {@link Backend.revalidate}. */
  revalidated(session: SessionId, valid: boolean): void {
    this.#state.readClock();
    this.#handshake.revalidated(session, valid);
  }

  /** An observer of this server takes the session. The leader cannot tell that from a reconnect. */
  movesToObserver(session: SessionId): void {
    this.#closeSession(session);
  }

  /** Members: the answer to the oldest unanswered {@link Backend.sync}. */
  synced(): void {
    this.#state.readClock();
    const conn = this.#state.pending.synced();
    if (conn === null) return;
    this.#state.moves.synced(conn);
    this.#state.flow.synced(conn);
  }

  /** At the end of each turn: one write per connection that has replies. */
  flushTurn(): void {
    this.#state.flow.endTurn();
    this.#state.slow.endTurn();
    this.#state.room.makeRoomForTree();
    this.#state.outbox.flush();
    this.#state.flow.flushed();
    this.#state.turns.renew();
  }

  /** Expires sessions and idle connections, posts what the reaper found, resumes throttled reads. */
  tick(): void {
    const state = this.#state;
    state.readClock();
    if (this.#keeping !== null) return this.#keeping.expire();
    state.flow.tick();
    state.lapsed.tick();
    this.#expiry.run();
    state.sharedLists.dropUnused();
    state.accounting.tick();
    state.surveys.tick();
    state.counterWarnings.tick();
    if (state.mono >= this.#nextSweep) {
      this.#nextSweep = state.mono + SWEEP_EVERY;
      state.tree.watches.sweep();
    }
    for (const request of this.#reaper?.due(state.mono, state.wall) ?? []) {
      state.backend.submit(request);
    }
    state.flow.endTurn();
  }

  /** This process was stalled. Expiry waits until the server has read what arrived meanwhile. */
  stalled(): void {
    this.#state.readClock();
    this.#expiry.stalled();
  }

  /** Monotonic ms when {@link tick} is due; null when never. */
  get deadline(): number | null {
    if (this.#keeping !== null) return this.#keeping.deadline;
    const { counterWarnings, flow, lapsed, mono, sharedLists, surveys, tree } = this.#state;
    const sweep = tree.watches.needsSweep ? Math.max(mono, this.#nextSweep) : null;
    const memory = earlier(earlier(flow.deadline, sharedLists.deadline), sweep);
    const removals = earlier(
      earlier(this.#expiry.deadline, lapsed.deadline),
      this.#reaper?.deadline,
    );
    return earlier(earlier(removals, memory), earlier(surveys.deadline, counterWarnings.deadline));
  }

  /** Learners: the sessions for the answer to a PING. See {@link Leases.report}. */
  touched(spareMs: Millis = 0): [SessionId, number][] {
    this.#state.readClock();
    this.#state.flow.renew();
    return this.#state.leases.report(spareMs);
  }

  /** Learners: the leader has got the oldest result of {@link touched} that was in doubt. */
  reportArrived(): void {
    this.#state.readClock();
    this.#state.lapsed.reportedLate(this.#state.leases.arrived());
  }

  /**
   * Closes about this percentage of the connections, chosen at random. Returns how many it closed.
   */
  shed(percentage: number, random: Random): number {
    let count = 0;
    for (const conn of this.#state.connections) {
      if (conn.state === "closing" || conn.state === "closed") continue;
      if (random.below(100, "connections to shed") >= percentage) continue;
      this.#state.close(conn);
      count += 1;
    }
    return count;
  }

  /** Begins a planned stop: no request is read from now on, in this role or a later one. */
  part(): Parting {
    return new Parting(this.#state, (conn) => {
      if (this.#keeping === null) this.#state.close(conn);
      else this.#keeping.close(conn, "not_serving");
    });
  }

  /** Closes every client connection and accepts no more. */
  stop(): void {
    this.#isStopped = true;
    this.#state.surveys.stop();
    for (const conn of this.#state.connections) this.#state.close(conn);
    this.#state.outbox.flushLast();
  }

  // ---- between two roles --------------------------------------------------------------------------

  /**
   * The role has ended, and clients wait for the next one, at most for `maxMs`. `heardAt`: the last
   * sign that the leader heard this member, or that a quorum followed it. The server has no turns
   * meanwhile, and {@link committed} also gets txns that may be rolled back.
   */
  hold(heardAt: Millis, maxMs: Millis): void {
    assert(this.#keeping === null, "a role ends once");
    this.#state.readClock();
    const epoch = epochOf(this.#handshake.epochStart);
    this.#keeping = new Keeping(this.#state, this.#intake, epoch, heardAt, maxMs);
  }

  /** A quorum has lost the leader too, so clients may wait for the election. */
  prolongHold(): void {
    this.#held.prolong();
  }

  /**
   * The next role has established `epoch`, and nothing was rolled back. Returns why no client can go
   * on, or null.
   */
  changeRole(epoch: Epoch, backend: Backend, tracker: SessionTracker | null): CloseReason | null {
    const refusal = this.#held.refuses(epoch);
    if (refusal !== null) return refusal;
    const state = this.#state;
    state.readClock();
    state.backend = backend;
    state.tracker = tracker;
    state.resumedAt = state.mono;
    this.#reaper = reaperOf(state);
    for (const part of [this.#intake, this.#handshake, this.#expiry, state.leases, state.lapsed]) {
      part.roleChanged();
    }
    return null;
  }

  /** After {@link changeRole}: the clients go on. */
  release(): HoldResult {
    const keeping = this.#held;
    this.#keeping = null;
    return keeping.release();
  }

  /** Closes the clients that wait. This server is not used again. */
  abandon(reason: CloseReason): HoldResult {
    this.#state.surveys.stop();
    return this.#held.closeAll(reason);
  }

  get #held(): Keeping {
    assert(this.#keeping !== null, "the server is between two roles");
    return this.#keeping;
  }

  /** A new leader does not know who owns a session, so it would not refuse our old connection. */
  #noteRival(conn: Connection | null): void {
    if (conn !== null) this.#keeping?.close(conn, "session_moved");
  }

  // ---- helpers ------------------------------------------------------------------------------------

  /** A write of our own client is in the tree. */
  #finish(write: Waiting, applied: Applied): void {
    const state = this.#state;
    const { conn, op } = write;
    state.pending.applied(write);
    if (this.#keeping === null) state.audit?.wrote(write, applied);
    else this.#keeping.audit(write, applied);
    if (!conn.isOpen && op !== OpCode.closeSession) this.#staleReplies.add(1);
    if (op === OpCode.createSession) {
      if (!conn.isOpen) return;
      state.accounting.wrote(write, applied.err, CONNECT_REPLY_SIZE, applied);
      this.#handshake.finish(conn, true);
      return state.outbox.done(conn, shortName(op), write.xid, state.mono - write.arrivedMono);
    }
    if (conn.isOpen) {
      this.#answer(write, applied);
      state.flow.answerWaiting(conn);
    }
    if (write.unblocks !== null) this.#goOn(state.pending.release(write.unblocks));
  }

  #answer(write: Waiting, applied: Applied): void {
    const { tree, outbox, mono } = this.#state;
    const { conn, op, xid } = write;
    if (this.#state.moves.wasRefused(conn, applied)) return this.#state.close(conn);
    const out = conn.output();
    const at = out.reserve();
    const err = errorOf(applied);
    out.int(xid);
    out.long(tree.lastZxid);
    out.int(err);
    if (err === 0) writeApplied(out, tree, op, applied);
    else if (err === ErrorCode.NOAUTH) this.#state.lacksPermission(conn);
    out.patchLength(at);
    const size = out.size - at;
    const waited = mono - write.arrivedMono;
    this.#updateLatency.add(waited);
    this.#state.turns.spend(Cost.read + costOfBytes(size));
    this.#state.accounting.wrote(write, err, size, applied);
    const name = applied.type === OpCode.error ? NO_OP : shortName(op);
    conn.withheldWrites += 1;
    outbox.answered(conn, name, xid, waited, size);
    if (op === OpCode.closeSession) this.#state.close(conn);
  }

  /** Continues with the requests that waited for one that was answered elsewhere. */
  #goOn(conn: Connection | null): void {
    if (conn !== null) this.#state.flow.answerWaiting(conn);
  }

  /** A session has ended or moved, and its own connection did not ask for it. */
  #closeSession(session: SessionId): void {
    const conn = this.#state.bySession.get(session);
    if (conn !== undefined) this.#state.close(conn);
  }
}

/** Only the server that orders writes removes containers and TTL znodes. */
const reaperOf = ({ tracker, tree, options, mono }: ServerState): Reaper | null =>
  tracker === null ? null : new Reaper(tree, options, mono);

/** Counts how many watches each event fired. */
function firedWatches(meters: Meters): (type: EventType, count: number) => void {
  const tallies = {
    [EventType.NodeCreated]: meters.tally("node_created_watch_count"),
    [EventType.NodeDeleted]: meters.tally("node_deleted_watch_count"),
    [EventType.NodeDataChanged]: meters.tally("node_changed_watch_count"),
    [EventType.NodeChildrenChanged]: meters.tally("node_children_watch_count"),
  };
  return (type, count) => tallies[type].add(count);
}
