// A command of the shell as a value, and what one call of it can use.

import { setImmediate } from "node:timers/promises";
import type { ZkClient } from "../../client/client.ts";
import type { Stat } from "../../codec/records/data.ts";
import type { Kind } from "../../base/text/kinds.ts";
import { read } from "../../base/text/options.ts";
import { znodesText } from "../../base/text/amounts.ts";
import { Failure } from "./failure.ts";
import { statJson, statLines } from "./formats.ts";
import { checkPath, withoutLastSlash } from "./paths.ts";
import type { Printer } from "./printer.ts";
import type { Reader } from "./reader.ts";
import type { ShellState } from "./state.ts";
import type { Arguments, Flags } from "./syntax.ts";

export interface ShellCommand {
  /** What follows the name in the usage. For a command of zkCli, this is zkCli's text. */
  readonly usage: string;
  readonly summary: string;
  readonly flags?: Flags;
  readonly wordsMin?: number;
  /** No limit by default, because zkCli ignores further words. */
  readonly wordsMax?: number;
  /** How many words a command without `wordsMax` reads. dropped.ts refuses the rest. */
  readonly wordsRead?: number | ((call: Call) => number);
  /** The index of the word that is free text. There, `#` does not begin a comment. */
  readonly textAt?: number;
  run(call: Call): void | Promise<void>;
}

export type ShellCommands = Readonly<Record<string, ShellCommand>>;

const PROGRESS_EVERY_MS = 200;

export class Call {
  readonly shell: ShellState;
  readonly out: Printer;
  readonly words: readonly string[];
  readonly flags: Map<string, string>;
  /** Aborts at Ctrl-C, and when no server can be reached. */
  readonly signal: AbortSignal;
  readonly #usage: string;
  #progress = { verb: "", count: 0, shownAt: 0 };

  constructor(shell: ShellState, usage: string, given: Arguments, signal: AbortSignal) {
    this.shell = shell;
    this.out = shell.out;
    this.words = given.words;
    this.flags = new Map(given.flags);
    this.signal = signal;
    this.#usage = usage;
  }

  get zk(): ZkClient {
    return this.shell.zk;
  }

  /** Its reads set watches if the call has `-w`. */
  get tree(): Reader {
    return this.shell.reader(this.signal, this.flags.has("w"));
  }

  misuse(): Failure {
    return new Failure(this.#usage);
  }

  /** Refuses input that would be dropped or changed. In place of zkCli, it only warns. */
  doubt(text: string): void {
    if (!this.shell.isLenient) throw new Failure(`refused: ${text}`);
    this.out.note(`warning: ${text}`);
  }

  option<T>(name: string, kind: Kind<T>): T | null {
    const text = this.flags.get(name);
    return text === undefined ? null : read(`--${name}`, kind, text);
  }

  /** A word as a valid path. Without the word, the current znode. */
  path(index = 0, { isSequential = false } = {}): string {
    const { shell } = this;
    const word = this.words.at(index);
    let path = word === undefined ? shell.current ?? "/" : shell.resolve(word);
    // Completion leaves a slash behind the name of a parent.
    if (shell.settings.input === "terminal" && !isSequential) path = withoutLastSlash(path);
    // Files can have names that no server would accept.
    if (shell.session !== null || !/^\/.*[^/]$/s.test(path)) {
      checkPath(isSequential ? `${path}1` : path);
    }
    return shell.subject = path;
  }

  /** Prints a result. JSON always has the stat, and text has it with `-s`. */
  withStat(stat: Stat, json: object, lines: readonly string[] = []): void {
    const all = this.flags.has("s") ? lines.concat(statLines(stat)) : lines;
    this.out.result({ ...json, stat: statJson(stat) }, all);
  }

  /** Counts znodes of a long walk. It shows the progress, and lets Ctrl-C in. */
  async step(verb: string, path: string, count = 1): Promise<void> {
    const now = performance.now();
    if (verb !== this.#progress.verb) this.#progress = { verb, count: 0, shownAt: now };
    const progress = this.#progress;
    progress.count += count;
    if (now - progress.shownAt >= PROGRESS_EVERY_MS) {
      progress.shownAt = now;
      await setImmediate();
      this.out.progress(`${znodesText(progress.count)} ${verb}: ${path}`);
    }
    this.signal.throwIfAborted();
  }
}
