// Time for one peer: the monotonic clock, the wall clock and one alarm. The runtime's timers may
// fire a little early and cannot wait longer than 2^31 ms. Both are corrected here, so that `wake`
// is never called before the requested instant.

import { performance } from "node:perf_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import type { Clock, Instant, Millis } from "../ports.ts";
import { soon } from "./loop_work.ts";

/** The longest timeout of the runtime's timers. With a longer one they fire at once. */
export const LONGEST_TIMER: Millis = 0x7fffffff;

export class HostClock implements Clock {
  lateMs: Millis = 0;
  #timer: ReturnType<typeof setTimeout> | null = null;

  now(): Instant {
    return { mono: performance.now(), wall: Date.now() };
  }

  wakeAt(mono: Millis | null, wake: () => void): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (mono === null) return;
    const now = performance.now();
    const due = Math.max(mono, now);
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.lateMs = performance.now() - due;
      if (this.lateMs < 0) this.wakeAt(mono, wake);
      else wake();
    }, Math.min(Math.ceil(due - now), LONGEST_TIMER));
  }

  /** Runs after all events that are ready now, so that one turn flushes once for many links. */
  soon(task: () => void): void {
    soon(task);
  }

  afterEvent(task: () => void): void {
    queueMicrotask(task);
  }
}
