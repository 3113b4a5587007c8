// Dials the other members when a caller's certificate is unknown, so that tls/member_names.ts sees
// theirs. Behind NAT, that admits the next try of an observer, which nobody dials otherwise, and of a
// member with a renewed certificate.

import type { Sid } from "../../../base/ids.ts";
import { Rarely } from "../../../base/rarely.ts";
import type { Millis } from "../../../base/time.ts";
import type { Config, Membership } from "../../config/config.ts";
import type { Closable } from "../../../ports.ts";
import { electionAddresses } from "../settings.ts";
import { type ConnectionTestPorts, testAnyAddress, testElectionPort } from "./test_connection.ts";

/** A Java member logs each visit, so a stranger that keeps calling causes only one in this time. */
const GAP: Millis = 10_000;

type VisitOptions = Pick<Config, "sid" | "electionConnectTimeoutMs">;

export class Visits {
  readonly #ports: ConnectionTestPorts;
  readonly #options: VisitOptions;
  readonly #memberships: () => readonly Membership[];
  readonly #callers = new Rarely(GAP);
  readonly #open = new Map<Sid, Closable>();
  #isStopped = false;

  constructor(
    ports: ConnectionTestPorts,
    options: VisitOptions,
    memberships: () => readonly Membership[],
  ) {
    this.#ports = ports;
    this.#options = options;
    this.#memberships = memberships;
  }

  lookFor({ name, serial }: { readonly name: string; readonly serial: string }): void {
    const now = this.#ports.newClock().now().mono;
    if (this.#isStopped || this.#callers.happened(`${serial} ${name}`, now) === 0) return;
    const { sid: own, electionConnectTimeoutMs: within } = this.#options;
    const lines = this.#memberships().flatMap((membership) =>
      [...membership.members.keys()].map((sid) => [sid, membership] as const)
    );
    for (const [sid, membership] of new Map(lines)) {
      if (sid === own) continue;
      // An earlier visit may be waiting for a host that was down.
      this.#open.get(sid)?.close();
      const to = electionAddresses(membership, sid);
      const ended = (): void => void this.#open.delete(sid);
      this.#open.set(sid, testAnyAddress(testElectionPort, this.#ports, to, within, ended));
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const visit of this.#open.values()) visit.close();
  }
}
