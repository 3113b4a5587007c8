// What the folders of a backup tell without their transactions: the histories, times and epochs.

import assert from "node:assert/strict";
import { it } from "node:test";
import { rangesIn } from "../../lib/tools/backup/contents.ts";
import { epochAfter, looksRestored } from "../../lib/tools/backup/epoch.ts";
import {
  historiesBeside,
  historiesIn,
  readCovers,
  writeCovers,
} from "../../lib/tools/backup/histories.ts";
import { bytes } from "../support/data/tree_txns.ts";
import { breakDisk, DISK_FAULT, saved, zxidOf } from "./folders.ts";

it("histories are in the order of their numbers, and other names do not count", () => {
  const { disk } = saved([]);
  for (const name of ["1000", "999", "002", "000", "03", "004.old", "x-history-005"]) {
    disk.makeDir(`/saved/history-${name}/version-2`);
  }
  const histories = historiesIn(disk, "/saved");
  assert.deepEqual(histories.map(({ number }) => number), [2, 999, 1000]);
  const beside = (files) => historiesBeside(disk, { files, number: 0 });
  assert.deepEqual(beside("/saved/history-999/version-2"), histories);
  assert.deepEqual(beside("/saved/history-999/version-2.old"), []);
  assert.deepEqual(historiesBeside(disk, histories[0]), []);
});

it("a folder with a snapshot or a log is a history itself", () => {
  const path = "/saved/version-2";
  const own = [{ path, files: path, logs: null, number: 0 }];
  const found = ["s0", "1", "currentEpoch=1"].map((files) => historiesIn(saved(files).disk, path));
  assert.deepEqual(found, [own, own, []]);
});

it("covers.json gives back what was written, and loses only the fields that are wrong", () => {
  const { disk, histories: [history] } = saved("");
  const nothing = { from: null, to: null, toZxid: null, snapshots: new Map(), epoch: null };
  const snapshots = new Map([["a", 4]]);
  assert.deepEqual(readCovers(disk, history), nothing);
  for (
    const covers of [nothing, { from: 1, to: 2, toZxid: 2n ** 60n + 1n, snapshots, epoch: 5n }]
  ) {
    writeCovers(disk, history, covers);
    assert.deepEqual(readCovers(disk, history), covers);
  }
  const ROWS = [
    ['{"from":1,', {}],
    ['{"from":1,"to":"2","toZxid":3,"snapshots":4,"epoch":5.5}', { from: 1 }],
    ['{"snapshots":{"a":4,"b":"5"}}', { snapshots }],
  ];
  for (const [text, known] of ROWS) {
    disk.put("/saved/covers.json", bytes(text));
    assert.deepEqual(readCovers(disk, history), { ...nothing, ...known }, text);
  }
});

it("a restore skips 10,000 epochs beyond the newest one that any file names", () => {
  const ROWS = [
    ["s0 1-11", "/saved", 10_001n],
    ["s0 1-11 acceptedEpoch=4", "/saved", 10_004n],
    [["s0 epoch=6", "s0 epoch=2"], "/saved", 10_006n],
    [["s0 epoch=2", "s0", "epoch=7"], "/saved/history-001", 10_007n],
  ];
  for (const [files, path, epoch] of ROWS) {
    const { disk } = saved(files);
    assert.equal(epochAfter(disk, rangesIn(disk, path), 0n), epoch);
  }
  assert.equal(epochAfter(saved([]).disk, [], zxidOf(31)), 10_003n);
});

it("a folder looks restored with one snapshot and epochs that are 10,000 apart", () => {
  const looks = ({ disk, histories }) => looksRestored(disk, histories[0]);
  const OTHERS = [
    "s11 currentEpoch=1 acceptedEpoch=10000",
    "s11 s12 currentEpoch=1 acceptedEpoch=10001",
    "s11 currentEpoch=x acceptedEpoch=10001",
    "s11 acceptedEpoch=10001",
    "s11 currentEpoch=1",
  ];
  for (const files of OTHERS) assert.equal(looks(saved(files)), false, files);
  const restored = saved("s11 currentEpoch=1 acceptedEpoch=10001");
  assert.equal(looks(restored), true);
  breakDisk(restored.disk, "read", /Epoch/, DISK_FAULT);
  assert.throws(() => looks(restored), DISK_FAULT);
});
