// Judges two promises to the client of a session. It knows only what clients have sent and received,
// and which txns were committed when. session_checks.ts takes these facts from a run.
//
// 1. The first answer on a connection shows every write of the session's earlier connections that is
//    ever executed.
// 2. A client gives up after two thirds of its timeout without a byte, and a close may not reach it. So
//    a session with an ephemeral does not expire before that time has passed since its server wrote
//    to it.

import { hex, type SessionId, type Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { OpCode, Xid } from "../codec/txn/opcodes.ts";
import { isRefusedMulti, type Txn } from "../codec/txn/txn.ts";

/** The replies to pings and to setWatches have no body, so they tell nothing of earlier writes. */
export const showsState = (xid: number): boolean => xid !== Xid.ping && xid !== Xid.setWatches;

/** The first answer on a connection that shows a state. */
export interface FirstAnswer {
  readonly session: SessionId;
  /** The name of the server that gave it. */
  readonly server: string;
  /** The last xid that the session has sent on its earlier connections. */
  readonly earlierXid: number;
  /** The state that it shows. */
  readonly zxid: Zxid;
}

/** A frame that has reached a client, and lets it believe that it still has its ephemerals. */
export interface SignOfLife {
  readonly session: SessionId;
  readonly server: string;
  readonly kind: "handshake" | "reply" | "event";
  readonly timeoutMs: Millis;
  /** When the server wrote it. The server cannot know how long the network then took. */
  readonly writtenAt: Millis;
  /** Whether the client has left that connection by its own will since. */
  hasLeft(): boolean;
}

interface Write {
  readonly xid: number;
  readonly zxid: Zxid;
}

interface Session {
  readonly writes: Write[];
  readonly answers: FirstAnswer[];
  lastSign: SignOfLife | null;
  expiredAt: Millis | null;
}

export class SessionJudge {
  readonly #violation: (what: string) => void;
  readonly #sessions = new Map<SessionId, Session>();
  readonly #endedByForce = new Set<SessionId>();

  constructor(violation: (what: string) => void) {
    this.#violation = violation;
  }

  /** The run itself ends this session, whatever its client does. */
  endsByForce(id: SessionId): void {
    this.#endedByForce.add(id);
  }

  answered(answer: FirstAnswer): void {
    const session = this.#session(answer.session);
    session.answers.push(answer);
    for (const write of session.writes) this.#judgeWrite(write, answer);
  }

  heard(sign: SignOfLife): void {
    const session = this.#session(sign.session);
    session.lastSign = sign;
    this.#judgeExpiry(session);
  }

  /** The client has connected to a server that does not make the second promise. */
  unbound(id: SessionId): void {
    this.#session(id).lastSign = null;
  }

  isEndedByForce(id: SessionId): boolean {
    return this.#endedByForce.has(id);
  }

  /** The txn that a request has become; null if none is committed. */
  zxidOf(id: SessionId, xid: number): Zxid | null {
    return this.#session(id).writes.findLast((write) => write.xid === xid)?.zxid ?? null;
  }

  hasExpired(id: SessionId): boolean {
    return this.#session(id).expiredAt !== null;
  }

  committed(txn: Txn, now: Millis): void {
    const { clientId: id, cxid: xid, type, zxid } = txn.header;
    const session = this.#session(id);
    // A close that a client has asked for has the xid of that request.
    if (type === OpCode.closeSession && xid === 0) {
      if (!this.#endedByForce.has(id)) session.expiredAt ??= now;
      return this.#judgeExpiry(session);
    }
    if (xid <= 0 || isRefused(txn)) return;
    const write = { xid, zxid };
    session.writes.push(write);
    for (const answer of session.answers) this.#judgeWrite(write, answer);
  }

  #judgeWrite({ xid, zxid }: Write, answer: FirstAnswer): void {
    if (xid > answer.earlierXid || zxid <= answer.zxid) return;
    this.#violation(
      `a reconnect has hidden a write: ${answer.server} showed ${hex(answer.zxid)} to session ` +
        `${hex(answer.session)}, whose earlier request ${xid} was executed as ${hex(zxid)}`,
    );
  }

  #judgeExpiry({ lastSign: sign, expiredAt }: Session): void {
    if (sign === null || expiredAt === null || sign.hasLeft()) return;
    const earlyMs = sign.writtenAt + sign.timeoutMs * 2 / 3 - expiredAt;
    if (earlyMs <= 0) return;
    this.#violation(
      `a session has expired before its client could know: ${hex(sign.session)} of ` +
        `${sign.timeoutMs} ms at ${Math.round(expiredAt)} ms, which is ${Math.ceil(earlyMs)} ms ` +
        `too early for the ${sign.kind} that ${sign.server} wrote at ` +
        `${Math.round(sign.writtenAt)} ms`,
    );
  }

  #session(id: SessionId): Session {
    let session = this.#sessions.get(id);
    if (session === undefined) {
      session = { writes: [], answers: [], lastSign: null, expiredAt: null };
      this.#sessions.set(id, session);
    }
    return session;
  }
}

const isRefused = (txn: Txn): boolean =>
  txn.header.type === OpCode.error || (txn.body.kind === "multi" && isRefusedMulti(txn.body.parts));
