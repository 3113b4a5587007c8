// How a backup starts on the files of its last run. folders.ts has the notation.

import assert from "node:assert/strict";
import { it } from "node:test";
import { resumeSteps } from "../../lib/tools/backup/resume.ts";
import { Fault } from "../../lib/base/errors.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { markAt, markOf } from "../../lib/tools/feed/bookmark.ts";
import { breakDisk, BUG, DISK_FAULT, logOf, saved, stateOf, txnsOf, zxidOf } from "./folders.ts";

const resume = ({ disk, note }) => atOnce(resumeSteps(disk, "/saved", note));
const afterPowerCut = ({ disk }) => disk.crash(() => 0).files;

const PLACES = [
  [["s3"], 3, null],
  [["s3 4"], 4, 3],
  [["s0 1-9 11"], 11, 9],
  [["s0 1-9", "s0 1-7", "s0 1 2 3-5.tmp"], 5, 4],
];
for (const [files, last, before] of PLACES) {
  it(`a backup with ${files} continues after ${last}`, () => {
    const { tree, mark, why } = resume(saved(files));
    const [txn] = txnsOf(last, last);
    const place = before === null ? markAt(zxidOf(last)) : markOf(txn, zxidOf(before));
    assert.deepEqual([stateOf(tree), mark, why], [last, place, null]);
  });
}

const REMAINS = [
  ["s0 1-3.tmp s2.tmp", /^info: going on 0x3$/],
  ["s0 1-3 4.tmp:empty", /^info: going on/],
  ["s0 1-3 4.tmp:cut", /^info: going on/],
  ["s0 1-3 4-6.tmp:bad4", /^warn: the last log is damaged.*log.4.tmp/],
  ["s0 1-6.tmp:bad4", /^warn: the last log is damaged.*log.1.tmp/],
  ["s0 1-4.tmp:cut", /^info: the torn end .*history-001\/version-2\/log.1.tmp/],
];
for (const [files, line] of REMAINS) {
  it(`a start leaves only complete files of ${files}, in every history`, () => {
    const folder = saved([files, files]);
    resume(folder);
    assert.deepEqual(afterPowerCut(folder), afterPowerCut(saved(["s0 1-3", "s0 1-3"])));
    assert.match(folder.notes(), line);
  });
}

it("a start flushes the log that a killed process has only written", () => {
  const folder = saved(["s0"]);
  folder.disk.write(`${folder.histories[0].files}/log.1.tmp`, 0, logOf(txnsOf(1, 3)));
  folder.disk.run();
  resume(folder);
  assert.deepEqual(afterPowerCut(folder), afterPowerCut(saved(["s0 1-3"])));
});

it("a backup begins a new history if it has no last state, but not if its disk fails", () => {
  assert.deepEqual(resume(saved([])), { tree: null, mark: null, why: null });
  for (const files of [["s0 1 3"], ["s0 1", "s5.tmp 6"]]) {
    const { tree, mark, why } = resume(saved(files));
    assert.deepEqual([tree, mark], [null, null]);
    assert.match(why, /cannot be used/);
  }
  for (const error of [DISK_FAULT, new Fault("DISK_FULL", "no space left"), BUG]) {
    const folder = saved(["s0 1"]);
    breakDisk(folder.disk, "read", /log/, error);
    assert.throws(() => resume(folder), error);
  }
});
