// Prepares the end of a leader that leaves on purpose, so that no member has to roll anything back.
//
//   finishing --all is committed, and the successor has it--> favouring --it has that too--> ready
//       `--out of time--> late                                    `--out of time--> ready
//
// Among equal histories, every voter elects the highest id. So a named successor alone gets one more
// txn, which changes nothing. It then has the longest history, and Java members elect it too.

import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";

/** How long each state may last. Clients wait meanwhile. */
const WITHIN: Millis = 1000;

/** A leader that proposes no more requests. */
export interface PausedLeader {
  readonly outstandingCount: number;
  /** Whether this follower has acknowledged every proposal. */
  hasAll(sid: Sid): boolean;
  /** Proposes a txn without effect to this follower alone. Nothing is committed after that. */
  favour(sid: Sid): void;
}

/** `late`: the leader may go on as before. `ended`: its role has ended for another reason. */
export type HandOverResult = "ready" | "late" | "ended";

export class HandOver {
  readonly #leader: PausedLeader;
  readonly #successor: Sid | null;
  readonly #clock: Clock;
  readonly #done: (result: HandOverResult) => void;
  #state: "finishing" | "favouring" | "over" = "finishing";

  /** `done` is called once, and not from within a call of this object. */
  constructor(
    leader: PausedLeader,
    successor: Sid | null,
    clock: Clock,
    done: (result: HandOverResult) => void,
  ) {
    this.#leader = leader;
    this.#successor = successor;
    this.#clock = clock;
    this.#done = done;
    this.#endAfterWait("late");
  }

  /** Call this in each turn. */
  look(): void {
    const [leader, successor] = [this.#leader, this.#successor];
    if (successor !== null && !leader.hasAll(successor)) return;
    if (this.#state === "favouring") return this.end("ready");
    if (this.#state === "over" || leader.outstandingCount > 0) return;
    if (successor === null) return this.end("ready");
    this.#state = "favouring";
    this.#endAfterWait("ready");
    leader.favour(successor);
  }

  end(result: HandOverResult): void {
    if (this.#state === "over") return;
    this.#state = "over";
    this.#clock.wakeAt(null, () => {});
    this.#clock.soon(() => this.#done(result));
  }

  #endAfterWait(result: HandOverResult): void {
    this.#clock.wakeAt(this.#clock.now().mono + WITHIN, () => this.end(result));
  }
}
