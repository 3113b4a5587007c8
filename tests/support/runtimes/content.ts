// The content of each znode follows from its path, so that any process can check it.

import { createHash } from "node:crypto";

/** Sizes and counts: many frames in a chunk, a few, and frames of many chunks. */
const BATCHES = [[200, 1500], [300_000, 4], [4000, 300]];

/** The paths that one writer creates, in batches. Each ends with the size of its data. */
export const batchesOf = (writer) =>
  BATCHES.map(([size, count]) =>
    Array.from({ length: count }, (_, n) => `/${writer}-${n}-${size}`)
  );

const known = new Map();

export function contentOf(path) {
  if (!known.has(path)) {
    const outputLength = Number(path.split("-").at(-1));
    known.set(path, createHash("shake128", { outputLength }).update(path).digest());
  }
  return known.get(path);
}
