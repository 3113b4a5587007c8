// The options of a command as a table. The table is used to parse the arguments (with @std/cli), to
// type the result, and to print the help. An unknown option, a missing value or an extra argument
// is an error that says what was expected.

import { parseArgs } from "@std/cli";
import { completion } from "../../text/nearest.ts";
import { columns, wrapped } from "../../text/table.ts";

export interface OptionRow {
  /** Long name without dashes. */
  readonly name: string;
  /** One letter. */
  readonly short?: string;
  /** The name of its value in the help; absent for a flag. */
  readonly value?: string;
  /**
   * True: the option may be given several times, and every value counts. Otherwise the last does.
   */
  readonly many?: boolean;
  readonly help: string;
}

export interface CommandSpec<O extends readonly OptionRow[] = readonly OptionRow[]> {
  /** The words before the command's name; `zkpeer` by default. */
  readonly program?: string;
  readonly name: string;
  /** The other arguments, as the usage line shows them: `[file] [...]`. */
  readonly words: string;
  readonly wordsMax: number;
  /** In lower case, without a full stop. */
  readonly summary: string;
  readonly options: O;
  /** Further paragraphs of the help. Indented lines are printed as they are. */
  readonly more?: string;
}

type ValueOf<R> = R extends { readonly value: string }
  ? R extends { readonly many: true } ? readonly string[] : string | null
  : boolean;

export type OptionValues<O extends readonly OptionRow[]> = {
  readonly [R in O[number] as R["name"]]: ValueOf<R>;
};

export type ParsedArgs<O extends readonly OptionRow[]> =
  | {
    readonly ok: true;
    readonly isHelp: boolean;
    readonly options: OptionValues<O>;
    readonly words: readonly string[];
  }
  | { readonly ok: false; readonly error: string };

const HELP: OptionRow = { name: "help", short: "h", help: "show this help" };

/**
 * Parses `args`. If the command has an option `--set`, `-Dkey=value` means `--set key=value`,
 * because Java servers are configured that way.
 */
export function readArgs<const O extends readonly OptionRow[]>(
  spec: CommandSpec<O>,
  args: readonly string[],
): ParsedArgs<O> {
  const rows: readonly OptionRow[] = [...spec.options, HELP];
  const hasSet = rows.some((row) => row.name === "set");
  const words = args.map((word) => hasSet && /^-D.+=/.test(word) ? `--set=${word.slice(2)}` : word);
  const problems: string[] = [];
  const parsed = parseArgs(words, {
    string: ["_", ...rows.filter((row) => row.value !== undefined).map((row) => row.name)],
    boolean: rows.filter((row) => row.value === undefined).map((row) => row.name),
    // All values are collected, so that an empty one is noticed even if a later one would count.
    collect: rows.filter((row) => row.value !== undefined).map((row) => row.name),
    alias: Object.fromEntries(
      rows.flatMap((row) => row.short === undefined ? [] : [[row.name, row.short]]),
    ),
    unknown: (word: string, key?: string) => {
      if (key === undefined) return true;
      problems.push(unknownOption(word, rows));
      return false;
    },
  });
  const all: Readonly<Record<string, unknown>> = parsed;
  const options: Record<string, unknown> = {};
  for (const row of rows) {
    const given = all[row.name];
    if (row.value === undefined) {
      options[row.name] = given === true;
      continue;
    }
    const values = Array.isArray(given) ? given.map(String) : [];
    if (values.includes("") && !words.includes(`--${row.name}=`)) {
      problems.push(`--${row.name} needs a value: --${row.name} ${row.value}`);
    }
    options[row.name] = row.many === true ? values : values[values.length - 1] ?? null;
  }
  const rest = parsed._.map(String);
  const isHelp = options.help === true;
  if (problems.length === 0 && rest.length > spec.wordsMax && !isHelp) {
    problems.push(`unexpected argument ${rest[spec.wordsMax]}; usage: ${usage(spec)}`);
  }
  if (problems.length > 0 && !isHelp) return { ok: false, error: problems.join("\n") };
  return { ok: true, isHelp, options: options as OptionValues<O>, words: rest };
}

function unknownOption(word: string, rows: readonly OptionRow[]): string {
  const bare = word.split("=")[0];
  const near = completion(bare.replace(/^-+/, ""), rows.map((row) => row.name));
  const shown = bare.startsWith("--") ? bare : word;
  return `unknown option ${shown}${near === null ? "" : `; did you mean --${near}?`}`;
}

/** The value of an option; `other` when it is not given, null when it is not from `min` to `max`. */
export function wholeNumber(
  text: string | null,
  other: number,
  min: number,
  max: number,
): number | null {
  if (text === null) return other;
  const value = /^\d{1,6}$/.test(text) ? Number(text) : -1;
  return value >= min && value <= max ? value : null;
}

/** What is wrong with the values of --set; null when nothing is. */
export function settingFault(settings: readonly string[]): string | null {
  const bad = settings.find((setting) => !/^[^=\s]+=/.test(setting));
  return bad === undefined ? null : `--set wants KEY=VALUE, not ${bad}`;
}

export function usage(spec: CommandSpec): string {
  return `${spec.program ?? "zkpeer"} ${spec.name} [options]${
    spec.words === "" ? "" : ` ${spec.words}`
  }`;
}

/** Help fits a terminal of this width. */
const HELP_COLUMNS = 80;

/** The text of `--help`. */
export function helpText(spec: CommandSpec): string {
  const rows = [...spec.options, HELP].map((row): [string, string] => {
    const short = row.short === undefined ? "    " : `-${row.short}, `;
    const value = row.value === undefined ? "" : ` ${row.value}`;
    return [`${short}--${row.name}${value}`, row.help + (row.many === true ? " (repeatable)" : "")];
  });
  const head = wrapped(`Usage: ${usage(spec)}`, HELP_COLUMNS).join("\n  ");
  const more = spec.more === undefined ? "" : `\n${paragraphs(spec.more)}\n`;
  return `${spec.summary}\n\n${head}\n\nOptions:\n${columns(rows, "  ", HELP_COLUMNS)}${more}`;
}

/**
 * Fits text to the width of the help. Empty and indented lines, such as examples, stay as they are.
 */
function paragraphs(text: string): string {
  const lines: string[] = [];
  let paragraph = "";
  for (const line of [...text.replace(/^\n+/, "").trimEnd().split("\n"), ""]) {
    if (line !== "" && !line.startsWith(" ")) {
      paragraph += `${line} `;
      continue;
    }
    if (paragraph !== "") lines.push(...wrapped(paragraph.trimEnd(), HELP_COLUMNS));
    paragraph = "";
    lines.push(line);
  }
  return lines.join("\n").trimEnd();
}
