// Finds the values that a shell script gives its variables, without running it. It follows plain
// assignments and `source`. Whatever depends on a command or a condition is marked as unknown, so
// that no caller takes a guess for a value.

/** Stands for text that only a run of the script would give. */
export const COMPUTED = "\uffff";
/** Stands for a variable that is not set here. Java's launcher may set it. */
const UNSET = "\ufffe";

export const isKnown = (text: string): boolean => !text.includes(COMPUTED) && !text.includes(UNSET);

/** A word of a script, after its variables are replaced. */
export interface ScriptText {
  readonly text: string;
  /** `java.env:3`. */
  readonly where: string;
  /** The variable to which it is assigned. */
  readonly variable: string | null;
}

const VALUE_MAX = 1 << 18;
const FILES_MAX = 64;
const NESTING_MAX = 32;

const SKIPPED = /(?:[ \t\r]|\\\n)*(?:#.*)?/y;
const OPERATOR = /&&|\|\||<<|[<>]&?|[\n;&|()]/y;
const WORD_END = " \t\r\n;&|()<>";
const ASSIGNMENT = /([A-Za-z_]\w*)(\+?)=/y;
const VARIABLE = /\$([A-Za-z_]\w*|[\d@*#?$!-])|\$\{(\w+)\}/y;
const WITH_DEFAULT = /\$\{(\w+)(:?)-/y;

const OPENING = ["if", "case", "for", "while", "until", "{"];
const CLOSING = ["fi", "esac", "done", "}"];
const KEYWORDS = [...OPENING, ...CLOSING, "then", "elif", "else", "do", "!"];
const DECLARING = ["export", "readonly", "declare", "typeset"];

/** The state of a shell that reads scripts one after another. */
export class Shell {
  readonly variables: Map<string, string>;
  /** Every word outside of comments, also of commands that may not run. */
  readonly texts: ScriptText[] = [];
  /** The places that load a script which could not be found. */
  readonly lostSources: string[] = [];
  readonly #readFile: (path: string) => string | null;
  #files = 0;

  constructor(variables: Map<string, string>, readFile: (path: string) => string | null) {
    this.variables = variables;
    this.#readFile = readFile;
  }

  /** Returns false if there is no such file. `isCertain`: a real shell would always read it. */
  source(path: string, isCertain = true): boolean {
    const text = this.#files++ < FILES_MAX ? this.#readFile(path) : null;
    if (text !== null) new Script(this, path, text, isCertain).read();
    return text !== null;
  }

  /** If an assignment may not happen, only what it would keep stays known. */
  assign(name: string, value: string, isCertain: boolean): void {
    const before = this.variables.get(name) ?? UNSET;
    const addsFlags = /^$|(^|\s)-/.test(before) && ` ${value} `.includes(` ${before} `);
    this.variables.set(name, isCertain ? value : addsFlags ? `${before} ${UNSET}` : UNSET);
  }
}

class Script {
  readonly #shell: Shell;
  readonly #path: string;
  readonly #text: string;
  /** False from the place on where the script may have ended, or where we cannot follow it. */
  #isCertain: boolean;
  #at = 0;
  #line = 1;
  #blocks = 0;
  #subshells = 0;

  constructor(shell: Shell, path: string, text: string, isCertain: boolean) {
    this.#shell = shell;
    this.#path = path;
    this.#text = text;
    this.#isCertain = isCertain;
  }

  read(): void {
    let isChained = false;
    while (this.#at < this.#text.length) {
      const { end, isEmpty } = this.#command(isChained);
      isChained = ["&&", "||", "|"].includes(end) || (isChained && isEmpty);
      if (end === "(") this.#subshells += 1;
      if (end === ")" && this.#subshells > 0) this.#subshells -= 1;
      if (end === "<<") this.#isCertain = false;
    }
  }

  /** Reads one command with the operator that ends it. */
  #command(isChained: boolean): { end: string; isEmpty: boolean } {
    const where = this.#where;
    const isCertain = (): boolean =>
      this.#isCertain && !isChained && this.#blocks === 0 && this.#subshells === 0;
    const words: string[] = [];
    const assigned: string[] = [];
    let isEmpty = true;
    let end: string | null;
    while ((end = this.#operator()) === null) {
      isEmpty = false;
      const { text, variable } = this.#word();
      if (variable !== null) {
        // A command such as `echo` takes this word as text.
        if (words.length > 0 && ![...DECLARING, "eval"].includes(words[0])) continue;
        this.#shell.assign(variable, text, isCertain());
        assigned.push(variable);
      } else if (KEYWORDS.includes(text) && (words.length === 0 || words[0] === "function")) {
        if (OPENING.includes(text)) this.#blocks += 1;
        if (CLOSING.includes(text)) this.#blocks -= 1;
      } else words.push(text);
    }
    const [name = "export", ...args] = words;
    // Such assignments hold for one command or another process, or they make an array.
    if (!DECLARING.includes(name) || ["|", "&", "("].includes(end)) {
      for (const variable of assigned) this.#shell.assign(variable, UNSET, true);
    }
    if (["unset", "read"].includes(name)) {
      for (const arg of args) this.#shell.variables.delete(arg);
    }
    if ([".", "source"].includes(name)) this.#source(args[0] ?? "", where, isCertain());
    if (name === "return" || (name === "exit" && isCertain())) this.#isCertain = false;
    return { end, isEmpty };
  }

  #source(path: string, where: string, isCertain: boolean): void {
    if (isKnown(path) && this.#shell.source(path, isCertain)) return;
    // A computed folder is usually that of the script itself.
    const beside = folderOf(this.#path) + path.slice(folderOf(path).length);
    if (isKnown(beside) && this.#shell.source(beside, false)) return;
    if (isCertain || !isKnown(path)) this.#shell.lostSources.push(where);
  }

  /** The next operator; null if a word comes first. */
  #operator(): string | null {
    this.#take(SKIPPED);
    return this.#at >= this.#text.length ? "\n" : this.#take(OPERATOR)?.[0] ?? null;
  }

  #word(): ScriptText {
    const where = this.#where;
    const [, variable = null, plus] = this.#take(ASSIGNMENT) ?? [];
    const before = variable !== null && plus === "+" ? this.#shell.variables.get(variable) : "";
    const word = { text: (before ?? "") + this.#until(WORD_END, false, 0), where, variable };
    this.#shell.texts.push(word);
    return word;
  }

  /** The text up to one of the characters `ends`, without quotes and with variables replaced. */
  #until(ends: string, isQuoted: boolean, depth: number): string {
    let text = "";
    while (this.#at < this.#text.length && !ends.includes(this.#text[this.#at])) {
      const piece = depth < NESTING_MAX ? this.#piece(isQuoted, depth + 1) : this.#next();
      text += text.length + piece.length > VALUE_MAX ? COMPUTED : piece;
    }
    return text;
  }

  /** The same with its closing character. Without one, the shell would refuse the command. */
  #enclosed(end: string, isQuoted: boolean, depth: number): string {
    const text = this.#until(end, isQuoted, depth);
    if (this.#next() !== end) this.#isCertain = false;
    return text;
  }

  #piece(isQuoted: boolean, depth: number): string {
    const { variables, texts } = this.#shell;
    const plain = this.#take(VARIABLE);
    if (plain !== null) return variables.get(plain[1] ?? plain[2]) ?? UNSET;
    const [, name, colon] = this.#take(WITH_DEFAULT) ?? [];
    if (name !== undefined) {
      const fallback = this.#enclosed("}", isQuoted, depth);
      const value = variables.get(name);
      if (value === undefined || (value === "" && colon === ":")) return fallback;
      if (!isKnown(value)) texts.push({ text: fallback, where: this.#where, variable: name });
      return value;
    }
    const opening = this.#take(/\$[({]|`/y)?.[0];
    if (opening !== undefined) {
      const where = this.#where;
      const end = opening === "$(" ? ")" : opening === "`" ? "`" : "}";
      texts.push({ text: this.#enclosed(end, false, depth), where, variable: null });
      return COMPUTED;
    }
    const char = this.#next();
    if (char === '"') return this.#enclosed('"', true, depth);
    if (char === "'" && !isQuoted) return this.#take(/([^']*)'?/y)?.[1] ?? "";
    if (char === "(" && !isQuoted) return `(${this.#enclosed(")", false, depth)})`;
    if (char !== "\\") return char;
    const escaped = this.#next();
    if (escaped === "\n") return "";
    return isQuoted && !'$`"\\'.includes(escaped) ? char + escaped : escaped;
  }

  get #where(): string {
    return `${this.#path}:${this.#line}`;
  }

  #next(): string {
    return this.#take(/[^]/y)?.[0] ?? "";
  }

  #take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match === null) return null;
    this.#at += match[0].length;
    this.#line += match[0].split("\n").length - 1;
    return match;
  }
}

/** The folder of a file with its last slash; empty for a bare name. */
export const folderOf = (path: string): string => path.slice(0, path.lastIndexOf("/") + 1);
