#!/usr/bin/env -S npx tsx
// The entry of the command line: finds the command, loads its module, runs it, and turns an error
// into a message and an exit code (operations.md 7). The options of each command are in its own
// module.

import { realpathSync } from "node:fs";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { isFault } from "../base/errors.ts";
import { exitCodeOf } from "../host/process.ts";
import { runtimeComplaint } from "../host/runtime.ts";
import { completion } from "../text/nearest.ts";
import { columns } from "../text/table.ts";
import { type CliIo, type CommandModule, nodeIo } from "./frame/io.ts";
import { VERSION, ZOOKEEPER_VERSION } from "../base/version.ts";

interface Command {
  readonly summary: string;
  /** Loads the module when the command is used, so that other commands start faster. */
  readonly load: () => Promise<CommandModule>;
}

/** One line per command; the module exports `run` and `help`. */
const COMMANDS: ReadonlyMap<string, Command> = new Map([
  ["decode", {
    summary: "decode a packet capture",
    load: async () => (await import("./decode/decode.ts")).decode,
  }],
  ["tap", {
    summary: "decode live traffic as a proxy",
    load: async () => (await import("./decode/tap.ts")).tap,
  }],
  ["ensemble", {
    summary: "run an ensemble on this machine",
    load: () => import("./ensemble/ensemble.ts"),
  }],
  ["inspect", {
    summary: "show transaction logs and snapshots",
    load: async () => (await import("./data/inspect.ts")).inspect,
  }],
  ["observe", {
    summary: "see what happens in a running ensemble",
    load: async () => (await import("./observe/observe.ts")).observe,
  }],
  ["restore", {
    summary: "write a data directory from a backup",
    load: async () => (await import("./data/restore.ts")).restore,
  }],
  ["conform", {
    summary: "test whether a server behaves as ZooKeeper",
    load: () => import("./conform/conform.ts"),
  }],
  ["testbed", { summary: "run servers that obey your tests", load: () => import("./testbed.ts") }],
  ["sim", { summary: "simulate ensembles in virtual time", load: () => import("./sim.ts") }],
  ["serve", { summary: "run a ZooKeeper server", load: () => import("./serve/serve.ts") }],
]);

function overview(): string {
  const rows: [string, string][] = [...COMMANDS].map(([name, { summary }]) => [name, summary]);
  rows.push(["version", "print the versions"], ["help [command]", "show help"]);
  return `zkpeer: a ZooKeeper server that joins ensembles of Apache ZooKeeper servers.

Usage: zkpeer <command> [options]

Commands:
${columns(rows, "  ")}
zkpeer <command> --help describes the options of a command.
`;
}

function versionText(): string {
  return `zkpeer ${VERSION} (ZooKeeper ${ZOOKEEPER_VERSION})\n`;
}

/** Runs one command line; resolves to the exit code. Never throws. */
export async function main(args: readonly string[], io: CliIo): Promise<number> {
  const [name, ...rest] = args;
  switch (name) {
    case undefined:
      io.stderr.write(overview());
      return 2;
    case "--version":
    case "-V":
    case "version":
      io.stdout.write(versionText());
      return 0;
    case "--help":
    case "-h":
      io.stdout.write(overview());
      return 0;
    case "help":
      return await help(rest, io);
  }
  const command = COMMANDS.get(name);
  if (command === undefined) return unknownCommand(name, io);
  try {
    const module = await command.load();
    return await module.run(rest, io);
  } catch (error) {
    io.stderr.write(`zkpeer ${name}: ${wordsOf(error)}\n`);
    return exitCodeOf(error);
  }
}

async function help(words: readonly string[], io: CliIo): Promise<number> {
  const [name] = words;
  if (name === undefined || name === "help" || name === "version") {
    io.stdout.write(overview());
    return 0;
  }
  const command = COMMANDS.get(name);
  if (command === undefined) return unknownCommand(name, io);
  io.stdout.write((await command.load()).help);
  return 0;
}

function unknownCommand(name: string, io: CliIo): number {
  const what = name.startsWith("-") ? "option" : "command";
  const near = completion(name, [...COMMANDS.keys(), "version", "help", "--version", "--help"]);
  const hint = near === null ? "try zkpeer --help" : `did you mean ${near}?`;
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

/** Runs the command line of this process and sets its exit code. */
export async function start(): Promise<void> {
  const asked = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => asked.abort(signal));
  }
  const complaint = runtimeComplaint();
  if (complaint !== null) {
    process.stderr.write(`${complaint}\n`);
    process.exitCode = 2;
    return;
  }
  process.exitCode = await main(process.argv.slice(2), nodeIo(asked.signal));
}

if (isEntry()) await start();
