// The order in which a client tries its servers. A name may have an address for each member, as a
// headless service of Kubernetes has. Each of them comes first in turn, because a member without a
// quorum accepts connections too.

import type { Address, AddressOrder } from "../base/address.ts";

/** What one attempt dials. */
export interface Candidate {
  readonly server: Address;
  readonly order: AddressOrder;
}

export class Rotation {
  readonly #servers: readonly Address[];
  readonly #draw: (count: number) => number;
  /** For each server: how many addresses its name had at the last look-up. */
  readonly #counts: number[];
  /** For each server: the address with which this client began. */
  readonly #starts: number[] = [];

  constructor(servers: readonly Address[], draw: (count: number) => number = () => 0) {
    this.#servers = servers;
    this.#draw = draw;
    this.#counts = servers.map(() => 1);
  }

  /** The number of addresses that are known. */
  get size(): number {
    return this.#counts.reduce((sum, count) => sum + count);
  }

  /** After so many attempts in a row, each known address has been tried. */
  get round(): number {
    return this.#servers.length * Math.max(...this.#counts);
  }

  /** Attempts count from 0. The same number always leads to the same address. */
  at(attempt: number): Candidate {
    const index = attempt % this.#servers.length;
    const order: AddressOrder = (addresses) => {
      this.#counts[index] = addresses.length;
      const start = this.#starts[index] ??= this.#draw(ofFirstFamily(addresses).length);
      return rotated(addresses, start + Math.floor(attempt / this.#servers.length));
    };
    return { server: this.#servers[index], order };
  }
}

/**
 * The addresses from number `turn` on, in a circle. They are sorted, because a name server may
 * rotate them too. The family that the system prefers stays in front.
 */
export function rotated(addresses: readonly string[], turn: number): string[] {
  const sorted = [...new Set([...ofFirstFamily(addresses).sort(), ...[...addresses].sort()])];
  return sorted.map((_, at) => sorted[(at + turn) % sorted.length]);
}

const ofFirstFamily = (addresses: readonly string[]): string[] =>
  addresses.filter((address) => address.includes(":") === addresses[0].includes(":"));
