// The ports that zkpeer has chosen for one start of an ensemble. Another process may take one before
// its member listens. A member without its quorum or election port may still begin to serve, so
// this file watches the listeners themselves.

import { type Fault, isFault } from "../base/errors.ts";
import type { Network } from "../ports.ts";

export class ChosenPorts {
  /** Resolves when a member finds one of the ports in use. */
  readonly whenTaken: Promise<Fault>;
  isAnyTaken = false;
  readonly #ports: readonly number[];
  #taken: (fault: Fault) => void = () => {};

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.whenTaken = new Promise((taken) => this.#taken = taken);
  }

  over(network: Network): Network {
    return {
      listen: (at, accepted, ready, options) =>
        network.listen(at, accepted, (bound) => {
          if (isFault(bound, "PORT_IN_USE") && this.#ports.includes(at.port)) {
            this.isAnyTaken = true;
            this.#taken(bound);
          }
          ready(bound);
        }, options),
      dial: (...call) => network.dial(...call),
    };
  }
}
