// Time for one peer: the monotonic clock, the wall clock and one alarm. The runtime's timers may
// fire a little early and cannot wait longer than 2^31 ms. Both are corrected here, so that `wake`
// is never called before the requested instant.

import { performance } from "node:perf_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import type { Clock, Instant, Millis } from "../ports.ts";
import { type Alarm, clearAlarm, setAlarm, soon } from "./loop_work.ts";

/** The longest timeout of the runtime's timers. With a longer one they fire at once. */
export const LONGEST_TIMER: Millis = 0x7fffffff;

export class HostClock implements Clock {
  lateMs: Millis = 0;
  #alarm: Alarm | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  now(): Instant {
    return { mono: performance.now(), wall: Date.now() };
  }

  /** The runtime's timer rings the alarm, or the poller if it comes first. */
  wakeAt(mono: Millis | null, wake: () => void): void {
    clearTimeout(this.#timer);
    if (this.#alarm !== null) clearAlarm(this.#alarm);
    this.#alarm = null;
    if (mono === null) return;
    const now = performance.now();
    const due = Math.max(mono, now);
    const ring = (): void => {
      this.lateMs = performance.now() - due;
      this.wakeAt(this.lateMs < 0 ? mono : null, wake);
      if (this.lateMs >= 0) wake();
    };
    setAlarm(this.#alarm = { due, ring });
    this.#timer = setTimeout(ring, Math.min(Math.ceil(due - now), LONGEST_TIMER));
  }

  /** Runs after all events that are ready now, so that one turn flushes once for many links. */
  soon(task: () => void): void {
    soon(task);
  }

  afterEvent(task: () => void): void {
    queueMicrotask(task);
  }
}
