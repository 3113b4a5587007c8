// Decides which long test files a slice leaves out. A line in the file says how often it runs.

import { shareOf } from "../support/slice.ts";

const MARKS: readonly (readonly [line: RegExp, oneIn: number])[] = [
  [/^\/\/ Runs in every third slice: /m, 3],
  [/^\/\/ Runs in some slices: /m, 16],
];

export function restingFiles(
  files: readonly string[],
  sourceOf: (file: string) => string,
  slice: string,
): string[] {
  return MARKS.flatMap(([line, oneIn]) => {
    const marked = files.filter((file) => line.test(sourceOf(file)));
    const due = shareOf(marked, oneIn, slice);
    return marked.filter((file) => !due.includes(file));
  });
}

/** Whether a slice can leave out this file, or some of its rows. */
export const isSliced = (source: string): boolean =>
  MARKS.some(([line]) => line.test(source)) || source.includes('/slice.ts"');
