// Follows each write from hop to hop: request, REQUEST, PROPOSAL and ACK of each member, COMMIT,
// reply. A transaction is known by its zxid; session and cxid lead to the request it came from, and
// the reply names the zxid. A write is reported when no more messages are expected, or when it has
// been quiet for a while. If more steps come after all, it is reported again.

import { longOf, makerOf, type SessionId, type Zxid } from "../../../base/ids.ts";
import { isMoveOf, OpCode, txnNameOf } from "../../../codec/txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import { hostOf } from "../members.ts";
import type { WriteHop, WriteIncident } from "../message.ts";
import { NO_PATH } from "../paths.ts";
import type { ClientConnection, SeenTxn } from "../protocols/handler.ts";
import { namedParts, type Part } from "../protocols/parts.ts";
import type { CaptureState } from "../state.ts";
import { added } from "./findings/finding.ts";
import type { Slowness } from "./findings/slowness.ts";
import type { Sessions } from "./sessions.ts";

const WRITES_MAX = 1 << 16;
const FORWARDED_MAX = 1 << 14;
/** A write is reported after this time without a message. */
const QUIET_NS = 2e9;
/** During the first writes of a capture, the connections of some learners are not recognised yet. */
const FIRST_WRITES = 256;
/** This many writes of a session with an unknown connection wait for a reply that shows it. */
const SEARCHES = 8;
const SEARCHED_MAX = 1 << 14;

interface Hop {
  readonly conn: Connection;
  proposed: number;
  acked: number;
  committed: number;
}

interface Write {
  readonly high: number;
  readonly low: number;
  readonly session: SessionId;
  readonly cxid: number;
  op: number;
  path: string | null;
  readonly parts: readonly Part[] | null;
  error: number;
  requested: number;
  forwarded: number;
  forwardedBy: Connection | null;
  readonly hops: Hop[];
  replied: number;
  /** The client's connection, where the reply will be seen; null when it was not captured. */
  origin: ClientConnection | null;
  readonly awaitsReply: boolean;
  last: number;
  reported: WriteIncident | undefined;
}

interface Forwarded {
  readonly session: SessionId;
  readonly op: number;
  readonly time: number;
  readonly conn: Connection;
  /** What the capture lacked of that connection then. */
  readonly lost: number;
}

/** Not a text, because printing a session id is slow. */
const requestKey = (session: SessionId, cxid: number): bigint =>
  session << 32n | BigInt(cxid >>> 0);

export class Writes {
  readonly #state: CaptureState;
  readonly #sessions: Sessions;
  readonly #slowness: Slowness;
  readonly #writes = new Map<number, Write>();
  /** Writes that were reported, and may still get a step. */
  readonly #resting = new Map<number, Write>();
  #reports = 0;
  readonly #forwarded = new Map<bigint, Forwarded>();
  /** For each learner, the time of its newest REQUEST that was proposed. */
  readonly #proposedUpTo = new WeakMap<Connection, number>();
  /** Transactions that open a session: the answer to the connect request names it. */
  readonly #opening = new Map<SessionId, Write>();
  readonly #searches = new Map<SessionId, number>();
  /** How many learners are connected now: a write has at most this many hops. */
  learners = 0;

  constructor(state: CaptureState, sessions: Sessions, slowness: Slowness) {
    this.#slowness = slowness;
    this.#state = state;
    this.#sessions = sessions;
  }

  /** A learner forwarded a request to the leader. */
  forwarded(conn: Connection, session: SessionId, cxid: number, op: number, time: number): void {
    if (op === OpCode.sync) return; // it never becomes a transaction
    if (this.#forwarded.size >= FORWARDED_MAX) {
      const [oldest] = this.#forwarded.keys();
      this.#forwarded.delete(oldest);
    }
    this.#forwarded.set(requestKey(session, cxid), { session, op, time, conn, lost: conn.lost });
  }

  /** PROPOSAL to a follower, or INFORM to an observer (then it is the commit as well). */
  proposed(conn: Connection, txn: SeenTxn, isInform: boolean, time: number): void {
    const before = this.#get(txn.high, txn.low);
    // Two ensembles may use the same zxid.
    const isSame = before?.session === txn.session && before.cxid === txn.cxid;
    if (!isSame && before !== null && this.#writes.has(keyOf(txn.high, txn.low))) {
      this.#finish(before);
    }
    const write = isSame ? before : this.#begin(txn, time);
    const found = write.hops.find((hop) => hop.conn === conn);
    if (found !== undefined) return; // sent again while the learner is synced
    this.#stepped(write, time);
    const committed = isInform ? time : NaN;
    write.hops.push({ conn, proposed: isInform ? NaN : time, acked: NaN, committed });
  }

  acked(conn: Connection, high: number, low: number, time: number): void {
    const write = this.#get(high, low);
    const hop = write?.hops.find((one) => one.conn === conn);
    if (write === null || hop === undefined) return;
    hop.acked = time;
    this.#stepped(write, time);
    this.#finishIfDone(write);
  }

  committed(conn: Connection, high: number, low: number, time: number): void {
    const write = this.#get(high, low);
    const hop = write?.hops.find((one) => one.conn === conn);
    if (write === null || hop === undefined) return;
    hop.committed = time;
    this.#stepped(write, time);
    this.#finishIfDone(write);
  }

  /** The client got the reply to its pending request `at`. */
  replied(client: ClientConnection, at: number, high: number, low: number, time: number): void {
    const { pending } = client;
    const write = this.#get(high, low);
    if (write === null || write.cxid !== pending.xidAt(at)) return;
    const isKnownEarly = write.origin === null && client.conn.knownSession === write.session;
    if (client.session === null || isKnownEarly) this.#sessions.learned(client, write.session);
    if (write.session !== client.session || !Number.isNaN(write.replied)) return;
    if (Number.isNaN(write.requested)) {
      write.requested = pending.timeAt(at);
      const path = pending.pathAt(at);
      if (path !== NO_PATH) write.path ??= this.#state.paths.text(path);
    }
    write.origin = client;
    write.replied = time;
    this.#stepped(write, time);
    this.#finishIfDone(write);
  }

  /** A session is open: that is the reply to the transaction that opened it. */
  opened(session: SessionId, requested: number, time: number): void {
    const write = this.#opening.get(session);
    if (write === undefined) return;
    write.requested = requested;
    write.replied = time;
    this.#stepped(write, time);
    this.#finishIfDone(write);
  }

  /** Reports the writes that have been quiet long enough. */
  tick(time: number): void {
    for (const write of this.#writes.values()) {
      if (time - write.last < QUIET_NS) continue;
      this.#finish(write);
      const isUnanswered = write.origin !== null && Number.isNaN(write.replied);
      if (isUnanswered || write.hops.some(isWaiting)) this.#rest(write);
    }
  }

  end(): void {
    for (const write of this.#writes.values()) this.#finish(write);
  }

  #rest(write: Write): void {
    added(this.#resting, keyOf(write.high, write.low), write, () => 0);
  }

  #stepped(write: Write, time: number): void {
    write.last = time;
    if (write.reported === undefined) return;
    const key = keyOf(write.high, write.low);
    this.#resting.delete(key);
    this.#writes.set(key, write);
    if (write.op === OpCode.createSession) this.#opening.set(write.session, write);
  }

  #get(high: number, low: number): Write | null {
    const key = keyOf(high, low);
    const write = this.#writes.get(key) ?? this.#resting.get(key);
    return write !== undefined && write.high === high && write.low === low ? write : null;
  }

  /**
   * The REQUEST that this proposal comes from. A client may number its requests anew on each
   * connection, so an old one that was never proposed may have the same session and cxid.
   */
  #takeForwarded({ session, cxid, type }: SeenTxn): Forwarded | undefined {
    const key = requestKey(session, cxid);
    const found = this.#forwarded.get(key);
    if (found === undefined) return undefined;
    this.#forwarded.delete(key);
    const { conn, lost, op, time } = found;
    // A leader proposes the requests of one learner in their order.
    const isPassed = time < (this.#proposedUpTo.get(conn) ?? 0);
    const isOld = isPassed || conn.lost > lost || conn.flow.closer !== null;
    if (isOld || !mayBecome(op, type)) return undefined;
    this.#proposedUpTo.set(conn, time);
    return found;
  }

  #begin(txn: SeenTxn, time: number): Write {
    const { high, low, session, cxid } = txn;
    const forwarded = this.#takeForwarded(txn);
    const client = this.#sessions.clientOf(session);
    const isOld = client === null || client.conn.flow.closeTime < (forwarded?.time ?? time);
    const found = isOld || cxid === 0 ? -1 : client.pending.find(cxid);
    const at = found >= 0 && mayBecome(client?.pending.opAt(found) ?? 0, txn.type) ? found : -1;
    const origin = at < 0 ? null : client;
    // A client may use its numbers again, so the request must be older than what was passed on.
    if (forwarded !== undefined && origin !== null && forwarded.time > origin.pending.timeAt(at)) {
      this.#nameServer(origin.conn, forwarded.conn);
    }
    const path = origin?.pending.pathAt(at) ?? NO_PATH;
    const hasRequest = cxid !== 0 && !isMoveOf(txn.type, cxid, txn.error);
    const write: Write = {
      high,
      low,
      session,
      cxid,
      op: origin?.pending.opAt(at) ?? forwarded?.op ?? txn.type,
      path: txn.path ?? (path === NO_PATH ? null : this.#state.paths.text(path)),
      parts: txn.type === OpCode.multi ? txn.parts : null,
      error: txn.error,
      requested: origin?.pending.timeAt(at) ?? NaN,
      forwarded: forwarded?.time ?? NaN,
      forwardedBy: forwarded?.conn ?? null,
      hops: [],
      replied: NaN,
      origin,
      awaitsReply: origin !== null || (client === null && hasRequest && this.#searchFor(session)),
      last: time,
      reported: undefined,
    };
    if (this.#writes.size >= WRITES_MAX) {
      const [oldest] = this.#writes.values();
      this.#finish(oldest);
    }
    this.#writes.set(keyOf(high, low), write);
    if (write.op === OpCode.createSession) this.#opening.set(session, write);
    return write;
  }

  /** False once the session's client seems to be outside the capture. */
  #searchFor(session: SessionId): boolean {
    const count = this.#searches.get(session) ?? 0;
    if (count >= SEARCHES) return false;
    if (this.#searches.size >= SEARCHED_MAX) this.#searches.clear();
    this.#searches.set(session, count + 1);
    return true;
  }

  /** Whether the server of the client is the learner that forwarded the request. */
  #nameServer(client: Connection, learner: Connection): void {
    const { members } = this.#state;
    if (learner.sids[learner.clientSide] !== null && members.isListener(client.server)) return;
    const server = members.sidOf(client, client.serverSide);
    const forwarder = members.sidOf(learner, learner.clientSide);
    // A request of an observer's client may pass a follower too. So the hosts or the ids must agree.
    const isOneHost = hostOf(client.server) === hostOf(learner.client);
    const session = client.conversation?.session ?? null;
    const maker = session === null ? null : makerOf(session);
    const isObserver = server !== null && members.observers.has(server);
    if (!isOneHost && (isObserver || maker !== (forwarder ?? server))) return;
    if (forwarder === null) learner.sids[learner.clientSide] = server;
    else if (server === null) members.listens(client.server, forwarder);
  }

  #finishIfDone(write: Write): void {
    const isAwaited = write.awaitsReply || write.op === OpCode.createSession;
    if (isAwaited && Number.isNaN(write.replied)) return;
    if (write.hops.some(isWaiting)) return;
    // Another learner may still get its proposal; then the write is reported when it is quiet.
    if (write.hops.length >= this.learners) this.#finish(write);
  }

  /** Reports where the write has waited, and which ends on its way belong to one server. */
  #judge({ hops, origin, forwardedBy, requested, forwarded, replied }: Write): void {
    const [first] = hops;
    let [acked, committed] = [-Infinity, first.committed];
    let isOneLeader = true;
    for (const hop of hops) {
      if (!Number.isNaN(hop.proposed)) acked = Math.max(acked, hop.acked);
      if (hop.conn === forwardedBy) committed = hop.committed;
      isOneLeader &&= hop.conn.lost === 0 && hop.conn.server === first.conn.server;
    }
    const slowness = this.#slowness;
    const leader = first.conn.serverSide;
    slowness.waited("REQUEST to PROPOSAL", first.conn, leader, forwarded, first.proposed);
    if (acked > -Infinity) {
      slowness.waited("last ACK to COMMIT", first.conn, leader, acked, first.committed);
    }
    if (origin === null || Number.isNaN(replied)) return;
    const { conn } = origin;
    slowness.waited("request to REQUEST", conn, conn.serverSide, requested, forwarded);
    slowness.waited("COMMIT to reply", conn, conn.serverSide, committed, replied);
    // An observer master forwards the requests of other servers too.
    if (!isOneLeader) return;
    const { members } = this.#state;
    if (forwardedBy === null) members.passed(conn.server, first.conn, leader);
    else members.passed(conn.server, forwardedBy, forwardedBy.clientSide);
  }

  #finish(write: Write): void {
    if (++this.#reports <= FIRST_WRITES) this.#rest(write);
    this.#judge(write);
    this.#writes.delete(keyOf(write.high, write.low));
    if (write.op === OpCode.createSession) this.#opening.delete(write.session);
    const zxid: Zxid = longOf(write.high, write.low);
    const { members } = this.#state;
    const hops: WriteHop[] = write.hops.map(({ conn, proposed, acked, committed }) => ({
      sid: members.sidOf(conn, conn.clientSide),
      to: conn.client,
      proposed: known(proposed),
      acked: known(acked),
      committed: known(committed),
    }));
    const by = write.forwardedBy;
    write.reported = {
      type: "write",
      time: write.last,
      zxid,
      session: write.session,
      cxid: write.cxid,
      op: txnNameOf(write.op, write.cxid, write.error),
      path: write.path,
      error: write.error,
      requested: known(write.requested),
      forwarded: known(write.forwarded),
      forwardedBy: by === null ? null : members.sidOf(by, by.clientSide),
      hops,
      replied: known(write.replied),
      updates: write.reported,
    };
    if (write.parts) write.reported = { ...write.reported, parts: namedParts(write.parts) };
    this.#state.tell(write.reported);
  }
}

const isWaiting = ({ proposed, acked, committed }: Hop): boolean =>
  Number.isNaN(committed) || (Number.isNaN(acked) && !Number.isNaN(proposed));

const CREATES: readonly number[] = [
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
];

/** Whether a request with this op can become a transaction of this type. */
const mayBecome = (op: number, type: number): boolean =>
  op === type || type === OpCode.error || (CREATES.includes(op) && CREATES.includes(type));

const known = (time: number): number | null => Number.isNaN(time) ? null : time;

/** Exact for epochs below 2^21; {@link Writes} compares both words as well. */
const keyOf = (high: number, low: number): number => (high & 0x1fffff) * 4294967296 + (low >>> 0);
