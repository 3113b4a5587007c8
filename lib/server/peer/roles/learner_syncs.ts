// Syncs the learners of one server: plans what each of them gets, sends it in slices, and remembers
// who needs a snapshot at the next sync. A leader syncs all learners, a follower its observers.
//
// Must agree with the sync that Java's LearnerHandler does (quorum.md 6).

import { hex, maxOf, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import {
  type CatchUpInput,
  type CatchUpPlan,
  CommittedLog,
  planCatchUp,
} from "../../zab/serving/catch_up.ts";
import type { LeaderEffect, LearnerView } from "../../zab/leader/events.ts";
import type { Membership } from "../../zab/quorums.ts";
import { CATCH_UP_MAX } from "../unlisted_observer/gap.ts";
import { isUnlistedId } from "../unlisted_observer/ids.ts";
import { LogStream } from "../links/log_stream.ts";
import { PEER_PACKET_MAX } from "../links/packet_link.ts";
import { SLICE_BYTES, SyncStream } from "../links/sync_stream.ts";
import type { LoggedTxns } from "../replica.ts";
import type { ConnectedLearner } from "./connected_learner.ts";
import type { RoleContext } from "./role.ts";

/** Most learners that are remembered because they need a snapshot. */
const SNAPSHOTS_DUE_MAX = 1000;

export interface LearnerSyncsOptions {
  /** The members whose packets may be as large as those of a peer. */
  readonly committed: Membership;
  readonly forceSnapshot: boolean;
  /** Longest buffer that is accepted in a packet of any other learner. */
  readonly packetLimit: number;
  readonly initLimit: number;
  readonly tickMs: Millis;
}

/** The role that owns the links. */
export interface LearnerSyncsHandler {
  readonly role: "leader" | "follower";
  /** The log of a learner may be cut only if this membership contains it. */
  membership(): Membership;
  learners(): readonly LearnerView[];
  planned(link: number, learner: ConnectedLearner, plan: CatchUpPlan): void;
  streamed(link: number): void;
  /** The learner has read a part of its backlog. */
  taken(link: number, now: Millis): void;
  close(link: number, why: string): void;
}

/** A sync pauses after it has sent this much, which takes some ten milliseconds. */
const BYTES_IN_ROW = 8 * SLICE_BYTES;

/** A learner waits for our log for this share of the time that its sync may take. */
const DISK_SHARE = 1 / 4;

const isUnlisted = ({ sid }: ConnectedLearner): boolean => sid !== null && isUnlistedId(sid);

export class LearnerSyncs {
  readonly #context: RoleContext;
  readonly #clock: Clock;
  readonly #options: LearnerSyncsOptions;
  readonly #learners: Map<number, ConnectedLearner>;
  readonly #handler: LearnerSyncsHandler;
  /** The part of each DIFF that comes from disk. */
  readonly #logged = new WeakMap<CatchUpPlan, LoggedTxns>();
  /** The reads of the log that were given up, and that the disk has still not answered. */
  #overdue = 0;
  /**
   * Our logs have a gap after this zxid. Unlisted observers share one sid, so only their zxid tells
   * them apart.
   */
  #gapForUnlisted: Zxid = -1n;
  #bytesInRow = 0;
  #pause: Clock | null = null;

  /** `learners`: by link. The role adds them. */
  constructor(
    context: RoleContext,
    clock: Clock,
    options: LearnerSyncsOptions,
    learners: Map<number, ConnectedLearner>,
    handler: LearnerSyncsHandler,
  ) {
    this.#context = context;
    this.#clock = clock;
    this.#options = options;
    this.#learners = learners;
    this.#handler = handler;
  }

  plan(asked: LeaderEffect & { type: "catchUp" }): void {
    const { link, peerLastZxid, epoch, mayHaveMore, mayDropDiff } = asked;
    const learner = this.#learners.get(link);
    if (learner === undefined) return;
    const { replica } = this.#context;
    const sid = this.#handler.learners().find((view) => view.link === link)?.sid ?? null;
    learner.sid = sid;
    learner.syncedFrom = peerLastZxid;
    const input: CatchUpInput = {
      peerLastZxid,
      lastProcessed: replica.tree.lastZxid,
      epoch,
      mayHaveMore,
      mayDropDiff,
      log: replica.log,
      disk: null,
      forceSnapshot: this.#options.forceSnapshot ||
        (isUnlisted(learner) && peerLastZxid <= this.#gapForUnlisted),
      snapshotDue: sid === null ? null : replica.snapshotDue.get(sid) ?? null,
      mayCut: sid !== null && this.#handler.membership().members.has(sid),
    };
    let needsDisk = false;
    const open = (): null => {
      needsDisk = true;
      return null;
    };
    const plan = planCatchUp({ ...input, disk: { open } });
    // The dump begins now. What is committed from here on is sent after it.
    if (plan.syncMode === "snap") learner.dump = replica.tree.dump();
    if (needsDisk) this.#planWithDisk(learner, input, plan);
    else this.#planned(learner, peerLastZxid, plan);
  }

  /**
   * Plans again when the disk has answered, or falls back on `snap` if it does not. The learner's
   * backlog has begun, so the plan must be for the state of this moment.
   */
  #planWithDisk(learner: ConnectedLearner, input: CatchUpInput, snap: CatchUpPlan): void {
    const { peerLastZxid } = input;
    // For an unlisted observer, a snapshot is no substitute: its backup or feed needs each txn.
    const needsEach = isUnlisted(learner);
    if (this.#overdue > 0 && !needsEach) return this.#planned(learner, peerLastZxid, snap);
    const log = new CommittedLog(Infinity, Infinity);
    for (const txn of input.log.after(-1n)) log.push(txn);
    const isLinked = (): boolean => this.#learners.get(learner.link) === learner;
    const alarm = this.#context.newClock();
    let isGivenUp = false;
    const giveUp = (): void => {
      isGivenUp = true;
      this.#overdue += 1;
      if (!isLinked()) return;
      const text = "the log on disk cannot be read in time, so a learner gets a snapshot";
      this.#context.note("warn", this.#handler.role, text, { sid: learner.sid });
      this.#planned(learner, peerLastZxid, snap);
    };
    const { initLimit, tickMs } = this.#options;
    if (!needsEach) alarm.wakeAt(alarm.now().mono + DISK_SHARE * initLimit * tickMs, giveUp);
    this.#context.replica.readLog(peerLastZxid, needsEach ? CATCH_UP_MAX : 0, (logged) => {
      alarm.wakeAt(null, () => {});
      if (isGivenUp) this.#overdue -= 1;
      if (isGivenUp || !isLinked()) return;
      const plan = planCatchUp({ ...input, log, disk: { open: () => logged?.txns ?? null } });
      if (logged !== null) this.#logged.set(plan, logged);
      if (plan.syncMode !== "snap") {
        learner.cancelSync();
        learner.dump = null;
      }
      this.#planned(learner, peerLastZxid, plan);
    });
  }

  #planned(learner: ConnectedLearner, peerLastZxid: Zxid, plan: CatchUpPlan): void {
    const { note } = this.#context;
    const { link, sid } = learner;
    if (plan.syncMode === "cut" || (plan.syncMode === "snap" && !plan.covers)) {
      this.#snapshotIsDue(sid, peerLastZxid);
    }
    note("info", this.#handler.role, "Synchronizing with Learner sid", {
      learner: learner.packets.remote,
      sid,
      from: hex(peerLastZxid),
      by: plan.syncMode,
      to: hex(plan.upTo),
    });
    this.#handler.planned(link, learner, plan);
  }

  begin({ link, plan }: LeaderEffect & { type: "stream" }): void {
    const learner = this.#learners.get(link);
    if (learner === undefined) return;
    const logged = this.#logged.get(plan);
    const hasNextTxn = (): boolean => logged?.isReady(this.#wake) ?? true;
    const { mono } = this.#clock.now();
    learner.stream = new SyncStream(plan, learner.packets, learner.dump, mono, hasNextTxn);
    this.#context.busy();
  }

  beginLog(part: LeaderEffect & { type: "streamLog" }): void {
    const learner = this.#learners.get(part.link);
    if (learner === undefined) return;
    const { replica, note } = this.#context;
    if (learner.log === null) {
      learner.log = replica.logSource();
      note("info", this.#handler.role, "a learner catches up from the log on disk", {
        learner: learner.packets.remote,
        sid: learner.sid,
        from: hex(part.first),
      });
    }
    const { mono } = this.#clock.now();
    learner.stream = new LogStream(part, learner.packets, learner.log, mono, this.#wake);
    this.#context.busy();
  }

  readonly #wake = (): void => this.#context.busy();

  /** Sends one slice. Call this once per turn, so that clients and other learners get theirs. */
  send(link: number, learner: ConnectedLearner, stream: SyncStream | LogStream): void {
    if (learner.packets.isFull || this.#bytesInRow >= BYTES_IN_ROW) return;
    const before = learner.packets.written;
    const state = stream.run(this.#clock.now().mono);
    this.#bytesInRow += learner.packets.written - before;
    if (this.#bytesInRow >= BYTES_IN_ROW) this.#pauseSyncs();
    switch (state) {
      case "more":
        return this.#context.busy();
      case "waiting":
        return; // `drained`, `durable` or the disk's answer makes the next turn
      case "gap":
        if (isUnlisted(learner)) {
          this.#gapForUnlisted = maxOf(this.#gapForUnlisted, learner.syncedFrom);
        } else this.#snapshotIsDue(learner.sid, 0n);
        return this.#handler.close(
          link,
          "the logs have a gap; it gets a snapshot when it comes back",
        );
      case "done":
        learner.stream = null;
        learner.dump = null;
        learner.packets.believe(this.#limitOf(learner));
        return this.#handler.streamed(link);
    }
  }

  /** Deno rarely reads its sockets while one turn follows another, so a sync pauses now and then. */
  #pauseSyncs(): void {
    this.#pause ??= this.#context.newClock();
    this.#pause.wakeAt(this.#pause.now().mono + 1, () => {
      this.#bytesInRow = 0;
      this.#context.busy();
    });
  }

  /** The snapshot on the learner's disk covers everything that the learner had. */
  covered(link: number): void {
    const sid = this.#learners.get(link)?.sid ?? null;
    if (sid !== null) this.#context.replica.snapshotDue.delete(sid);
  }

  /** Closes the link of a learner that reads nothing for as long as its whole sync may take. */
  check(): void {
    const limit = this.#options.initLimit * this.#options.tickMs;
    const now = this.#clock.now().mono;
    for (const [link, learner] of this.#learners) {
      if (learner.isTaking(now)) this.#handler.taken(link, now);
      if (learner.stream === null || now - learner.stream.movedAt <= limit) continue;
      this.#handler.close(link, `it read nothing for ${limit} ms`);
    }
  }

  /**
   * Closes the link of a learner whose unread txns would fill our memory. Open proposals do not
   * count, so a burst of writes cannot cost the quorum.
   */
  checkLag(
    { link, packets }: ConnectedLearner,
    traffic?: { readonly outstanding: Iterable<{ readonly txn: Txn }> },
  ): void {
    const limit = (this.#context.memory?.lagBytesMax ?? Infinity) + this.#options.packetLimit;
    let lag = packets.backlog;
    if (lag <= limit) return;
    for (const { txn } of traffic?.outstanding ?? []) lag -= txn.bytes.length;
    if (lag > limit) this.#handler.close(link, "it reads too slowly for the memory of this server");
  }

  /** Removes a learner whose link ends, and gives up its sync. */
  forget(link: number): ConnectedLearner | null {
    const learner = this.#learners.get(link);
    if (learner === undefined) return null;
    this.#learners.delete(link);
    learner.cancelSync();
    return learner;
  }

  /**
   * `had`: the zxid that the learner had reached; its files may still show it. Learners outside the
   * membership may use any sid, so the oldest of them is forgotten when there are too many.
   */
  #snapshotIsDue(sid: Sid | null, had: Zxid): void {
    if (sid === null) return;
    const { snapshotDue } = this.#context.replica;
    const before = snapshotDue.get(sid) ?? 0n;
    snapshotDue.set(sid, had > before ? had : before);
    if (snapshotDue.size <= SNAPSHOTS_DUE_MAX) return;
    const { members } = this.#handler.membership();
    const stranger = [...snapshotDue.keys()].find((other) => !members.has(other));
    if (stranger !== undefined) snapshotDue.delete(stranger);
  }

  /**
   * Clients of a member may have larger limits than ours. But any program can connect as an
   * unlisted observer.
   */
  #limitOf({ sid }: ConnectedLearner): number {
    const { committed, packetLimit } = this.#options;
    return sid !== null && committed.members.has(sid) ? PEER_PACKET_MAX : packetLimit;
  }
}
