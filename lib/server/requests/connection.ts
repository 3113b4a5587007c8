// One client connection: who the client is, which of its requests wait for their answers, and the
// bytes that were not read yet. It keeps a session's order: a request that cannot be answered at
// once waits in line, and everything after it waits too (client.md 3.6, 8.4).
//
//   fresh --connect request--> deciding --session--> open --> closing --> closed
//     |                           |                  ^ |       ^
//     |                           |                  | v       |
//     |                           |                  kept -----+   between two roles (keeping.ts)
//     +--four-letter word---------+--refused-------------------+
//
// Must agree with Java's ServerCnxn and NIOServerCnxn.

import { addressText } from "../../base/address.ts";
import { Deque } from "../../base/deque.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import { type AuthOptions, ipIdOf, Perm, permits } from "../auth/mod.ts";
import type { AcceptingSide } from "../auth/mechanism.ts";
import type { Output } from "../../codec/bytes/output.ts";
import type { ACL, Id } from "../../codec/records/data.ts";
import type { Watcher } from "../tree/watches.ts";
import { Xid } from "../../codec/txn/opcodes.ts";
import type { Use } from "../usage/account.ts";
import { EVENT_STATE } from "../../codec/wire/client.ts";
import { FrameSplitter } from "../../codec/wire/frames.ts";
import type { Expiring } from "./buckets.ts";
import type { Micros } from "./costs.ts";
import type { ClientConn } from "./request.ts";
import type { TrackedSession } from "./sessions.ts";
import { ConnectionStats } from "./stats.ts";

export type ConnectionState = "fresh" | "deciding" | "open" | "kept" | "closing" | "closed";

/**
 * What a request waits for: a write for its txn, a learner's sync for the leader's answer, a barrier
 * for a write that the same session sent over an earlier connection. Anything else waits only for
 * its predecessors in line.
 */
export type WaitsFor = "commit" | "sync" | "barrier" | "predecessors";

/** A request that waits in its connection's line. */
export interface Waiting {
  readonly conn: Connection;
  readonly sessionId: SessionId;
  readonly xid: number;
  readonly op: number;
  /** The body, as a view of the chunk that brought it. */
  readonly body: Uint8Array;
  /** The client's ids when it asked: a later auth does not change what was asked before it. */
  readonly ids: readonly Id[];
  readonly arrivedMono: number;
  waitsFor: WaitsFor;
  /** The error that is the answer, when it is already known. */
  readonly err: number | null;
  /** The barrier, on the session's next connection, that this write holds up. */
  unblocks: Waiting | null;
}

/** Bytes that several replies share. They are sent at the position `at` of a connection's buffer. */
export interface Splice {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** What a connection needs of its server. */
export interface ConnectionOutput {
  readonly auth: AuthOptions;
  /** A buffer for replies. The connection may use it until the end of the turn. */
  lend(conn: Connection): Output;
  /** The same for a watch event, which may leave in a later turn. */
  lendForEvent(conn: Connection): Output;
  /** A watch event of `size` bytes was written to `out`. */
  eventWritten(conn: Connection, out: Output, path: string, size: number): void;
}

/** Why a connection is paused, and what it has used and may use. Only flow.ts writes these. */
export class Flow {
  pausedFor: "turn" | "memory" | "socket" | "move" | null = null;
  isThrottled = false;
  /** The socket is not read. */
  isHeld = false;
  /** The memory that it is paused for. */
  neededBytes = 0;
  /** The cost of its large reads that wait behind writes. */
  promised: Micros = 0;
  /** The number of the turn that `credit` is for. */
  turn = -1;
  credit: Micros = 0;
  /** The work that it has caused lately, and the period that this belongs to. */
  used: Micros = 0;
  usedIn = 0;
  /** When it last stopped waiting for its turn. */
  lastTurnAt = -1;
  /** Since when the request throttle leaves requests unread; 0 when it does not. */
  throttledSince = 0;
}

/** What is known of the session's other connections. Only moves.ts writes these. */
export class Move {
  /** The session has moved or written elsewhere since our last write. Its client may have left. */
  hasRival = false;
  /** This connection has taken over its session, and the txn of that move has not come yet. */
  awaitsTxn = false;
  /** The same until the leader has answered the sync behind that move. */
  awaitsSync = false;
  /** Until then its writes may be stale; 0: they are not. */
  doubtedUntil = 0;
}

/** For how long the client's session is certain to last. Only leases.ts writes these. */
export class Lease {
  /** Its session is not a local one, so it needs a lease whenever it has an ephemeral. */
  applies = false;
  /** Its last sign of life. */
  usedAt = 0;
  /** Learners: the numbers of the last report that tells a use, and of the last one that names it. */
  usedIn = -1;
  reportedIn = -1;
  /** Learners: the last extension that was asked for. */
  neededUntil = 0;
  /** Learners: until when the leader is known to count the session as alive. */
  countedUntil = 0;
}

export class Connection implements Watcher, Expiring {
  readonly client: ClientConn;
  readonly stats: ConnectionStats = new ConnectionStats();
  readonly flow: Readonly<Flow> = new Flow();
  readonly move: Readonly<Move> = new Move();
  readonly lease: Readonly<Lease> = new Lease();
  readonly frames: FrameSplitter;
  /** Java's form of the other side's address. */
  readonly address: string;
  readonly establishedWall: number;
  state: ConnectionState = "fresh";
  /** 0 until a connect request came. */
  sessionId: SessionId = 0n;
  timeoutMs = 0;
  /** Whether the connect request had the readOnly flag, and what it said. */
  readOnlyAsked: boolean | null = null;
  /** The tracker's record, on servers that track this session. */
  session: TrackedSession | null = null;
  isLocal = false;
  /** The client has stopped sending. */
  hasLeft = false;
  /** The client gave a digest user or password beyond ASCII. Java may make another id from it. */
  hasWideDigest = false;
  /** A SASL exchange in progress; "over" after it, however it ended. */
  sasl: AcceptingSide | "over" | null = null;
  /** Replaced, never changed: pending requests keep the ids they came with. */
  ids: readonly Id[];
  /** Null until a request has to wait: most connections have no line at most times. */
  waiting: Deque<Waiting> | null = null;
  /** How many requests in line have an xid above 0. */
  unanswered = 0;
  /** Replies to writes that were not handed to its socket. */
  withheldWrites = 0;
  /** Unsent replies and events; null while there are none. */
  out: Output | null = null;
  /** The shared parts of those replies, and the sum of their lengths. Set by outbox.ts. */
  splices: Splice[] | null = null;
  splicedBytes = 0;
  /** Where the part of `out` begins that may still be shared, and the round of its last event. */
  cutAt = 0;
  eventRound = -1;
  /** They leave at the end of this turn. Set by outbox.ts. */
  isDue = false;
  /** Its name in the account of usage, and the ids that it was made from. Set by accounting.ts. */
  name = "";
  namedBy: readonly Id[] | null = null;
  /** Since when its socket is full, when it last was, and the longest reply in it: slow_requests.ts. */
  fullSince: number | null = null;
  drainedAt = -1;
  longReply: Use | null = null;
  // Idle buckets.
  deadline = 0;
  bucket = 0;
  readonly #output: ConnectionOutput;

  /** `aclHost`: its address for ACLs of the scheme `ip`. */
  constructor(
    output: ConnectionOutput,
    client: ClientConn,
    frameLimit: number,
    wall: number,
    aclHost: string = client.host,
  ) {
    this.#output = output;
    this.client = client;
    this.frames = new FrameSplitter(frameLimit, `client ${addressText(client)}`);
    this.establishedWall = wall;
    this.address = ipIdOf(client.host);
    this.ids = [{ scheme: "ip", id: ipIdOf(aclHost) }, ...client.ids];
  }

  get isOpen(): boolean {
    return this.state !== "closing" && this.state !== "closed";
  }

  get isWaiting(): boolean {
    return this.inLine > 0;
  }

  /** None of its requests is handled for now. */
  get isPaused(): boolean {
    return this.flow.pausedFor !== null || this.flow.isThrottled;
  }

  /** It waits for clients to take their replies, and not for this server. */
  get mayWaitLong(): boolean {
    return this.flow.pausedFor === "memory" || this.flow.pausedFor === "socket";
  }

  /** The first request in line waits for no other server. */
  get hasAnswerable(): boolean {
    return this.waiting?.first()?.waitsFor === "predecessors" && this.isOpen;
  }

  /** Bytes that were written for it, and not handed to its socket yet. */
  get unflushed(): number {
    return this.out === null ? 0 : this.out.size + this.splicedBytes;
  }

  /** Requests in line, with any xid. */
  get inLine(): number {
    return this.waiting?.size ?? 0;
  }

  /** Where the replies of this turn go. */
  output(): Output {
    return this.isDue && this.out !== null ? this.out : this.#output.lend(this);
  }

  wait(request: Waiting): void {
    (this.waiting ??= new Deque()).push(request);
    if (request.xid > 0) this.unanswered += 1;
  }

  /** Takes the first request out of the line. */
  next(): Waiting | undefined {
    const request = this.waiting?.shift();
    if (request !== undefined && request.xid > 0) this.unanswered -= 1;
    return request;
  }

  putBack(request: Waiting): void {
    this.waiting?.unshift(request);
    if (request.xid > 0) this.unanswered += 1;
  }

  notify(type: number, path: string, zxid: Zxid): void {
    if (!this.isOpen) return;
    const out = this.out ?? this.#output.lendForEvent(this);
    const at = out.reserve();
    out.int(Xid.watchEvent);
    out.long(zxid);
    out.int(0);
    out.int(type);
    out.int(EVENT_STATE);
    out.ustring(path);
    out.patchLength(at);
    this.#output.eventWritten(this, out, path, out.size - at);
  }

  canRead(acl: readonly ACL[] | null): boolean {
    return acl === null || permits(acl, Perm.READ, this.ids, this.#output.auth);
  }
}
