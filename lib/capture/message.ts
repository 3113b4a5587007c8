// The results of the decoder: messages (each request, reply, packet, notification and so on) and
// incidents (the course of a session, a write, an election or a learner's sync over several
// messages, and losses). These are the stable fields of `--format jsonl` and of the library;
// output/json.ts writes their JSON.

import type { SessionId, Sid, Zxid } from "../base/ids.ts";
import type { Skipped } from "./packets/link.ts";

/** `words` are four-letter words, `http` is the AdminServer's. */
export const PROTOCOLS = [
  "client",
  "words",
  "election",
  "quorum",
  "tls",
  "http",
  "unknown",
] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export type MessageKind =
  | "connect" // a client's connect request
  | "connected" // the answer to it
  | "request"
  | "reply"
  | "event" // a watch event
  | "word"
  | "text" // the answer to a word
  | "greeting" // the first bytes of an election connection
  | "notification"
  | "packet" // of the learner port
  | "snapshot" // a piece of a SNAP stream
  | "sasl" // an authentication step between servers
  | "tls"
  | "http"
  | "malformed"; // framed like a message, but nothing that any version sends

/** How {@link Message.bytes} are laid out; output/fields.ts reads them. */
export type Layout =
  | { readonly of: "connectRequest" }
  | { readonly of: "connectResponse" }
  | { readonly of: "request" }
  /** `op` is that of the request; null when the request was not captured. */
  | { readonly of: "reply"; readonly op: number | null }
  | { readonly of: "greeting" }
  | { readonly of: "notification" }
  | { readonly of: "packet"; readonly from: "leader" | "learner" }
  | { readonly of: "auth" }
  | { readonly of: "snapshot"; readonly part: SnapshotPartName }
  | { readonly of: "text" }
  | { readonly of: "tls" }
  | { readonly of: "raw" };

export type SnapshotPartName =
  | "sessionCount"
  | "session"
  | "aclCount"
  | "acl"
  | "node"
  | "end"
  | "signature";

/** One operation of a multi. */
export interface MessagePart {
  readonly op: string;
  readonly path: string;
}

export interface Message {
  readonly type: "message";
  /** Counts from 1 in the order of the capture. */
  readonly n: number;
  /** Nanoseconds after the first packet of the capture. */
  readonly time: number;
  /** Counts from 1 in order of appearance. */
  readonly connection: number;
  readonly protocol: Protocol;
  /** `address:port`, IPv6 in brackets. */
  readonly from: string;
  readonly to: string;
  /** `up`: from the side that dialled (client, learner) to the other. */
  readonly direction: "up" | "down";
  /** Server ids of the ends, if they are known at that time. */
  readonly fromSid: Sid | null;
  readonly toSid: Sid | null;
  readonly kind: MessageKind;
  /** Name of the op, packet type, state or word. */
  readonly name: string;
  /** Bytes on the wire, including the length prefix, and how many of them the capture lacks. */
  readonly size: number;
  readonly lost: number;
  readonly xid: number | null;
  readonly session: SessionId | null;
  readonly zxid: Zxid | null;
  readonly path: string | null;
  /** Of a multi, of its reply, and of the packets that carry it. */
  readonly parts?: readonly MessagePart[];
  /** Error code of a reply; 0 is OK. */
  readonly error: number | null;
  /** Reply: nanoseconds since its request. Event: since the watch was armed. */
  readonly latency: number | null;
  /** Reply: its request. Event: the request that armed the watch. */
  readonly about: number | null;
  /** More text for the message's line. */
  readonly note: string;
  readonly layout: Layout;
  /** A copy of the captured bytes of the message, including the length prefix. */
  readonly bytes: Uint8Array;
}

interface IncidentBase {
  /** When the incident was found, in nanoseconds after the first packet. */
  readonly time: number;
}

/** A connection whose protocol has been recognised, or that is over. */
export interface ConnectionIncident extends IncidentBase {
  readonly type: "connection";
  readonly what: "recognised" | "closed";
  readonly connection: number;
  readonly protocol: Protocol;
  readonly from: string;
  readonly to: string;
  /** Closed: fin, reset, replaced, idle, end of capture. Recognised: by which message. */
  readonly why: string;
  /** What went wrong with a closed connection, such as "refused"; null if nothing did. */
  readonly fate: string | null;
  readonly messages: number;
  readonly bytes: number;
  readonly lost: number;
  /** These are late bytes of a connection that was already reported as reset. */
  readonly isContinued?: true;
}

/** Bytes that the capture lacks, or that could not be read. */
export interface LossIncident extends IncidentBase {
  readonly type: "loss";
  readonly connection: number;
  readonly protocol: Protocol;
  readonly from: string;
  readonly to: string;
  /**
   * `not captured` and `cut` are missing; `unreadable` were captured, but no whole message has
   * them.
   */
  readonly why: "not captured" | "cut" | "unreadable";
  readonly bytes: number;
}

export interface SessionIncident extends IncidentBase {
  readonly type: "session";
  readonly session: SessionId;
  readonly what:
    | "opened"
    | "resumed" // on the server it was on before, or that server is not known
    | "moved"
    | "refused" // the server does not know it, or the password was wrong
    | "closing" // by its client
    | "closed"
    | "expired"; // by the leader
  readonly client: string | null;
  readonly server: string | null;
  readonly sid: Sid | null;
  readonly timeoutMs: number | null;
  readonly zxid: Zxid | null;
  /** Nanoseconds that the server took to answer the connect request. */
  readonly latency: number | null;
  readonly note: string;
  /** A proxy passes on a step that was reported for its other side. */
  readonly isRelayed?: boolean;
}

/** One step of a write at one follower or observer; times as elsewhere, null when not seen. */
export interface WriteHop {
  readonly sid: Sid | null;
  readonly to: string;
  readonly proposed: number | null;
  readonly acked: number | null;
  readonly committed: number | null;
}

export interface WriteIncident extends IncidentBase {
  readonly type: "write";
  readonly zxid: Zxid;
  readonly session: SessionId;
  readonly cxid: number;
  readonly op: string;
  readonly path: string | null;
  /** Of a multi. */
  readonly parts?: readonly MessagePart[];
  /** Error code of an error transaction; 0 for a change. */
  readonly error: number;
  /** Client to server; server to leader; leader to members; server to client. */
  readonly requested: number | null;
  readonly forwarded: number | null;
  readonly forwardedBy: Sid | null;
  readonly hops: readonly WriteHop[];
  readonly replied: number | null;
  /** The same write as it was reported before, when some of its steps were still to come. */
  readonly updates?: WriteIncident;
}

export interface ElectionVote {
  readonly sid: Sid | null;
  readonly from: string;
  readonly state: string;
  readonly leader: Sid;
  readonly zxid: Zxid;
  readonly peerEpoch: bigint;
  readonly time: number;
}

export interface ElectionIncident extends IncidentBase {
  readonly type: "election";
  readonly round: bigint;
  readonly from: number;
  readonly leader: Sid | null;
  /** Each vote that differs from the previous one of the same server, in order. */
  readonly votes: readonly ElectionVote[];
  /** Sids that ended with the leader's vote. */
  readonly supporters: readonly Sid[];
  readonly why: string;
  /** Without a leader: the first vote of each server that still looked, and when these voted. */
  readonly unanswered?: {
    readonly votes: readonly ElectionVote[];
    readonly from: number;
    readonly until: number;
  };
  /** The winner looked for a leader again before this round had settled. */
  readonly isVoid?: true;
  /** Those who looked for a leader were told of one that already had its quorum. */
  readonly isInquiry?: true;
  /** The votes did not show the result, so the round may have ended before `time`. */
  readonly isSeenLate?: true;
}

export interface SyncIncident extends IncidentBase {
  readonly type: "sync";
  readonly connection: number;
  readonly sid: Sid | null;
  readonly role: "follower" | "observer";
  readonly leader: string;
  readonly kind: "DIFF" | "TRUNC" | "SNAP" | null;
  /** The learner's last zxid, and the zxid in the first sync packet. */
  readonly learnerZxid: Zxid | null;
  readonly zxid: Zxid | null;
  readonly epoch: bigint | null;
  readonly proposals: number;
  readonly firstZxid: Zxid | null;
  readonly lastZxid: Zxid | null;
  readonly bytes: number;
  readonly snapshotNodes: number;
  readonly snapshotSessions: number;
  readonly lost: number;
  /** Times of the steps; null when not seen. */
  readonly started: number;
  readonly synced: number | null;
  readonly newLeader: number | null;
  readonly acked: number | null;
  readonly upToDate: number | null;
  readonly outcome: "complete" | "broken off" | "under way";
}

export interface EpochIncident extends IncidentBase {
  readonly type: "epoch";
  readonly epoch: bigint;
  readonly leader: Sid | null;
  readonly at: string;
  readonly what: "proposed" | "established";
}

/** Facts of a TLS handshake, from its open part. */
export interface TlsIncident extends IncidentBase {
  readonly type: "tls";
  readonly connection: number;
  readonly from: string;
  readonly to: string;
  readonly what: "client hello" | "server hello" | "certificate" | "alert" | "encrypted";
  readonly version: string | null;
  readonly cipher: string | null;
  readonly serverName: string | null;
  readonly protocols: readonly string[];
  readonly note: string;
}

/** Something that went wrong. Findings are made at the end of a capture. */
export interface Finding extends IncidentBase {
  readonly type: "finding";
  readonly what:
    | "no leader"
    | "leader change"
    | "no answer"
    | "failed sync"
    | "repeated sync"
    | "follower left"
    | "slow member"
    | "large packet"
    | "expired session"
    | "reconnect loop"
    | "herd"
    | "busy session"
    | "duplicate id"
    | "different members"
    | "wrong protocol"
    | "TLS failed"
    | "login failed"
    | "unreachable member"
    | "unreachable server"
    | "not acknowledged"
    | "not read"
    | "packet loss"
    | "not joined"
    | "not serving"
    | "closed before a reply"
    | "closed connection"
    | "error reply"
    | "separate servers"
    | "different trees"
    | "two leaders"
    | "deadlock"
    | "full counter"
    | "disabled word"
    | "rolling restart"
    | "session leak"
    | "watch leak"
    | "polling loop"
    | "deleted in use"
    | "vanished registration"
    | "stuck lock"
    | "large listing"
    | "flapping registration"
    | "growing znode";
  /** A word for programs, where a kind has several causes: "cut off". */
  readonly cause: string | null;
  readonly severity: "critical" | "warning" | "notice";
  /** When it happened. */
  readonly from: number;
  readonly until: number;
  /** What the capture shows. */
  readonly text: string;
  /** A likely reason, which the capture cannot prove. */
  readonly guess: string | null;
  /** What to look at next. */
  readonly check: string | null;
  /** What its messages have in common, besides their time. */
  readonly sid: Sid | null;
  readonly session: SessionId | null;
  readonly address: string | null;
  readonly path: string | null;
  /** Arguments of `zkpeer decode` that show these messages. */
  readonly filter: readonly string[];
}

/** What several messages mean together, or what the capture lacks. */
export type Incident =
  | ConnectionIncident
  | LossIncident
  | SessionIncident
  | WriteIncident
  | ElectionIncident
  | SyncIncident
  | EpochIncident
  | TlsIncident
  | Finding;

/** @deprecated Use {@link Incident}. */
export type Story = Incident;

export type Decoded = Message | Incident;

/** Facts about the capture. */
export interface CaptureFacts {
  /** Wall clock of the first packet, nanoseconds since 1970. */
  readonly origin: bigint;
  /** Time of the last packet, nanoseconds after the first. */
  readonly end: number;
  readonly packets: number;
  readonly bytes: number;
  readonly connections: number;
  readonly messages: number;
  /** Payload bytes that were captured. */
  readonly payload: number;
  /**
   * Payload bytes that were not captured, that are part of no whole message, and of other
   * protocols.
   */
  readonly lost: number;
  readonly unreadable: number;
  readonly unknown: number;
  /** Packets that were passed over, by reason. */
  readonly skipped: ReadonlyMap<Skipped, number>;
  /** Bytes of an unfinished last record of the file. */
  readonly leftOver: number;
  /** Payload bytes of TLS connections that have ended. */
  readonly encrypted: number;
  /** A connection between a leader and a learner was read to its end or to that of the capture. */
  readonly hasQuorum: boolean;
  /** How many such connections. */
  readonly quorumLinks: number;
  /** Replies have zxids, and all are of epoch 0, which only a standalone server has. */
  readonly isStandalone: boolean;
  /** How many connections of clients could be read. */
  readonly clientConnections: number;
  /** A file ends within a packet, or could not be read. */
  readonly isPartial: boolean;
  /** Worst first; empty until the capture has ended. */
  readonly findings: readonly Finding[];
}

/** Begins the note of the reply to a failed multi, whose header has no error. */
export const PART_FAILED = "but a part failed with";
