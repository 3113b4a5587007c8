// The table of the shell's commands. Runs one of them, prints its failure and sets the exit code.

import { onAbort } from "../../client/async/abort.ts";
import { ZkError } from "../../client/errors.ts";
import { completion } from "../../text/nearest.ts";
import { columns, wrapped } from "../../text/table.ts";
import { ErrorCode } from "../../txn/opcodes.ts";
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
import { Exit, Failure, failureOf } from "./failure.ts";
import type { ShellState } from "./state.ts";
import { argumentsOf, type Flags, requireInt, spelled, wordsOf } from "./syntax.ts";

const OF_ZKCLI: ShellCommands = {
  ...READS,
  ...WRITES,
  ...WATCHES,
  ...QUOTAS,
  ...MEMBERSHIP,
  ...SESSIONS,
  redo: { usage: "cmdno", summary: "repeat a command of the history", run: redo },
};

export const COMMANDS: ReadonlyMap<string, ShellCommand> = new Map(Object.entries({
  ...OF_ZKCLI,
  ...EXPLORE,
  watch,
  export: exportTree,
  import: importTree,
  rmr: { ...WRITES.deleteall, summary: "the old name of deleteall" },
  exit: SESSIONS.quit,
  help: { usage: "[command]", summary: "describe a command", run: help },
}));

export const flagsOf = ({ flags }: ShellCommand): Flags => ({ ...flags, json: "print JSON lines" });

export async function runLine(shell: ShellState, line: string, stop: AbortSignal): Promise<void> {
  const words = wordsOf(line);
  if (words.length === 0) return;
  shell.history.push(line);
  await runWords(shell, words, stop);
}

export function runWords(
  shell: ShellState,
  words: readonly string[],
  stop: AbortSignal,
): Promise<void> {
  return attempt(shell, stop, (signal) => dispatch(shell, words, signal));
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
    if (!shell.isOver) shell.exitCode = 0; // quit keeps the code of the command before it
  } catch (error) {
    const failure = failureOf(error);
    const { exitCode = Exit.failed, endsScript } = failure.options;
    out.failure(failure);
    shell.exitCode = settings.isStrict || out.isJson ? exitCode || Exit.failed : exitCode;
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
  [name, ...rest]: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const command = commandOf(shell, name);
  const given = argumentsOf(rest, { ...flagsOf(command), help: "", "?": "" });
  if (given.flags.has("help") || given.flags.has("?")) return describe(shell, name);
  if (given.flags.has("json")) shell.out.isJson = true;
  const { usage, wordsMin = 0, wordsMax = Infinity } = command;
  const call = new Call(shell, `${name} ${usage}`, given, signal);
  if (given.words.length < wordsMin || given.words.length > wordsMax) throw call.misuse();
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
  const again = wordsOf(history[number]);
  if (again[0] === "redo") throw new Failure("No redoing redos");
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
