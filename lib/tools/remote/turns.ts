// Remembers which address of a name was found serving, so that all questions to one place reach one
// member. A name may have an address for each member, and answers of two must not be mixed.

import type { Address } from "../../base/address.ts";
import type { ClientOptions } from "../../client/client.ts";
import { rotated } from "../../client/rotation.ts";
import type { Network } from "../../ports.ts";

const turns = new WeakMap<Address, number>();

/** The number of the address that is asked first, as {@link rotated} counts them. */
export const turnOf = (at: Address): number => turns.get(at) ?? 0;

export const setTurn = (at: Address, turn: number): void => void turns.set(at, turn);

/** A network whose dials begin with that address. `counted` hears of a name that has several. */
export const inTurn = (
  network: Network,
  turn: number,
  counted: (count: number) => void = () => {},
): Network => ({
  listen: (...args) => network.listen(...args),
  dial: (to, within, done) =>
    network.dial(to, within, done, (addresses) => {
      counted(addresses.length);
      return rotated(addresses, turn);
    }),
});

/** The options of a client that begins with the same member. */
export const sameMember = (at: Address): Pick<ClientOptions, "servers" | "drawAddress"> => ({
  servers: [at],
  drawAddress: () => turnOf(at),
});
