// Time for one peer: the monotonic clock, the wall clock and one alarm. The runtime's timers may
// fire a little early and cannot wait longer than 2^31 ms. Both are corrected here, so that `wake`
// is never called before the requested instant.

import { performance } from "node:perf_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import type { Clock, Instant, Millis } from "../ports.ts";
import { type EventLoop, RUNTIME_LOOP } from "./event_loop.ts";

/** The longest timeout of the runtime's timers. With a longer one they fire at once. */
export const LONGEST_TIMER: Millis = 0x7fffffff;

export class HostClock implements Clock {
  lateMs: Millis = 0;
  readonly #loop: EventLoop;
  #timer: ReturnType<typeof setTimeout> | null = null;
  #due: Millis = 0;
  #wake: (() => void) | null = null;

  constructor(loop: EventLoop = RUNTIME_LOOP) {
    this.#loop = loop;
  }

  now(): Instant {
    return { mono: performance.now(), wall: Date.now() };
  }

  wakeAt(mono: Millis | null, wake: () => void): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#wake = mono === null ? null : wake;
    this.#loop.backUpTimer(this.#ring, mono);
    if (mono === null) return;
    const now = performance.now();
    this.#due = Math.max(mono, now);
    this.#timer = setTimeout(this.#ring, Math.min(Math.ceil(this.#due - now), LONGEST_TIMER));
  }

  readonly #ring = (): void => {
    const wake = this.#wake;
    if (wake === null) return;
    this.lateMs = performance.now() - this.#due;
    if (this.lateMs < 0) return this.wakeAt(this.#due, wake);
    this.wakeAt(null, wake);
    wake();
  };

  /** Runs after all events that are ready now, so that one turn flushes once for many links. */
  soon(task: () => void): void {
    this.#loop.soon(task);
  }

  afterEvent(task: () => void): void {
    this.#loop.afterEvent(task);
  }
}
