// Notes what happens on one connection between a leader and a learner, in a few numbers.

import type { Zxid } from "../../../../base/ids.ts";
import { PacketType } from "../../../../codec/txn/opcodes.ts";
import type { Connection } from "../../connection.ts";
import { i32, i64 } from "../../packets/bytes.ts";
import type { Piece } from "../../packets/piece.ts";
import { type LinkEnd, linkEndOf } from "./link_end.ts";
import { Waits } from "./waits.ts";

/** A leader pings twice a tick, and the usual tick has two seconds. */
const USUAL_PING_NS = 1e9;
/** A busy link hides its pings. Three of these are still well above the usual time between two. */
const ENCRYPTED_PING_MIN_NS = 0.7e9;
const USUAL_SIZE = 2000;
const SILENCE_MIN_NS = 300e6;

export class Link {
  readonly conn: Connection;
  isObserver = false;
  /** The capture shows the beginning of a sync. */
  hasSync = false;
  /** The last packet of an unfinished sync. */
  step = 0;
  epoch = -1;
  /** The newest epoch that the learner had accepted before. */
  acceptedEpoch = -1;
  /** The last packet that was much larger than all before it. */
  large: { readonly size: number; readonly time: number; readonly isLearner: boolean } | null =
    null;
  /** Since when the learner is known to serve. */
  serving = Infinity;
  /** The zxid to which the sync has brought it, and the counter of the last proposal after that. */
  syncedTo: Zxid = 0n;
  lastCounter = 0;
  firstCommit = Infinity;
  lastCommit = -Infinity;
  /** The counter of that commit. */
  committed = 0;
  /** When the leader last committed a reconfig. */
  reconfigured = -Infinity;
  /** When the learner acknowledged a proposal after which no commit has come; else NaN. */
  uncommitted = NaN;
  /** One proposal and one ping at a time are timed. */
  readonly acks = new Waits();
  readonly pings = new Waits();
  #proposal = 0;
  #proposed = NaN;
  #pinged = NaN;
  #firstPing = NaN;
  #pingCount = 0;
  #pingEvery = USUAL_PING_NS;
  #end: LinkEnd | null = null;

  constructor(conn: Connection) {
    this.conn = conn;
  }

  /** A link under TLS. The times of its records stand for those of its pings. */
  static encrypted(conn: Connection, epoch: number): Link {
    const link = new Link(conn);
    const { began, leaderHeard, learnerHeard } = link.end;
    link.epoch = epoch;
    link.serving = began;
    // Half of the records are the leader's. On an idle link, each of them is a ping.
    link.#pingCount = conn.messages / 2;
    link.#pingEvery = Math.max(ENCRYPTED_PING_MIN_NS, (leaderHeard - began) / link.#pingCount);
    if (leaderHeard > learnerHeard) link.#pinged = Math.max(began, learnerHeard);
    return link;
  }

  /** Read it only when the capture is over. */
  get end(): LinkEnd {
    return this.#end ??= linkEndOf(this.conn);
  }

  /** A side that sends nothing for this long has missed several pings. */
  get silenceMax(): number {
    return Math.max(SILENCE_MIN_NS, 3 * this.#pingEvery);
  }

  /** Whether enough pings were seen to know how often they come. */
  get knowsPings(): boolean {
    return this.#pingCount > 2;
  }

  /** The time of the proposal that waits for its ACK, or NaN. */
  get proposed(): number {
    return this.#proposed;
  }

  /** The time of the oldest ping without an answer, or NaN. */
  get pinged(): number {
    return this.#pinged;
  }

  packet(isLearner: boolean, type: number, { bytes, start, size, time }: Piece): void {
    if (size > 2 * (this.large?.size ?? USUAL_SIZE)) this.large = { size, time, isLearner };
    if (this.serving === Infinity) this.#joining(isLearner, type, i32(bytes, start + 4), time);
    if (type === PacketType.DIFF || type === PacketType.SNAP) this.syncedTo = i64(bytes, start + 4);
    if (this.serving === Infinity) return;
    switch (type) {
      case PacketType.PROPOSAL:
        this.lastCounter = i32(bytes, start + 8);
        if (!Number.isNaN(this.#proposed)) return;
        this.#proposal = i32(bytes, start + 8);
        this.#proposed = time;
        return;
      case PacketType.ACK: {
        const ahead = (i32(bytes, start + 8) - this.#proposal) | 0;
        if (ahead === 0) this.acks.add(this.#proposed, time);
        const isOpen = ahead === 0 && this.#proposed > this.lastCommit;
        if (isOpen && Number.isNaN(this.uncommitted)) this.uncommitted = time;
        if (ahead >= 0) this.#proposed = NaN;
        return;
      }
      case PacketType.COMMIT:
        if (time < this.firstCommit) this.firstCommit = time;
        return this.#commit(i32(bytes, start + 8), time);
      case PacketType.COMMITANDACTIVATE:
        this.reconfigured = time;
        return this.#commit(i32(bytes, start + 8), time);
      case PacketType.INFORM:
        this.isObserver = true;
        return;
      case PacketType.PING:
        return this.#ping(isLearner, time);
    }
  }

  /** Counts a proposal and a ping that still wait for their answers, unless the capture may lack that. */
  finish(): void {
    const { lost, heard, clientSide } = this.conn;
    if (lost > 0) return;
    this.acks.add(this.#proposed, heard[clientSide], true);
    this.pings.add(this.#pinged, heard[clientSide], true);
  }

  #commit(counter: number, time: number): void {
    this.lastCommit = time;
    this.committed = counter;
    this.uncommitted = NaN;
  }

  #ping(isAnswer: boolean, time: number): void {
    if (isAnswer) {
      if (this.conn.lost === 0) this.pings.add(this.#pinged, time);
      this.#pinged = NaN;
      return;
    }
    if (Number.isNaN(this.#pinged)) this.#pinged = time;
    if (this.#pingCount === 0) this.#firstPing = time;
    else this.#pingEvery = (time - this.#firstPing) / this.#pingCount;
    this.#pingCount += 1;
  }

  #joining(isLearner: boolean, type: number, epoch: number, time: number): void {
    if (type === PacketType.OBSERVERINFO) this.isObserver = true;
    if (type === PacketType.OBSERVERINFO || type === PacketType.FOLLOWERINFO) {
      this.acceptedEpoch = epoch;
    }
    if (type === PacketType.LEADERINFO || type === PacketType.NEWLEADER) this.epoch = epoch;
    if (SYNC_STEPS.has(type)) {
      this.hasSync = true;
      this.step = type;
    } else if (type === PacketType.UPTODATE) this.serving = time;
    else if (!isLearner && !this.hasSync && epoch > 0) {
      this.epoch = epoch;
      this.serving = time;
    }
  }
}

const SYNC_STEPS: ReadonlySet<number> = new Set(
  ([
    "FOLLOWERINFO",
    "OBSERVERINFO",
    "LEADERINFO",
    "ACKEPOCH",
    "DIFF",
    "TRUNC",
    "SNAP",
    "NEWLEADER",
  ] as const)
    .map((name) => PacketType[name]),
);
