// Replies that are being sent. They are written into one buffer per connection during a turn, and
// sent with one write per connection at its end. Long data, long lists and long runs of events are
// not in that buffer: they are shared, and go out between its parts. This file also counts replies.
//
// An event for thousands of connections leaves over several turns, so that other clients are served
// meanwhile. It still precedes every later reply of its connection, because both share one buffer.
// A turn that writes many megabytes sends them as it goes, so that a few buffers serve all clients.
// Between two roles, nothing is sent (keeping.ts). Nor is anything sent without a lease, of the
// role or of that client (leases.ts), because any bytes would tell it that it still has its locks.

import type { AuthOptions } from "../auth/mod.ts";
import { assert } from "../../base/assert.ts";
import { Deque } from "../../base/deque.ts";
import type { Millis } from "../../base/time.ts";
import { Blocks } from "../../codec/bytes/blocks.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Tree } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Connection, ConnectionOutput, Splice } from "./connection.ts";
import { Cost, costOfBytes } from "./costs.ts";
import type { FlowControl } from "./flow.ts";
import { isSilent, type Leases } from "./leases.ts";
import { OpCounts } from "./op_counts.ts";
import type { Backend } from "./request.ts";
import { SharedEvents } from "./shared_events.ts";
import type { Meters, ServerStats, Tally } from "./stats.ts";
import type { Turns } from "./turns.ts";
import { COPIED_MAX, type Unsent } from "./unsent.ts";

/** A buffer starts small, because one write may send an event to thousands of connections. */
const BUFFER_START = 512;
/** Java's metrics do not count the length before a frame. */
const LENGTH_SIZE = 4;
/** Bytes of buffers kept for the next turn. One that grew beyond the second limit is not kept. */
const POOL_MAX = 16 * 1024 * 1024;
const BUFFER_MAX = 2 * 1024 * 1024;

/** After this many bytes in one turn, long buffers are sent before its end. */
const TURN_BYTES = 4 * 1024 * 1024;
/** A buffer of events up to this size is not sent early, because most of it may yet be shared. */
const SHARED_SOON = 32 * 1024;
/** Bytes that may wait between two roles, or for a lease. Each connection that gets more is closed. */
const WITHHELD_MAX = 16 * 1024 * 1024;

export interface OutboxDeps {
  readonly auth: AuthOptions;
  readonly tree: Tree;
  readonly stats: ServerStats;
  readonly meters: Meters;
  readonly turns: Turns;
  readonly memory: { readonly unsent: Unsent; isOverfull(more: number): boolean };
  readonly leases: Leases;
  readonly backend: Backend;
  readonly flow: FlowControl;
  readonly slow: { sent(conn: Connection, hasRoom: boolean): void };
  readonly accounting: {
    note(conn: Connection, op: number, path: string, err: number, replyBytes: number): void;
  };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  freshMono(): Millis;
  /** Forgets the connection, and calls {@link Outbox.close}. */
  close(conn: Connection): void;
  /** Forgets the connection, and calls {@link Outbox.discard}. */
  disconnect(conn: Connection, why: string): void;
}

export class Outbox implements ConnectionOutput {
  readonly auth: AuthOptions;
  readonly #tree: Tree;
  readonly #stats: ServerStats;
  readonly #turns: Turns;
  readonly #unsent: Unsent;
  readonly #flow: FlowControl;
  readonly #slow: OutboxDeps["slow"];
  readonly #accounting: OutboxDeps["accounting"];
  readonly #leases: Leases;
  readonly #turn: OutboxDeps;
  readonly #watchBytes: Tally;
  readonly #responseBytes: Tally;
  readonly #opCounts: OpCounts;
  /** Connections with something to send or to close at the end of the turn. */
  readonly #dirty = new Deque<Connection>();
  /** Connections whose events may wait for a later turn. */
  readonly #notified = new Deque<Connection>();
  /** Connections whose bytes wait for a lease, with the size of their buffers, and the sum. */
  readonly #unleased = new Map<Connection, number>();
  #unleasedBytes = 0;
  /** Those of them that wait for the leader, and `Leases.renewals` when they were last tried. */
  readonly #unproved = new Set<Connection>();
  #renewals = 0;
  readonly #pool: Output[] = [];
  #pooledBytes = 0;
  /** Written since buffers were last sent. */
  #turnBytes = 0;
  readonly #blocks = new Blocks();
  readonly #sharedEvents = new SharedEvents();
  /** Not null while nothing may be sent. It closes a connection whose bytes do not fit. */
  #overflow: ((conn: Connection) => void) | null = null;

  constructor(deps: OutboxDeps) {
    this.auth = deps.auth;
    this.#tree = deps.tree;
    this.#stats = deps.stats;
    this.#turns = deps.turns;
    this.#unsent = deps.memory.unsent;
    this.#flow = deps.flow;
    this.#slow = deps.slow;
    this.#accounting = deps.accounting;
    this.#leases = deps.leases;
    this.#turn = deps;
    this.#watchBytes = deps.meters.tally("watch_bytes");
    this.#responseBytes = deps.meters.tally("response_bytes");
    this.#opCounts = new OpCounts(deps.meters);
  }

  /** Written and not sent yet, without the shared parts. */
  get turnBytes(): number {
    return this.#turnBytes + this.#unleasedBytes;
  }

  lend(conn: Connection): Output {
    this.#makeDue(conn);
    return conn.out ??= this.#takeBuffer();
  }

  lendForEvent(conn: Connection): Output {
    if (this.#notified.size === 0 && this.#turns.isYoung) return this.lend(conn);
    this.#notified.push(conn);
    this.#turns.later("events", this.#sendEvents);
    return conn.out = this.#takeBuffer();
  }

  /** What was just written has these shared parts. */
  splice(conn: Connection, splices: readonly Splice[]): void {
    for (const splice of splices) {
      (conn.splices ??= []).push(splice);
      conn.splicedBytes += splice.bytes.length;
      conn.cutAt = splice.at;
      this.#turnBytes -= splice.bytes.length;
      this.#unsent.pin(splice.bytes.buffer);
    }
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

  eventWritten(conn: Connection, out: Output, path: string, size: number): void {
    this.countSent(conn);
    this.#accounting.note(conn, OpCode.notification, path, 0, size - LENGTH_SIZE);
    this.#stats.responses.add(size - LENGTH_SIZE);
    this.#watchBytes.add(size - LENGTH_SIZE);
    this.#turnBytes += size;
    this.retry(conn); // to count it
    const shared = this.#sharedEvents.written(conn, out, path, size);
    if (shared !== null) {
      this.splice(conn, [shared]);
      // The run may have begun before the count did.
      this.#turnBytes = Math.max(0, this.#turnBytes);
    }
    if (this.#turnBytes > TURN_BYTES) this.#sendEarly(conn, SHARED_SOON);
  }

  /** If the connection waits for its lease, it is looked at again in this turn. */
  retry(conn: Connection): void {
    if (this.#unleased.size > 0 && this.#unleased.has(conn)) this.#makeDue(conn);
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
    if ((this.#turnBytes += size) > TURN_BYTES) this.#sendEarly(conn, COPIED_MAX);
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
    for (const conn of this.#unleased.keys()) this.#makeDue(conn);
    this.#unproved.clear();
  }

  /** Closes the connection now, without the replies and events that wait here. */
  discard(conn: Connection): void {
    this.#empty(conn, false);
    if (conn.state === "closed") return;
    conn.state = "closing";
    this.#hangUp(conn, !this.#leases.covers(conn, this.#turn.mono));
  }

  /**
   * A plain close follows all earlier replies, which a slow link may deliver for longer than the
   * session lives. Each of them would tell the client that it still has its locks.
   */
  #hangUp({ client }: Connection, mayOutliveSession: boolean): void {
    if (mayOutliveSession) client.abort?.();
    client.close();
  }

  /** Without the lease of the role, all waits: the next packet of a member may renew it. */
  flush(): void {
    if (this.#dirty.size + this.#unproved.size === 0) return;
    const now = this.#turn.freshMono();
    if (!this.#mayAnswer(now)) return;
    if (this.#renewals !== this.#leases.renewals) {
      this.#renewals = this.#leases.renewals;
      for (const conn of this.#unproved) this.#makeDue(conn);
    }
    this.#flush(true, now);
    if (this.#leases.takeRenewalRequest()) this.#turn.backend.renewLeases?.();
  }

  /** At the end of a role. Without its lease, the connections that have replies are closed. */
  flushLast(): void {
    const now = this.#turn.freshMono();
    this.#flush(this.#mayAnswer(now), now);
  }

  #mayAnswer(now: Millis): boolean {
    this.#leases.look(now);
    return this.#turn.backend.holdsLease?.(now) ?? true;
  }

  #flush(mayAnswer: boolean, now: Millis): void {
    assert(this.#overflow === null, "nothing is sent between two roles");
    const dirty = this.#dirty;
    this.#turnBytes = 0;
    this.#sharedEvents.forget();
    for (let conn = dirty.shift(); conn !== undefined; conn = dirty.shift()) {
      if (!mayAnswer) this.#turn.close(conn);
      conn.isDue = false;
      if (conn.isOpen && conn.out === null) continue;
      const maySend = mayAnswer && this.#leases.obtain(conn, now);
      if (!maySend && conn.isOpen) {
        this.#awaitLease(conn, isSilent(conn, now));
        continue;
      }
      this.#empty(conn, maySend && conn.state !== "closed");
      if (conn.state === "closing") this.#hangUp(conn, !maySend && conn.lease.applies);
    }
  }

  /** `mayBeDead`: only a sign of life can end the wait. */
  #awaitLease(conn: Connection, mayBeDead: boolean): void {
    const bytes = conn.out?.size ?? 0;
    const more = bytes - (this.#unleased.get(conn) ?? 0);
    this.#unleased.set(conn, bytes);
    this.#unleasedBytes += more;
    if (mayBeDead) this.#unproved.delete(conn);
    else this.#unproved.add(conn);
    // Overfull is twice the limit. Clients that may be dead get half of it, as stalled ones do.
    const weight = mayBeDead ? 4 : 1;
    if (more > 0 && this.#turn.memory.isOverfull(weight * this.#unleasedBytes)) {
      this.#turn.disconnect(
        conn,
        "its session may expire, and others need the memory of its replies",
      );
    }
  }

  readonly #sendEvents = (): void => {
    const conn = this.#notified.shift();
    if (conn === undefined || conn.out === null) return;
    this.#turns.spend(costOfBytes(conn.unflushed));
    this.#makeDue(conn);
  };

  /**
   * Sends the buffers above `keptMax` bytes. It leaves out the connection that is being answered,
   * and those that flow.ts makes wait.
   */
  #sendEarly(current: Connection, keptMax: number): void {
    if (this.#overflow !== null) {
      if (this.#turnBytes > WITHHELD_MAX) this.#overflow(current);
      return;
    }
    const now = this.#turn.freshMono();
    if (!this.#mayAnswer(now)) {
      if (this.#turnBytes > WITHHELD_MAX) this.#turn.close(current);
      return;
    }
    this.#turnBytes = 0;
    for (const conn of [...this.#dirty, ...this.#notified]) {
      const { out } = conn;
      if (out === null || out.size <= keptMax || conn === current) continue;
      if (conn.state !== "open" || conn.isPaused || conn.client.queued > 0) continue;
      if (this.#leases.obtain(conn, now)) this.#empty(conn, true);
    }
  }

  /** Sends or drops all that was written for the connection. */
  #empty(conn: Connection, sends: boolean): void {
    const { out, splices } = conn;
    if (out === null) return;
    conn.out = conn.splices = null;
    conn.splicedBytes = conn.cutAt = 0;
    if (this.#unleased.size > 0) {
      this.#unleasedBytes -= this.#unleased.get(conn) ?? 0;
      this.#unleased.delete(conn);
      this.#unproved.delete(conn);
    }
    const isSent = sends && (out.size > 0 || splices !== null);
    const hasRoom = isSent &&
      (splices === null ? this.#send(conn, out) : this.#sendSpliced(conn, out, splices));
    if (splices !== null) { for (const { bytes } of splices) this.#unsent.unpin(bytes.buffer); }
    this.#keep(out);
    if (!isSent) return;
    conn.withheldWrites = 0;
    this.#slow.sent(conn, hasRoom);
    this.#flow.sent(conn, hasRoom);
  }

  /** Long replies are not copied. The buffer gets new memory if the socket keeps them. */
  #send(conn: Connection, out: Output): boolean {
    const mayLeaveNow = conn.client.releasesBytes === true && conn.client.queued === 0;
    const isLent = out.size > (mayLeaveNow ? COPIED_MAX : BUFFER_MAX);
    if (!isLent) return this.#hand(conn, this.#blocks.take(out), false);
    const hasRoom = this.#hand(conn, out.view(), false);
    if (!mayLeaveNow || conn.client.queued > 0) out.renew();
    return hasRoom;
  }

  #sendSpliced(conn: Connection, out: Output, splices: readonly Splice[]): boolean {
    let from = 0;
    let hasRoom = true;
    let left = splices.length;
    for (const { at, bytes } of splices) {
      if (at > from) this.#hand(conn, this.#blocks.copy(out.bytes.subarray(from, at)), true);
      hasRoom = this.#hand(conn, bytes, --left > 0 || at < out.size);
      from = at;
    }
    if (from === out.size) return hasRoom;
    return this.#hand(conn, this.#blocks.copy(out.viewFrom(from)), false);
  }

  #hand(conn: Connection, bytes: Uint8Array, hasMore: boolean): boolean {
    const hasRoom = conn.client.send(bytes, hasMore);
    this.#unsent.handed(conn, bytes, hasRoom);
    return hasRoom;
  }

  #makeDue(conn: Connection): void {
    if (conn.isDue) return;
    conn.isDue = true;
    this.#dirty.push(conn);
    this.#turns.spend(Cost.socket);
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
