// Makes text of clients safe for a terminal. It cannot move the cursor, change colours or hide
// other text, and it fits the given number of columns.

/**
 * Control characters, line separators, marks without a width, marks that change the direction of
 * text, and lone surrogates.
 */
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Mn}\p{Me}\p{Cs}\p{Co}\p{Cn}]/gu;
/** Characters that a terminal shows in two columns: East Asian characters and emoji. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f000}-\u{3fffd}]|\p{Emoji_Presentation}/u;

/** Replaces invisible characters by `\uXXXX`. */
export function readable(text: string): string {
  return text.replace(UNSEEN, (char) => {
    const code = char.codePointAt(0) ?? 0;
    return code > 0xffff ? `\\u{${code.toString(16)}}` : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

const columnsOf = (char: string): number => WIDE.test(char) ? 2 : 1;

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
  const chars = [...text];
  const head = Math.floor((columns - 1) / 3);
  const start = taken(chars, head);
  const end = taken([...chars].reverse(), columns - 1 - widthOf(start.join("")));
  const cut = `${start.join("")}…${end.reverse().join("")}`;
  return cut + " ".repeat(columns - widthOf(cut));
}

/** The first characters that fit into `columns`. */
function taken(chars: readonly string[], columns: number): string[] {
  let left = columns;
  const end = chars.findIndex((char) => (left -= columnsOf(char)) < 0);
  return chars.slice(0, end === -1 ? chars.length : end);
}
