// Time for tests of a running backup. Only the test moves it.

import type { Clock } from "../../lib/ports.ts";

/** All clocks of a backup, with one time. */
export class Time {
  now = 1_800_000_000_000;
  readonly #alarms = new Map<object, { at: number; wake: () => void }>();
  #soon: (() => void)[] = [];

  readonly newClock = (): Clock => {
    const key = {};
    return {
      now: () => ({ mono: this.now, wall: this.now }),
      wakeAt: (at, wake) => {
        if (at === null) this.#alarms.delete(key);
        else this.#alarms.set(key, { at, wake });
      },
      soon: (task) => void this.#soon.push(task),
    };
  };

  /** Runs what is due; returns how much that was. */
  run(): number {
    const due = [...this.#alarms].filter(([, { at }]) => at <= this.now);
    for (const [key] of due) this.#alarms.delete(key);
    const tasks = [...this.#soon.splice(0), ...due.map(([, { wake }]) => wake)];
    for (const task of tasks) task();
    return tasks.length;
  }
}
