// Prints the shell's results as lines or as JSON. A terminal gets escapes for invisible characters.
// A pipe gets the text unchanged, as from zkCli.

import { setImmediate } from "node:timers";
import { fitted, readable, readableJson } from "../../base/text/safe.ts";
import { errorName } from "../../codec/txn/opcodes.ts";
import type { CliIo } from "../frame/io.ts";
import { Exit, Failure } from "./failure.ts";

/** Lines of one turn of the event loop share a write of up to this many characters. */
const GATHERED_MAX = 65_536;
const CLEAR_LINE = "\r\x1b[K";

export class Printer {
  isJson = false;
  /** Wraps output that may come while a person types. */
  aside: (print: () => void) => void = (print) => print();
  /** Aborts when nobody reads the output any more. Only commands that print much then stop. */
  readonly unread: AbortSignal;
  readonly #io: CliIo;
  #gathered = "";
  #hasProgress = false;

  constructor(io: CliIo) {
    this.#io = io;
    const unread = new AbortController();
    this.unread = unread.signal;
    io.stdout.closed = () => unread.abort(new Failure("", { exitCode: Exit.noReader }));
  }

  result(json: object, lines: readonly string[] = []): void {
    this.lines(this.isJson ? [readableJson(json)] : lines);
  }

  lines(lines: readonly string[]): void {
    if (this.#gathered === "") setImmediate(() => this.flush());
    for (const line of lines) this.#gathered += `${this.#safe(line, "stdout")}\n`;
    if (this.#gathered.length > GATHERED_MAX) this.flush();
  }

  bytes(data: Uint8Array): void {
    if (this.#io.isTerminal.stdout) {
      throw new Failure("raw data is not printed on a terminal; name a file, or use get -x");
    }
    this.flush();
    if (!this.unread.aborted) this.#io.stdout.write(data);
  }

  /** Writes to standard error. */
  readonly note = (text: string): void => {
    this.flush();
    this.progress(null);
    this.#io.stderr.write(
      text.split("\n").map((line) => `${this.#safe(line, "stderr")}\n`).join(""),
    );
  };

  failure({ message, options: { cause, stream } }: Failure): void {
    if (message === "") return;
    if (!this.isJson && stream !== "stdout") return this.note(message);
    const code = cause && errorName(cause.code);
    this.result({ error: message, code, path: cause?.path }, message.split("\n"));
  }

  /** Shows a line on a terminal until other output comes. Null removes it. */
  progress(text: string | null): void {
    const { stderr, isTerminal, columns } = this.#io;
    if (!isTerminal.stderr || (text === null && !this.#hasProgress)) return;
    stderr.write(CLEAR_LINE + (text === null ? "" : fitted(readable(text), columns - 1).trimEnd()));
    this.#hasProgress = text !== null;
  }

  flush(): void {
    if (this.#gathered === "") return;
    this.progress(null);
    if (!this.unread.aborted) this.#io.stdout.write(this.#gathered);
    this.#gathered = "";
  }

  #safe(line: string, stream: "stdout" | "stderr"): string {
    return this.#io.isTerminal[stream] ? line.split("\t").map(readable).join("\t") : line;
  }
}
