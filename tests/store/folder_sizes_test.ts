// The sizes that `dirs` and `conf` show.

import assert from "node:assert/strict";
import { it } from "node:test";
import { askNow } from "../../lib/server/store/asking.ts";
import { FolderSizes } from "../../lib/server/store/folder_sizes.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";

it("a folder that is gone has the size 0, and the other one is still measured", () => {
  const disk = new MemoryDisk();
  disk.makeDir("/logs");
  for (const name of ["log.1", "log.5", "notes"]) disk.put(`/logs/${name}`, new Uint8Array(7));
  const sizes = new FolderSizes(askNow(disk), { snapshots: "/gone", logs: "/logs" });
  sizes.renew();
  assert.deepEqual(sizes.known, { snapshots: 0, logs: 14 });
});
