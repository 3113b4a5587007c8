// The client operation sync on a leader. Its answer guarantees that the client now reads everything
// that was done before its request. So every earlier proposal must be committed (quorum.md 7.11),
// and this server must still be the leader: a quorum must have answered a message that was sent
// after the request.
//
// Java answers at once when nothing is outstanding. A deposed leader that has not noticed then lets
// its clients read an old tree. Here a request begins a round of PINGs, which Java's learners
// answer at once. All requests during a round share the next one. The messages on the wire are the
// same as Java's. Under a Java leader, our clients do not have this guarantee.

import { Deque } from "../../../base/deque.ts";
import type { Sid, Zxid } from "../../../base/ids.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import type { LearnerLink } from "../serving/link.ts";
import type { LeaderState } from "./state.ts";
import type { LinkId } from "../election/mesh.ts";
import { bare } from "../../../codec/wire/packets.ts";

interface Question {
  /** Null: a client of this server. */
  readonly link: LinkId | null;
  /** The last proposal before the request. */
  readonly after: Zxid;
  /** The first round that began after the request. */
  readonly round: number;
}

/** What the syncs need to know about the proposals. */
export interface Progress {
  readonly lastProposed: Zxid;
  readonly lastCommitted: Zxid;
}

export class LeaderSyncs {
  readonly #state: LeaderState;
  readonly #progress: Progress;
  readonly #questions = new Deque<Question>();
  /** Number of rounds begun, and the last one that a quorum has answered. */
  #begun = 0;
  #confirmed = 0;
  /** For the current round: the PING that each follower must answer, and who has answered. */
  readonly #marks = new Map<LearnerLink, number>();
  readonly #heard = new Set<Sid>();

  constructor(state: LeaderState, progress: Progress) {
    this.#state = state;
    this.#progress = progress;
  }

  get size(): number {
    return this.#questions.size;
  }

  ask(link: LinkId | null): void {
    const isUnderWay = this.#confirmed < this.#begun;
    const round = this.#begun + 1;
    this.#questions.push({ link, after: this.#progress.lastProposed, round });
    if (!isUnderWay) this.#begin();
    this.answer();
  }

  /** A follower is served from now on. The current round may need its answer. */
  joined(learner: LearnerLink): void {
    if (this.#confirmed < this.#begun) this.#ping(learner);
  }

  /**
   * There are other quorums now. Those who have answered may be one, and the others may not be
   * voters any more.
   */
  reconfigured(): void {
    if (this.#confirmed < this.#begun) this.#check();
  }

  /** A PING was answered. */
  ponged(learner: LearnerLink): void {
    const mark = this.#marks.get(learner);
    if (mark === undefined || learner.ponged < mark) return;
    this.#marks.delete(learner);
    this.#heard.add(learner.sid);
    this.#check();
    this.answer();
  }

  /**
   * Sends the answers that are due, in the order of the requests and after the COMMITs they wait
   * for.
   */
  answer(): void {
    const { lastCommitted } = this.#progress;
    for (let next = this.#questions.first(); next !== undefined; next = this.#questions.first()) {
      if (next.after > lastCommitted || next.round > this.#confirmed) return;
      this.#answerFirst(next);
    }
  }

  /**
   * A proposal is about to be committed. Its quorum acknowledged it after all requests that came
   * before it, so these can be answered now. They must be answered now, because a learner expects
   * the answers of a session in the order of its requests.
   */
  committing(zxid: Zxid): void {
    for (let next = this.#questions.first(); next !== undefined; next = this.#questions.first()) {
      if (next.after >= zxid) return;
      this.#answerFirst(next);
    }
  }

  #answerFirst({ link }: Question): void {
    this.#questions.shift();
    if (link === null) this.#state.effects.push({ type: "synced" });
    else this.#state.answer(link, bare(PacketType.SYNC, 0n));
  }

  #begin(): void {
    this.#begun += 1;
    this.#marks.clear();
    this.#heard.clear();
    this.#heard.add(this.#state.options.sid);
    if (this.#check()) return;
    for (const learner of this.#state.followers) this.#ping(learner);
  }

  #ping(learner: LearnerLink): void {
    this.#marks.set(learner, learner.countPing(this.#state.now));
    this.#state.send(learner.link, bare(PacketType.PING, this.#progress.lastProposed));
  }

  /** Whether the round is complete. Requests during a round begin the next one. */
  #check(): boolean {
    if (!this.#state.quorums.holds(this.#heard)) return false;
    this.#confirmed = this.#begun;
    this.#marks.clear();
    const last = this.#questions.last();
    if (last !== undefined && last.round > this.#confirmed) this.#begin();
    return true;
  }
}
