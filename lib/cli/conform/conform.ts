// `zkpeer conform`: tests whether a server behaves as Apache ZooKeeper does on its client port. The
// cases and the comparison are in lib/conform; this file reads the options, and conform_server.ts
// runs the test and writes the results.

import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { choose } from "../../conform/groups.ts";
import { NEEDS } from "../../conform/run.ts";
import { columns } from "../../text/table.ts";
import { helpText, readArgs } from "../frame/args.ts";
import {
  faultIn,
  JSON_OPTION,
  JUNIT_OPTION,
  KNOWN_OPTIONS,
  onlyOption,
  PAGE_OPTIONS,
  waitOption,
} from "./options.ts";
import { testServer } from "./server.ts";
import { parseAddress } from "../../wiring/connect.ts";
import type { CliIo, CommandModule } from "../frame/io.ts";

/** What else can be tested: the first word after `conform`. Each module has options of its own. */
const PARTS: ReadonlyMap<string, () => Promise<CommandModule>> = new Map([
  ["matrix", () => import("./matrix.ts")],
  ["client", () => import("./client.ts")],
  ["peer", () => import("./peer.ts")],
  ["proxy", () => import("./proxy.ts")],
]);

const PATIENCE_SECONDS = 5;

const spec = {
  name: "conform",
  words: "server HOST:PORT | list [GROUP|CASE...] | client | proxy | peer | matrix",
  wordsMax: 1000,
  summary: "test whether a server behaves as Apache ZooKeeper does on its client port",
  options: [
    onlyOption("watch or create/7"),
    {
      name: "as",
      value: "RELEASE",
      help: "compare with this release of Java, such as 3.4 or 3.8.4; default: the one that the " +
        `server reports to srvr, else ${ZOOKEEPER_VERSION}`,
    },
    {
      name: "like",
      value: "HOST:PORT",
      help: "run the cases on this server too, and report only what differs from it",
    },
    { name: "strict", help: "failures of should cases count too" },
    ...KNOWN_OPTIONS,
    {
      name: "restart",
      value: "COMMAND",
      help: "shell command that stops the server if it runs, starts it, and ends",
    },
    { name: "second", value: "HOST:PORT", help: "another member of the same ensemble" },
    {
      name: "minority",
      value: "HOST:PORT",
      help: "a member of any ensemble that has lost its majority",
    },
    { name: "super", value: "USER:PASSWORD", help: "a super user of the server" },
    { name: "may-harm", help: "also run cases that disturb other clients" },
    { name: "slow", help: "also run cases that wait, such as for the end of a session" },
    JSON_OPTION,
    JUNIT_OPTION,
    ...PAGE_OPTIONS,
    waitOption(PATIENCE_SECONDS),
  ],
  more: `
  zkpeer conform server 127.0.0.1:2181
  zkpeer conform server 127.0.0.1:2181 --only watch --as 3.8
  zkpeer conform server 127.0.0.1:2181 --restart "docker restart zk"
  zkpeer conform list create
  zkpeer conform client --help

client tests client libraries, proxy what is between clients and servers, peer the ports between
servers. matrix makes a table from the results of several programs. Each has a help of its own.

The server may be in use: the test writes only below a node with a random name, /zkpeer-conform-…,
and removes it at the end. --restart and --may-harm are for servers that nobody else uses.

Exit codes: 0 every must case passed or is known to fail, 1 another failure, a known failure that
passes now, or a server that cannot be reached, 2 wrong arguments.
`,
} as const;

export const help = helpText(spec);

export async function run(args: string[], io: CliIo): Promise<number> {
  const part = PARTS.get(args[0] ?? "");
  if (part !== undefined) return await (await part()).run(args.slice(1), io);
  const parsed = readArgs(spec, args);
  const refuse = (why: string): number => {
    io.stderr.write(`zkpeer conform: ${why}\n`);
    return 2;
  };
  if (!parsed.ok) return refuse(parsed.error);
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  const { options, words: [what, ...rest] } = parsed;
  if (what === "list") {
    io.stdout.write(listOf([...rest, ...options.only]));
    return 0;
  }
  if (what !== "server") {
    return refuse(
      `${what === undefined ? "" : `unknown word ${what}; `}say server, list, ${
        Array.from(PARTS.keys()).join(", ")
      }`,
    );
  }
  if (rest.length !== 1) return refuse("say which server: zkpeer conform server HOST:PORT");
  const fault = faultIn(options);
  if (fault !== null) return refuse(fault);
  const seconds = Number(options.wait ?? PATIENCE_SECONDS);
  if (options.super?.includes(":") === false) return refuse("--super wants USER:PASSWORD");
  const plan = {
    ...options,
    address: parseAddress(rest[0]),
    cases: choose(options.only),
    like: options.like === null ? null : parseAddress(options.like),
    second: options.second === null ? null : parseAddress(options.second),
    minority: options.minority === null ? null : parseAddress(options.minority),
    patienceMs: seconds * 1000,
  };
  return await testServer(plan, io);
}

const listOf = (names: readonly string[]): string =>
  columns(
    choose(names).map((one) => {
      const notes = [
        ...(one.since === undefined ? [] : [`since ${one.since}`]),
        ...(one.java === undefined ? [] : [`Java ${one.java}`]),
        ...(one.needs ?? []).map((need) => `needs ${NEEDS[need]}`),
      ];
      const note = notes.length === 0 ? "" : ` (${notes.join(", ")})`;
      return [`${one.id.padEnd(12)}${one.level}`, `${one.title}${note}`] as const;
    }),
  );
