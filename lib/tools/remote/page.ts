// Reads a page of the AdminServer. Numbers stay text: zxids, session ids and digests have 64 bits,
// JSON.parse rounds them, and on Node 20 it does not show their text to a reviver.

import { parse } from "lossless-json";

export interface Page {
  readonly [name: string]: unknown;
}

/** Null if the answer is not a JSON object, as that of a four-letter word. */
export function pageOf(answer: string): Page | null {
  if (!answer.startsWith("{")) return null;
  try {
    const page = parse(answer, null, {
      parseNumber: (text) => text,
      onDuplicateKey: ({ newValue }) => newValue,
    });
    return isPage(page) ? page : null;
  } catch (error) {
    // The parser is recursive, so a text that is nested too deeply exhausts the stack.
    if (error instanceof SyntaxError || error instanceof RangeError) return null;
    throw error;
  }
}

const isPage = (value: unknown): value is Page => typeof value === "object" && value !== null;

/** The page and all objects and lists in it, the outer ones first. */
export function partsOf(page: Page): Page[] {
  const parts = [page];
  for (const part of parts) {
    for (const value of Object.values(part)) if (isPage(value)) parts.push(value);
  }
  return parts;
}

/** The names and values of one part, as text and without its inner parts. */
export const fieldsOf = (part: Page): [name: string, value: string][] =>
  Array.isArray(part)
    ? []
    : Object.entries(part).flatMap(([name, value]) => isPage(value) ? [] : [[name, String(value)]]);
