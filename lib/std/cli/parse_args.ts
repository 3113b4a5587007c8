// parseArgs of @std/cli, as far as base/text/options.ts uses it: turns command-line arguments into
// named values.
//
// Arguments are read from left to right, and the kind of an option decides whether the next one is
// its value. Unlike the published package, this one never makes numbers or nested objects. So both
// agree if `string` has "_" and every name with a value, and `unknown` refuses all other options.

type Value = string | boolean;

interface Options {
  /** A second name for an option, which gets the same value. */
  readonly alias?: Readonly<Record<string, string>>;
  /** Names without a value. Missing ones become false. */
  readonly boolean?: readonly string[];
  /** Names with a value. `"_"` means the arguments without a name. */
  readonly string?: readonly string[];
  /** Names that may be given several times; their values are collected in an array. */
  readonly collect?: readonly string[];
  /** Called for every undeclared argument. If it returns false, the argument is left out. */
  readonly unknown?: (arg: string, key?: string, value?: unknown) => unknown;
}

/** The values by their names, and `_` with the arguments without a name. */
type Parsed = Record<string, unknown> & { _: string[] };

/** Reads `args` according to `options`. */
export const parseArgs = (args: readonly string[], options: Options = {}): Parsed =>
  new Reader(options).read(args);

class Reader {
  readonly #unknown: Options["unknown"];
  readonly #group = new Map<string, readonly string[]>();
  readonly #flags: ReadonlySet<string>;
  readonly #texts: ReadonlySet<string>;
  readonly #many: ReadonlySet<string>;
  readonly #values = new Map<string, Value | readonly Value[]>();

  constructor(options: Options) {
    this.#unknown = options.unknown;
    for (const group of Object.entries(options.alias ?? {})) {
      for (const member of group) this.#group.set(member, group);
    }
    const named = (names: readonly string[] = []): ReadonlySet<string> =>
      new Set(names.filter((name) => name !== "_").flatMap((name) => this.#names(name)));
    this.#flags = named(options.boolean);
    this.#texts = named(options.string);
    this.#many = named(options.collect);
    for (const name of this.#flags) this.#values.set(name, false);
    for (const name of this.#many) this.#values.set(name, []);
  }

  read(args: readonly string[]): Parsed {
    const end = args.includes("--") ? args.indexOf("--") : args.length;
    const words: string[] = [];
    for (let at = 0; at < end; at++) {
      const [word, next] = [args[at], at + 1 < end ? args[at + 1] : ""];
      if (word.startsWith("-") && word !== "-") {
        const isNextUsed = word.startsWith("--") ? this.#long(word, next) : this.#short(word, next);
        if (isNextUsed) at += 1;
      } else if (this.#unknown?.(word) !== false) words.push(word);
    }
    return { ...Object.fromEntries(this.#values), _: [...words, ...args.slice(end + 1)] };
  }

  /** `--name`, `--name=value`, `--name value`. True when `next` was its value. */
  #long(word: string, next: string): boolean {
    const equal = word.indexOf("=", 3);
    if (equal < 0) return this.#setNext(word.slice(2), word, next, !next.startsWith("-"));
    const [name, text] = [word.slice(2, equal), word.slice(equal + 1)];
    this.#set(name, this.#flags.has(name) ? text !== "false" : text, word);
    return false;
  }

  /** `-abc`, `-n5`, `-n value`, `-n=value`. True when `next` was the value of the last letter. */
  #short(word: string, next: string): boolean {
    const letters = word.slice(1);
    for (let at = 0; at < letters.length - 1; at++) {
      const letter = letters[at];
      const joined = joinedValue(letter, letters.slice(at + 1));
      this.#set(letter, joined ?? (this.#texts.has(letter) ? "" : true), word);
      if (joined !== null) return false;
    }
    return this.#setNext(letters[letters.length - 1], word, next, !/^--?[^-]/.test(next));
  }

  #setNext(name: string, word: string, next: string, mayBeValue: boolean): boolean {
    // An empty argument is never a value; the published package also skips it.
    if (next !== "" && mayBeValue && !this.#flags.has(name)) this.#set(name, next, word);
    else if (next === "true" || next === "false") this.#set(name, next === "true", word);
    else {
      this.#set(name, this.#texts.has(name) ? "" : true, word);
      return false;
    }
    return true;
  }

  #set(name: string, value: Value, word: string): void {
    const isDeclared = this.#flags.has(name) || this.#texts.has(name);
    if (!isDeclared && this.#unknown?.(word, name, value) === false) return;
    for (const member of this.#names(name)) {
      const before = this.#values.get(member);
      this.#values.set(member, Array.isArray(before) ? [...before, value] : value);
    }
  }

  #names(name: string): readonly string[] {
    return this.#group.get(name) ?? [name];
  }
}

/** The value directly after a short option (`-n5`, `-n=5`, `-n/path`), or null. */
function joinedValue(letter: string, rest: string): string | null {
  if (rest.startsWith("=")) return rest.slice(1);
  if (/[A-Za-z]/.test(letter)) {
    const value = /=(.+)/.exec(rest);
    if (value !== null) return value[1];
    if (/-?[0-9]+(\.[0-9]*)?(e-?[0-9]+)?$/.test(rest)) return rest;
  }
  return /\W/.test(rest[0]) ? rest : null;
}
