// Decides whether a client's next request is handled now. If not, the connection is paused: no later
// request of it is handled, so its requests keep their order. It then waits
//
//   for its turn     it has had its credit, or the turn has no time left (turns.ts)
//   for memory       its next reply or request is large, and the sum is full (client_memory.ts),
//                    or there is no room to receive the rest of that request (incoming.ts)
//   for its socket   it has not taken its replies: more than UNREAD_MAX, or any if memory is tight
//   for its move     a read must see its earlier writes, and a write may follow a handshake that
//                    its client has given up (quorum.md 7.17)
//   while throttled  too many requests are pending (throttle.ts), or too many large reads
//
// A client that waits for its socket is still read while the sum has room, because it may take no
// reply before it has sent all its requests, and its pings are behind those.
//
// Two things cannot wait. One is a write of the client's own that commits: the reads before it are
// answered first, since they must not see it. That is why few large reads may stand before a write.
// The other is watch events. If either overfills the sum, connections are closed.
//
// Must agree with Java's ZooKeeperServer.shouldThrottle in the last rule. Java has no others.

import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { type ClientMemory, LARGE_BYTES } from "./client_memory.ts";
import type { Connection, Flow } from "./connection.ts";
import { Cost, costOfBytes, type Micros } from "./costs.ts";
import { type Incoming, LISTENED_IN_LINE } from "./incoming.ts";
import { LONG_STALL } from "./progress.ts";
import type { Meters, Tally } from "./stats.ts";
import type { RequestThrottle } from "./throttle.ts";
import type { Turns } from "./turns.ts";
import type { Unsent } from "./unsent.ts";

/** Bytes of replies that a client may leave unread before its next requests wait. */
const UNREAD_MAX = 4 * 1024 * 1024;
/** The work that reads may cause for one client at once, when a write of its own cannot wait. */
const WORK_BEFORE_WRITE_MAX: Micros = 250_000;
/** A longer chunk probably has many requests. */
const PIPELINED_BYTES = 1024;
/** While memory is short, we look this often for clients that have stalled. */
const LOOK_EVERY: Millis = 100;
/** While senders wait for room, we look this often for room that a silent one has. */
const SENDERS_EVERY: Millis = 10;
/** The log tells of a line for memory that has lasted so long, and repeats that so rarely. */
const [TOLD_AFTER, TOLD_EVERY]: readonly Millis[] = [1000, 60_000];
/** After each such period, half of a client's use is forgotten. */
const HALF_LIFE: Millis = 128;

export interface FlowDeps {
  readonly turns: Turns;
  readonly memory: ClientMemory;
  readonly requests: RequestThrottle;
  readonly pending: { readonly writeBytes: number };
  readonly limits: { readonly proposedBytes: number };
  readonly meters: Meters;
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  readClock(): void;
  sinceClock(): Millis;
  /** Closes a connection after its replies are sent. */
  close(conn: Connection): void;
  /** Closes the connection of a client that needs too much, and drops its unsent bytes. */
  disconnect(conn: Connection, why: string): void;
}

/** What flow control asks of the parts that read and answer. */
export interface FlowHandler {
  /** Answers the next waiting request; false when none can be answered yet. */
  answerNext(conn: Connection): boolean;
  /** Handles requests that were received and not read yet. */
  readOn(conn: Connection): void;
  /** The client is alive, though its pings are not read. */
  heard(conn: Connection): void;
}

export class FlowControl {
  readonly #state: FlowDeps;
  readonly #turns: Turns;
  readonly #memory: ClientMemory;
  readonly #unsent: Unsent;
  readonly #incoming: Incoming;
  readonly #handler: FlowHandler;
  readonly #throttledCount: Tally;
  /** Connections that wait for their turn, for memory or for their socket. */
  readonly #waiting = new Set<Connection>();
  /** Those that wait for memory, in their order. The first stays here until it has had its turn. */
  readonly #needingMemory = new Set<Connection>();
  /** Those that wait for room to receive a large frame, in their order. */
  readonly #needingRoom = new Set<Connection>();
  readonly #throttled = new Set<Connection>();
  /** The connection that has a step of the slice, and the one whose write is about to be applied. */
  #served: Connection | null = null;
  #forced: Connection | null = null;
  /** The cost of the large reads that wait behind writes. */
  #promised: Micros = 0;
  #nextLook: Millis = 0;
  #nextSenders: Millis = 0;
  /** Since when some connection has always waited for memory. */
  #shortSince: Millis = 0;
  readonly #shortages = new Rarely(TOLD_EVERY);

  constructor(state: FlowDeps, handler: FlowHandler) {
    this.#state = state;
    this.#turns = state.turns;
    this.#memory = state.memory;
    this.#unsent = state.memory.unsent;
    this.#incoming = state.memory.incoming;
    this.#handler = handler;
    this.#throttledCount = state.meters.tally("request_throttle_wait_count");
  }

  /** When {@link tick} is due; null when never. */
  get deadline(): Millis | null {
    if (this.#needingRoom.size > 0) return Math.min(this.#nextSenders, this.#nextLook);
    return this.#needingMemory.size > 0 || this.#memory.isFull ? this.#nextLook : null;
  }

  /** What is kept for clients. All of it is 0 when they have gone. */
  get kept(): { promised: Micros; waiting: number } {
    const waiting = this.#waiting.size + this.#shortCount + this.#throttled.size;
    return { promised: this.#promised, waiting };
  }

  get #shortCount(): number {
    return this.#needingMemory.size + this.#needingRoom.size;
  }

  // ---- what the other parts ask -------------------------------------------------------------------

  /** Whether work of this cost may be done now. If not, the connection waits for its turn. */
  hasTime(conn: Connection, cost: Micros): boolean {
    if (conn === this.#forced) return true;
    if (conn.flow.pausedFor !== null) return false;
    const turns = this.#turns;
    if (conn.flow.turn !== turns.number) this.#grant(conn, turns.credit);
    // A request that costs more than any credit goes through when the credit is fresh.
    const hasCredit = cost <= conn.flow.credit || 2 * conn.flow.credit > turns.allowances.step;
    if (hasCredit && (turns.hasTime || conn === this.#served)) return true;
    this.#awaitTurn(conn, cost, hasCredit);
    return false;
  }

  /**
   * The connection's next request must wait until its session's move is committed. Its client counts
   * as alive meanwhile, because some libraries do not ping while a request is open.
   */
  awaitMove(conn: Connection): void {
    if (!conn.isPaused) this.#pause(conn, "move");
  }

  /** Like {@link hasTime} for a long reply, which also needs these bytes of memory until it is sent. */
  admits(conn: Connection, cost: Micros, bytes: number): boolean {
    if (conn === this.#forced) return true;
    if (!this.#hasMemory(conn, bytes) || !this.hasTime(conn, cost)) return false;
    this.#needingMemory.delete(conn);
    return true;
  }

  /** Whether the next frame, of this length, may be handled. If not, more must come, or it waits. */
  admitsFrame(conn: Connection, length: number): boolean {
    if (length <= LARGE_BYTES) return true;
    this.#incoming.begin(conn, length);
    if (conn.isPaused) return false;
    if (!this.#incoming.isWhole(conn)) {
      this.#needingMemory.delete(conn);
      if (!this.#mayReceive(conn)) this.#pause(conn, "memory");
      return false;
    }
    if (!this.#hasMemory(conn, length)) {
      this.#frameWaits(conn);
      return false;
    }
    this.#needingMemory.delete(conn);
    if (this.#awaitsCommits(conn)) this.waits(conn);
    return true;
  }

  /**
   * A chunk has arrived. A heavy client that has only a little credit waits for its step at once,
   * because the first few replies of its pipeline would cost a write to the socket of their own.
   */
  received(conn: Connection, bytes: number): void {
    this.charge(conn, Cost.socket + costOfBytes(bytes));
    const { little, turn } = this.#turns.allowances;
    if (bytes > PIPELINED_BYTES && conn.flow.credit <= little && conn.flow.used > turn) {
      flowOf(conn).credit = 0;
    }
    const arrival = this.#incoming.arrivalOf(conn);
    if (arrival === undefined) return;
    arrival.heardAt = this.#state.mono;
    if (this.#isOverdue(conn, arrival.waitedAt)) this.#handler.heard(conn);
  }

  /** Stops or resumes reading from the socket. */
  hold(conn: Connection, on: boolean): void {
    if (conn.flow.isHeld === on || !conn.isOpen) return;
    flowOf(conn).isHeld = on;
    conn.client.hold(on);
    const arrival = on ? undefined : this.#incoming.arrivalOf(conn);
    if (arrival !== undefined) arrival.heardAt = arrival.progressAt = this.#state.mono;
  }

  /** Work was done for this client. */
  charge(conn: Connection, cost: Micros): void {
    const turns = this.#turns;
    if (conn.flow.turn !== turns.number) this.#grant(conn, turns.credit);
    flowOf(conn).credit -= cost;
    flowOf(conn).used += cost;
    turns.spend(cost);
  }

  // ---- what the other parts report ----------------------------------------------------------------

  /** A request was answered. Short requests may have long answers. */
  answered(conn: Connection): void {
    const { unflushed } = conn;
    if (unflushed <= LARGE_BYTES) return;
    if (unflushed + conn.client.queued > UNREAD_MAX || this.#memory.isTight) this.#fallBehind(conn);
  }

  /** A read of this cost waits behind a write. A later write would force its answer. */
  promise(conn: Connection, cost: Micros): void {
    if (cost <= Cost.socket) return;
    flowOf(conn).promised += cost;
    this.#promised += cost;
  }

  /**
   * A paused connection has sent a request that must wait. A wait for memory or for a slow link can
   * outlast a session, and only pings tell a live client from a dead one. So it is still read a
   * little. In a short wait for a turn, that saves the system calls that stop and start reading.
   */
  stopReading(conn: Connection): void {
    const isBehind = conn.flow.pausedFor === "socket";
    const { queue } = conn.frames;
    // No ping can be heard behind a large frame that has no room yet.
    const isBlocked = conn.flow.pausedFor === "memory"
      ? !this.#mayReceive(conn)
      : this.#incoming.needsRoom(conn);
    const listens = conn.state === "open" && !conn.hasLeft &&
      (isBehind || !(conn.flow.isThrottled || isBlocked));
    // A client may have as much as it leaves to the others.
    const least = conn.flow.pausedFor === "turn" ? LISTENED_IN_LINE : LARGE_BYTES;
    const listened = Math.max(least, isBehind ? this.#memory.freeBytes : 0);
    this.hold(conn, !listens || queue.size > this.#incoming.allowedOf(conn) + listened);
  }

  /** A request waits in line. */
  waits(conn: Connection): void {
    if (!this.#throttles(conn) || !conn.isOpen) return;
    flowOf(conn).isThrottled = true;
    this.hold(conn, true);
    const { isFull } = this.#state.requests;
    if (isFull) this.#throttledCount.add(1);
    flowOf(conn).throttledSince = isFull ? this.#state.mono : 0;
    this.#throttled.add(conn);
  }

  /** The socket has got the bytes of a turn. Without room, it has kept some of them. */
  sent(conn: Connection, hasRoom: boolean): void {
    if (this.#unsent.backlogOf(conn) === undefined) {
      if (conn.flow.pausedFor === "socket") this.#awaitTurn(conn, Cost.read, false);
      return;
    }
    if (this.#memory.isOverfull()) {
      this.#closeSurplus();
    } else if (!hasRoom && (conn.client.queued > UNREAD_MAX || this.#memory.isTight)) {
      this.#fallBehind(conn);
    }
  }

  /** The connection is closing. */
  forget(conn: Connection): void {
    this.#throttled.delete(conn);
    this.#needingMemory.delete(conn);
    this.#needingRoom.delete(conn);
    flowOf(conn).isThrottled = false;
    this.#resume(conn);
    this.#keptPromises(conn);
    this.#incoming.release(conn);
  }

  // ---- going on -----------------------------------------------------------------------------------

  /** Answers waiting requests that can be answered, until the connection is paused. */
  answerWaiting(conn: Connection): void {
    while (conn.hasAnswerable && this.hasTime(conn, Cost.read) && this.#handler.answerNext(conn)) {
      this.answered(conn);
    }
    if (conn.flow.promised > 0 && !conn.isWaiting) this.#keptPromises(conn);
  }

  /** A write of this client is about to be applied: reads before it are answered now. */
  answerBeforeWrite(conn: Connection): void {
    if (!conn.hasAnswerable) return;
    const before = this.#turns.total;
    this.#forced = conn;
    while (conn.hasAnswerable && this.#handler.answerNext(conn)) {
      if (conn.unflushed > UNREAD_MAX && this.#memory.isOverfull(conn.out?.size)) {
        this.#state.disconnect(conn, "the client does not read its replies");
      } else if (this.#turns.total - before > WORK_BEFORE_WRITE_MAX) {
        this.#state.disconnect(conn, "the client's reads before a write take too long");
      }
    }
    this.#forced = null;
  }

  /** The socket has sent everything. */
  drained(conn: Connection): void {
    this.#unsent.release(conn);
    if (conn.flow.pausedFor !== "socket") return;
    this.#resume(conn);
    this.goOn(conn);
  }

  /** The leader has answered a sync, which may be the one behind the session's move. */
  synced(conn: Connection): void {
    if (conn.flow.pausedFor !== "move") return this.answerWaiting(conn);
    this.#resume(conn);
    this.goOn(conn);
  }

  /** Answers and reads what waits, until the connection is paused. */
  goOn(conn: Connection): void {
    if (conn.state !== "open" && conn.state !== "fresh") return;
    this.answerWaiting(conn);
    if (!conn.isPaused) this.#readOn(conn);
  }

  /** At the end of a turn: continues with connections that are no longer throttled. */
  endTurn(): void {
    if (this.#throttled.size > 0) this.#resumeThrottled();
  }

  /** The replies of a turn have gone to their sockets, so there may be memory for the next one. */
  flushed(): void {
    if (this.#needingRoom.size > 0) this.#admitSenders();
    this.#turns.isShortOfMemory = this.#shortCount > 0;
    if (this.#needingMemory.size === 0) return;
    const [first] = this.#needingMemory;
    if (first.flow.pausedFor === "memory" && this.#memory.hasRoom(first.flow.neededBytes)) {
      this.#awaitTurn(first, Cost.read, false);
    }
  }

  tick(): void {
    const { mono } = this.#state;
    if (mono >= (this.deadline ?? Infinity)) {
      this.#nextSenders = mono + SENDERS_EVERY;
      this.#memory.takeRoomBack();
      if (mono >= this.#nextLook) {
        this.#tellOfShortage();
        this.#closeSurplus();
      }
      this.#admitSenders();
    }
    this.renew();
  }

  /** Marks clients as alive whose pings are not read (client.md 7.2). */
  renew(): void {
    for (const conn of this.#waiting) {
      // The sum may have more room by now, or less.
      if (conn.flow.pausedFor === "socket" && conn.state === "open") this.stopReading(conn);
      if (this.#seemsAlive(conn)) this.#handler.heard(conn);
    }
    for (const conn of this.#incoming.arrivals.keys()) {
      if (conn.flow.isThrottled && conn.flow.pausedFor === null) this.#handler.heard(conn);
    }
  }

  /** It waits for the server, or it takes its replies. */
  #seemsAlive(conn: Connection): boolean {
    const { pausedFor, isHeld } = conn.flow;
    const waitedAt = this.#incoming.arrivalOf(conn)?.waitedAt ?? Infinity;
    if (pausedFor !== "socket" && waitedAt < Infinity && !this.#isOverdue(conn, waitedAt)) {
      return false;
    }
    if (pausedFor === "memory") return isHeld && !conn.hasLeft;
    const backlog = pausedFor === "socket" ? this.#unsent.backlogOf(conn) : undefined;
    if (backlog === undefined) return true;
    const hasTaken = this.#unsent.look(conn, backlog);
    // The system takes replies in large steps, which may be further apart than a session lasts.
    return hasTaken || (isHeld && this.#state.mono - backlog.progressAt < LONG_STALL);
  }

  /**
   * The bytes of a frame that has waited may be old, and a renewal cannot be taken back. So the
   * session is renewed for that frame only when it needs it: after half of its timeout.
   */
  #isOverdue(conn: Connection, waitedAt: Millis): boolean {
    return this.#state.mono - waitedAt >= conn.timeoutMs / 2;
  }

  /** Whether more of its large frame may be read. If not, it is in line for room. */
  #mayReceive(conn: Connection): boolean {
    if (this.#needingRoom.has(conn)) return false;
    if (!this.#incoming.needsRoom(conn)) return true;
    if (this.#needingRoom.size === 0 && this.#memory.hasRoomToReceive) {
      this.#incoming.admit(conn);
      return true;
    }
    this.#joins(this.#needingRoom, conn);
    this.#frameWaits(conn);
    return false;
  }

  #frameWaits(conn: Connection): void {
    this.#memory.tls.requestWaits(conn);
    const arrival = this.#incoming.arrivalOf(conn);
    if (arrival === undefined || arrival.waitedAt < Infinity) return;
    arrival.waitedAt = this.#state.mono;
    this.#handler.heard(conn);
  }

  /** Those that go on after a pause come first. Else their bytes would stay while the tree grows. */
  #admitSenders(): void {
    for (const isForAll of [false, true]) {
      if (!this.#memory.hasRoomToReceive) return;
      for (const conn of this.#needingRoom) {
        if (!isForAll && this.#incoming.arrivalOf(conn)?.keepsPlace !== true) continue;
        if (!this.#memory.hasRoomToReceive) return;
        this.#admitSender(conn);
      }
    }
  }

  #admitSender(conn: Connection): void {
    this.#needingRoom.delete(conn);
    this.#incoming.admit(conn);
    if (conn.flow.pausedFor !== "memory") return;
    if (this.#needingMemory.has(conn)) this.stopReading(conn);
    else this.#awaitTurn(conn, Cost.read, true);
  }

  #joins(line: Set<Connection>, conn: Connection): void {
    if (this.#shortCount === 0) this.#shortSince = this.#state.mono;
    line.add(conn);
    this.#turns.isShortOfMemory = true;
  }

  /** If not, the connection waits for memory. Large needs are met in their order. */
  #hasMemory(conn: Connection, bytes: number): boolean {
    const [first = conn] = bytes > LARGE_BYTES ? this.#needingMemory : [];
    if (first === conn && this.#memory.hasRoom(bytes)) return true;
    this.#pause(conn, "memory");
    flowOf(conn).neededBytes = bytes;
    this.#joins(this.#needingMemory, conn);
    if (conn.flow.isHeld) this.stopReading(conn);
    return false;
  }

  #grant(conn: Connection, credit: Micros): void {
    flowOf(conn).turn = this.#turns.number;
    flowOf(conn).credit = credit;
    recentUse(flowOf(conn), this.#state.mono);
  }

  #awaitTurn(conn: Connection, cost: Micros, isLight: boolean): void {
    this.#pause(conn, "turn");
    const step = (): void => this.#step(conn, isLight);
    if (isLight) this.#turns.queueLight(step);
    else this.#turns.queueHeavy(recentUse(flowOf(conn), this.#state.mono) + cost, step);
  }

  #step(conn: Connection, isLight: boolean): void {
    if (conn.flow.pausedFor !== "turn") return;
    const state = this.#state;
    const { little, step } = this.#turns.allowances;
    state.readClock();
    flowOf(conn).lastTurnAt = state.mono;
    this.#resume(conn);
    this.#grant(conn, isLight ? little : step);
    this.#served = conn;
    this.goOn(conn);
    this.#served = null;
    if (conn.flow.pausedFor === null) this.#needingMemory.delete(conn);
    if (!isLight) {
      flowOf(conn).used += Math.max(0, 1000 * state.sinceClock() - (step - conn.flow.credit)) | 0;
    }
  }

  #fallBehind(conn: Connection): void {
    if (!conn.isOpen) return;
    this.#needingMemory.delete(conn);
    this.#needingRoom.delete(conn);
    this.#pause(conn, "socket");
    this.stopReading(conn);
  }

  #pause(conn: Connection, pausedFor: Flow["pausedFor"]): void {
    flowOf(conn).pausedFor = pausedFor;
    this.#waiting.add(conn);
    // Such a wait may be long, and what arrives during it has not waited for the throttle.
    if (pausedFor !== "turn" && !conn.flow.isThrottled) flowOf(conn).throttledSince = 0;
  }

  #resume(conn: Connection): void {
    flowOf(conn).pausedFor = null;
    this.#waiting.delete(conn);
  }

  #throttles(conn: Connection): boolean {
    if (this.#state.requests.holds(conn.inLine) || this.#awaitsCommits(conn)) return true;
    if (conn.flow.promised === 0 || !conn.isWaiting) return false;
    return this.#promised > this.#turns.allowances.turn || this.#memory.isTight;
  }

  /**
   * Its large frame is complete, and more writes are open than a leader proposes at once. Passed on
   * now, it would only wait at the leader, and this member's ACKs would wait behind it in the link.
   */
  #awaitsCommits(conn: Connection): boolean {
    const { pending, limits } = this.#state;
    return pending.writeBytes > limits.proposedBytes && this.#incoming.isWhole(conn);
  }

  #keptPromises(conn: Connection): void {
    this.#promised -= conn.flow.promised;
    flowOf(conn).promised = 0;
  }

  #resumeThrottled(): void {
    this.#state.readClock();
    for (const conn of [...this.#throttled]) {
      if (conn.flow.pausedFor !== null || this.#throttles(conn)) continue;
      this.#throttled.delete(conn);
      flowOf(conn).isThrottled = false;
      this.#readOn(conn);
    }
  }

  /** Reads what the throttle left unread first. Later requests have not waited for it. */
  #readOn(conn: Connection): void {
    const since = conn.flow.throttledSince;
    this.#handler.readOn(conn);
    this.#incoming.count(conn);
    const isCut = conn.flow.isThrottled || conn.flow.pausedFor === "turn";
    if (since !== 0 && isCut && conn.frames.queue.size > 0) flowOf(conn).throttledSince = since;
    else if (!conn.flow.isThrottled) flowOf(conn).throttledSince = 0;
    if (conn.isPaused || conn.state === "deciding") return;
    if (conn.hasLeft) this.#state.close(conn);
    else this.hold(conn, false);
  }

  #tellOfShortage(): void {
    const [{ mono, note }, clients] = [this.#state, this.#shortCount];
    if (clients === 0 || mono - this.#shortSince < TOLD_AFTER) return;
    if (this.#shortages.happened("", mono) === 0) return;
    note("warn", "server", "large requests and replies wait for memory", {
      clients,
      limit: Math.floor(this.#memory.limit),
      hint: "find slow or heavy clients with zkpeer top, or give the server more memory",
    });
  }

  #closeSurplus(): void {
    this.#nextLook = this.#state.mono + LOOK_EVERY;
    for (const conn of this.#memory.surplus()) {
      const verb = this.#unsent.backlogOf(conn) === undefined ? "sends" : "reads";
      this.#state.disconnect(conn, `the client ${verb} too slowly, and others need its memory`);
    }
  }
}

/** The fields that other files can only read. */
const flowOf = (conn: Connection): Flow => conn.flow;

/** Forgets the use of earlier periods, and returns the rest. */
function recentUse(flow: Flow, now: Millis): Micros {
  const period = Math.floor(now / HALF_LIFE);
  if (period === flow.usedIn) return flow.used;
  const halvings = period - flow.usedIn; // a power would be a call of the C library
  flow.used = halvings > 30 ? 0 : Math.floor(flow.used / (1 << halvings));
  flow.usedIn = period;
  return flow.used;
}
