// Finds out which address belongs to which server. Servers send this themselves: in the election
// greeting (sid and address), in LearnerInfo (sid), in the configuration text of notifications and
// NEWLEADER (every sid with its ports), and in the top byte of the session ids that they make. When
// all servers run on one host, only a port tells them apart, so an address alone counts only where
// one server uses it.

import { ipv6Groups } from "../../base/address.ts";
import { makerOf, type SessionId, type Sid } from "../../base/ids.ts";
import { QuorumRule } from "../../server/zab/quorums.ts";
import type { Connection } from "./connection.ts";
import type { Protocol } from "./message.ts";
import { v6Text } from "./packets/ip.ts";
import type { Side } from "./packets/piece.ts";

const LINE = /^server\.(\d+)=(.+)$/;
/** The source address of every connection within one machine. */
const LOCAL = /^(127\.0\.0\.1|\[::1\]):/;

const CLUES_MAX = 1024;
/** One write may only seem to be the leader's own, because its REQUEST was not captured. */
const OWN_WRITES = 3;

/** An end of a connection between servers. */
interface End {
  readonly conn: Connection;
  readonly side: Side;
}

/** @internal */
export class Members {
  /** `address:port` of a listening socket → sid. */
  readonly #listeners = new Map<string, Sid>();
  /** Address without port → sids seen on it. */
  readonly #hosts = new Map<string, Set<Sid>>();
  readonly #voters = new Set<Sid>();
  #lastConfig = "";
  /** Client port → the end by which its last writes left, and how many did. */
  readonly #exits = new Map<string, End & { count: number }>();
  /** Address of such an end → the client ports of its writes. */
  readonly #twins = new Map<string, End & { readonly ports: Set<string> }>();
  /** Connection and side of an unnamed voter → its first vote. */
  readonly #firstVotes = new Map<number, End & { readonly sid: Sid }>();
  /** Client port → the server that made its sessions; null if several did. */
  readonly #makers = new Map<string, Sid | null>();
  /** Client ports whose sessions do not tell their server. */
  readonly #nameless = new Set<string>();
  /** The first client port at which each server has made a session. */
  readonly #firstPorts = new Map<Sid, string>();
  /** Hosts with several servers. */
  readonly #shared = new Set(["127.0.0.1", "[::1]"]);

  /** `address:port` of a listening socket → the protocol that it speaks, once that is known. */
  readonly services: Map<string, Protocol> = new Map();

  /** The same as a configuration says it. A client of another protocol does not change that. */
  readonly listed: Map<string, Protocol> = new Map();
  readonly #disputed = new Set<string>();
  /** The ids with which each host has greeted. */
  readonly #greeters = new Map<string, Set<Sid>>();

  /** Every sid that was seen. */
  readonly known: Set<Sid> = new Set();
  /** Servers that said that they do not vote. */
  readonly observers: Set<Sid> = new Set();

  /** The rule of the last configuration, if it has groups and weights. */
  weighted: QuorumRule | null = null;

  /** Voters of the last configuration seen; empty before one was. */
  get voters(): ReadonlySet<Sid> {
    return this.#voters;
  }

  /** `sid` listens at `name` (`address:port`). */
  listens(name: string, sid: Sid): void {
    if (sid < 0n || this.#nameless.has(name)) return;
    this.known.add(sid);
    this.#listeners.set(asCaptured(name), sid);
    this.#isOn(hostOf(asCaptured(name)), sid);
  }

  /**
   * `sid` has made a session at this client port. That does not name the port if it leads to several
   * servers, as a balancer does. Nor if another machine has that id: all standalone servers have 1.
   */
  made(port: string, sid: Sid): void {
    if (this.#nameless.has(port) || this.#nameless.size >= CLUES_MAX) return;
    const first = this.#firstPorts.get(sid) ?? port;
    this.#firstPorts.set(sid, first);
    const isTwin = hostOf(first) !== hostOf(port);
    if (!isTwin && (this.#listeners.get(port) ?? sid) === sid) return this.listens(port, sid);
    for (const one of isTwin ? [first, port] : [port]) {
      this.#nameless.add(one);
      this.#listeners.delete(one);
      if (!this.#isMemberHost(hostOf(one))) this.#hosts.delete(hostOf(one));
    }
  }

  #isMemberHost(host: string): boolean {
    return [...this.services].some(([address, protocol]) =>
      (protocol === "quorum" || protocol === "election") && hostOf(address) === host
    );
  }

  /** True when a server listens at this `address:port`. */
  isListener(name: string): boolean {
    return this.#listeners.has(name);
  }

  /** `sid` runs on the host of this `address:port`; the port may be any. */
  runsAt(name: string, sid: Sid): void {
    if (sid < 0n) return;
    this.known.add(sid);
    if (!LOCAL.test(name)) this.#isOn(hostOf(asCaptured(name)), sid);
  }

  /** The host of this `address:port` has said that it is `sid`. */
  greeted(name: string, sid: Sid): void {
    this.runsAt(name, sid);
    const sids = this.#greeters.get(hostOf(name)) ?? new Set();
    if (sid < 0n || Math.max(sids.size, this.#greeters.size) >= CLUES_MAX) return;
    this.#greeters.set(hostOf(name), sids.add(sid));
  }

  /** A server.N line is wrong if that machine greets with another id, and another machine with N. */
  #listenerAt(name: string): Sid | undefined {
    const listed = this.#listeners.get(name);
    if (listed === undefined || this.#greeters.size < 2) return listed;
    const own = this.#greeters.get(hostOf(name));
    if (own?.size !== 1 || own.has(listed)) return listed;
    return [...this.#greeters.values()].some((sids) => sids.has(listed)) ? [...own][0] : listed;
  }

  #isOn(host: string, sid: Sid): void {
    const sids = this.#hosts.get(host) ?? new Set();
    this.#hosts.set(host, sids.add(sid));
  }

  /** Reads a configuration text: `server.1=host:2888:3888:participant;host:2181`. */
  config(text: string): void {
    if (text === this.#lastConfig) return;
    this.#lastConfig = text;
    const voters: Sid[] = [];
    for (const line of text.split("\n")) {
      const match = LINE.exec(line.trim());
      if (match === null) continue;
      const sid = BigInt(match[1]);
      if (!match[2].includes(":observer")) voters.push(sid);
      this.#memberLine(sid, match[2]);
    }
    if (voters.length === 0) return;
    this.#voters.clear();
    for (const sid of voters) this.#voters.add(sid);
    this.weighted = weightedRule(text, voters);
  }

  /** If two configurations disagree about a port, neither counts. */
  #lists(address: string, protocol: Protocol): void {
    this.services.set(address, protocol);
    if ((this.listed.get(address) ?? protocol) !== protocol) this.#disputed.add(address);
    if (this.#disputed.has(address)) this.listed.delete(address);
    else this.listed.set(address, protocol);
  }

  #memberLine(sid: Sid, line: string): void {
    const [servers, client = ""] = line.split(";");
    let host = "";
    for (const one of servers.split("|")) {
      const match = /^(\[[^\]]+\]|[^:]+):(\d+):(\d+)/.exec(one);
      if (match === null) continue;
      host = match[1] === "localhost" ? "127.0.0.1" : match[1];
      this.listens(`${host}:${match[2]}`, sid);
      this.listens(`${host}:${match[3]}`, sid);
      this.#lists(asCaptured(`${host}:${match[2]}`), "quorum");
      this.#lists(asCaptured(`${host}:${match[3]}`), "election");
    }
    const port = /(?:^|:)(\d+)$/.exec(client)?.[1];
    if (port === undefined || host === "") return;
    const at = client.slice(0, -port.length - 1);
    const isAny = at === "" || at === "0.0.0.0" || asCaptured(`${at}:0`) === "[::]:0";
    this.listens(`${isAny ? host : at}:${port}`, sid);
  }

  /** A write that came to the client port `port` reached the other servers by this end. */
  passed(port: string, conn: Connection, side: Side): void {
    const address = conn.names[side];
    let exit = this.#exits.get(port);
    if (exit === undefined || (exit.conn !== conn && exit.conn.names[exit.side] !== address)) {
      if (Math.max(this.#exits.size, this.#twins.size) >= CLUES_MAX) return;
      this.#exits.set(port, exit = { conn, side, count: 0 });
    }
    const isLeader = side === conn.serverSide;
    if (++exit.count !== (isLeader ? OWN_WRITES : 1)) return;
    if (isLeader && hostOf(port) !== hostOf(address)) return;
    const ports = this.#twins.get(address)?.ports ?? new Set();
    this.#twins.set(address, { conn, side, ports: ports.add(port) });
  }

  /** An unnamed server voted. It begins each election with a vote for itself. */
  voted(conn: Connection, side: Side, sid: Sid): void {
    const key = conn.id * 2 + side;
    if (this.#firstVotes.size >= CLUES_MAX || this.#firstVotes.has(key)) return;
    this.#firstVotes.set(key, { conn, side, sid });
  }

  /** A session is on this client port. It may have moved there, so its id is only a hint. */
  serves(port: string, session: SessionId): void {
    const [sid, before] = [makerOf(session), this.#makers.get(port)];
    if (this.#makers.size < CLUES_MAX) {
      this.#makers.set(port, before === undefined || before === sid ? sid : null);
    }
  }

  /**
   * The capture is over: passes each name on to the other ends of the same server. Elections that
   * begin after `ledSince` are in the capture from their first vote on.
   */
  conclude(ledSince: number): void {
    for (const [key, { conn, side, sid }] of this.#firstVotes) {
      // A new connection begins with the latest vote, which may be for another server.
      const other = this.#firstVotes.get(key ^ 1)?.sid ?? this.sidOf(conn, (side ^ 1) as Side);
      if (
        sid < 0n || sid === other || conn.flow.opener !== null || this.sidOf(conn, side) !== null
      ) continue;
      if (conn.lost > 0 || conn.flow.firstTime < ledSince) continue;
      conn.sids[side] = sid;
      this.runsAt(conn.names[side], sid);
    }
    const twins = [...this.#twins.values()].filter(({ ports }) => ports.size === 1);
    for (const { conn, side, ports: [port] } of twins) {
      const sid = this.sidOf(conn, side);
      if (sid !== null && !this.isListener(port)) this.listens(port, sid);
    }
    for (const { conn, side, ports: [port] } of twins) {
      conn.sids[side] = this.sidOf(conn, side) ?? this.#listeners.get(port) ?? null;
    }
    const seen = new Set<string>();
    for (const [address, protocol] of this.services) {
      if (protocol === "tls") continue; // all ports of one server may speak it
      const key = `${protocol} ${hostOf(address)}`;
      if (seen.has(key)) this.#shared.add(hostOf(address));
      seen.add(key);
    }
  }

  /** The name of a server for people, after {@link conclude}. */
  nameOf(conn: Connection, side: Side): string {
    const sid = this.sidOf(conn, side);
    return sid === null ? this.nameAt(conn.names[side]) : `server.${sid}`;
  }

  /** `server.2`, `10.0.0.2 (probably server.2)` or `10.0.0.2`: the same for all ends of a server. */
  nameAt(address: string): string {
    const placeOf = (name: string): string => this.#shared.has(hostOf(name)) ? name : hostOf(name);
    const [port = address] = this.#twins.get(address)?.ports ?? [];
    const place = placeOf(port);
    const sids = [...this.#hosts.get(place) ?? []];
    const sid = this.#listenerAt(port) ?? (sids.length === 1 ? sids[0] : null);
    if (sid !== null) return `server.${sid}`;
    const makers = [...this.#makers];
    const guess = makers.find(([one]) => placeOf(one) === place)?.[1] ?? null;
    const isLikely = guess !== null && makers.filter(([, one]) => one === guess).length === 1;
    return isLikely ? `${place} (probably server.${guess})` : place;
  }

  /** The sid of one end of a connection: it said so itself, or its address is known. */
  sidOf(conn: Connection, side: Side): Sid | null {
    const told = conn.sids[side];
    if (told !== null) return told;
    const name = conn.names[side];
    const exact = this.#listenerAt(name);
    if (exact !== undefined) return exact;
    const isServer = conn.protocol !== "client" && conn.protocol !== "words" &&
      conn.protocol !== "tls" && conn.protocol !== "unknown" && conn.protocol !== "http";
    if (side === conn.clientSide && !isServer) return null;
    const host = hostOf(name);
    const sids = this.#hosts.get(host);
    // A server does not connect to itself, so two servers with one address share a machine.
    if (sids?.size !== 1 || host === hostOf(conn.names[side ^ 1])) return null;
    return [...sids][0];
  }
}

/**
 * An IPv6 address as the decoder writes it: servers write all eight groups, people as they like.
 */
export function asCaptured(name: string): string {
  const match = /^\[([0-9a-fA-F:]+)(?:%[^\]]*)?\](:\d+)$/.exec(name);
  const groups = ipv6Groups(match?.[1] ?? "");
  return match === null || groups === null ? name : `[${v6Text(groups)}]${match[2]}`;
}

export function hostOf(name: string): string {
  const colon = name.lastIndexOf(":");
  return colon < 0 || name.endsWith("]") ? name : name.slice(0, colon);
}

function weightedRule(config: string, voters: readonly Sid[]): QuorumRule | null {
  const groups = new Map<Sid, bigint>();
  for (const [, group, sids] of config.matchAll(/^group\.(\d+)=(.*)$/gm)) {
    for (const [sid] of sids.matchAll(/\d+/g)) groups.set(BigInt(sid), BigInt(group));
  }
  if (groups.size === 0) return null;
  const weights = new Map(voters.map((sid) => [sid, 1n]));
  for (const [, sid, weight] of config.matchAll(/^weight\.(\d+)=(\d+)/gm)) {
    weights.set(BigInt(sid), BigInt(weight));
  }
  const members = new Map(voters.map((sid) => [sid, { role: "participant" as const }]));
  return new QuorumRule({ version: 0n, members, groups, weights });
}
