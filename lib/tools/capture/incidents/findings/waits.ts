// Finds the worst run of slow waits at one hop. One short hiccup is no run, however many writes it
// delays, because waits that overlap count once.

import { RUN_NS, SLOW_NS } from "../../protocols/handler.ts";

/** A run counts if it has this many waits, or if they take {@link RUN_NS} together. */
const RUN_WAITS = 5;
/** This many waits of a second count also with quick ones between them. */
const STALLS = { count: 3, ns: 1e9 };

export interface Run {
  readonly from: number;
  until: number;
  count: number;
  sum: number;
  /** Its last wait got no answer. */
  isOpen?: boolean;
  /** It has only the long waits of its time. */
  readonly isScattered?: boolean;
}

export class Waits {
  count = 0;
  /** How many runs were long enough. */
  runs = 0;
  #counted: Run | null = null;
  #worst: Run | null = null;
  #run: Run | null = null;
  #stalls: Run | null = null;

  get worst(): Run | null {
    return this.#worst ?? ((this.#stalls?.count ?? 0) >= STALLS.count ? this.#stalls : null);
  }

  /** Ends the run if its last wait was long before this time. */
  pause(time: number): void {
    if (this.#run !== null && time - this.#run.until > RUN_NS) this.#run = null;
  }

  /** NaN stands for a time that was not captured. */
  add(from: number, until: number, isOpen: boolean = false): void {
    if (!(from <= until) || (this.#run !== null && from < this.#run.until)) return;
    this.count += 1;
    if (until - from < SLOW_NS) {
      this.#run = null;
      return;
    }
    const run = this.#run ??= { from, until, count: 0, sum: 0 };
    extend(run, from, until, isOpen);
    if (until - from >= STALLS.ns) {
      this.#stalls ??= { from, until, count: 0, sum: 0, isScattered: true };
      extend(this.#stalls, from, until, isOpen);
    }
    const isLong = run.count >= RUN_WAITS || run.sum >= RUN_NS;
    if (!isLong) return;
    if (run !== this.#counted) this.runs += 1;
    this.#counted = run;
    if (run.sum > (this.#worst?.sum ?? 0)) this.#worst = run;
  }
}

function extend(run: Run, from: number, until: number, isOpen: boolean): void {
  run.until = until;
  run.count += 1;
  run.sum += until - from;
  run.isOpen = isOpen;
}
