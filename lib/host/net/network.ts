// Links over TCP. Nagle's algorithm is off, since callers write once per turn. Backpressure works in
// both directions. Links can be half open: a client may shut down its sending side and still
// receives its answer. This file dials names; a transport knows only IP addresses.

import { createServer, isIP } from "node:net";
import { type Address, type AddressOrder, addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Closable, DialOptions, Link, ListenOptions, Network } from "../../ports.ts";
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

  /** Resolves the name, then tries one address after another, each with a share of the time. */
  dial(
    to: Address,
    within: Millis,
    done: (link: Link | Fault) => void,
    order?: AddressOrder,
    options: DialOptions = {},
  ): Closable {
    const where = addressText(to);
    const clock = new HostClock();
    const deadline = performance.now() + within;
    let attempt: Attempt | null = null;
    let isOver = false;
    const close = (): void => {
      isOver = true;
      clock.wakeAt(null, close);
      attempt?.close();
    };
    const finish = (result: Link | Fault): void => {
      close();
      done(result);
    };
    const timeout = (): Fault => {
      const isConnected = attempt?.isConnected?.() ?? false;
      const step = isConnected ? "the TLS handshake" : "connecting";
      return new Fault("TIMEOUT", `${step} took too long`, { where, isConnected });
    };
    const tryEach = ([address, ...others]: readonly string[]): void => {
      if (address === undefined) return finish(new Fault("RESOLVE", "no address", { where }));
      const tried = (result: Link | Fault): void => {
        attempt?.close();
        if (result instanceof Fault && others.length > 0) tryEach(others);
        else finish(result);
      };
      attempt = this.#sockets.connect(address, to, tried, options);
      const now = performance.now();
      const share = Math.max(1, (deadline - now) / (1 + others.length));
      clock.wakeAt(now + share, () => tried(timeout()));
    };
    clock.wakeAt(deadline, () => finish(timeout()));
    if (isIP(to.host) !== 0) tryEach([to.host]);
    else {
      this.#names.addressesOf(to.host, (found) => {
        if (isOver) return;
        if (found instanceof Error) finish(linkFault(found, `resolving ${to.host}`, where));
        else tryEach(order !== undefined && found.length > 1 ? order(found) : found);
      });
    }
    return { close };
  }
}

/** Resolves to the reason why we cannot listen there, or to null. Frees the port again. */
export function probePort(at: Address): Promise<Fault | null> {
  return new Promise((done) => {
    const server = createServer((socket) => void socket.destroy());
    server.on("error", (error) => done(listenFault(error, addressText(at))));
    server.listen({ ...at, host: at.host || undefined }, () => server.close(() => done(null)));
  });
}
