// `zkpeer conform client`: tests whether a client library does what servers and programs expect of
// it. The cases and the server are in lib/tools/conform/client; this file reads the options, starts the
// library's program and writes the results.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Fault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import type { ClientCase } from "../../tools/conform/client/case.ts";
import { CLIENT } from "../../tools/conform/client/cases.ts";
import type { StartProgram } from "../../tools/conform/client/program.ts";
import { OWN, READY_PROGRAMS } from "../../tools/conform/client/programs.ts";
import { ownClient } from "../../tools/conform/client/programs/zkpeer.ts";
import { runClientCases } from "../../tools/conform/client/run.ts";
import { chooseFrom } from "../../tools/conform/groups.ts";
import type { Ended, Round } from "../../tools/conform/judge.ts";
import { isUnrun } from "../../tools/conform/outcome.ts";
import { sentencesOf } from "../../tools/conform/sentences.ts";
import { columns } from "../../base/text/table.ts";
import { runSuite } from "../../host/wiring/conform_files.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import { command, Refusal } from "../frame/command.ts";
import { oneOf } from "../../base/text/kinds.ts";
import { built, processOf } from "./client_program.ts";
import {
  judgeOptions,
  LIST_OPTION,
  prepareOutput,
  runOptions,
  VERDICT_OPTIONS,
  writeResults,
} from "./options.ts";
import { Progress } from "./progress.ts";

const PATIENCE_SECONDS = 10;
const CASES_AT_ONCE = 4;
const NAMES = [...READY_PROGRAMS.map(({ name }) => name), OWN];

export const client = command({
  name: "conform client",
  words: "-- COMMAND...",
  takesChild: true,
  summary: "test whether a client library does what ZooKeeper servers and programs expect of it",
  options: {
    program: { kind: oneOf(NAMES), help: `instead of COMMAND: ${NAMES.join(", ")}` },
    ...runOptions("client/7", PATIENCE_SECONDS, "what must happen soon"),
    strict: VERDICT_OPTIONS.strict,
    badge: VERDICT_OPTIONS.badge,
    list: LIST_OPTION,
  },
  more: `
  zkpeer conform client --program kazoo
  zkpeer conform client --only client/13 -- python3 my_program.py

The test is the ZooKeeper server, on ports of 127.0.0.1. For each case it starts COMMAND, a small
program that uses the client library. The servers and the session timeout in milliseconds are the
last two arguments. docs/test/conformance_clients.md describes what the program reads and prints.

What --program needs:

${columns(READY_PROGRAMS.map(({ name, needs }) => [name, needs]), "  ", 80)}
Exit codes: 0 every must case passed or is known to fail, 1 another failure, a case that did not run
or a known failure that passes now, 2 wrong arguments, or the program does not connect.
`,
  async run(options, io, _words, child) {
    const cases = chooseFrom([CLIENT], options.only);
    if (options.list) {
      io.stdout.write(columns(cases.map((one) => {
        const since = one.since === undefined ? "" : ` (since ${one.since})`;
        return [`${one.id.padEnd(12)}${one.level}`, `${one.title}${since}`] as const;
      })));
      return 0;
    }
    const ready = READY_PROGRAMS.find(({ name }) => name === options.program);
    if (options.program === null ? child.length === 0 : child.length > 0) {
      throw new Refusal("say either -- COMMAND or --program NAME");
    }
    prepareOutput(options, io);
    const ports = hostRemote();
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    let broken: string | null = null;
    /** The cases in which the program has connected, in any round. */
    const connected = new Set<string>();
    try {
      const words = ready === undefined ? child : await built(ready, folder, io);
      const start: StartProgram = options.program === OWN ? ownClient(ports) : processOf(words, io);
      using progress = new Progress(cases.length, io);
      const run = async (some: readonly ClientCase[], ended: Ended | null): Promise<Round> => {
        const outcomes = await runClientCases(some, {
          ports,
          start,
          release: ZOOKEEPER_VERSION,
          patienceMs: options.wait,
          casesAtOnce: CASES_AT_ONCE,
          isStopped: () => io.signal.aborted || broken !== null,
          ended: (outcome) => {
            const { id } = outcome.case;
            if (outcome.said.length > 0) connected.add(id);
            else if (connected.has(id) && outcome.hasCrashed === true) {
              broken = `the program no longer connects in ${id}: ${
                sentencesOf(outcome).join("; ")
              }`;
            } else if (
              connected.size === 0 && (outcome.end === "failed" || isUnrun(outcome))
            ) {
              broken = sentencesOf(outcome).join("; "); // and so would all others
              return;
            }
            ended?.(outcome, ZOOKEEPER_VERSION);
          },
        });
        // 127 skips a case, but it is also the shell's code for a missing command.
        if (connected.size === 0 && !io.signal.aborted) {
          broken ??= `the program did not connect in any case: ${
            sentencesOf(outcomes[0]).join("; ")
          }`;
        }
        if (broken !== null) {
          throw new Fault(
            "CONFIG",
            `${broken}${ready === undefined ? "" : `; ${ready.name} needs ${ready.needs}`}`,
          );
        }
        return { outcomes, release: ZOOKEEPER_VERSION };
      };
      const tested = options.program ?? child.join(" ");
      const results = await runSuite(
        { mode: "client", groups: [CLIENT], cases, tested, run },
        judgeOptions(options, progress, io),
      );
      return writeResults(results, "conform client", options, io);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
});
