// The interface through which conversations report events. The Correlator of incidents/ implements
// it, and combines the events of many connections.

import type { SessionId, Sid, Zxid } from "../../../base/ids.ts";
import type { Notification } from "../../../codec/records/election.ts";
import type { Connection } from "../connection.ts";
import type { SnapshotPartName } from "../message.ts";
import type { Piece, Side } from "../packets/piece.ts";
import type { Exchange } from "../state.ts";
import type { Part } from "./parts.ts";
import type { PendingRequests } from "./pending.ts";
import type { Repeat } from "./repeats.ts";
import type { Tally } from "./tally.ts";

/** A wait of this length is worth a look. */
export const SLOW_NS = 100e6;
/** Slow waits that are further apart do not belong together. */
export const RUN_NS = 2e9;

/** A client's connection: its session, and the requests that wait for their replies. */
export interface ClientConnection {
  readonly conn: Connection;
  /** Null until the connect response or one of its transactions contains it. */
  session: SessionId | null;
  readonly pending: PendingRequests;
  readonly tally: Tally;
}

/** A server's answer to a connect request. */
export interface ConnectAnswer {
  /** The session that the client asked for: 0 for a new one, null when the request was not seen. */
  readonly asked: SessionId | null;
  readonly session: SessionId;
  /** 0 or less: refused. */
  readonly timeoutMs: number;
  readonly isReadOnly: boolean;
  readonly time: number;
  /** Nanoseconds since the request; NaN when it was not seen. */
  readonly latency: number;
}

/** A transaction as its PROPOSAL or INFORM shows it. */
export interface SeenTxn {
  readonly high: number;
  readonly low: number;
  readonly session: SessionId;
  readonly cxid: number;
  readonly type: number;
  /** Error code of an error transaction. */
  readonly error: number;
  readonly path: string | null;
  /** The leader's wall clock. */
  readonly wallMs: number;
  /** Of a setData: the number of its path if a request has had it, and the length of its data. */
  readonly pathNumber: number;
  readonly dataBytes: number;
  /** Of a multi, a create, a delete and the end of a session; null for other txns. */
  readonly parts: readonly Part[] | null;
}

/** Follows one learner until it is synced with its leader. */
export interface LearnerProgress {
  /** The learner's sid, once it has sent it. */
  readonly sid: Sid | null;
  /** The epoch of this leader. */
  readonly epoch: bigint | null;
  /** The learner is synced, or the connection is over. */
  readonly isOver: boolean;
  /** The leader's next proposals are older than this connection. */
  readonly isReplaying: boolean;
  packet(isLearner: boolean, type: number, piece: Piece): void;
  snapshot(part: SnapshotPartName, size: number): void;
  lost(bytes: number): void;
  close(time: number): void;
}

export interface ConversationHandler {
  // ---- clients
  connected(client: ClientConnection, answer: ConnectAnswer): void;
  /** The client asked to close its session. */
  closing(client: ClientConnection, xid: number, time: number): void;
  closed(client: ClientConnection, time: number): void;
  /** The connection is over, or the capture is. */
  left(client: ClientConnection): void;
  /** The owner of an ephemeral sequential znode watches a sibling, or (null) does so no more. */
  queued(conn: Connection, own: string, watched: string | null, time: number): void;
  /** A read or a ping has waited at least {@link SLOW_NS}, or follows soon after one that has. */
  waited(conn: Connection, from: number, until: number): void;
  /** A request was answered with an error. `path` is the number of its path. */
  failed(client: ClientConnection, op: number, error: number, path: number, time: number): void;
  /** A sequential znode has got the last number that there is. */
  overflowed(conn: Connection, path: string, time: number): void;
  /** A four-letter word was answered. `answer` is all that was captured for mntr, else one line. */
  told(conn: Connection, word: string, answer: string, time: number): void;
  /** A read was answered with NONODE, at the zxid with these halves. */
  denied(conn: Connection, path: number, high: number, low: number, time: number): void;
  /** The lower half of that zxid. */
  readonly deniedAt: number;
  /** A read has found its znode, at a zxid whose lower half is {@link deniedAt}. */
  found(conn: Connection, path: number, high: number, time: number): void;
  /** A watch event about the path with this number. */
  fired(client: ClientConnection, type: number, path: number, time: number): void;
  /** Any request but a ping has its reply. */
  answered(client: ClientConnection, exchange: Exchange, reply: Piece): void;
  /** A row of equal reads is over. */
  repeated(client: ClientConnection, repeat: Readonly<Repeat>): void;
  /** A write has its reply; `at` is its place among the client's pending requests. */
  replied(client: ClientConnection, at: number, high: number, low: number, time: number): void;

  // ---- learners
  learner(conn: Connection): LearnerProgress;
  /** A learner forwarded a client's request to the leader. */
  forwarded(conn: Connection, session: SessionId, cxid: number, op: number, time: number): void;
  /** The body of that request is `piece.bytes` from `at` on. */
  forwardedBody(session: SessionId, cxid: number, op: number, piece: Piece, at: number): void;
  /** PROPOSAL to a follower, or INFORM to an observer, which is the commit as well. */
  proposed(conn: Connection, txn: SeenTxn, isInform: boolean, time: number): void;
  acked(conn: Connection, high: number, low: number, time: number): void;
  committed(conn: Connection, high: number, low: number, time: number): void;
  /** The leader proposes to close a session whose client did not ask for it. */
  expiring(conn: Connection, session: SessionId, zxid: Zxid, isInform: boolean, time: number): void;
  /** The leader has confirmed a session whose client reconnects to a learner. */
  revalidated(session: SessionId, time: number): void;
  /** This epoch has begun before. */
  running(epoch: bigint): void;
  /** The leader announced its epoch, or a learner is up to date in it. */
  epoch(conn: Connection, epoch: bigint, what: "proposed" | "established", time: number): void;

  // ---- elections
  /** A member that dials has said who it is. At an election port, it may say where it listens. */
  greeted(conn: Connection, sid: Sid, addresses: readonly string[], time: number): void;
  notification(conn: Connection, side: Side, notification: Notification, time: number): void;
}
