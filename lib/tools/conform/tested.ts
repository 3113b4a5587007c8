// The last lines of a file of known failures, which name the cases that were tested. The tested
// program decides which cases are skipped, so without these lines it could switch cases off unseen.
// They have the form of comments:
//
//   # Tested cases: connect/1-14,16 create/1-20

import type { CaseFacts, GroupOf } from "./case.ts";

const HEAD = "# Tested cases:";
const WIDTH_MAX = 100;

const numberOf = (id: string): number => Number(id.split("/")[1]);

/** Those of `ids` that a line names; null: it is another kind of line. */
export function testedIn(line: string, ids: Iterable<string>): string[] | null {
  if (!line.startsWith(HEAD)) return null;
  return [...line.matchAll(/(\w+\/)([\d,-]+)/g)].flatMap(([, group, ranges]) =>
    ranges.split(",").flatMap((range) => {
      const [first, last = first] = range.split("-").map(Number);
      return [...ids].filter((id) =>
        id.startsWith(group) && numberOf(id) >= first && numberOf(id) <= last
      );
    })
  );
}

export function testedLines(
  tested: ReadonlySet<string>,
  groups: readonly GroupOf<CaseFacts>[],
): string[] {
  const lines: string[] = [];
  for (const { name, cases } of groups) {
    const numbers = cases.map(({ id }) => id).filter((id) => tested.has(id)).map(numberOf);
    if (numbers.length === 0) continue;
    const word = ` ${name}/${rangesOf(numbers)}`;
    if (lines.length === 0 || lines[lines.length - 1].length + word.length > WIDTH_MAX) {
      lines.push(HEAD);
    }
    lines[lines.length - 1] += word;
  }
  return lines;
}

/** `1-3,5` */
function rangesOf(numbers: readonly number[]): string {
  const sorted = numbers.toSorted((a, b) => a - b);
  const firsts = sorted.filter((number) => !numbers.includes(number - 1));
  const lasts = sorted.filter((number) => !numbers.includes(number + 1));
  return firsts.map((first, at) => first === lasts[at] ? first : `${first}-${lasts[at]}`).join(",");
}
