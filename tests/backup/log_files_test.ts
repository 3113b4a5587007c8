// When the log of a backup counts as complete.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LogFiles } from "../../lib/tools/backup/log_files.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { txnsOf } from "./folders.ts";
import { Time } from "./time.ts";

it("a log that is finished as its flush ends is complete only under its final name", () => {
  const [disk, time, seen, renames] = [new MemoryDisk(), new Time(), [], []];
  disk.makeDir("/logs");
  const rename = disk.rename.bind(disk);
  disk.rename = (...args) => renames.push(args);
  const settle = () => {
    while (time.run() + disk.run() > 0);
  };
  const files = new LogFiles(disk, time.newClock(), "/logs", 0n, assert.fail);
  for (const txn of txnsOf(1, 2)) files.append(txn);
  files.afterDurable(2n, () => files.finish(() => seen.push(disk.list("/logs"))));
  settle();
  assert.deepEqual([seen, renames.length], [[], 1]);
  rename(...renames[0]);
  settle();
  assert.deepEqual(seen, [["log.1"]]);
});
