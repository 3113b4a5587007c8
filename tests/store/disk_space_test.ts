// Low disk space: what is refused before the disk is full, and what is not.
// system/peer/disk_full_test.ts fills a real file system.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { isFault } from "../../lib/base/errors.ts";
import { type Config, loadConfig } from "../../lib/server/config/config.ts";
import { Autopurge } from "../../lib/server/store/retention.ts";
import { SpaceWatch } from "../../lib/server/store/space_watch.ts";
import type { Output } from "../../lib/codec/bytes/output.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import * as records from "../../lib/codec/records/client.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { silent } from "../support/data/store_kit.ts";
import { feed, newDisk, open } from "../support/data/store_open.ts";
import { Workload } from "../support/data/store_kit.ts";

describe("with low disk space", () => {
  it("requests that add data are refused until there is space again, others are not", () => {
    let hasSpace = true;
    const server = new FakeServer({ prepare: { hasSpace: () => hasSpace } });
    const client = server.connect();
    for (const path of ["/a", "/b", "/d"]) assert.equal(client.create(path), 0);
    hasSpace = false;
    const last = server.tree.lastZxid;
    for (const op of [OpCode.create, OpCode.create2, OpCode.createContainer]) {
      assert.equal(
        client.create("/c", "", op === OpCode.createContainer ? 4 : 0, undefined, op),
        -1,
      );
    }
    assert.equal(client.set("/a", "x"), ErrorCode.SYSTEMERROR);
    const multi = (...ops: ((out: Output) => void)[]) =>
      client.call(OpCode.multi, (out) => {
        for (const op of ops) op(out);
        records.writeMultiHeader(out, { type: -1, done: true, err: -1 });
      }).err;
    const checkA = (out: Output): void => {
      records.writeMultiHeader(out, { type: OpCode.check, done: false, err: -1 });
      records.writeCheckVersionRequest(out, { path: "/a", version: -1 });
    };
    const setA = (out: Output): void => {
      records.writeMultiHeader(out, { type: OpCode.setData, done: false, err: -1 });
      records.writeSetDataRequest(out, { path: "/a", data: new Uint8Array(9), version: -1 });
    };
    const deleteD = (out: Output): void => {
      records.writeMultiHeader(out, { type: OpCode.delete, done: false, err: -1 });
      records.writeDeleteRequest(out, { path: "/d", version: -1 });
    };
    assert.equal(multi(deleteD, setA), ErrorCode.SYSTEMERROR, "one part that adds data is enough");
    assert.equal(multi(checkA, deleteD), 0, "nothing is added");
    assert.equal(client.read(OpCode.exists, "/d").err, ErrorCode.NONODE);
    assert.equal(client.read(OpCode.getData, "/a").err, 0);
    assert.equal(client.delete("/b"), 0);
    const other = server.connect();
    assert.equal(other.delete("/none"), ErrorCode.NONODE);
    assert.ok(server.tree.lastZxid > last, "refusals are also transactions, but short ones");
    hasSpace = true;
    assert.equal(client.create("/c"), 0);
    assert.equal(client.set("/a", "x"), 0);
  });

  it("a snapshot that can wait is not started; one of a received tree is", () => {
    const opened = open(newDisk(), { diskReserveKb: 1 });
    const { store, disk } = opened;
    feed(opened, new Workload(3).many(50));
    opened.settle();
    const files = disk.list("/data/version-2");
    disk.freeBytes = 1500;
    const heard: unknown[] = [];
    store.takeSnapshot(false, (result) => void heard.push(result));
    opened.settle();
    const [fault] = heard;
    assert.ok(isFault(fault, "DISK_FULL"));
    assert.equal(fault.detail.isEarly, true);
    assert.match(fault.message, /not enough space for a snapshot .*free \d+ bytes/);
    assert.deepEqual(disk.list("/data/version-2"), files);
    store.takeSnapshot(true, (result) => void heard.push(result));
    opened.settle();
    assert.equal(isFault(heard[1]), false);
    disk.freeBytes = 1 << 20;
    store.takeSnapshot(false, (result) => void heard.push(result));
    opened.settle();
    assert.equal(isFault(heard[2]), false);
  });
});

const ROOMY = 100 * 2 ** 30;

describe("the space watch", () => {
  const dirs = { snapshots: "/s", logs: "/l" };

  it("reports nothing if the free space is unknown, or with a reserve of 0", () => {
    const disk = new MemoryDisk();
    for (const [free, reserve] of [[null, 1000], [0, 0]] as const) {
      disk.freeBytes = free;
      const watch = new SpaceWatch(disk, reserve);
      watch.tick(0, dirs, () => assert.fail("nothing has changed"));
      assert.equal(watch.isLow, false);
      assert.equal(watch.refuse(dirs, 1 << 30), null);
    }
  });

  it("notices within a quarter of a second that a full disk has room again", () => {
    const disk = new MemoryDisk();
    const watch = new SpaceWatch(disk, 1000);
    const heard: boolean[] = [];
    for (const [now, free] of [[0, 0], [250, 2000]]) {
      disk.freeBytes = free;
      watch.tick(now, dirs, (isLow) => void heard.push(isLow));
    }
    assert.deepEqual(heard, [true, false]);
  });

  it("wakes seldom only while nothing is written and the disk cannot fill up in between", () => {
    for (
      const [gib, writes, nextMs] of [[100, false, 10_000], [100, true, 1000], [4, false, 4096], [
        0.5,
        false,
        1000,
      ]]
    ) {
      const disk = new MemoryDisk();
      disk.freeBytes = gib * 2 ** 30 + 1250;
      const watch = new SpaceWatch(disk, 1000);
      watch.tick(0, dirs, assert.fail);
      if (writes) watch.wrote(100);
      assert.equal(watch.deadline, nextMs);
    }
  });

  for (
    const [gib, bytesPerSecond, noticedAt] of [
      [100, 0, 10_000],
      [100, 10_000, 10_000],
      [100, 100_000, 3000],
      [100, 1_000_000, 1000],
      [3.5, 10_000, 4000],
      [0.5, 10_000, 1000],
    ]
  ) {
    it(`notices after ${noticedAt} ms that ${gib} GiB are gone, at ${bytesPerSecond} B/s`, () => {
      const disk = new MemoryDisk();
      disk.freeBytes = gib * 2 ** 30;
      const watch = new SpaceWatch(disk, 1000);
      let now = 0;
      watch.tick(now, dirs, assert.fail);
      disk.freeBytes = 999;
      while (!watch.isLow && now < 60_000) {
        watch.wrote(bytesPerSecond);
        watch.tick(now += 1000, dirs, () => {});
      }
      assert.equal(now, noticedAt);
    });
  }

  for (
    const [when, before, after, learn, dueMs] of [
      ["a probe has found the disk low", ROOMY, 999, (watch) => watch.free(dirs), 1000],
      ["a probe has found room again", 999, ROOMY, (watch) => watch.free(dirs), 250],
      ["it is told of a change", ROOMY, 999, (watch) => watch.distrust(), 1000],
    ]
  ) {
    it(`looks again soon when ${when}`, () => {
      const disk = new MemoryDisk();
      disk.freeBytes = before;
      const watch = new SpaceWatch(disk, 1000);
      watch.tick(0, dirs, () => {});
      disk.freeBytes = after;
      learn(watch);
      assert.equal(watch.deadline, dueMs);
      watch.tick(dueMs, dirs, () => {});
      assert.equal(watch.isLow, after < 1000);
    });
  }

  it("notices a low disk of the log while the folder of the snapshots hangs", () => {
    const disk = new MemoryDisk();
    const asked = [];
    const watch = new SpaceWatch(disk, 1000, (_name, [dir], done) => {
      asked.push(dir);
      if (dir === dirs.logs) done(disk.freeBytes);
    });
    const heard = [];
    for (const [now, free] of [[0, 2000], [1000, 2000], [2000, 0], [3000, 2000]]) {
      disk.freeBytes = free;
      watch.tick(now, dirs, (isLow) => void heard.push(isLow));
    }
    assert.deepEqual([heard, asked], [[true, false], ["/l", "/s", "/l", "/l"]]);
  });

  it("of a standalone server with two folders does not wait for them", (t) => {
    const { store, disk } = open(newDisk(), { mode: "standalone", dataLogDir: "/log" });
    store.tick(0); // the first look is a part of the start
    disk.run();
    const looks = ["free", "list", "size", "obstacle"].map((name) => t.mock.method(disk, name));
    const counts = () => looks.map(({ mock }) => Math.min(1, mock.callCount()));
    store.tick(60_000);
    store.freeBytes();
    store.dirSizes();
    store.lookForObstacle(() => {});
    assert.deepEqual(counts(), [0, 0, 0, 0]);
    disk.run();
    assert.deepEqual(counts(), [1, 1, 1, 1]);
  });

  it("keeps the reserve in addition to the space for a snapshot", () => {
    const disk = new MemoryDisk();
    const watch = new SpaceWatch(disk, 1000);
    disk.freeBytes = 1499;
    assert.equal(watch.refuse(dirs, 500)?.code, "DISK_FULL");
    disk.freeBytes = 1500;
    assert.equal(watch.refuse(dirs, 500), null);
  });
});

describe("purging", () => {
  const dirs = { snapshots: "/d", logs: "/d" };

  it("purging starts at once when space is low, if it is enabled", () => {
    const options = { snapRetainCount: 3, purgeIntervalMs: 10_000 };
    const auto = new Autopurge(new MemoryDisk(), dirs, options, silent, 0);
    auto.tick(0);
    assert.equal(auto.deadline, 10_000);
    auto.hurry(700);
    assert.equal(auto.deadline, 700);
    const off = new Autopurge(
      new MemoryDisk(),
      dirs,
      { ...options, purgeIntervalMs: 0 },
      silent,
      0,
    );
    off.hurry(700);
    assert.equal(off.deadline, null);
  });
});

describe("the settings", () => {
  const configOf = (...lines: string[]): Config => {
    const given = ["dataDir=/d", "clientPort=1", ...lines];
    const result = loadConfig({ path: null, readFile: () => null, overrides: given });
    assert.ok(result.ok);
    assert.deepEqual(result.warnings, []);
    return result.config;
  };

  it("keep 64 MiB free by default", () => {
    assert.equal(configOf().diskReserveKb, 65_536);
    assert.equal(configOf("diskReserveSize=0").diskReserveKb, 0);
  });

  it("include the key that the hint about a gap in the log names", () => {
    assert.equal(configOf().allowDiscontinuousProposals, false);
    const given = configOf("zookeeper.test.allowDiscontinuousProposals=true");
    assert.equal(given.allowDiscontinuousProposals, true);
  });
});
