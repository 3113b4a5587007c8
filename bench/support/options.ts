// The options of a benchmark, from the same kind of table as those of the command line. Prints the
// help if it is asked for. Wrong arguments end the run with one line that says what was expected.

import process from "node:process";
import { helpText } from "../../lib/cli/frame/help.ts";
import {
  type Given,
  type Options,
  parse,
  Refusal,
  type Syntax,
} from "../../lib/base/text/options.ts";
import { columns } from "../../lib/base/text/table.ts";

export function optionsOf<const O extends Options>(bench: Syntax<O>): Given<O> {
  const syntax = { ...bench, program: "deno task bench" };
  try {
    const given = parse(syntax, process.argv.slice(2));
    if (given !== "help") return given;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    refuse(error.message);
  }
  console.log(helpText(syntax).trimEnd());
  process.exit(0);
}

/** A whole number above 0, or `other` when nothing is given. `what` names it in the error. */
export function countOf(what: string, text: string | null | undefined, other: number): number {
  if (text === null || text === undefined) return other;
  return /^[1-9]\d{0,8}$/.test(text)
    ? Number(text)
    : refuse(`${what} must be a whole number above 0, not ${text}`);
}

/** The names of a list such as `a,b`; all of `known` when nothing is given. */
export function namesOf(text: string | null, known: readonly string[]): readonly string[] {
  const names = text?.split(",") ?? known;
  const unknown = names.find((name) => !known.includes(name));
  return unknown === undefined
    ? names
    : refuse(`there is no measurement ${unknown}; there are ${known.join(", ")}`);
}

/** The end of the help of a benchmark that compares servers. */
export const helpOf = (measurements: readonly { name: string; title: string }[]): string =>
  `The measurements:
${columns(measurements.map(({ name, title }) => [name, title]), "  ")}
The servers are measured in turn, in short rounds. A figure is the median of
its rounds. \`ratio\` is our figure divided by that of the better Java, default
or tuned, and \`CPU\` the same for processor time. \`spread\` holds the ratios of
the middle half of the rounds.
Run it on an idle machine. See bench/README.md.`;

export const wordsOf = (text: string): string[] => text.split(" ").filter((word) => word !== "");

export function refuse(why: string): never {
  console.error(`bench: ${why}`);
  process.exit(2);
}
