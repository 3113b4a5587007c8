// Sessions over many connections: opened, resumed, moved, refused, closed or expired, and by whom.
// Also knows which connection carries a session now, so that a transaction finds the request it
// came from. Bounded: the sessions that were silent for longest are forgotten first.

import { makerOf, type SessionId, type Sid } from "../../../base/ids.ts";
import type { SessionIncident } from "../message.ts";
import type { ClientConnection, ConnectAnswer } from "../protocols/handler.ts";
import type { CaptureState } from "../state.ts";
import type { Expiry } from "./expiries.ts";

const SESSIONS_MAX = 100_000;
/** A txn may follow the end of its connection, so this many ended connections are kept whole. */
const ENDED_MAX = 4096;
const RELAY_NS = 100e6;

/** What is left of a connection that ended long ago. A whole one takes 9 kB. */
interface Remains {
  readonly address: string;
  readonly sid: Sid | null;
}

interface Session {
  client: ClientConnection | Remains;
  server: string;
  timeoutMs: number;
  /** The client asked to close it with xid 0, so its txn looks like that of an expiry. */
  closesWithXid0: boolean;
  /** Its latest connect, if that was captured. */
  readonly connect?: { readonly what: Beginning; readonly from: number; readonly until: number };
}

type Beginning = "opened" | "resumed" | "moved";

export class Sessions {
  readonly #state: CaptureState;
  readonly #sessions = new Map<SessionId, Session>();
  /** Oldest first. */
  readonly #ended: ClientConnection[] = [];
  readonly #report: (incident: SessionIncident) => void;

  constructor(state: CaptureState, report: (incident: SessionIncident) => void) {
    this.#report = report;
    this.#state = state;
  }

  /** Whether the capture has had a connection of this session. */
  has(session: SessionId): boolean {
    return this.#sessions.has(session);
  }

  /** The connection of a session, unless it was not captured or ended long ago. */
  clientOf(session: SessionId): ClientConnection | null {
    const client = this.#sessions.get(session)?.client;
    return client !== undefined && "conn" in client ? client : null;
  }

  /** A connection is over, or the capture is. */
  left(client: ClientConnection): void {
    if (client.conn.flow.closer === null || this.#ended.push(client) < 2 * ENDED_MAX) return;
    for (const old of this.#ended.splice(0, ENDED_MAX)) {
      const entry = old.session === null ? undefined : this.#sessions.get(old.session);
      if (entry?.client === old) entry.client = this.#remainsOf(old);
    }
  }

  #remainsOf(client: Session["client"]): Remains {
    if (!("conn" in client)) return client;
    const { conn } = client;
    return { address: conn.client, sid: this.#state.members.sidOf(conn, conn.serverSide) };
  }

  connected(client: ClientConnection, answer: ConnectAnswer): void {
    const { asked, session, timeoutMs, time } = answer;
    const latency = Number.isNaN(answer.latency) ? null : answer.latency;
    const { server } = client.conn;
    if (timeoutMs <= 0) {
      // A client that has left does not learn of it, and may use its session elsewhere.
      if (client.conn.flow.closer === client.conn.clientSide) return;
      const note = "the server does not know the session, or the password is wrong";
      this.#tell(client, asked ?? 0n, "refused", time, { latency, note });
      return;
    }
    // A read-only server of 3.4 numbers its sessions as a standalone server does, whatever its sid.
    if (asked === 0n && !answer.isReadOnly) this.#nameServer(client, session);
    const before = this.#sessions.get(session);
    const from = time - answer.latency;
    // A proxy asks its server after its client has asked, and passes the answer on at once.
    if (before?.connect && before.connect.from > from && time - before.connect.until < RELAY_NS) {
      before.client = client;
      const note = `through a proxy to ${before.server}`;
      const more = { timeoutMs, latency, note, isRelayed: true };
      return this.#tell(client, session, before.connect.what, time, more);
    }
    const isNew = asked === 0n || (asked === null && before === undefined);
    const what = isNew ? "opened" : (before?.server ?? server) === server ? "resumed" : "moved";
    const connect = { what, from, until: time } as const;
    this.#keep(session, { client, server, timeoutMs, closesWithXid0: false, connect });
    const note = what === "moved" ? `was on ${before?.server}` : "";
    this.#tell(client, session, what, time, { timeoutMs, latency, note });
  }

  /** The top byte of a session id is the sid of the server that made it (client.md 2.4). */
  #nameServer(client: ClientConnection, session: SessionId): void {
    const sid = makerOf(session);
    if (sid > 0n && sid < 0xffn) this.#state.members.made(client.conn.server, sid);
  }

  /** A transaction has shown which session a connection has. */
  learned(client: ClientConnection, session: SessionId): void {
    client.session = session;
    this.#state.members.serves(client.conn.server, session);
    this.#keep(session, {
      client,
      server: client.conn.server,
      timeoutMs: 0,
      closesWithXid0: false,
    });
  }

  closing(client: ClientConnection, xid: number, time: number): void {
    if (client.session === null) return;
    const known = this.#sessions.get(client.session);
    if (known !== undefined) known.closesWithXid0 = xid === 0;
    this.#tell(client, client.session, "closing", time, { note: "by its client" });
  }

  closed(client: ClientConnection, time: number): void {
    if (client.session === null) return;
    this.#tell(client, client.session, "closed", time, { note: "by its client" });
    this.#sessions.delete(client.session);
  }

  /** The leader closed a session whose client did not ask for it. */
  expired({ session, zxid, time, leader }: Expiry): void {
    const known = this.#sessions.get(session);
    if (known?.closesWithXid0 === true) return;
    const remains = known && this.#remainsOf(known.client);
    this.#report({
      type: "session",
      time,
      session,
      what: "expired",
      client: remains?.address ?? null,
      server: known?.server ?? null,
      sid: remains?.sid ?? null,
      timeoutMs: known === undefined || known.timeoutMs === 0 ? null : known.timeoutMs,
      zxid,
      latency: null,
      note: `by the leader ${leader}`,
    });
    this.#sessions.delete(session);
  }

  #keep(session: SessionId, entry: Session): void {
    this.#sessions.delete(session);
    if (this.#sessions.size >= SESSIONS_MAX) {
      // Many at once, because finding the first key of a Map passes over all deleted ones.
      for (const oldest of [...this.#sessions.keys()].slice(0, SESSIONS_MAX / 8)) {
        this.#sessions.delete(oldest);
      }
    }
    this.#sessions.set(session, entry);
  }

  #tell(
    { conn }: ClientConnection,
    session: SessionId,
    what: SessionIncident["what"],
    time: number,
    more: Partial<Pick<SessionIncident, "timeoutMs" | "latency" | "note" | "isRelayed">>,
  ): void {
    this.#report({
      type: "session",
      time,
      session,
      what,
      client: conn.client,
      server: conn.server,
      sid: this.#state.members.sidOf(conn, conn.serverSide),
      timeoutMs: more.timeoutMs ?? null,
      zxid: null,
      latency: more.latency ?? null,
      note: more.note ?? "",
      ...more.isRelayed ? { isRelayed: true } : {},
    });
  }
}
