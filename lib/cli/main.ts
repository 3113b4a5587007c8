#!/usr/bin/env -S npx tsx
// The entry of the command line: finds the command, loads its module, runs it, and turns an error
// into a message and an exit code (operations.md 7). The options of each command are in its own
// module.

import { realpathSync } from "node:fs";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { isFault } from "../base/errors.ts";
import { ignoreHarmlessSignals, onQuitSignal } from "../host/system/harmless_signals.ts";
import { onLauncherEnd } from "../host/system/launcher.ts";
import { exitCodeOf, exitWhenIdle, ignoresHangups } from "../host/system/process.ts";
import { complaintAbout, restoreVariables } from "../host/system/runtime.ts";
import { completion } from "../base/text/nearest.ts";
import { columns } from "../base/text/table.ts";
import type { Command } from "./frame/command.ts";
import { type CliIo, exitDespiteInput, nodeIo } from "./frame/io.ts";
import { VERSION, ZOOKEEPER_VERSION } from "../base/version.ts";

/**
 * A module is loaded when its command is used, so that other commands start faster. Without
 * `as string`, Deno would read the modules of all commands at each start. The bundler still sees them.
 */
type Row = readonly [summary: string, load: () => Promise<Command>];

/** The commands by what people want to do, the daily ones first. A name of two words is a subcommand. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, Row>>>> = {
  "Operate an ensemble": {
    serve: [
      "run a ZooKeeper server",
      async () => (await import("./serve/serve.ts" as string)).serve,
    ],
    status: [
      "show whether an ensemble is healthy",
      async () => (await import("./status/status.ts" as string)).status,
    ],
    "step-down": [
      "move the leadership to another member",
      async () => (await import("./step_down.ts" as string)).stepDown,
    ],
    shell: [
      "read and write znodes",
      async () => (await import("./shell/shell.ts" as string)).shell,
    ],
    top: [
      "show which clients and paths make the load",
      async () => (await import("./top.ts" as string)).top,
    ],
    console: [
      "show an ensemble in a browser",
      async () => (await import("./console.ts" as string)).webConsole,
    ],
    backup: [
      "write a continuous backup",
      async () => (await import("./observe/observe.ts" as string)).backup,
    ],
    restore: [
      "bring back a past state or subtree",
      async () => (await import("./data/restore.ts" as string)).restore,
    ],
  },
  "Set up, use and watch": {
    init: [
      "prepare a new data directory",
      async () => (await import("./data/init.ts" as string)).init,
    ],
    health: [
      "probe the server on this machine",
      async () => (await import("./health.ts" as string)).health,
    ],
    cli: ["the same as shell", async () => (await import("./shell/shell.ts" as string)).cli],
    lock: ["run a command under a lock", async () => (await import("./lock.ts" as string)).lock],
    observe: [
      "see what happens in a running ensemble",
      async () => (await import("./observe/observe.ts" as string)).observe,
    ],
  },
  "Examine and repair data": {
    diff: ["compare two saved states", async () => (await import("./data/diff.ts" as string)).diff],
    inspect: [
      "show transaction logs and snapshots",
      async () => (await import("./data/inspect.ts" as string)).inspect,
    ],
    repair: [
      "repair a data directory",
      async () => (await import("./data/repair.ts" as string)).repair,
    ],
    purge: [
      "remove old snapshots and logs",
      async () => (await import("./data/purge.ts" as string)).purge,
    ],
    "copy-log": [
      "chop a log, or renew its checksums",
      async () => (await import("./data/copy_log.ts" as string)).copyLog,
    ],
  },
  "Decode traffic": {
    decode: [
      "decode a packet capture",
      async () => (await import("./decode/decode.ts" as string)).decode,
    ],
    tap: [
      "decode live traffic as a proxy",
      async () => (await import("./decode/tap.ts" as string)).tap,
    ],
    wireshark: [
      "print a dissector for Wireshark",
      async () => (await import("./wireshark.ts" as string)).wireshark,
    ],
  },
  "Test": {
    ensemble: [
      "run an ensemble on this machine",
      async () => (await import("./ensemble/ensemble.ts" as string)).ensemble,
    ],
    testbed: [
      "run servers that obey your tests",
      async () => (await import("./testbed.ts" as string)).testbed,
    ],
    conform: [
      "test whether a server behaves as ZooKeeper",
      async () => (await import("./conform/conform.ts" as string)).conform,
    ],
    "conform client": [
      "test a client library",
      async () => (await import("./conform/client.ts" as string)).client,
    ],
    "conform peer": [
      "test a member",
      async () => (await import("./conform/peer.ts" as string)).peer,
    ],
    "conform proxy": [
      "test a proxy",
      async () => (await import("./conform/proxy.ts" as string)).proxy,
    ],
    "conform matrix": [
      "tabulate results",
      async () => (await import("./conform/matrix.ts" as string)).matrix,
    ],
    sim: [
      "simulate ensembles in virtual time",
      async () => (await import("./sim.ts" as string)).sim,
    ],
  },
};

export const COMMANDS: ReadonlyMap<string, Row> = new Map(
  Object.values(GROUPS).flatMap((rows) => Object.entries(rows)),
);

/** Words that people try as commands, and what does that job. */
const HINTS: ReadonlyMap<string, string> = new Map([
  ["start", "zkpeer serve zoo.cfg runs a server"],
  ["ls", "zkpeer shell -s SERVERS ls PATH lists znodes"],
  ["undo", "zkpeer restore BACKUP --path PATH finds a deletion, and --into undoes it"],
]);

function overview(): string {
  const width = Math.max(...[...COMMANDS.keys()].map((name) => name.length));
  const group = (title: string, rows: readonly (readonly [string, string])[]): string =>
    `${title}:\n${columns(rows.map(([name, text]) => [name.padEnd(width), text]), "  ")}`;
  const groups = Object.entries(GROUPS).map(([title, rows]) =>
    group(title, Object.entries(rows).map(([name, [summary]]) => [name, summary]))
  );
  groups.push(
    group("About zkpeer", [["version", "print the versions"], ["help [command]", "show help"]]),
  );
  return `zkpeer: a ZooKeeper server that joins ensembles of Apache ZooKeeper servers.

Usage: zkpeer <command> [options]

${groups.join("\n")}
zkpeer <command> --help describes the options of a command.
Write times as 500ms, 30s, 5m, 12h or 7d, and sizes as 100K, 64M or 20G.
`;
}

/** Runs one command line; resolves to the exit code. Never throws. */
export async function main(args: readonly string[], io: CliIo): Promise<number> {
  const [first, ...rest] = args;
  switch (first) {
    case undefined:
      io.stderr.write(overview());
      return 2;
    case "--version":
    case "-V":
    case "version":
      io.stdout.write(`zkpeer ${VERSION} (ZooKeeper ${ZOOKEEPER_VERSION})\n`);
      return 0;
    case "--help":
    case "-h":
      io.stdout.write(overview());
      return 0;
    case "help": {
      const topic = rest.slice(0, 2).filter((word) => !/^(-|help$|version$)/.test(word));
      return await main([...topic, "--help"], io);
    }
  }
  const name = [`${first} ${rest[0]}`, first].find((name) => COMMANDS.has(name));
  const row = COMMANDS.get(name ?? "");
  if (row === undefined) return unknownCommand(first, io);
  try {
    const [, load] = row;
    return await (await load()).run(name === first ? rest : rest.slice(1), io);
  } catch (error) {
    io.stderr.write(`zkpeer ${name}: ${wordsOf(error)}\n`);
    return exitCodeOf(error);
  }
}

function unknownCommand(name: string, io: CliIo): number {
  const what = name.startsWith("-") ? "option" : "command";
  const near = completion(name, [
    ...COMMANDS.keys(),
    "version",
    "help",
    "--version",
    "--help",
  ]);
  const hint = HINTS.get(name) ?? (near === null ? "try zkpeer --help" : `did you mean ${near}?`);
  io.stderr.write(`unknown ${what} ${name}; ${hint}\n`);
  return 2;
}

/** One line for a fault. Any other error is a bug, so its stack is printed. */
function wordsOf(error: unknown): string {
  if (isFault(error)) return error.message;
  return error instanceof Error ? error.stack ?? error.message : String(error);
}

/** True when the runtime was started with this file, false when a test imports it. */
function isEntry(): boolean {
  const started = process.argv[1];
  if (started === undefined) return false;
  try {
    // An installed command is a link, and import.meta.url has the name of its target.
    return pathToFileURL(realpathSync(started)).href === import.meta.url;
  } catch {
    return false; // the runtime was not started with a file
  }
}

/** SIGQUIT does not end these commands, from their first moment on. */
const WITH_SERVERS = ["serve", "observe", "backup", "ensemble", "testbed"];

/** Runs the command line of this process and sets its exit code. */
export async function start(): Promise<void> {
  restoreVariables();
  ignoreHarmlessSignals();
  if (WITH_SERVERS.includes(process.argv[2])) onQuitSignal(() => {});
  const asked = new AbortController();
  const isDeaf = process.argv[2] === "serve" && ignoresHangups();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => signal === "SIGHUP" && isDeaf ? undefined : asked.abort(signal));
  }
  onLauncherEnd(() => asked.signal.aborted || process.emit("SIGTERM"));
  const complaint = complaintAbout(process.versions);
  if (complaint !== null) {
    process.stderr.write(`${complaint}\n`);
    process.exitCode = 2;
    return;
  }
  process.exitCode = await main(process.argv.slice(2), nodeIo(asked.signal));
  exitDespiteInput();
  exitWhenIdle();
}

if (isEntry()) await start();
