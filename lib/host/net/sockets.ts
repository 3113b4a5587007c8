// Listens and connects through node:net, also on Deno. bench/README.md says why Deno's own sockets
// are not used.

import { createServer, type Server, Socket } from "node:net";
import { addressText } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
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
import { awaited } from "../loop_work.ts";
import { keepAccepting } from "./deaf_listeners.ts";
import { pauseReading } from "./reading.ts";
import { paceOf, type SecuredSocket, type SocketSecurity } from "../tls/security.ts";
import { SocketLink } from "./socket_link.ts";
import { linkFault, listenFault } from "../system_errors.ts";

/**
 * The system shortens it to its own limit. Deno 2.4 to 2.6 stop accepting after this number of
 * connections, and after 511 when none is given.
 */
export const LONGEST_BACKLOG = 0x3fffffff;

export interface Attempt extends Closable {
  /** The other side has accepted the connection. The TLS handshake may still be under way. */
  isConnected(): boolean;
}

/** One way to get sockets. The other is in epoll/sockets.ts. */
export interface Transport extends Pick<Network, "listen"> {
  /**
   * Connects to one IP address of `to`, without a time limit. `done` is never called from within
   * this call, and not after `close`. After `done`, `close` does nothing.
   */
  connect(
    address: string,
    to: Address,
    done: (link: Link | Fault) => void,
    options?: DialOptions,
  ): Attempt;
}

export class Sockets implements Transport {
  readonly #security: SocketSecurity | null;
  readonly #lingerMs: Millis;

  constructor(security: SocketSecurity | null, lingerMs: Millis) {
    this.#security = security;
    this.#lingerMs = lingerMs;
  }

  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
    options: ListenOptions = {},
  ): Closable {
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true });
    let accepting: Closable | null = null;
    let isClosed = false;
    server.on("connection", (socket) => {
      if (isClosed) return void socket.destroy();
      socket.once("close", awaited(() => {}));
      if (options.keepAlive) socket.setKeepAlive(true);
      const { turns } = options;
      const link = (secured: SecuredSocket): void => {
        if (isClosed) return void secured.socket.destroy();
        const name = secured.certificateName;
        accepted(new SocketLink(secured.socket, this.#lingerMs, name, turns, socket));
      };
      if (this.#security === null) link({ socket, certificateName: null });
      else this.#security.accept(socket, link, paceOf(options));
    });
    server.on("error", (error) => {
      const fault = listenFault(error, addressText(at));
      if (accepting !== null) options.troubled?.(fault);
      else if (!isClosed) ready(fault);
    });
    const { backlog = 0 } = options;
    const asked = {
      host: at.host === "" ? undefined : at.host,
      port: at.port,
      backlog: backlog > 0 ? backlog : LONGEST_BACKLOG,
    };
    server.listen(asked, () => {
      if (isClosed) return;
      const bound = boundAddress(server, at);
      accepting = keepAccepting(server, { ...asked, port: bound.port });
      ready(bound);
    });
    return {
      close() {
        isClosed = true;
        accepting?.close();
        server.close();
      },
    };
  }

  connect(
    address: string,
    to: Address,
    done: (link: Link | Fault) => void,
    options: DialOptions = {},
  ): Attempt {
    const socket = new Socket({ allowHalfOpen: true });
    socket.once("close", awaited(() => {}));
    let isOver = false;
    let isConnected = false;
    const close = (): void => {
      if (isOver) return;
      isOver = true;
      socket.on("error", () => {}); // an abandoned socket may still report an error
      socket.destroy();
    };
    const finish = (result: SecuredSocket | Fault): void => {
      if (result instanceof Fault) {
        if (isOver) return;
        close();
        return done(result);
      }
      if (isOver) return void result.socket.destroy();
      isOver = true;
      const link = new SocketLink(result.socket, this.#lingerMs, result.certificateName);
      if (result.certificateLives !== undefined) link.certificateLives = result.certificateLives;
      done(link);
    };
    const failed = (error: Error): void =>
      finish(linkFault(error, `connecting to ${address}`, addressText(to)));
    socket.once("error", failed);
    socket.once("connect", () => {
      if (isOver) return;
      isConnected = true;
      socket.off("error", failed);
      pauseReading(socket);
      if (options.keepAlive) socket.setKeepAlive(true);
      if (this.#security === null) finish({ socket, certificateName: null });
      else this.#security.dialled(socket, to.host, finish);
    });
    socket.connect({ host: address, port: to.port });
    return { close, isConnected: () => isConnected };
  }
}

function boundAddress(server: Server, asked: Address): Address {
  const bound = server.address();
  assert(bound !== null && typeof bound === "object", "a TCP listener has an address");
  return { host: asked.host, port: bound.port };
}
