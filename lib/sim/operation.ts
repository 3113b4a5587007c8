// What a client requested and the reply it got, one operation at a time: the history that
// history.ts checks. The clients of seeds (workload.ts), of scenarios (script_client.ts) and of
// live ensembles record it.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import type { Reply } from "../client/session.ts";
import type { Stat } from "../codec/records/data.ts";

/** One operation from its request to its reply, as a client sees it. */
export interface Operation {
  readonly client: number;
  /** Increasing number of the op within its client. */
  readonly index: number;
  readonly session: SessionId;
  readonly kind: "set" | "create" | "ephemeral" | "sequence" | "delete" | "multi" | "get" | "sync";
  readonly path: string;
  /** What was written, unique to this op; for reads what was read. */
  value: string | null;
  readonly began: Millis;
  ended: Millis | null;
  /** `ok`, `error` (certainly not executed), `lost` (unknown). */
  outcome: "open" | "ok" | "error" | "lost";
  err: number;
  /** The zxid in the reply's header. */
  zxid: Zxid;
  stat: Stat | null;
  /** For `get`: when a sync of the same session was answered just before it. */
  readonly afterSync: Millis | null;
  /** The path that was created. */
  made: string | null;
  /** The server that was asked, in its role at that time; null: unknown. */
  readonly server: object | null;
  /** That server is known to be a zkpeer. */
  readonly isAtZkpeer?: boolean;
  /** A multi with a part that must fail. */
  isDoomed?: boolean;
}

type Asked = Pick<
  Operation,
  | "client"
  | "index"
  | "session"
  | "kind"
  | "path"
  | "value"
  | "began"
  | "afterSync"
  | "server"
  | "isAtZkpeer"
>;

/** An operation that was requested and has no reply yet. */
export const beginOperation = (asked: Asked): Operation => ({
  ...asked,
  ended: null,
  outcome: "open",
  err: 0,
  zxid: 0n,
  stat: null,
  made: null,
});

export function endOperation(op: Operation, reply: Reply, now: Millis): void {
  op.ended = now;
  op.err = reply.err;
  op.zxid = reply.zxid;
  op.outcome = reply.lost ? "lost" : reply.err === 0 ? "ok" : "error";
}

export const name = (op: Operation): string =>
  `client ${op.client}'s ${op.kind} ${op.index} (${op.value ?? ""})`;
