// A transport makes TCP connections: sockets.ts through node:net, and epoll/sockets.ts through the C
// library. Above either one, `secured` lets a connection pass its security before it becomes a Link.

import type { Socket } from "node:net";
import type { Address } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Closable, DialOptions, Link, ListenOptions } from "../../ports.ts";
import type { SocketSecurity } from "../tls/security.ts";
import { SocketLink } from "./socket_link.ts";

export interface Attempt extends Closable {
  /** The other side has accepted the connection, and the TLS handshake is under way. */
  isConnected?(): boolean;
}

export interface Transport<Connection = Link> {
  listen(
    at: Address,
    accepted: (connection: Connection) => void,
    ready: (bound: Address | Fault) => void,
    options?: ListenOptions,
  ): Closable;
  /**
   * Connects to one IP address of `to`, without a time limit. `done` is never called from within
   * this call, and not after `close`. After `done`, `close` does nothing.
   */
  connect(
    address: string,
    to: Address,
    done: (connection: Connection | Fault) => void,
    options?: DialOptions,
  ): Attempt;
}

export const secured = <Connection>(
  plain: Transport<Connection>,
  socketOf: (connection: Connection) => Socket,
  security: SocketSecurity,
  lingerMs: Millis,
): Transport => ({
  listen(at, accepted, ready, options = {}) {
    const { turns, handshakes = turns && { turns, lane: "handshakes" } } = options;
    let isClosed = false;
    const shake = (connection: Connection): void => {
      const below = socketOf(connection);
      security.accept(below, ({ socket, certificateName }) => {
        if (isClosed) socket.destroy();
        else accepted(new SocketLink(socket, lingerMs, certificateName, turns, below));
      }, handshakes);
    };
    const listener = plain.listen(at, shake, ready, options);
    return {
      close() {
        isClosed = true;
        listener.close();
      },
    };
  },

  connect(address, to, done, options) {
    let below: Socket | null = null;
    let isOver = false;
    const attempt = plain.connect(address, to, (connection) => {
      if (connection instanceof Fault) return done(connection);
      security.dialled(below = socketOf(connection), to.host, (result) => {
        if (isOver) return;
        isOver = true;
        if (result instanceof Fault) return done(result);
        const link = new SocketLink(result.socket, lingerMs, result.certificateName);
        link.certificateLives = result.certificateLives;
        done(link);
      });
    }, options);
    return {
      close() {
        attempt.close();
        if (!isOver) below?.destroy();
        isOver = true;
      },
      isConnected: () => below !== null,
    };
  },
});
