// The table of the shell's commands. Runs one of them, prints its failure and sets the exit code.

import { onAbort } from "../../client/async/abort.ts";
import { ZkError } from "../../client/errors.ts";
import { completion } from "../../base/text/nearest.ts";
import { columns, wrapped } from "../../base/text/table.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { Call, type ShellCommand, type ShellCommands } from "./call.ts";
import { EXPLORE } from "./commands/explore.ts";
import { exportTree } from "./commands/export.ts";
import { importTree } from "./commands/import.ts";
import { MEMBERSHIP } from "./commands/membership.ts";
import { QUOTAS } from "./commands/quotas.ts";
import { READS } from "./commands/reads.ts";
import { SESSIONS } from "./commands/sessions.ts";
import { watch, WATCHES } from "./commands/watches.ts";
import { WRITES } from "./commands/writes.ts";
import { checkInput } from "./dropped.ts";
import { Exit, Failure, failureOf } from "./failure.ts";
import type { ShellState } from "./state.ts";
import { argumentsOf, type Flags, hasOpenQuote, type Line, requireInt } from "./syntax.ts";
import { spelled, withoutComment, wordsOf } from "./syntax.ts";

const OF_ZKCLI: ShellCommands = {
  ...READS,
  ...WRITES,
  ...WATCHES,
  ...QUOTAS,
  ...MEMBERSHIP,
  ...SESSIONS,
  redo: { usage: "cmdno", summary: "repeat a command of the history", wordsRead: 1, run: redo },
};

export const COMMANDS: ReadonlyMap<string, ShellCommand> = new Map(Object.entries({
  ...OF_ZKCLI,
  ...EXPLORE,
  watch,
  export: exportTree,
  import: importTree,
  rmr: { ...WRITES.deleteall, summary: "the old name of deleteall" },
  exit: SESSIONS.quit,
  help: { usage: "[command]", summary: "describe a command", wordsRead: 1, run: help },
}));

export const flagsOf = ({ flags }: ShellCommand): Flags => ({ ...flags, json: "print JSON lines" });

/** `isUtf8` says that the line was decoded without a loss. */
export async function runLine(
  shell: ShellState,
  text: string,
  stop: AbortSignal,
  { isUtf8 = false } = {},
): Promise<void> {
  // A comment has a number too, as in zkCli, so that `redo` means the same line.
  if (wordsOf(text).length > 0) shell.history.push(text);
  const line = lineOf(text, isUtf8);
  if (line.words.length > 0) await attempt(shell, stop, (signal) => dispatch(shell, line, signal));
}

function lineOf(text: string, isUtf8: boolean): Line {
  const code = withoutComment(text, isTextNext);
  return { words: wordsOf(code), hasOpenQuote: hasOpenQuote(code), mayHaveLostBytes: !isUtf8 };
}

/** Whether the word behind these is free text, or the value of an option. */
function isTextNext([name, ...rest]: readonly string[]): boolean {
  const command = COMMANDS.get(name);
  if (command === undefined) return false;
  try {
    const { words, flags } = argumentsOf(rest, flagsOf(command));
    return words.length === command.textAt && !flags.has("file");
  } catch (error) {
    if (error instanceof Failure) return true;
    throw error;
  }
}

export function runWords(
  shell: ShellState,
  words: readonly string[],
  stop: AbortSignal,
): Promise<void> {
  // The runtime has decoded the arguments, and does not say whether it has lost bytes.
  const line = { words, hasOpenQuote: false, mayHaveLostBytes: true };
  return attempt(shell, stop, (signal) => dispatch(shell, line, signal));
}

/** Waits for the first connection as a command would. */
export const awaitConnection = (shell: ShellState, stop: AbortSignal): Promise<void> =>
  attempt(shell, stop, async (signal) => await shell.session?.zk.connected({ signal }));

async function attempt(
  shell: ShellState,
  stop: AbortSignal,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { out, settings, session } = shell;
  const end = new AbortController();
  const forget = onAbort(stop, () => {
    end.abort(new Failure("interrupted", { exitCode: Exit.interrupted }));
  });
  shell.subject = null;
  session?.limitWait((why) => {
    out.note(why);
    end.abort(new ZkError(ErrorCode.CONNECTIONLOSS, shell.subject));
  });
  try {
    await work(end.signal);
    // A script keeps the code of its last failure, and quit that of the command before it.
    if (!shell.isOver && (shell.isLenient || settings.input === "terminal")) shell.exitCode = 0;
  } catch (error) {
    const failure = failureOf(error);
    const { exitCode = Exit.failed, endsScript } = failure.options;
    out.failure(failure);
    shell.exitCode = shell.isLenient && !out.isJson ? exitCode : exitCode || Exit.failed;
    if (settings.input !== "terminal" && (endsScript || settings.isStrict)) shell.isOver = true;
  } finally {
    forget();
    session?.limitWait(null);
    out.isJson = settings.isJson;
    out.progress(null);
    out.flush();
  }
}

async function dispatch(
  shell: ShellState,
  line: Line,
  signal: AbortSignal,
): Promise<void> {
  const [name, ...rest] = line.words;
  const command = commandOf(shell, name);
  const given = argumentsOf(rest, { ...flagsOf(command), help: "", "?": "" });
  if (given.flags.has("help") || given.flags.has("?")) return describe(shell, name);
  if (given.flags.has("json")) shell.out.isJson = true;
  const { usage, wordsMin = 0, wordsMax = Infinity } = command;
  const call = new Call(shell, `${name} ${usage}`, given, signal);
  if (given.words.length < wordsMin || given.words.length > wordsMax) throw call.misuse();
  checkInput(call, command, given, line);
  await command.run(call);
}

function commandOf(shell: ShellState, name: string): ShellCommand {
  const command = COMMANDS.get(name);
  if (command === undefined) throw notFound(shell, name);
  return command;
}

const usageLine = (name: string, { usage }: ShellCommand): string =>
  `${name} ${usage.split("\n")[0]}`;

/** A person gets a suggestion, and a script gets zkCli's list. */
function notFound({ io, out }: ShellState, name: string): Failure {
  const options = { exitCode: Exit.unknownCommand };
  if (io.isTerminal.stderr || out.isJson) {
    const near = completion(name, [...COMMANDS.keys()]);
    const hint = near === null ? "help lists the commands" : `did you mean ${near}?`;
    return new Failure(`Command not found: ${name}; ${hint}`, options);
  }
  out.note("ZooKeeper -server host:port -client-configuration properties-file cmd args");
  for (const each of Object.keys(OF_ZKCLI).sort()) out.note(`\t${usageLine(each, OF_ZKCLI[each])}`);
  return new Failure(`Command not found: Command not found ${name}`, options);
}

async function redo({ shell, words, signal }: Call): Promise<void> {
  if (words.length === 0) return;
  const { history } = shell;
  const number = requireInt("cmdno", words[0]);
  if (number < 0 || number >= history.length - 1) throw new Failure("Command index out of range");
  const again = lineOf(history[number], false);
  if (again.words.length === 0) return;
  if (again.words[0] === "redo") throw new Failure("No redoing redos");
  history[history.length - 1] = history[number];
  await dispatch(shell, again, signal);
}

function help({ shell, words, out }: Call): void {
  if (words.length > 0) return describe(shell, words[0]);
  if (shell.settings.isZkCli && !shell.io.isTerminal.stderr) throw notFound(shell, "help");
  out.lines(tableLines(shell, [...COMMANDS].map(([name, { summary }]) => [name, summary])));
}

function describe(shell: ShellState, name: string): void {
  const command = commandOf(shell, name);
  const head = [command.summary, `Usage: ${usageLine(name, command)}`];
  shell.out.lines([
    ...head.flatMap((line) => wrapped(line, shell.io.columns)),
    ...tableLines(
      shell,
      Object.entries(flagsOf(command)).map(([key, text]) => [spelled(key), text]),
    ),
  ]);
}

const tableLines = ({ io }: ShellState, rows: readonly [string, string][]): string[] =>
  columns(rows, "  ", io.columns).trimEnd().split("\n");
