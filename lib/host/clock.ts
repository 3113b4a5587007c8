// Time for one peer: the monotonic clock, the wall clock and one alarm. `wake` is never called before
// the requested instant.

import { performance } from "node:perf_hooks";
import type { Alarm } from "../base/alarms.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { Clock } from "../ports.ts";
import { afterEvent, setAlarm, soon } from "./loop_work.ts";

const nothing = (): void => {};

/** Most events need no wall time, so its clock is read at the first use. */
class Now implements Instant {
  readonly mono: Millis = performance.now();
  #wall: Millis | undefined;

  get wall(): Millis {
    if (this.#wall !== undefined) return this.#wall;
    const age = Math.floor(performance.now() - this.mono); // first, so that no stall makes it early
    return this.#wall = Date.now() - age;
  }
}

export class HostClock implements Clock {
  lateMs: Millis = 0;
  #wake = nothing;
  readonly #alarm: Alarm = { due: Infinity, place: 0, ring: () => this.#ring() };

  now(): Instant {
    return new Now();
  }

  wakeAt(mono: Millis | null, wake: () => void): void {
    this.#wake = mono === null ? nothing : wake;
    setAlarm(this.#alarm, mono === null ? Infinity : Math.max(mono, performance.now()));
  }

  /** Runs after all events that are ready now, so that one turn flushes once for many links. */
  soon(task: () => void): void {
    soon(task);
  }

  afterEvent(task: () => void): void {
    afterEvent(task);
  }

  #ring(): void {
    const wake = this.#wake;
    this.lateMs = performance.now() - this.#alarm.due;
    this.wakeAt(null, wake);
    wake();
  }
}
