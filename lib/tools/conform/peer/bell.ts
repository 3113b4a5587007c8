// Waits for things that happen on any of the kit's connections. Whoever changes something rings;
// everybody who waits looks again.

import type { Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";

export class Bell {
  /** How long the last wait took if it found nothing; else 0. */
  inVainMs: Millis = 0;
  readonly #newClock: () => Clock;
  readonly #waiting = new Set<() => void>();

  constructor(newClock: () => Clock) {
    this.#newClock = newClock;
  }

  ring(): void {
    for (const look of [...this.#waiting]) look();
  }

  /** The first result of `look` that is not null; null when the time is over. */
  until<T>(look: () => T | null, within: Millis): Promise<T | null> {
    const now = look();
    this.inVainMs = 0;
    if (now !== null) return Promise.resolve(now);
    return new Promise((resolve) => {
      const clock = this.#newClock();
      const end = (found: T | null): void => {
        clock.wakeAt(null, () => {});
        this.#waiting.delete(again);
        this.inVainMs = found === null ? within : 0;
        resolve(found);
      };
      const again = (): void => {
        const found = look();
        if (found !== null) end(found);
      };
      this.#waiting.add(again);
      clock.wakeAt(clock.now().mono + within, () => end(look()));
    });
  }

  pause(ms: Millis): Promise<null> {
    return this.until(() => null, ms);
  }
}
