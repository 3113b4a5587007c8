// The state of a running server for operators: plain data for four-letter words, pages and gauges.
// Only the two resets change anything. Data is built only when it is asked for.

import type { ConnectionLine } from "../../base/connection_line.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import type { UsagePage } from "../usage/report.ts";
import { Connection } from "./connection.ts";
import type { TrackedSession } from "./sessions.ts";
import type { ServerState } from "./state.ts";

/** Longest name of a namespace that is shown. Clients that set quotas choose the names. */
const NAME_MAX = 256;
const QUOTA_ROWS_MAX = 4000;

/** What a line of a listing needs beside its path. */
const LINE_BYTES = 64;

/** Paths by session. A complete copy of a large table would not fit into the heap. */
class PathListing extends Map<SessionId, string[]> {
  #room: number;

  constructor(bytes: number) {
    super();
    this.#room = bytes;
  }

  get isCut(): boolean {
    return this.#room < 0;
  }

  /** False: the listing is full. */
  add(id: SessionId, path: string): boolean {
    this.#room -= LINE_BYTES + path.length;
    if (this.isCut) return false;
    const paths = this.get(id);
    if (paths === undefined) this.set(id, [path]);
    else paths.push(path);
    return true;
  }
}

export class Inspection {
  readonly #state: ServerState;
  /** Leaders: sizes of proposals; set by the role. */
  proposalSizes: { readonly last: number; readonly min: number; readonly max: number } | null =
    null;
  /** The server's counts are reset; set by a role that has counts of its own. */
  onReset: () => void = () => {};

  constructor(state: ServerState) {
    this.#state = state;
  }

  /** Ages and the uptime are as of this call, or of the server's last turn. */
  readClock(): void {
    this.#state.readClock();
  }

  get mode(): string {
    return this.#state.backend.role;
  }
  get latency(): { readonly min: number; readonly average: number; readonly max: number } {
    return this.#state.stats.latency;
  }
  get received(): number {
    return this.#state.stats.received;
  }
  get sent(): number {
    return this.#state.stats.sent;
  }
  get connectionCount(): number {
    return this.#state.connections.size;
  }
  get outstanding(): number {
    return this.#state.requests.inProcess;
  }
  /** What is counted for clients. All of it returns to 0 when they have gone. */
  get kept(): Readonly<Record<string, number>> {
    const { flow, memory: { unsent, incoming, tls }, pending, requests, turns } = this.#state;
    return {
      unsent: unsent.bytes,
      tls: unsent.fixedBytes,
      tlsBuffers: tls.bytes,
      announced: incoming.announced,
      unhandled: incoming.unhandled,
      stopped: incoming.kept,
      requests: requests.bytes,
      writes: pending.writeBytes,
      ...flow.kept,
      queued: turns.queued,
    };
  }
  get lastZxid(): Zxid {
    return this.#state.tree.lastZxid;
  }
  get nodeCount(): number {
    return this.#state.tree.nodeCount;
  }

  *connections(): IterableIterator<ConnectionLine> {
    for (const conn of this.#state.connections) yield lineOf(conn);
  }

  sessions():
    | {
      kind: "tracker";
      local: Map<number, SessionId[]> | null;
      global: Map<number, SessionId[]>;
    }
    | {
      kind: "learner";
      local: Map<number, SessionId[]> | null;
      global: ReadonlyMap<SessionId, number>;
    } {
    const { tracker, local, tree } = this.#state;
    const locals = local === null ? null : this.#byWall(local.dump());
    return tracker === null
      ? { kind: "learner", local: locals, global: tree.sessions }
      : { kind: "tracker", local: locals, global: this.#byWall(tracker.dump()) };
  }

  ephemerals(): PathListing {
    const { tree, limits } = this.#state;
    const listing = new PathListing(limits.listBytes);
    const pathOf = tree.pathMaker();
    for (const id of tree.sessionsWithEphemerals()) {
      listing.set(id, []);
      if (!listing.isCut) tree.ephemeralNodesOf(id).every((node) => listing.add(id, pathOf(node)));
    }
    return listing;
  }

  /** Data watches: each connection's session and its paths. */
  watches(): PathListing {
    const { tree, limits } = this.#state;
    const listing = new PathListing(limits.listBytes);
    for (const [path, watchers] of tree.watches.data.entries()) {
      for (const watcher of watchers) {
        if (watcher instanceof Connection && !listing.add(watcher.sessionId, path)) return listing;
      }
    }
    return listing;
  }

  /** Of data watches. In a large table, `paths` includes those that wait for the sweep. */
  watchCounts(): { connections: number; paths: number; total: number } {
    const { watches } = this.#state.tree;
    watches.sweep();
    const { watcherCount, pathCount, size } = watches.data;
    return { connections: watcherCount, paths: pathCount, total: size };
  }

  usage(lastMs: number): UsagePage | null {
    const report = this.#state.accounting.report(lastMs);
    return report && { ...report, state: this.#state.surveys.report() };
  }

  /** Whether {@link usage} may show the path of an unreadable znode that is gone. */
  get remembersUnreadableZnodes(): boolean {
    return this.#state.surveys.remembersUnreadableZnodes;
  }

  /** Sessions that this server expires, by the monotonic time at which they end. */
  *expiries(): IterableIterator<[number, SessionId[]]> {
    for (const [mono, sessions] of this.#state.tracker?.dump() ?? []) {
      yield [mono, sessions.map(({ id }) => id)];
    }
  }

  get responseSizes(): { readonly last: number; readonly min: number; readonly max: number } {
    return this.#state.stats.responses;
  }
  get uptimeMs(): number {
    return Math.floor(this.#state.mono - this.#state.stats.startedMono);
  }
  get authFailed(): number {
    return this.#state.stats.authFailed;
  }
  get nonMtlsRemote(): number {
    return this.#state.stats.nonMtlsRemote;
  }
  get nonMtlsLocal(): number {
    return this.#state.stats.nonMtlsLocal;
  }

  digests(): readonly { readonly zxid: Zxid; readonly digest: bigint }[] {
    return this.#state.tree.check.history.list();
  }

  wallOf(mono: number): number {
    return this.#state.wall + (mono - this.#state.mono);
  }

  resetServer(): void {
    this.#state.stats.reset();
    this.onReset();
  }

  resetCounts(): void {
    this.#state.stats.reset();
  }

  resetConnections(): void {
    for (const conn of this.#state.connections) conn.stats.reset();
  }

  /** The gauges of operations.md 4.2 that every server has, in Java's units. */
  gauges(): [string, number | bigint | { readonly double: number }][] {
    const { stats, tree, tracker, local, connects, mono } = this.#state;
    return [
      ["avg_latency", { double: stats.latency.average }],
      ["max_latency", stats.latency.max],
      ["min_latency", stats.latency.min],
      ["packets_received", stats.received],
      ["packets_sent", stats.sent],
      ["num_alive_connections", this.connectionCount],
      ["outstanding_requests", this.outstanding],
      ["uptime", Math.floor(mono - stats.startedMono)],
      ["znode_count", tree.nodeCount],
      ["watch_count", tree.watches.data.size + tree.watches.child.size],
      ["ephemerals_count", tree.ephemeralCount],
      ["approximate_data_size", tree.dataSize],
      ["global_sessions", tracker?.size ?? tree.sessions.size],
      ["local_sessions", local?.size ?? 0],
      ["connection_drop_probability", { double: connects.dropChance }],
      ["last_client_response_size", stats.responses.last],
      ["max_client_response_size", stats.responses.max],
      ["min_client_response_size", stats.responses.min],
      ["auth_failed_count", stats.authFailed],
      ["non_mtls_remote_conn_count", stats.nonMtlsRemote],
      ["non_mtls_local_conn_count", stats.nonMtlsLocal],
      ...this.#quotaGauges(),
    ];
  }

  /** Limits and usage of the paths of one segment: a namespace (operations.md 4.2). */
  #quotaGauges(): [string, bigint][] {
    const rows: [string, bigint][] = [];
    for (const path of this.#state.tree.quotas.paths()) {
      const usage = this.#state.tree.quotas.usageOf(path);
      const key = path.slice(1);
      if (path.lastIndexOf("/") !== 0 || usage === null || key.length > NAME_MAX) continue;
      if (rows.length > QUOTA_ROWS_MAX) break;
      const { limits, used } = usage;
      if (limits !== null) {
        const count = limits.countHardLimit > -1n ? limits.countHardLimit : limits.count;
        const bytes = limits.byteHardLimit > -1n ? limits.byteHardLimit : limits.bytes;
        rows.push([`${key}_quota_count_limit_per_namespace`, count]);
        rows.push([`${key}_quota_bytes_limit_per_namespace`, bytes]);
      }
      if (used !== null) {
        rows.push([`${key}_quota_count_usage_per_namespace`, used.count]);
        rows.push([`${key}_quota_bytes_usage_per_namespace`, used.bytes]);
      }
    }
    return rows;
  }

  #byWall(byMono: Map<number, TrackedSession[]>): Map<number, SessionId[]> {
    return new Map(
      [...byMono].map(([mono, sessions]) => [this.wallOf(mono), sessions.map(({ id }) => id)]),
    );
  }
}

function lineOf(conn: Connection): ConnectionLine {
  const { stats, client, sessionId } = conn;
  const average = stats.count === 0 ? 0 : stats.totalLatency / stats.count;
  return {
    host: conn.address,
    port: client.port,
    secure: client.secure,
    establishedWall: Math.floor(conn.establishedWall),
    interest: conn.flow.isHeld || !conn.isOpen ? 0 : 1,
    queued: conn.unanswered,
    received: stats.received,
    sent: stats.sent,
    idleAt: conn.deadline,
    session: sessionId === 0n ? null : {
      id: sessionId,
      lastOp: stats.lastOp,
      timeoutMs: conn.timeoutMs,
      lastCxid: stats.lastCxid,
      lastZxid: stats.lastZxid,
      lastResponseMono: stats.lastResponseMono,
      lastLatency: stats.lastLatency,
      minLatency: stats.minLatency,
      averageLatency: average,
      maxLatency: stats.maxLatency,
    },
  };
}
