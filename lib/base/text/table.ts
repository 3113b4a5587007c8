// Text in aligned columns that fit a width.

import type { Paint } from "./palette.ts";
import { fitted, widthOf } from "./safe.ts";

/**
 * Splits text between words into lines of at most `width` columns; a longer word gets its own line.
 */
export function wrapped(text: string, width: number): string[] {
  const lines = [""];
  for (const word of text.split(" ")) {
    const last = lines[lines.length - 1];
    if (last === "") lines[lines.length - 1] = word;
    else if (last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}

/**
 * Two columns, both aligned. Text of the right one is wrapped at `width`. Every line ends with a
 * newline.
 */
export function columns(
  rows: readonly (readonly [string, string])[],
  indent = "",
  width = Infinity,
): string {
  const left = Math.max(0, ...rows.map(([name]) => name.length));
  const room = width - indent.length - left - 2;
  return rows.flatMap(([name, text]) =>
    (width === Infinity ? [text] : wrapped(text, room)).map((line, i) =>
      `${indent}${(i === 0 ? name : "").padEnd(left)}  ${line}`.trimEnd() + "\n"
    )
  ).join("");
}

/**
 * The lines of a table. Columns beyond `width` are left out from the right, because a wrapped line
 * cannot be overwritten.
 */
export function table(
  rows: readonly (readonly string[])[],
  width: number,
  paintOf: (row: readonly string[], column: number) => Paint,
): string[] {
  let used = 0;
  const widths = rows[0].map((_, i) => Math.max(...rows.map((row) => widthOf(row[i])))).filter((
    each,
  ) => (used += each + 2) < width);
  return rows.map((row) =>
    widths.map((each, i) => `  ${paintOf(row, i)(fitted(row[i], each))}`).join("")
  );
}
