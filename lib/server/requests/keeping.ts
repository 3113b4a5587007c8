// Keeps the clients of a member between two of its roles, and decides which of them must be closed
// (quorum.md 7.12). Java closes them all.
//
//   open --the role ends--> kept --the next epoch is established--> open
//                            `--in doubt, or out of time--> closed
//
// A kept connection gets no bytes, and its new requests are not read. The txns of the change go
// through the server as always, so replies and events have their right order and content. They wait
// in the outbox until it is certain that those txns are committed.

import type { Epoch } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Applied } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Connection, Waiting } from "./connection.ts";
import { forwarded, type Intake } from "./intake.ts";
import { BARRIER } from "./pending.ts";
import { LOCAL } from "./request.ts";
import type { ServerState } from "./state.ts";

/** Why a connection was not kept. docs/protocol/implementation.md explains each. */
export const CLOSE_REASONS = [
  "timeout",
  "same_epoch",
  "skipped_epoch",
  "tree_replaced",
  "not_serving",
  "handshake",
  "unsafe_request",
  "session_moved",
  "session_ended",
  "client_left",
  "too_much_output",
] as const;
export type CloseReason = (typeof CLOSE_REASONS)[number];

/** What became of the connections when a hold has ended. */
export interface HoldResult {
  readonly kept: number;
  readonly closed: ReadonlyMap<CloseReason, number>;
}

/**
 * The share of its session's timeout that a client waits at most. Clients ping after a third, and
 * give up after two thirds. If only this member is cut off, they need the rest to move.
 */
export const TIMEOUT_SHARE = 1 / 4;

/**
 * After a long silence of the leader, that share is used up when the role ends. The member then has
 * this long to hear whether a quorum has lost the leader too. If it is cut off, it closes its
 * clients so much later than Java does.
 */
const LISTENING_MS: Millis = 400;
/**
 * If it is not cut off, its clients wait so much longer. A Java follower of 3.4 or 3.5 needs a
 * second of that if it dials the winner before its quorum port is open.
 */
const ELECTION_MS: Millis = 1600;
/** Both waits together take at most this share of a session's timeout. */
export const ELECTION_SHARE = 1 / 10;

interface Kept {
  readonly conn: Connection;
  until: Millis;
  /** Replaces `until` when it is known that this member is not cut off. */
  readonly untilElected: Millis;
}

export class Keeping {
  readonly #state: ServerState;
  readonly #intake: Intake;
  readonly #epoch: Epoch;
  /** The earliest deadline is last. */
  readonly #kept: Kept[] = [];
  readonly #reasons = new Map<Connection, CloseReason>();
  #isProlonged = false;
  readonly #hasForgottenMoves: boolean;
  /** Writes for the audit log, which must not show what may be rolled back. */
  readonly #unaudited: [Waiting, Applied][] = [];

  /**
   * The role of `epoch` has ended. A leader that lives on may count the timeouts of our sessions
   * from `heardAt` on.
   */
  constructor(state: ServerState, intake: Intake, epoch: Epoch, heardAt: Millis, maxMs: Millis) {
    this.#state = state;
    this.#intake = intake;
    this.#epoch = epoch;
    this.#hasForgottenMoves = state.backend.forgetsMoves === true;
    for (const conn of state.connections) {
      // A connection that has sent nothing is mostly a probe, so it is not counted.
      if (conn.state === "fresh") state.close(conn);
      if (!conn.isOpen) continue;
      const endAfter = (ms: Millis): Millis =>
        Math.min(state.mono + maxMs, keptUntil(conn, heardAt, state.mono, ms));
      const until = Math.min(endAfter(LISTENING_MS), state.lapsed.closesAt(conn));
      const reason = this.#whyNotKept(conn) ?? (until <= state.mono ? "timeout" : null);
      if (reason === null) {
        conn.state = "kept";
        state.moves.kept(conn);
        this.#kept.push({ conn, until, untilElected: endAfter(LISTENING_MS + ELECTION_MS) });
      } else {
        this.#reasons.set(conn, reason);
        state.close(conn);
      }
    }
    this.#kept.sort((a, b) => b.until - a.until);
    state.outbox.withhold((conn) => this.close(conn, "too_much_output"));
  }

  /** When {@link expire} is due; null when no connection is left. */
  get deadline(): Millis | null {
    return this.#kept.at(-1)?.until ?? null;
  }

  /** This member is not cut off. */
  prolong(): void {
    if (this.#isProlonged) return;
    this.#isProlonged = true;
    for (const kept of this.#kept) kept.until = kept.untilElected;
    this.#kept.sort((a, b) => b.until - a.until);
  }

  expire(): void {
    while ((this.deadline ?? Infinity) <= this.#state.mono) this.#closeNext("timeout");
  }

  /** Closes a connection at once. It gets nothing of what was written since the role ended. */
  close(conn: Connection, reason: CloseReason): void {
    if (conn.isOpen) {
      this.#reasons.set(conn, reason);
      this.#state.forget(conn);
    }
    // No leader has come, and these replies may arrive for longer than the session lives.
    if (reason === "timeout" && conn.client.queued > 0) conn.client.abort?.();
    this.#state.outbox.discard(conn);
  }

  closeAll(reason: CloseReason): HoldResult {
    while (this.#kept.length > 0) this.#closeNext(reason);
    return this.#result();
  }

  // ---- the txns of the change ---------------------------------------------------------------------

  /**
   * The txn of this write is about to be applied. The leader has ordered it after the syncs before
   * it, so those have all that they wait for.
   */
  committing(write: Waiting): void {
    const { conn } = write;
    if (!conn.isOpen) return;
    for (const request of conn.waiting ?? []) {
      if (request === write) break;
      if (request.waitsFor === "sync") this.#state.pending.release(request);
    }
    this.#state.flow.answerWaiting(conn);
  }

  audit(write: Waiting, applied: Applied): void {
    if (this.#state.audit !== null) this.#unaudited.push([write, applied]);
  }

  // ---- the next role ------------------------------------------------------------------------------

  /**
   * Why no connection can go on in this established epoch, or null. The leader of the same epoch
   * may still have our requests, and knows our old link as the owner of our sessions. In an epoch
   * that we have missed, a client may have moved, and the present leader would not know.
   */
  refuses(epoch: Epoch): CloseReason | null {
    if (epoch === this.#epoch + 1n) return null;
    return epoch === this.#epoch ? "same_epoch" : "skipped_epoch";
  }

  /** The state has the next role. Sends what has waited, and forwards the open requests again. */
  release(): HoldResult {
    const { outbox, pending, backend, flow, moves, tracker, audit } = this.#state;
    this.prolong();
    this.expire();
    for (const { conn } of this.#kept) {
      if (!conn.isOpen) continue;
      if (this.#hasForgottenMoves || backend.hidesMoves === true) moves.doubt(conn);
      if (!this.#mayForwardWrites(conn)) this.close(conn, "unsafe_request");
    }
    const result = this.#result();
    const open = this.#kept.map(({ conn }) => conn).filter(({ isOpen }) => isOpen);
    outbox.release();
    for (const [write, applied] of this.#unaudited) audit?.wrote(write, applied);
    for (const conn of open) {
      conn.state = "open";
      if (!conn.isLocal) conn.session = tracker?.get(conn.sessionId) ?? null;
    }
    for (const request of pending.restart(open)) {
      this.#intake.forwardedAgain(request);
      if (request.waitsFor === "sync") backend.sync(forwarded(request));
      else backend.submit(forwarded(request));
    }
    for (const conn of open) flow.goOn(conn);
    return result;
  }

  #whyNotKept(conn: Connection): CloseReason | null {
    const { session } = conn;
    if (conn.state !== "open") return "handshake";
    if (conn.hasLeft) return "client_left";
    if (conn.move.hasRival || (session?.owner ?? LOCAL) !== LOCAL) return "session_moved";
    // It has not been read for a while, so its client may have left behind a write.
    if (conn.flow.isHeld && conn.flow.pausedFor === "memory") return "unsafe_request";
    // A leader drops the requests of a session that it is ending, so the line may have gaps.
    const isOwnEnd = conn.waiting?.last()?.op === OpCode.closeSession;
    if (session?.isClosing === true && !isOwnEnd) return "session_ended";
    // The upgrade of a local session is open.
    if (!this.#exists(conn)) return "handshake";
    for (const { op, waitsFor, arrivedMono } of conn.waiting ?? []) {
      // The session's move to this member may not be in the next leader's history.
      if (op === BARRIER && waitsFor === "sync") return "handshake";
      // A new leader may put a reconfig in force without its txn.
      if (op === OpCode.reconfig) return "unsafe_request";
      // It was sent in an earlier epoch, and its client may have moved since.
      if (arrivedMono <= this.#state.resumedAt) return "skipped_epoch";
    }
    return null;
  }

  #mayForwardWrites(conn: Connection): boolean {
    const writes = [...conn.waiting ?? []].filter(({ waitsFor }) => waitsFor === "commit");
    return writes.every((write) =>
      !this.#state.moves.mayBeStale(conn, write.op) && this.#intake.mayForward(write)
    );
  }

  #exists({ isLocal, sessionId }: Connection): boolean {
    return isLocal || this.#state.tree.sessions.has(sessionId);
  }

  #closeNext(reason: CloseReason): void {
    const kept = this.#kept.pop();
    if (kept === undefined) return;
    if (!kept.conn.isOpen) this.#reasons.set(kept.conn, this.#whyClosed(kept.conn));
    this.close(kept.conn, reason);
  }

  /** For a connection that the server or its client may have closed in the usual way. */
  #whyClosed(conn: Connection): CloseReason {
    if (conn.move.hasRival) return "session_moved";
    return this.#reasons.get(conn) ?? (this.#exists(conn) ? "client_left" : "session_ended");
  }

  #result(): HoldResult {
    let kept = 0;
    for (const { conn } of this.#kept) {
      if (conn.isOpen) kept += 1;
      else this.#reasons.set(conn, this.#whyClosed(conn));
    }
    const closed = new Map<CloseReason, number>();
    for (const reason of this.#reasons.values()) closed.set(reason, (closed.get(reason) ?? 0) + 1);
    return { kept, closed };
  }
}

/** The role has ended at `now`. Even after a long silence, a client may wait for `leastMs`. */
function keptUntil(conn: Connection, heardAt: Millis, now: Millis, leastMs: Millis): Millis {
  const { timeoutMs, waiting } = conn;
  const since = Math.min(heardAt, waiting?.first()?.arrivedMono ?? heardAt);
  const elected = now + Math.min(leastMs, ELECTION_SHARE * timeoutMs);
  return Math.max(since + TIMEOUT_SHARE * timeoutMs, elected);
}
