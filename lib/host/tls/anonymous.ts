// TLS as a stranger dials it: without a certificate, and without a check of the server's. It is for
// finding out whether a server admits such a client. No login and no data may go over it.

import { isIP } from "node:net";
import { connect } from "node:tls";
import { Fault } from "../../base/errors.ts";
import { pauseReading } from "../net/reading.ts";
import { PLAIN_TCP, type SecuredSocket, type SocketSecurity } from "./security.ts";
import { tlsAbove } from "./tls_feed.ts";

export const ANONYMOUS_TLS: SocketSecurity = {
  accept: PLAIN_TCP.accept,
  dialled(socket, host, done) {
    const name = isIP(host) === 0 ? { servername: host } : {};
    const secure = tlsAbove(
      socket,
      (below) => connect({ socket: below, rejectUnauthorized: false, ...name }),
    );
    let isOver = false;
    const finish = (result: SecuredSocket | Fault): void => {
      if (!isOver) done(result);
      isOver = true;
    };
    const failed = (): void => {
      secure.destroy();
      finish(new Fault("LINK", "the TLS handshake failed", { isHandshake: true }));
    };
    secure.on("error", failed).on("_tlsError", failed).on("close", failed);
    secure.once("secureConnect", () => {
      pauseReading(secure);
      finish({ socket: secure, certificateName: null });
    });
  },
};
