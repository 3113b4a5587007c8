// Listens and connects through node:net, also on Deno. bench/README.md says why Deno's own sockets
// are not used.

import { type AddressInfo, createServer, Socket } from "node:net";
import { addressText } from "../../base/address.ts";
import type { Closable } from "../../ports.ts";
import { awaited } from "../loop_work.ts";
import { keepAccepting } from "./deaf_listeners.ts";
import { pauseReading } from "./reading.ts";
import { linkFault, listenFault } from "../system_errors.ts";
import type { Transport } from "./transport.ts";

/**
 * The system shortens it to its own limit. Deno 2.4 to 2.6 stop accepting after this number of
 * connections, and after 511 when none is given.
 */
export const LONGEST_BACKLOG = 0x3fffffff;

/** Its sockets are paused. */
export const nodeSockets: Transport<Socket> = {
  listen(at, accepted, ready, options = {}) {
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true });
    let accepting: Closable | null = null;
    let isClosed = false;
    server.on("connection", (socket) => {
      if (isClosed) return void socket.destroy();
      socket.once("close", awaited(() => {}));
      if (options.keepAlive) socket.setKeepAlive(true);
      accepted(socket);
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
      const { port } = server.address() as AddressInfo;
      accepting = keepAccepting(server, { ...asked, port });
      ready({ host: at.host, port });
    });
    return {
      close() {
        isClosed = true;
        accepting?.close();
        server.close();
      },
    };
  },

  connect(address, to, done, options = {}) {
    const socket = new Socket({ allowHalfOpen: true });
    socket.once("close", awaited(() => {}));
    let isOver = false;
    const close = (): void => {
      if (!isOver) socket.destroy();
      isOver = true;
    };
    // This listener stays, because an abandoned socket may still report an error.
    socket.on("error", (error) => {
      if (isOver) return;
      close();
      done(linkFault(error, `connecting to ${address}`, addressText(to)));
    });
    socket.once("connect", () => {
      if (isOver) return;
      isOver = true;
      pauseReading(socket);
      if (options.keepAlive) socket.setKeepAlive(true);
      done(socket);
    });
    socket.connect({ host: address, port: to.port });
    return { close };
  },
};
