// The results of the decoder: messages (each request, reply, packet, notification and so on) and
// incidents (the course of a session, a write, an election or a learner's sync over several
// messages, and losses). These are the stable fields of `--format jsonl` and of the library;
// output/json.ts writes their JSON.

import type { SessionId, Sid, Zxid } from "../../base/ids.ts";
import type { StateReport } from "../../server/usage/state/report.ts";
import type { HostTable } from "./host_rows.ts";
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
/** What a connection speaks. */
export type Protocol = (typeof PROTOCOLS)[number];

/** What a captured message is. */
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

/** The parts of the snapshot that follows SNAP. */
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
  /** The name of the op. */
  readonly op: string;
  /** The path of its znode. */
  readonly path: string;
}

/** One message of a capture. `spansOf` and `jsonOf` give all its fields. */
export interface Message {
  /** Tells it from the incidents. */
  readonly type: "message";
  /** Counts from 1 in the order of the capture. */
  readonly n: number;
  /** Nanoseconds after the first packet of the capture. */
  readonly time: number;
  /** Counts from 1 in order of appearance. */
  readonly connection: number;
  /** What its connection speaks. */
  readonly protocol: Protocol;
  /** `address:port`, IPv6 in brackets. */
  readonly from: string;
  /** The receiver, written like `from`. */
  readonly to: string;
  /** `up`: from the side that dialled (client, learner) to the other. */
  readonly direction: "up" | "down";
  /** Server ids of the ends, if they are known at that time. */
  readonly fromSid: Sid | null;
  /** The server id of the receiver. */
  readonly toSid: Sid | null;
  /** What it is. */
  readonly kind: MessageKind;
  /** Name of the op, packet type, state or word. */
  readonly name: string;
  /** Bytes on the wire, including the length prefix, and how many of them the capture lacks. */
  readonly size: number;
  /** How many of its bytes the capture lacks. */
  readonly lost: number;
  /** The xid of a request or reply. */
  readonly xid: number | null;
  /** The session that it belongs to, if that is known. */
  readonly session: SessionId | null;
  /** The zxid that it carries. */
  readonly zxid: Zxid | null;
  /** The znode that it is about. */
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
  /** How its bytes are to be read. */
  readonly layout: Layout;
  /** A copy of the captured bytes of the message, including the length prefix. */
  readonly bytes: Uint8Array;
}

/** What all incidents have. */
export interface IncidentBase {
  /** When the incident was found, in nanoseconds after the first packet. */
  readonly time: number;
}

/** A connection whose protocol has been recognised, or that is over. */
export interface ConnectionIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "connection";
  /** What happened. */
  readonly what: "recognised" | "closed";
  /** The number of the connection, as in its messages. */
  readonly connection: number;
  /** What the connection speaks. */
  readonly protocol: Protocol;
  /** The side that dialled, as `address:port`. */
  readonly from: string;
  /** The other side. */
  readonly to: string;
  /** Closed: fin, reset, replaced, idle, end of capture. Recognised: by which message. */
  readonly why: string;
  /** What went wrong with a closed connection, such as "refused"; null if nothing did. */
  readonly fate: string | null;
  /** How many messages it has carried. */
  readonly messages: number;
  /** How many bytes it has carried. */
  readonly bytes: number;
  /** How many bytes the capture lacks. */
  readonly lost: number;
  /** These are late bytes of a connection that was already reported as reset. */
  readonly isContinued?: true;
}

/** Bytes that the capture lacks, or that could not be read. */
export interface LossIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "loss";
  /** The number of the connection, as in its messages. */
  readonly connection: number;
  /** What the connection speaks. */
  readonly protocol: Protocol;
  /** The sender, as `address:port`. */
  readonly from: string;
  /** The receiver. */
  readonly to: string;
  /**
   * `not captured` and `cut` are missing; `unreadable` were captured, but no whole message has
   * them.
   */
  readonly why: "not captured" | "cut" | "unreadable";
  /** How many bytes. */
  readonly bytes: number;
}

/** A step in the life of a session. */
export interface SessionIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "session";
  /** The id of the session. */
  readonly session: SessionId;
  /** What happened. */
  readonly what:
    | "opened"
    | "resumed" // on the server it was on before, or that server is not known
    | "moved"
    | "refused" // the server does not know it, or the password was wrong
    | "closing" // by its client
    | "closed"
    | "expired"; // by the leader
  /** The client, as `address:port`. */
  readonly client: string | null;
  /** The server, as `address:port`. */
  readonly server: string | null;
  /** The id of that server. */
  readonly sid: Sid | null;
  /** The session timeout. */
  readonly timeoutMs: number | null;
  /** The zxid that belongs to this step, if one was seen. */
  readonly zxid: Zxid | null;
  /** Nanoseconds that the server took to answer the connect request. */
  readonly latency: number | null;
  /** More text for people. */
  readonly note: string;
  /** A proxy passes on a step that was reported for its other side. */
  readonly isRelayed?: boolean;
}

/** One step of a write at one follower or observer; times as elsewhere, null when not seen. */
export interface WriteHop {
  /** The id of the learner. */
  readonly sid: Sid | null;
  /** The address of the learner. */
  readonly to: string;
  /** When the leader sent it the proposal. */
  readonly proposed: number | null;
  /** When it acknowledged. */
  readonly acked: number | null;
  /** When the leader sent it the commit. */
  readonly committed: number | null;
}

/** The way of one write through the ensemble. A time is null if its step was not seen. */
export interface WriteIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "write";
  /** The zxid of its txn. */
  readonly zxid: Zxid;
  /** The session that wrote. */
  readonly session: SessionId;
  /** The xid of the client's request. */
  readonly cxid: number;
  /** The name of the op. */
  readonly op: string;
  /** The path of its znode. */
  readonly path: string | null;
  /** Of a multi. */
  readonly parts?: readonly MessagePart[];
  /** Error code of an error transaction; 0 for a change. */
  readonly error: number;
  /** Client to server; server to leader; leader to members; server to client. */
  readonly requested: number | null;
  /** When a learner forwarded it to the leader. */
  readonly forwarded: number | null;
  /** The id of that learner. */
  readonly forwardedBy: Sid | null;
  /** Its steps at each learner. */
  readonly hops: readonly WriteHop[];
  /** When the client got the reply. */
  readonly replied: number | null;
  /** The same write as it was reported before, when some of its steps were still to come. */
  readonly updates?: WriteIncident;
}

/** One vote of an election. */
export interface ElectionVote {
  /** The id of the sender. */
  readonly sid: Sid | null;
  /** The address of the sender. */
  readonly from: string;
  /** The state of the sender, such as LOOKING. */
  readonly state: string;
  /** The server that it votes for. */
  readonly leader: Sid;
  /** The last zxid of that server. */
  readonly zxid: Zxid;
  /** The current epoch of that server. */
  readonly peerEpoch: bigint;
  /** When it was sent. */
  readonly time: number;
}

/** One round of an election. */
export interface ElectionIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "election";
  /** The `electionEpoch` of its notifications. */
  readonly round: bigint;
  /** When it began. */
  readonly from: number;
  /** The winner; null if there is none. */
  readonly leader: Sid | null;
  /** Each vote that differs from the previous one of the same server, in order. */
  readonly votes: readonly ElectionVote[];
  /** Sids that ended with the leader's vote. */
  readonly supporters: readonly Sid[];
  /** The reason for the result, in words. */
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

/** A leader brings a learner up to date. */
export interface SyncIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "sync";
  /** The number of the connection, as in its messages. */
  readonly connection: number;
  /** The id of the learner. */
  readonly sid: Sid | null;
  /** What the learner joins as. */
  readonly role: "follower" | "observer";
  /** The address of the leader. */
  readonly leader: string;
  /** The first packet of the sync; null if it was not seen. */
  readonly kind: "DIFF" | "TRUNC" | "SNAP" | null;
  /** The learner's last zxid, and the zxid in the first sync packet. */
  readonly learnerZxid: Zxid | null;
  /** The zxid in the first packet of the sync. */
  readonly zxid: Zxid | null;
  /** The epoch that the learner joins. */
  readonly epoch: bigint | null;
  /** How many txns the leader sent. */
  readonly proposals: number;
  /** The zxid of the first of them. */
  readonly firstZxid: Zxid | null;
  /** The zxid of the last of them. */
  readonly lastZxid: Zxid | null;
  /** How many bytes the sync took. */
  readonly bytes: number;
  /** How many znodes the snapshot had. */
  readonly snapshotNodes: number;
  /** How many sessions the snapshot had. */
  readonly snapshotSessions: number;
  /** How many bytes the capture lacks. */
  readonly lost: number;
  /** Times of the steps; null when not seen. */
  readonly started: number;
  /** When DIFF, TRUNC or SNAP was sent. */
  readonly synced: number | null;
  /** When NEWLEADER was sent. */
  readonly newLeader: number | null;
  /** When the learner acknowledged it. */
  readonly acked: number | null;
  /** When UPTODATE was sent. */
  readonly upToDate: number | null;
  /** How far the sync came. */
  readonly outcome: "complete" | "broken off" | "under way";
}

/** A leader begins an epoch. */
export interface EpochIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "epoch";
  /** The number of the epoch. */
  readonly epoch: bigint;
  /** The id of the leader. */
  readonly leader: Sid | null;
  /** The address of the leader. */
  readonly at: string;
  /** What happened. */
  readonly what: "proposed" | "established";
}

/** Facts of a TLS handshake, from its open part. */
export interface TlsIncident extends IncidentBase {
  /** The kind of incident. */
  readonly type: "tls";
  /** The number of the connection, as in its messages. */
  readonly connection: number;
  /** The sender, as `address:port`. */
  readonly from: string;
  /** The receiver. */
  readonly to: string;
  /** What happened. */
  readonly what: "client hello" | "server hello" | "certificate" | "alert" | "encrypted";
  /** The version of TLS. */
  readonly version: string | null;
  /** The cipher suite. */
  readonly cipher: string | null;
  /** The name that the client asks for (SNI). */
  readonly serverName: string | null;
  /** The application protocols that it names (ALPN). */
  readonly protocols: readonly string[];
  /** More text for people. */
  readonly note: string;
}

/** Something that went wrong. Findings are made at the end of a capture. */
export interface Finding extends IncidentBase {
  /** The kind of incident. */
  readonly type: "finding";
  /** The kind of finding. */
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
    | "ephemeral leak"
    | "large znode"
    | "large listing"
    | "flapping registration"
    | "growing znode";
  /** A word for programs, where a kind has several causes: "cut off". */
  readonly cause: string | null;
  /** How bad it is. */
  readonly severity: "critical" | "warning" | "notice";
  /** When it happened. */
  readonly from: number;
  /** When it was over. */
  readonly until: number;
  /** What the capture shows. */
  readonly text: string;
  /** A likely reason, which the capture cannot prove. */
  readonly guess: string | null;
  /** What to look at next. */
  readonly check: string | null;
  /** What its messages have in common, besides their time. */
  readonly sid: Sid | null;
  /** The session of its messages. */
  readonly session: SessionId | null;
  /** The address of its messages. */
  readonly address: string | null;
  /** The path of its messages. */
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

/** What the decoder yields. `type` says which it is. */
export type Decoded = Message | Incident;

/** Facts about the capture. */
export interface CaptureFacts {
  /** Wall clock of the first packet, nanoseconds since 1970. */
  readonly origin: bigint;
  /** Time of the last packet, nanoseconds after the first. */
  readonly end: number;
  /** The most that a packet was older than one before it, in nanoseconds. */
  readonly backwards?: number;
  /** How many packets were read. */
  readonly packets: number;
  /** The bytes of these packets. */
  readonly bytes: number;
  /** How many TCP connections were seen. */
  readonly connections: number;
  /** How many messages were decoded. */
  readonly messages: number;
  /** Payload bytes that were captured. */
  readonly payload: number;
  /**
   * Payload bytes that were not captured, that are part of no whole message, and of other
   * protocols.
   */
  readonly lost: number;
  /** Payload bytes that are part of no whole message. */
  readonly unreadable: number;
  /** Payload bytes of other protocols. */
  readonly unknown: number;
  /** Those of them on a client or quorum port, in connections whose beginning was not captured. */
  readonly unrecognised?: number;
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
  /** Queues, what piles up and what is large. Null until the end, and if no znode was seen. */
  readonly state?: StateReport | null;
  /** The capture names more znodes than the decoder keeps. */
  readonly isStatePartial?: boolean;
  /** Worst first; empty until the capture has ended. */
  readonly findings: readonly Finding[];
  /** What each client host has sent and received, also under TLS. Empty until the end. */
  readonly hosts?: HostTable;
}

/** Begins the note of the reply to a failed multi, whose header has no error. */
export const PART_FAILED = "but a part failed with";
