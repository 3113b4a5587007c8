// Op 102, by which clients authenticate with SASL (client.md 9.2). It is answered at once, like the
// auth op, and other requests may come before and between its steps.
//
// Must agree with Java's ZooKeeperServer.processSasl and ZooKeeperSaslServer.

import { idsBytes, idsRoom, saslIds, withIds } from "../auth/mod.ts";
import { type AcceptingSide, DigestAcceptor, type SaslRefusal } from "../auth/mechanism.ts";
import { CLIENT_SERVICE, NONCE_BYTES, nonceText } from "../auth/sasl.ts";
import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { Rarely } from "../../base/rarely.ts";
import type { Input } from "../../codec/bytes/input.ts";
import { readSaslRequest } from "../../codec/records/client.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { Connection } from "./connection.ts";
import type { ServerState } from "./state.ts";

export class SaslExchanges {
  readonly #state: ServerState;
  readonly #failures = new Rarely(60_000);

  constructor(state: ServerState) {
    this.#state = state;
  }

  step(conn: Connection, xid: number, input: Input): void {
    const token = this.#tokenOf(input);
    if (token === null) return this.#state.close(conn);
    const { sasl } = conn;
    if (sasl === "over") return this.#failed(conn, xid, "the exchange is over already");
    const side = sasl ?? this.#newSide();
    if (side === null) return this.#answer(conn, xid, 0, null); // means: SASL is off
    conn.sasl = side;
    const answer = side.step(token);
    const result = "why" in answer || answer.user === null
      ? answer
      : this.#accepted(conn, answer.user) ?? answer;
    if ("why" in result || result.user !== null) conn.sasl = "over";
    if ("why" in result) this.#failed(conn, xid, result.why);
    else this.#answer(conn, xid, 0, result.token);
  }

  /** Null: clients cannot authenticate with SASL. */
  #newSide(): AcceptingSide | null {
    const { options: { saslUsers, saslNames }, acceptTicket, random } = this.#state;
    if (acceptTicket !== null) return acceptTicket();
    if (saslUsers === null) return null;
    const nonce = nonceText(random.bytes(NONCE_BYTES, "SASL nonce"));
    return new DigestAcceptor(CLIENT_SERVICE, nonce, saslUsers, saslNames);
  }

  /** Adds the ids of a user. Returns why that is impossible, or null. */
  #accepted(conn: Connection, user: string): SaslRefusal | null {
    const { auth, options, note } = this.#state;
    const { ids } = withIds(conn.ids, saslIds(user, auth));
    // A leader that cannot read the ids of a forwarded request closes the link to its learner.
    if (idsBytes(ids) > idsRoom(options.recordLimit)) return { why: "it has too many ids" };
    conn.ids = ids;
    note("debug", "server", `adding SASL authorization for authorizationID: ${user}`, {
      session: hex(conn.sessionId),
    });
    return null;
  }

  #failed(conn: Connection, xid: number, why: string): void {
    const { auth, options, stats } = this.#state;
    this.#tell(conn, why);
    const isRequired = auth.enforcedSchemes?.includes("sasl") === true;
    if (options.keepsSaslFailures && !isRequired) return this.#answer(conn, xid, 0, null);
    stats.authFailed += 1;
    const err = isRequired ? ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH : ErrorCode.AUTHFAILED;
    this.#answer(conn, xid, err, null);
    this.#state.close(conn);
  }

  #tell(conn: Connection, why: string): void {
    const { host } = conn.client;
    const times = this.#failures.happened(host, this.#state.mono);
    if (times === 0) return;
    const text = `Client ${host} failed to SASL authenticate: ${why}`;
    this.#state.note("warn", "server", text, { session: hex(conn.sessionId), times });
  }

  #tokenOf(input: Input): Uint8Array | null {
    try {
      return readSaslRequest(input).token;
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      return null;
    }
  }

  #answer(conn: Connection, xid: number, err: number, token: Uint8Array | null): void {
    const out = conn.output();
    const at = out.reserve();
    out.int(xid);
    out.long(0n);
    out.int(err);
    out.buffer(token);
    out.patchLength(at);
    this.#state.outbox.countSent(conn);
  }
}
