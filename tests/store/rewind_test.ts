// Truncating the history to an earlier zxid, and replacing it with a leader's snapshot.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Fault, isFault } from "../../lib/base/errors.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import type { Txn } from "../../lib/codec/txn/txn.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { describe as describeTree, treeOptions, Workload } from "../support/data/store_kit.ts";
import { diskWith, feed, newDisk, open, treeAfter } from "../support/data/store_open.ts";

describe("truncation", () => {
  /** Files of several sizes, snapshots in between. */
  function history(): { disk: MemoryDisk; txns: Txn[] } {
    const work = new Workload(21);
    const txns = work.many(120);
    let disk = newDisk();
    for (let at = 0; at < txns.length; at += 30) {
      const opened = open(disk);
      feed(opened, txns.slice(at, at + 20));
      opened.settle();
      opened.store.takeSnapshot(false, () => {});
      opened.settle();
      feed(opened, txns.slice(at + 20, at + 30));
      opened.settle();
      disk = opened.disk.kill();
    }
    return { disk, txns };
  }
  const { disk: original, txns } = history();

  test("keeps exactly the history up to the chosen zxid, for any zxid", () => {
    for (let to = 1; to <= 120; to++) {
      const opened = open(original.kill());
      let outcome: Fault | null | undefined;
      opened.store.truncate(BigInt(to), (fault) => void (outcome = fault));
      opened.settle();
      assert.equal(outcome, null, String(outcome));
      const again = opened.store.recover(treeOptions());
      assert.equal(again.lastZxid, BigInt(to));
      const expected = describeTree(treeAfter(txns.slice(0, to)));
      assert.equal(describeTree(again.tree), expected);
      // Later txns follow it, also after the next start.
      for (const txn of txns.slice(to, to + 3)) opened.store.append(txn);
      opened.store.commitTurn();
      opened.settle();
      const last = BigInt(Math.min(120, to + 3));
      assert.equal(open(opened.disk.kill()).found.lastZxid, last);
    }
  });

  test("leaves a history that can be truncated again if it is killed at any step", () => {
    for (const to of [5, 25, 45, 77, 110]) {
      for (let steps = 0;; steps++) {
        const disk = original.kill();
        const opened = open(disk);
        let count = 0;
        const { move, replaceNow, truncate } = MemoryDisk.prototype;
        class Killed extends Error {}
        disk.move = (path, to) => {
          if (count++ === steps) throw new Killed();
          move.call(disk, path, to);
        };
        disk.replaceNow = (path, bytes) => {
          if (count++ === steps) throw new Killed();
          replaceNow.call(disk, path, bytes);
        };
        disk.truncate = (path, length) => {
          if (count++ === steps) throw new Killed();
          truncate.call(disk, path, length);
        };
        let isDone = false;
        opened.store.truncate(BigInt(to), () => void (isDone = true));
        try {
          opened.settle();
        } catch (error) {
          assert.ok(error instanceof Killed, String(error));
        }
        if (isDone) break;
        const again = open(disk.kill());
        assert.ok(again.found.lastZxid >= BigInt(to));
        again.store.truncate(BigInt(to), () => {});
        again.settle();
        assert.equal(open(again.disk.kill()).found.lastZxid, BigInt(to));
      }
    }
  });

  test("keeps the removed txns under names that no server reads", () => {
    const opened = open(original.kill());
    opened.store.truncate(45n, () => {});
    opened.settle();
    const kept: bigint[] = [];
    for (const path of [...opened.disk.files.keys()].filter((path) => path.includes(".log."))) {
      assert.match(path, /\/before-sync-2d\.log\.[0-9a-f]+$/);
      const reader = new LogReader(opened.disk, path);
      for (let record = reader.next(); record !== null; record = reader.next()) {
        kept.push(record.zxid);
      }
    }
    kept.sort((a, b) => Number(a - b));
    assert.deepEqual(kept, txns.slice(45).map(({ header }) => header.zxid));
    assert.equal(opened.notes.filter(({ text }) => text.includes("were renamed")).length, 1);
  });

  test("to a zxid that does not exist changes nothing and returns an error", () => {
    const opened = open(original.kill());
    const before = [...opened.disk.files].map(([path, { bytes }]) => `${path} ${bytes.length}`);
    for (const to of [0x100000005n, 121n, -1n]) {
      let outcome: Fault | null = null;
      opened.store.truncate(to, (fault) => void (outcome = fault));
      opened.settle();
      assert.ok(isFault(outcome, "CORRUPT"), String(outcome));
    }
    const after = [...opened.disk.files].map(([path, { bytes }]) => `${path} ${bytes.length}`);
    assert.deepEqual(after, before);
    assert.equal(opened.fatal.length, 0);
  });

  const plain = { digestEnabled: false, serializeLastProcessedZxid: false }; // as in 3.5 and older
  for (const [told, changes] of [["its digest", {}], ["only its nodes", plain]]) {
    test(`does not use a snapshot that contains removed txns, whatever its name says: ${told}`, () => {
      const work = new Workload(21);
      const all = work.many(4000); // more than a slice of a snapshot
      const [before, kept, taken] = [all.slice(0, 3000), all.slice(3000, 3900), all.slice(3900)];
      const first = open(newDisk(), changes);
      feed(first, before);
      first.settle();
      first.store.takeSnapshot(false, () => {});
      first.settle();
      feed(first, kept);
      first.settle();
      let name = "";
      first.store.takeSnapshot(false, (taken) => void (name = isFault(taken) ? "" : taken.path));
      feed(first, taken); // applied while the snapshot is written: its digest says up to where
      first.settle();
      assert.match(name, /snapshot\.f3c$/);
      let outcome: Fault | null | undefined;
      first.store.truncate(3950n, (fault) => void (outcome = fault));
      first.settle();
      assert.equal(outcome, null, String(outcome));
      const again = first.store.recover(treeOptions());
      assert.equal(again.lastZxid, 3950n);
      assert.equal(again.snapshot?.zxid, 3000n);
      assert.equal(describeTree(again.tree), describeTree(treeAfter(all.slice(0, 3950))));
    });
  }

  test("uses a snapshot whose configuration is newer than its transactions", () => {
    const opened = open(newDisk());
    feed(opened, txns.slice(0, 20));
    opened.found.tree.setConfigNode(new Uint8Array(9), 0x200000000n, 0);
    opened.settle();
    opened.store.takeSnapshot(false, () => {});
    opened.settle();
    feed(opened, txns.slice(20, 30));
    opened.settle();
    let outcome: Fault | null | undefined;
    opened.store.truncate(25n, (fault) => void (outcome = fault));
    opened.settle();
    assert.equal(outcome, null, String(outcome));
    assert.equal(opened.store.recover(treeOptions()).snapshot?.zxid, 20n);
  });

  test("lets the next transaction begin a new file once the log is settled", () => {
    const opened = open(newDisk());
    const all = new Workload(21).many(20);
    feed(opened, all.slice(0, 10));
    let outcome: Fault | null | undefined;
    opened.store.settle((fault) => void (outcome = fault));
    opened.settle();
    assert.equal(outcome, null);
    const again = opened.store.recover(treeOptions());
    assert.equal(again.lastZxid, 10n);
    for (const txn of all.slice(10)) opened.store.append(txn);
    opened.store.commitTurn();
    opened.settle();
    const logs = [...opened.disk.files.keys()].filter((path) => path.includes("log."));
    assert.deepEqual(logs.map((path) => path.replace(/.*\//, "")), ["log.1", "log.b"]);
    assert.equal(open(opened.disk.kill()).found.lastZxid, 20n);
  });

  test("waits for running writes", () => {
    const opened = open(original.kill());
    const work = new Workload(21, treeAfter(txns));
    feed(opened, work.many(5));
    let isDone = false;
    opened.store.truncate(100n, () => void (isDone = true));
    assert.ok(!isDone);
    opened.settle();
    assert.ok(isDone);
    assert.equal(open(opened.disk.kill()).found.lastZxid, 100n);
  });

  test("a leader's snapshot replaces a longer history", () => {
    for (const to of [3, 20, 55, 120]) {
      const opened = open(original.kill());
      const tree = treeAfter(txns.slice(0, to));
      opened.store.attach(tree);
      let outcome: Fault | null | undefined;
      opened.store.install("sync", (fault) => void (outcome = fault));
      const next = new Workload(99, tree).many(4); // they come while it is being written
      for (const txn of next) opened.store.append(txn);
      opened.settle();
      opened.store.commitTurn();
      opened.settle();
      assert.equal(outcome, null);
      assert.deepEqual(opened.durable, [BigInt(to) + 4n]);
      const { found } = open(opened.disk.kill());
      assert.equal(found.lastZxid, BigInt(to) + 4n);
      assert.equal(found.tree.digest(), tree.digest());
    }
  });

  test("a leader's snapshot leaves no older file that a Java server would read", () => {
    const opened = open(original.kill());
    const tree = treeAfter(txns.slice(0, 55));
    opened.store.attach(tree);
    opened.store.install("sync", () => {});
    for (const txn of new Workload(99, tree).many(4)) opened.store.append(txn);
    opened.settle();
    opened.store.commitTurn();
    opened.settle();
    const names = opened.disk.list("/data/version-2") ?? [];
    const read = names.filter((name) => !name.startsWith("before-sync-37."));
    assert.deepEqual(read, ["log.38", "snapshot.37", "zkpeer.mark"]);
    assert.equal(names.length > 8, true, "nothing is deleted");
  });

  test("an operator's restore keeps the previous snapshot, even if it has the same zxid", () => {
    const first = open(newDisk());
    for (const count of [20, 10, 5]) {
      const tree = treeAfter(txns.slice(0, count)); // no transaction comes between the restores
      tree.lastZxid = 20n;
      first.store.attach(tree);
      first.store.install("restore", () => {});
      first.settle();
    }
    const names = first.disk.list("/data/version-2") ?? [];
    const former = names.filter((name) => name.endsWith("snapshot.14") && name !== "snapshot.14");
    assert.equal(former.length, 2, names.join());
    const found = former.map((name) => {
      const disk = newDisk();
      disk.put("/data/version-2/snapshot.14", first.disk.get(`/data/version-2/${name}`));
      return open(disk).found.tree.digest();
    });
    const digests = [txns.slice(0, 10), txns.slice(0, 20)].map((all) => treeAfter(all).digest());
    assert.deepEqual(found, digests);
  });

  test("logs that do not lead up to the newest snapshot are set aside at startup", () => {
    const disk = diskWith(txns.slice(0, 20)); // a crash left them beside a leader's snapshot of 30
    const other = open(diskWith(txns.slice(0, 30)));
    other.store.takeSnapshot(false, () => {});
    other.settle();
    disk.put("/data/version-2/snapshot.1e", other.disk.get("/data/version-2/snapshot.1e"));
    const opened = open(disk);
    assert.equal(opened.found.lastZxid, 30n);
    const names = [...opened.disk.files.keys()].map((path) => path.replace(/.*\//, "")).sort();
    assert.deepEqual(names, [
      "before-sync-1e.log.1",
      "before-sync-1e.snapshot.0",
      "snapshot.1e",
      "zkpeer.mark",
    ]);
    const joined = open(other.disk.kill());
    assert.deepEqual(joined.disk.list("/data/version-2"), [
      "log.1",
      "snapshot.0",
      "snapshot.1e",
      "zkpeer.mark",
    ]);
  });

  test("a leader's snapshot replaces one of the same zxid with another compression", () => {
    const first = open(newDisk(), { snapshotCompression: "gz" });
    feed(first, txns.slice(0, 20));
    first.settle();
    first.store.takeSnapshot(false, () => {});
    first.settle();
    const second = open(first.disk.kill());
    const tree = treeAfter(txns.slice(0, 10)); // as if ours had been wrong all the time
    tree.lastZxid = 20n;
    second.store.attach(tree);
    second.store.install("sync", () => {});
    second.settle();
    const { found } = open(second.disk.kill());
    assert.equal(found.lastZxid, 20n);
    assert.equal(found.tree.digest(), tree.digest());
  });
});
