// What a server tells its four-letter words and pages about a connection.

import type { SessionId, Zxid } from "./ids.ts";

/** One connection, as `stat`, `cons` and `dump` show it. */
export interface ConnectionLine {
  readonly host: string;
  readonly port: number;
  /** Whether it came over the secure port. */
  readonly secure: boolean;
  readonly establishedWall: number;
  /** 1 while we read from the connection, otherwise 0. */
  readonly interest: number;
  readonly queued: number;
  readonly received: number;
  readonly sent: number;
  /** Monotonic ms at which the connection has been idle for too long. */
  readonly idleAt: number;
  /** Null until the client has a session. */
  readonly session: {
    readonly id: SessionId;
    readonly lastOp: string;
    readonly timeoutMs: number;
    readonly lastCxid: number;
    readonly lastZxid: Zxid;
    readonly lastResponseMono: number;
    readonly lastLatency: number;
    readonly minLatency: number;
    readonly averageLatency: number;
    readonly maxLatency: number;
  } | null;
}
