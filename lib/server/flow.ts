// What happens to a client that asks faster than it reads, or for more than its share. Nothing more
// is read from its connection, and its waiting reads stay unanswered, while it
//
//   is behind     more than UNREAD_MAX bytes of replies are unsent, or this turn has done enough work;
//                 until its socket has sent everything, or till the next turn when it did so at once
//   is throttled  too many requests are pending (throttle.ts); until there is room
//
// Two things do not wait for a client that is behind. One is a write of its own that commits: the
// reads before it are answered first, since they must not see it. The other is watch events. If
// either grows beyond PILED_MAX, the connection is closed.
//
// Must agree with Java's ZooKeeperServer.shouldThrottle in the second rule. Java has no first rule:
// there a client that does not read fills the server's memory.

import type { Millis } from "../ports.ts";
import type { Connection } from "./connection.ts";
import type { Meters, Tally } from "./stats.ts";
import type { RequestThrottle } from "./throttle.ts";

/** Bytes of replies that a client may leave unread before we stop reading from it. */
const UNREAD_MAX = 4 * 1024 * 1024;
/** Unread bytes for which a client is disconnected: events, or replies that could not wait. */
const PILED_MAX = 64 * 1024 * 1024;
/** Znodes that reads of all connections together may visit in one turn: some ten milliseconds. */
const VISITED_MAX = 500_000;
/** Znodes that reads may visit for one client at once, when a write of its own cannot wait. */
const VISITED_BEFORE_WRITE_MAX = 4_000_000;

/** What flow control asks of the parts that read and answer. */
export interface FlowHandler {
  /** Answers the next waiting request; false when none can be answered yet. */
  answerNext(conn: Connection): boolean;
  /** Handles requests that were received and not read yet. */
  readOn(conn: Connection): void;
  /** The client takes its replies. So it is alive, though its pings are not read. */
  heard(conn: Connection): void;
  /** Closes the connection of a client that needs too much memory. */
  disconnect(conn: Connection, why: string): void;
  /** Bytes were handed to the socket. Without room, it has kept some of them. */
  sent(conn: Connection, hasRoom: boolean): void;
}

/** The state of a client that is behind, kept while it is. */
interface Backlog {
  /** Bytes given to its socket. */
  sent: number;
  /** How many the client had taken when {@link FlowControl.renew} last looked. */
  taken: number;
  /** Bytes of watch events among those written. */
  events: number;
}

export class FlowControl {
  readonly #requests: RequestThrottle;
  readonly #throttledCount: Tally;
  readonly #handler: FlowHandler;
  readonly #behind = new Map<Connection, Backlog>();
  /** Connections that are behind although their socket took everything: until the next turn. */
  readonly #ready = new Set<Connection>();
  readonly #throttled = new Set<Connection>();
  /** Znodes that reads have visited in this turn. */
  #visited = 0;

  constructor(requests: RequestThrottle, meters: Meters, handler: FlowHandler) {
    this.#requests = requests;
    this.#throttledCount = meters.tally("request_throttle_wait_count");
    this.#handler = handler;
  }

  /** Some connections wait only for the next turn. */
  get isTurnDue(): boolean {
    return this.#ready.size > 0;
  }

  /** Whether {@link endTurn} may read requests. */
  get mayReadOn(): boolean {
    return this.#ready.size > 0 || this.#throttled.size > 0;
  }

  // ---- what the other parts report ----------------------------------------------------------------

  /** A read visited this number of znodes. */
  visited(znodes: number): void {
    this.#visited += znodes;
  }

  /** A request was answered. Short requests may have long answers. */
  answered(conn: Connection): void {
    if (conn.out === null) return;
    if (conn.out.size > UNREAD_MAX || this.#visited > VISITED_MAX) this.#fallBehind(conn);
  }

  /** A request waits in line. */
  waits(conn: Connection, nowMono: Millis): void {
    if (!this.#requests.holds(conn.inLine) || !conn.isOpen) return;
    conn.hold(true);
    const { isFull } = this.#requests;
    if (isFull) this.#throttledCount.add(1);
    conn.throttledSince = isFull ? nowMono : 0;
    this.#throttled.add(conn);
  }

  /** A watch event of `size` bytes was written. */
  eventWritten(conn: Connection, size: number): void {
    const backlog = this.#behind.size > 0 ? this.#behind.get(conn) : undefined;
    if (backlog !== undefined) backlog.events += size;
  }

  /** Hands the bytes of a turn to the socket. */
  send(conn: Connection, bytes: Uint8Array): void {
    const { client } = conn;
    const before = this.#behind.size > 0 ? this.#behind.get(conn) : undefined;
    if (before !== undefined) before.sent += bytes.length;
    const hasRoom = client.send(bytes);
    this.#handler.sent(conn, hasRoom);
    if (hasRoom && before !== undefined) this.#ready.add(conn);
    else if (!hasRoom && client.queued > UNREAD_MAX) this.#fallBehind(conn);
    if (before !== undefined && before.events > PILED_MAX && client.queued > PILED_MAX) {
      this.#handler.disconnect(conn, "the client does not read its watch events");
    }
  }

  /** The connection is closed. */
  forget(conn: Connection): void {
    this.#throttled.delete(conn);
    this.#catchUp(conn);
  }

  // ---- going on -----------------------------------------------------------------------------------

  /** The session is decided: its requests may be read. */
  begin(conn: Connection): void {
    conn.hold(false);
    this.answerWaiting(conn);
    this.#handler.readOn(conn);
  }

  /** Answers waiting requests that can be answered, as far as the client reads the answers. */
  answerWaiting(conn: Connection): void {
    while (conn.isOpen && !this.#isBehind(conn) && this.#handler.answerNext(conn)) {
      this.answered(conn);
    }
  }

  /** A write of this client is about to be applied: reads before it are answered now. */
  answerBeforeWrite(conn: Connection): void {
    if (!this.#isBehind(conn)) return;
    const before = this.#visited;
    while (conn.isOpen && this.#handler.answerNext(conn)) {
      const unsent = conn.client.queued + (conn.out?.size ?? 0);
      if (unsent > PILED_MAX) {
        this.#handler.disconnect(conn, "the client does not read its replies");
      } else if (this.#visited - before > VISITED_BEFORE_WRITE_MAX) {
        this.#handler.disconnect(conn, "the client's reads before a write take too long");
      }
    }
  }

  /** The socket has sent everything. */
  drained(conn: Connection): void {
    if (this.#catchUp(conn)) this.goOn(conn);
  }

  /** Answers and reads what waits, unless the client is behind or throttled. */
  goOn(conn: Connection): void {
    if (conn.state !== "open") return;
    this.answerWaiting(conn);
    if (this.#isBehind(conn) || this.#throttled.has(conn)) return;
    this.#readOn(conn);
  }

  /** At the end of a turn: continues with connections that waited only for it. */
  endTurn(): void {
    if (this.#ready.size > 0) { for (const conn of this.#ready) this.drained(conn); }
    if (this.#throttled.size > 0) this.resumeThrottled();
    this.#visited = 0;
  }

  resumeThrottled(): void {
    for (const conn of [...this.#throttled]) {
      if (this.#isBehind(conn) || this.#requests.holds(conn.inLine)) continue;
      this.#throttled.delete(conn);
      this.#readOn(conn);
    }
  }

  /**
   * Marks clients as alive that are behind but took something since the last call (client.md 7.2).
   */
  renew(): void {
    const moving: Connection[] = [];
    for (const [conn, backlog] of this.#behind) {
      const taken = backlog.sent - conn.client.queued;
      if (taken === backlog.taken) continue;
      backlog.taken = taken;
      moving.push(conn);
    }
    for (const conn of moving) this.#handler.heard(conn);
  }

  #isBehind(conn: Connection): boolean {
    return this.#behind.size > 0 && this.#behind.has(conn);
  }

  #fallBehind(conn: Connection): void {
    if (!conn.isOpen || this.#isBehind(conn)) return;
    this.#behind.set(conn, { sent: 0, taken: -conn.client.queued, events: 0 });
    conn.hold(true);
  }

  /** The connection is no longer behind. False when it was not behind before. */
  #catchUp(conn: Connection): boolean {
    this.#ready.delete(conn);
    return this.#behind.delete(conn);
  }

  /** Reads what the throttle left unread first. Later requests have not waited for it. */
  #readOn(conn: Connection): void {
    const since = conn.throttledSince;
    conn.hold(false);
    this.#handler.readOn(conn);
    if (since !== 0 && conn.isHeld && conn.frames.queue.size > 0) conn.throttledSince = since;
    else if (!this.#throttled.has(conn)) conn.throttledSince = 0;
  }
}
