// What a repair keeps of damaged files, and what it calls lost. folders.ts has the notation.

import assert from "node:assert/strict";
import { it } from "node:test";
import { historiesIn } from "../../lib/tools/backup/histories.ts";
import { salvage } from "../../lib/tools/backup/salvage.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { silent, Workload } from "../support/data/store_kit.ts";
import { diskWith, treeAfter } from "../support/data/store_open.ts";
import { errorPart, txnOf } from "../support/data/tree_txns.ts";
import { DISK_FAULT, logOf, numberOf, saved, stateOf } from "./folders.ts";

const DIR = "/data/version-2";

it("a salvage goes on behind a damaged record that a snapshot ends with", () => {
  const load = new Workload(1);
  const txns = Array.from({ length: 6 }, () => load.next());
  const disk = diskWith(txns);
  SnapshotWriter.writeNow(disk, DIR, treeAfter(txns.slice(0, 3)), { digest: true, lastZxid: true });
  const reader = new LogReader(disk, `${DIR}/log.1`);
  const [, , third] = txns.map(() => reader.next().at);
  const damaged = disk.get(reader.path).slice();
  damaged[third + 20] ^= 1;
  disk.put(reader.path, damaged);
  const { tree } = atOnce(salvage(disk, historiesIn(disk, "/data")[0], silent));
  assert.deepEqual([tree.lastZxid, tree.digest()], [6n, load.tree.digest()]);
});

// The files, the state, and what is newer: readable transactions, snapshots, and ends of logs.
const ROWS = [
  ["s0 1-3 s3 4-6:cut", 5, ""],
  ["s0 1-6:bad3 7-12", 2, "4-6, 7-9, 11-12"],
  ["s0 1-3 4-6:bad6", 5, "end of log.4"],
  ["s0 1-3:bad3 s3 4-6", 6, ""],
  ["s0 1-3:bad3 s2 4", 2, "4-4, end of log.1"],
  ["s0 1-6:bad2 s4 7-8", 8, ""],
  ["s0 1-6:bad2 s4 3-7", 7, ""],
  ["s0 1-6:bad4 s3", 3, "5-6"],
  ["s0 1-3 1-4.bak s4.bak", 3, "4-4, snapshot.4.bak"],
  ["s0 1-3 s3 4-5.bak", 3, "4-5"],
  ["s0 1-3 s5:bad 6-7", 3, "6-7, snapshot.5"],
  ["s0 1-3 s4-6 5", 3, "5-5, snapshot.4"],
  ["s0 1-6:bad2 s3 s5:bad", 6, ""],
  ["s0 1-3 4-7 11-12", 7, "11-12"],
  ["s0 1-6:other4", 3, "4-6"],
  ["s0 1-4:other4 5-7 11-14 s9:cut", 7, "11-14, snapshot.9"],
  ["s0 1-7:old s9:cut 11-12:old", 7, "11-12, snapshot.9"],
  ["s3", 3, ""],
  ["s2:bad 1-3", null, "1-3, snapshot.2"],
];
for (const [files, state, lost] of ROWS) {
  it(`a salvage of ${files} keeps the state ${state}`, () => {
    const { disk, histories } = saved(files);
    const { tree, runs, snapshots, ends } = atOnce(salvage(disk, histories[0], silent));
    const newer = [
      ...runs.map(({ first, last }) => `${numberOf(first)}-${numberOf(last)}`),
      ...snapshots.map(({ name }) => name),
      ...ends.map(({ file }) => `end of ${file.name}`),
    ];
    assert.deepEqual([tree && stateOf(tree), newer.join(", ")], [state, lost]);
  });
}

it("a salvage does not take a failed read for damage, whichever read it is", () => {
  const { disk, histories } = saved("s0 1-3");
  const read = disk.read.bind(disk);
  let [reads, failing] = [0, 0];
  disk.read = (...args) => ++reads === failing ? assert.fail(DISK_FAULT) : read(...args);
  atOnce(salvage(disk, histories[0], silent));
  for (failing = reads; failing > 0; failing--) {
    reads = 0;
    assert.throws(() => atOnce(salvage(disk, histories[0], silent)), { code: "DISK" });
  }
});

it("a salvage pauses in a long log, and a repeated zxid does not end a run", () => {
  const { disk, histories } = saved("");
  const txns = Array.from(
    { length: 1500 },
    (_, i) => txnOf(errorPart(-5), { zxid: BigInt(i || 1) }),
  );
  disk.put(`${histories[0].files}/log.1`, logOf(txns));
  let pauses = 0;
  const { runs } = atOnce(salvage(disk, histories[0], silent), () => pauses++);
  assert.deepEqual([pauses, runs.map(({ first, last }) => [first, last])], [1, [[1n, 1499n]]]);
});
