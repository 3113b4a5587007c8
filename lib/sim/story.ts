// A story is a generator that causes faults one after another, and yields the times to wait.

import type { Millis } from "../base/time.ts";

export type Story<T = void> = Generator<Millis, T>;

export const LOOK_EVERY: Millis = 10;

/** Waits for a claim, but not for ever. */
export function* until(claim: () => boolean, limitMs: Millis = 3000): Story {
  for (let ms = 0; ms < limitMs && !claim(); ms += LOOK_EVERY) yield LOOK_EVERY;
}
