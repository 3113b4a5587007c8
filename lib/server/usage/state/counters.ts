// Sequence counters that near their end, as rows and in words. Only a source with the whole tree
// knows them. They need no survey, because the tree keeps a list (tree/high_counters.ts).

import { numberText } from "../../../base/text/amounts.ts";
import { readable } from "../../../base/text/safe.ts";
import { COUNTER_MAX, type CounterLevel, isFull } from "../../tree/high_counters.ts";
import type { Tree } from "../../tree/tree.ts";
import { shortPath } from "../names.ts";
import type { CounterRow, Counters } from "./report.ts";

const ROWS_MAX = 50;

export function countersOf(tree: Tree): Counters {
  const { full, near, size } = tree.highCounters;
  const rows = [full, near].flatMap((level) => counterRows(tree, level, ROWS_MAX));
  return { count: size, rows: rows.slice(0, ROWS_MAX) };
}

export const counterRows = (tree: Tree, level: CounterLevel, count: number): CounterRow[] =>
  level.highest(count).map(([node, counter]) => ({
    path: shortPath(tree.pathOf(node)),
    counter,
    left: isFull(counter) ? 0 : COUNTER_MAX - counter,
  }));

export const counterAdvice = (path: string): string =>
  path === "/"
    ? "the root cannot be deleted, so create sequential znodes below another znode"
    : "when the znode has no children, delete it and create it again in one multi";

/** A line for each of the first rows, and what to do. */
export function counterLines({ count, rows }: Counters, rowsMax: number): string[] {
  const shown = rows.slice(0, rowsMax);
  const rest = count > shown.length ? `; and ${numberText(count - shown.length)} more` : "";
  return [
    ...shown.map((row, i) => readable(counterText(row)) + (i === shown.length - 1 ? rest : "")),
    ...new Set(shown.map(({ path }) => `to get new sequence numbers: ${counterAdvice(path)}`)),
  ];
}

const counterText = ({ path, counter, left }: CounterRow): string =>
  left === 0
    ? `full counter: ${path} has no sequence numbers left, so a lock there fails, or has two ` +
      "holders under a Java leader"
    : `high counter: ${path} has used ${Math.floor(100 * counter / COUNTER_MAX)} % of its ` +
      `sequence numbers, ${numberText(left)} left`;
