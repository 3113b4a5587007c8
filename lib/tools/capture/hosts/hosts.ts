// Makes the table of client hosts: decides which connections are those of clients, and which end is
// the client. Bounded: with too many hosts, those that stand out in no column are forgotten.

import type { Connection } from "../connection.ts";
import type { HostRow, HostTable } from "../host_rows.ts";
import { ROWS_MAX } from "../incidents/findings/finding.ts";
import type { Ports } from "../incidents/failures/ports.ts";
import { hostOf, type Members } from "../members.ts";
import type { Protocol } from "../message.ts";
import type { Side } from "../packets/piece.ts";
import type { CloseReason } from "../packets/tcp.ts";
import { HostSum } from "./host_sum.ts";
import { outstanding } from "./outstanding.ts";

const PORTS_MAX = 8;
/** What a port for clients may speak. */
const OF_CLIENTS: readonly (Protocol | null)[] = ["client", "words", "tls"];

/** `purpose`: what the server's port is for, if that is known. */
function isOfClient(protocol: Protocol, purpose: Protocol | null): boolean {
  if (protocol === "unknown") return OF_CLIENTS.includes(purpose);
  return OF_CLIENTS.includes(protocol === "tls" ? purpose ?? protocol : protocol);
}

/** How many sessions of each host have expired so far. */
export type Expired = () => ReadonlyMap<string, number>;

/** @internal */
export class Hosts {
  readonly #members: Members;
  readonly #ports: Ports;
  readonly #expired: Expired;
  readonly #sums = new Map<string, HostSum>();
  readonly #serverPorts = new Set<number>();
  /** When the TCP layer first forgot an open connection. If that goes on, it counts twice. */
  #forgottenAt = Infinity;
  #isPartial = false;

  constructor(members: Members, ports: Ports, expired: Expired) {
    this.#members = members;
    this.#ports = ports;
    this.#expired = expired;
  }

  /** A connection is over, or the capture is. */
  over(conn: Connection, why: CloseReason, time: number): void {
    const { flow, names, protocol } = conn;
    const server = this.#serverOf(conn);
    const purpose = this.#purposeOf(names[server]);
    if (!isOfClient(protocol, purpose)) return;
    if (why === "idle" && flow.closer === null) {
      this.#forgottenAt = Math.min(this.#forgottenAt, time);
    }
    this.#isPartial ||= flow.opener === null && flow.firstTime >= this.#forgottenAt;
    if (this.#serverPorts.size < PORTS_MAX) this.#serverPorts.add(flow.ports[server]);
    const side = (server ^ 1) as Side;
    const isUnread = protocol === "unknown" && conn.bytes + conn.lost > 0;
    const isEncrypted = (isUnread ? purpose : protocol) === "tls";
    const isOpen = why === "end of capture" && flow.closer === null;
    this.#sumOf(hostOf(names[side])).add(conn, side, { isEncrypted, isOpen });
  }

  /** The capture has no known gap before `wholeUntil`. */
  table(wholeUntil: number): HostTable {
    return {
      rows: outstanding(this.#rows(wholeUntil), Infinity),
      ports: [...this.#serverPorts].sort((a, b) => a - b),
      isPartial: this.#isPartial,
    };
  }

  #purposeOf(address: string): Protocol | null {
    return this.#ports.purposeOf(address) ?? this.#members.services.get(address) ?? null;
  }

  /**
   * Without a SYN or a readable message, only the two ports show which end listens. More is known
   * of them now than when the connection's protocol was recognised.
   */
  #serverOf({ flow, names, protocol, serverSide }: Connection): Side {
    if (flow.opener !== null) return (flow.opener ^ 1) as Side;
    if (protocol !== "tls" && protocol !== "unknown") return serverSide;
    const [first, second] = names.map((name) => this.#ports.isKnownToListen(name));
    if (first !== second) return first ? 0 : 1;
    return flow.ports[0] < flow.ports[1] ? 0 : 1;
  }

  #sumOf(host: string): HostSum {
    const known = this.#sums.get(host);
    if (known !== undefined) return known;
    if (this.#sums.size >= ROWS_MAX) this.#forget();
    const sum = new HostSum();
    this.#sums.set(host, sum);
    return sum;
  }

  #forget(): void {
    const kept = new Set(outstanding(this.#rows(0), ROWS_MAX / 8).map(({ host }) => host));
    for (const host of this.#sums.keys()) if (!kept.has(host)) this.#sums.delete(host);
    this.#isPartial = true;
  }

  #rows(wholeUntil: number): HostRow[] {
    const expired = this.#expired();
    return [...this.#sums].map(([host, sum]) => sum.row(host, expired.get(host) ?? 0, wholeUntil));
  }
}
