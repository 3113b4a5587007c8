// Finds strangers that open and close the ports of members. Java logs an error for each, and an
// election port takes no other connection until the stranger has closed.

import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import { added, counted, type Draft, listed, span } from "./finding.ts";

const PROBES_MIN = 3;
const PORTS_MAX = 16;

interface Dialler {
  readonly from: number;
  until: number;
  count: number;
  readonly ports: Set<string>;
}

export class Probes {
  readonly #diallers = new Map<string, Dialler>();
  /** The hosts that have spoken at such a port, or have one. Members test each other too. */
  readonly #members = new Map<string, null>();

  /** A connection to the election or quorum port of a member. */
  over({ flow, bytes, client, server, clientSide, serverSide }: Connection): void {
    const host = hostOf(client);
    const isAccepted = flow.halves[serverSide].syns > 0;
    if (bytes > 0) this.#addMember(host);
    if (bytes > 0 || isAccepted) this.#addMember(hostOf(server));
    if (bytes > 0 || flow.closer !== clientSide || !isAccepted) return;
    const { firstTime: from } = flow;
    const fresh = { from, until: from, count: 0, ports: new Set<string>() };
    const row = this.#diallers.get(host) ?? added(this.#diallers, host, fresh, (one) => one.count);
    row.count += 1;
    row.until = Math.max(row.until, from);
    if (row.ports.size < PORTS_MAX) row.ports.add(server);
  }

  #addMember(host: string): void {
    if (!this.#members.has(host)) added(this.#members, host, null, () => 0);
  }

  findings(): Draft[] {
    return [...this.#diallers]
      .filter(([host, { count }]) => count >= PROBES_MIN && !this.#members.has(host))
      .map(([address, { from, until, count, ports }]) => ({
        ...{ what: "wrong protocol", cause: "probe", severity: "notice", from, until, address },
        text: `${address} opened and closed ${counted(count, "connection")} in ${
          span(until - from)
        } without a byte, at ${listed([...ports].sort())}`,
        guess: "a health check or a scanner tests the ports that only members should use",
        check: "that it tests the client port alone; a Java member logs an error for each",
      }));
  }
}
