// Sessions that only this server knows (client.md 7.4). They are made without a txn, and are gone
// when the server ends. If upgrades are allowed, a session becomes a global one when it first asks
// for an ephemeral.
//
// Must agree with UpgradeableSessionTracker and QuorumZooKeeperServer.checkUpgradeSession.

import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { Output } from "../../codec/bytes/output.ts";
import { readCreateRequest } from "../../codec/records/client.ts";
import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import type { Connection } from "./connection.ts";
import { readMultiOps } from "./multi_ops.ts";
import { isEphemeralMode } from "./prepare_op.ts";
import { LOCAL } from "./request.ts";
import { expiryText } from "./sessions.ts";
import type { ServerState } from "./state.ts";

export class LocalSessions {
  readonly #state: ServerState;

  constructor(state: ServerState) {
    this.#state = state;
  }

  /**
   * Called for each write before it is submitted, with its body in the state's input. Returns 0, or
   * the error for an ephemeral that this session cannot have. It may upgrade the session, and then
   * submits its createSession first.
   */
  refuses(conn: Connection, op: number): number {
    if (!conn.isLocal || !this.#asksEphemeral(op)) return 0;
    if (!this.#state.options.localSessionsUpgrading) {
      // In a multi the error belongs to one part, so the leader answers it.
      return op === OpCode.multi ? 0 : ErrorCode.EPHEMERALONLOCALSESSION;
    }
    this.#upgrade(conn);
    return 0;
  }

  /** The client closed its session. */
  close(conn: Connection): void {
    this.#state.local?.remove(conn.sessionId);
  }

  /**
   * Ends sessions that were silent for too long, and closes their connections. Returns how many.
   */
  expire(): number {
    const { local, bySession, mono } = this.#state;
    const expired = local?.expire(mono) ?? [];
    for (const session of expired) {
      const { id } = session;
      this.#state.note("info", "server", expiryText(session));
      local?.remove(id);
      const conn = bySession.get(id);
      if (conn !== undefined) this.#state.close(conn);
    }
    return expired.length;
  }

  #asksEphemeral(op: number): boolean {
    const { input } = this.#state;
    const start = input.at;
    try {
      if (op === OpCode.create || op === OpCode.create2) {
        return isEphemeralMode(readCreateRequest(input).flags);
      }
      return op === OpCode.multi &&
        readMultiOps(input).some((part) => part.kind === "create" && isEphemeralMode(part.flags));
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      return false; // the leader reports the decoding error
    } finally {
      input.at = start;
    }
  }

  #upgrade(conn: Connection): void {
    const state = this.#state;
    const { sessionId, timeoutMs } = conn;
    state.local?.remove(sessionId);
    conn.isLocal = false;
    conn.session = state.tracker?.track(sessionId, timeoutMs, state.mono) ?? null;
    if (conn.session !== null) conn.session.owner = LOCAL;
    state.leases.begin(conn);
    state.lapsed.watch(conn);
    state.note("info", "server", "a local session becomes a global one", { id: hex(sessionId) });
    const body = new Output(4);
    body.int(timeoutMs);
    state.backend.submit({
      sessionId,
      cxid: 0,
      op: OpCode.createSession,
      body: body.take(),
      auth: [],
      owner: LOCAL,
    });
  }
}
