// One test that is repeated for as long as the server runs. It decides when the test runs, and when a
// failure counts: one lost packet or one stall of this process must not raise an alarm.

import type { Millis } from "../../../base/time.ts";
import type { SelfTestFailure } from "../../admin/self_test_report.ts";
import type { Clock, Closable } from "../../../ports.ts";

export const EVERY: Millis = 10_000;
/** A failure is reported when this many runs in a row have found it. */
const FAILED_RUNS = 3;
const RETRY: Millis = 500;
/** Anybody may ask for a new run, so runs begin at least this far apart. */
const GAP: Millis = 1000;

export interface Result {
  readonly failure: SelfTestFailure | null;
  /** The time until the next run, if it is not {@link EVERY}. */
  readonly restMs?: Millis;
}

export interface Test {
  /** What the test would find if it failed. */
  readonly about: Pick<SelfTestFailure, "code" | "other">;
  /** `failedRuns`: how many have failed just before. `done` may be called from within this call. */
  run(done: (result: Result) => void, failedRuns: number): Closable | void;
}

export class Routine {
  readonly #clock: Clock;
  readonly #test: Test;
  #failure: SelfTestFailure | null = null;
  #failedRuns = 0;
  /** When the latest run began, and when the latest finished one did. */
  #began: Millis = -Infinity;
  #knownAt: Millis = -Infinity;
  /** Somebody waits for a run that begins at this time or later. */
  #wantedAt: Millis | null = null;
  #outdatedAt: Millis = -Infinity;
  #due: Millis = 0;
  #isRunning = false;
  #run: Closable | void = undefined;
  #isStopped = false;

  /** `clock` must be this routine's own. */
  constructor(clock: Clock, test: Test) {
    this.#clock = clock;
    this.#test = test;
    this.#runAt(clock.now().mono + EVERY);
  }

  get failure(): SelfTestFailure | null {
    return this.#failedRuns >= FAILED_RUNS ? this.#failure : null;
  }

  get doubt(): SelfTestFailure | null {
    if (this.#failedRuns > 0 && this.#failedRuns < FAILED_RUNS) return this.#failure;
    if (this.#wantedAt === null) return null;
    return { ...this.#test.about, why: "a test has not ended yet" };
  }

  /** Runs the test again, unless its result is from `since` or later. */
  renew(since: Millis): void {
    if (this.#knownAt >= since) return;
    this.#wantedAt = Math.max(this.#wantedAt ?? since, since);
    this.#hurry(this.#began + GAP);
  }

  /** What is tested has changed. The next run comes soon, and the next question waits for it. */
  outdate(): void {
    const now = this.#clock.now().mono;
    this.#knownAt = -Infinity;
    this.#outdatedAt = now;
    this.#hurry(now + EVERY);
  }

  stop(): void {
    this.#isStopped = true;
    this.#clock.wakeAt(null, () => {});
    if (this.#isRunning) this.#run?.close();
  }

  #hurry(time: Millis): void {
    if (!this.#isRunning && !this.#isStopped && time < this.#due) this.#runAt(time);
  }

  #runAt(time: Millis): void {
    this.#due = Math.max(time, this.#clock.now().mono);
    this.#clock.wakeAt(this.#due, () => {
      this.#began = this.#clock.now().mono;
      this.#isRunning = true;
      this.#run = this.#test.run((result) => this.#ended(result), this.#failedRuns);
    });
  }

  #ended({ failure, restMs = EVERY }: Result): void {
    if (this.#isStopped) return;
    this.#isRunning = false;
    const isOutdated = this.#began < this.#outdatedAt;
    if (!isOutdated) this.#knownAt = this.#began;
    if (this.#knownAt >= (this.#wantedAt ?? Infinity)) this.#wantedAt = null;
    this.#failure = failure;
    this.#failedRuns = failure === null ? 0 : this.#failedRuns + 1;
    const now = this.#clock.now().mono;
    if (failure !== null && this.#failedRuns < FAILED_RUNS) this.#runAt(now + RETRY);
    else if (this.#wantedAt === null) this.#runAt(now + (isOutdated ? EVERY : restMs));
    else this.#runAt(this.#began + GAP);
  }
}
