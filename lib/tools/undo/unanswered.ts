// Finds the znodes that came and went while a restore had no connection. Consumers may have taken
// them, and must not get them twice.

import type { LiveTree } from "./live.ts";
import { canBeUsedUp, type Saved } from "./saved.ts";

/** A multi of creations whose answer was lost. */
export interface Unanswered {
  readonly batch: readonly Saved[];
  /** By how much its plan had raised the counter of each parent before. */
  readonly raised: ReadonlyMap<Saved | null, number>;
}

/** Each with whether it has certainly existed. `before` is what the last round saw. */
export function* goneSince(
  before: LiveTree,
  now: LiveTree,
  unanswered: Unanswered | null,
): Generator<[Saved, boolean]> {
  for (const [saved, live] of before) {
    const wasBack = live === "unreadable" || live.hasSameData;
    if (wasBack && canBeUsedUp(saved) && !now.has(saved)) yield [saved, true];
  }
  const outcome = unanswered && outcomeOf(unanswered, before, now);
  if (unanswered === null || outcome === "not applied") return;
  for (const saved of unanswered.batch) if (!now.has(saved)) yield [saved, outcome === "applied"];
}

/** A multi is atomic, so one of its znodes can tell the outcome of all. */
function outcomeOf(
  { batch, raised }: Unanswered,
  before: LiveTree,
  now: LiveTree,
): "applied" | "not applied" | "unknown" {
  const missing = new Map<Saved | null, number>();
  for (const saved of batch.filter((saved) => !now.has(saved))) {
    if (!canBeUsedUp(saved)) return "not applied";
    missing.set(saved.parent, (missing.get(saved.parent) ?? 0) + 1);
  }
  for (const [parent, count] of missing) {
    const [then, live] = [before, now].map((tree) =>
      parent === null ? undefined : tree.get(parent)
    );
    if (typeof live !== "object" || then === "unreadable") continue;
    // Its counters must show that so many children came and went, which a hold does not allow.
    const created = live.counter - (then?.counter ?? 0);
    const deleted = created - (live.children - (then?.children ?? 0));
    const taken = live.isHeld ? 0 : Math.min(created - (raised.get(parent) ?? 0), deleted);
    if (taken < count) return "not applied";
  }
  // An application may have created an empty parent by itself.
  const isOurs = (saved: Saved): boolean => {
    const live = now.get(saved);
    return typeof live === "object" && (live.isHeld || (live.hasSameData && !live.isBare));
  };
  return batch.some(isOurs) ? "applied" : "unknown";
}
