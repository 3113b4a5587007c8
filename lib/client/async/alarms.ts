// Any number of alarms on a Clock, which has only one.

import type { Millis } from "../../base/time.ts";
import type { Clock } from "../../ports.ts";

interface Alarm {
  at: Millis;
  wake: () => void;
}

export class Alarms {
  readonly #clock: Clock;
  readonly #alarms = new Set<Alarm>();
  /** When the clock rings. That may be too early, so that postponing an alarm costs no timer. */
  #ringsAt: Millis = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** One more alarm, which is set and cancelled as that of a Clock. */
  add(): (at: Millis | null, wake?: () => void) => void {
    const alarm: Alarm = { at: 0, wake: () => {} };
    return (at, wake = alarm.wake) => {
      if (at === null) return this.#cancel(alarm);
      alarm.at = at;
      alarm.wake = wake;
      this.#alarms.add(alarm);
      this.#ringBy(at);
    };
  }

  #cancel(alarm: Alarm): void {
    if (!this.#alarms.delete(alarm) || this.#alarms.size > 0) return;
    // A timer would keep the process alive.
    this.#ringsAt = Infinity;
    this.#clock.wakeAt(null, this.#ring);
  }

  #ringBy(at: Millis): void {
    if (at >= this.#ringsAt) return;
    this.#ringsAt = at;
    this.#clock.wakeAt(at, this.#ring);
  }

  readonly #ring = (): void => {
    this.#ringsAt = Infinity;
    const now = this.#clock.now().mono;
    for (const alarm of [...this.#alarms]) {
      if (alarm.at > now || !this.#alarms.has(alarm)) continue;
      this.#cancel(alarm);
      alarm.wake();
    }
    for (const { at } of this.#alarms) this.#ringBy(at);
  };
}
