// When each client library pings, and when it gives up on a silent server. The rows follow the sources
// of the libraries. All else that a simulated client does is the code of our own client.

import type { Instant, Millis } from "../base/time.ts";
import { ClientSession, type SessionHandler, type SessionOptions } from "../client/session.ts";
import type { SimRandom } from "./world.ts";

export interface Habit {
  readonly name: string;
  /** It pings this share of its timeout after the latest of what `pingsAfter` names. */
  readonly pingShare: number;
  /** `traffic` is bytes in either direction. */
  readonly pingsAfter: "sending" | "traffic" | "pinging";
  /** What keeps it from pinging while it has no answer. */
  readonly waitsFor: "a request" | "a ping" | "nothing";
  /** It gives up this share of its timeout after the last bytes that it got. */
  readonly patienceShare: number;
  /**
   * It gives up when the next ping is due, and the last has no answer. Each request that it sends
   * puts that off.
   */
  readonly insistsOnPings: boolean;
  /** Each wait is shorter by a random time. */
  readonly hasJitter: boolean;
}

const JAVA: Habit = {
  name: "Java",
  pingShare: 1 / 3,
  pingsAfter: "sending",
  waitsFor: "nothing",
  patienceShare: 2 / 3,
  insistsOnPings: false,
  hasJitter: false,
};
const KAZOO: Habit = {
  ...JAVA,
  waitsFor: "a ping",
  patienceShare: Infinity,
  insistsOnPings: true,
  hasJitter: true,
};

/** ClientSession itself has this one. */
export const OUR_HABIT: Habit = { ...JAVA, name: "zkpeer", waitsFor: "a ping" };

export const HABITS: readonly Habit[] = [
  OUR_HABIT,
  JAVA,
  { ...JAVA, name: "C", waitsFor: "a request" },
  { ...KAZOO, name: "kazoo 2.8", pingsAfter: "traffic" },
  { ...KAZOO, name: "kazoo 2.11" },
  { ...JAVA, name: "go-zookeeper", pingsAfter: "pinging" },
  { ...JAVA, name: "node-zookeeper-client", pingsAfter: "traffic", patienceShare: Infinity },
  { ...OUR_HABIT, name: "the crate zookeeper-client", pingShare: 3 / 20, patienceShare: 2 / 5 },
  {
    ...JAVA,
    name: "the crate zookeeper",
    pingShare: 2 / 3,
    pingsAfter: "traffic",
    waitsFor: "a request",
    patienceShare: Infinity,
  },
];

/** These notice a silent server, at least while they send nothing. */
export const NOTICING_HABITS: readonly Habit[] = HABITS.filter((habit) =>
  habit.insistsOnPings || habit.patienceShare < Infinity
);

/** A ping may take a tick to reach the leader, and slow packets come on top. */
const PING_TRAVELS_TICKS = 2;
/** kazoo's longest jitter, which is this share of the shortest timeout that is usual. */
const JITTER_MAX = { ms: 400, share: 1 / 10 } as const;

/** Leaves out a library that pings too late to keep so short a session, even on Java. */
export function drawHabit(dice: SimRandom, timeoutTicks: number): Habit {
  const keepsSession = ({ pingShare }: Habit): boolean =>
    pingShare <= JAVA.pingShare || (1 - pingShare) * timeoutTicks >= PING_TRAVELS_TICKS;
  return dice.pick(HABITS.filter(keepsSession));
}

export function sessionWith(
  habit: Habit,
  dice: SimRandom,
  handler: SessionHandler,
  options: SessionOptions,
): ClientSession {
  if (habit === OUR_HABIT) return new ClientSession(handler, options);
  return new ForeignSession(habit, dice, handler, options);
}

class ForeignSession extends ClientSession {
  readonly #habit: Habit;
  readonly #dice: SimRandom;
  #sentAt: Millis = 0;
  #pingedAt: Millis = 0;
  #openPings = 0;
  #jitterMs: Millis = 0;

  constructor(habit: Habit, dice: SimRandom, handler: SessionHandler, options: SessionOptions) {
    super(handler, options);
    this.#habit = habit;
    this.#dice = dice;
  }

  override get deadline(): Millis | null {
    if (!this.isUsable) return super.deadline;
    const at = Math.min(this.#givesUpAt, this.#mayPing ? this.#pingAt : Infinity);
    return at === Infinity ? null : at;
  }

  override linked(now: Instant): void {
    this.#sentAt = this.#pingedAt = now.mono;
    super.linked(now);
  }

  override request(...call: Parameters<ClientSession["request"]>): void {
    this.#sentAt = call[3].mono;
    super.request(...call);
  }

  override tick(now: Instant): boolean {
    if (!this.isUsable) return super.tick(now);
    if (now.mono >= this.#givesUpAt) return false;
    if (!this.#mayPing || now.mono < this.#pingAt) return true;
    this.#sentAt = this.#pingedAt = now.mono;
    this.#openPings += 1;
    this.ping(() => this.#openPings -= 1, now);
    if (this.#habit.hasJitter) {
      this.#jitterMs = this.#dice.below(Math.min(JITTER_MAX.ms, JITTER_MAX.share * this.timeoutMs));
    }
    return true;
  }

  get #pingAt(): Millis {
    const { pingsAfter, pingShare } = this.#habit;
    const sentAt = pingsAfter === "pinging" ? this.#pingedAt : this.#sentAt;
    const since = pingsAfter === "traffic" ? Math.max(sentAt, this.heardAt) : sentAt;
    return since + pingShare * this.timeoutMs - this.#jitterMs;
  }

  get #mayPing(): boolean {
    const { waitsFor } = this.#habit;
    if (waitsFor === "a request") return this.pending === 0;
    return waitsFor === "nothing" || this.#openPings === 0;
  }

  get #givesUpAt(): Millis {
    const { insistsOnPings, patienceShare } = this.#habit;
    if (insistsOnPings && this.#openPings > 0) return this.#pingAt;
    return this.heardAt + patienceShare * this.timeoutMs;
  }
}
