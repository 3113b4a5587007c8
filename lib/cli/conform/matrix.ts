// `zkpeer conform matrix`: makes the public table from the results of several programs.

import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { Fault } from "../../base/errors.ts";
import { CLIENT } from "../../tools/conform/client/cases.ts";
import { GROUPS } from "../../tools/conform/groups.ts";
import { matrixText, readColumn } from "../../tools/conform/matrix.ts";
import { PEER_GROUPS } from "../../tools/conform/peer/groups.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { command } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";

export const matrix = command({
  name: "conform matrix",
  words: "FILE...",
  wordsMin: 1,
  wordsMax: 100,
  summary: "make a Markdown table from the results of several programs",
  options: {},
  more: `
  zkpeer conform server 127.0.0.1:2181 --json > "Java 3.9.6.json"
  zkpeer conform server 127.0.0.1:2182 --json > mine.json
  zkpeer conform matrix "Java 3.9.6.json" mine.json

A column has the name of its file.
`,
  run(_options, io, files) {
    const columns = files.map((file) =>
      readColumn(basename(file).replace(/\.jsonl?$/, ""), textOf(file, io))
    );
    io.stdout.write(matrixText(columns, [...GROUPS, CLIENT, ...PEER_GROUPS]));
    return 0;
  },
});

function textOf(file: string, io: CliIo): string {
  try {
    return readFileSync(wholePath(io.cwd, file), "utf8");
  } catch (error) {
    throw new Fault("CONFIG", `cannot read the results: ${String(error)}`);
  }
}
