// The running store: when txns are durable, snapshots during writes, and the log for learners.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Fault, isFault } from "../../lib/base/errors.ts";
import { Store } from "../../lib/server/store/store.ts";
import {
  describe as describeTree,
  kit,
  storeOptions,
  treeOptions,
  Workload,
} from "../support/data/store_kit.ts";
import { feed, newDisk, open, type Opened, treeAfter } from "../support/data/store_open.ts";

describe("group commit", () => {
  test("nothing is durable before its flush, and one flush covers all txns that came meanwhile", () => {
    const opened = open(newDisk());
    const { store, disk, durable } = opened;
    const work = new Workload(1);
    feed(opened, work.many(1));
    assert.deepEqual(durable, []);
    feed(opened, work.many(98)); // while the first flush is under way
    disk.run(4);
    assert.deepEqual(durable, [1n]);
    assert.equal(store.durable, 1n);
    opened.settle();
    assert.deepEqual(durable, [1n, 99n]);
    assert.equal(disk.flushes, 2);
  });

  test("an idle turn writes nothing", () => {
    const { store, disk } = open(newDisk());
    store.commitTurn();
    assert.equal(disk.waiting, 0);
  });

  test("flushDelay delays a flush until its time or a full batch", () => {
    const opened = open(newDisk(), { flushDelayMs: 10, maxBatchSize: 5 });
    const { store, clock, durable } = opened;
    const work = new Workload(2);
    clock.mono = 100;
    store.tick(100);
    feed(opened, work.many(1));
    opened.settle();
    assert.deepEqual(durable, [1n], "the last flush was long ago");
    clock.mono = 103;
    feed(opened, work.many(2));
    opened.settle();
    assert.deepEqual(durable, [1n]);
    assert.equal(store.deadline, 110);
    feed(opened, work.many(2));
    opened.settle();
    assert.deepEqual(durable, [1n]);
    feed(opened, work.many(1));
    opened.settle();
    assert.deepEqual(durable, [1n, 6n], "five are a batch");
    feed(opened, work.many(1));
    clock.mono = 113;
    store.tick(113);
    opened.settle();
    assert.deepEqual(durable, [1n, 6n, 7n]);
  });

  test("close needs no alarm for a write that waits behind a flush", () => {
    const opened = open(newDisk(), { flushDelayMs: 10 });
    const work = new Workload(2);
    opened.clock.mono = 100;
    feed(opened, work.many(1));
    feed(opened, work.many(1));
    const results = [];
    opened.store.close((fault) => results.push(fault));
    opened.settle();
    assert.deepEqual(results, [null]);
    assert.deepEqual(opened.durable, [1n, 2n]);
  });

  test("forceSync=no acknowledges txns without a flush", () => {
    const opened = open(newDisk(), { forceSync: false });
    feed(opened, new Workload(3).many(3));
    opened.settle();
    assert.deepEqual([opened.durable, opened.disk.flushes], [[3n], 0]);
  });

  test("a slow flush is logged as a warning", () => {
    const opened = open(newDisk(), { fsyncWarningThresholdMs: 20 });
    feed(opened, new Workload(3).many(3));
    opened.clock.mono += 21;
    opened.settle();
    assert.ok(
      opened.notes.some(({ text }) => /fsync-ing the write ahead log took 21ms/.test(text)),
    );
  });

  test("after a failed write nothing is acknowledged, and the fault is reported once", () => {
    const opened = open(newDisk());
    const { store, disk, durable, fatal } = opened;
    const work = new Workload(4);
    feed(opened, work.many(3));
    opened.settle();
    disk.capacity = 700;
    feed(opened, work.many(10));
    opened.settle();
    disk.capacity = Infinity;
    feed(opened, work.many(10));
    opened.settle();
    assert.deepEqual(durable, [3n]);
    assert.deepEqual(fatal.map(({ code }) => code), ["DISK_FULL"]);
    assert.equal(store.fault, fatal[0]);
    let closed: Fault | null = null;
    store.close((fault) => void (closed = fault));
    opened.settle();
    assert.equal(closed, fatal[0]);
    assert.equal(open(disk.kill()).found.lastZxid, 3n);
  });

  test("close returns the first fault, even if a second one follows", () => {
    const fatal: Fault[] = [];
    let closed: Fault | null = null;
    const opened = open(newDisk(), {}, 1, {
      failed: (fault) => {
        fatal.push(fault);
        opened.store.close((fault) => void (closed = fault));
      },
    });
    const { store, disk } = opened;
    disk.failing = /./;
    store.saveEpoch("currentEpoch", 3n, () => {});
    feed(opened, new Workload(4).many(3));
    opened.settle();
    assert.equal(fatal.length, 1);
    assert.equal(closed, fatal[0]);
  });

  test("low disk space is reported early, and again when there is enough", () => {
    const heard: [boolean, number][] = [];
    const { store, disk } = open(newDisk(), { diskReserveKb: 1 }, 1, {
      spaceChanged: (isLow, free) => void heard.push([isLow, free]),
    });
    const steps: [number, number][] = [[0, 5000], [1000, 900], [1500, 9], [2000, 1100], [
      3000,
      1300,
    ]];
    for (const [now, free] of steps) {
      disk.freeBytes = free;
      store.tick(now);
    }
    assert.deepEqual(heard, [[true, 900], [false, 1300]]);
  });

  test("close makes all appended txns durable, and leaves no padding", () => {
    const opened = open(newDisk());
    feed(opened, new Workload(5).many(4));
    opened.store.append(new Workload(5, opened.found.tree).next());
    let closed = false;
    opened.store.close((fault) => void (closed = fault === null));
    opened.settle();
    assert.ok(closed);
    const last = opened.disk.get("/data/version-2/log.1").at(-1);
    assert.equal(last, 0x42);
    assert.equal(open(opened.disk.kill()).found.lastZxid, 5n);
  });
});

describe("an overrun of the log", () => {
  /** A store whose first flush has begun and does not end by itself. Any txn exceeds its limit. */
  function hanging() {
    const overruns: number[] = [];
    const opened = open(newDisk(), { unflushedBytesMax: 1 }, 1, {
      overrun: (bytes) => void overruns.push(bytes),
    });
    const work = new Workload(1);
    const appendAfter = (millis: number): void => {
      opened.clock.mono += millis;
      feed(opened, work.many(1));
    };
    appendAfter(5000);
    return { ...opened, overruns, appendAfter };
  }

  test("is reported once, when a flush has taken a second", () => {
    const { overruns, appendAfter } = hanging();
    appendAfter(999);
    assert.equal(overruns.length, 0);
    appendAfter(1);
    assert.equal(overruns.length, 1);
    appendAfter(1000);
    assert.equal(overruns.length, 1);
  });

  test("lasts until the log has caught up, not only until that flush ends", () => {
    const { store, disk, durable, settle, appendAfter } = hanging();
    appendAfter(1000);
    while (durable.length === 0) assert.equal(disk.run(1), 1);
    assert.deepEqual([durable, store.isOverrun], [[1n], true]);
    settle();
    assert.deepEqual([durable, store.isOverrun], [[1n, 2n], false]);
  });
});

describe("snapshots of a running store", () => {
  test("are taken after a random number of txns, begin a new log file and do not block writes", () => {
    const opened = open(newDisk(), { snapCount: 100 });
    const work = new Workload(6);
    for (let i = 0; i < 500; i++) {
      feed(opened, [work.next()]);
      opened.settle();
    }
    const names = opened.disk.list("/data/version-2") ?? [];
    const logs = names.filter((name) => name.startsWith("log."));
    const snapshots = names.filter((name) => name.startsWith("snapshot."));
    assert.equal(snapshots.length, logs.length, names.join(" "));
    assert.ok(logs.length >= 5 && logs.length <= 10, names.join(" "));
    assert.equal(describeTree(open(opened.disk.kill()).found.tree), describeTree(work.tree));
  });

  test("are also taken by size", () => {
    const opened = open(newDisk(), { snapSizeLimitKb: 8 });
    const work = new Workload(7);
    for (let i = 0; i < 300; i++) {
      feed(opened, [work.next()]);
      opened.settle();
    }
    const names = opened.disk.list("/data/version-2") ?? [];
    assert.ok(names.filter((name) => name.startsWith("snapshot.")).length > 3, names.join(" "));
  });

  test("the last one has the time of its file after a restart, if the host tells that", () => {
    const disk = open(newDisk()).disk;
    const timeWith = (fileTime) => {
      const store = new Store({ ...kit(disk.kill()).ports, fileTime }, storeOptions());
      store.recover(treeOptions());
      return store.lastSnapshotTime;
    };
    assert.equal(timeWith((path) => path === "/data/version-2/snapshot.0" ? 1234 : null), 1234);
    assert.equal(timeWith(undefined), null);
  });

  test("an unfinished one is gone before the store has closed", () => {
    const opened = open(newDisk());
    const { store, disk } = opened;
    feed(opened, new Workload(3).many(50));
    opened.settle();
    store.takeSnapshot(false, () => {});
    const removals = [];
    disk.discard = (path, done) => void removals.push([path, done]);
    let isClosed = false;
    store.close(() => isClosed = true);
    opened.settle();
    assert.equal(isClosed, false);
    const [[path, done]] = removals;
    assert.match(path, /snapshot\.\w+\.tmp$/);
    done(null);
    assert.equal(isClosed, true);
  });

  test("are reported if they fail, and the log continues", () => {
    const opened = open(newDisk());
    const { store, disk, fatal, durable } = opened;
    feed(opened, new Workload(8).many(5));
    opened.settle();
    disk.failing = /snapshot/;
    const results: unknown[] = [];
    store.takeSnapshot(false, (result) => results.push(result));
    opened.settle();
    assert.ok(isFault(results[0], "DISK"));
    assert.deepEqual([fatal.length, durable], [0, [5n]]);
  });

  test("wait for one another, but an urgent one replaces a running one", () => {
    const opened = open(newDisk());
    feed(opened, new Workload(9).many(5));
    opened.settle();
    const heard: string[] = [];
    const hear = (name: string) => (result: unknown) =>
      void heard.push(`${name} ${isFault(result) ? "given up" : "taken"}`);
    opened.store.takeSnapshot(false, hear("first"));
    opened.store.takeSnapshot(false, hear("second"));
    opened.settle();
    opened.store.takeSnapshot(false, hear("third"));
    opened.store.takeSnapshot(true, hear("urgent"));
    opened.settle();
    assert.deepEqual(heard, ["first taken", "second taken", "third given up", "urgent taken"]);
    assert.deepEqual(opened.disk.list("/data/version-2"), [
      "log.1",
      "snapshot.0",
      "snapshot.5",
      "zkpeer.mark",
    ]);
  });
});

describe("the log for learners", () => {
  const work = new Workload(31);
  const txns = work.many(90);
  const make = (factor: number): Opened => {
    let disk = newDisk();
    for (let at = 0; at < 90; at += 30) {
      const opened = open(disk);
      feed(opened, txns.slice(at, at + 30));
      opened.settle();
      disk = opened.disk.kill();
    }
    return open(disk, { snapshotSizeFactor: factor });
  };

  /** All that the store gives for a learner at `from`; null if it offers no log. */
  function readLog(store, from) {
    let read;
    store.readLog(from, store.durable, 0, (log) => {
      read = log && [];
      for (let txn; log?.isReady(() => {}) && (txn = log.next()) !== null;) read.push(txn);
    });
    return read;
  }

  test("begins with the newest txn up to the zxid, and ends with the latest one", () => {
    const { store } = make(0);
    for (const [from, first] of [[1n, 1], [30n, 30], [31n, 31], [75n, 75], [95n, 90]] as const) {
      const log = readLog(store, from);
      assert.ok(log !== null);
      assert.deepEqual(
        [...log].map((txn) => txn.header.zxid),
        txns.slice(first - 1).map((txn) => txn.header.zxid),
      );
    }
    assert.deepEqual(readLog(store, 70n)[5], txns[74]);
  });

  test("is not offered if it is disabled, too long, or begins later", () => {
    assert.equal(readLog(make(-1).store, 50n), null);
    assert.equal(readLog(make(0.33).store, 50n), null, "the snapshot is tiny");
    assert.equal(readLog(make(0).store, 0n), null);
  });

  test("is not offered if it would not fit into a learner's memory", () => {
    const isOffered = (diffBytes: number): boolean => {
      const opened = open(make(0).disk.kill(), { snapshotSizeFactor: 1, diffBytes });
      const { tree } = opened.found;
      for (let id = 1n; id < 50_000n; id++) tree.sessions.set(id, 1000); // for a long snapshot
      opened.store.takeSnapshot(false, () => {});
      opened.settle();
      return readLog(opened.store, 70n) !== null;
    };
    assert.deepEqual([isOffered(1 << 20), isOffered(1000)], [true, false]);
  });

  test("takes a snapshotSizeFactor above 1 as 0.33", () => {
    const isOffered = (snapshotSizeFactor: number): boolean => {
      const opened = open(make(0).disk.kill(), { snapshotSizeFactor });
      opened.store.takeSnapshot(false, () => {});
      opened.settle();
      return readLog(opened.store, 70n) !== null;
    };
    assert.deepEqual([0.33, 1, 1.01, 100].map(isOffered), [false, true, false, false]);
  });

  test("ends with a warning, not an error, at a damaged record", () => {
    const opened = make(0);
    const bytes = opened.disk.get("/data/version-2/log.1f").slice();
    bytes[300] ^= 1;
    opened.disk.put("/data/version-2/log.1f", bytes);
    const read = readLog(opened.store, 5n);
    assert.ok(read.length >= 26 && read.length < 56);
    const { level, text, detail } = opened.notes.at(-1);
    assert.equal(`${level} ${text}`, "warn the log on disk cannot be read further for a learner");
    assert.match(detail.why, /log\.1f/);
  });

  test("can be read while it is being written", () => {
    const opened = make(0);
    const more = new Workload(77, treeAfter(txns)).many(50);
    for (const txn of more) {
      opened.store.append(txn);
      opened.store.commitTurn();
      opened.disk.run(1);
      const read = readLog(opened.store, 61n);
      assert.ok(read.length >= 30);
      assert.ok(BigInt(60 + read.length) <= opened.store.appended);
    }
  });
});

describe("sizes of the folders", () => {
  test("are those of the files, and a lack of file handles stops nothing", () => {
    const opened = open(newDisk());
    feed(opened, new Workload(9).many(3));
    opened.settle();
    const { snapshots, logs } = opened.store.dirSizes();
    assert.ok(snapshots > 0 && logs > 0);
    opened.disk.list = () => {
      throw new Fault("DISK", "listing the folder failed: too many open files");
    };
    assert.deepEqual(opened.store.dirSizes(), { snapshots: 0, logs: 0 });
  });
});
