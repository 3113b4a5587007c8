// Keeps the writes of a session's earlier connections from being executed behind its client's back
// (quorum.md 7.17). A client that has lost its connection reads whether its write was done, and acts
// on the answer. So each earlier write must be in that answer, or never be executed.
//
//   the leader               refuses the old member's writes from the move on, and logs the move
//   the member that takes    holds the client's requests until all before the move is committed
//   the member that it left  sees the move in the history, and so does not keep the old connection
//                            for the next leader, who would know no owner (keeping.ts)
//
// A Java leader logs no move. After its epoch, a kept connection is in doubt, and a write closes it.

import { isLoopback } from "../../base/address.ts";
import { hex, type SessionId } from "../../base/ids.ts";
import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Applied } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { isMove, type Txn } from "../../codec/txn/txn.ts";
import type { Connection, Move } from "./connection.ts";
import { PATIENCE_SHARE } from "./leases.ts";
import { kindOf } from "./op_kinds.ts";
import type { PendingRequests } from "./pending.ts";
import { hasMoved } from "./replies.ts";
import { type Backend, LOCAL } from "./request.ts";

/** The body of a sync of "/". */
const ROOT = new Uint8Array([0, 0, 0, 1, 0x2f]);

export interface MoveDeps {
  readonly backend: Backend;
  readonly pending: PendingRequests;
  readonly bySession: ReadonlyMap<SessionId, Connection>;
  readonly options: { readonly listensOnLoopbackOnly: boolean };
  readonly note: Trace["note"];
  /** Monotonic time of the turn. */
  readonly mono: Millis;
  close(conn: Connection): void;
}

export class Moves {
  readonly #state: MoveDeps;
  readonly #closings = new Rarely(60_000);

  constructor(state: MoveDeps) {
    this.#state = state;
  }

  /** Asks the leader to make this member the owner of the connection's session. */
  begin(conn: Connection): void {
    moveOf(conn).awaitsTxn = true;
    this.#state.backend.revalidate(conn.sessionId, conn.timeoutMs);
  }

  /**
   * The leader has made this member the owner of the session. A sync is answered after all that the
   * leader has ordered until now, so the client's requests wait behind one.
   */
  holdRequests(conn: Connection): void {
    const { backend, pending, mono } = this.#state;
    const { sessionId } = conn;
    moveOf(conn).awaitsSync = true;
    pending.awaitSync(conn, mono);
    backend.sync({ sessionId, cxid: 0, op: OpCode.sync, body: ROOT, auth: [], owner: LOCAL });
  }

  /** The leader has answered a sync. The first one of a session that has moved is ours. */
  synced(conn: Connection): void {
    moveOf(conn).awaitsSync = false;
  }

  /** The role has ended. If the txn of its move has not come yet, it never will. */
  kept(conn: Connection): void {
    moveOf(conn).awaitsTxn = false;
  }

  /** For a txn of the connection's own. True: the leader has refused it, because the session moved. */
  wasRefused(conn: Connection, applied: Applied): boolean {
    return moveOf(conn).hasRival = hasMoved(applied);
  }

  /** For a txn that we did not send. Returns the connection whose client may have moved, or null. */
  rivalledBy(txn: Txn, applied: Applied): Connection | null {
    const { type, clientId } = txn.header;
    const conn = this.#state.bySession.get(clientId);
    if (conn === undefined || hasMoved(applied)) return null;
    if (type === OpCode.createSession || type === OpCode.closeSession) return null;
    // If this is an earlier move than ours, ours follows, and counts as a rival. That is safe.
    const isOwn = conn.move.awaitsTxn && isMove(txn);
    if (isOwn) moveOf(conn).awaitsTxn = false;
    moveOf(conn).hasRival = !isOwn;
    return isOwn ? null : conn;
  }

  /** The connection was kept through an election, and the history may not show that it was left. */
  doubt(conn: Connection): void {
    const { backend, options } = this.#state;
    // Nothing lies between such an observer and its client, so no close is lost or late.
    const seesClose = backend.role === "observer" && options.listensOnLoopbackOnly &&
      isLoopback(conn.address) && !conn.flow.isHeld;
    if (!conn.isLocal && !seesClose) moveOf(conn).doubtedUntil = Infinity;
  }

  /** Whether the client may have sent this request before it moved, and may be harmed by it. */
  mayBeStale(conn: Connection, op: number): boolean {
    // A client that closes its session does not move.
    return this.#state.mono < conn.move.doubtedUntil && kindOf(op) === "write" &&
      op !== OpCode.closeSession;
  }

  /**
   * A request has come on a connection in doubt. False: the connection was closed for it.
   *
   * A proxy may deliver old requests only now. But a client sends for no longer than its patience
   * without a reply. So whoever sends that long after the first request has stayed.
   */
  admits(conn: Connection, op: number): boolean {
    const state = this.#state;
    if (!this.mayBeStale(conn, op)) {
      const until = Math.min(conn.move.doubtedUntil, state.mono + PATIENCE_SHARE * conn.timeoutMs);
      moveOf(conn).doubtedUntil = state.mono < until ? until : 0;
      return true;
    }
    const times = this.#closings.happened("", state.mono);
    if (times > 0) {
      const text = "closing a client connection: its write may be older than the last election";
      state.note("info", "server", text, { session: hex(conn.sessionId), times });
    }
    state.close(conn);
    return false;
  }
}

/** The fields that other files can only read. */
const moveOf = (conn: Connection): Move => conn.move;
