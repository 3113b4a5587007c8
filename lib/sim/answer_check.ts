// Checks that a client whose member is sound is answered as soon as on Java, and is not disconnected.
// It reads the connections of zkpeers at the server's end, so the client's own link does not count.
// soundness.ts says which members are sound.
//
// Java writes each frame at the moment at which it is *due*:
//
//   the reply to a read or a ping    when the request is read, and all before it are answered
//   the reply to a write or a sync   the same, but not before the member has applied its zxid
//   an event                         when the member has applied its zxid
//
// A zkpeer may take longer only to protect a lock, or for the commit of a move (quorum.md 7.16, 7.17).

import { hex, type SessionId, type Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { Input } from "../codec/bytes/input.ts";
import { Peer } from "../server/peer/peer.ts";
import { readReplyHeader, readRequestHeader } from "../codec/records/client.ts";
import { kindOf } from "../server/requests/op_kinds.ts";
import { OpCode, opName, Xid } from "../codec/txn/opcodes.ts";
import { readConnectRequest, readConnectResponse } from "../codec/wire/client.ts";
import { FrameSplitter } from "../codec/wire/frames.ts";
import { CLIENT_NETWORK, type Cluster, type Node } from "./cluster.ts";
import type { SimLink } from "./network.ts";
import { type SessionJudge, showsState } from "./session_judge.ts";
import { Soundness } from "./soundness.ts";

const FRAME_MAX = 1 << 24;
/** Enough for a few round trips between members, without their slow packets. */
const PROMPT_MS: Millis = 60;
/** A member may need this long to get over a pause, a cut or an election. */
const LATELY_TICKS = 2;
/** A holder that is silent for this share of its timeout may be dead, and gets nothing. */
const SILENT_SHARE = 2 / 3;
/** A session that is silent for this share may be about to expire, and its client may be closed. */
const DOOMED_SHARE = 3 / 4;
/** A holder may be closed if its member's news is late by this share (quorum.md 7.16). */
const LAG_SHARE = 1 / 3;

interface Request {
  readonly xid: number;
  readonly op: number;
  readonly readAt: Millis;
}

/** A frame that the server owes. */
interface Debt {
  readonly what: string;
  readonly dueAt: Millis;
  /** On Java, too, it comes only after an answer of the leader. */
  readonly needsLeader: boolean;
}

/** One connection to a zkpeer. */
interface Connection {
  readonly node: Node;
  readonly client: string;
  readonly requests: FrameSplitter;
  readonly replies: FrameSplitter;
  readonly open: Request[];
  /** When the server has read each frame. */
  readonly heardAt: Millis[];
  id: SessionId;
  /** Null until the server has accepted the handshake. */
  timeoutMs: Millis | null;
  answeredAt: Millis;
  /** The session has moved here, and no reply has shown a state since. */
  isBehindMove: boolean;
  /** When a read was answered that had waited for the move. On Java, it would not have waited. */
  passedMoveAt: Millis;
  isHolder: boolean;
  /** When its last ephemeral went. */
  releasedAt: Millis;
}

/** What a member has done lately. */
interface Member {
  readonly connections: Set<Connection>;
  /** Each zxid at which it has stood in its present role, and since when. */
  readonly applied: { readonly zxid: Zxid; readonly at: Millis }[];
  /** Connections that it has closed. The end of its role may still follow, and excuse that. */
  readonly closed: { readonly connection: Connection; readonly at: Millis }[];
}

export class AnswerCheck {
  readonly #cluster: Cluster;
  readonly #sessions: SessionJudge;
  readonly #soundness: Soundness;
  readonly #violation: (what: string) => void;
  /** By the server's end. Null: it is not judged, or no longer. */
  readonly #connections = new WeakMap<SimLink, Connection | null>();
  /** By the client's name: when it last gave up a handshake, or a server read such a one. */
  readonly #gaveUpAt = new Map<string, Millis>();
  /** By the client's name: the end on which it has last written. */
  readonly #latestEnds = new Map<string, SimLink>();
  readonly #closedByServer = new WeakSet<SimLink>();
  readonly #members = new Map<Node, Member>();

  constructor(cluster: Cluster, sessions: SessionJudge, violation: (what: string) => void) {
    this.#cluster = cluster;
    this.#sessions = sessions;
    this.#soundness = new Soundness(cluster);
    this.#violation = violation;
    const { internet } = cluster;
    const { tap, read } = internet;
    internet.read = (end, bytes, writtenAt) => {
      read?.(end, bytes, writtenAt);
      if (end.remote.host.startsWith(CLIENT_NETWORK)) this.#read(end, bytes);
    };
    internet.tap = (end, bytes) => {
      tap?.(end, bytes);
      if (end.local.host.startsWith(CLIENT_NETWORK)) this.#clientWrites(end);
      const connection = this.#connections.get(end);
      if (connection) this.#written(connection, bytes);
    };
    internet.closing = (end) => this.#closing(end);
  }

  /** Call this after each event of a member. */
  look(node: Node): void {
    const { connections, applied, closed } = this.#member(node);
    if (closed.length > 0 && this.#now >= closed[0].at + PROMPT_MS) {
      this.#judgeClose(closed[0].connection, closed[0].at);
      closed.shift();
    }
    const zxid = node.peer?.server?.tree.lastZxid;
    if (zxid === undefined) applied.length = 0;
    if (zxid === undefined || zxid === applied.at(-1)?.zxid) return;
    applied.push({ zxid, at: this.#now });
    for (const connection of connections) this.#lookForEphemerals(connection);
  }

  get #now(): Millis {
    return this.#cluster.world.now;
  }

  #member(node: Node): Member {
    let member = this.#members.get(node);
    if (member === undefined) {
      this.#members.set(node, member = { connections: new Set(), applied: [], closed: [] });
    }
    return member;
  }

  // ---- what the connections show ------------------------------------------------------------------

  #read(end: SimLink, bytes: Uint8Array): void {
    if (!this.#connections.has(end)) this.#connections.set(end, this.#opened(end));
    const connection = this.#connections.get(end);
    if (!connection) return;
    const { requests, open, heardAt } = connection;
    requests.push(bytes.slice());
    for (let frame = requests.next(); frame !== null; frame = requests.next()) {
      if (heardAt.push(this.#now) === 1) {
        connection.id = readConnectRequest(new Input(frame)).request.sessionId;
        connection.isBehindMove = connection.id !== 0n;
      } else {
        const { xid, type: op } = readRequestHeader(new Input(frame));
        open.push({ xid, op, readAt: this.#now });
        // The server closes the connection for it, and need not answer what follows.
        if (op === OpCode.closeSession) return this.#forget(end, connection);
      }
    }
  }

  #clientWrites(end: SimLink): void {
    const { name } = end.proc;
    const former = this.#latestEnds.get(name) ?? end;
    this.#latestEnds.set(name, end);
    // After a reset, too, an unanswered handshake may still be on its way to the leader.
    const isAbandoned = former.other.writes === 0 && !this.#closedByServer.has(former.other);
    if (former !== end && isAbandoned) this.#gaveUpAt.set(name, this.#now);
  }

  #opened({ proc, other }: SimLink): Connection | null {
    const node = this.#cluster.nodes.find((node) => node.proc === proc);
    if (other.isDropped) this.#gaveUpAt.set(other.proc.name, this.#now);
    if (!(node?.peer instanceof Peer) || other.isDropped) return null;
    const connection = {
      node,
      client: other.proc.name,
      requests: new FrameSplitter(FRAME_MAX),
      replies: new FrameSplitter(FRAME_MAX),
      open: [],
      heardAt: [],
      id: 0n,
      timeoutMs: null,
      answeredAt: -Infinity,
      isBehindMove: false,
      passedMoveAt: -Infinity,
      isHolder: false,
      releasedAt: -Infinity,
    };
    this.#member(node).connections.add(connection);
    return connection;
  }

  #forget(end: SimLink, connection: Connection): void {
    this.#connections.set(end, null);
    this.#member(connection.node).connections.delete(connection);
  }

  #written(connection: Connection, bytes: Uint8Array): void {
    const { replies, open, node } = connection;
    this.#lookForEphemerals(connection);
    replies.push(bytes.slice());
    for (let frame = replies.next(); frame !== null; frame = replies.next()) {
      if (connection.timeoutMs === null) {
        this.#greeted(connection, frame);
        continue;
      }
      const { xid, zxid } = readReplyHeader(new Input(frame));
      if (xid === Xid.watchEvent) {
        // A watch that is set again fires for an older change.
        if (open[0]?.xid === Xid.setWatches) continue;
        const dueAt = this.#appliedAt(node, zxid);
        this.#judge(connection, { what: "an event", dueAt, needsLeader: false });
        continue;
      }
      const [request] = open.splice(open.findIndex((each) => each.xid === xid), 1);
      this.#judge(connection, this.#debtOf(connection, request, zxid));
      connection.answeredAt = this.#now;
      if (!connection.isBehindMove || !showsState(request.xid)) continue;
      connection.isBehindMove = false;
      if (kindOf(request.op) === "read") connection.passedMoveAt = this.#now;
    }
  }

  #greeted(connection: Connection, frame: Uint8Array): void {
    const { sessionId, timeOut } = readConnectResponse(new Input(frame)).response;
    if (timeOut <= 0) return;
    connection.id = sessionId;
    connection.timeoutMs = timeOut;
    connection.answeredAt = this.#now;
    // A new session is a write, which takes as long as the disks do.
    if (!connection.isBehindMove) return;
    const [dueAt] = connection.heardAt;
    this.#judge(connection, { what: "the handshake", dueAt, needsLeader: true });
  }

  /** The end that closes first decides who has left whom. */
  #closing(end: SimLink): void {
    const serverEnd = end.local.host.startsWith(CLIENT_NETWORK) ? end.other : end;
    if (end === serverEnd) this.#closedByServer.add(end);
    if (end !== serverEnd && serverEnd.writes === 0 && end.isDropped) {
      this.#gaveUpAt.set(end.proc.name, this.#now);
    }
    const connection = this.#connections.get(serverEnd);
    if (!connection) return;
    this.#forget(serverEnd, connection);
    // A client may have gone on to a new connection, after a reset that only it has seen.
    const hasLeft = this.#latestEnds.get(connection.client) !== serverEnd.other;
    if (connection.timeoutMs === null || hasLeft) return;
    if (end === serverEnd) this.#member(connection.node).closed.push({ connection, at: this.#now });
    const [request] = connection.open;
    if (request === undefined || !serverEnd.isWritable) return;
    const zxid = this.#sessions.zxidOf(connection.id, request.xid);
    this.#judge(connection, this.#debtOf(connection, request, zxid));
  }

  #lookForEphemerals(connection: Connection): void {
    const isHolder = (connection.node.peer?.tree?.ephemeralCountOf(connection.id) ?? 0) > 0;
    if (connection.isHolder && !isHolder) connection.releasedAt = this.#now;
    connection.isHolder = isHolder;
  }

  // ---- what Java would have done ------------------------------------------------------------------

  /** `zxid` is that of the reply; null if nothing tells what the reply waits for. */
  #debtOf(connection: Connection, { xid, op, readAt }: Request, zxid: Zxid | null): Debt {
    const what = `the reply to ${opName(op)}`;
    const turnAt = Math.max(readAt, connection.answeredAt);
    const isLocal = kindOf(op) === "read" && !(connection.isBehindMove && showsState(xid));
    if (isLocal) return { what, dueAt: turnAt, needsLeader: false };
    const appliedAt = zxid === null ? this.#now : this.#appliedAt(connection.node, zxid);
    return { what, dueAt: Math.max(turnAt, appliedAt), needsLeader: true };
  }

  #appliedAt(node: Node, zxid: Zxid): Millis {
    const { applied } = this.#member(node);
    return applied[applied.findLastIndex((each) => each.zxid < zxid) + 1]?.at ?? this.#now;
  }

  // ---- the rules ----------------------------------------------------------------------------------

  /** The frame is written now, or its client has stopped waiting for it. */
  #judge(connection: Connection, { what, dueAt, needsLeader }: Debt): void {
    if (this.#now - dueAt <= PROMPT_MS) return;
    const { node, client, id, timeoutMs } = connection;
    const isHolder = connection.isHolder || connection.releasedAt >= dueAt;
    const owedAt = isHolder ? this.#heardInTime(connection, dueAt) : dueAt;
    const involvesLeader = isHolder || needsLeader;
    if (!this.#isBoundSince(node, owedAt, involvesLeader)) return;
    const allowedMs = PROMPT_MS + (involvesLeader ? this.#soundness.slowMsSince(owedAt) : 0) +
      (isHolder ? this.#relayMs(node) : 0);
    if (this.#now - owedAt <= allowedMs) return;
    this.#violation(
      `a client waits longer than on Java: ${node.name} has kept ${what} from ${client} for ` +
        `${Math.round(this.#now - owedAt)} ms (session ${hex(id)} of ${timeoutMs} ms, ` +
        `${isHolder ? "with" : "without"} an ephemeral)`,
    );
  }

  #judgeClose(connection: Connection, closedAt: Millis): void {
    const { node, client, id } = connection;
    const timeoutMs = connection.timeoutMs ?? 0;
    if (this.#sessions.isEndedByForce(id) || this.#mayHaveMoved(connection)) return;
    // An expiry may be committed long after the silence or the trouble that has caused it.
    const hasExpired = this.#sessions.hasExpired(id);
    const since = hasExpired ? closedAt - 2 * timeoutMs : closedAt - PROMPT_MS;
    const isHolder = connection.isHolder || connection.releasedAt >= since;
    const wasDoomed = wasSilent(connection, since, closedAt);
    // Slow packets that add up to this are a lag, which a member cannot tell from a cut.
    const slowMs = this.#soundness.slowMsSince(closedAt - timeoutMs);
    if (isHolder && slowMs > LAG_SHARE * timeoutMs) return;
    if (wasDoomed || !this.#isBoundSince(node, since, isHolder || hasExpired)) return;
    this.#violation(
      `a client is disconnected, and would not be on Java: ${node.name} has closed ${client} at ` +
        `${Math.round(closedAt)} ms (session ${hex(id)} of ${timeoutMs} ms, ` +
        `${isHolder ? "with" : "without"} an ephemeral)`,
    );
  }

  /** Whether the server has had a reason to believe that the session is at another member. */
  #mayHaveMoved({ node, client, heardAt: [beganAt], open }: Connection): boolean {
    const { tickMs, syncLimit } = this.#cluster;
    // After a Java leader, a write closes a connection that was kept (quorum.md 7.17).
    if (beganAt < node.establishedAt && open.some(({ op }) => kindOf(op) === "write")) return true;
    // An old handshake that reaches the leader late takes the session back, also on Java.
    return (this.#gaveUpAt.get(client) ?? -Infinity) > beganAt - (syncLimit + 1) * tickMs;
  }

  /** A client without an ephemeral needs only a member that serves, however far it lags. */
  #isBoundSince(node: Node, at: Millis, involvesLeader: boolean): boolean {
    const since = at - LATELY_TICKS * this.#cluster.tickMs;
    if (involvesLeader) return this.#soundness.isSoundSince(node, since);
    // A new leader that has lost its quorum may be without the lease of its role (quorum.md 7.15).
    const lacksQuorum = node.roleName === "leading" &&
      !this.#soundness.isSoundSince(node, this.#now);
    return !lacksQuorum && this.#soundness.servesSince(node, since);
  }

  /** That time, or when the holder spoke again if it had been silent for too long by then. */
  #heardInTime({ heardAt, timeoutMs }: Connection, at: Millis): Millis {
    const last = heardAt.findLastIndex((each) => each <= at);
    // It may reach that limit while its extension is on its way.
    const readyAt = at + PROMPT_MS + this.#soundness.slowMsSince(at);
    const isSilent = readyAt - heardAt[last] > SILENT_SHARE * (timeoutMs ?? 0);
    return isSilent ? heardAt[last + 1] ?? this.#now : at;
  }

  /**
   * A Java observer master passes a report on only at its own next PING, and the receipt comes with
   * the PING after that (quorum.md 7.16).
   */
  #relayMs(node: Node): Millis {
    const [master, leader] = this.#soundness.wayToLeader(node);
    return leader === undefined || master.peer instanceof Peer ? 0 : this.#cluster.tickMs;
  }
}

/** Whether a silence that may cost the session has ended in that time, or has lasted until its end. */
function wasSilent(connection: Connection, since: Millis, until: Millis): boolean {
  const { heardAt, passedMoveAt, timeoutMs } = connection;
  return [...heardAt.slice(1), until].some((end, i) => {
    // A client is not to blame for the time in which the server has kept its read.
    const start = passedMoveAt <= end ? Math.max(heardAt[i], passedMoveAt) : heardAt[i];
    return end >= since && end - start > DOOMED_SHARE * (timeoutMs ?? 0);
  });
}
