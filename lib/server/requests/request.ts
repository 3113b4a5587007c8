// What the client side of a server exchanges with its role: requests one way, committed txns back.
// Server knows its role (standalone, leader, follower, observer, read-only) only as a Backend.
//
// Must agree with Java's Request, ServerCnxn and the RequestProcessor chains (client.md 8.1).

import type { SessionId } from "../../base/ids.ts";
import type { Instant } from "../../base/time.ts";
import type { Id } from "../../codec/records/data.ts";
import { MOVE_XID, OpCode } from "../../codec/txn/opcodes.ts";

/** The owner of a session at the leader: this server, or the link of a learner. */
export interface Owner {
  /** For people: "local", or the learner's name. */
  readonly name: string;
}

/** This server's own clients. */
export const LOCAL: Owner = { name: "local" };

/** A request that needs a txn, or a learner's sync. */
export interface Request {
  readonly sessionId: SessionId;
  /** The client's xid; 0 for internal requests. */
  readonly cxid: number;
  readonly op: number;
  /** The request record without its header. The request owns it, and nothing writes to it. */
  readonly body: Uint8Array;
  /** Ids of the caller at the time of the request; never changed afterwards. */
  readonly auth: readonly Id[];
  readonly owner: Owner;
}

/** The request by which a server ends a session, although its client did not ask for that. */
export function expiryRequest(sessionId: SessionId, owner: Owner): Request {
  return { sessionId, cxid: 0, op: OpCode.closeSession, body: new Uint8Array(0), auth: [], owner };
}

/** The request by which a leader logs that a session has moved to this owner. */
export function moveRequest(sessionId: SessionId, owner: Owner): Request {
  return { sessionId, cxid: MOVE_XID, op: OpCode.error, body: new Uint8Array(0), auth: [], owner };
}

/**
 * What an observer master sends in place of a write whose session has moved within its group. The
 * leader answers it with SESSIONMOVED. Its body tells it from a move.
 */
export const REFUSAL: Pick<Request, "op" | "body" | "auth"> = {
  op: OpCode.error,
  body: new Uint8Array(1),
  auth: [],
};

/** The role in which a server serves clients. */
export type RoleName = "standalone" | "leader" | "follower" | "observer" | "read-only";

/** Orders writes, or forwards them to the leader that does. One per role, replaced with the role. */
export interface Backend {
  readonly role: RoleName;
  /** Learners: the leader is a 3.4 server, which does not know the ops that 3.5 added. */
  readonly isLeaderBefore35?: boolean;
  /** The leader keeps the moves of sessions in its memory alone, as Java does (moves.ts). */
  readonly forgetsMoves?: boolean;
  /**
   * A move before this role may have passed unseen, and the leader would not refuse the old
   * connection. A snapshot shows no move, and a follower owns the sessions of all its observers.
   */
  readonly hidesMoves?: boolean;
  /**
   * Members: false when the others may have gone on without this one (quorum.md 7.15). No client
   * is answered then. The role ends soon, unless a packet renews the lease.
   */
  holdsLease?(now: number): boolean;
  /**
   * The latest time at which the leader certainly heard this member, and a quorum followed that
   * leader (leases.ts). Absent: its clients need no leases.
   */
  provedAt?(now: number): number;
  /** Learners: a report replaces the time that a session has left, even by less, as in Java. */
  readonly mayShortenSessions?: boolean;
  /** Members: replies wait for a lease, so the next proof and report are wanted at once. */
  renewLeases?(): void;
  /**
   * Takes a request that needs a txn. It comes back through `Server.committed` in zxid order; until
   * then the client's later requests wait. Order of calls is order of proposal. A caller that has
   * read the clock passes `now`.
   */
  submit(request: Request, now?: Instant): void;
  /**
   * Members: is this session alive, and is it ours from now on? Answered once by
   * `Server.revalidated(session, valid)`.
   */
  revalidate(session: SessionId, timeoutMs: number): void;
  /**
   * A client's sync, for the leader to answer: by `Server.synced()`, in order of the calls. A
   * standalone server answers syncs itself, as ordered reads.
   */
  sync(request: Request): void;
}

/** One client's socket, as lib/server/peer gives it to `Server.accept`. */
export interface ClientConn {
  /** Textual address of the other side, in Java's form, without a port (client.md 5.5). */
  readonly host: string;
  readonly port: number;
  /** True on the TLS port. */
  readonly secure: boolean;
  /** Ids that the transport proved: a client certificate's. */
  readonly ids: readonly Id[];
  /**
   * The bytes belong to the connection from here on. False: much is queued, and `Server.drained`
   * follows when it no longer is. `hasMore`: another call follows at once.
   */
  send(bytes: Uint8Array, hasMore?: boolean): boolean;
  /** The socket keeps an encrypted copy of the piece that it is sending. */
  readonly isEncrypted?: boolean;
  /** True: whenever `queued` is 0, the server may use the memory of sent bytes again. */
  readonly releasesBytes?: boolean;
  /** Bytes sent that the other side has not received yet. */
  readonly queued: number;
  /** Closes the socket after everything that was sent has left. `Server.closed` follows. */
  close(): void;
  /** Before {@link close}: resets the connection, and so drops what has not left yet. */
  abort?(): void;
  /** True: read nothing more from the socket for now. */
  hold(on: boolean): void;
}

/** The request of a reconfig (quorum.md 8.3). */
export interface ReconfigAsked {
  readonly joiningServers: string | null;
  readonly leavingServers: string | null;
  readonly newMembers: string | null;
  readonly curConfigId: bigint;
}

/** The new text of /zookeeper/config, or an error code. */
export type ReconfigPlan = { readonly config: string } | { readonly err: number };

/** Plans a reconfig on an ensemble's leader, after the checks of every server (quorum.md 8.3). */
export interface ReconfigPlanner {
  /**
   * For a request that becomes txn `zxid`. Nothing changes yet. The caller checks the WRITE
   * permission on the node afterwards, so that clients without it get the other errors first, as in
   * Java.
   */
  plan(request: ReconfigAsked, zxid: bigint): ReconfigPlan;
}
