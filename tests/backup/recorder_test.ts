// When a recorder leaves its leader, asks for a tree or gives up. The test plays the observer.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { rangesIn } from "../../lib/tools/backup/contents.ts";
import { readCovers } from "../../lib/tools/backup/histories.ts";
import { Recorder } from "../../lib/tools/backup/recorder.ts";
import { markAt } from "../../lib/tools/feed/bookmark.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";
import { breakDisk, BUG, DISK_FAULT, saved, treeAt } from "./folders.ts";
import { Time } from "./time.ts";

/** A recorder checks itself once in this time. */
const LOOK_MS = 30_000;

class Observer {
  tree = treeAt(0);
  epoch = 7n;
  isReceiving = true;
  missesDigest = false;
  isDiskStuck = false;
  time = new Time();
  faults = [];
  treesAsked = 0;
  /** For each time that it had to leave: whether it may come back. */
  leaves = [];

  constructor({ files = [], mark = null, giveUpMs = 100 * LOOK_MS } = {}) {
    Object.assign(this, saved(files));
    const ports = { disk: this.disk, note: this.note, newClock: this.time.newClock };
    const options = { path: "/saved", keepMs: Infinity, keepBytes: 0, giveUpMs };
    const failed = ({ code, message }) => this.faults.push(`${code} ${message}`);
    this.recorder = new Recorder(this, { mark, why: null }, options, ports, failed);
  }

  askSnapshot() {
    this.treesAsked += 1;
    this.recorder.feed.left();
    this.recorder.feed.treeReplaced(this.tree.lastZxid);
    this.recorder.feed.joined();
  }

  fellBehind(_why, isReady) {
    this.leaves.push(isReady);
  }

  join() {
    this.recorder.feed.joined();
    return this.settle();
  }

  write(changes = {}) {
    const zxid = this.tree.lastZxid + 1n;
    const txn = txnOf(createPart(`/${zxid}`), { zxid, time: BigInt(this.time.now) });
    this.tree.apply(txn, false);
    this.recorder.feed.committed({ ...txn, ...changes });
    return this;
  }

  settle() {
    while (this.time.run() + (this.isDiskStuck ? 0 : this.disk.run()) > 0);
    return this;
  }

  wait(looks) {
    for (let ms = 0; ms < looks * LOOK_MS; ms += 5000) this.settle().time.now += 5000;
    return this.settle();
  }

  close() {
    const results = [];
    this.recorder.close((fault) => results.push(fault && fault.code));
    this.settle();
    return results;
  }
}

describe("a recorder", () => {
  const names = ({ disk }) => disk.list("/saved/history-001/version-2");

  for (const [how, start] of [["begins", {}], ["continues", { files: ["s0"], mark: markAt(0n) }]]) {
    it(`${how} a history with the leader's epoch, and does nothing after it is closed`, () => {
      const observer = new Observer({ ...start, giveUpMs: LOOK_MS }).join().write().wait(3);
      const { disk, faults, notes } = observer;
      assert.equal(readCovers(disk, rangesIn(disk, "/saved")[0].history).epoch, 7n);
      assert.deepEqual(observer.close(), [null]);
      assert.deepEqual([names(observer.write().wait(3)), faults], [["log.1", "snapshot.0"], []]);
      assert.doesNotMatch(notes(), /warn/);
    });
  }

  it("can be closed before it has had a leader", () => {
    assert.deepEqual(new Observer().close(), [null]);
  });

  const leave = (observer) => observer.recorder.feed.left();
  const stick = (observer) => observer.write().isDiskStuck = true;
  const differ = (observer) => observer.missesDigest = true;
  const STALLS = [
    ["without a leader", [differ, leave], /can be reached$/],
    ["with a stuck disk", [stick], /check the disk/],
    ["with a stuck disk that made it leave", [stick, leave], /check the disk/],
    ["with a wrong tree", [differ], /--compare$/],
  ];
  for (const [what, steps, hint] of STALLS) {
    it(`gives up once ${what}`, () => {
      const observer = new Observer({ giveUpMs: 4 * LOOK_MS }).join();
      for (const step of steps) step(observer);
      assert.deepEqual(observer.wait(4).faults, []);
      assert.match(
        observer.wait(1).faults[0],
        /^TIMEOUT nothing could be saved for 2 min \(\/saved/,
      );
      assert.match(observer.faults[0], hint);
      assert.deepEqual(observer.close(), [null]);
      [observer.disk.failing, observer.isDiskStuck] = [/log/, false];
      assert.equal(observer.wait(1).faults.length, 1);
    });
  }

  // One letter for each look, with a write before it: the tree is wrong, right, or unchecked.
  const DIGESTS = [["wrwrw", 0], ["ww", 1], ["www", 1], ["wwwwrwwww", 4], [
    "wwww?ww",
    2,
    /^CORRUPT .*0x7.*--compare$/,
  ]];
  for (const [looks, trees, fault = /^$/] of DIGESTS) {
    it(`asks for ${trees} new trees after the digests ${looks}`, () => {
      const observer = new Observer().join();
      for (const look of looks) {
        observer.missesDigest = look === "w";
        if (look === "?") observer.tree.check.loaded();
        observer.write().wait(1);
      }
      assert.equal(observer.treesAsked, trees);
      assert.match(observer.faults.join(), fault);
      assert.equal(observer.notes().match(/^warn: .*a gap.*leader's digest/gm)?.length ?? 0, trees);
      assert.equal(observer.disk.size("/saved/history-002/version-2/snapshot.2"), null);
    });
  }

  it("leaves the leader while more than 64 MiB wait for the disk", () => {
    const observer = new Observer().join().write();
    const { length } = txnOf(createPart("/1"), { zxid: 1n }).bytes;
    observer.isDiskStuck = true;
    observer.disk.write = () => {}; // the test needs no copy of the bytes
    const large = { bytes: new Uint8Array((64 << 20) - length) };
    assert.equal(observer.write(large).settle().leaves.length, 0);
    assert.equal(observer.write().write().settle().leaves.length, 1);
    assert.equal(observer.write().settle().leaves.length, 2);
    assert.equal(observer.leaves[0](), false);
    observer.isDiskStuck = false;
    assert.equal(observer.settle().leaves[0](), true);
  });

  it("fails if it cannot begin a history", () => {
    const [observer, buggy] = [new Observer(), new Observer()];
    breakDisk(observer.disk, "makeDir", /history/, DISK_FAULT);
    assert.deepEqual(observer.join().faults, ["DISK input/output error"]);
    breakDisk(buggy.disk, "makeDir", /history/, BUG);
    assert.throws(() => buggy.join(), BUG);
  });

  for (const failing of [/log/, /covers/]) {
    it(`reports a fault of its last ${failing.source} only to the caller of close`, () => {
      const observer = new Observer().join().wait(2).write();
      observer.disk.failing = failing;
      assert.deepEqual([observer.close(), observer.faults], [["DISK"], []]);
    });
  }
});
