// Adds the paths of an account up to subtrees, so that a load that is spread over many znodes is one
// row and comes before a single busy path. Each path is in exactly one row. The rules are in
// heuristics.md, "Paths and subtrees".

import { grouped } from "../../base/grouped.ts";
import { addCounts, type Counts, noCounts } from "./counts.ts";
import { isRest } from "./names.ts";

/** Of all cost: a path that keeps its row, a subtree that does, and the least sum that gets one. */
const SHARE = { path: 1 / 10, subtree: 1 / 3, sum: 1 / 20 };
/** A branch with this share of a subtree explains it. */
const MOST = 2 / 3;

type PathCounts = Readonly<Counts> & { readonly path: string };

export interface SubtreeRow<T> {
  /** `/a/**` stands for `/a` and all paths below it that are in no other row. */
  readonly path: string;
  readonly counts: Counts;
  /** The rows that it adds up. */
  readonly rows: readonly T[];
}

/** The costliest first. */
export function bySubtree<T extends PathCounts>(rows: readonly T[]): SubtreeRow<T>[] {
  const paths = new Set(rows.map(({ path }) => path));
  const locks = new Set([...paths].filter((path) => isContender(path, paths)).map(parentOf));
  const units = sums(rows, ({ path }) => {
    if (locks.has(path)) return `${path}/**`;
    return isContender(path, paths) ? `${parentOf(path)}/**` : path;
  });
  const all = costOf(units);
  const spread = units.filter(({ path, counts }) =>
    counts.cost < SHARE.path * all || (isRest(path) && !locks.has(parentOf(path)))
  );
  const wider = new Map(
    branchesOf("", spread).flatMap((branch) => widerNames(branch, all)),
  );
  const names = new Map(
    units.flatMap(({ path, rows }) => rows.map((row) => [row, wider.get(path) ?? path] as const)),
  );
  return sums(rows, (row) => names.get(row) ?? row.path)
    .sort((a, b) => b.counts.cost - a.counts.cost);
}

/** A create has the name of a sequential znode without its number, and later requests with it. */
function isContender(path: string, paths: ReadonlySet<string>): boolean {
  if (isRest(path) || parentOf(path) === "") return false;
  const stem = path.replace(/\*$/, "");
  return paths.has(stem) && paths.has(`${stem}*`);
}

interface Branch {
  readonly top: string;
  readonly cost: number;
  readonly units: readonly SubtreeRow<unknown>[];
}

/** The paths of a branch that share a row, each with the name of that row. */
function widerNames({ top, cost, units }: Branch, all: number): [string, string][] {
  if (units.length < 2 || cost < SHARE.sum * all) return [];
  const apart: Branch[] = [];
  let left = cost;
  for (const branch of branchesOf(top, units)) {
    if (branch.cost < Math.min(MOST * left, SHARE.subtree * all)) break;
    apart.push(branch);
    left -= branch.cost;
  }
  const taken = new Set(apart.flatMap(({ units }) => units));
  const rest = units.filter((unit) => !taken.has(unit));
  const joined = rest.length > 1 && left >= SHARE.sum * all ? rest : [];
  return [
    ...apart.flatMap((branch) => widerNames(branch, all)),
    ...joined.map(({ path }): [string, string] => [path, `${top}/**`]),
  ];
}

/** One for each child of `top`, the costliest first. */
function branchesOf(top: string, units: readonly SubtreeRow<unknown>[]): Branch[] {
  const below = units.filter(({ path }) => path.startsWith(`${top}/`) && path !== `${top}/**`);
  const branches = grouped(below, ({ path }) => {
    const end = path.indexOf("/", top.length + 1);
    return end < 0 ? path : path.slice(0, end);
  });
  return Array.from(branches, ([top, units]) => ({ top, units, cost: costOf(units) }))
    .sort((a, b) => b.cost - a.cost);
}

function sums<T extends PathCounts>(
  rows: readonly T[],
  nameOf: (row: T) => string,
): SubtreeRow<T>[] {
  return Array.from(grouped(rows, nameOf), ([path, rows]) => ({
    path,
    counts: rows.reduce((sum, row) => addCounts(sum, row), noCounts()),
    rows,
  }));
}

const costOf = (rows: readonly SubtreeRow<unknown>[]): number =>
  rows.reduce((sum, { counts }) => sum + counts.cost, 0);

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf("/")));
