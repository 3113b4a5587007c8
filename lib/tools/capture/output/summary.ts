// Counts for `--format summary`: requests and errors by op, latencies by op and member, top paths,
// slowest requests, busiest clients, packets, and the incidents that fit on a page. Every message
// comes through here, so it uses typed arrays and makes no objects. summary_text.ts prints the
// result.

import type { SessionId } from "../../../base/ids.ts";
import { OpCode, opName, packetName } from "../../../codec/txn/opcodes.ts";
import type { UsageReport } from "../../../server/usage/report.ts";
import type { Connection } from "../connection.ts";
import { added } from "../incidents/findings/finding.ts";
import type {
  ElectionIncident,
  EpochIncident,
  Incident,
  SessionIncident,
  SyncIncident,
  TlsIncident,
  WriteIncident,
} from "../message.ts";
import type { Side } from "../packets/piece.ts";
import { NO_PATH, type PathTable } from "../paths.ts";
import { CONNECT_OP, eventName } from "../protocols/client_messages.ts";
import type { Counter, Exchange } from "../state.ts";
import type { Wanted } from "./filter.ts";
import { Histogram } from "../histogram.ts";
import { CapturedUsage } from "./usage.ts";

const OPS = 128;
/** closeSession has the lowest op code. */
const OP_BASE = -OpCode.closeSession;
const ERRORS = 256;
const CLIENTS_MAX = 100_000;
const OPEN_MIN = 256;
const INCIDENTS_MAX = 1000;
/** How many of the slowest requests are kept. */
const SLOWEST = 10;

/** One of the slowest requests of a capture. */
export interface SlowRequest {
  /** Nanoseconds until its reply. */
  readonly latency: number;
  /** One of `OpCode`. */
  readonly op: number;
  /** The path of its znode; empty if it has none. */
  readonly path: string;
  /** The error code of the reply. */
  readonly error: number;
  /** The client, as `address:port`. */
  readonly client: string;
  /** The server, as `address:port`. */
  readonly server: string;
  /** Nanoseconds after the first packet. */
  readonly time: number;
}

/** What one client host has asked. */
export interface ClientRow {
  /** Its address. */
  readonly host: string;
  /** How many of its requests were answered. */
  requests: number;
  /** How many bytes it has sent. */
  bytes: number;
  /** How many replies were errors. */
  errors: number;
}

/**
 * What one server answered.
 * @internal
 */
export interface MemberRow {
  readonly server: string;
  readonly byOp: (Histogram | null)[];
  conn: Connection;
}

/** One session, or one connection whose session is unknown. */
export interface SessionRow {
  /** Null if the session is unknown. */
  readonly session: SessionId | null;
  /** The client, as `address:port`. */
  readonly address: string;
  /** How many of its requests were answered. */
  requests: number;
  /** How many replies were errors. */
  errors: number;
}

interface ConnRow {
  readonly conn: Connection;
  requests: number;
  errors: number;
  readonly client: ClientRow;
  readonly member: MemberRow;
}

type Stretch = (name: string, from: number | null, to: number | null) => unknown;

const slotOf = (op: number): number => {
  const slot = op + OP_BASE;
  return slot >= 0 && slot < OPS - 1 ? slot : OPS - 1;
};

/** Name of an op as it is counted. */
export const countedName = (op: number): string => op === CONNECT_OP ? "connect" : opName(op);

/** Name of an op slot. */
export const slotName = (slot: number): string =>
  slot === OPS - 1 ? "other" : countedName(slot - OP_BASE);

/** The counts of `zkpeer decode --format summary`. Give it to a `Decoder` as its counter. */
export class Summary implements Counter {
  /** The latencies of each op. The index is the op code plus 11. */
  readonly byOp: (Histogram | null)[] = new Array<Histogram | null>(OPS).fill(null);
  /** The error replies, with the index of {@link byOp}. */
  readonly opErrors: Float64Array = new Float64Array(OPS);
  /** The requests without a reply, with the index of {@link byOp}. */
  readonly opUnanswered: Float64Array = new Float64Array(OPS);
  /** Count by error code, negated. */
  readonly errors: Float64Array = new Float64Array(ERRORS);
  /** The watch events. The index is the type plus 1. */
  readonly events: Float64Array = new Float64Array(16);
  /** The quorum packets by type. */
  readonly packets: Float64Array = new Float64Array(32);
  /** Their bytes by type. */
  readonly packetBytes: Float64Array = new Float64Array(32);
  /** How many notifications were sent. */
  notifications = 0;
  /** By the address of the server. */
  readonly members: Map<string, MemberRow> = new Map();
  /** By the host of the client. */
  readonly clients: Map<string, ClientRow> = new Map();
  /** A connection is added at its end, when its session is best known. */
  readonly #bySession = new Map<SessionId | string, SessionRow>();
  #open: ConnRow[] = [];
  #openMax = OPEN_MIN;
  /** The slowest requests, worst first. */
  readonly slowest: SlowRequest[] = [];
  #threshold = 0;
  #pathCounts = new Float64Array(1 << 12);

  /** The rounds of elections, in order. */
  readonly elections: ElectionIncident[] = [];
  /** The syncs of learners, in order. */
  readonly syncs: SyncIncident[] = [];
  /** The epochs that were proposed or established, in order. */
  readonly epochs: EpochIncident[] = [];
  /** The steps of TLS handshakes, in order. */
  readonly tls: TlsIncident[] = [];
  /** How many incidents came after their list was full. */
  readonly unlisted: Map<Incident["type"], number> = new Map();
  /** How often each step of a session was seen. */
  readonly sessions: Map<SessionIncident["what"], number> = new Map();
  /** The traffic of each protocol. */
  readonly protocols: Map<string, { connections: number; messages: number; bytes: number }> =
    new Map();
  /** The losses by their reason. */
  readonly losses: Map<string, { count: number; bytes: number }> = new Map();
  /** By failure and port. */
  readonly failures: Map<string, { fate: string; server: string; count: number }> = new Map();
  /** How many writes were seen. */
  writes = 0;
  /** The capture has both sides of a proxy. */
  hasProxy = false;
  /** The times of each step of a write, by its name. */
  readonly hops: Map<string, Histogram> = new Map();

  /** The names of hops are kept, because making one for each write is slow. */
  readonly #logNames = new Map<bigint | string, string>();
  readonly #sessionSteps = new Map<string, null>();
  #paths: PathTable | null = null;
  #usage: CapturedUsage | null = null;
  readonly #wanted: Wanted | null;
  /** The writes that a filter has let through; null without a filter. */
  readonly #counted: WeakSet<WriteIncident> | null;

  /** Counts only what `wanted` accepts. */
  constructor(wanted: Wanted | null = null) {
    this.#wanted = wanted;
    this.#counted = wanted && new WeakSet();
  }

  /** Requests answered in the whole capture; null where not all of them are counted. */
  get answeredInAll(): number | null {
    if (this.#wanted !== null) return null;
    return this.byOp.reduce((sum, one) => sum + (one?.count ?? 0) + (one?.unknown ?? 0), 0);
  }

  /** Where the numbers of paths come from. Call it before anything is counted. */
  usePaths(paths: PathTable): void {
    this.#paths = paths;
    this.#usage = new CapturedUsage(paths);
  }

  /** Who does what, once the capture has ended at this time. Null without {@link usePaths}. */
  usage(end: number): UsageReport | null {
    return this.#usage?.report(end) ?? null;
  }

  left(conn: Connection): void {
    // A filter on messages says nothing about what a connection holds.
    if (this.#wanted === null) this.#usage?.left(conn);
  }

  message(conn: Connection, side: Side, size: number): void {
    if (conn.protocol !== "client" || side !== conn.clientSide) return;
    this.#row(conn).client.bytes += size;
  }

  /** Counts a request with its reply. */
  answered(conn: Connection, exchange: Exchange): void {
    if (this.#wanted?.exchange(conn, exchange) === false) return;
    this.#usage?.answered(conn, exchange);
    const { op, error, latency, path } = exchange;
    const slot = slotOf(op);
    const row = this.#row(conn);
    row.requests += 1;
    row.client.requests += 1;
    if (error !== 0) {
      row.errors += 1;
      row.client.errors += 1;
      this.opErrors[slot] += 1;
      this.errors[error < 0 && error > -ERRORS ? -error : 0] += 1;
    }
    this.#countPath(path);
    if (exchange.parts !== null) {
      for (const part of exchange.parts) {
        this.#countPath(this.#paths?.numberOfText(part.path) ?? NO_PATH);
      }
    }
    const all = this.byOp[slot] ?? (this.byOp[slot] = new Histogram());
    if (latency !== latency) { // NaN: the reply may belong to another request
      all.unknown += 1;
      return;
    }
    all.add(latency);
    const { member } = row;
    (member.byOp[slot] ?? (member.byOp[slot] = new Histogram())).add(latency);
    if (latency > this.#threshold) this.#slow(conn, exchange);
  }

  #countPath(path: number): void {
    if (path === NO_PATH) return;
    if (path >= this.#pathCounts.length) this.#widen(path);
    this.#pathCounts[path] += 1;
  }

  #widen(path: number): void {
    const wider = new Float64Array(Math.max(path + 1, this.#pathCounts.length * 2));
    wider.set(this.#pathCounts);
    this.#pathCounts = wider;
  }

  #row(conn: Connection): ConnRow {
    return conn.counted === null ? this.#newRow(conn) : conn.counted as ConnRow;
  }

  #newRow(conn: Connection): ConnRow {
    const host = conn.client.slice(0, conn.client.lastIndexOf(":"));
    let client = this.clients.get(host);
    if (client === undefined) {
      client = { host, requests: 0, bytes: 0, errors: 0 };
      if (this.clients.size < CLIENTS_MAX) this.clients.set(host, client);
    }
    let member = this.members.get(conn.server);
    if (member === undefined) {
      const byOp = new Array<Histogram | null>(OPS).fill(null);
      member = { server: conn.server, byOp, conn };
      this.members.set(conn.server, member);
    }
    member.conn = conn;
    const row: ConnRow = { conn, requests: 0, errors: 0, client, member };
    if (this.#open.length >= this.#openMax) this.#sumSessions();
    this.#open.push(row);
    conn.counted = row;
    return row;
  }

  #sumSessions(): void {
    for (const { conn, requests, errors } of this.#open) {
      if (conn.flow.state !== "closed" || requests === 0) continue;
      const [session, address] = [conn.conversation?.session ?? null, conn.client];
      const key = session ?? address;
      const row = this.#bySession.get(key) ??
        added(
          this.#bySession,
          key,
          { session, address, requests: 0, errors: 0 },
          (one) => one.requests,
        );
      row.requests += requests;
      row.errors += errors;
    }
    this.#open = this.#open.filter(({ conn }) => conn.flow.state !== "closed");
    this.#openMax = OPEN_MIN + 2 * this.#open.length;
  }

  /** The sessions with most requests, once the capture has ended. */
  topSessions(count: number): SessionRow[] {
    this.#sumSessions();
    return [...this.#bySession.values()].sort((a, b) => b.requests - a.requests).slice(0, count);
  }

  #slow({ client, server }: Connection, exchange: Exchange): void {
    const { slowest } = this;
    const { op, error, latency, time } = exchange;
    const path = this.#paths?.text(exchange.path) ?? "";
    slowest.push({ latency, op, path, error, client, server, time });
    slowest.sort((a, b) => b.latency - a.latency);
    if (slowest.length > SLOWEST) slowest.pop();
    if (slowest.length === SLOWEST) this.#threshold = slowest[SLOWEST - 1].latency;
  }

  dropped(conn: Connection, exchange: Exchange): void {
    if (this.#wanted?.exchange(conn, exchange) === false) return;
    // Parts would share its bytes evenly, which hides the large one.
    this.#usage?.answered(conn, { ...exchange, parts: null });
  }

  unanswered(_conn: Connection, op: number): void {
    if (this.#wanted === null) this.opUnanswered[slotOf(op)] += 1;
  }

  event(
    conn: Connection,
    type: number,
    time: number,
    path: number = NO_PATH,
    bytes: number = 0,
  ): void {
    if (this.#wanted?.other(conn, eventName(type), time) === false) return;
    this.#usage?.event(conn, path, bytes, time);
    if (type >= -1 && type < 15) this.events[type + 1] += 1;
  }

  /** Counts a quorum packet. */
  packet(conn: Connection, type: number, size: number, time: number): void {
    if (this.#wanted?.other(conn, packetName(type), time) === false) return;
    const slot = type > 0 && type < 31 ? type : 31;
    this.packets[slot] += 1;
    this.packetBytes[slot] += size;
  }

  /** Counts a notification. */
  notification(conn: Connection, time: number): void {
    if (this.#wanted?.other(conn, "notification", time) === false) return;
    this.notifications += 1;
  }

  /** The paths asked for most, with how often. */
  topPaths(count: number): [string, number][] {
    const paths = this.#paths;
    if (paths === null) return [];
    const numbers: number[] = [];
    for (let path = 1; path < this.#pathCounts.length; path++) {
      if (this.#pathCounts[path] > 0) numbers.push(path);
    }
    numbers.sort((a, b) => this.#pathCounts[b] - this.#pathCounts[a]);
    return numbers.slice(0, count).map((path) => [paths.text(path), this.#pathCounts[path]]);
  }

  /** Counts an incident, or keeps it in its list. */
  incident(incident: Incident): void {
    switch (incident.type) {
      case "election":
        return this.#keep(this.elections, incident);
      case "sync":
        return this.#keep(this.syncs, incident);
      case "epoch":
        return this.#keep(this.epochs, incident);
      case "tls":
        return this.#keep(this.tls, incident);
      case "session":
        return this.#session(incident);
      case "loss": {
        const row = this.losses.get(incident.why) ?? { count: 0, bytes: 0 };
        row.count += 1;
        row.bytes += incident.bytes;
        this.losses.set(incident.why, row);
        return;
      }
      case "connection": {
        if (incident.what !== "closed") return;
        const { protocol, messages, bytes, fate, to: server } = incident;
        if (fate !== null) {
          const [key, fresh] = [`${server} ${fate}`, { fate, server, count: 0 }];
          (this.failures.get(key) ?? added(this.failures, key, fresh, ({ count }) => count))
            .count += 1;
          if (bytes === 0) return;
        }
        const row = this.protocols.get(protocol) ?? { connections: 0, messages: 0, bytes: 0 };
        if (!incident.isContinued) row.connections += 1;
        row.messages += messages;
        row.bytes += bytes;
        this.protocols.set(protocol, row);
        return;
      }
      case "write":
        this.#write(incident);
    }
  }

  #keep<T extends Incident>(list: T[], incident: T): void {
    if (list.length < INCIDENTS_MAX) list.push(incident);
    else this.unlisted.set(incident.type, (this.unlisted.get(incident.type) ?? 0) + 1);
  }

  /** A session begins and ends once, also if the capture has both sides of a proxy. */
  #session({ what, session, isRelayed }: SessionIncident): void {
    if (isRelayed) return void (this.hasProxy = true);
    if (what === "opened" || what === "closing" || what === "closed") {
      const key = `${what} ${session}`;
      if (this.#sessionSteps.has(key)) return;
      added(this.#sessionSteps, key, null, () => 0);
    }
    this.sessions.set(what, (this.sessions.get(what) ?? 0) + 1);
  }

  #write(incident: WriteIncident): void {
    const { updates } = incident;
    const isCounted = updates !== undefined && (this.#counted?.has(updates) ?? true);
    this.#counted?.add(incident);
    if (!isCounted) {
      this.writes += 1;
      return this.#stretches(incident, this.#hop);
    }
    const known = new Set<string>();
    this.#stretches(updates, (name, from, to) => from !== null && to !== null && known.add(name));
    this.#stretches(incident, (name, from, to) => known.has(name) || this.#hop(name, from, to));
  }

  /** How long each stretch of a write takes. */
  #stretches(incident: WriteIncident, use: Stretch): void {
    let proposed: number | null = null;
    let committed: number | null = null;
    for (const hop of incident.hops) {
      if (hop.proposed !== null) proposed = Math.min(proposed ?? Infinity, hop.proposed);
      if (hop.committed !== null) committed = Math.min(committed ?? Infinity, hop.committed);
    }
    use(
      "client → server → leader (request to REQUEST)",
      incident.requested,
      incident.forwarded,
    );
    use("leader prepares (REQUEST to PROPOSAL)", incident.forwarded, proposed);
    for (const hop of incident.hops) {
      let name = this.#logNames.get(hop.sid ?? hop.to);
      if (name === undefined) {
        name = `${hop.sid === null ? hop.to : `server.${hop.sid}`} logs (PROPOSAL to ACK)`;
        this.#logNames.set(hop.sid ?? hop.to, name);
      }
      use(name, hop.proposed, hop.acked);
    }
    use("quorum agrees (PROPOSAL to COMMIT)", proposed, committed);
    use("server applies (COMMIT to reply)", committed, incident.replied);
    use("all (request to reply)", incident.requested, incident.replied);
  }

  readonly #hop: Stretch = (name, from, to) => {
    if (from === null || to === null) return;
    let histogram = this.hops.get(name);
    if (histogram === undefined) {
      histogram = new Histogram();
      this.hops.set(name, histogram);
    }
    histogram.add(to - from);
  };
}
