// The state that the parts of a leader or an observer master share: its learners, the quorum rules,
// the time of the current step, and the effects that the step has produced so far.

import { isFault } from "../../../base/errors.ts";
import type { Epoch, Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { informPacket } from "../../../codec/wire/packets.ts";
import { Beat } from "../beat.ts";
import { Changeover } from "../changeover.ts";
import { LeaderEffects } from "./effects.ts";
import type { LeaderOptions } from "./events.ts";
import { EarlierSyncs } from "../serving/earlier_syncs.ts";
import type { LearnerLink, LinkStage } from "../serving/link.ts";
import type { LinkId } from "../election/mesh.ts";
import type { Quorums } from "../quorums.ts";

export class LeaderState {
  readonly options: LeaderOptions;
  changeover: Changeover;
  readonly earlierSyncs: EarlierSyncs;
  readonly links = new Map<LinkId, LearnerLink>();
  /** Learners that get PROPOSAL and COMMIT, and learners that get INFORM. */
  followers: readonly LearnerLink[] = [];
  observers: LearnerLink[] = [];
  readonly effects = new LeaderEffects();
  readonly beat: Beat;
  now: Millis = 0;
  isOver = false;
  /** The epoch that learners are offered; −1 until it is chosen. */
  epoch: Epoch = -1n;
  /** The highest epoch that this server or another voter is known to have accepted. */
  promised: Epoch;

  constructor(options: LeaderOptions) {
    this.options = options;
    this.beat = new Beat(options.tickMs);
    this.earlierSyncs = options.earlierSyncs ?? new EarlierSyncs();
    const { acceptedEpoch, epochFloor } = options;
    this.promised = acceptedEpoch > epochFloor ? acceptedEpoch : epochFloor;
    const { committed, lastSeen, configText, mayStandAlone } = options;
    // A follower that is served must acknowledge, as long as it is there.
    const isAlone = mayStandAlone === null
      ? null
      : () => this.at("serving").every(({ isObserver }) => isObserver) && mayStandAlone();
    this.changeover = new Changeover(committed, lastSeen, configText, isAlone);
  }

  get quorums(): Quorums {
    return this.changeover.quorums;
  }

  get initMs(): Millis {
    return this.options.initLimit * this.options.tickMs;
  }

  get syncMs(): Millis {
    return this.options.syncLimit * this.options.tickMs;
  }

  /** Until when a packet that is read now lets its sender count for a quorum. */
  get provesUntil(): Millis {
    return this.beat.arrivalOf(this.now) + this.syncMs;
  }

  at(stage: LinkStage): LearnerLink[] {
    return [...this.links.values()].filter((learner) => learner.stage === stage);
  }

  has(sid: Sid): boolean {
    for (const learner of this.links.values()) if (learner.sid === sid) return true;
    return false;
  }

  /** Runs `act`. If it throws a fault, the learner loses its link and nothing else happens. */
  guarded<T>(link: LinkId, act: (learner: LearnerLink, what: T) => void, what: T): void {
    const learner = this.links.get(link);
    if (learner === undefined) return;
    try {
      act(learner, what);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.drop(learner, error.message);
    }
  }

  send(link: LinkId, packet: QuorumPacket): void {
    this.effects.push({ type: "packet", link, packet });
  }

  /** Answers a request of a learner, after all commits so far. */
  answer(link: LinkId, packet: QuorumPacket): void {
    const learner = this.links.get(link);
    if (learner === undefined) return;
    if (learner.backlog === null) this.send(link, packet);
    else learner.backlog.addAnswer(packet);
  }

  /** Informs the observers of a commit, and keeps it for the learners that are being synced. */
  passOn(txn: Txn, designated: Sid | null): void {
    const { links, followers, observers } = this;
    for (const { link } of observers) this.send(link, informPacket(txn, designated));
    if (links.size === followers.length + observers.length) return;
    for (const { backlog } of links.values()) backlog?.addTxn(txn, designated);
  }

  warn(learner: LearnerLink, text: string): void {
    this.effects.push({ type: "warn", link: learner.link, text });
  }

  forget(learner: LearnerLink): void {
    this.links.delete(learner.link);
    this.followers = this.followers.filter((other) => other !== learner);
    this.observers = this.observers.filter((other) => other !== learner);
  }

  drop(learner: LearnerLink, why: string): void {
    this.forget(learner);
    this.effects.push({ type: "drop", link: learner.link, why });
  }

  resign(why: string): void {
    this.isOver = true;
    this.effects.push({ type: "resign", why });
  }
}
