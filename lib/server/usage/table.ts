// A table of numbers with a name and a note in each row, and how its cells become text. The screen
// of a terminal, plain lines and the console all show this form.

import { fitted, widthOf } from "../../base/text/safe.ts";

export interface Row {
  readonly numbers: readonly number[];
  /** Name and note are safe to print. */
  readonly name: string;
  readonly note: string;
}

export interface Table {
  readonly title: string;
  /** The heads of the columns. A head decides how its numbers are written. */
  readonly numbers: readonly string[];
  readonly name: string;
  /** Empty: the table has no notes. */
  readonly note: string;
  /** The number that the rows are sorted by; −1 if they have an order of their own. */
  readonly sort: number;
  readonly rows: readonly Row[];
}

export const NUMBER_COLUMNS = 8;
/** A longer name loses its middle if a note follows it. */
const NAME_COLUMNS_MAX = 60;

/** Small numbers have one decimal. A rate above 0 is never shown as 0. */
export function rateText(rate: number): string {
  if (rate === 0) return "0";
  if (rate < 0.05) return "<0.1";
  return rate < 1000 ? rate.toFixed(1) : String(Math.round(rate));
}

/** Fits a number into its column. Larger numbers are shortened, and NaN is unknown. */
export function cellText(value: number, head: string): string {
  if (!Number.isFinite(value)) return "-"; // JSON makes null of NaN
  const text = /(\/s|%|^ms)$/.test(head)
    ? rateText(value)
    : head.startsWith("+") && value > 0
    ? `+${value}`
    : String(value);
  if (text.length <= NUMBER_COLUMNS) return text;
  return `${Math.round(value / 1e6)}M`;
}

/** The heads and the first rows, in columns that are as wide as their content. */
export function tableLines(table: Table, rowsMax: number): string[] {
  const cells = [
    [...table.numbers, table.name, table.note],
    ...table.rows.slice(0, rowsMax).map(({ numbers, name, note }) => [
      ...numbers.map((value, i) => cellText(value, table.numbers[i])),
      name,
      note,
    ]),
  ];
  const widths = cells[0].map((_, i) => Math.max(...cells.map((row) => widthOf(row[i]))));
  const nameAt = table.numbers.length;
  const nameWidth = Math.min(widths[nameAt], table.note === "" ? Infinity : NAME_COLUMNS_MAX);
  return cells.map((row) =>
    row.map((cell, i) =>
      i < nameAt ? cell.padStart(widths[i]) : i === nameAt ? fitted(cell, nameWidth) : cell
    ).join("  ").trimEnd()
  );
}
