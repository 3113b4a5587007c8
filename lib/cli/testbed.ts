// `zkpeer testbed`: runs a server or an ensemble for a test that is written in any language. It
// prints one line of JSON when it serves, takes orders over HTTP, and ends with the test.

import process from "node:process";
import type { Trace } from "../base/trace.ts";
import { exitWithin } from "../host/system/process.ts";
import { startEnsemble, startServer } from "../testbed/embed.ts";
import { command, Refusal } from "./frame/command.ts";
import type { CliIo } from "./frame/io.ts";
import { PORT, SETTING, whole } from "../base/text/kinds.ts";
import { Log } from "./frame/log.ts";
import type { Options } from "../base/text/options.ts";

const MEMBERS_MAX = 9;
/** How long clients have to close their connections, in milliseconds. */
const LINGER_MS = 1000;
/** The process ends after this time in any case, even if a server hangs. */
const END_WITHIN_MS = 20_000;

const OPTIONS = {
  members: {
    kind: whole(1, MEMBERS_MAX),
    help: `run an ensemble of N members, 1 to ${MEMBERS_MAX}; default: a standalone server`,
  },
  "until-eof": {
    help: "end when standard input ends, so also when the process that started this one has died",
  },
  port: { kind: PORT, help: "port for clients of a standalone server; default: any free one" },
  "control-port": { kind: PORT, help: "port for orders; default: any free one" },
  set: { kind: SETTING, many: true, help: "add a line to the zoo.cfg of every member" },
  log: { help: "write the servers' log to standard error" },
} as const satisfies Options;

export const testbed = command({
  name: "testbed",
  summary: "run servers that obey your tests",
  options: OPTIONS,
  more: `
  zkpeer testbed --members 3 --until-eof

Prints one line of JSON as soon as all members serve: connectString for clients, control for orders,
and pid. An order is a POST without a body; it is answered when its effect is there:

  curl $control/state
  curl -X POST "$control/expire?session=0x1002f3a5b0c0000"
  curl -X POST "$control/cut?session=0x1002f3a5b0c0000"
  curl -X POST "$control/slow?ms=500"
  curl -X POST $control/lose-leader
  curl -X POST "$control/fill-disk?member=1"
  curl -X POST $control/read-only
  curl -X POST "$control/forward?ms=60000"
  curl -X POST "$control/stop?member=1"
  curl -X POST $control/heal
  curl -X POST $control/end

All data is in a temporary folder, which is removed at the end. The end comes with SIGTERM, Ctrl-C,
the order "end", or with --until-eof when standard input ends. docs/test/testing.md has examples for
Java, Python, Go and TypeScript.

Exit codes: 0 asked to end, 1 the servers could not start, 2 wrong arguments.`,
  async run(options, io) {
    const { members, port } = options;
    if (members !== null && port) throw new Refusal("--port is for a standalone server");
    const ended = endOf(io, options["until-eof"]);
    ended.then(() => exitWithin(END_WITHIN_MS, 1));
    const common = { settings: options.set, note: options.log ? noteOf(io) : undefined };
    const starting = members === null
      ? startServer({ ...common, clientPort: port ?? 0 })
      : startEnsemble({ ...common, members });
    const bed = await starting.catch((error: unknown) => {
      if (error instanceof TypeError) throw new Refusal(error.message); // a setting is wrong
      throw error;
    });
    try {
      const control = await bed.control(options["control-port"] ?? 0);
      const { connectString } = bed;
      io.stdout.write(`${JSON.stringify({ connectString, control, pid: process.pid })}\n`);
      await Promise.race([ended, bed.ended]);
    } finally {
      await bed.stop();
    }
    exitWithin(LINGER_MS, 0);
    return 0;
  },
});

/** Resolves when a signal asks for the end, or when standard input ends if that counts. */
function endOf({ signal }: CliIo, isInputWatched: boolean): Promise<void> {
  return new Promise((done) => {
    if (signal.aborted) return done();
    signal.addEventListener("abort", () => done(), { once: true });
    if (!isInputWatched) return;
    process.stdin.on("end", done);
    process.stdin.on("error", () => done());
    process.stdin.resume();
  });
}

function noteOf(io: CliIo): Trace["note"] {
  const levels = { base: "info", areas: new Map() } as const;
  const log = new Log(io, { levels, format: "text", myid: null, now: () => Date.now() });
  return (level, area, text, detail) => log.note(level, area, text, detail);
}
