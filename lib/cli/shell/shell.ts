// `zkpeer shell`: zkCli's commands and more, on a running ensemble or on saved data. This file reads
// the options, and takes commands from the arguments, from standard input or from a terminal.

import { basename } from "node:path";
import { Fault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { exitCodeOfSignal } from "../../host/system/process.ts";
import { readState } from "../../host/wiring/saved_state.ts";
import { SESSION_OPTIONS, sessionTarget } from "../frame/client_config.ts";
import { type Command, command, type Definition, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { warnOfLosses } from "../frame/losses.ts";
import { MOMENT, MOMENT_BEFORE, pointText } from "../frame/moment.ts";
import { type Options, valueName, type Values, withHelp } from "../../base/text/options.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { namesServers } from "../frame/target.ts";
import { Exit, failureOf } from "./failure.ts";
import { linesOf } from "./files.ts";
import { awaitConnection, COMMANDS, runLine, runWords } from "./interpreter.ts";
import { converse } from "./prompt.ts";
import { savedReader } from "./reader.ts";
import { type Saved, ShellState } from "./state.ts";

const OPTIONS = {
  ...SESSION_OPTIONS,
  "read-only": { short: "r", help: "also accept a server without a quorum" },
  "wait-for-connection": { help: "wait a whole session timeout for the first connection" },
  from: {
    value: "SOURCE",
    excludes: "server",
    help: "read a snapshot, a data directory or a backup, without a server",
  },
  at: { kind: MOMENT, needs: "from", help: "its state at this time or zxid, not the newest" },
  before: {
    kind: MOMENT_BEFORE,
    needs: "from",
    excludes: "at",
    help: "its state just before this transaction or time",
  },
  "data-log-dir": { ...SOURCE_OPTIONS["data-log-dir"], needs: "from" },
  json: { help: "print results and errors as JSON lines" },
  strict: { help: "end a script at its first failure" },
  zkcli: { help: "print and exit as zkCli does, and accept its input; -server implies it" },
} as const satisfies Options;

const ZKCLI_SPELLINGS: ReadonlyMap<string, readonly string[]> = new Map([
  ["-server", ["--zkcli", "--server"]],
  ["-timeout", ["--timeout"]],
  ["-waitforconnection", ["--wait-for-connection"]],
  ["-client-configuration", ["--client-configuration"]],
]);

const DEFINITION: Definition<typeof OPTIONS> = {
  name: "shell",
  words: "[COMMAND [ARGUMENT...]]",
  wordsMax: Infinity,
  summary: "read and write znodes, with the commands of zkCli.sh and more",
  options: OPTIONS,
  more: `
  zkpeer shell                                  # a prompt
  zkpeer shell -s zk1:2181 get /app/config      # one command
  zkpeer shell --strict < script.txt
  zkpeer shell --from /backup --at 14:03 tree /app

These options come before the command. zkCli's spellings work too: ${
    [...ZKCLI_SPELLINGS.keys()].join(", ")
  }.

Commands: ${[...COMMANDS.keys()].join(", ")}. "zkpeer shell help COMMAND" describes one.

Exit codes: 0 all commands were done, 1 one has failed, 127 one is unknown, 2 wrong options. At a
prompt and with --zkcli, only the last command counts.`,
  async run(options, io, words) {
    const { from, server } = options;
    if (!options.zkcli) refuseLateServer(words);
    const source = from === null ? server : await openSaved(from, options, io);
    if (source === null) return Exit.interrupted;
    const shell = new ShellState(io, {
      input: words.length > 0 ? "arguments" : io.stdin().isTTY ? "terminal" : "script",
      timeoutMs: options.timeout,
      readOnly: options["read-only"],
      isPatient: options["wait-for-connection"],
      isJson: options.json,
      isStrict: options.strict,
      isZkCli: options.zkcli && !options.json,
      targetOf: (server) => sessionTarget({ ...options, server }, io),
    }, source);
    try {
      await runAll(shell, words);
    } catch (error) {
      if (!io.signal.aborted) shell.out.failure(failureOf(error));
      shell.exitCode = Exit.failed;
    } finally {
      // Without quit, zkCli leaves its session to expire. A script may rely on its ephemerals.
      if (shell.settings.isZkCli) shell.session?.zk.abandon();
      else await shell.session?.close();
      shell.out.flush();
    }
    return io.signal.aborted ? exitCodeOfSignal(io.signal.reason) : shell.exitCode;
  },
};

export const shell = named("shell");
export const cli = named("cli");

function named(name: string): Command {
  const framed = command({ ...DEFINITION, name });
  return { ...framed, run: (args, io) => framed.run(forFrame(args), io) };
}

/** Translates zkCli's spellings, and ends the options at the command, which has its own. */
function forFrame(args: readonly string[]): string[] {
  const takesValue = (arg?: string): boolean =>
    withHelp(OPTIONS).some(([name, option]) =>
      valueName(option) !== null && (arg === `--${name}` || arg === `-${option.short}`)
    );
  const own: string[] = [];
  for (const [at, arg] of args.entries()) {
    if (takesValue(own.at(-1))) own.push(arg);
    else if (arg === "--") return own.concat(args.slice(at));
    else if (!arg.startsWith("-")) return own.concat("--", args.slice(at));
    else own.push(...ZKCLI_SPELLINGS.get(arg) ?? [arg]);
  }
  return own;
}

/** Several commands have their own `-s` and ignore more words. They would use another server. */
function refuseLateServer(words: readonly string[]): void {
  if (namesServers(words[0] ?? "")) {
    throw new Refusal(`write -s before the servers: zkpeer shell -s ${words[0]}`);
  }
  if (!words.some((word, at) => words[at - 1] === "-s" && namesServers(word))) return;
  throw new Refusal(
    "write -s SERVERS before the command, and the command's own -s before its path",
  );
}

async function runAll(shell: ShellState, words: readonly string[]): Promise<void> {
  const { io, out, settings: { input, isZkCli, isPatient } } = shell;
  if (isZkCli) out.lines([`Connecting to ${shell.source.name}`]);
  if (isPatient) await awaitConnection(shell, io.signal);
  if (shell.exitCode !== 0) return;
  if (input === "arguments") return await runWords(shell, words, io.signal);
  if (isZkCli) out.lines(["Welcome to ZooKeeper!"]);
  if (input === "terminal") return await converse(shell);
  if (isZkCli) out.lines(["JLine support is disabled"]);
  for await (const { text, isUtf8 } of linesOf(io.stdin(), io.signal)) {
    await runLine(shell, text, io.signal, { isUtf8 });
    if (shell.isOver || io.signal.aborted) return;
  }
}

/** Null when a signal has ended the reading. */
async function openSaved(
  path: string,
  { at, before, "data-log-dir": dataLogDir }: Values<typeof OPTIONS>,
  io: CliIo,
): Promise<Saved | null> {
  const { cwd, signal } = io;
  const note = warningsTo(io);
  const target = before ?? at ?? undefined;
  const found = await readState(path, { cwd, signal, note, dataLogDir, target });
  if (found === null) return null;
  warnOfLosses(path, io);
  if (!("tree" in found)) {
    const hint = `the nearest is ${found.nearest.map(pointText).join(" or ") || "unknown"}`;
    throw new Fault("CONFIG", "there is no state for this moment", { where: path, hint });
  }
  io.stderr.write(`reading the state ${pointText(found.point)}\n`);
  return { name: basename(path), label: hex(found.point.zxid), reader: savedReader(found.tree) };
}
