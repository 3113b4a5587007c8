// What a connection must pass before anybody hears of it.

import type { Socket } from "node:net";
import type { CertificateLife } from "../../base/certificate_life.ts";
import type { Fault } from "../../base/errors.ts";
import type { Pace } from "../../base/client_turns.ts";

export interface SecuredSocket {
  /** Connected and paused. */
  readonly socket: Socket;
  /** Owner of the certificate that the other side has shown. */
  readonly certificateName: string | null;
  /** Of a server that was dialled. */
  readonly certificateLives?: readonly CertificateLife[];
}

export interface SocketSecurity {
  /** `done` is not called for a connection that was refused. `socket` is connected and paused. */
  accept(socket: Socket, done: (secured: SecuredSocket) => void, pace?: Pace): void;
  /** `host` is what was dialled. The caller limits the time and may destroy `socket`. */
  dialled(socket: Socket, host: string, done: (secured: SecuredSocket | Fault) => void): void;
}

export const PLAIN_TCP: SocketSecurity = {
  accept: (socket, done) => done({ socket, certificateName: null }),
  dialled: (socket, _host, done) => done({ socket, certificateName: null }),
};
