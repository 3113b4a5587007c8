// Names paths: the parent of one, and what most of many have in common.

import { grouped } from "../../../../base/grouped.ts";
import { parentOf } from "../../../../server/tree/paths.ts";

/** An application takes such ephemeral znodes only when it needs them. */
export const OF_RECIPES = /(?<![a-z])(r?locks?|latch|leases?)(?![a-z])/i;

/** The root is its own parent. */
export const parentPath = (path: string): string => parentOf(path) || "/";

export function mostFrequent<T>(items: readonly T[]): T[] {
  return [...grouped(items, (item) => item).values()]
    .reduce((most, same) => same.length > most.length ? same : most, []);
}

/** The deepest znode that has two thirds of these paths in its subtree. */
export function usualSubtree(paths: readonly string[]): string {
  const top: string[] = [];
  for (let alike = paths.map((path) => path.split("/"));;) {
    const names = mostFrequent(alike.flatMap((segments) => segments.at(top.length) ?? []));
    if (names.length * 3 <= paths.length * 2) return top.join("/") || "/";
    alike = alike.filter((segments) => segments[top.length] === names[0]);
    top.push(names[0]);
  }
}

/** `/jobs/17/done` and `/jobs/18/done` give a glob with a star in place of the number. */
export function usualPattern(paths: readonly string[]): string {
  const all = paths.map((path) => path.split("/"));
  const [depth] = mostFrequent(all.map(({ length }) => length));
  let alike = all.filter(({ length }) => length === depth);
  return Array.from({ length: depth }, (_, i) => {
    const names = mostFrequent(alike.map((segments) => segments[i]));
    if (names.length * 2 <= alike.length) return "*";
    alike = alike.filter((segments) => segments[i] === names[0]);
    return names[0];
  }).join("/");
}
