// Replies that are being sent. They are written into one buffer per connection during a turn, and
// sent with one write per connection at its end. This file also counts them, for the connection and
// for the server.

import type { AuthOptions } from "../auth/mod.ts";
import { Deque } from "../base/deque.ts";
import { Blocks } from "../codec/blocks.ts";
import { Output } from "../codec/output.ts";
import type { Millis } from "../ports.ts";
import type { Tree } from "../tree/tree.ts";
import type { Connection, ConnectionOutput } from "./connection.ts";
import type { FlowControl } from "./flow.ts";
import type { Meters, ServerStats, Tally } from "./stats.ts";

/** A buffer starts small, because one write may send an event to thousands of connections. */
const BUFFER_START = 512;
/** Java's metrics do not count the length before a frame. */
const LENGTH_SIZE = 4;
/** Bytes of buffers kept for the next turn. One that grew beyond the second limit is not kept. */
const POOL_MAX = 16 * 1024 * 1024;
const BUFFER_MAX = 256 * 1024;

export interface OutboxDeps {
  readonly auth: AuthOptions;
  readonly tree: Tree;
  readonly stats: ServerStats;
  readonly meters: Meters;
  readonly flow: FlowControl;
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

export class Outbox implements ConnectionOutput {
  readonly auth: AuthOptions;
  readonly #tree: Tree;
  readonly #stats: ServerStats;
  readonly #flow: FlowControl;
  readonly #turn: { readonly mono: Millis };
  readonly #watchBytes: Tally;
  readonly #responseBytes: Tally;
  /** Connections with something to send or to close at the end of the turn. */
  readonly #dirty = new Deque<Connection>();
  readonly #pool: Output[] = [];
  #pooledBytes = 0;
  readonly #blocks = new Blocks();

  constructor(deps: OutboxDeps) {
    this.auth = deps.auth;
    this.#tree = deps.tree;
    this.#stats = deps.stats;
    this.#flow = deps.flow;
    this.#turn = deps;
    this.#watchBytes = deps.meters.tally("watch_bytes");
    this.#responseBytes = deps.meters.tally("response_bytes");
  }

  lend(conn: Connection): Output {
    const kept = this.#pool.pop();
    this.#pooledBytes -= kept?.capacity ?? 0;
    const out = kept ?? new Output(BUFFER_START);
    conn.out = out;
    this.#dirty.push(conn);
    return out;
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

  eventWritten(conn: Connection, size: number): void {
    this.countSent(conn);
    this.#stats.responses.add(size - LENGTH_SIZE);
    this.#watchBytes.add(size - LENGTH_SIZE);
    this.#flow.eventWritten(conn, size);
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
  }

  /** Counts a request that was answered with something other than a reply. */
  done(conn: Connection, name: string, xid: number, waited: Millis): void {
    const latency = Math.floor(waited);
    this.#stats.latency.add(latency);
    conn.stats.answered(name, xid, this.#tree.lastZxid, this.#turn.mono, latency);
  }

  /** Closes the connection at the end of the turn, after its replies are sent. */
  close(conn: Connection): void {
    conn.state = "closing";
    if (conn.out === null) this.#dirty.push(conn);
  }

  flush(): void {
    const dirty = this.#dirty;
    for (let conn = dirty.shift(); conn !== undefined; conn = dirty.shift()) {
      const { out } = conn;
      if (out !== null) {
        conn.out = null;
        if (conn.state !== "closed" && out.size > 0) this.#flow.send(conn, this.#blocks.take(out));
        this.#keep(out);
      }
      if (conn.state === "closing") conn.client.close();
    }
  }

  #keep(out: Output): void {
    out.reset();
    if (out.capacity > BUFFER_MAX || this.#pooledBytes + out.capacity > POOL_MAX) return;
    this.#pool.push(out);
    this.#pooledBytes += out.capacity;
  }
}
