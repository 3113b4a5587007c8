// A follower that serves observers instead of the leader, as a state machine (quorum.md 6.9). To an
// observer it looks like a leader whose epoch is established. It decides nothing: it forwards
// requests to the real leader, and committed transactions to the observers.
//
// Must agree with Java's ObserverMaster. learners.ts talks to each observer.

import { Fault } from "../../../base/errors.ts";
import { counterOf, type Epoch, epochOf, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { Changeover } from "../changeover.ts";
import type { LinkId } from "../election/mesh.ts";
import type { LeaderEffect, LeaderOptions, LearnersEvent } from "../leader/events.ts";
import { LeaderState } from "../leader/state.ts";
import { bare, misplaced } from "../../../codec/wire/packets.ts";
import { Learners } from "./learners.ts";
import type { LearnerLink } from "./link.ts";

export type ObserverMasterEvent =
  | LearnersEvent
  /** The leader has committed a txn, and this server has applied it. */
  | { readonly type: "committed"; readonly txn: Txn; readonly designated: Sid | null }
  /** The leader has answered a sync of this observer. */
  | { readonly type: "synced"; readonly link: LinkId }
  /** This observer wants to report its sessions now, which it may only do in answer to a PING. */
  | { readonly type: "reportWanted"; readonly link: LinkId }
  | {
    readonly type: "reconfigured";
    readonly committed: LeaderOptions["committed"];
    readonly configText: string;
  }
  | { readonly type: "time" };

export class ObserverMaster {
  readonly learners: Learners;
  readonly #state: LeaderState;
  #last: Zxid;

  /** `options` are those of a leader; `epoch` is the leader's. */
  constructor(options: LeaderOptions, epoch: Epoch, now: Millis) {
    this.#state = new LeaderState(options);
    this.#state.epoch = epoch;
    this.#last = options.lastZxid;
    // The epoch is established, so no step waits for a quorum.
    this.learners = new Learners(this.#state, {
      greeted: (observer) => this.#greeted(observer),
      accepted: (observer) => this.#catchUpWhenLevel(observer),
      synced: (observer) => this.learners.serve(observer),
      joined: (observer) => {
        this.#state.observers.push(observer);
        // Its clients wait for a receipt, which takes two reports (quorum.md 7.16).
        this.learners.ping(this.#last, [observer]);
      },
      acked: ({ isServing }, _first, last) => {
        if (!isServing || counterOf(last) === 0n) return;
        throw misplaced(bare(PacketType.ACK, last), "from an observer");
      },
      ponged: () => {},
      dismissed: () => {},
      isNeeded: () => false,
      maySendEmptyTxn: () => true,
    });
    this.learners.start(now);
  }

  get deadline(): Millis | null {
    return this.learners.deadline;
  }

  step(event: ObserverMasterEvent, now: Instant): readonly LeaderEffect[] {
    this.#state.now = now.mono;
    this.#step(event);
    return this.#state.effects.take();
  }

  #step(event: ObserverMasterEvent): void {
    switch (event.type) {
      case "committed":
        this.#last = event.txn.header.zxid;
        return this.#state.passOn(event.txn, event.designated);
      case "synced":
        return this.#state.answer(event.link, bare(PacketType.SYNC, 0n));
      case "reportWanted":
        return this.learners.ping(
          this.#last,
          this.#state.observers.filter(({ link }) => link === event.link),
        );
      case "reconfigured":
        this.#state.changeover = new Changeover(event.committed, null, event.configText);
        return;
      case "time":
        if (this.learners.beats() === null) return;
        this.learners.dropSlow();
        for (const observer of this.#state.at("agreeing")) this.#catchUpWhenLevel(observer);
        return this.learners.ping(this.#last);
      default:
        return this.learners.step(event);
    }
  }

  /**
   * An observer that comes from another master may be ahead of us. A TRUNC would leave those txns
   * in the tree of a Java observer (quorum.md 6.11). So it waits for as long as a follower can lag.
   */
  #catchUpWhenLevel(observer: LearnerLink): void {
    const { now, epoch, initMs, syncMs } = this.#state;
    const { lastZxid, heardAt } = observer;
    const isAhead = lastZxid > this.#last && epochOf(lastZxid) === epoch &&
      counterOf(lastZxid) > 0n;
    if (isAhead && now - heardAt < Math.min(syncMs, initMs / 2)) return;
    this.learners.catchUp(observer, true);
  }

  #greeted(learner: LearnerLink): void {
    if (learner.isObserver) return this.learners.offer(learner);
    throw new Fault("PROTOCOL", `server ${learner.sid} is a follower`, {
      hint: "only observers are served here; followers connect to the leader",
    });
  }
}
