// What the Tab key offers: commands, their options, and the paths of znodes.

import { childPath } from "../../client/values.ts";
import { znodesText } from "../../base/text/amounts.ts";
import { failureOf } from "./failure.ts";
import { COMMANDS, flagsOf } from "./interpreter.ts";
import { escaped, withoutLastSlash } from "./paths.ts";
import type { ShellState } from "./state.ts";
import { spelled, wordsOf } from "./syntax.ts";

/** A server can only list all children, which is too much work for a key above this number. */
const CHILDREN_MAX = 100_000;
const OFFERS_MAX = 200;
/** The prompt takes no keys while it waits. */
const WAIT_MS = 3000;

/** Each offer can replace `begun`, the end of the line. */
export type Offers = [offers: string[], begun: string];

export async function complete(shell: ShellState, line: string): Promise<Offers> {
  const word = line.slice(line.lastIndexOf(" ") + 1);
  const [name] = wordsOf(line.slice(0, line.length - word.length));
  const among = (all: Iterable<string>): Offers => [
    [...all].filter((one) => one.startsWith(word)).sort().map((one) => `${one} `),
    word,
  ];
  if (name === undefined || name === "help") return among(COMMANDS.keys());
  const command = COMMANDS.get(name);
  if (command === undefined) return among([]);
  if (word.startsWith("-")) {
    return among(Object.keys(flagsOf(command)).map((key) => spelled(key).split(" ")[0]));
  }
  if (!command.usage.includes("path")) return among([]);
  const signal = AbortSignal.timeout(WAIT_MS);
  return await completePath(shell, word.replace(/^["']/, ""), signal).catch((error) => {
    explain(shell, signal.aborted ? "the server does not answer" : failureOf(error).message);
    return among([]);
  });
}

async function completePath(shell: ShellState, word: string, signal: AbortSignal): Promise<Offers> {
  const tree = shell.reader(signal);
  const cut = word.lastIndexOf("/") + 1;
  const parent = withoutLastSlash(shell.resolve(word.slice(0, cut) || "."));
  const begun = word.slice(cut);
  const count = (await tree.exists(parent))?.numChildren ?? 0;
  if (count > CHILDREN_MAX) explain(shell, `${znodesText(count)} are too many to complete`);
  if (count === 0 || count > CHILDREN_MAX) return [[], begun];
  const names = (await tree.children(parent)).filter((name) => escaped(name).startsWith(begun));
  const offers = names.map(escaped).sort();
  if (names.length === 1) {
    const stat = await tree.exists(childPath(parent, names[0])).catch(() => null);
    return [[offers[0] + (stat?.numChildren ? "/" : "")], begun];
  }
  if (offers.length <= OFFERS_MAX) return [offers, begun];
  const [first, last] = [offers[0], offers[offers.length - 1]];
  const common = last.slice(0, last.split("").findIndex((char, at) => char !== first[at]));
  if (common !== begun) return [[common], begun];
  explain(shell, `${znodesText(offers.length)} match; type more`);
  return [[], begun];
}

const explain = ({ out }: ShellState, text: string): void => out.aside(() => out.note(text));
