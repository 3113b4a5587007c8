// Which files may be purged, and when snapshots are due.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { adler32 } from "../../lib/base/adler32.ts";
import { isFault } from "../../lib/base/errors.ts";
import {
  Autopurge,
  planPurge,
  purge,
  type PurgeResult,
  SnapshotSchedule,
} from "../../lib/server/store/retention.ts";
import { removableFiles } from "../../lib/server/store/set_aside.ts";
import { PIECE } from "../../lib/server/store/window.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { SeededRandom, silent } from "../support/data/store_kit.ts";

const DIRS = { snapshots: "/d", logs: "/d" };
const WHOLE = sealed(6);
const BROKEN = new Uint8Array(20);

/** So many bytes, and the seal that ends a snapshot. */
function sealed(length: number): Uint8Array {
  const bytes = new Uint8Array(length + 13).fill(7, 0, length);
  new DataView(bytes.buffer).setBigInt64(length, BigInt(adler32(1, bytes, 0, length)));
  bytes.set([0, 0, 0, 1, 0x2f], length + 8);
  return bytes;
}

/** A folder with these files. A snapshot whose name ends in `!` is broken. */
function folder(...names: string[]): MemoryDisk {
  const disk = new MemoryDisk();
  for (const name of names) {
    const isBroken = name.endsWith("!");
    disk.put(`/d/${isBroken ? name.slice(0, -1) : name}`, isBroken ? BROKEN : WHOLE);
  }
  return disk;
}

const removed = (disk: MemoryDisk, keep: number): string[] =>
  planPurge(disk, DIRS, keep).remove.map(({ name }) => name).sort();

describe("purging", () => {
  test("keeps the newest snapshots and every log that they need", () => {
    const disk = folder(
      ...["snapshot.0", "snapshot.10", "snapshot.20", "snapshot.30", "snapshot.40"],
      ...["log.1", "log.11", "log.18", "log.21", "log.31", "log.41"],
    );
    // log.18 begins before the oldest kept snapshot and may contain later transactions.
    assert.deepEqual(removed(disk, 3), ["log.1", "log.11", "snapshot.0", "snapshot.10"]);
    assert.deepEqual(removed(disk, 4), ["snapshot.0"]);
    assert.deepEqual(removed(disk, 9), []);
  });

  test("ignores the file lost-logs of 1.4.0", () => {
    const old = ["before-sync-200000000.log.100000001", "before-sync-200000000.snapshot.0"];
    const later = ["before-sync-200000090.log.200000001", "log.200000091", "snapshot.200000090"];
    const newest = ["snapshot.300000000", "snapshot.400000000", "snapshot.500000000"];
    const disk = folder(...old, "snapshot.100000020", ...later, "log.300000000", ...newest);
    disk.put("/d/lost-logs", new TextEncoder().encode("members=1,2\nepoch=1\n"));
    assert.deepEqual(removed(disk, 3), [...old, ...later, "snapshot.100000020"].sort());
  });

  for (const ending of [".before-upgrade", ".bak", ".gz.old", ".1", ".tar.gz", ".gz.gz"]) {
    test(`spares the copy snapshot.2${ending}, also after a sync has renamed it`, () => {
      const originals = ["before-sync-5.snapshot.2.gz", "snapshot.2", "snapshot.3.snappy"];
      const copies = [`snapshot.2${ending}`, `before-sync-5.snapshot.2${ending}`];
      const disk = folder(...originals, ...copies, "snapshot.20", "snapshot.30", "snapshot.40");
      assert.deepEqual(removed(disk, 3), originals);
      assert.deepEqual(removableFiles(disk, DIRS).map(({ name }) => name), [originals[0]]);
    });
  }

  test("a log with the zxid of the oldest snapshot is needed, the previous one is not", () => {
    const disk = folder("snapshot.20", "snapshot.30", "snapshot.40", "log.1", "log.20", "log.31");
    assert.deepEqual(removed(disk, 3), ["log.1"]);
  });

  test("broken snapshots do not count, and are removed when they are old", () => {
    const disk = folder(
      ...["snapshot.10!", "snapshot.20", "snapshot.30!", "snapshot.40", "snapshot.50"],
      ...["snapshot.60!", "log.1", "log.21"],
    );
    assert.deepEqual(removed(disk, 3), ["snapshot.10"]);
  });

  test("without a valid snapshot nothing is removed", () => {
    const disk = folder("snapshot.10!", "snapshot.20!", "log.1", "log.11");
    const plan = planPurge(disk, DIRS, 3);
    assert.deepEqual([plan.remove, plan.oldest, plan.bytes], [[], null, 0]);
  });

  test("at least three are kept", () => {
    const disk = folder("snapshot.1", "snapshot.2", "snapshot.3", "snapshot.4");
    assert.deepEqual(removed(disk, 1), ["snapshot.1"]);
  });

  test("files that a leader's data replaced go with snapshots of their age, an operator's files stay", () => {
    const disk = folder(
      ...["snapshot.20", "snapshot.30", "snapshot.40", "log.21", "before-restore-10.log.1"],
      ...["before-sync-10.log.1", "before-sync-10.snapshot.0", "before-sync-20.log.11"],
    );
    assert.deepEqual(removed(disk, 3), ["before-sync-10.log.1", "before-sync-10.snapshot.0"]);
  });

  test("files with other names are kept", () => {
    const disk = folder(
      ...["snapshot.x", "log.foo", "myid", "acceptedEpoch", "snapshot.1", "snapshot.2"],
      ...["snapshot.3", "snapshot.4.gz!"],
    );
    assert.deepEqual(removed(disk, 3), []);
  });

  test("logs are removed before snapshots, so that no log remains that its snapshot had replaced (H-R1)", () => {
    // The leader's snapshot.20 replaces what is missing between log.1 and log.21.
    const disk = folder(
      ...["snapshot.0", "snapshot.20", "snapshot.30", "snapshot.40", "snapshot.50"],
      ...["log.1", "log.11", "log.21", "log.31"],
    );
    const names = planPurge(disk, DIRS, 3).remove.map(({ name }) => name);
    assert.deepEqual(names, ["log.1", "log.11", "snapshot.0", "snapshot.20"]);
  });

  test("removes the planned files and reports their size", () => {
    const disk = folder("snapshot.1", "snapshot.2", "snapshot.3", "snapshot.4", "log.1");
    const results: PurgeResult[] = [];
    purge(disk, planPurge(disk, DIRS, 3), (result) => void results.push(result));
    assert.equal(results.length, 0);
    disk.run();
    assert.deepEqual(results, [{ removed: 1, bytes: WHOLE.length, fault: null }]);
    assert.equal(disk.size("/d/snapshot.1"), null);
  });

  test("stops at the first fault", () => {
    const disk = folder("log.1", "log.2", "log.3", "snapshot.7", "snapshot.8", "snapshot.9");
    disk.failing = /log\.2/;
    const results: PurgeResult[] = [];
    purge(disk, planPurge(disk, DIRS, 3), (result) => void results.push(result));
    disk.run();
    assert.ok(isFault(results[0].fault, "DISK"));
    assert.deepEqual([results[0].removed, disk.size("/d/log.1")], [1, null]);
  });

  test("runs at the start and at every interval, never twice at once", () => {
    const disk = folder("snapshot.1", "snapshot.2", "snapshot.3", "snapshot.4");
    const options = { snapRetainCount: 3, purgeIntervalMs: 1000 };
    const auto = new Autopurge(disk, DIRS, options, silent, 500);
    assert.equal(auto.deadline, 500);
    auto.tick(499);
    assert.equal(disk.waiting, 0);
    auto.tick(500);
    assert.equal(auto.deadline, 1500);
    const waiting = disk.waiting;
    assert.ok(waiting > 0);
    auto.tick(1500);
    assert.equal(disk.waiting, waiting, "the first run is not finished");
    disk.run();
    assert.deepEqual(disk.list("/d"), ["snapshot.2", "snapshot.3", "snapshot.4"]);
    disk.put("/d/snapshot.5", WHOLE);
    auto.tick(2500);
    disk.run();
    assert.deepEqual(disk.list("/d"), ["snapshot.3", "snapshot.4", "snapshot.5"]);
  });

  test("keeps the last good snapshot if the newer ones are damaged in the middle", () => {
    for (const length of [6, PIECE - 5, PIECE, 2 * PIECE + 1]) {
      const disk = folder("snapshot.1", "log.1", "log.2", "log.3");
      disk.put("/d/snapshot.2", sealed(length));
      for (const n of [3, 4, 5]) disk.put(`/d/snapshot.${n}`, sealed(length).fill(0, 2, 3));
      const said: string[] = [];
      const options = { snapRetainCount: 3, purgeIntervalMs: 1000 };
      new Autopurge(disk, DIRS, options, (_level, _area, text) => said.push(text), 0).tick(0);
      assert.deepEqual(said, [], "the server does not wait for the reading");
      disk.run();
      const kept = ["log.2", "log.3", "snapshot.2", "snapshot.3", "snapshot.4", "snapshot.5"];
      assert.deepEqual(disk.list("/d")?.sort(), kept);
      assert.match(said.join(), /^a damaged snapshot does not count,old .* were purged$/);
    }
  });

  test("never runs with an interval of 0", () => {
    const options = { snapRetainCount: 3, purgeIntervalMs: 0 };
    assert.equal(new Autopurge(folder(), DIRS, options, silent, 5).deadline, null);
  });
});

describe("snapshot schedule", () => {
  const dueAfter = (schedule: SnapshotSchedule, bytes: number): number => {
    let count = 1;
    while (!schedule.logged(bytes)) count += 1;
    return count;
  };

  test("is due after half to all of snapCount, and the number varies", () => {
    const schedule = new SnapshotSchedule(new SeededRandom(1), {
      snapCount: 1000,
      snapSizeLimitKb: 0,
    });
    const counts = Array.from({ length: 200 }, () => dueAfter(schedule, 1_000_000));
    assert.ok(Math.min(...counts) > 500 && Math.max(...counts) <= 1000, counts.join(" "));
    assert.ok(new Set(counts).size > 100);
  });

  test("is due after half to all of the size limit", () => {
    const limits = { snapCount: 1_000_000, snapSizeLimitKb: 100 };
    const schedule = new SnapshotSchedule(new SeededRandom(2), limits);
    const sizes = Array.from({ length: 200 }, () => dueAfter(schedule, 100) * 100);
    assert.ok(Math.min(...sizes) > 51_200 && Math.max(...sizes) <= 102_500, sizes.join(" "));
  });

  test("treats a snapCount below 2 as 2, and no size limit as unlimited", () => {
    for (const snapSizeLimitKb of [0, -1]) {
      const schedule = new SnapshotSchedule(new SeededRandom(3), { snapCount: 0, snapSizeLimitKb });
      assert.equal(dueAfter(schedule, 1e12), 2);
    }
  });
});
