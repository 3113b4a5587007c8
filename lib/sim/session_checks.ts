// Reads the connections of clients as a capture would, and tells session_judge.ts what each client has
// seen. It decides which servers the promises bind: zkpeers and guests do make them, Java servers do not.

import { type Epoch, epochOf, type SessionId } from "../base/ids.ts";
import { Input } from "../codec/input.ts";
import { Peer } from "../peer/peer.ts";
import type { Millis } from "../ports.ts";
import { readReplyHeader, type ReplyHeader } from "../records/client.ts";
import { ErrorCode, Xid } from "../txn/opcodes.ts";
import { readConnectResponse } from "../wire/client.ts";
import { FrameSplitter } from "../wire/frames.ts";
import { CLIENT_NETWORK, type Cluster, type Node } from "./cluster.ts";
import { CommittedHistory } from "./committed_history.ts";
import type { SimLink } from "./network.ts";
import { SessionJudge } from "./session_judge.ts";

const FRAME_MAX = 1 << 24;

/** One connection of a client. */
interface Connection {
  readonly server: string;
  readonly isAtZkpeer: boolean;
  readonly requests: FrameSplitter;
  readonly replies: FrameSplitter;
  /** When each request without a reply was sent, by its xid. */
  readonly sentAt: Map<number, Millis>;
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
    const { requests, session, sentAt } = this.#connections.get(end) ?? this.#opened(end);
    requests.push(bytes);
    for (let frame = requests.next(); frame !== null; frame = requests.next()) {
      const xid = new Input(frame).int();
      if (session === null || xid <= 0) continue;
      this.#lastXids.set(session.id, xid);
      sentAt.set(xid, this.#cluster.world.now);
    }
  }

  #opened(end: SimLink): Connection {
    const node = this.#cluster.nodes.find(({ host }) => host === end.remote.host);
    const connection = {
      server: end.other.proc.name,
      isAtZkpeer: node === undefined || node.peer instanceof Peer,
      requests: new FrameSplitter(FRAME_MAX),
      replies: new FrameSplitter(FRAME_MAX),
      sentAt: new Map<number, Millis>(),
      session: null,
      earlierXid: null,
    };
    this.#connections.set(end, connection);
    return connection;
  }

  #received(end: SimLink, bytes: Uint8Array, writtenAt: Millis): void {
    const connection = this.#connections.get(end);
    if (connection === undefined) return;
    const { replies, server, isAtZkpeer, sentAt } = connection;
    replies.push(bytes.slice());
    for (let frame = replies.next(); frame !== null; frame = replies.next()) {
      const header = connection.session === null ? null : readReplyHeader(new Input(frame));
      if (header === null) this.#greeted(connection, frame);
      if (connection.session === null) return;
      const { id, timeoutMs } = connection.session;
      if (header !== null && isAtZkpeer) this.#replied(connection, id, header);
      if (header !== null && this.#tellsOfExpiry(id, header)) continue;
      const waitedMs = writtenAt - (sentAt.get(header?.xid ?? 0) ?? writtenAt);
      sentAt.delete(header?.xid ?? 0);
      const mayFollowSilence = header?.xid === Xid.watchEvent || waitedMs > timeoutMs / 3;
      if (mayFollowSilence && !this.#mayHoldLock(id)) continue;
      if (!isAtZkpeer || this.#isMisled(header, writtenAt, timeoutMs)) this.judge.unbound(id);
      else {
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
    connection.earlierXid = this.#lastXids.get(id) ?? null;
  }

  #replied(connection: Connection, session: SessionId, { xid, zxid, err }: ReplyHeader): void {
    const { server, earlierXid } = connection;
    if (earlierXid === null || xid === Xid.ping || xid === Xid.watchEvent) return;
    // These two refuse the session, and show no state.
    if (err === ErrorCode.SESSIONMOVED || err === ErrorCode.SESSIONEXPIRED) return;
    connection.earlierXid = null;
    this.#cluster.world.count("a first answer after a reconnect");
    this.judge.answered({ session, server, earlierXid, zxid });
  }

  /**
   * Only a session with an ephemeral has something to lose. Any other gets its events and slow
   * replies even while its pings are missing (quorum.md 7.18).
   */
  #mayHoldLock(id: SessionId): boolean {
    return this.#cluster.nodes.every(({ peer }) =>
      !peer?.server || peer.tree?.ephemeralCountOf(id) !== 0
    );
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
