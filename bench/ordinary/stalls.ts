// Tells the pauses of an ensemble from those of the machine, which stop all ensembles at once.

import type { Waits } from "./load.ts";

/**
 * The longest of `waits`, without each one for which a request of `other` has waited too, during at
 * least half of its time.
 */
export function longestOwnWait(waits: Waits, other: Waits | null): number {
  const longestFirst = [...waits.ms.keys()].sort((a, b) => waits.ms[b] - waits.ms[a]);
  const own = longestFirst.find((i) => {
    const [from, ms] = [waits.sentAt[i], waits.ms[i]];
    return other === null ||
      !other.sentAt.some((sentAt, k) =>
        Math.min(from + ms, sentAt + other.ms[k]) - Math.max(from, sentAt) >= ms / 2
      );
  });
  return own === undefined ? 0 : waits.ms[own];
}
