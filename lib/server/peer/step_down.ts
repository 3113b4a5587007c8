// An operator asks the leader to step down. It first checks that the others could take over, and
// refuses with the reason if they could not. roles/hand_over.ts then prepares the change.

import type { Sid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Clock } from "../../ports.ts";
import type { LeaderRole } from "./roles/leader.ts";

/** The members repeat their self-tests for the answer. That takes at most this long. */
const TESTS_MS: Millis = 8000;
const LOOK_EVERY: Millis = 20;

/** What a step-down needs of the member. */
export interface SteppingMember {
  readonly leaderRole: LeaderRole | null;
  /** Members pause after a short role, so the successor could miss the election. */
  readonly isRoleYoung: boolean;
  /** Why the others could not elect and commit, by the self-tests; null: they could. */
  whyStay(): string | null;
  /** The next election of this member lets another one win. */
  standAside(): void;
}

export class StepDown {
  readonly #member: SteppingMember;
  readonly #clock: Clock;
  #isAsked = false;

  constructor(member: SteppingMember, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /** `done` gets null when the role has ended. Else it gets the reason, and nothing has changed. */
  ask(successor: Sid | null, done: (refusal: string | null) => void): void {
    const leader = this.#member.leaderRole;
    if (leader === null || leader.server === null) return done("this server does not lead");
    if (this.#isAsked) return done("another step-down is under way");
    this.#isAsked = true;
    this.#check(leader, successor, this.#clock.now().mono + TESTS_MS, (refusal) => {
      this.#isAsked = false;
      done(refusal);
    });
  }

  stop(): void {
    this.#clock.wakeAt(null, () => {});
  }

  #check(
    leader: LeaderRole,
    successor: Sid | null,
    until: Millis,
    done: (refusal: string | null) => void,
  ): void {
    const member = this.#member;
    if (member.leaderRole !== leader) return done(ENDED);
    const refusal = leader.whyNoHandOver(successor);
    if (refusal !== null) return done(refusal);
    const why = member.isRoleYoung ? "this server has only begun to lead" : member.whyStay();
    if (why === null) return this.#handOver(leader, successor, done);
    const now = this.#clock.now().mono;
    if (now >= until) return done(why);
    this.#clock.wakeAt(now + LOOK_EVERY, () => this.#check(leader, successor, until, done));
  }

  #handOver(leader: LeaderRole, successor: Sid | null, done: (why: string | null) => void): void {
    leader.finish(successor, (result) => {
      if (result === "ended" || this.#member.leaderRole !== leader) return done(ENDED);
      if (result === "late") {
        leader.goOn();
        const who = successor === null ? "a quorum" : `server ${successor}`;
        return done(`${who} did not acknowledge the open writes in time`);
      }
      this.#member.standAside();
      leader.handOver("an operator asked this server to step down");
      done(null);
    });
  }
}

const ENDED = "this server has stopped leading for another reason";
