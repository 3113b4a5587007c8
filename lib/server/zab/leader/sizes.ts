// The maximum size of a transaction. A Java server closes its link when a packet is larger than its
// jute.maxbuffer, and again at each later sync: it never recovers. So a leader proposes nothing
// larger than every server accepts by default, unless all learners have shown that they accept
// more. They show it by answering a PING with that much data, which learners of every release read
// and ignore. A learner that cannot read it loses its link and reconnects. Then large writes are
// refused for a while before it is asked again.

import type { Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import { PACKET_BUFFER_LEAST } from "../../../codec/wire/learner.ts";
import type { LearnerLink } from "../serving/link.ts";
import type { LeaderState } from "./state.ts";

/** The pause is doubled each time that the same learner fails. */
const PAUSE_MIN: Millis = 60_000;
const PAUSE_MAX: Millis = 3_600_000;

interface Question {
  readonly size: number;
  /** The number of the PING with the test data. */
  readonly ping: number;
}

interface Refusal {
  readonly size: number;
  readonly pause: Millis;
  readonly until: Millis;
}

export class LeaderSizes {
  readonly #state: LeaderState;
  readonly #questions = new Map<LearnerLink, Question>();
  readonly #refusals = new Map<Sid, Refusal>();

  constructor(state: LeaderState) {
    this.#state = state;
  }

  /**
   * Whether all learners accept a packet with this much data: "taken", the sids of some that do
   * not, or "unknown" when some must be asked first.
   */
  verdict(size: number): "taken" | "unknown" | readonly Sid[] {
    if (size <= PACKET_BUFFER_LEAST) return "taken";
    const refusing = [...this.#refusals].filter(([, refusal]) =>
      size >= refusal.size && this.#state.now < refusal.until
    );
    if (refusing.length > 0) return refusing.map(([sid]) => sid);
    return this.#notProven(size).length > 0 ? "unknown" : "taken";
  }

  #notProven(size: number): LearnerLink[] {
    const { followers, observers } = this.#state;
    return [...followers, ...observers].filter(({ takes }) => takes < size);
  }

  /** Asks the learners for which it is unknown. The effect `measured` follows. */
  ask(size: number, zxid: Zxid): void {
    const data = new Uint8Array(size);
    for (const learner of this.#notProven(size)) {
      this.#questions.set(learner, { size, ping: learner.countPing(this.#state.now) });
      this.#state.send(learner.link, { type: PacketType.PING, zxid, data, authinfo: null });
    }
    if (this.#questions.size === 0) this.#state.effects.push({ type: "measured" });
  }

  /** Call this after each step. */
  look(): void {
    if (this.#questions.size === 0) return;
    for (const [learner, { size, ping }] of this.#questions) {
      if (!this.#state.links.has(learner.link)) this.#refused(learner.sid, size);
      else if (learner.ponged < ping) continue;
      else {
        learner.takes = size;
        this.#refusals.delete(learner.sid);
      }
      this.#questions.delete(learner);
    }
    if (this.#questions.size === 0) this.#state.effects.push({ type: "measured" });
  }

  #refused(sid: Sid, size: number): void {
    // A server that is not in the configuration must not keep writes from those that are.
    const { committed, lastSeen } = this.#state.quorums;
    const isMember = [committed, lastSeen].some((rule) => rule?.membership.members.has(sid));
    if (!isMember) return;
    const before = this.#refusals.get(sid);
    const pause = before === undefined ? PAUSE_MIN : Math.min(2 * before.pause, PAUSE_MAX);
    this.#refusals.set(sid, { size, pause, until: this.#state.now + pause });
  }
}
