// Time that a test can move forward. All servers of a testbed share it: their clocks show the time
// of this machine plus what was added, and an alarm that is due after a move rings at once. The
// calendar can jump without the timers.

import type { Instant, Millis } from "../base/time.ts";
import type { Clock } from "../ports.ts";

export class MovedTime {
  /** How far timers and calendar are ahead of the machine's. */
  #ahead: Instant = { mono: 0, wall: 0 };
  readonly #waiting = new Set<MovedClock>();

  get ahead(): Instant {
    return this.#ahead;
  }

  clock(inner: Clock): Clock {
    return new MovedClock(inner, this, this.#waiting);
  }

  /** Moves the calendar only, as when somebody sets the machine's clock. */
  jump(ms: Millis): void {
    this.#ahead = { mono: this.#ahead.mono, wall: this.#ahead.wall + ms };
  }

  forward(ms: Millis): void {
    this.#ahead = { mono: this.#ahead.mono + ms, wall: this.#ahead.wall + ms };
    for (const clock of [...this.#waiting]) clock.arm();
  }
}

class MovedClock implements Clock {
  readonly lateMs = 0;
  readonly #inner: Clock;
  readonly #time: MovedTime;
  /** The clocks that have an alarm. */
  readonly #waiting: Set<MovedClock>;
  #mono: Millis = 0;
  #wake: () => void = () => {};

  constructor(inner: Clock, time: MovedTime, waiting: Set<MovedClock>) {
    this.#inner = inner;
    this.#time = time;
    this.#waiting = waiting;
  }

  now(): Instant {
    const { mono, wall } = this.#inner.now();
    const { ahead } = this.#time;
    return { mono: mono + ahead.mono, wall: wall + ahead.wall };
  }

  wakeAt(mono: Millis | null, wake: () => void): void {
    if (mono === null) {
      this.#waiting.delete(this);
      return this.#inner.wakeAt(null, wake);
    }
    this.#mono = mono;
    this.#wake = wake;
    this.#waiting.add(this);
    this.arm();
  }

  soon(task: () => void): void {
    this.#inner.soon(task);
  }

  afterEvent(task: () => void): void {
    this.#inner.afterEvent(task);
  }

  /** Sets the alarm of the machine's clock. Called again after each move. */
  arm(): void {
    this.#inner.wakeAt(this.#mono - this.#time.ahead.mono, () => {
      this.#waiting.delete(this);
      this.#wake();
    });
  }
}
