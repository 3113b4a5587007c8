// Replies that are being sent. They are written into one buffer per connection during a turn, and
// sent with one write per connection at its end. This file also counts them, for the connection and
// for the server.
//
// An event for thousands of connections leaves over several turns, so that other clients are served
// meanwhile. It still precedes every later reply of its connection, because both share one buffer.
// A turn that writes many megabytes sends them as it goes, so that a few buffers serve all clients.
// Between two roles, nothing is sent (keeping.ts). Nor is anything sent while the member has no lease,
// because any reply would tell its client that it still has its locks.

import type { AuthOptions } from "../auth/mod.ts";
import { assert } from "../base/assert.ts";
import { Deque } from "../base/deque.ts";
import { Blocks } from "../codec/blocks.ts";
import { Output } from "../codec/output.ts";
import type { Millis } from "../ports.ts";
import type { Tree } from "../tree/tree.ts";
import { OpCode } from "../txn/opcodes.ts";
import type { Connection, ConnectionOutput } from "./connection.ts";
import type { FlowControl } from "./flow.ts";
import { OpCounts } from "./op_counts.ts";
import type { Meters, ServerStats, Tally } from "./stats.ts";

/** A buffer starts small, because one write may send an event to thousands of connections. */
const BUFFER_START = 512;
/** Java's metrics do not count the length before a frame. */
const LENGTH_SIZE = 4;
/** Bytes of buffers kept for the next turn. One that grew beyond the second limit is not kept. */
const POOL_MAX = 16 * 1024 * 1024;
const BUFFER_MAX = 2 * 1024 * 1024;

const COPIED_MAX = 8 * 1024;
/** Connections that get only events in one turn. Their writes take a few milliseconds. */
const NOTIFIED_AT_ONCE = 500;
/** After this many bytes in one turn, long buffers are sent before its end. */
const TURN_BYTES = 4 * 1024 * 1024;
/** Bytes that may wait between two roles, or for a lease. Each connection that gets more is closed. */
const WITHHELD_MAX = 16 * 1024 * 1024;

export interface OutboxDeps {
  readonly auth: AuthOptions;
  readonly tree: Tree;
  readonly stats: ServerStats;
  readonly meters: Meters;
  readonly flow: FlowControl;
  readonly accounting: {
    note(conn: Connection, op: number, path: string, err: number, replyBytes: number): void;
  };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  /** False: the member's lease has ended. */
  mayAnswer(): boolean;
  /** Forgets the connection, and calls {@link Outbox.close}. */
  close(conn: Connection): void;
}

export class Outbox implements ConnectionOutput {
  readonly auth: AuthOptions;
  readonly #tree: Tree;
  readonly #stats: ServerStats;
  readonly #flow: FlowControl;
  readonly #accounting: OutboxDeps["accounting"];
  readonly #turn: Pick<OutboxDeps, "mono" | "mayAnswer" | "close">;
  readonly #watchBytes: Tally;
  readonly #responseBytes: Tally;
  readonly #opCounts: OpCounts;
  /** Connections with something to send or to close at the end of the turn. */
  readonly #dirty = new Deque<Connection>();
  /** Connections whose events may wait for a later turn. */
  readonly #notified = new Deque<Connection>();
  readonly #pool: Output[] = [];
  #pooledBytes = 0;
  /** Written since buffers were last sent. */
  #turnBytes = 0;
  readonly #blocks = new Blocks();
  /** Not null while nothing may be sent. It closes a connection whose bytes do not fit. */
  #overflow: ((conn: Connection) => void) | null = null;

  constructor(deps: OutboxDeps) {
    this.auth = deps.auth;
    this.#tree = deps.tree;
    this.#stats = deps.stats;
    this.#flow = deps.flow;
    this.#accounting = deps.accounting;
    this.#turn = deps;
    this.#watchBytes = deps.meters.tally("watch_bytes");
    this.#responseBytes = deps.meters.tally("response_bytes");
    this.#opCounts = new OpCounts(deps.meters);
  }

  /** Some events wait only for the next turn. */
  get isTurnDue(): boolean {
    return this.#notified.size > 0 && this.#turn.mayAnswer();
  }

  lend(conn: Connection): Output {
    this.#makeDue(conn);
    return conn.out ??= this.#takeBuffer();
  }

  lendForEvent(conn: Connection): Output {
    if (this.#dirty.size < NOTIFIED_AT_ONCE) return this.lend(conn);
    this.#notified.push(conn);
    return conn.out = this.#takeBuffer();
  }

  /** A reply without a body. */
  reply(conn: Connection, xid: number, zxid: bigint, err: number): void {
    const out = conn.output();
    const at = out.reserve();
    out.int(xid);
    out.long(zxid);
    out.int(err);
    out.patchLength(at);
  }

  /** The same, with the zxid of an ordinary answer. */
  replyNow(conn: Connection, xid: number, err: number): void {
    this.reply(conn, xid, this.#tree.lastZxid, err);
  }

  eventWritten(conn: Connection, path: string, size: number): void {
    this.countSent(conn);
    this.#accounting.note(conn, OpCode.notification, path, 0, size - LENGTH_SIZE);
    this.#stats.responses.add(size - LENGTH_SIZE);
    this.#watchBytes.add(size - LENGTH_SIZE);
    this.#flow.eventWritten(conn, size);
    if ((this.#turnBytes += size) > TURN_BYTES) this.#sendEarly(conn);
  }

  countSent(conn: Connection): void {
    this.#stats.sent += 1;
    conn.stats.sent += 1;
  }

  /** Counts a reply of `size` bytes to a request that arrived `waited` ms ago. */
  answered(conn: Connection, name: string, xid: number, waited: Millis, size: number): void {
    this.countSent(conn);
    this.#stats.responses.add(size - LENGTH_SIZE);
    this.#responseBytes.add(size - LENGTH_SIZE);
    this.done(conn, name, xid, waited);
    if ((this.#turnBytes += size) > TURN_BYTES) this.#sendEarly(conn);
  }

  /** Counts a request that was answered with something other than a reply. */
  done(conn: Connection, name: string, xid: number, waited: Millis): void {
    const latency = Math.floor(waited);
    this.#stats.latency.add(latency);
    this.#opCounts.add(name);
    conn.stats.answered(name, xid, this.#tree.lastZxid, this.#turn.mono, latency);
  }

  /** Closes the connection at the end of the turn, after its replies are sent. */
  close(conn: Connection): void {
    conn.state = "closing";
    this.#makeDue(conn);
  }

  /** Sends what is due, and then nothing until {@link release}. */
  withhold(overflow: (conn: Connection) => void): void {
    this.flushLast();
    this.#overflow = overflow;
  }

  release(): void {
    this.#overflow = null;
  }

  /** Closes the connection now, without the replies and events that wait here. */
  discard(conn: Connection): void {
    if (conn.out !== null) this.#keep(conn.out);
    conn.out = null;
    if (conn.state === "closed") return;
    conn.state = "closing";
    conn.client.close();
  }

  /** Without a lease, all waits: the next packet of a member may renew it. */
  flush(): void {
    const isIdle = this.#dirty.size + this.#notified.size === 0;
    if (isIdle || this.#turn.mayAnswer()) this.#flush(true);
  }

  /** At the end of a role. Without a lease, the connections that have replies are closed. */
  flushLast(): void {
    this.#flush(this.#turn.mayAnswer());
  }

  #flush(mayAnswer: boolean): void {
    assert(this.#overflow === null, "nothing is sent between two roles");
    const dirty = this.#dirty;
    this.#turnBytes = 0;
    for (let i = 0; i < NOTIFIED_AT_ONCE; i++) {
      const conn = this.#notified.shift();
      if (conn === undefined) break;
      if (conn.out !== null) this.#makeDue(conn);
    }
    for (let conn = dirty.shift(); conn !== undefined; conn = dirty.shift()) {
      if (!mayAnswer) this.#turn.close(conn);
      const { out } = conn;
      conn.isDue = false;
      if (out !== null) {
        conn.out = null;
        if (mayAnswer && conn.state !== "closed" && out.size > 0) this.#send(conn, out);
        this.#keep(out);
      }
      if (conn.state === "closing") conn.client.close();
    }
  }

  /** Leaves out the connection that is being answered, and those that flow.ts makes wait. */
  #sendEarly(current: Connection): void {
    if (this.#overflow !== null) {
      if (this.#turnBytes > WITHHELD_MAX) this.#overflow(current);
      return;
    }
    if (!this.#turn.mayAnswer()) {
      if (this.#turnBytes > WITHHELD_MAX) this.#turn.close(current);
      return;
    }
    this.#turnBytes = 0;
    for (const conn of [...this.#dirty, ...this.#notified]) {
      const { out } = conn;
      if (out === null || out.size <= COPIED_MAX || conn === current) continue;
      if (conn.state !== "open" || conn.isHeld || conn.client.queued > 0) continue;
      conn.out = null;
      this.#send(conn, out);
      this.#keep(out);
    }
  }

  /** Long replies are not copied. The buffer gets new memory if the socket keeps them. */
  #send(conn: Connection, out: Output): void {
    const mayLeaveNow = conn.client.releasesBytes === true && conn.client.queued === 0;
    const isLent = out.size > (mayLeaveNow ? COPIED_MAX : BUFFER_MAX);
    if (!isLent) return this.#flow.send(conn, this.#blocks.take(out));
    this.#flow.send(conn, out.view());
    if (!mayLeaveNow || conn.client.queued > 0) out.renew();
  }

  #makeDue(conn: Connection): void {
    if (!conn.isDue) this.#dirty.push(conn);
    conn.isDue = true;
  }

  #takeBuffer(): Output {
    const kept = this.#pool.pop();
    this.#pooledBytes -= kept?.capacity ?? 0;
    return kept ?? new Output(BUFFER_START);
  }

  #keep(out: Output): void {
    out.rewind(0);
    if (out.capacity > BUFFER_MAX || this.#pooledBytes + out.capacity > POOL_MAX) return;
    this.#pool.push(out);
    this.#pooledBytes += out.capacity;
  }
}
