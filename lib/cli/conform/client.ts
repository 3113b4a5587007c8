// `zkpeer conform client`: tests whether a client library does what servers and programs expect of
// it. The cases and the server are in lib/conform/client; this file reads the options, starts the
// library's program and writes the results.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { CLIENT } from "../../conform/client/cases.ts";
import type { StartProgram } from "../../conform/client/program.ts";
import { OWN, READY_PROGRAMS } from "../../conform/client/programs.ts";
import { ownClient } from "../../conform/client/programs/zkpeer.ts";
import { runClientCases } from "../../conform/client/run.ts";
import { chooseFrom } from "../../conform/groups.ts";
import { jsonLine } from "../../conform/report.ts";
import { HostClock } from "../../host/clock.ts";
import { HostNetwork } from "../../host/network.ts";
import { columns } from "../../text/table.ts";
import { helpText, readArgs } from "../frame/args.ts";
import { built, processOf } from "./client_program.ts";
import {
  faultIn,
  JSON_OPTION,
  JUNIT_OPTION,
  LIST_OPTION,
  splitCommand,
  waitOption,
  writeResults,
} from "./options.ts";
import type { CliIo } from "../frame/io.ts";

const PATIENCE_SECONDS = 10;
const CASES_AT_ONCE = 4;
const NAMES = [...READY_PROGRAMS.map(({ name }) => name), OWN];

const spec = {
  name: "conform client",
  words: "-- COMMAND...",
  wordsMax: 0,
  summary: "test whether a client library does what ZooKeeper servers and programs expect of it",
  options: [
    {
      name: "program",
      value: "NAME",
      help: `instead of COMMAND: ${NAMES.join(", ")}`,
    },
    { name: "only", value: "CASE", many: true, help: "only these cases, such as client/7" },
    LIST_OPTION,
    JSON_OPTION,
    JUNIT_OPTION,
    waitOption(PATIENCE_SECONDS, "what must happen soon"),
  ],
  more: `
  zkpeer conform client --program kazoo
  zkpeer conform client --only client/13 -- python3 my_program.py

The test is the ZooKeeper server, on ports of 127.0.0.1. For each case it starts COMMAND, a small
program that uses the client library. The servers and the session timeout in milliseconds are the
last two arguments. docs/conformance_clients.md describes what the program reads and prints.

What --program needs:

${columns(READY_PROGRAMS.map(({ name, needs }) => [name, needs]), "  ", 80)}
Exit codes: 0 every must case passed, 1 a must case failed, 2 wrong arguments, or the program does
not connect.
`,
} as const;

export const help = helpText(spec);

export async function run(args: string[], io: CliIo): Promise<number> {
  const { own, command } = splitCommand(args);
  const parsed = readArgs(spec, own);
  const refuse = (why: string): number => {
    io.stderr.write(`zkpeer conform client: ${why}\n`);
    return 2;
  };
  if (!parsed.ok) return refuse(parsed.error);
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  const { options } = parsed;
  const cases = chooseFrom([CLIENT], options.only);
  if (options.list) {
    io.stdout.write(columns(cases.map((one) => {
      const since = one.since === undefined ? "" : ` (since ${one.since})`;
      return [`${one.id.padEnd(12)}${one.level}`, `${one.title}${since}`] as const;
    })));
    return 0;
  }
  const fault = faultIn(options);
  if (fault !== null) return refuse(fault);
  const seconds = Number(options.wait ?? PATIENCE_SECONDS);
  const ready = READY_PROGRAMS.find(({ name }) => name === options.program);
  if (options.program === null ? command.length === 0 : command.length > 0) {
    return refuse("say either -- COMMAND or --program NAME");
  }
  if (options.program !== null && !NAMES.includes(options.program)) {
    return refuse(`there is no program ${options.program}; there are ${NAMES.join(", ")}`);
  }
  const ports = { network: new HostNetwork(), newClock: () => new HostClock() };
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
  let broken: string | null = null;
  let hasConnected = false;
  try {
    const words = ready === undefined ? command : await built(ready, folder, io);
    const start: StartProgram = options.program === OWN ? ownClient(ports) : processOf(words, io);
    const outcomes = await runClientCases(cases, {
      ports,
      start,
      release: ZOOKEEPER_VERSION,
      patienceMs: seconds * 1000,
      casesAtOnce: CASES_AT_ONCE,
      isStopped: () => io.signal.aborted || broken !== null,
      ended: (outcome) => {
        if (outcome.said.length > 0) hasConnected = true;
        else if (!hasConnected && outcome.result === "failed") {
          broken = outcome.wrong.join("; "); // and so would all others
          return;
        }
        if (options.json) io.stdout.write(`${jsonLine(outcome, ZOOKEEPER_VERSION)}\n`);
      },
    });
    if (broken !== null) {
      return refuse(
        `${broken}${ready === undefined ? "" : `; ${ready.name} needs ${ready.needs}`}`,
      );
    }
    const { json, junit } = options;
    const results = { name: spec.name, json, junit, groups: [CLIENT], release: ZOOKEEPER_VERSION };
    return writeResults(outcomes, cases.length, results, io) ? 0 : 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
