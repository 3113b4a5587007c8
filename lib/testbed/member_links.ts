// The connections between the members of a testbed. A test can cut a member off: then nobody can
// connect to it, and it can connect to nobody. Connections that exist are not touched, so the
// testbed restarts the member.

import { type Address, addressText } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import type { Link, Network } from "../ports.ts";

export class MemberLinks {
  readonly #cutOff = new Set<number>();
  /** By port: all members listen on the same host. */
  readonly #memberAt = new Map<number, number>();

  listensAt(member: number, ports: Iterable<number>): void {
    for (const port of ports) this.#memberAt.set(port, member);
  }

  isCutOff(member: number): boolean {
    return this.#cutOff.has(member);
  }

  cutOff(member: number): void {
    this.#cutOff.add(member);
  }

  mend(member: number): void {
    this.#cutOff.delete(member);
  }

  /** The network as this member sees it. */
  of(member: number, network: Network): Network {
    const isCut = ({ port }: Address): boolean => {
      const other = this.#memberAt.get(port);
      return other !== member && (this.#cutOff.has(member) || this.#cutOff.has(other ?? member));
    };
    return {
      listen: (at, accepted, ready, options) => network.listen(at, accepted, ready, options),
      dial: (to, within, done, ...rest) =>
        network.dial(to, within, (link: Link | Fault) => {
          if (link instanceof Fault || !isCut(to)) return done(link);
          link.destroy();
          done(new Fault("LINK", "a test has cut this connection", { where: addressText(to) }));
        }, ...rest),
    };
  }
}
