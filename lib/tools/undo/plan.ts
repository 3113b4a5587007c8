// Decides which writes bring saved znodes back. The plan depends on what the ensemble has now, so
// after an interruption the next plan is the rest of the work.

import { Fault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import { readable } from "../../base/text/safe.ts";
import { needsHold } from "./hold.ts";
import { type Likeness, likenessOf } from "./likeness.ts";
import type { Live, LiveTree } from "./live.ts";
import { canBeUsedUp, isProtected, type Saved } from "./saved.ts";

/** The write fails if somebody has changed the znode since it had this version. */
export interface Update {
  readonly saved: Saved;
  readonly version: number;
}

export interface Hold extends Update {
  /** Others may not read it meanwhile. */
  readonly isSecret: boolean;
}

export interface Raise {
  readonly saved: Saved;
  readonly by: number;
}

/** The writes are in the order of these fields. */
export interface Plan {
  /**
   * Saved data must not appear under the present list, nor present data under the saved one. And
   * an unfinished znode may have the temporary list of another password.
   */
  readonly holds: Hold[];
  readonly sets: Update[];
  /** Others can create children here, and must not get the numbers of missing ones. */
  readonly earlyRaises: Raise[];
  readonly creates: Saved[];
  /** These wait for the children, because a server deletes an empty container that had a child. */
  readonly lateRaises: Raise[];
  /** Each version is the one before the holds. */
  readonly lists: Update[];

  /**
   * Existing znodes, by what happens to them. `unknown` ones could not be compared, `doubtful` ones
   * may be containers, `items` are new ones of a queue, and `parents` are above the subtree and differ.
   */
  readonly existing: Record<
    "unfinished" | "overwritten" | "kept" | "items" | "unknown" | "doubtful" | "parents" | "same",
    Saved[]
  >;
  /** Znodes that the restore must read, and may not. */
  readonly unreadable: Saved[];
}

/** The znodes that had their saved content in this run, each with a zxid by which it existed. */
export type Settled = ReadonlyMap<Saved, Zxid>;

export interface PlanOptions {
  readonly overwrites: boolean;
  /** What others have done to them since then stays. */
  readonly settled: Settled;
  /** They are not changed, and get no children. */
  readonly denied: { has(saved: Saved): boolean };
}

/** Fault CONFIG for a counter that cannot be reached. */
export function planOf(znodes: readonly Saved[], tree: LiveTree, options: PlanOptions): Plan {
  const { overwrites, settled, denied } = options;
  const creates = missingOf(znodes, tree, options);
  const plan: Plan = {
    holds: [],
    sets: [],
    earlyRaises: [],
    creates: [...creates],
    lateRaises: [],
    lists: [],
    existing: {
      ...{ unfinished: [], overwritten: [], kept: [], unknown: [] },
      ...{ items: [], doubtful: [], parents: [], same: [] },
    },
    unreadable: [],
  };
  const newChildren = new Map<Saved | null, number>();
  for (const { parent } of creates) newChildren.set(parent, (newChildren.get(parent) ?? 0) + 1);
  for (const saved of znodes) {
    if (denied.has(saved)) continue;
    const live = tree.get(saved);
    const added = newChildren.get(saved) ?? 0;
    const isCompared = !saved.isAbove && !settled.has(saved);
    if (live === undefined) {
      if (creates.has(saved)) planNew(plan, saved, added);
      continue;
    }
    // Another restore may hold an unreadable parent, unless this one can create children there.
    const likeness = likenessOf(saved, live, settled.has(saved) || (saved.isAbove && added > 0));
    if (likeness === "parent") plan.existing.parents.push(saved);
    if (live === "unreadable") {
      const needsCounter = added > 0 && saved.hasSequentialChild && saved.counter > added;
      if (needsCounter || (isCompared && overwrites)) plan.unreadable.push(saved);
      if (likeness === "unreadable") plan.existing.unknown.push(saved);
    } else if (likeness === "held") {
      planUnfinished(plan, saved, live, added);
    } else {
      if (isCompared) planExisting(plan, saved, live, likeness, overwrites);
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
  { settled, denied }: PlanOptions,
): Set<Saved> {
  const missing = new Set<Saved>();
  for (const saved of znodes) {
    const { parent } = saved;
    // For example, a consumer has taken this item of a queue. It must not get it twice.
    const isUsedUp = canBeUsedUp(saved) && settled.has(saved);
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

function planUnfinished(plan: Plan, saved: Saved, live: Live, added: number): void {
  const { hasSameData, version, aversion, counter } = live;
  plan.existing.unfinished.push(saved);
  if (!hasSameData || added > 0 || counter < saved.counter) {
    plan.holds.push({ saved, version: aversion, isSecret: isProtected(saved) || !hasSameData });
  }
  if (!hasSameData) plan.sets.push({ saved, version });
  raise(plan.lateRaises, saved, counter + added);
  plan.lists.push({ saved, version: aversion });
}

function planExisting(
  plan: Plan,
  saved: Saved,
  { hasSameData, acl, version, aversion }: Live,
  likeness: Likeness,
  overwrites: boolean,
): void {
  if (likeness === "same" || likeness === "unknown") {
    return void plan.existing[likeness].push(saved);
  }
  if (likeness === "item") return void plan.existing.items.push(saved);
  if (likeness === "container") plan.existing.doubtful.push(saved);
  if (hasSameData && acl !== "other" && likeness !== "ephemeral") return;
  if (!overwrites || likeness === "ephemeral") return void plan.existing.kept.push(saved);
  plan.existing.overwritten.push(saved);
  if (!hasSameData) plan.sets.push({ saved, version });
  // The list stays, because a login that may not see the hashes may not replace them either.
  if (acl === "masked") plan.existing.unknown.push(saved);
  if (acl !== "other") return;
  if (!hasSameData) plan.holds.push({ saved, version: aversion, isSecret: true });
  plan.lists.push({ saved, version: aversion });
}

function raise(raises: Raise[], saved: Saved, reached: number): void {
  if (reached < saved.counter) raises.push({ saved, by: saved.counter - reached });
}

export const raisesOf = (plan: Plan): Raise[] => [...plan.earlyRaises, ...plan.lateRaises];

export const stepsOf = (raises: readonly Raise[]): number =>
  raises.reduce((sum, { by }) => sum + by, 0);

export const writesNothing = (plan: Plan): boolean =>
  [plan.sets, plan.creates, plan.lists, raisesOf(plan)].every(({ length }) => length === 0);
