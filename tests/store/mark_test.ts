// What the file zkpeer.mark says, and what a start makes of it (storage.md 7.6). Whole servers are in
// peer/lost_files_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readMark, shortfall } from "../../lib/store/mark.ts";
import { replacedFiles, trimSetAside } from "../../lib/store/set_aside.ts";
import { Workload } from "../support/data/store_kit.ts";
import { diskWith, feed, newDisk, open, treeAfter } from "../support/data/store_open.ts";

const DIR = "/data/version-2";
const DIRS = { snapshots: DIR, logs: DIR };
const [ALONE, MEMBER] = [{ mode: "standalone" }, { mode: "quorum", waitsWhenEmpty: true }];
const TXNS = new Workload(1).many(20);

const put = (disk, name, text) => disk.replaceNow(`${DIR}/${name}`, new TextEncoder().encode(text));
const markText = (zxid, by, epoch = 0) => `zxid=0x${zxid.toString(16)}\nepoch=${epoch}\nby=${by}\n`;

function outcomeOf(options, files) {
  const disk = diskWith(TXNS);
  disk.remove(`${DIR}/zkpeer.mark`);
  for (const [name, text] of Object.entries(files)) put(disk, name, text);
  try {
    return open(disk, options).store.emptiness.isEmpty ? "empty" : "starts";
  } catch (error) {
    return error.code;
  }
}

describe("a start on 20 txns", () => {
  const mark = (...parts) => ({ "zkpeer.mark": markText(...parts) });
  const inEpoch = (currentEpoch) => ({ ...mark(21, "member", 1), currentEpoch });
  for (
    const [what, options, files, outcome] of [
      ["alone, without a mark", ALONE, {}, "starts"],
      ["alone, with a lower mark", ALONE, mark(19, "standalone"), "starts"],
      ["alone, at the mark", ALONE, mark(20, "standalone"), "starts"],
      ["alone, below the mark", ALONE, mark(21, "standalone"), "CORRUPT"],
      ["alone, with a mark that cannot be read", ALONE, { "zkpeer.mark": "zxid=0x99" }, "starts"],
      ["alone, on a member's data", ALONE, mark(20, "member", 1), "CONFIG"],
      [
        "alone, after a start as a member that found no leader",
        ALONE,
        mark(20, "member"),
        "starts",
      ],
      ["alone, on a member's data with a later log", ALONE, mark(0, "member", 1), "starts"],
      ["of a member, on a standalone server's data", MEMBER, mark(20, "standalone"), "starts"],
      ["of a member, at the mark", MEMBER, mark(20, "member"), "starts"],
      ["of a member, below the mark", MEMBER, inEpoch("1"), "empty"],
      ["of a member, below a mark of an earlier epoch", MEMBER, inEpoch("2"), "starts"],
      ["of a member whose sync has not ended", MEMBER, mark(5, "empty"), "empty"],
      ["of a member that votes at once", { mode: "quorum" }, mark(21, "member"), "starts"],
    ]
  ) it(`${what}: ${outcome}`, () => assert.equal(outcomeOf(options, files), outcome));

  it("of a member forgets a loss that the file initialize has accepted", () => {
    const disk = diskWith(TXNS);
    put(disk, "zkpeer.mark", markText(21, "member"));
    disk.replaceNow("/data/initialize", new Uint8Array());
    for (const _ of [1, 2]) assert.equal(open(disk, MEMBER).store.emptiness.isEmpty, false);
  });
});

describe("the mark", () => {
  function written(options = MEMBER) {
    const opened = open(diskWith(TXNS.slice(0, 1)), options);
    for (const txn of TXNS.slice(1)) {
      feed(opened, [txn]);
      opened.settle();
    }
    return opened;
  }
  function closed(options) {
    const opened = written(options);
    opened.store.close(() => {});
    opened.settle();
    return opened.disk;
  }

  it("rises with a new log and at a stop, and not with each write", () => {
    assert.equal(readMark(written().disk, DIRS).zxid, 2n);
    assert.equal(readMark(closed(), DIRS).zxid, 20n);
  });

  it("rises only at a stop without forceSync", () => {
    const options = { ...MEMBER, forceSync: false };
    assert.equal(readMark(written(options).disk, DIRS).zxid, 1n);
    assert.equal(readMark(closed(options), DIRS).zxid, 20n);
  });

  const CHANGES = {
    "a truncation": (store) => store.truncate(10n, () => {}),
    "a leader's older snapshot"(store) {
      store.attach(treeAfter(TXNS.slice(0, 10)));
      store.install("sync", () => {});
    },
  };
  for (const [name, change] of Object.entries(CHANGES)) {
    it(`falls before each step of ${name}`, () => {
      const opened = open(closed(), MEMBER);
      const { disk } = opened;
      for (const call of ["move", "truncate"]) {
        const real = disk[call].bind(disk);
        disk[call] = (...args) => {
          assert.equal(readMark(disk, DIRS).zxid, 10n);
          real(...args);
        };
      }
      change(opened.store);
      opened.settle();
      const { found } = open(disk.kill(), MEMBER);
      assert.deepEqual([found.lastZxid, shortfall(readMark(disk, DIRS), found)], [10n, null]);
    });
  }

  it("of a member that has lost logs outlasts the first txns of its sync", () => {
    const disk = diskWith(TXNS.slice(0, 1), { mode: "quorum" });
    disk.remove(`${DIR}/log.1`);
    const opened = open(disk, MEMBER);
    feed(opened, TXNS.slice(0, 5));
    opened.settle();
    const { store, found } = open(disk.kill(), MEMBER);
    assert.deepEqual([found.lastZxid, store.emptiness.isEmpty], [5n, true]);
  });

  it("forgets lost txns when a leader without them has synced the member", () => {
    const disk = diskWith(TXNS);
    put(disk, "zkpeer.mark", markText(21, "member"));
    const opened = open(disk, MEMBER);
    const work = new Workload(2, treeAfter(TXNS));
    work.nextEpoch();
    feed(opened, work.many(1));
    opened.store.saveEpoch("currentEpoch", 1n, assert.ifError);
    opened.settle();
    const { store, found } = open(disk.kill(), MEMBER);
    assert.deepEqual([found.lastZxid, store.emptiness.isEmpty], [0x100000001n, false]);
  });
});

describe("files that were set aside", () => {
  it("cause a warning, unless they are only the snapshot of a first start", () => {
    const warns = [newDisk(), diskWith(TXNS.slice(0, 1))].map((disk) => {
      const { store, settle, notes } = open(disk);
      store.attach(treeAfter(TXNS));
      store.install("sync", assert.ifError);
      settle();
      return JSON.stringify(notes).includes("old data files");
    });
    assert.deepEqual(warns, [false, true]);
  });

  for (const [needed, kept] of [[[5n], "345"], [[1n], "145"], [[1n, 2n, 3n, 4n], "1234"]]) {
    it(`stay for the zxids ${kept} if ${needed} are needed`, () => {
      const { disk, settle } = open(newDisk());
      const dirs = { snapshots: DIR, logs: DIR };
      for (const zxid of "12345") put(disk, `before-sync-${zxid}.log.1`, "");
      put(disk, "before-restore-1.log.1", "");
      trimSetAside(disk, dirs, needed);
      settle();
      assert.equal(replacedFiles(disk, dirs).map(({ zxid }) => zxid).join(""), kept);
      assert.equal(disk.size(`${DIR}/before-restore-1.log.1`), 0);
    });
  }
});
