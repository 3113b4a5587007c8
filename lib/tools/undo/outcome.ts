// Explains each difference between the saved subtree and what the ensemble has after a restore.
// The subtree is back if each znode is there, or was there until the application used it.

import { isSequential } from "../../server/tree/paths.ts";
import { likenessOf } from "./likeness.ts";
import type { Extras, LiveTree } from "./live.ts";
import type { Settled } from "./plan.ts";
import { isPlain, type Saved } from "./saved.ts";

/** What each kind of difference means for the restore. */
export const WEIGHTS = {
  missing: "not restored",
  deleted: "not restored",
  held: "not restored",
  ephemeral: "not restored",
  data: "not restored",
  acl: "not restored",
  item: "not restored",
  counter: "not restored",
  unanswered: "not confirmed",
  container: "not confirmed",
  unreadable: "not confirmed",
  unknown: "not confirmed",
  parent: "restored",
  consumed: "restored",
  expired: "restored",
  changed: "restored",
  extra: "restored",
} as const;

export type Why = keyof typeof WEIGHTS;
export type Verdict = (typeof WEIGHTS)[Why];

export interface Difference {
  readonly why: Why;
  readonly path: string;
}

export const verdictOf = (differences: readonly Difference[]): Verdict =>
  (["not restored", "not confirmed"] as const)
    .find((verdict) => differences.some(({ why }) => WEIGHTS[why] === verdict)) ?? "restored";

/** What the rounds of a run have seen. */
export interface Past {
  readonly settled: Settled;
  /** They may be containers, whatever was written to them. */
  readonly doubtful: ReadonlySet<Saved>;
  /** Their lists could not be compared, whatever data was written to them. */
  readonly unknown: ReadonlySet<Saved>;
  /** They count as settled, but may never have been created. */
  readonly unanswered?: ReadonlySet<Saved>;
}

export function differencesOf(
  znodes: readonly Saved[],
  tree: LiveTree,
  extras: Extras,
  { settled, doubtful, unknown, unanswered }: Past,
): Difference[] {
  const differences: Difference[] = [];
  /** A consumer takes an item with its children. */
  const consumed = new Set<Saved | null>();
  for (const saved of znodes) {
    const [live, since] = [tree.get(saved), settled.get(saved)];
    const add = (why: Why): void => void differences.push({ why, path: saved.path });
    const isReplaced = typeof live === "object" && !saved.isAbove &&
      live.czxid > (since ?? Infinity);
    if (live === undefined || isReplaced) {
      if (isSequential(saved.path) || consumed.has(saved.parent)) consumed.add(saved);
      if (since === undefined) add("missing");
      else if (unanswered?.has(saved)) add("unanswered");
      else add(consumed.has(saved) ? "consumed" : isPlain(saved) ? "deleted" : "expired");
      continue;
    }
    const likeness = likenessOf(saved, live, since !== undefined);
    if (doubtful.has(saved) || likeness === "container") add("container");
    if (likeness !== "same" && likeness !== "container") add(likeness);
    if (live === "unreadable" || live.isEphemeral) continue;
    if (since !== undefined && live.acl === "masked" && unknown.has(saved)) add("unknown");
    // A doubt does not hide a difference.
    if (likeness === "container" && !live.hasSameData) add("data");
    else if (likeness === "container" && live.acl === "other") add("acl");
    if (live.counter < saved.counter && (!saved.isAbove || saved.hasSequentialChild)) {
      add("counter");
    }
  }
  return differences.concat(extras.paths.map((path) => ({ why: "extra", path })));
}
