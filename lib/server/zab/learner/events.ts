// The interface of zab/learner/learner.ts as data: the events that a follower or observer receives, and its
// effects, which must be carried out in the given order.
//
// Must agree with quorum.md 4 to 7 and with Java's Learner, Follower and Observer.

import type { Epoch, SessionId, Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { ZxidRun } from "../../../codec/wire/packets.ts";
import type { EpochFile } from "../leader/events.ts";

export interface LearnerOptions {
  readonly sid: Sid;
  /** True: OBSERVERINFO, INFORM, and no acks of proposals. */
  readonly isObserver: boolean;
  /**
   * An observer that tells no epoch and no version of a membership. No release counts its ACKEPOCH,
   * not even one that counts observers (ZOOKEEPER-2959).
   */
  readonly isUnlisted?: boolean;
  /** From the epoch files. */
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  /**
   * Last zxid of tree and log, which must be equal; −1: the database is untrusted (quorum.md 9.4).
   */
  readonly lastZxid: Zxid;
  /** The zxid to report to the leader instead; 0 requests a whole snapshot. */
  readonly reportedZxid?: Zxid;
  /** The current epoch to report instead. A leader with an older one refuses this learner. */
  readonly reportedEpoch?: Epoch;
  /** The disk may have no snapshot, and a log without one cannot be read. */
  readonly isEmpty?: boolean;
  /** Version of the committed membership; 0 for a static one. */
  readonly configVersion: Zxid;
  readonly tickMs: Millis;
  readonly initLimit: number;
  readonly syncLimit: number;
  /** False: nothing is logged. Only allowed for an observer with `syncEnabled=false`. */
  readonly logs: boolean;
  /** For an observer that a reconfig could promote: whether it votes under this membership. */
  readonly votesUnder?: (configText: string) => boolean;
}

export type LearnerEvent =
  /** Connected to the leader's quorum port. */
  | { readonly type: "linked" }
  | { readonly type: "packet"; readonly packet: QuorumPacket }
  /** The same as a `packet` for each. */
  | { readonly type: "batch"; readonly packets: readonly QuorumPacket[] }
  /** The same as a COMMIT packet for each zxid. */
  | { readonly type: "commits"; readonly run: ZxidRun }
  /** An epoch file is durable. */
  | { readonly type: "saved"; readonly file: EpochFile; readonly epoch: Epoch }
  /** The answer to `announce`. */
  | { readonly type: "announced"; readonly epoch: Epoch }
  /** The stream after a SNAP was read completely into a new tree, including the signature. */
  | { readonly type: "snapshotReceived" }
  /** The answer to `truncate`: the last zxid of log and tree now. */
  | { readonly type: "truncated"; readonly lastZxid: Zxid }
  /** The answer to `saveSnapshot`: a snapshot of the tree is durable. */
  | { readonly type: "snapshotSaved" }
  /** Our log is durable up to `upTo`. Acks are only sent for this. */
  | { readonly type: "durable"; readonly upTo: Zxid }
  /** A sync was forwarded to the leader; `synced` answers. Other requests need no event. */
  | { readonly type: "syncAsked" }
  /** A client wants to resume a session; only the leader knows whether that is possible. */
  | { readonly type: "revalidate"; readonly sessionId: SessionId; readonly timeoutMs: Millis }
  | { readonly type: "time" };

export type LearnerEffect =
  /** Send an ACK for each zxid. */
  | { readonly type: "acks"; readonly run: ZxidRun }
  | { readonly type: "packet"; readonly packet: QuorumPacket }
  /** Make the epoch durable, then send `saved`. */
  | { readonly type: "save"; readonly file: EpochFile; readonly epoch: Epoch }
  /** Make durable that txns of this epoch may follow in the log, then send `announced`. */
  | { readonly type: "announce"; readonly epoch: Epoch }
  /** A snapshot follows on the link: read it into a new tree; `snapshotReceived` answers. */
  | { readonly type: "receiveSnapshot"; readonly zxid: Zxid }
  /** Remove everything above this zxid from log, snapshots and tree; `truncated` answers. */
  | { readonly type: "truncate"; readonly to: Zxid }
  /** Write the tree to disk and flush it; `snapshotSaved` answers. */
  | { readonly type: "saveSnapshot"; readonly zxid: Zxid }
  /** Append to the log; `durable` answers. */
  | { readonly type: "log"; readonly txns: Txn[] }
  /**
   * The txns are committed: apply them. `isServing`: through the server, so that clients see them;
   * before that, directly to the tree.
   */
  | { readonly type: "commit"; readonly txns: Txn[]; readonly isServing: boolean }
  /** A membership was proposed but not committed: it is the last-seen one. */
  | { readonly type: "configSeen"; readonly text: string }
  /**
   * A membership was committed. `leader`: the designated leader; null when the membership came with
   * NEWLEADER. The owner decides whether that ends the role (quorum.md 8.5).
   */
  | {
    readonly type: "configCommitted";
    readonly text: string;
    readonly leader: Sid | null;
    readonly zxid: Zxid;
  }
  /**
   * Synced with the leader: accept clients. The current vote contains this epoch from now on
   * (quorum.md 3.6).
   */
  | { readonly type: "serve"; readonly epoch: Epoch }
  /** Answer a PING: the same zxid, and the sessions used since the last one. */
  | { readonly type: "pong"; readonly zxid: Zxid }
  | {
    readonly type: "revalidated";
    readonly sessionId: SessionId;
    readonly valid: boolean;
    /** Only from a leader that tells how long ago a quorum has followed it (quorum.md 7.16). */
    readonly ageMs?: Millis;
  }
  /** Answers the oldest unanswered sync. */
  | { readonly type: "synced" }
  /** Ask the leader something, and call `Learner.answered` when it has answered. */
  | { readonly type: "probe" }
  /** A warning for the log; the link stays open. */
  | { readonly type: "warn"; readonly text: string }
  /**
   * The role has ended: close the link and look for a leader. `needsSnapshot`: what the leader sent
   * does not connect to our history, and it would send the same again.
   */
  | { readonly type: "leave"; readonly why: string; readonly needsSnapshot: boolean };
