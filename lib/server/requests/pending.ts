// Requests that were read and are not answered yet: writes that wait for their txn, syncs that wait
// for the leader, and the later requests of the same connection. Each counts against the limits of
// throttle.ts from the moment it is added until it leaves.
//
// Must agree with Java's CommitProcessor: order is what identifies a request.

import { assert } from "../../base/assert.ts";
import { Deque } from "../../base/deque.ts";
import type { SessionId } from "../../base/ids.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { isMove, type Txn } from "../../codec/txn/txn.ts";
import type { Connection, Waiting, WaitsFor } from "./connection.ts";
import type { RequestThrottle } from "./throttle.ts";

export class PendingRequests {
  /** The lengths of the writes that wait for their txns. */
  writeBytes = 0;
  readonly #throttle: RequestThrottle;
  /** Writes of our clients, in the order in which they were submitted. */
  readonly #writes = new Deque<Waiting>();
  /** Syncs that were forwarded to the leader, in the same order. */
  readonly #syncs = new Deque<Waiting>();
  /** The last pending write of each session whose connection is gone. */
  readonly #orphans = new Map<SessionId, Waiting>();

  constructor(throttle: RequestThrottle) {
    this.#throttle = throttle;
  }

  /** The request waits in its connection's line. */
  add(request: Waiting): void {
    this.#throttle.entered(request.body.length);
    request.conn.wait(request);
    if (request.waitsFor === "commit") this.#addWrite(request);
    else if (request.waitsFor === "sync") this.#syncs.push(request);
  }

  /** A createSession: its connection has no line yet. */
  addSession(request: Waiting): void {
    this.#throttle.entered(request.body.length);
    this.#addWrite(request);
  }

  #addWrite(request: Waiting): void {
    this.#writes.push(request);
    this.writeBytes += request.body.length;
  }

  /** Takes the first request out of a line, if nothing before it is pending any more. */
  next(conn: Connection): Waiting | null {
    const request = conn.waiting?.first();
    if (request === undefined || request.waitsFor !== "predecessors") return null;
    conn.next();
    this.#throttle.left(request.body.length);
    return request;
  }

  /** The request that {@link next} has just given must wait after all. */
  putBack(request: Waiting): void {
    this.#throttle.entered(request.body.length);
    request.conn.putBack(request);
  }

  /** The write of one of our clients that this txn answers, or null. */
  committed(txn: Txn): Waiting | null {
    const oldest = this.#writes.first();
    if (oldest === undefined || !isAnswer(txn, oldest)) return null;
    this.#writes.shift();
    this.writeBytes -= oldest.body.length;
    return oldest;
  }

  /** The txn of this write is in the tree. */
  applied(write: Waiting): void {
    const { conn, sessionId } = write;
    this.#throttle.left(write.body.length);
    if (this.#orphans.size > 0 && this.#orphans.get(sessionId) === write) {
      this.#orphans.delete(sessionId);
    }
    if (write.op === OpCode.createSession || !conn.isOpen) return;
    assert(conn.next() === write, "a session's writes are answered in their order");
  }

  /** The leader answered our oldest sync. Returns the connection that may continue. */
  synced(): Connection | null {
    const request = this.#syncs.shift();
    return request === undefined ? null : this.release(request);
  }

  /** This request now waits only for its predecessors. Returns its connection if that is open. */
  release(request: Waiting): Connection | null {
    request.waitsFor = "predecessors";
    if (request.conn.isOpen) return request.conn;
    this.#throttle.left(request.body.length);
    return null;
  }

  /**
   * The connection of a session is gone. Requests that only waited for their predecessors are
   * dropped; the answers to its writes and syncs still come.
   */
  abandon(conn: Connection): void {
    let last: Waiting | null = null;
    for (const request of conn.waiting ?? []) {
      if (request.waitsFor === "predecessors") this.#throttle.left(request.body.length);
      else if (request.waitsFor === "commit") last = request;
    }
    if (last !== null) this.#orphans.set(conn.sessionId, last);
  }

  /**
   * A new epoch is established, so the writes that are not in its history will never commit.
   * Forgets those of closed connections. Returns the writes and syncs of `open`, to be forwarded
   * again in this order.
   */
  restart(open: readonly Connection[]): Waiting[] {
    for (let write = this.#writes.shift(); write !== undefined; write = this.#writes.shift()) {
      if (write.conn.isOpen) continue;
      this.#throttle.left(write.body.length);
      if (write.unblocks !== null) this.release(write.unblocks);
    }
    for (let sync = this.#syncs.shift(); sync !== undefined; sync = this.#syncs.shift()) {
      if (!sync.conn.isOpen && sync.waitsFor === "sync") this.release(sync);
    }
    this.#orphans.clear();
    this.writeBytes = 0;
    const again = open.flatMap((conn) => [...conn.waiting ?? []])
      .filter(({ waitsFor }) => waitsFor === "commit" || waitsFor === "sync");
    for (const request of again) {
      if (request.waitsFor === "sync") this.#syncs.push(request);
      else this.#addWrite(request);
    }
    return again;
  }

  /**
   * Makes a session's new connection wait for the writes that are still pending from an earlier
   * one. A client that lost its connection checks whether its write was done. It must not read "no"
   * just before the write is applied.
   */
  awaitOrphans(conn: Connection, nowMono: number): void {
    const last = this.#orphans.get(conn.sessionId);
    if (last === undefined) return;
    // A session has one connection at a time, so an earlier barrier belongs to a closed one.
    if (last.unblocks !== null) this.#throttle.left(0);
    last.unblocks = barrier(conn, "barrier", nowMono);
    this.add(last.unblocks);
  }

  /** The same for the writes at other members. The caller sends the leader a sync. */
  awaitSync(conn: Connection, nowMono: number): void {
    this.add(barrier(conn, "sync", nowMono));
  }
}

/** The op of a request that only keeps a place in line. */
export const BARRIER = -0x7fffffff;
const NOTHING = new Uint8Array(0);

/**
 * Whether the answer to this op tells nothing of the writes that a barrier waits for. A client that
 * reconnects sends its watches, and then pings.
 */
export const passesBarrier = (op: number): boolean =>
  op === OpCode.ping || op === OpCode.setWatches || op === OpCode.setWatches2;

/** A ping passes no other request, because some libraries match each reply with their oldest one. */
export const hasOnlyBarrier = (conn: Connection): boolean =>
  conn.inLine === 1 && conn.waiting?.first()?.op === BARRIER;

const barrier = (conn: Connection, waitsFor: WaitsFor, arrivedMono: number): Waiting => ({
  conn,
  sessionId: conn.sessionId,
  xid: 0,
  op: BARRIER,
  body: NOTHING,
  ids: conn.ids,
  arrivedMono,
  waitsFor,
  err: null,
  unblocks: null,
});

function isAnswer(txn: Txn, request: Waiting): boolean {
  const { clientId, cxid, type } = txn.header;
  return cxid === request.xid && clientId === request.sessionId &&
    (type === request.op || (type === OpCode.error && !isMove(txn)));
}
