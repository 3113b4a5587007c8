// Keeps the failures of connections until the capture ends, and turns them into findings. A failure
// that another finding explains gets none of its own.

import type { Connection } from "../../connection.ts";
import { hostOf, type Members } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import {
  type ConnectionFailure,
  type FailureName,
  failureOf,
} from "../failures/connection_failure.ts";
import { portOf, Ports } from "../failures/ports.ts";
import type { Clients } from "./clients.ts";
import { closeFindings } from "./closes.ts";
import { deliveryFindings, Losses } from "./delivery.ts";
import { added, type Draft, type IsExplained, RECOVERY_NS, type Sign } from "./finding.ts";
import { Probes } from "./probes.ts";
import { unansweredFindings } from "./unanswered.ts";
import { unreachedFindings } from "./unreached.ts";

/** This many equal failures between two hosts are kept. The last stands for all further ones. */
const ALIKE_MAX = 32;
const KEPT_MAX = 50_000;
/** Further hosts with the same failure at a port are counted together. */
const HOSTS_MAX = 64;
/** Lower ports belong to other services. */
const PORT_MIN = 1024;

export class ConnectionFailures {
  readonly ports: Ports;
  readonly #members: Members;
  readonly #losses = new Losses();
  readonly #probes = new Probes();
  /** By failure and port, and then by the host of the client. */
  readonly #kept = new Map<string, Map<string, ConnectionFailure[]>>();
  #count = 0;

  constructor(members: Members, hints: ReadonlyMap<number, Protocol>) {
    this.#members = members;
    this.ports = new Ports(members, hints);
  }

  /** A connection is over, or the capture is. Returns its failure, if it has one. */
  over(conn: Connection, now: number): FailureName | null {
    const { ports } = this;
    if (conn.protocol === "unknown") {
      conn.clientSide = conn.flow.opener ?? (ports.purposeOf(conn.names[0]) === null ? 0 : 1);
    }
    ports.over(conn);
    const purpose = ports.purposeOf(conn.server);
    const isForeign = purpose === null && conn.bytes > 0 && conn.protocol === "unknown";
    const isSystem = portOf(conn.server) < PORT_MIN && (purpose ?? "tls") === "tls";
    if (isForeign || isSystem || (purpose === "http" && conn.protocol === "http")) return null;
    if (purpose !== null) this.#losses.over(conn);
    if (purpose === "election" || purpose === "quorum") this.#probes.over(conn);
    const failure = failureOf(conn, now);
    if (failure === null || (purpose === null && failure.name === "closed by the server")) {
      return null;
    }
    this.#keep(failure);
    const blamesAnEnd = failure.name.startsWith("closed by") && failure.end === "foreign reset";
    return blamesAnEnd ? "reset by an unknown sender" : failure.name;
  }

  #keep(failure: ConnectionFailure): void {
    const key = `${failure.name} ${failure.detail} ${failure.server}`;
    const hosts = this.#kept.get(key) ?? added(this.#kept, key, new Map(), ({ size }) => size);
    const isFull = hosts.size >= HOSTS_MAX || (this.#count >= KEPT_MAX && hosts.size > 0);
    const own = hostOf(failure.client);
    const host = isFull && !hosts.has(own) ? "" : own;
    const alike: ConnectionFailure[] = hosts.get(host) ?? [];
    hosts.set(host, alike);
    const kept = host === "" ? { ...failure, client: ":" } : failure;
    const last = alike.length < (this.#count < KEPT_MAX ? ALIKE_MAX : 2) ? undefined : alike.pop();
    if (last === undefined) this.#count += 1;
    const newest = last !== undefined && last.time > kept.time ? last : kept;
    newest.count = 1 + (last?.count ?? 0);
    alike.push(newest);
  }

  /** Whether this server has refused a connection since then, at a port that it always has open. */
  hasRefused(name: string, from: number): boolean {
    return this.#all().some(({ name: failure, detail, server, time }) =>
      failure === "refused" && detail === "" && time >= from && time <= from + RECOVERY_NS &&
      (this.ports.purposeOf(server) ?? "quorum") !== "quorum" &&
      this.#members.nameAt(server) === name
    );
  }

  findings(isExplained: IsExplained, clients: Pick<Clients, "hasLeft" | "before">): Draft[] {
    const left = this.#all()
      .filter((failure) =>
        !clients.hasLeft(failure) && !isExplained(this.#signOf(failure, clients.before(failure)))
      )
      .sort((a, b) => a.time - b.time);
    const facts = { ports: this.ports, members: this.#members };
    return [
      ...unreachedFindings(left, facts),
      ...deliveryFindings(left, facts),
      ...this.#losses.findings(),
      ...this.#probes.findings(),
      ...unansweredFindings(left, facts),
      ...closeFindings(left, facts),
    ];
  }

  #all(): ConnectionFailure[] {
    return [...this.#kept.values()].flatMap((hosts) => [...hosts.values()].flat());
  }

  #signOf(
    { name, detail, time, server, client, isOfServer, opening }: ConnectionFailure,
    after: Sign["after"],
  ): Sign {
    const port = this.ports.purposeOf(server);
    const isStranger = name.startsWith("closed") && opening !== null && opening.speech !== port;
    const how = name === "refused" && detail === "" ? "refused: by a reset" : name;
    const members = this.#members;
    return {
      ...{ what: "failure", cause: isStranger ? "stranger" : how, from: time, until: time },
      port,
      after,
      // Finding a name takes time, and few rows ask for it.
      get subjects(): string[] {
        return [members.nameAt(isOfServer ? server : client)];
      },
    };
  }
}
