// The options of a command as a table. The table parses and checks the arguments (with @std/cli),
// and gives each value its type.

import { parseArgs } from "@std/cli/parse-args";
import { completion } from "./nearest.ts";
import { type Kind, oneOfText } from "./kinds.ts";

/** Wrong arguments. The message says what is wrong. */
export class Refusal extends Error {}

/** An option without `kind` and `value` is a flag. With `value` alone, it takes any text. */
export interface Option {
  readonly kind?: Kind<unknown>;
  /** The name of the value in the help; by default that of the kind. */
  readonly value?: string;
  /** One letter. */
  readonly short?: string;
  /** Every value counts if the option is given several times. Otherwise the last one does. */
  readonly many?: true;
  /** Refuses several different values with this text, where the last one must not count alone. */
  readonly single?: string;
  /** The environment variable that is read if the option is absent. */
  readonly env?: string;
  /** The default, as a user would type it. The help shows it. */
  readonly fallback?: string | number;
  readonly required?: true;
  /** Other options, of which at least one must be given with this one. */
  readonly needs?: string | readonly string[];
  /** Other options, of which none may be given with this one. */
  readonly excludes?: string | readonly string[];
  readonly help: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Options by their long names, without the leading dashes. */
export type Options = Readonly<Record<string, Option>>;

export interface Syntax<O extends Options = Options> {
  /** The words before the command's name; `zkpeer` by default. */
  readonly program?: string;
  readonly name: string;
  /** The other arguments, as the usage line shows them: `[FILE...]`. */
  readonly words?: string;
  /** Both are 0 by default. */
  readonly wordsMin?: number;
  readonly wordsMax?: number;
  /** The arguments behind `--` are a command to start. Otherwise they are words. */
  readonly takesChild?: true;
  /** In lower case, without a full stop. */
  readonly summary: string;
  readonly options: O;
  /** Further paragraphs of the help. Indented lines are printed as they are. */
  readonly more?: string;
}

type Counted<R, T> = R extends { many: true } ? readonly T[]
  : R extends { fallback: string | number } | { required: true } ? T
  : T | null;

export type Values<O extends Options> = {
  readonly [N in keyof O]: O[N] extends { kind: Kind<infer T> } ? Counted<O[N], T>
    : O[N] extends { value: string } ? Counted<O[N], string>
    : boolean;
};

export interface Given<O extends Options> {
  readonly options: Values<O>;
  readonly words: readonly string[];
  readonly child: readonly string[];
  /** About values that are valid, but probably mistakes. */
  readonly warnings: readonly string[];
}

export const fullName = ({ program = "zkpeer", name }: Syntax): string =>
  `${program} ${name}`.trim();

export const usage = (syntax: Syntax): string =>
  `${fullName(syntax)} [options] ${syntax.words ?? ""}`.trim();

/** Null for a flag. */
export const valueName = ({ value, kind }: Option): string | null => value ?? kind?.value ?? null;

export const withHelp = (options: Options): [string, Option][] =>
  Object.entries({ ...options, help: { short: "h", help: "show this help" } });

/** Throws {@link Refusal} at the first wrong argument, unless the arguments ask for help. */
export function parse<const O extends Options>(
  syntax: Syntax<O>,
  args: readonly string[],
  env: Environment = {},
): Given<O> | "help" {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const { texts, words, wrong } = split(syntax.options, args.slice(0, end));
  if (texts.has("help")) return "help";
  if (wrong.length > 0) throw new Refusal(wrong[0]);
  const { wordsMin = 0, wordsMax = 0, takesChild } = syntax;
  const behind = args.slice(end + 1);
  const all = takesChild ? words : words.concat(behind);
  if (all.length > wordsMax) {
    throw new Refusal(`unexpected argument ${all[wordsMax]}; usage: ${usage(syntax)}`);
  }
  if (all.length < wordsMin) throw new Refusal(`an argument is missing; usage: ${usage(syntax)}`);
  const values = Object.entries(syntax.options).map(([name, option]) => {
    if (texts.has(name)) checkCompany(name, option, texts);
    return [name, valueOf(name, option, texts.get(name), env)];
  });
  const warnings = Object.entries(syntax.options).flatMap(([name, { kind, many }]) =>
    (texts.get(name) ?? []).slice(many ? 0 : -1).flatMap((text) => {
      const doubt = kind?.doubt?.(text) ?? null;
      return doubt === null ? [] : `--${name} ${text} ${doubt}`;
    })
  );
  const child = takesChild ? behind : [];
  return { options: Object.fromEntries(values), words: all, child, warnings };
}

/** Reads the value of an option or a word. `what` names it in the refusal. */
export function read<T>(what: string, kind: Kind<T>, text: string): T {
  const value = kind.read(text);
  if (value !== null) return value;
  throw new Refusal(`${what} ${kind.rule}${kind.isSecret ? "" : `, not ${text || "nothing"}`}`);
}

/** The texts of the options that were given; a flag has none. */
type Texts = Map<string, readonly string[]>;

function split(
  options: Options,
  given: readonly string[],
): { texts: Texts; words: string[]; wrong: string[] } {
  const rows = withHelp(options);
  const names = rows.map(([name]) => name);
  const valued = rows.filter(([, option]) => valueName(option) !== null).map(([name]) => name);
  const takers = rows.filter(([name]) => valued.includes(name)).flatMap(([name, { short }]) =>
    short ? [`--${name}`, `-${short}`] : `--${name}`
  );
  const args: string[] = [];
  for (const arg of given) {
    // The parser would take a negative value for an option. Session ids can be negative.
    if (/^-\d/.test(arg) && takers.includes(args.at(-1) ?? "")) args.push(`${args.pop()}=${arg}`);
    // Java servers are configured with -Dkey=value.
    else args.push("set" in options ? arg.replace(/^-D(?=.+=)/, "--set=") : arg);
  }
  const wrong: string[] = [];
  const { _: words, ...parsed } = parseArgs(args, {
    string: ["_", ...valued],
    collect: valued,
    boolean: names.filter((name) => !valued.includes(name)),
    alias: Object.fromEntries(rows.flatMap(([name, { short }]) => short ? [[name, short]] : [])),
    unknown: (arg: string, key?: string) => {
      if (key === undefined) return true;
      const bare = arg.split("=")[0];
      const near = completion(bare.replace(/^-+/, ""), names);
      wrong.push(`unknown option ${bare}${near === null ? "" : `; did you mean --${near}?`}`);
      return false;
    },
  });
  const texts: Texts = new Map();
  for (const [name, option] of rows) {
    const found: unknown = parsed[name];
    const values = Array.isArray(found) ? found.map(String) : [];
    if (found === true || values.length > 0) texts.set(name, values);
    if (values.includes("") && !args.includes(`--${name}=`)) {
      wrong.push(`--${name} needs a value: --${name} ${valueName(option)}`);
    }
    // The parser would take --yes=no for --yes.
    const hasValue = (arg: string): boolean => arg.startsWith(`--${name}=`) && !/=true$/.test(arg);
    if (found === true && args.some(hasValue)) wrong.push(`--${name} takes no value`);
  }
  return { texts, words: words.map(String), wrong };
}

function checkCompany(name: string, { needs = [], excludes = [] }: Option, texts: Texts): void {
  const excluded = [excludes].flat().find((other) => texts.has(other));
  if (excluded !== undefined) throw new Refusal(`--${name} and --${excluded} exclude each other`);
  const needed = [needs].flat();
  if (needed.length === 0 || needed.some((other) => texts.has(other))) return;
  throw new Refusal(`--${name} needs ${oneOfText(needed.map((other) => `--${other}`))}`);
}

function valueOf(
  name: string,
  option: Option,
  given: readonly string[] | undefined,
  env: Environment,
): unknown {
  if (valueName(option) === null) return given !== undefined;
  const { kind, many, single, fallback, required } = option;
  const other = env[option.env ?? ""] ?? fallback;
  const texts = given ?? (other === undefined ? [] : [String(other)]);
  if (required && texts.length === 0) {
    throw new Refusal(`--${name} ${valueName(option)} is missing`);
  }
  const source = (given === undefined ? option.env : null) ?? `--${name}`;
  const values = texts.slice(many || single ? 0 : -1)
    .map((text) => kind ? read(source, kind, text) : text);
  if (single && new Set(values).size > 1) throw new Refusal(`--${name} ${single}`);
  return many ? values : values[0] ?? null;
}
