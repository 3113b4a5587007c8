// The one rule that makes foreign text safe for terminals and logs. Such text cannot end a line,
// move the cursor, change colours or hide other text, and it fits the given number of columns.

/**
 * Control characters, line separators, characters without a width, marks that change the direction
 * of text, and lone surrogates. Many scripts need combining marks, so a letter keeps four of them.
 */
const UNSEEN =
  /[\p{C}\p{Zl}\p{Zp}\p{Me}\p{Default_Ignorable_Code_Point}]|\p{Mn}(?<!\p{L}\p{M}{1,4})/gu;
/** Most text has no such character, and this pattern is much faster than the rule. */
const UNUSUAL = /[^ -~]/;
const COMBINING = /\p{Mn}/u;
/** Characters that a terminal shows in two columns: East Asian characters and emoji. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f000}-\u{3fffd}]|\p{Emoji_Presentation}/u;

/** Replaces invisible characters by `\uXXXX`. */
export function readable(text: string): string {
  if (!UNUSUAL.test(text)) return text;
  return text.replace(UNSEEN, (char) => {
    return char.length === 1 ? escapedUnit(char) : `\\u{${char.codePointAt(0)?.toString(16)}}`;
  });
}

/** JSON without invisible characters. A parser gets the same value as from `JSON.stringify`. */
export function readableJson(value: unknown, indent = 0): string {
  const json = JSON.stringify(value, null, indent);
  if (!UNUSUAL.test(json)) return json;
  // A line break in a string is already escaped, so this one belongs to the indentation.
  return json.replace(UNSEEN, (char) => char === "\n" ? char : char.replace(/[^]/g, escapedUnit));
}

const escapedUnit = (unit: string): string =>
  `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;

const columnsOf = (char: string): number => COMBINING.test(char) ? 0 : WIDE.test(char) ? 2 : 1;

/** How many columns a readable text needs. */
export const widthOf = (text: string): number =>
  [...text].reduce((sum, char) => sum + columnsOf(char), 0);

/**
 * Fits readable text into exactly this many columns. Longer text loses its middle, because both
 * ends of a path are informative.
 */
export function fitted(text: string, columns: number): string {
  const width = widthOf(text);
  if (width <= columns) return text + " ".repeat(columns - width);
  if (columns <= 0) return "";
  const chars = text.match(/.\p{M}*/gsu) ?? []; // a mark stays with its letter
  const head = Math.floor((columns - 1) / 3);
  const start = taken(chars, head);
  const end = taken([...chars].reverse(), columns - 1 - widthOf(start.join("")));
  const cut = `${start.join("")}…${end.reverse().join("")}`;
  return cut + " ".repeat(columns - widthOf(cut));
}

/** The first characters that fit into `columns`. */
function taken(chars: readonly string[], columns: number): string[] {
  let left = columns;
  const end = chars.findIndex((char) => (left -= widthOf(char)) < 0);
  return chars.slice(0, end === -1 ? chars.length : end);
}

/** One word of a command that people will paste into a shell. */
export const shellWord = (text: string): string =>
  /^[\w./:@+,=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
