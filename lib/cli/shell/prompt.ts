// The shell on a terminal: line editing, Ctrl-C, and events that come while a person types.

import process from "node:process";
import { createInterface } from "node:readline";
import { onAbort } from "../../client/async/abort.ts";
import { fitted, readable } from "../../base/text/safe.ts";
import { complete, type Offers } from "./completion.ts";
import { HISTORY_MAX, HistoryFile } from "./history_file.ts";
import { awaitConnection, runLine } from "./interpreter.ts";
import type { ShellState } from "./state.ts";

export async function converse(shell: ShellState): Promise<void> {
  const { io, out } = shell;
  const screen = io.isTerminal.stdout ? process.stdout : process.stderr;
  const history = new HistoryFile(io.env, out.note);
  const editor = createInterface({
    input: io.stdin(),
    output: screen,
    prompt: "",
    history: history.load(),
    historySize: HISTORY_MAX,
    completer: (line: string, done: (error: null, offers: Offers) => void) =>
      void complete(shell, line).then((offers) => done(null, offers)),
  });
  /** Lines that were typed or pasted while a command ran. */
  const typed: string[] = [];
  let running: AbortController | null = null;
  let isClosed = false;
  let wake = (): void => {};

  const prompt = (): void => {
    editor.setPrompt(promptOf(shell));
    editor.prompt(true);
  };
  const run = async (work: (signal: AbortSignal) => Promise<void>): Promise<void> => {
    running = new AbortController();
    editor.setPrompt("");
    await work(running.signal);
    running = null;
  };
  const interrupt = (): void => {
    typed.length = 0;
    running?.abort();
  };
  editor.on("line", (line) => {
    typed.push(line);
    wake();
  }).on("close", () => {
    isClosed = true;
    wake();
  }).on("SIGINT", () => {
    if (running === null && editor.line === "") out.aside(() => out.note("quit or Ctrl-D leaves"));
    for (const name of ["e", "u"]) editor.write("", { ctrl: true, name });
    interrupt();
  }).on("SIGCONT", () => editor.resume());
  out.aside = (print) => {
    if (running !== null || isClosed || !editor.terminal) return print();
    // The editor goes up by the rows of its line before it draws the line again.
    const { rows } = editor.getCursorPos();
    screen.write(`${"\x1b[A".repeat(rows)}\r\x1b[J`);
    print();
    out.flush();
    screen.write("\n".repeat(rows));
    prompt();
  };
  const forget = onAbort(io.signal, () => {
    interrupt();
    editor.close();
  });

  try {
    out.note("help lists the commands, and Tab completes.");
    await run((signal) => awaitConnection(shell, signal));
    while (!shell.isOver) {
      if (typed.length === 0 && !isClosed) {
        prompt();
        await new Promise<void>((done) => wake = done);
      }
      const line = typed.shift();
      if (line === undefined) return out.note("");
      history.add(line);
      await run((signal) => runLine(shell, line, signal));
    }
  } finally {
    forget();
    editor.close();
  }
}

/** zkCli's prompt, with the current znode. Long parts are shortened to leave room for typing. */
function promptOf({ source, history, current, io }: ShellState): string {
  const room = Math.max(10, Math.floor((io.columns - 20) / (current === "/" ? 2 : 3)));
  const short = (text: string): string => fitted(readable(text), room).trimEnd();
  const place = current === null || current === "/" ? "" : ` ${short(current)}`;
  return `[zk: ${short(source.name)}(${source.label}) ${history.length}${place}] `;
}
