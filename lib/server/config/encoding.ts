// Configuration files in the encodings of editors and shells. Java reads them as ISO-8859-1. So it
// loses the first key after a byte-order mark, and everything in a UTF-16 file. A byte-order mark
// identifies the encoding, so we use that encoding.

/** A file decoded as ISO-8859-1: each byte is one character. */
const bytesOf = (latin1: string): Uint8Array =>
  Uint8Array.from(latin1, (character) => character.charCodeAt(0));

export interface PlainText {
  /** The text with characters of ISO-8859-1, and others as `\uXXXX`. Java would need this form. */
  readonly text: string;
  /** The encoding of the file if Java would misread it; else null. */
  readonly encoding: string | null;
}

/** Decodes a file that was read as ISO-8859-1. */
export function plainText(latin1: string): PlainText {
  const encoding = encodingOf(latin1);
  if (encoding === null) return { text: latin1, encoding };
  const text = new TextDecoder(encoding).decode(bytesOf(latin1)); // takes the mark away
  return { text: text.replace(/[^\0-\xff]/g, escaped), encoding: encoding.toUpperCase() };
}

/** The text of a UTF-8 file that was read as ISO-8859-1. */
export const utf8Text = (latin1: string): string => new TextDecoder().decode(bytesOf(latin1));

const escaped = (unit: string): string =>
  [...Array(unit.length).keys()]
    .map((at) => `\\u${unit.charCodeAt(at).toString(16).padStart(4, "0")}`).join("");

function encodingOf(latin1: string): "utf-8" | "utf-16le" | "utf-16be" | null {
  if (latin1.startsWith("\xef\xbb\xbf")) return "utf-8";
  if (latin1.startsWith("\xff\xfe")) return "utf-16le";
  if (latin1.startsWith("\xfe\xff")) return "utf-16be";
  // Even without a mark, the first characters of a configuration are ASCII.
  if (/^[^\0]\0[^\0]\0/.test(latin1)) return "utf-16le";
  return /^\0[^\0]\0[^\0]/.test(latin1) ? "utf-16be" : null;
}
