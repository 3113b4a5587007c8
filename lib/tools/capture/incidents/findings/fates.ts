// Keeps the bad fates of connections until the capture ends, and turns them into findings. A fate
// that another finding explains gets none of its own.

import type { Connection } from "../../connection.ts";
import { hostOf, type Members } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import { type Fate, type FateName, fateOf } from "../fates/fate.ts";
import { portOf, Ports } from "../fates/ports.ts";
import type { Clients } from "./clients.ts";
import { closeFindings } from "./closes.ts";
import { deliveryFindings, Losses } from "./delivery.ts";
import { added, type Draft, type IsExplained, RECOVERY_NS, type Sign } from "./finding.ts";
import { Probes } from "./probes.ts";
import { unansweredFindings } from "./unanswered.ts";
import { unreachedFindings } from "./unreached.ts";

/** Of one fate between two hosts, this many are kept. The last one stands for all further ones. */
const ALIKE_MAX = 32;
const KEPT_MAX = 50_000;
/** Further hosts with the same fate at a port are counted together. */
const HOSTS_MAX = 64;
/** Lower ports belong to other services. */
const PORT_MIN = 1024;

export class Fates {
  readonly ports: Ports;
  readonly #members: Members;
  readonly #losses = new Losses();
  readonly #probes = new Probes();
  /** By fate and port, and then by the host of the client. */
  readonly #kept = new Map<string, Map<string, Fate[]>>();
  #count = 0;

  constructor(members: Members, hints: ReadonlyMap<number, Protocol>) {
    this.#members = members;
    this.ports = new Ports(members, hints);
  }

  /** A connection is over, or the capture is. Returns its fate, unless that is ordinary. */
  over(conn: Connection, now: number): FateName | null {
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
    const fate = fateOf(conn, now);
    if (fate === null || (purpose === null && fate.name === "closed by the server")) return null;
    this.#keep(fate);
    const blamesAnEnd = fate.name.startsWith("closed by") && fate.end === "foreign reset";
    return blamesAnEnd ? "reset by an unknown sender" : fate.name;
  }

  #keep(fate: Fate): void {
    const key = `${fate.name} ${fate.detail} ${fate.server}`;
    const hosts = this.#kept.get(key) ?? added(this.#kept, key, new Map(), ({ size }) => size);
    const isFull = hosts.size >= HOSTS_MAX || (this.#count >= KEPT_MAX && hosts.size > 0);
    const own = hostOf(fate.client);
    const host = isFull && !hosts.has(own) ? "" : own;
    const alike: Fate[] = hosts.get(host) ?? [];
    hosts.set(host, alike);
    const kept = host === "" ? { ...fate, client: ":" } : fate;
    const last = alike.length < (this.#count < KEPT_MAX ? ALIKE_MAX : 2) ? undefined : alike.pop();
    if (last === undefined) this.#count += 1;
    const newest = last !== undefined && last.time > kept.time ? last : kept;
    newest.count = 1 + (last?.count ?? 0);
    alike.push(newest);
  }

  /** Whether this server has refused a connection since then, at a port that it always has open. */
  hasRefused(name: string, from: number): boolean {
    return this.#all().some(({ name: fate, detail, server, time }) =>
      fate === "refused" && detail === "" && time >= from && time <= from + RECOVERY_NS &&
      (this.ports.purposeOf(server) ?? "quorum") !== "quorum" &&
      this.#members.nameAt(server) === name
    );
  }

  findings(isExplained: IsExplained, clients: Pick<Clients, "hasLeft" | "before">): Draft[] {
    const left = this.#all()
      .filter((fate) =>
        !clients.hasLeft(fate) && !isExplained(this.#signOf(fate, clients.before(fate)))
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

  #all(): Fate[] {
    return [...this.#kept.values()].flatMap((hosts) => [...hosts.values()].flat());
  }

  #signOf(
    { name, detail, time, server, client, isOfServer, opening }: Fate,
    after: Sign["after"],
  ): Sign {
    const port = this.ports.purposeOf(server);
    const isStranger = name.startsWith("closed") && opening !== null && opening.speech !== port;
    const how = name === "refused" && detail === "" ? "refused: by a reset" : name;
    const members = this.#members;
    return {
      ...{ what: "fate", cause: isStranger ? "stranger" : how, from: time, until: time },
      port,
      after,
      // Finding a name takes time, and few rows ask for it.
      get subjects(): string[] {
        return [members.nameAt(isOfServer ? server : client)];
      },
    };
  }
}
