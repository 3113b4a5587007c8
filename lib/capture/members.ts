// Finds out which address belongs to which server. Servers send this themselves: in the election
// greeting (sid and address), in LearnerInfo (sid), in the configuration text of notifications and
// NEWLEADER (every sid with its ports), and in the top byte of the session ids that they make. When
// all servers run on one host, only a port tells them apart, so an address alone counts only where
// one server uses it.

import { ipv6Groups } from "../base/address.ts";
import type { Sid } from "../base/ids.ts";
import type { Connection } from "./connection.ts";
import type { Protocol } from "./message.ts";
import { v6Text } from "./packets/ip.ts";
import type { Side } from "./packets/piece.ts";

const LINE = /^server\.(\d+)=(.+)$/;
/** The source address of every connection within one machine. */
const LOCAL = /^(127\.0\.0\.1|\[::1\]):/;

export class Members {
  /** `address:port` of a listening socket → sid. */
  readonly #listeners = new Map<string, Sid>();
  /** Address without port → sids seen on it. */
  readonly #hosts = new Map<string, Set<Sid>>();
  readonly #voters = new Set<Sid>();
  #lastConfig = "";

  /** `address:port` of a listening socket → the protocol that it speaks, once that is known. */
  readonly services = new Map<string, Protocol>();

  /** Every sid that was seen. */
  readonly known = new Set<Sid>();
  /** Servers that said that they do not vote. */
  readonly observers = new Set<Sid>();

  /** Voters of the last configuration seen; empty before one was. */
  get voters(): ReadonlySet<Sid> {
    return this.#voters;
  }

  /** `sid` listens at `name` (`address:port`). */
  listens(name: string, sid: Sid): void {
    if (sid < 0n) return;
    this.known.add(sid);
    this.#listeners.set(asCaptured(name), sid);
    this.#isOn(hostOf(asCaptured(name)), sid);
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
  }

  #memberLine(sid: Sid, line: string): void {
    const [servers, client = ""] = line.split(";");
    let host = "";
    for (const one of servers.split("|")) {
      const match = /^(\[[^\]]+\]|[^:]+):(\d+):(\d+)/.exec(one);
      if (match === null) continue;
      host = match[1];
      this.listens(`${host}:${match[2]}`, sid);
      this.listens(`${host}:${match[3]}`, sid);
      this.services.set(asCaptured(`${host}:${match[2]}`), "quorum");
      this.services.set(asCaptured(`${host}:${match[3]}`), "election");
    }
    const port = /(?:^|:)(\d+)$/.exec(client)?.[1];
    if (port === undefined || host === "") return;
    const at = client.slice(0, -port.length - 1);
    const isAny = at === "" || at === "0.0.0.0" || asCaptured(`${at}:0`) === "[::]:0";
    this.listens(`${isAny ? host : at}:${port}`, sid);
  }

  /** The sid of one end of a connection: it said so itself, or its address is known. */
  sidOf(conn: Connection, side: Side): Sid | null {
    const told = conn.sids[side];
    if (told !== null) return told;
    const name = conn.names[side];
    const exact = this.#listeners.get(name);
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
function asCaptured(name: string): string {
  const match = /^\[([0-9a-fA-F:]+)(?:%[^\]]*)?\](:\d+)$/.exec(name);
  const groups = ipv6Groups(match?.[1] ?? "");
  return match === null || groups === null ? name : `[${v6Text(groups)}]${match[2]}`;
}

const hostOf = (name: string): string => name.slice(0, name.lastIndexOf(":"));
