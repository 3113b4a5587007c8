// Records what goes over the connections of a network, for a capture file.

import type { Address } from "../../base/address.ts";
import type { Clock, Link, Network } from "../../ports.ts";
import type { WireEvent } from "./capture_file.ts";

export class Tape {
  readonly events: WireEvent[] = [];
  readonly #clock: Clock;
  #links = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The same network, whose connections are recorded. */
  recorded(network: Network): Network {
    return {
      listen: (at, accepted, ready, options) =>
        network.listen(at, (link) => accepted(this.#recorded(link, false)), ready, options),
      dial: (to, within, done) =>
        network.dial(
          to,
          within,
          (link) => done("attach" in link ? this.#recorded(link, true) : link),
        ),
    };
  }

  #recorded(link: Link, hasDialled: boolean): Link {
    const number = this.#links++;
    const { local, remote } = link;
    let isOpen = true;
    const add = (from: Address, what: WireEvent["what"], bytes?: Uint8Array): void => {
      const to = from === local ? remote : local;
      const at = this.#clock.now().wall;
      if (isOpen) this.events.push({ at, link: number, from, to, what, bytes: bytes?.slice() });
      if (what === "cut") isOpen = false;
    };
    add(hasDialled ? local : remote, "opened");
    return {
      local,
      remote,
      certificateName: link.certificateName,
      releasesBytes: link.releasesBytes,
      get queued() {
        return link.queued;
      },
      attach: (handler) =>
        link.attach({
          ...(handler.ended === undefined ? {} : { ended: () => handler.ended?.() }),
          drained: () => handler.drained(),
          bytes: (chunk) => {
            add(remote, "bytes", chunk);
            handler.bytes(chunk);
          },
          closed: (why) => {
            add(remote, why === null ? "closed" : "cut");
            handler.closed(why);
          },
        }),
      write: (bytes) => {
        add(local, "bytes", bytes);
        return link.write(bytes);
      },
      hold: (on) => link.hold(on),
      end: () => {
        add(local, "closed");
        link.end();
      },
      destroy: () => {
        add(local, "cut");
        link.destroy();
      },
    };
  }
}
