// Runs one state machine of lib/server/zab. It passes the events to the machine in their order, and
// executes all effects of one before the next. One alarm serves the machine's deadline. Roles and
// elections differ only in what their effects do.

import { Deque } from "../../base/deque.ts";
import { type Fault, isFault } from "../../base/errors.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Clock } from "../../ports.ts";

export interface Machine<Event, Effect> {
  step(event: Event, now: Instant): readonly Effect[];
  /** When the machine must run next even if nothing happens; null: never. */
  readonly deadline: Millis | null;
}

export interface LoopHandler<Effect> {
  /** Executes an effect. The machine may handle the events that it causes within this call. */
  perform(effect: Effect): void;
  /** The machine's deadline may have come. */
  woken(): void;
  /** Something happened that a turn must end. */
  busy(): void;
  /** An effect has failed. The machine's state is now wrong, so the machine must end. */
  failed(fault: Fault): void;
}

export class MachineLoop<Event, Effect> {
  readonly #machine: Machine<Event, Effect>;
  readonly #clock: Clock;
  readonly #handler: LoopHandler<Effect>;
  readonly #events = new Deque<Event>();
  #now: Instant;
  #isRunning = false;
  #isStepping = false;
  /** When the clock wakes us; null when it does not. */
  #alarm: Millis | null = null;

  constructor(machine: Machine<Event, Effect>, clock: Clock, handler: LoopHandler<Effect>) {
    this.#machine = machine;
    this.#clock = clock;
    this.#handler = handler;
    this.#now = clock.now();
  }

  /** The time of the latest step. Its effects use it: to read the clock for each is expensive. */
  get now(): Instant {
    return this.#now;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(): void {
    this.#isRunning = true;
  }

  /** Stops the machine: no more events and effects. The clock is free. */
  stop(): void {
    this.#isRunning = false;
    this.#clock.wakeAt(null, () => {});
  }

  step(event: Event, now: Instant = this.#clock.now()): void {
    if (now !== this.#now && now.mono >= this.#now.mono) this.#now = now;
    if (this.#isStepping) return this.#events.push(event);
    this.#isStepping = true;
    try {
      this.#drain(event, now);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#events.clear();
      this.#handler.failed(error);
    } finally {
      this.#isStepping = false;
    }
    if (!this.#isRunning) return;
    this.#arm();
    this.#handler.busy();
  }

  #drain(first: Event, now: Instant): void {
    for (let next: Event | undefined = first; next !== undefined; next = this.#events.shift()) {
      if (!this.#isRunning) continue;
      for (const effect of this.#machine.step(next, now)) {
        if (this.#isRunning) this.#handler.perform(effect);
      }
    }
  }

  /** Most packets postpone the deadline. An early alarm costs less than setting many new ones. */
  #arm(): void {
    const { deadline } = this.#machine;
    if (deadline === null || (this.#alarm !== null && this.#alarm <= deadline)) return;
    this.#alarm = deadline;
    this.#clock.wakeAt(deadline, this.#wake);
  }

  readonly #wake = (): void => {
    this.#alarm = null;
    this.#handler.woken();
  };
}
