// Listens at all addresses of a member. One that can be bound is enough: members have several for
// the case that an interface is down (quorum.md 1.9, 5.2). Each address is tried once. A caller
// that needs more tries binds on its own, as the election port does.
//
// Must agree with the constructor of Java's Leader.

import type { Address } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import type { Closable, Link, ListenOptions, Network } from "../../../ports.ts";

export interface ListenHandler {
  accepted(link: Link): void;
  /** This address cannot be bound. Another one is, or may still be. */
  missed(at: Address, fault: Fault): void;
  /**
   * Called once, after all addresses were tried. `fault` is the last fault when none could be
   * bound, else null.
   */
  settled(fault: Fault | null): void;
}

export function listenAtAny(
  network: Network,
  addresses: readonly Address[],
  options: ListenOptions,
  handler: ListenHandler,
): Closable[] {
  let waiting = addresses.length;
  let hasOne = false;
  return addresses.map((at) => {
    const ready = (bound: Address | Fault): void => {
      waiting -= 1;
      hasOne ||= !(bound instanceof Fault);
      const isLast = waiting === 0;
      if (bound instanceof Fault && (hasOne || !isLast)) handler.missed(at, bound);
      if (isLast) handler.settled(bound instanceof Fault && !hasOne ? bound : null);
    };
    return network.listen(at, (link) => handler.accepted(link), ready, options);
  });
}
