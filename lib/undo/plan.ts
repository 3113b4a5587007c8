// Decides which writes bring saved znodes back. The plan depends on what the ensemble has now, so
// after an interruption the next plan is the rest of the work.

import { Fault } from "../base/errors.ts";
import { readable } from "../text/safe.ts";
import { needsHold } from "./hold.ts";
import type { Live, LiveTree } from "./live.ts";
import { isProtected, type Saved } from "./saved.ts";

/** The write fails if somebody has changed the znode since it had this version. */
export interface Update {
  readonly saved: Saved;
  readonly version: number;
}

export interface Raise {
  readonly saved: Saved;
  readonly by: number;
}

/** The writes are in the order of these fields. */
export interface Plan {
  /** Saved data must not appear under the present list, nor present data under the saved one. */
  readonly holds: Update[];
  readonly sets: Update[];
  /** Others can create children here, and must not get the numbers of missing ones. */
  readonly earlyRaises: Raise[];
  readonly creates: Saved[];
  /** These wait for the children, because a server deletes an empty container that had a child. */
  readonly lateRaises: Raise[];
  readonly lists: Update[];

  /** Existing znodes, by what happens to them. `unknown` ones could not be compared. */
  readonly existing: Record<"unfinished" | "overwritten" | "kept" | "unknown" | "same", Saved[]>;
  /** Znodes that the restore must read, and may not. */
  readonly unreadable: Saved[];
}

export interface PlanOptions {
  readonly overwrites: boolean;
  /** This run has written them. What others have done to them since then stays. */
  readonly written: ReadonlySet<Saved>;
  /** They are not changed, and get no children. */
  readonly denied: { has(saved: Saved): boolean };
}

/** Fault CONFIG for a counter that cannot be reached. */
export function planOf(znodes: readonly Saved[], tree: LiveTree, options: PlanOptions): Plan {
  const creates = missingOf(znodes, tree, options);
  const plan: Plan = {
    holds: [],
    sets: [],
    earlyRaises: [],
    creates: [...creates],
    lateRaises: [],
    lists: [],
    existing: { unfinished: [], overwritten: [], kept: [], unknown: [], same: [] },
    unreadable: [],
  };
  const newChildren = new Map<Saved | null, number>();
  for (const { parent } of creates) newChildren.set(parent, (newChildren.get(parent) ?? 0) + 1);
  for (const saved of znodes) {
    if (options.denied.has(saved)) continue;
    const live = tree.get(saved);
    const added = newChildren.get(saved) ?? 0;
    const isCompared = !saved.isAbove && !options.written.has(saved);
    if (live === undefined) {
      if (creates.has(saved)) planNew(plan, saved, added);
    } else if (live === "unreadable") {
      const needsCounter = added > 0 && saved.hasSequentialChild && saved.counter > added;
      if (needsCounter || (isCompared && options.overwrites)) plan.unreadable.push(saved);
      // Another restore may hold a parent, unless this one can create children there.
      const mayBeHeld = saved.parent !== null && isProtected(saved) && added === 0 &&
        !options.written.has(saved);
      if (isCompared || mayBeHeld) plan.existing.unknown.push(saved);
    } else if (live.isHeld) {
      plan.existing.unfinished.push(saved);
      if (!live.hasSameData) plan.sets.push({ saved, version: live.version });
      raise(plan.lateRaises, saved, live.counter + added);
      plan.lists.push({ saved, version: live.aversion });
    } else {
      if (isCompared) planExisting(plan, saved, live, options.overwrites);
      if (live.isEphemeral) continue;
      if (saved.hasSequentialChild) raise(plan.earlyRaises, saved, live.counter);
      else if (!saved.isAbove) raise(plan.lateRaises, saved, live.counter + added);
    }
  }
  // A parent is released after its children.
  plan.lists.reverse();
  return plan;
}

function missingOf(
  znodes: readonly Saved[],
  tree: LiveTree,
  { written, denied }: PlanOptions,
): Set<Saved> {
  const missing = new Set<Saved>();
  for (const saved of znodes) {
    const { parent, children } = saved;
    // For example, a consumer has taken this item of a queue. It must not get it twice.
    const isUsedUp = children === 0 && written.has(saved);
    if (parent === null || tree.has(saved) || isUsedUp || denied.has(parent)) continue;
    if (tree.has(parent) || missing.has(parent)) missing.add(saved);
  }
  return missing;
}

function planNew(plan: Plan, saved: Saved, children: number): void {
  if (saved.counter < 0) {
    throw new Fault("CONFIG", `the sequence counter of ${readable(saved.path)} had overflowed`, {
      hint: "use --skip-counters",
    });
  }
  raise(plan.lateRaises, saved, children);
  if (needsHold(saved)) plan.lists.push({ saved, version: 0 });
}

function planExisting(plan: Plan, saved: Saved, live: Live, overwrites: boolean): void {
  const { hasSameData, acl, isEphemeral, version, aversion } = live;
  if (hasSameData && acl !== "other" && !isEphemeral) {
    plan.existing[acl === "same" ? "same" : "unknown"].push(saved);
  } else if (!overwrites || isEphemeral) {
    plan.existing.kept.push(saved);
  } else {
    plan.existing.overwritten.push(saved);
    if (!hasSameData) plan.sets.push({ saved, version });
    if (acl !== "other") return;
    if (!hasSameData) plan.holds.push({ saved, version: aversion });
    plan.lists.push({ saved, version: hasSameData ? aversion : aversion + 1 });
  }
}

function raise(raises: Raise[], saved: Saved, reached: number): void {
  if (reached < saved.counter) raises.push({ saved, by: saved.counter - reached });
}

export const raisesOf = (plan: Plan): Raise[] => [...plan.earlyRaises, ...plan.lateRaises];

export const stepsOf = (raises: readonly Raise[]): number =>
  raises.reduce((sum, { by }) => sum + by, 0);
