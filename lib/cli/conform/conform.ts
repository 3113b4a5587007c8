// `zkpeer conform`: tests whether a server behaves as Apache ZooKeeper does on its client port. The
// cases and the comparison are in lib/tools/conform; this file reads the options, and server.ts
// runs the test and writes the results.

import { choose } from "../../tools/conform/groups.ts";
import { NEEDS } from "../../tools/conform/run.ts";
import { columns } from "../../base/text/table.ts";
import { command, Refusal } from "../frame/command.ts";
import { read } from "../../base/text/options.ts";
import { SERVER } from "./options.ts";
import { SERVER_OPTIONS, testServer } from "./server.ts";

export const conform = command({
  name: "conform",
  words: "server HOST:PORT | list [GROUP|CASE...] | client | proxy | peer | matrix",
  wordsMax: 1000,
  summary: "test whether a server behaves as Apache ZooKeeper does on its client port",
  options: SERVER_OPTIONS,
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

Exit codes: 0 every must case passed or is known to fail, 1 another failure, a case that did not
run, a known failure that passes now, or a server that cannot be reached, 2 wrong arguments.
`,
  run(options, io, [what, ...rest]) {
    if (what === "list") {
      io.stdout.write(listOf([...rest, ...options.only]));
      return 0;
    }
    if (what !== "server") {
      throw new Refusal(
        `${
          what === undefined ? "" : `unknown word ${what}; `
        }say server, list, matrix, client, peer, proxy`,
      );
    }
    if (rest.length !== 1) throw new Refusal("say which server: zkpeer conform server HOST:PORT");
    return testServer(read("server", SERVER, rest[0]), options, io);
  },
});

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
