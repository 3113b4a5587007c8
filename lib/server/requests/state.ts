// What the parts of a server share: the tree, the options, the clock of the turn, the open
// connections. Each part owns its own state: pending.ts the requests under way, flow.ts the
// connections that are paused, outbox.ts the replies of the turn, client_memory.ts the sum of what
// clients take.

import type { AcceptingSide } from "../auth/mechanism.ts";
import type { AuthOptions } from "../auth/mod.ts";
import { hex, type SessionId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { Input } from "../../codec/bytes/input.ts";
import type { Tree } from "../tree/tree.ts";
import { Accounting } from "./accounting.ts";
import { ExpiryBuckets } from "./buckets.ts";
import type { Audit } from "./audit.ts";
import { ClientMemory } from "./client_memory.ts";
import { ClientRoom } from "./client_room.ts";
import type { Connection } from "./connection.ts";
import { CounterWarnings } from "./counter_warnings.ts";
import { FlowControl, type FlowHandler } from "./flow.ts";
import { LapsedHolders } from "./lapsed_holders.ts";
import { Leases } from "./leases.ts";
import { type Limits, WIDE_LIMITS } from "./limits.ts";
import { LongLists } from "./long_lists.ts";
import { Moves } from "./moves.ts";
import type { ServerOptions } from "./options.ts";
import { Outbox } from "./outbox.ts";
import type { SessionIds } from "./passwords.ts";
import { PendingRequests } from "./pending.ts";
import { ReadEstimate } from "./read_estimate.ts";
import type { Backend } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";
import { SessionTroubles } from "./session_troubles.ts";
import { SharedLists } from "./shared_lists.ts";
import { SlowRequests } from "./slow_requests.ts";
import { type Meters, ServerStats } from "./stats.ts";
import { Surveys } from "./surveys.ts";
import { ConnectThrottle, RequestThrottle } from "./throttle.ts";
import type { Turns } from "./turns.ts";

export interface ServerDeps {
  readonly tree: Tree;
  readonly backend: Backend;
  readonly options: ServerOptions;
  readonly limits?: Limits;
  /** Global sessions, on the server that expires them: leader and standalone. Else null. */
  readonly tracker: SessionTracker | null;
  /** Sessions of this server alone; null when they are off. */
  readonly local: SessionTracker | null;
  readonly ids: SessionIds;
  readonly random: Random;
  readonly meters: Meters;
  /** They belong to the process, and outlive its servers. */
  readonly turns: Turns;
  readonly now: () => Instant;
  readonly note: Trace["note"];
  /** The answer to a four-letter word; `mask` only with `stmk`. */
  readonly word: (word: string, mask: bigint | null) => string;
  /** Begins an exchange with a client that uses Kerberos; absent: clients use passwords. */
  readonly acceptTicket?: (() => AcceptingSide) | null;
  /** Absent: no audit log. */
  readonly audit?: Audit | null;
  /** The address that clients on loopback have for ACLs; absent or null: their own. */
  readonly outerAddress?: () => string | null;
}

export class ServerState {
  readonly tree: Tree;
  /** These two belong to the role. */
  backend: Backend;
  tracker: SessionTracker | null;
  /** When the role took over the clients of an earlier one. */
  resumedAt: Millis = -Infinity;
  /** The server stops, and reads no more requests (parting.ts). */
  isParting = false;
  readonly options: ServerOptions;
  readonly local: SessionTracker | null;
  readonly ids: SessionIds;
  readonly random: Random;
  readonly meters: Meters;
  readonly note: Trace["note"];
  readonly word: ServerDeps["word"];
  readonly acceptTicket: (() => AcceptingSide) | null;
  readonly audit: Audit | null;
  readonly outerAddress: ServerDeps["outerAddress"];
  readonly limits: Limits;
  readonly room: ClientRoom;
  readonly stats: ServerStats;
  readonly connections: Set<Connection> = new Set();
  readonly bySession: Map<SessionId, Connection> = new Map();
  /** When each connection is closed for saying nothing. */
  readonly idle: ExpiryBuckets<Connection>;
  /** One cursor for all requests, because no two are read at the same time. */
  readonly input: Input;
  readonly connects: ConnectThrottle;
  readonly requests: RequestThrottle;
  readonly pending: PendingRequests;
  readonly turns: Turns;
  readonly memory: ClientMemory = new ClientMemory(this);
  readonly sharedLists: SharedLists;
  readonly estimate: ReadEstimate;
  readonly flow: FlowControl;
  readonly leases: Leases;
  readonly lapsed: LapsedHolders;
  readonly moves: Moves = new Moves(this);
  readonly outbox: Outbox;
  readonly slow: SlowRequests;
  readonly accounting: Accounting;
  readonly longLists: LongLists;
  readonly counterWarnings: CounterWarnings;
  readonly troubles: SessionTroubles;
  readonly surveys: Surveys;
  /**
   * The clock of this turn. Only {@link readClock} sets it. It is a plain field, because each
   * request reads it.
   */
  mono: Millis = 0;
  instant: Instant = { mono: -Infinity, wall: 0 };
  readonly #now: () => Instant;

  constructor(deps: ServerDeps, handler: FlowHandler) {
    const { options, meters } = deps;
    this.tree = deps.tree;
    this.backend = deps.backend;
    this.options = options;
    this.tracker = deps.tracker;
    this.local = deps.local;
    this.ids = deps.ids;
    this.random = deps.random;
    this.meters = meters;
    this.note = deps.note;
    this.word = deps.word;
    this.acceptTicket = deps.acceptTicket ?? null;
    this.audit = deps.audit ?? null;
    this.outerAddress = deps.outerAddress;
    this.limits = deps.limits ?? WIDE_LIMITS;
    this.room = new ClientRoom(this);
    this.#now = deps.now;
    this.readClock();
    this.stats = new ServerStats(this.mono);
    this.idle = new ExpiryBuckets(options.sessionlessTimeoutMs, this.mono);
    this.input = new Input(new Uint8Array(0), 0, 0, options.recordLimit);
    this.connects = new ConnectThrottle(options.throttle, deps.random, this.mono);
    this.requests = new RequestThrottle(options.throttle, this.limits.requestBytes);
    this.pending = new PendingRequests(this.requests);
    this.turns = deps.turns;
    this.tree.onLentDropped((bytes) => this.memory.unsent.dropped(bytes));
    this.sharedLists = new SharedLists(this);
    this.estimate = new ReadEstimate(this);
    this.slow = new SlowRequests(this);
    this.accounting = new Accounting(this);
    this.longLists = new LongLists(this);
    this.counterWarnings = new CounterWarnings(this);
    this.troubles = new SessionTroubles(this);
    this.surveys = new Surveys(this);
    this.flow = new FlowControl(this, handler);
    this.leases = new Leases(this);
    this.lapsed = new LapsedHolders(this);
    this.outbox = new Outbox(this);
  }

  get auth(): AuthOptions {
    return this.options.auth;
  }

  /** Call this once per event, not once per request. `now`: the caller has read the clock. */
  readClock(now: Instant = this.#now()): void {
    if (now === this.instant || now.mono < this.instant.mono) return;
    this.instant = now;
    this.mono = now.mono;
  }

  get wall(): Millis {
    return this.instant.wall;
  }

  /** How long ago the clock of this turn was read. It stays as it is. */
  sinceClock(): Millis {
    return Math.max(0, this.#now().mono - this.mono);
  }

  /** Reads the clock anew, because the process may have been stalled within this turn. */
  freshMono(): Millis {
    return this.#now().mono;
  }

  /** Closes a connection after its replies are sent, and forgets it at once. */
  close(conn: Connection): void {
    if (!conn.isOpen) return;
    this.forget(conn);
    this.outbox.close(conn);
  }

  /** A connection is closing, or its socket is gone. */
  forget(conn: Connection): void {
    this.tree.watches.drop(conn);
    if (this.bySession.get(conn.sessionId) === conn) {
      this.bySession.delete(conn.sessionId);
      this.troubles.left(conn);
    }
    this.leases.closing(conn);
    this.flow.forget(conn);
    this.slow.drained(conn);
    this.idle.remove(conn);
    this.pending.abandon(conn);
  }

  /**
   * A client was refused because it lacks a permission. If it gave a user or password beyond ASCII,
   * this logs once why: a Java server may make another id from it.
   */
  lacksPermission(conn: Connection): void {
    if (!conn.hasWideDigest) return;
    conn.hasWideDigest = false;
    this.note("warn", "server", "NoAuth for a digest user or password beyond ASCII", {
      client: conn.client.host,
      session: hex(conn.sessionId),
      hint: "Java up to 17 without a UTF-8 locale makes another id of the same password: if such " +
        "a server made the ACL, set it anew here",
    });
  }

  /** Closes a connection at once, and frees the memory of its unsent replies. */
  disconnect(conn: Connection, why: string): void {
    this.note("warn", "server", `closing a client connection: ${why}`, {
      session: hex(conn.sessionId),
      client: conn.client.host,
      unsent: conn.client.queued + conn.unflushed,
      unhandled: conn.frames.queue.size,
    });
    if (conn.isOpen) this.forget(conn);
    this.memory.unsent.release(conn);
    conn.client.abort?.();
    this.outbox.discard(conn);
  }
}
