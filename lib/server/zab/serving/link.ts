// What a leader knows about one learner: the state of its handshake and sync, when it was last
// heard, and which proposal it still has to acknowledge.
//
//   greeting → waiting → offered → agreeing → catchingUp → newLeader → acked → serving
//
// Must agree with Java's LearnerHandler and its SyncLimitCheck (quorum.md 5.2, 6.4, 7.6).

import { Deque } from "../../../base/deque.ts";
import type { Epoch, Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { PACKET_BUFFER_LEAST } from "../../../codec/wire/learner.ts";
import type { Backlog } from "./backlog.ts";
import type { CatchUpPlan } from "./catch_up.ts";
import type { LinkId } from "../election/mesh.ts";

export type LinkStage =
  /** Nothing received yet. */
  | "greeting"
  /** Its info has arrived. It gets the new epoch when a quorum has connected. */
  | "waiting"
  /** LEADERINFO was sent. */
  | "offered"
  /** ACKEPOCH has arrived. Its sync begins when a quorum has accepted the epoch. */
  | "agreeing"
  /** DIFF, TRUNC or SNAP is being sent. */
  | "catchingUp"
  /** NEWLEADER was sent. */
  | "newLeader"
  /** NEWLEADER is acknowledged. UPTODATE follows when the leader serves. */
  | "acked"
  | "serving";

export class LearnerLink {
  readonly link: LinkId;
  readonly remote: string;
  /** Negative until the learner has sent it. Learners without a sid keep a negative one. */
  sid: Sid = -1n;
  isObserver = false;
  stage: LinkStage = "greeting";
  /** From its first packet. */
  acceptedEpoch: Epoch = -1n;
  /** From its ACKEPOCH. */
  lastZxid: Zxid = -1n;
  /** Its tree may have txns above that zxid (leader/unfinished_cuts.ts). */
  mayHaveMore = false;
  /** Its ACK of NEWLEADER counts, but would not mean that a DIFF is on its disk. */
  mayDropDiff = false;
  syncBeganAt: Millis = 0;
  newLeaderSentAt: Millis = 0;
  heardAt: Millis;
  /** Counts as synced until then (quorum.md 7.6). No stall of this process moves it. */
  syncedUntil: Millis;
  plan: CatchUpPlan | null = null;
  /** Its newest snapshot is not ours: what it had before comes back at its next start. */
  isUncovered = false;
  /** Exists from the planning of its sync until it has every commit, at UPTODATE or later. */
  backlog: Backlog | null = null;
  /** While it has a backlog: it needs nothing of our log below this zxid. */
  logNeededFrom: Zxid | null = null;
  /** PINGs sent while it was served, and its answers. It answers each of them, in order. */
  pinged = 0;
  ponged = 0;
  /** When the PINGs were sent that it has not answered. */
  readonly #pingTimes = new Deque<Millis>();
  /** When the latest PING or NEWLEADER was sent that it has answered. */
  followedAt: Millis = -Infinity;
  /** The first PING after each recent stall of this process, and what its answer proves. */
  #afterStalls: { readonly ping: number; readonly until: Millis }[] = [];
  /** What it last reported about its disk and memory. Java's followers report nothing. */
  isDiskLow = false;
  isMemoryLow = false;
  /** Packet data of this length is known to be readable for it, in bytes. */
  takes = PACKET_BUFFER_LEAST;
  /** The proposal that is timed and the newest one, with the times at which they were sent. */
  #owed: Zxid | null = null;
  #owedSince: Millis = 0;
  #newest: Zxid | null = null;
  #newestSince: Millis = 0;

  constructor(link: LinkId, remote: string, now: Millis, syncedUntil: Millis) {
    this.link = link;
    this.remote = remote;
    this.heardAt = now;
    this.syncedUntil = syncedUntil;
  }

  get isServing(): boolean {
    return this.stage === "serving";
  }

  /** Whether it has accepted our epoch. */
  get hasAccepted(): boolean {
    return this.stage === "agreeing" || this.backlog !== null || this.isServing;
  }

  /**
   * Whether PINGs may be sent: not before DIFF, TRUNC or SNAP, and not inside a snapshot (H-L5).
   */
  get mayBePinged(): boolean {
    return this.stage === "newLeader" || this.stage === "acked" || this.stage === "serving";
  }

  /** True while we wait for this learner, not for others or for ourselves. */
  get isAwaited(): boolean {
    return this.stage === "greeting" || this.stage === "offered" || this.stage === "newLeader" ||
      this.stage === "serving";
  }

  /**
   * A PROPOSAL was sent. Only one at a time is timed: the first, then the newest at that moment.
   */
  proposed(zxid: Zxid, now: Millis): void {
    this.#newest = zxid;
    this.#newestSince = now;
    if (this.#owed === null) this.#timeNewest();
  }

  /** It has acknowledged each zxid from `first` to `last`. */
  acked(first: Zxid, last: Zxid): void {
    if (this.#newest !== null && this.#newest >= first && this.#newest <= last) this.#newest = null;
    if (this.#owed !== null && this.#owed >= first && this.#owed <= last) this.#timeNewest();
  }

  #timeNewest(): void {
    this.#owed = this.#newest;
    this.#owedSince = this.#newestSince;
    this.#newest = null;
  }

  get owesNothing(): boolean {
    return this.#owed === null;
  }

  /** The proposal that this learner should have acknowledged by now, or null. */
  overdue(now: Millis, limit: Millis): Zxid | null {
    return now - this.#owedSince > limit ? this.#owed : null;
  }

  /** Starts the time for its ack again, because the proposal is only sent now. */
  sentOnly(now: Millis): void {
    this.#owedSince = now;
    this.#newestSince = now;
  }

  /** It has sent a packet while it is served. */
  countsUntil(time: Millis): void {
    if (time > this.syncedUntil) this.syncedUntil = time;
  }

  /**
   * This process was stalled, and the followers may have elected another leader meanwhile. Only the
   * answer to the next PING shows that this learner is still there now. It then counts `until`.
   */
  doubt(now: Millis, until: Millis): void {
    if (!this.isServing) return;
    const useful = this.#afterStalls.filter((earlier) => earlier.until > now);
    this.#afterStalls = [...useful, { ping: this.pinged + 1, until }];
  }

  /** It is served, and gets a PING. Returns the number of that PING. */
  countPing(now: Millis): number {
    this.#pingTimes.push(now);
    return this.pinged += 1;
  }

  answeredPing(): void {
    this.ponged += 1;
    this.followedAt = this.#pingTimes.shift() ?? this.followedAt;
    while (this.#afterStalls.length > 0 && this.#afterStalls[0].ping <= this.ponged) {
      this.countsUntil(this.#afterStalls[0].until);
      this.#afterStalls.shift();
    }
  }

  /** This process was stalled for `lost` ms, which must not cost the learner its link. */
  forgive(lost: Millis): void {
    this.heardAt += lost;
    this.syncBeganAt += lost;
    this.#owedSince += lost;
    this.#newestSince += lost;
  }
}
