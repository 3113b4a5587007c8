// What the ordinary connections show about each listening port: what it speaks, when it served, and
// who was connected. That tells apart the causes of failures that look alike.

import type { Zxid } from "../../../../base/ids.ts";
import type { Connection } from "../../connection.ts";
import { hostOf, type Members } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import { ClientConversation } from "../../protocols/client.ts";
import { added } from "../findings/finding.ts";
import { AT_ONCE_NS } from "./connection_failure.ts";

/** The usual `secureClientPort`. */
const SECURE_PORT = 2281;
const STAYS_MAX = 100_000;

/** A connection on which the server has answered, up to its last bytes or its end. */
interface Stay {
  readonly host: string;
  readonly from: number;
  readonly served: number;
  readonly closed: number;
}

export interface Port {
  /** The protocol in which it has answered. */
  protocol: Protocol | null;
  /** When it first and last accepted a connection. */
  firstAccepted: number;
  lastAccepted: number;
  /** When it last sent a message. */
  lastServed: number;
  /** Of its last reply to a client. */
  zxid: Zxid;
  zxidTime: number;
  /** Those that lasted a second, and the shorter ones. */
  readonly stays: Stay[];
  readonly visits: Stay[];
}

export const portOf = (address: string): number =>
  Number(address.slice(address.lastIndexOf(":") + 1));

export class Ports {
  readonly #members: Members;
  readonly #hints: ReadonlyMap<number, Protocol>;
  readonly #ports = new Map<string, Port>();
  /** When each host first and last dialled the port of a member. */
  readonly #diallers = new Map<string, { from: number; until: number }>();
  /** Each kind has its own limit, so that many visits do not displace the stays. */
  readonly #kept = { stays: 0, visits: 0 };

  /** `hints`: what port numbers usually speak. */
  constructor(members: Members, hints: ReadonlyMap<number, Protocol>) {
    this.#members = members;
    this.#hints = new Map([[SECURE_PORT, "tls"], ...hints]);
  }

  over(conn: Connection): void {
    const { flow, serverSide, server, conversation } = conn;
    const { firstTime, opener, closeTime: closed } = flow;
    if (opener !== null && this.isOfMember(server)) this.#dialled(hostOf(conn.client), firstTime);
    const { bytes, syns } = flow.halves[serverSide];
    if (bytes === 0 && syns === 0) return;
    const port = this.#ports.get(server) ??
      added(this.#ports, server, newPort(), ({ stays }) => stays.length);
    if (syns > 0) {
      port.firstAccepted = Math.min(port.firstAccepted, firstTime);
      port.lastAccepted = Math.max(port.lastAccepted, firstTime);
    }
    const tally = conversation instanceof ClientConversation ? conversation.tally : null;
    // A server of another protocol may answer a connect request with an error.
    if (bytes === 0 || (tally !== null && tally.asked !== null && tally.timeoutMs === null)) return;
    if (conn.protocol !== "unknown") port.protocol ??= conn.protocol;
    if (conn.protocol === "words") return;
    const served = conn.heard[serverSide];
    port.lastServed = Math.max(port.lastServed, served);
    if (tally !== null && tally.zxidTime > port.zxidTime) {
      [port.zxid, port.zxidTime] = [tally.zxid, tally.zxidTime];
    }
    const from = opener === null ? -Infinity : firstTime;
    const kind = closed - from < AT_ONCE_NS ? "visits" : "stays";
    if (this.#kept[kind] >= STAYS_MAX) return;
    this.#kept[kind] += 1;
    port[kind].push({ host: hostOf(conn.client), from, served, closed });
  }

  #dialled(host: string, time: number): void {
    const row = this.#diallers.get(host) ??
      added(this.#diallers, host, { from: time, until: time }, () => 0);
    row.from = Math.min(row.from, time);
    row.until = Math.max(row.until, time);
  }

  at(address: string): Port {
    return this.#ports.get(address) ?? newPort();
  }

  /** What a configuration or the number of this port says that it is for; else what it speaks. */
  purposeOf(address: string): Protocol | null {
    const spoken = this.#ports.get(address)?.protocol ?? null;
    const listed = this.#members.listed.get(address) ?? this.#hints.get(portOf(address));
    if (spoken === null || (spoken === "tls" && listed !== undefined)) return listed ?? null;
    return spoken === "words" ? "client" : spoken;
  }

  /** It has accepted a connection, or a configuration or its number says what it is for. */
  isKnownToListen(address: string): boolean {
    return this.at(address).firstAccepted < Infinity || this.#members.listed.has(address) ||
      this.#hints.has(portOf(address));
  }

  /** Only a configuration says what it is for, and its number says something else. */
  isDoubtful(address: string): boolean {
    const purpose = this.purposeOf(address);
    return this.at(address).protocol === null &&
      (this.#hints.get(portOf(address)) ?? purpose) !== purpose;
  }

  isOfMember(address: string): boolean {
    const purpose = this.purposeOf(address);
    return purpose === "election" || purpose === "quorum";
  }

  /** Whether the host of this address dialled other members, or served, between two times. */
  isRunning(address: string, from: number, until: number): boolean {
    const host = hostOf(address);
    const dialled = this.#diallers.get(host);
    if (dialled !== undefined && dialled.from < until && dialled.until > from) return true;
    return [...this.#ports].some(([other, { stays }]) =>
      hostOf(other) === host && this.purposeOf(other) !== null &&
      stays.some((stay) => stay.from < from && stay.served > until)
    );
  }

  /** The lasting connections that a port had at this time. */
  staysAt(address: string, time: number): Stay[] {
    return openAt(this.at(address).stays, time);
  }

  /** The same with the short ones, which count for the limits of a server too. */
  connectionsAt(address: string, time: number): Stay[] {
    return [...this.staysAt(address, time), ...openAt(this.at(address).visits, time)];
  }
}

const openAt = (stays: readonly Stay[], time: number): Stay[] =>
  stays.filter(({ from, closed }) => from < time && closed > time);

const newPort = (): Port => ({
  protocol: null,
  firstAccepted: Infinity,
  lastAccepted: -Infinity,
  lastServed: -Infinity,
  zxid: 0n,
  zxidTime: -Infinity,
  stays: [],
  visits: [],
});
