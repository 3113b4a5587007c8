// The interface of zab/leader/leader.ts as data: the events that a leader receives, and its effects.
// Events have happened; effects are orders, which must be carried out in the given order.
//
// The machine does not know the tree, so a request that a learner forwarded leaves it and returns
// as a txn: effect `requests` → requests/prepare.ts → event `proposed`. A sync takes the same way and
// returns as `syncAsked`, so that it keeps its place among the writes.
//
// Must agree with quorum.md 4 to 7 and with Java's Leader and LearnerHandler.

import type { Epoch, SessionId, Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Id } from "../../../codec/records/data.ts";
import type { QuorumPacket, SessionTouch } from "../../../codec/records/quorum.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { MissedForm } from "../serving/backlog.ts";
import type { CatchUpPlan } from "../serving/catch_up.ts";
import type { EarlierSyncs } from "../serving/earlier_syncs.ts";
import type { MembershipChange } from "../changeover.ts";
import type { LinkId } from "../election/mesh.ts";
import type { ZxidRun } from "../../../codec/wire/packets.ts";
import type { MayStandAlone, Membership } from "../quorums.ts";

/** The two epochs on disk (quorum.md 9). */
export type EpochFile = "accepted" | "current";

export interface LeaderOptions {
  readonly sid: Sid;
  /** From the epoch files. */
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  /** The highest epoch that any voter is known to have accepted. The new epoch must be above it. */
  readonly epochFloor: Epoch;
  /** Last zxid of the tree and of the log; −1: the database is untrusted (quorum.md 9.4). */
  readonly lastZxid: Zxid;
  readonly committed: Membership;
  /** A newer membership that a reconfig has proposed, or null. */
  readonly lastSeen: Membership | null;
  /** Text of the last-seen membership, or of the committed one, for NEWLEADER. */
  readonly configText: string;
  /**
   * If the committed membership is the first one and has no version: its text with this version.
   * Else null.
   */
  readonly firstConfigText: ((version: Zxid) => string) | null;
  readonly tickMs: Millis;
  readonly initLimit: number;
  readonly syncLimit: number;
  /** `zookeeper.leader.maxConcurrentSnapSyncs` and `...maxConcurrentDiffSyncs`. */
  readonly snapSyncsMax: number;
  readonly diffSyncsMax: number;
  /** `zookeeper.leader.maxTimeToWaitForEpoch`; −1: off. */
  readonly maxTimeToWaitForEpochMs: Millis;
  /**
   * The last counter of an epoch (quorum.md 7.7). Only tests of the roll-over set a lower one.
   */
  readonly counterMax: bigint;
  /** Memory for the commits that one learner misses during its sync. */
  readonly backlogBytes: number;
  /** Asks the oracle of an ensemble of two voters; null without one. */
  readonly mayStandAlone: MayStandAlone | null;
  /** Shared by the leaderships of one process. */
  readonly earlierSyncs?: EarlierSyncs;
}

/** A client's request that a learner forwarded. */
export interface ForwardedRequest {
  readonly sessionId: SessionId;
  readonly cxid: number;
  readonly op: number;
  /** The record without its header. A view of the chunk that it came in. */
  readonly body: Uint8Array;
  readonly auth: readonly Id[];
}

/** The events of serving/learners.ts, which a leader and an observer master pass on. */
export type LearnersEvent =
  | { readonly type: "linked"; readonly link: LinkId; readonly remote: string }
  /** The link was closed; not sent after our own `drop`. */
  | { readonly type: "unlinked"; readonly link: LinkId }
  | { readonly type: "packet"; readonly link: LinkId; readonly packet: QuorumPacket }
  /** The same as a `packet` for each. */
  | { readonly type: "batch"; readonly link: LinkId; readonly packets: readonly QuorumPacket[] }
  /** The same as a `packet` with an ACK for each zxid. */
  | { readonly type: "acks"; readonly link: LinkId; readonly run: ZxidRun }
  /** The answer to `catchUp`. */
  | { readonly type: "planned"; readonly link: LinkId; readonly plan: CatchUpPlan }
  /** The answer to `stream` and `streamLog`: everything was written. */
  | { readonly type: "streamed"; readonly link: LinkId }
  /** The answer to `revalidate`. */
  | {
    readonly type: "revalidated";
    readonly link: LinkId;
    readonly sessionId: SessionId;
    readonly valid: boolean;
    /** From the leader's answer to a probe, which an observer master passes on. */
    readonly ageMs?: Millis;
  };

export type LeaderEvent =
  /** A learner has sent a REVALIDATE of `PROBE_SESSION`. */
  | { readonly type: "probed"; readonly link: LinkId; readonly isUrgent: boolean }
  /** Replies to this server's clients wait for a lease. */
  | { readonly type: "proofWanted" }
  | LearnersEvent
  /** Sent once, when the quorum port is open. */
  | { readonly type: "started" }
  /** An epoch file is durable. */
  | { readonly type: "saved"; readonly file: EpochFile; readonly epoch: Epoch }
  /** Our own log is durable up to `upTo`. This is the leader's ack. */
  | { readonly type: "durable"; readonly upTo: Zxid }
  /**
   * Txns with the next zxids, from requests/prepare.ts. `change`: the new membership, if one of them
   * is a reconfig.
   */
  | {
    readonly type: "proposed";
    readonly txns: readonly Txn[];
    readonly change: MembershipChange | null;
  }
  /** The last txn of this leader, for the follower that is to win the next election. */
  | { readonly type: "favoured"; readonly sid: Sid; readonly txn: Txn }
  /**
   * A client requests a sync. With a `link`, that learner gets SYNC. Without one, the client is
   * ours, and `synced` answers. Answers have the order of the requests.
   */
  | { readonly type: "syncAsked"; readonly link?: LinkId }
  /** Ask all learners whether they can read packets with this much data. `measured` answers. */
  | { readonly type: "measure"; readonly size: number }
  /**
   * The election received a vote of a voter that is looking for a leader (quorum.md 7.8). A
   * candidate votes for itself.
   */
  | { readonly type: "voterLooks"; readonly sid: Sid; readonly isCandidate: boolean }
  | { readonly type: "time" };

export type LeaderEffect =
  | { readonly type: "packet"; readonly link: LinkId; readonly packet: QuorumPacket }
  /** Send a COMMIT for each zxid. */
  | { readonly type: "commits"; readonly link: LinkId; readonly run: ZxidRun }
  /** Make the epoch durable, then send `saved`. */
  | { readonly type: "save"; readonly file: EpochFile; readonly epoch: Epoch }
  /** Send PROPOSALs to these learners, and append the txns to the log; `durable` answers. */
  | {
    readonly type: "propose";
    readonly txns: Txn[];
    readonly to: readonly { readonly link: LinkId }[];
  }
  /**
   * The txns are committed: apply them, answer our clients, and keep them for later learners.
   * `designated`: after a reconfig, the next leader. If that is another server, this leadership
   * ends (quorum.md 8.6).
   */
  | { readonly type: "commit"; readonly txns: Txn[]; readonly designated: Sid | null }
  /**
   * Plan the sync of this learner, and send `planned` before any other event. `epoch`: our epoch if
   * a snapshot for this learner may be named after it; else null.
   */
  | {
    readonly type: "catchUp";
    readonly link: LinkId;
    readonly peerLastZxid: Zxid;
    readonly epoch: Epoch | null;
    readonly mayHaveMore: boolean;
    readonly mayDropDiff: boolean;
  }
  /** Send DIFF with its txns, TRUNC, or SNAP with the tree, with back-pressure; then `streamed`. */
  | { readonly type: "stream"; readonly link: LinkId; readonly plan: CatchUpPlan }
  /** Send these committed txns from the log on disk, with back-pressure; then `streamed`. */
  | {
    readonly type: "streamLog";
    readonly link: LinkId;
    readonly first: Zxid;
    readonly last: Zxid;
    readonly form: MissedForm;
  }
  /** A quorum has this leader's history, so it serves. The next zxid is (epoch, 1). */
  | { readonly type: "established"; readonly epoch: Epoch }
  /** The first membership now has a version. It is the last-seen one until it is activated. */
  | { readonly type: "named"; readonly configText: string }
  /** Use the last-seen membership from now on, like every learner that has received UPTODATE. */
  | { readonly type: "activate"; readonly configText: string }
  | { readonly type: "requests"; readonly link: LinkId; readonly requests: ForwardedRequest[] }
  /** Update the session and make the link its owner; `revalidated` answers. */
  | {
    readonly type: "revalidate";
    readonly link: LinkId;
    readonly sessionId: SessionId;
    readonly timeoutMs: Millis;
  }
  /** Sessions used at a learner since its last answer to a PING. */
  | { readonly type: "touch"; readonly link: LinkId; readonly sessions: readonly SessionTouch[] }
  /** All learners have answered the latest `measure`, or have disconnected. */
  | { readonly type: "measured" }
  /** Answers the oldest unanswered sync of our own clients. */
  | { readonly type: "synced" }
  /**
   * The learner has our snapshot on disk, and the snapshot covers everything that the learner had.
   */
  | { readonly type: "covered"; readonly link: LinkId }
  /** Close the link; the leader has already forgotten it. */
  | { readonly type: "drop"; readonly link: LinkId; readonly why: string }
  /** The same, but everything sent must arrive first: the learner will reconnect for a SNAP. */
  | { readonly type: "dismiss"; readonly link: LinkId; readonly why: string }
  /** A warning for the log; the link stays open. */
  | { readonly type: "warn"; readonly link: LinkId; readonly text: string }
  /** The leadership has ended: close everything and look for a leader. */
  | { readonly type: "resign"; readonly why: string };

/** The state of a learner for operators. */
export interface LearnerView {
  readonly link: LinkId;
  readonly sid: Sid;
  readonly remote: string;
  readonly isObserver: boolean;
  /** It has acknowledged NEWLEADER and answers in time. */
  readonly isSynced: boolean;
  readonly isVoter: boolean;
}
