// What the findings about clients keep of one connection.

import { hex, type SessionId } from "../../../../base/ids.ts";
import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";

export interface Visit {
  readonly address: string;
  readonly server: string;
  readonly from: number;
  /** When the client last sent something. */
  readonly heard: number;
  readonly closed: number;
  readonly isClosedByServer: boolean;
  /** The session timeout that the client had asked for, and the one that it got; 0 if not seen. */
  readonly askedMs: number;
  readonly givenMs: number;
  readonly isNew: boolean;
}

export function visitOf({ conn, tally }: ClientConnection): Visit {
  const { firstTime: from, closeTime: closed, closer } = conn.flow;
  return {
    address: conn.client,
    server: conn.server,
    from,
    heard: Math.max(from, conn.heard[conn.clientSide]),
    closed,
    isClosedByServer: closer === conn.serverSide,
    askedMs: tally.askedTimeoutMs,
    givenMs: Math.max(0, tally.timeoutMs ?? 0),
    isNew: tally.asked === 0n,
  };
}

export const nameOf = (session: SessionId | null, address: string): string =>
  session === null ? `client ${address}` : `session ${hex(session)} of ${hostOf(address)}`;
