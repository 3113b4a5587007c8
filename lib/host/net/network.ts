// Links over TCP. Nagle's algorithm is off, since callers write once per turn. Backpressure works in
// both directions. Links can be half open: a client may shut down its sending side and still
// receives its answer. This file dials names; a transport knows only IP addresses.

import { createServer, isIP } from "node:net";
import { type AddressOrder, addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type {
  Address,
  Closable,
  DialOptions,
  Link,
  ListenOptions,
  Millis,
  Network,
} from "../../ports.ts";
import { HostClock } from "../clock.ts";
import { type Names, SYSTEM_NAMES } from "./names.ts";
import { PLAIN_TCP, type SocketSecurity } from "../tls/security.ts";
import { LINGER } from "./socket_link.ts";
import { nodeSockets } from "./sockets.ts";
import { type Attempt, secured, type Transport } from "./transport.ts";
import { linkFault, listenFault } from "../system_errors.ts";

export class HostNetwork implements Network {
  readonly #sockets: Transport;
  readonly #names: Names;

  /** `security` decides about each connection before anybody hears of it; null: plain TCP. */
  constructor(
    security: SocketSecurity | null = null,
    lingerMs: Millis = LINGER,
    names: Names = SYSTEM_NAMES,
    sockets: Transport = secured(nodeSockets, (socket) => socket, security ?? PLAIN_TCP, lingerMs),
  ) {
    this.#names = names;
    this.#sockets = sockets;
  }

  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
    options?: ListenOptions,
  ): Closable {
    return this.#sockets.listen(at, accepted, ready, options);
  }

  dial(
    to: Address,
    within: Millis,
    done: (link: Link | Fault) => void,
    order?: AddressOrder,
    options: DialOptions = {},
  ): Closable {
    const dialing = new Dialing(this.#sockets, to, within, done, options);
    dialing.start(this.#names, order);
    return dialing;
  }
}

/** Resolves to the system's reason why we cannot listen there, or to null. Frees the port again. */
export function listenError({ host, port }: Address): Promise<Error | null> {
  return new Promise((done) => {
    const server = createServer((socket) => void socket.destroy()).on("error", done);
    server.listen({ host: host || undefined, port }, () => void server.close(() => done(null)));
  });
}

/** The same with a Fault. */
export function probePort(at: Address, done: (fault: Fault | null) => void): void {
  listenError(at).then((error) => done(error && listenFault(error, addressText(at))));
}

/**
 * One dial: resolves the name, then tries one address after another, each with a share of the time.
 */
class Dialing implements Closable {
  readonly #sockets: Transport;
  readonly #to: Address;
  readonly #deadline: Millis;
  readonly #done: (link: Link | Fault) => void;
  readonly #options: DialOptions;
  readonly #clock = new HostClock();
  #attempt: Attempt | null = null;
  #isOver = false;

  constructor(
    sockets: Transport,
    to: Address,
    within: Millis,
    done: (link: Link | Fault) => void,
    options: DialOptions,
  ) {
    this.#options = options;
    this.#sockets = sockets;
    this.#to = to;
    this.#done = done;
    this.#deadline = performance.now() + within;
    this.#clock.wakeAt(this.#deadline, () => this.#finish(this.#timeout()));
  }

  start(names: Names, order?: AddressOrder): void {
    const { host } = this.#to;
    if (isIP(host) !== 0) return this.#tryNext([host], null);
    names.addressesOf(host, (found) => {
      if (this.#isOver) return;
      if (found instanceof Error) {
        return this.#finish(linkFault(found, `resolving ${host}`, this.#where));
      }
      this.#tryNext(order !== undefined && found.length > 1 ? order(found) : found, null);
    });
  }

  close(): void {
    this.#isOver = true;
    this.#clock.wakeAt(null, () => {});
    this.#endAttempt();
  }

  get #where(): string {
    return addressText(this.#to);
  }

  #tryNext(addresses: readonly string[], last: Fault | null): void {
    this.#endAttempt();
    const [address, ...others] = addresses;
    if (address === undefined) {
      return this.#finish(last ?? new Fault("RESOLVE", "no address", { where: this.#where }));
    }
    this.#attempt = this.#sockets.connect(address, this.#to, (result) => {
      if (result instanceof Fault) this.#tryNext(others, result);
      else this.#finish(result);
    }, this.#options);
    const now = performance.now();
    const share = Math.max(1, (this.#deadline - now) / addresses.length);
    this.#clock.wakeAt(now + share, () => this.#tryNext(others, this.#timeout()));
  }

  #endAttempt(): void {
    this.#attempt?.close();
    this.#attempt = null;
  }

  #timeout(): Fault {
    const isConnected = this.#attempt?.isConnected?.() ?? false;
    const step = isConnected ? "the TLS handshake" : "connecting";
    return new Fault("TIMEOUT", `${step} took too long`, { where: this.#where, isConnected });
  }

  #finish(result: Link | Fault): void {
    this.close();
    this.#done(result);
  }
}
