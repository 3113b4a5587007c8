// Which transactions an observer's own log can supply without a gap.

import assert from "node:assert/strict";
import { it } from "node:test";
import { keptLog } from "../../lib/tools/feed/kept_log.ts";
import { LogWriter } from "../../lib/server/store/log/writer.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";

const [A, B, C] = [0x100000001n, 0x100000002n, 0x200000001n];
const ROWS = [
  ["continues in the next epoch", [A, B, C], "snapshot.0", [B, C]],
  ["continues a snapshot in the next epoch", [C], "snapshot.100000001", [C]],
  ["ends before a leader's snapshot between two epochs", [A, B, C], "snapshot.200000000", [B]],
  ["has nothing if the end of the epoch was purged", [C], "snapshot.200000001", null],
  ["continues its last txn in the next epoch", [A, C], "snapshot.0", [C]],
  ["needs no txn before the first wanted one", [B, C], "snapshot.0", [B, C]],
  ["passes a snapshot of a logged txn", [A, B, C], "snapshot.200000001", [B, C]],
  ["ends at the last wanted txn", [A, B, C, C + 1n], "snapshot.0", [B, C]],
  ["ends before a hole", [A, B, B + 2n], "snapshot.0", [B]],
  ["gives a repeated txn once", [A, B, B, C], "snapshot.0", [B, C]],
];

for (const [claim, logged, snapshot, expected] of ROWS) {
  it(`the kept log ${claim}`, () => {
    const disk = new MemoryDisk();
    disk.makeDir("/data");
    for (const name of ["snapshot.0", snapshot]) disk.put(`/data/${name}`, new Uint8Array(1));
    const log = new LogWriter(disk, "/data", { preallocate: 0, sizeLimit: 0, flushes: true });
    for (const zxid of logged) log.append(txnOf(createPart("/a"), { zxid }));
    log.commit(assert.ifError);
    while (disk.run() > 0);
    const kept = keptLog(disk, "/data", A, C);
    assert.deepEqual(kept && [...kept].map(({ header }) => header.zxid), expected);
  });
}

it("the kept log does not hide a mistake of the program", () => {
  assert.throws(() => keptLog({ list: () => assert.fail("mistake") }, "/data", A, C), /mistake/);
});
