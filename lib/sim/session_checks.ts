// Reads the connections of clients as a capture would, and tells session_judge.ts what each client has
// seen. It decides which servers the promises bind: zkpeers and unlisted observers do make them,
// Java servers do not.

import { type Epoch, epochOf, type SessionId } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { Input } from "../codec/bytes/input.ts";
import { Peer } from "../server/peer/peer.ts";
import { readReplyHeader, type ReplyHeader } from "../codec/records/client.ts";
import { ErrorCode, Xid } from "../codec/txn/opcodes.ts";
import { readConnectRequest, readConnectResponse } from "../codec/wire/client.ts";
import { FrameSplitter } from "../codec/wire/frames.ts";
import { CLIENT_NETWORK, type Cluster, type Node } from "./cluster.ts";
import { CommittedHistory } from "./committed_history.ts";
import type { SimLink } from "./network.ts";
import { SessionJudge, showsState } from "./session_judge.ts";

const FRAME_MAX = 1 << 24;
const LENGTH_SIZE = 4;

type Machine = Pick<Node, "proc" | "peer">;

/** One connection of a client. */
interface Connection {
  readonly server: string;
  readonly isAtZkpeer: boolean;
  readonly requests: FrameSplitter;
  readonly replies: FrameSplitter;
  /** The times at which the server wrote while the session had an ephemeral. */
  readonly heldAt: Set<Millis>;
  /** The same for the latest write. */
  wasHolder: boolean;
  /** The session that the client has asked for, or has got. */
  id: SessionId;
  /** Null until the server has accepted the handshake. */
  session: { readonly id: SessionId; readonly timeoutMs: Millis } | null;
  /** Null once the first answer has come. */
  earlierXid: number | null;
}

/** A Java leader that still serves, although a later epoch is established. */
interface Deposed {
  readonly epoch: Epoch;
  readonly seenAt: Millis;
}

export class SessionChecks {
  readonly judge: SessionJudge;
  /** The machines beside the members that take clients. */
  unlistedObservers: readonly Machine[] = [];
  readonly #cluster: Cluster;
  readonly #history: CommittedHistory;
  /** By the client's end. */
  readonly #connections = new WeakMap<SimLink, Connection>();
  readonly #lastXids = new Map<SessionId, number>();
  #newestEpoch: Epoch = 0n;
  #deposed: Deposed | null = null;

  constructor(cluster: Cluster, violation: (what: string) => void) {
    const { internet, world } = cluster;
    this.#cluster = cluster;
    this.judge = new SessionJudge(violation);
    this.#history = new CommittedHistory(cluster, {
      committed: (txn) => this.judge.committed(txn, world.now),
      violation,
    });
    const { tap } = internet;
    internet.tap = (end, bytes) => {
      tap?.(end, bytes);
      if (end.local.host.startsWith(CLIENT_NETWORK)) this.#sent(end, bytes);
      else if (end.remote.host.startsWith(CLIENT_NETWORK)) this.#written(end);
    };
    internet.read = (end, bytes, writtenAt) => this.#received(end, bytes, writtenAt);
  }

  /** Call this after each event of a member. */
  look(node: Node): void {
    this.#history.look(node);
    if (node.peer?.server?.role !== "leader") return;
    const epoch = node.currentEpoch ?? 0n;
    if (epoch >= this.#newestEpoch) this.#newestEpoch = epoch;
    else if (!(node.peer instanceof Peer)) {
      this.#deposed = { epoch, seenAt: this.#cluster.world.now };
    }
  }

  #sent(end: SimLink, bytes: Uint8Array): void {
    const { requests, session } = this.#connections.get(end) ?? this.#opened(end, bytes);
    requests.push(bytes);
    for (let frame = requests.next(); frame !== null; frame = requests.next()) {
      const xid = new Input(frame).int();
      if (session === null || xid <= 0) continue;
      this.#lastXids.set(session.id, xid);
    }
  }

  /** Only a session with an ephemeral has something to lose. Any other may believe for too long. */
  #written({ other, proc }: SimLink): void {
    const connection = this.#connections.get(other);
    const runs = (machine: Machine): boolean => machine.proc === proc;
    const tree = (this.#cluster.nodes.find(runs) ?? this.unlistedObservers.find(runs))?.peer?.tree;
    if (connection === undefined || !tree) return;
    // The end of a session takes its ephemerals, but its client does not know that.
    const { id } = connection;
    if (tree.sessions.has(id)) connection.wasHolder = tree.ephemeralCountOf(id) > 0;
    if (connection.wasHolder) connection.heldAt.add(this.#cluster.world.now);
  }

  #opened(end: SimLink, handshake: Uint8Array): Connection {
    const node = this.#cluster.nodes.find(({ host }) => host === end.remote.host);
    const connection = {
      server: end.other.proc.name,
      isAtZkpeer: node === undefined || node.peer instanceof Peer,
      requests: new FrameSplitter(FRAME_MAX),
      replies: new FrameSplitter(FRAME_MAX),
      heldAt: new Set<Millis>(),
      wasHolder: false,
      id: readConnectRequest(new Input(handshake.subarray(LENGTH_SIZE))).request.sessionId,
      session: null,
      earlierXid: null,
    };
    this.#connections.set(end, connection);
    return connection;
  }

  #received(end: SimLink, bytes: Uint8Array, writtenAt: Millis): void {
    const connection = this.#connections.get(end);
    if (connection === undefined) return;
    const { replies, server, isAtZkpeer, heldAt } = connection;
    replies.push(bytes.slice());
    for (let frame = replies.next(); frame !== null; frame = replies.next()) {
      const header = connection.session === null ? null : readReplyHeader(new Input(frame));
      if (header === null) this.#greeted(connection, frame);
      if (connection.session === null) return;
      const { id, timeoutMs } = connection.session;
      if (header !== null && isAtZkpeer) this.#replied(connection, id, header);
      if (header !== null && this.#tellsOfExpiry(id, header)) continue;
      if (!isAtZkpeer || this.#isMisled(header, writtenAt, timeoutMs)) this.judge.unbound(id);
      else if (heldAt.has(writtenAt)) {
        const kind = header === null
          ? "handshake"
          : header.xid === Xid.watchEvent
          ? "event"
          : "reply";
        this.judge.heard({
          kind,
          session: id,
          server,
          timeoutMs,
          writtenAt,
          hasLeft: () => end.isDropped,
        });
      }
    }
  }

  #greeted(connection: Connection, frame: Uint8Array): void {
    const { sessionId: id, timeOut: timeoutMs } = readConnectResponse(new Input(frame)).response;
    if (timeoutMs <= 0) return;
    connection.session = { id, timeoutMs };
    connection.id = id;
    connection.earlierXid = this.#lastXids.get(id) ?? null;
  }

  #replied(connection: Connection, session: SessionId, { xid, zxid, err }: ReplyHeader): void {
    const { server, earlierXid } = connection;
    if (earlierXid === null || !showsState(xid) || xid === Xid.watchEvent) return;
    // These two refuse the session, and show no state.
    if (err === ErrorCode.SESSIONMOVED || err === ErrorCode.SESSIONEXPIRED) return;
    connection.earlierXid = null;
    this.#cluster.world.count("a first answer after a reconnect");
    this.judge.answered({ session, server, earlierXid, zxid });
  }

  /** The end of a session may fire its own watches, and fails its open writes. */
  #tellsOfExpiry(id: SessionId, { xid, err }: ReplyHeader): boolean {
    return err === ErrorCode.SESSIONEXPIRED ||
      (xid === Xid.watchEvent && this.judge.hasExpired(id));
  }

  /**
   * A Java leader that is cut off goes on counting the sessions of its learners as alive, and tells
   * them so. They may rely on that for a third of a timeout.
   */
  #isMisled(header: ReplyHeader | null, writtenAt: Millis, timeoutMs: Millis): boolean {
    if (this.#deposed === null || writtenAt > this.#deposed.seenAt + timeoutMs / 3) return false;
    return header === null || epochOf(header.zxid) <= this.#deposed.epoch;
  }
}
