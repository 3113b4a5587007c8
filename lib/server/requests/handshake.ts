// From a connect request to its answer (client.md 2.3 to 2.6): whether the client is accepted, with
// which session and which timeout. No request of the connection is handled until then.
//
// Must agree with ZooKeeperServer.processConnectRequest and finishSessionInit. Unlike Java we check
// the password before we close the session's other connection.

import { isFault } from "../../base/errors.ts";
import { counterOf, hex, type SessionId, type Zxid } from "../../base/ids.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { ConnectRequest } from "../../codec/records/client.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { readConnectRequest, writeConnectResponse } from "../../codec/wire/client.ts";
import type { Connection } from "./connection.ts";
import { isPasswordOf, PASSWORD_SIZE, passwordOf } from "./passwords.ts";
import { LOCAL } from "./request.ts";
import type { ServerState } from "./state.ts";
import type { Tally } from "./stats.ts";
import type { ConnectKind } from "./throttle.ts";

export class Handshake {
  readonly #state: ServerState;
  /**
   * The zxid (epoch, 0) of the epoch that this member is synced to: see {@link Server.syncedTo}.
   */
  epochStart: Zxid = 0n;
  /** Members: connections whose session the leader is being asked about. */
  readonly #asked = new Map<SessionId, Connection>();
  readonly #requested: Tally;
  readonly #renewed: Tally;
  readonly #rejected: Tally;
  readonly #deficit: Tally;

  constructor(state: ServerState) {
    this.#state = state;
    this.#requested = state.meters.tally("connection_request_count");
    this.#renewed = state.meters.tally("connection_revalidate_count");
    this.#rejected = state.meters.tally("connection_rejected");
    this.#deficit = state.meters.tally("connection_token_deficit");
  }

  /** The first frame of a connection. */
  connect(conn: Connection, bytes: Uint8Array, start: number, end: number): void {
    const state = this.#state;
    const asked = this.#read(bytes, start, end);
    if (asked === null) return state.close(conn);
    const { request, readOnly } = asked;
    if (!state.connects.admits(this.#kind(request), state.mono)) {
      this.#rejected.add(1);
      return state.close(conn);
    }
    this.#deficit.add(state.connects.deficit);
    this.#requested.add(1);
    if (state.backend.role === "read-only" && readOnly !== true) return state.close(conn);
    if (!this.#hasAll(request.lastZxidSeen)) {
      state.note("info", "server", "Refusing session request: the client has seen a newer zxid", {
        client: conn.client.host,
        seen: hex(request.lastZxidSeen),
        ours: hex(state.tree.lastZxid),
      });
      return state.close(conn);
    }
    if (state.room.refusesConnect(conn, request.sessionId)) {
      this.#rejected.add(1);
      return state.close(conn);
    }
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = state.options;
    conn.readOnlyAsked = readOnly;
    conn.timeoutMs = Math.min(Math.max(request.timeOut, minSessionTimeoutMs), maxSessionTimeoutMs);
    conn.state = "deciding";
    state.leases.asked(conn);
    // The socket of a session that moves is still read, so that a close behind its requests shows.
    state.flow.hold(conn, request.sessionId === 0n);
    if (request.sessionId === 0n) this.#begin(conn);
    else this.#resume(conn, request.sessionId, request.passwd);
  }

  /**
   * Whether this server has everything that a client has seen. The start of an epoch is not a txn:
   * a member that is synced to the epoch has everything before it. (A Java follower refuses here.)
   */
  #hasAll(seen: Zxid): boolean {
    return seen <= this.#state.tree.lastZxid ||
      (seen <= this.epochStart && counterOf(seen) === 0n);
  }

  /** The session is decided: answers the client, then reads its requests or closes. */
  finish(conn: Connection, valid: boolean): void {
    const state = this.#state;
    if (conn.state !== "deciding") return;
    const out = conn.output();
    const at = out.reserve();
    writeConnectResponse(out, {
      protocolVersion: 0,
      timeOut: valid ? conn.timeoutMs : 0,
      sessionId: valid ? conn.sessionId : 0n,
      passwd: valid ? passwordOf(conn.sessionId) : new Uint8Array(PASSWORD_SIZE),
    }, conn.readOnlyAsked === null ? null : state.backend.role === "read-only");
    out.patchLength(at);
    state.outbox.countSent(conn);
    if (!valid) return state.close(conn);
    conn.state = "open";
    if (!conn.isLocal) {
      conn.session = state.tracker?.get(conn.sessionId) ?? null;
      state.leases.begin(conn);
      state.lapsed.watch(conn);
    }
    state.idle.touch(conn, state.mono, conn.timeoutMs);
    state.flow.goOn(conn);
  }

  /** The leader that was asked will not answer. */
  roleChanged(): void {
    this.#asked.clear();
  }

  /** Members: the leader said whether a session is alive. */
  revalidated(session: SessionId, valid: boolean): void {
    const conn = this.#asked.get(session);
    if (conn === undefined) return;
    this.#asked.delete(session);
    if (valid && conn.state === "deciding") this.#state.moves.holdRequests(conn);
    this.finish(conn, valid);
  }

  #read(
    bytes: Uint8Array,
    start: number,
    end: number,
  ): { request: ConnectRequest; readOnly: boolean | null } | null {
    try {
      return readConnectRequest(this.#state.input.reset(bytes, start, end));
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      this.#state.note("warn", "server", `cannot read a connect request: ${fault.message}`);
      return null;
    }
  }

  #kind(request: ConnectRequest): ConnectKind {
    if (request.sessionId !== 0n) return "renew";
    return this.#state.local === null ? "global" : "local";
  }

  #begin(conn: Connection): void {
    const state = this.#state;
    const { local, tree } = state;
    let id = state.ids.next();
    while (tree.sessions.has(id) || state.bySession.has(id)) id = state.ids.next();
    this.#attach(conn, id);
    if (local !== null) {
      conn.session = local.track(id, conn.timeoutMs, state.mono);
      conn.session.owner = LOCAL;
      conn.isLocal = true;
      state.accounting.note(conn, OpCode.createSession, "", 0, 0);
      return this.finish(conn, true);
    }
    // A read-only server cannot make a global session. Java answers with a stray header.
    if (state.backend.role === "read-only") return state.close(conn);
    const body = new Output(4);
    body.int(conn.timeoutMs);
    const request = {
      sessionId: id,
      cxid: 0,
      op: OpCode.createSession,
      body: body.take(),
      auth: [],
      owner: LOCAL,
    };
    state.pending.addSession({
      conn,
      sessionId: id,
      xid: 0,
      op: OpCode.createSession,
      body: request.body,
      ids: conn.ids,
      arrivedMono: state.mono,
      waitsFor: "commit",
      err: null,
      unblocks: null,
    });
    state.backend.submit(request);
  }

  #resume(conn: Connection, id: SessionId, password: Uint8Array | null): void {
    const state = this.#state;
    const { tracker, local, backend } = state;
    if (backend.role === "read-only" && state.tree.sessions.has(id)) return state.close(conn);
    this.#renewed.add(1);
    if (!isPasswordOf(id, password)) return this.finish(conn, false);
    const before = state.bySession.get(id);
    if (before !== undefined) state.close(before);
    this.#attach(conn, id);
    const own = local?.get(id);
    if (local !== null && own !== undefined) {
      conn.session = own;
      conn.isLocal = true;
      state.pending.awaitOrphans(conn, state.mono);
      this.finish(conn, local.touchSession(own, conn.timeoutMs, state.mono));
    } else if (backend.role === "standalone") {
      state.pending.awaitOrphans(conn, state.mono);
      this.finish(conn, tracker?.touch(id, conn.timeoutMs, state.mono) === true);
    } else if (backend.role === "read-only") {
      this.finish(conn, false);
    } else {
      this.#asked.set(id, conn);
      state.moves.begin(conn);
    }
  }

  #attach(conn: Connection, id: SessionId): void {
    conn.sessionId = id;
    this.#state.bySession.set(id, conn);
  }
}
