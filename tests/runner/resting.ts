// Decides which long test files a slice leaves out. A line in the file says how often it runs.

import { shareOf } from "../support/slice.ts";

/** Those of the files with one mark that a slice runs. */
type Choice = (marked: readonly string[], slice: string) => readonly string[];

const MARKS: readonly (readonly [line: RegExp, choose: Choice])[] = [
  [/^\/\/ Runs in every third slice: /m, (marked, slice) => shareOf(marked, 3, slice)],
  [/^\/\/ Runs in some slices: /m, (marked, slice) => shareOf(marked, 16, slice)],
  [/^\/\/ Runs only with --slice all: /m, (marked, slice) => slice === "all" ? marked : []],
];

export function restingFiles(
  files: readonly string[],
  sourceOf: (file: string) => string,
  slice: string,
): string[] {
  return MARKS.flatMap(([line, choose]) => {
    const marked = files.filter((file) => line.test(sourceOf(file)));
    const due = choose(marked, slice);
    return marked.filter((file) => !due.includes(file));
  });
}

/** Whether a slice can leave out this file, or some of its rows. */
export const isSliced = (source: string): boolean =>
  MARKS.some(([line]) => line.test(source)) || source.includes('/slice.ts"');
