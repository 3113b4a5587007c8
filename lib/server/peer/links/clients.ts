// The client listener of one process, whatever its role is. It hands connections to the server of
// the current role. While there is no such server, they go to lobby.ts.
//
// Must agree with Java's NIOServerCnxnFactory; the words with operations.md 2.1.

import { type Address, isAnyHost, listenerText } from "../../../base/address.ts";
import type { AuthOptions } from "../../auth/mod.ts";
import { assert } from "../../../base/assert.ts";
import { Fault } from "../../../base/errors.ts";
import type { ClientTurns } from "../../../base/client_turns.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Clock, Closable, Link, Network } from "../../../ports.ts";
import type { Connection } from "../../requests/connection.ts";
import type { Server } from "../../requests/server.ts";
import { LinkClient } from "./link_client.ts";
import { type ArrivalRules, GREETING_MAX, greetingWith, Lobby, type Newcomer } from "./lobby.ts";
import { LoneClient } from "./lone_client.ts";

export interface ClientListenerOptions {
  /** Null: the port stays closed until a reconfig opens it. */
  readonly at: Address | null;
  readonly backlog: number;
  readonly keepAlive: boolean;
  readonly secure: boolean;
  /** Decides which ids a client certificate gives. */
  readonly auth: AuthOptions;
  /** How long a link may send nothing while no role serves clients. */
  readonly idleMs: Millis;
  /** Absent: no client waits for the next role. */
  readonly arrivals?: ArrivalRules;
  readonly turns: ClientTurns;
}

export interface ClientListenerHandler {
  /** Reports the bound port, which the system may have chosen. */
  bound(at: Address): void;
  fatal(fault: Fault): void;
  /** Something happened: a turn must follow. */
  busy(): void;
  /** Calls `handle`, and may end the turn right after it. */
  inOwnTurn(handle: () => void): void;
  /** The answer to a four-letter word while no role serves clients. */
  word(word: string, mask: bigint | null): string;
}

const NO_BYTES = new Uint8Array(0);

export class ClientListener {
  readonly #network: Network;
  readonly #note: Trace["note"];
  readonly #clock: Clock;
  readonly #options: ClientListenerOptions;
  readonly #handler: ClientListenerHandler;
  readonly #lobby: Lobby;
  /** Connections that have sent nothing after their handshake yet. */
  readonly #newcomers = new Map<Connection, Newcomer>();
  /**
   * Links whose other side has stopped sending. They are closed after their requests are answered.
   */
  readonly #ending = new Set<Link>();
  readonly #lone = new LoneClient();
  #listener: Closable | null = null;
  /** The address where this server listens or tries to listen. A reconfig may change it. */
  #at: Address | null;
  /** The listener at the new address, until it is bound. */
  #next: Closable | null = null;
  #server: Server | null = null;

  constructor(
    ports: { network: Network; note: Trace["note"]; clock: Clock },
    options: ClientListenerOptions,
    handler: ClientListenerHandler,
  ) {
    this.#network = ports.network;
    this.#note = ports.note;
    this.#clock = ports.clock;
    this.#options = options;
    this.#at = options.at;
    this.#handler = handler;
    this.#lobby = new Lobby(ports.clock, {
      idleMs: options.idleMs,
      rules: options.arrivals ?? null,
      hasServer: () => this.#server !== null,
      word: (word, mask) => handler.word(word, mask),
    });
  }

  get isSecure(): boolean {
    return this.#options.secure;
  }

  listen(): void {
    assert(this.#listener === null, "a port listens once");
    const at = this.#at;
    if (at === null) return;
    this.#listener = this.#bind(at, (bound) => {
      if (this.#listener === null) return;
      if (!(bound instanceof Fault)) return this.#handler.bound(bound);
      this.#handler.fatal(notOurs(bound, at, this.#options.secure));
    });
  }

  /**
   * A reconfig gives this server another address for clients. Connected clients stay connected. If
   * the new address cannot be bound, the server keeps the old one; a Java server then has none.
   * `hadHost`: the member's line has named one address so far.
   */
  move(at: Address, hadHost: boolean): void {
    const before = this.#at;
    if (before === null || this.#listener === null) return this.#open(at);
    // A line that never had a host leaves the listener at `clientPortAddress` (ZOOKEEPER-2847).
    const keepsHost = isAnywhere(at) ? isAnywhere(before) || !hadHost : at.host === before.host;
    if (at.port === before.port && keepsHost) return;
    this.#at = at;
    this.#next?.close();
    // A port cannot be bound at one address and at all addresses at once (ZOOKEEPER-3540).
    const isInTheWay = at.port === before.port && (isAnywhere(at) || isAnywhere(before));
    if (isInTheWay) this.#listener.close();
    const next = this.#bind(at, (bound) => {
      if (this.#at !== at || this.#listener === null) return;
      this.#next = null;
      if (bound instanceof Fault) {
        this.#at = before;
        if (isInTheWay) this.#open(before);
        return this.#note("error", "client", "the client port stays where it was", {
          at: listenerText(before),
          why: notOurs(bound, at, this.#options.secure).message,
        });
      }
      this.#listener.close();
      this.#listener = next;
      this.#handler.bound(bound);
    });
    this.#next = next;
  }

  /** A port that cannot be opened must not end the member, because the quorum may need it. */
  #open(at: Address): void {
    this.#at = at;
    const listener = this.#bind(at, (bound) => {
      if (this.#listener !== listener) return;
      if (!(bound instanceof Fault)) return this.#handler.bound(bound);
      this.close();
      this.#note("error", "client", "the client port that a reconfig has added stays closed", {
        at: listenerText(at),
        why: bound.message,
        hint: "remove the cause before this member restarts, or it will not start",
      });
    });
    this.#listener = listener;
  }

  #bind(at: Address, ready: (bound: Address | Fault) => void): Closable {
    const { backlog, keepAlive, turns } = this.#options;
    const troubled = (fault: Fault): void =>
      this.#note("warn", "client", "the client listener is in trouble", { why: fault.message });
    return this.#network.listen(at, (link) => this.#accepted(link), ready, {
      keepAlive,
      troubled,
      turns,
      ...(backlog > 0 ? { backlog } : {}),
    });
  }

  /**
   * Sets the server that gets new connections. The previous server closes or keeps its own.
   */
  serve(server: Server | null): void {
    this.#server = server;
    if (server === null) return;
    this.#lobby.closeUninvited();
    // Not at once: the events that are ready may show that some clients have left.
    if (!this.#lobby.isEmpty) this.#clock.soon(() => this.#admitWaiting());
  }

  /**
   * The role of the server has ended, and a hold begins. A client that has only just come goes to
   * the lobby, unless it has asked for a new session, which may exist by now.
   */
  holdBegins(): void {
    const server = this.#server;
    this.#server = null;
    if (this.#listener === null) return; // the process stops
    for (const [conn, newcomer] of this.#newcomers) {
      const isReturning = conn.state === "deciding" && server?.tree.sessions.has(conn.sessionId);
      if (conn.state !== "fresh" && !isReturning) continue;
      if (conn.hasLeft || newcomer.greeting.length > GREETING_MAX) continue;
      this.#lone.closed(conn);
      server?.closed(conn);
      this.#lobby.enter(newcomer);
      newcomer.link.hold(false);
    }
    this.#newcomers.clear();
  }

  /** Closes the clients that wait, unless they have a server now. */
  holdEnds(): void {
    if (this.#server === null) this.#lobby.dismissWaiting();
  }

  /** After a turn: closes the links whose other side has stopped sending. */
  flushed(): void {
    if (this.#ending.size === 0) return; // clear() would allocate
    for (const link of this.#ending) link.end();
    this.#ending.clear();
  }

  close(): void {
    this.#next?.close();
    this.#listener?.close();
    this.#listener = null;
    this.#lobby.closeAll();
  }

  #accepted(link: Link): void {
    const newcomer = { link, acceptedAt: this.#clock.now().mono, greeting: NO_BYTES };
    if (this.#server === null) this.#lobby.enter(newcomer);
    else this.#admit(this.#server, newcomer);
  }

  #admitWaiting(): void {
    const server = this.#server;
    if (server === null) return;
    const newcomers = this.#lobby.takeAll();
    if (newcomers.length === 0) return;
    this.#note("info", "client", "clients that came during the election are served now", {
      count: newcomers.length,
    });
    for (const newcomer of newcomers) this.#admit(server, newcomer);
  }

  #admit(server: Server, newcomer: Newcomer): void {
    const { link, greeting } = newcomer;
    const { secure, auth } = this.#options;
    const client = new LinkClient(link, secure, auth, () => this.#clock.soon(closed));
    const conn: Connection | null = server.accept(client);
    if (conn === null) return link.destroy();
    let isNew = true;
    this.#newcomers.set(conn, newcomer);
    const receive = (chunk: Uint8Array): void => {
      server.bytes(conn, chunk);
      this.#handler.busy();
    };
    const closed = (): void => {
      this.#ending.delete(link);
      this.#newcomers.delete(conn);
      this.#lone.closed(conn);
      server.closed(conn);
      this.#handler.busy();
    };
    link.attach({
      bytes: (chunk) => {
        if (isNew) isNew = this.#greets(conn, newcomer, chunk);
        if (this.#lone.heard(conn, chunk)) this.#handler.inOwnTurn(() => receive(chunk));
        else receive(chunk);
      },
      drained: () => {
        server.drained(conn);
        this.#handler.busy();
      },
      ended: () => {
        if (server.ended(conn)) this.#ending.add(link);
        this.#handler.busy();
      },
      closed,
    });
    if (greeting.length > 0) receive(greeting);
  }

  /** Keeps the bytes of a handshake for {@link holdBegins}. False: the handshake is over. */
  #greets(conn: Connection, newcomer: Newcomer, chunk: Uint8Array): boolean {
    const isNew = conn.state === "fresh" || conn.state === "deciding";
    if (isNew) newcomer.greeting = greetingWith(newcomer.greeting, chunk);
    else this.#newcomers.delete(conn);
    return isNew;
  }
}

/** Whether it stands for all addresses of this machine. */
const isAnywhere = ({ host }: Address): boolean => host === "" || isAnyHost(host);

/** Why we cannot listen for clients, and what to do. `isSecure`: it is the port for TLS. */
export function notOurs(fault: Fault, at: Address, isSecure: boolean): Fault {
  const key = isSecure ? "secureClientPort" : "clientPort";
  if (fault.code !== "PORT_IN_USE") {
    const hint = `see ${key} and ${key}Address`;
    return new Fault(fault.code, `cannot serve clients: ${fault.message}`, { cause: fault, hint });
  }
  return new Fault(fault.code, "Address already in use: cannot serve clients", {
    where: listenerText(at),
    cause: fault,
    hint: `stop what holds the port, or set ${key} to another`,
  });
}
