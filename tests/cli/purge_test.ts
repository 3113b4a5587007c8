// `zkpeer purge` on the folders of a server with six snapshots.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { basename } from "node:path";
import { it } from "node:test";
import { CHANGES, filesIn, inServer } from "./server_folders.ts";

const OLD = "snapshot.0 snapshot.10 snapshot.20 log.1 log.11";
const ROWS: [line: string, output: RegExp, removed: string, change?: (dir: string) => void][] = [
  ["zoo.cfg -n 3", /^0 Removing file: .*stays is snapshot.30/s, OLD],
  ["logs data -n 3", /^0 /, OLD],
  ["zoo.cfg -n 4", /^0 /, "snapshot.0", (dir) => CHANGES.cut(`${dir}/data/version-2/snapshot.40`)],
  ["zoo.cfg -n 3 --dry-run", /^0 Would remove file: .*log.1\n/, ""],
  [
    "logs data --keep 3",
    /^0 .*stays is snapshot.0\n.*damaged snapshot.*snapshot.50/s,
    "",
    (dir) => [30, 40, 50].forEach((at) => CHANGES.damage(`${dir}/data/version-2/snapshot.${at}`)),
  ],
  ["zoo.cfg -n 2", /^2 .*--keep/, ""],
  ["data -n 3", /^2 .*--data-log-dir/s, ""],
  [
    "alone.cfg -n 9",
    /^0 freed 0/,
    "",
    (dir) => fs.writeFileSync(`${dir}/alone.cfg`, `dataDir=${dir}/data\nclientPort=0\n`),
  ],
  ["data/version-2/snapshot.50 -n 3", /^2 .*is a snapshot; name a data directory/, ""],
  ["data logs -n 3", /^2 .*dataDir has log files/, ""],
  [
    "data/version-2 -n 3",
    /^2 .*is a backup/,
    "",
    (dir) => fs.writeFileSync(`${dir}/data/covers.json`, "{}"),
  ],
];

for (const [line, output, removed, change] of ROWS) {
  it(`purge ${line} removes ${removed || "nothing"}`, () =>
    inServer(async (run, dir) => {
      change?.(dir);
      const before = Object.keys(filesIn(dir));
      assert.match(await run(`purge ${line}`), output);
      const gone = before.filter((name) => !fs.existsSync(`${dir}/${name}`));
      assert.equal(gone.map((name) => basename(name)).join(" "), removed);
      if (removed !== "") assert.match(await run("inspect data zoo.cfg"), /^0 .*0x60/);
    }, 6));
}
