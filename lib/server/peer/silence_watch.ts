// Watches the leader of one learner role for silence: carries out what zab/election/silence.ts
// orders on the election ports.

import { unreachable } from "../../base/assert.ts";
import type { Sid } from "../../base/ids.ts";
import type { Notification } from "../../codec/records/election.ts";
import type { Electorate } from "../zab/election/election.ts";
import {
  Silence,
  type SilenceEffect,
  type SilenceEvent,
  type SilenceOptions,
} from "../zab/election/silence.ts";
import type { ElectionService } from "./links/election.ts";
import { MachineLoop } from "./machine_loop.ts";
import type { LearnerRole } from "./roles/learner.ts";
import type { RoleContext } from "./roles/role.ts";

export interface WatchingMember {
  readonly election: Pick<ElectionService, "ask" | "withdraw">;
  electorate(): Electorate;
  /** Must end the role, and stop this watch. */
  leave(why: string): void;
}

export class SilenceWatch {
  readonly #context: RoleContext;
  readonly #role: LearnerRole;
  readonly #member: WatchingMember;
  readonly #leader: Sid;
  readonly #loop: MachineLoop<SilenceEvent, SilenceEffect>;
  #isAsking = false;

  constructor(
    context: RoleContext,
    role: LearnerRole,
    member: WatchingMember,
    options: SilenceOptions,
  ) {
    this.#context = context;
    this.#role = role;
    this.#member = member;
    this.#leader = options.leader;
    const clock = context.newClock();
    const silence = new Silence(options, role, () => member.electorate(), clock.now());
    this.#loop = new MachineLoop(silence, clock, {
      perform: (effect) => this.#do(effect),
      woken: () => this.#loop.step({ type: "time" }),
      busy: () => {},
      failed: (fault) => role.stop(fault.message),
    });
    this.#loop.start();
    this.#loop.step({ type: "time" });
  }

  notified(from: Sid, notification: Notification): void {
    this.#loop.step({ type: "notified", from, notification });
  }

  stop(): void {
    this.#loop.stop();
  }

  #do(effect: SilenceEffect): void {
    switch (effect.type) {
      case "ask":
        if (!this.#isAsking) this.#tell("the leader is silent: asking the voters who leads");
        this.#isAsking = true;
        return this.#member.election.ask(effect.to);
      case "withdraw":
        this.#isAsking = false;
        this.#tell("the leader is no longer suspected");
        return this.#member.election.withdraw();
      case "leave":
        return this.#member.leave(effect.why);
      default:
        return unreachable(effect);
    }
  }

  #tell(text: string): void {
    this.#context.note("info", this.#role.role, text, { leader: this.#leader });
  }
}
