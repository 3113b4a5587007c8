// Finds the latest time at which a quorum certainly followed this leader (quorum.md 7.16). No other
// leader has begun before that time, so none has counted the timeouts of sessions from an earlier one.
// The leases of clients rest on it (requests/leases.ts), here and at the learners that probe.
//
// An answer proves the time at which its PING was sent, however long either was on its way.

import { assert } from "../../../base/assert.ts";
import { Deque } from "../../../base/deque.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { PROBE_SESSION, revalidatedPacket } from "../../../codec/wire/packets.ts";
import type { LinkId } from "../election/mesh.ts";
import type { LearnerLink } from "../serving/link.ts";
import type { LeaderState } from "./state.ts";

/** Most probes that wait for a round. Beyond that the oldest is answered, with its true age. */
const PROBES_MAX = 10_000;

interface Probe {
  readonly link: LinkId;
  readonly arrivedAt: Millis;
  /** The round that it waits for. */
  readonly roundAt: Millis;
}

export interface ProofOwner {
  /** The latest time that is reached by enough of these learners to be a quorum with the leader. */
  quorumTime(learners: [Sid, Millis][]): Millis;
  /** The oracle favours this leader, so no other can begin. */
  isFavoured(): boolean;
  pingAll(): void;
}

export class QuorumProof {
  readonly #state: LeaderState;
  readonly #owner: ProofOwner;
  #provedAt: Millis = -Infinity;
  /** This leader needs no other voter. */
  #isAlone = false;
  /** When all learners were last sent a PING. */
  #roundAt: Millis = -Infinity;
  #wantsRound = false;
  readonly #probes = new Deque<Probe>();

  constructor(state: LeaderState, owner: ProofOwner) {
    this.#state = state;
    this.#owner = owner;
  }

  provedAt(now: Millis): Millis {
    return this.#isAlone ? now : this.#provedAt;
  }

  /** The PINGs of each half tick. */
  beat(): void {
    this.#update(this.#isUnderWay);
    this.#beginRound();
    this.#answerProbes();
  }

  /** Replies wait for a newer proof, or for a report that only a PING can cause. */
  renew(): void {
    this.#wantsRound = true;
    this.look();
  }

  /** The answer waits until a quorum has answered the latest round, which mostly takes no time. */
  probed(link: LinkId, isUrgent: boolean): void {
    if (isUrgent) this.renew();
    this.#probes.push({ link, arrivedAt: this.#state.now, roundAt: this.#roundAt });
    this.#answerProbes();
  }

  /** Call this when a follower has answered, and when the quorums have changed. */
  look(): void {
    this.#update(false);
    if (this.#wantsRound && !this.#isUnderWay) this.#beginRound();
    this.#answerProbes();
  }

  get #isUnderWay(): boolean {
    return this.provedAt(this.#state.now) < this.#roundAt;
  }

  /** The oracle is a file, so it is asked only when followers are missing. */
  #update(asksOracle: boolean): void {
    const { links, now } = this.#state;
    const followers = [...links.values()].filter(({ isObserver }) => !isObserver);
    const at = this.#owner.quorumTime(followers.map(timeOf));
    assert(at <= now || at === Infinity, "no follower has answered a PING of the future");
    const isMissed = at < this.#roundAt && (asksOracle || this.#isAlone);
    this.#isAlone = at === Infinity || (isMissed && this.#owner.isFavoured());
    this.#provedAt = this.#isAlone ? now : Math.max(this.#provedAt, at);
  }

  #beginRound(): void {
    this.#wantsRound = false;
    this.#roundAt = this.#state.now;
    this.#owner.pingAll();
  }

  #answerProbes(): void {
    const { now } = this.#state;
    const provedAt = this.provedAt(now);
    for (let probe = this.#probes.first(); probe !== undefined; probe = this.#probes.first()) {
      if (probe.roundAt > provedAt && this.#probes.size <= PROBES_MAX) return;
      this.#probes.shift();
      assert(provedAt <= now, "no proof lies in the future");
      // The learner subtracts the age from when it sent the probe, so the wait here is no part of it.
      const sinceMs = Math.max(0, probe.arrivedAt - provedAt);
      const ageMs = Math.min(Math.ceil(sinceMs), Number.MAX_SAFE_INTEGER);
      this.#state.answer(probe.link, revalidatedPacket(PROBE_SESSION, false, ageMs));
    }
  }
}

const timeOf = ({ sid, followedAt }: LearnerLink): [Sid, Millis] => [sid, followedAt];
