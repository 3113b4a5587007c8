// A backup on a disk in memory, under a clock that the test moves: which files it writes and keeps,
// and that each state it claims to have can be rebuilt.

import assert from "node:assert/strict";
import { beforeEach, describe, it } from "node:test";
import { Backup, type BackupOptions } from "../../lib/tools/backup/backup.ts";
import { find, type Range, rangesIn, type Target } from "../../lib/tools/backup/contents.ts";
import { epochAfter } from "../../lib/tools/backup/epoch.ts";
import { historyFolder, readCovers } from "../../lib/tools/backup/histories.ts";
import { planKeep, removeAll } from "../../lib/tools/backup/keep.ts";
import { placeOf } from "../../lib/tools/backup/place_of_state.ts";
import { forgetMembership, rebuildSteps, writeDataDir } from "../../lib/tools/backup/rebuild.ts";
import { finishRemains } from "../../lib/tools/backup/remains.ts";
import { Fault, isFault } from "../../lib/base/errors.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { whileWritten } from "../../lib/host/wiring/while_written.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { NO_SINK, readSnapshot } from "../../lib/server/store/snapshot/reader.ts";
import { CONFIG_PATH, type Tree } from "../../lib/server/tree/tree.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { silent, Workload } from "../support/data/store_kit.ts";
import { treeAfter } from "../support/data/store_open.ts";
import { bytes, createPart, deletePart, text, txnOf } from "../support/data/tree_txns.ts";
import { breakDisk, BUG, DISK_FAULT, notebook, saved, treeAt } from "./folders.ts";
import { Time } from "./time.ts";

const BACKUP = "/backup";
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

let disk: MemoryDisk;
let time: Time;
let load: Workload;
let faults: Fault[];

/** Moves the time on while the disk does nothing. */
function stall(ms: number): void {
  time.now += ms;
  while (time.run() > 0);
}

const settle = (): void => {
  while (time.run() + disk.run() > 0);
};

function open(options: Partial<BackupOptions> = {}, note = silent): Backup {
  const ports = { disk, newClock: time.newClock, note };
  const all = { keepMs: DAY, keepBytes: 0, isTreeRight: () => true, ...options };
  return new Backup(ports, BACKUP, all, { failed: (fault) => void faults.push(fault) });
}

/** Commits transactions. Returns the digest of the tree after each. */
function write(backup: Backup, count: number): Map<bigint, bigint> {
  const digests = new Map<bigint, bigint>();
  for (let i = 0; i < count; i++) {
    const txn = load.next();
    backup.append(txn);
    settle();
    digests.set(txn.header.zxid, load.tree.digest());
  }
  return digests;
}

function wait(ms: number): void {
  time.now += ms;
  settle();
}

/** Lets time pass for a process that is not suspended. */
function live(ms: number): void {
  for (let left = ms; left > 0; left -= 5000) wait(Math.min(left, 5000));
}

/** Commits one transaction with this time of the leader. */
function writeAt(backup: Backup, at: number): void {
  const { header, body, digest } = load.next();
  backup.append(makeTxn({ ...header, time: BigInt(at) }, body, digest));
  settle();
}

function begin(backup = open()): Backup {
  backup.begin(load.tree);
  backup.follow(load.tree);
  settle();
  return backup;
}

function close(backup: Backup): void {
  let isClosed = false;
  backup.close(() => void (isClosed = true));
  settle();
  assert.ok(isClosed);
}

function rebuild(range: Range, zxid: bigint): Tree {
  const steps = rebuildSteps(disk, range.history, zxid, silent);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

const names = (history = "history-001"): string[] =>
  disk.list(`${BACKUP}/${history}/version-2`) ?? [];

const snapshots = (): string[] => names().filter((name) => name.startsWith("snapshot."));
const covers = () => readCovers(disk, historyFolder(BACKUP, 1));

/** A snapshot must say where it ended, and with which digest. */
function assertEnd(path: string, tree: Tree): void {
  const { digest, lastZxid } = readSnapshot(disk, path, NO_SINK);
  assert.deepEqual([digest.digest, lastZxid], [tree.digest(), tree.lastZxid]);
}

const zxidTarget = (zxid: bigint): Target => ({ kind: "zxid", zxid });

describe("a backup", () => {
  beforeEach(() => {
    disk = new MemoryDisk();
    time = new Time();
    load = new Workload(1);
    faults = [];
  });

  it("warns if it cannot look for old files, and does not fail", () => {
    const notes: string[] = [];
    open({}, (level, _area, text) => void notes.push(`${level}: ${text}`));
    disk.list = () => {
      throw new Fault("DISK", "listing failed");
    };
    wait(HOUR);
    assert.deepEqual([notes, faults], [["warn: old files could not be removed"], []]);
  });

  it("rebuilds every state since its first snapshot", () => {
    load.many(50);
    const backup = begin();
    const digests = write(backup, 300);
    close(backup);
    const [range] = rangesIn(disk, BACKUP);
    assert.deepEqual([range.first.zxid, range.last.zxid], [50n, 350n]);
    for (const zxid of [51n, 200n, 350n]) {
      assert.equal(rebuild(range, zxid).digest(), digests.get(zxid), `digest at ${zxid}`);
    }
    assert.deepEqual(faults, []);
  });

  it("gives a log its final name only when it is complete", () => {
    const backup = begin();
    write(backup, 3);
    assert.deepEqual(names(), ["log.1.tmp", "snapshot.0"]);
    wait(5 * MINUTE);
    assert.deepEqual(names(), ["log.1", "snapshot.0"]);
    const before = disk.get(`${BACKUP}/history-001/version-2/log.1`).slice();
    write(backup, 3);
    assert.deepEqual(names(), ["log.1", "log.4.tmp", "snapshot.0"]);
    assert.deepEqual(disk.get(`${BACKUP}/history-001/version-2/log.1`), before);
  });

  it("keeps the snapshot and the logs that lead to the oldest kept state", () => {
    const backup = begin(open({ keepMs: DAY }));
    const digests = new Map<bigint, { digest: bigint; at: number }>();
    for (let hour = 0; hour < 72; hour++) {
      for (const [zxid, digest] of write(backup, 5)) digests.set(zxid, { digest, at: time.now });
      wait(HOUR);
    }
    close(backup);
    const kept = names().filter((name) => name.startsWith("snapshot."));
    assert.ok(kept.length >= 4 && kept.length <= 7, kept.join());
    const [range] = rangesIn(disk, BACKUP);
    const recent = [...digests].filter(([, { at }]) => at >= time.now - DAY);
    assert.ok(recent.length > 100);
    for (const [zxid, { digest }] of recent.filter((_, index) => index % 20 === 0)) {
      assert.equal(rebuild(range, zxid).digest(), digest);
    }
  });

  it("keeps older states too while all files are smaller than --keep-size", () => {
    const backup = begin(open({ keepMs: HOUR, keepBytes: 2 ** 30 }));
    for (let hour = 0; hour < 24; hour++) {
      write(backup, 5);
      wait(HOUR);
    }
    assert.equal(rangesIn(disk, BACKUP)[0].first.zxid, 0n);
  });

  it("keeps the last state of a history for --keep after the next history has begun", () => {
    const first = begin();
    const digests = write(first, 5);
    close(first);
    wait(3 * DAY);
    load.next();
    let isTreeRight = false;
    begin(open({ isTreeRight: () => isTreeRight }));
    const oldest = () => rebuild(rangesIn(disk, BACKUP)[0], 5n).digest();
    wait(3 * DAY);
    assert.equal(oldest(), digests.get(5n), "the next history has no state yet");
    isTreeRight = true;
    wait(MINUTE);
    wait(DAY - HOUR);
    assert.equal(oldest(), digests.get(5n));
    wait(2 * HOUR);
    assert.deepEqual(names(), []);
  });

  it("has no state for a time whose log is missing in a copy", () => {
    write(begin(), 3);
    live(3 * MINUTE);
    const target: Target = { kind: "time", time: time.now - MINUTE };
    assert.ok("point" in find(disk, rangesIn(disk, BACKUP), target));
    disk.remove(`${BACKUP}/history-001/version-2/log.1.tmp`);
    assert.ok("nearest" in find(disk, rangesIn(disk, BACKUP), target));
  });

  it("names the states on both sides of a log that is missing in a copy", () => {
    const backup = begin();
    for (let log = 0; log < 3; log++) {
      write(backup, 3);
      wait(5 * MINUTE);
    }
    disk.remove(`${BACKUP}/history-001/version-2/log.4`);
    const { nearest } = find(disk, rangesIn(disk, BACKUP), zxidTarget(5n));
    assert.deepEqual(nearest.map(({ zxid }) => zxid), [3n, 7n]);
  });

  it("reports no removal while all files are needed", () => {
    const notes: string[] = [];
    write(begin(open({}, (_level, _area, text) => void notes.push(text))), 3);
    wait(HOUR);
    assert.doesNotMatch(notes.join(), /old files/);
  });

  it("gives a restore an epoch above those that passed without a write", () => {
    const backup = begin();
    write(backup, 5);
    assert.equal(epochAfter(disk, rangesIn(disk, BACKUP), 5n), 10_000n);
    backup.sawEpoch(20_007n);
    wait(DAY);
    assert.equal(epochAfter(disk, rangesIn(disk, BACKUP), 5n), 30_007n);
  });

  it("can be read while a log gets its final name", async () => {
    const backup = begin();
    write(backup, 3);
    const list = disk.list.bind(disk);
    let reads = 0;
    disk.list = (path) => {
      const listed = list(path);
      if (path.endsWith("version-2") && reads++ === 1) wait(5 * MINUTE);
      return listed;
    };
    assert.throws(() => rangesIn(disk, BACKUP), (error) => isFault(error, "DISK"));
    write(backup, 3);
    reads = 0;
    const [range] = await whileWritten(disk, () => rangesIn(disk, BACKUP));
    assert.equal(range.last.zxid, 6n);
    const broken = () => rangesIn(disk, "/nowhere");
    await assert.rejects(whileWritten(disk, broken), (error) => isFault(error, "CONFIG"));
  });

  it("continues after a crash, without the torn end of the last log", () => {
    const backup = begin();
    write(backup, 20);
    disk = disk.kill();
    const log = `${BACKUP}/history-001/version-2/log.1.tmp`;
    disk.put(log, new Uint8Array([...disk.get(log), 0, 0, 0, 0, 1, 2, 3, 4, 0, 0, 0, 99, 7]));
    finishRemains(disk, BACKUP, silent);
    assert.deepEqual(names(), ["log.1", "snapshot.0"]);
    const next = open();
    next.resume(20n);
    next.follow(load.tree);
    const digests = write(next, 20);
    close(next);
    const [range, ...others] = rangesIn(disk, BACKUP);
    assert.deepEqual(others, []);
    assert.equal(rebuild(range, 40n).digest(), digests.get(40n));
  });

  it("fails on a full disk, and everything saved before can be restored", () => {
    load.many(10);
    const backup = begin();
    write(backup, 10);
    disk.capacity = 0;
    write(backup, 10);
    assert.deepEqual(faults.map(({ code }) => code), ["DISK_FULL"]);
    disk.capacity = Infinity;
    finishRemains(disk, BACKUP, silent);
    const [range] = rangesIn(disk, BACKUP);
    assert.equal(range.last.zxid, 20n);
    assert.equal(rebuild(range, 20n).lastZxid, 20n);
  });

  it("takes no snapshot of a tree that differs from the leader's", () => {
    let isTreeRight = false;
    const backup = begin(open({ isTreeRight: () => isTreeRight }));
    assert.deepEqual(names(), []);
    isTreeRight = true;
    wait(MINUTE);
    assert.deepEqual(names(), ["snapshot.0"]);
    close(backup);
  });

  it("does not count a state as saved before its first snapshot", () => {
    let [isTreeRight, saves] = [false, 0];
    const backup = begin(open({ isTreeRight: () => isTreeRight }));
    backup.whenSaved(() => saves += 1);
    isTreeRight = true;
    wait(MINUTE);
    assert.equal(saves, 0);
    backup.whenSaved(() => saves += 1);
    settle();
    assert.equal(saves, 1);
  });

  it("uses an older snapshot when a newer one is damaged", () => {
    const backup = begin(open({ keepMs: HOUR }));
    write(backup, 50);
    wait(HOUR / 2);
    const digests = write(backup, 50);
    close(backup);
    const newest = `${BACKUP}/history-001/version-2/snapshot.32`;
    const damaged = disk.get(newest).slice();
    damaged[damaged.length >> 1] ^= 1;
    disk.put(newest, damaged);
    const [range] = rangesIn(disk, BACKUP);
    assert.equal(rebuild(range, 100n).digest(), digests.get(100n));
  });

  it("begins at the next snapshot when the oldest one cannot be read", () => {
    const backup = begin(open({ keepMs: HOUR }));
    write(backup, 50);
    wait(HOUR / 2);
    close(backup);
    disk.put(`${BACKUP}/history-001/version-2/snapshot.0`, Uint8Array.of(1, 2, 3));
    assert.deepEqual(rangesIn(disk, BACKUP).map(({ first }) => first.zxid), [50n]);
  });

  it("has the state before its first log, if that begins an epoch", () => {
    const backup = begin();
    const zxid = 0x100000001n;
    backup.append(txnOf(createPart("/a"), { zxid }));
    close(backup);
    assert.equal(find(disk, rangesIn(disk, BACKUP), { kind: "before", zxid }).point.zxid, 0n);
  });

  it("finds the deletions around a state without its later logs", () => {
    const backup = begin();
    const parts = [...["/a", "/b", "/c"].map((path) => createPart(path)), deletePart("/a")];
    parts.push(...["/d", "/e", "/f", "/g"].map((path) => createPart(path)));
    for (const [at, part] of parts.entries()) {
      backup.append(txnOf(part, { zxid: BigInt(at + 1), time: BigInt(time.now) }));
      settle();
      wait(at === 4 ? 25 * 60 * MINUTE : 5 * MINUTE);
    }
    const [{ history }] = rangesIn(disk, BACKUP);
    const read = disk.read.bind(disk);
    disk.read = (path, ...part) => path.endsWith("log.8") ? assert.fail(path) : read(path, ...part);
    const tree = treeAfter(
      parts.slice(0, 4).map((part, at) => txnOf(part, { zxid: BigInt(at + 1) })),
    );
    assert.equal(
      atOnce(placeOf(disk, { history, tree, path: "/", deletions: [] })).lacked.top,
      "/a",
    );
  });

  it("has the state of a snapshot that is newer than its logs", () => {
    const backup = begin();
    write(backup, 3);
    close(backup);
    load.many(3);
    const sections = { digest: true, lastZxid: true };
    SnapshotWriter.writeNow(disk, `${BACKUP}/history-001/version-2`, load.tree, sections);
    assert.equal(find(disk, rangesIn(disk, BACKUP), zxidTarget(6n)).point?.zxid, 6n);
  });

  it("names the nearest states if the wanted one is missing", () => {
    load.many(10);
    const backup = begin();
    write(backup, 10);
    backup.follow(null);
    load.many(5); // the observer misses them
    wait(HOUR);
    backup.begin(load.tree);
    backup.follow(load.tree);
    settle();
    write(backup, 10);
    close(backup);
    const ranges = rangesIn(disk, BACKUP);
    const why = (target: Target): string => {
      const found = find(disk, ranges, target);
      if ("point" in found) return `found ${found.point.zxid}`;
      return found.nearest.map(({ zxid }) => zxid).join(" or ");
    };
    assert.equal(why(zxidTarget(5n)), "10");
    assert.equal(why(zxidTarget(15n)), "found 15");
    assert.equal(why(zxidTarget(23n)), "20 or 25");
    assert.equal(why(zxidTarget(99n)), "35");
    const begun = ranges[0].first.time ?? 0;
    assert.equal(why({ kind: "time", time: begun - 1 }), "10");
    assert.equal(why({ kind: "time", time: begun + HOUR / 2 }), "20 or 25");
    assert.equal(why({ kind: "time", time: begun + DAY }), "35");
  });

  for (const [keepMs, everyMs] of [[MINUTE, 5 * MINUTE], [8 * HOUR, 2 * HOUR], [7 * DAY, DAY]]) {
    it(`takes a snapshot every ${everyMs / MINUTE} minutes, unless nothing was written`, () => {
      const backup = begin(open({ keepMs, keepBytes: Infinity }));
      for (const count of [1, 2]) {
        write(backup, 1);
        wait(everyMs - 5000);
        assert.equal(snapshots().length, count);
        wait(5000);
        assertEnd(`${BACKUP}/history-001/version-2/snapshot.${count}`, load.tree);
      }
      const before = covers().snapshots;
      wait(everyMs);
      assert.deepEqual(covers().snapshots, before);
    });
  }

  it("finishes a log at 64 MiB, and takes a snapshot after 256 MiB", () => {
    const backup = begin();
    const store = disk.write.bind(disk);
    disk.write = (path, ...rest) => path.includes("log.") || store(path, ...rest);
    const bytes = new Uint8Array((1 << 20) - 13); // a record adds 13 bytes
    for (let count = 0; count < 258; count++) {
      backup.append({ ...load.next(), bytes });
      wait(count % 64 > 61 || count > 255 ? 5000 : 0);
    }
    assert.deepEqual(names().slice(0, 5), ["log.1", "log.101.tmp", "log.41", "log.81", "log.c1"]);
    assert.match(snapshots().join(" "), /^snapshot.0 snapshot.10[01]$/);
  });

  it("calls a state saved only after its flush, which the transactions of a turn share", () => {
    const [backup, txns, saves] = [begin(), load.many(4), []];
    const { flushes } = disk;
    for (const txn of txns) {
      backup.append(txn);
      backup.whenSaved(() => saves.push([disk.flushes - flushes, backup.backlog]));
      if (txn !== txns[0]) time.run();
    }
    settle();
    const left = txns[2].bytes.length + txns[3].bytes.length;
    assert.deepEqual(saves, [[1, left], [1, left], [2, 0], [2, 0]]);
  });

  it("puts a transaction that arrives while a log is finished into the next log", () => {
    const backup = begin();
    write(backup, 1);
    wait(5 * MINUTE - 5000);
    write(backup, 1);
    time.now += 5000;
    time.run();
    backup.append(load.next());
    stall(5 * MINUTE); // the next log is due too
    settle();
    close(backup);
    assert.deepEqual(names(), ["log.1", "log.3", "snapshot.0"]);
  });

  it("is closed only when such a transaction is on disk too", () => {
    const backup = begin();
    write(backup, 1);
    stall(5 * MINUTE);
    backup.append(load.next());
    let whenClosed;
    backup.close(() => whenClosed = names());
    settle();
    assert.deepEqual(whenClosed, ["log.1", "log.2", "snapshot.0"]);
  });

  it("keeps the time of its snapshot over a restart beside an idle ensemble", () => {
    const first = begin();
    const before = covers().snapshots;
    wait(DAY);
    close(first);
    const second = open();
    second.resume(0n);
    second.follow(load.tree);
    wait(MINUTE);
    assert.deepEqual(covers().snapshots, before);
    write(second, 1);
    wait(MINUTE);
    assert.deepEqual(snapshots(), ["snapshot.0", "snapshot.1"]);
  });

  it("covers the time until 30 s ago, once a minute and only while it has a leader", () => {
    const [backup, from] = [begin(open({ keepMs: MINUTE })), time.now];
    const assertCovered = (seconds: number, zxid: bigint) =>
      assert.deepEqual([covers().from, covers().to, covers().toZxid], [
        from,
        from + 1000 * seconds,
        zxid,
      ]);
    write(backup, 2);
    live(30_000);
    backup.follow(load.tree);
    live(55_000);
    assertCovered(0, 0n);
    wait(5000);
    assertCovered(60, 2n);
    live(200_000);
    writeAt(backup, time.now);
    wait(10_000);
    assert.ok(names().includes("snapshot.3"));
    assertCovered(240, 2n);
    backup.follow(null);
    wait(HOUR);
    close(backup);
    assertCovered(270, 3n);
  });

  // Each returns the time of the first transaction that the backup does not get.
  const LOSSES = {
    "it was suspended": (_backup, ms) => {
      wait(ms);
      live(10_000);
      return time.now - ms - 10_000 + 1;
    },
    "it read old transactions after a suspension": (backup, ms) => {
      time.now += ms;
      writeAt(backup, time.now - ms);
      return time.now - ms + 1;
    },
    "its link was too slow": (backup, ms) => {
      let at = time.now;
      for (let left = ms; left > 0; left -= 5000) {
        live(5000);
        writeAt(backup, at += 100);
      }
      live(20_000);
      return at + 1;
    },
    "it waited for a silent leader": (_backup, ms) => {
      live(ms);
      return time.now - ms + 1;
    },
  };
  for (const [how, lose] of Object.entries(LOSSES)) {
    it(`does not cover the time in which ${how}`, () => {
      for (const ms of [5000, 15_000, 25_000, 40_000, 2 * MINUTE, 10 * MINUTE]) {
        disk = new MemoryDisk();
        const backup = begin(open({ patienceMs: how.endsWith("leader") ? ms : 20_000 }));
        live(HOUR);
        const lost = lose(backup, ms);
        close(backup);
        const has = (time) => "point" in find(disk, rangesIn(disk, BACKUP), { kind: "time", time });
        assert.deepEqual([has(lost - 10 * MINUTE), has(lost)], [true, false], `${ms} ms`);
      }
    });
  }

  it("covers the time of a suspension that its link has survived", () => {
    const backup = begin();
    wait(HOUR);
    live(35_000);
    close(backup);
    assert.equal(covers().to, time.now - 30_000);
  });

  it("keeps the newest epoch that it has seen", () => {
    const backup = begin();
    for (const epoch of [3n, 5n, 4n]) backup.sawEpoch(epoch);
    assert.equal(covers().epoch, 5n);
  });

  it("drops an unfinished snapshot when it loses its leader, and covers no time", () => {
    const backup = open();
    backup.begin(load.tree);
    for (const tree of [load.tree, load.tree, null]) backup.follow(tree);
    wait(HOUR);
    assert.deepEqual([names(), covers().to], [[], null]);
  });

  it("begins no second snapshot while it reads a large one back", () => {
    const { note, notes } = notebook();
    for (let i = 0; i < 5000; i++) load.tree.apply(txnOf(createPart(`/${i}`), { zxid: 1n }), false);
    const backup = open({}, note);
    backup.begin(load.tree);
    backup.follow(load.tree);
    disk.run();
    assert.deepEqual([names(), covers().from], [["snapshot.1"], null]);
    wait(5000);
    assert.equal(notes().match(/a snapshot is complete/g).length, 1);
  });

  it("goes on after a restart if its snapshots were removed", () => {
    const { note, notes } = notebook();
    const first = begin();
    write(first, 1);
    first.close(() => {});
    disk.run();
    disk.remove(`${BACKUP}/history-001/version-2/snapshot.0`);
    const backup = open({}, note);
    backup.resume(load.tree.lastZxid);
    backup.follow(load.tree);
    write(backup, 1);
    wait(5000);
    assert.doesNotMatch(notes(), /error|a snapshot is complete/);
    wait(24 * HOUR);
    assert.match(notes(), /a snapshot is complete/);
  });

  it("logs its files, and removes old ones after a snapshot", () => {
    const { note, notes } = notebook();
    let isTreeRight = false;
    const backup = begin(open({ keepMs: 0, isTreeRight: () => isTreeRight }, note));
    assert.match(notes(), /^info: writing \S+history-001 0x0\nerror: no snapshot was taken.* 0x0$/);
    isTreeRight = true;
    wait(5000);
    assert.match(notes(), /^info: a snapshot is complete \S+snapshot.0 \d+ \d+$/);
    write(backup, 1);
    wait(5 * MINUTE);
    assert.match(notes(), /\ninfo: old files were removed 1$/);
    breakDisk(disk, "list", /backup/, DISK_FAULT);
    wait(HOUR - 5000);
    assert.equal(notes(), "");
    wait(5000);
    assert.match(notes(), /could not be removed input\/output error$/);
    breakDisk(disk, "list", /backup/, BUG);
    assert.throws(() => wait(HOUR), BUG);
  });

  it("saves nothing without a history", () => {
    const backup = open();
    backup.resume(0n);
    backup.follow(load.tree);
    backup.sawEpoch(1n);
    write(backup, 1);
    backup.whenSaved(assert.fail);
    assert.deepEqual([backup.backlog, disk.files.size], [0, 0]);
  });

  const refuse = (method: string) => () => {
    const real = disk[method].bind(disk);
    disk[method] = (...args) => /log/.test(args[0]) ? args.at(-1)(DISK_FAULT) : real(...args);
  };
  const FAILURES = [
    ["finish a log", refuse("flush")],
    ["rename a log", refuse("rename")],
    ["write a snapshot", () => disk.failing = /snapshot/],
    [
      "read a snapshot back",
      () => breakDisk(disk, "read", /snapshot/, DISK_FAULT),
      /read back.*device/,
    ],
    ["write its times", () => disk.failing = /covers/],
  ];
  for (const [what, spoil, message = /^input\/output/] of FAILURES) {
    it(`fails once if it cannot ${what}, and claims and removes nothing more`, () => {
      const backup = begin(open({ keepMs: 0 }));
      write(backup, 1);
      spoil();
      stall(5 * MINUTE);
      settle();
      assert.match(faults[0].message, message);
      const before = [names(), covers()];
      disk.failing = null;
      backup.sawEpoch(9n);
      wait(HOUR);
      assert.deepEqual([names(), covers()], before);
      disk.failing = /log/;
      write(backup, 1);
      assert.deepEqual([faults.map(({ code }) => code), snapshots()[0]], [["DISK"], "snapshot.0"]);
    });
  }

  it("does not overwrite the log of another process, and writes none behind that gap", () => {
    const backup = begin();
    disk.put(`${BACKUP}/history-001/version-2/log.1.tmp`, bytes("theirs"));
    write(backup, 2);
    backup.close(assert.fail);
    settle();
    assert.deepEqual([faults[0].code, names()], ["CORRUPT", ["log.1.tmp", "snapshot.0"]]);
  });

  for (const [method, paths] of [["size", /log/], ["read", /snapshot/], ["replaceNow", /covers/]]) {
    it(`does not report a bug in ${method} as a fault of the disk`, () => {
      breakDisk(disk, method, paths, BUG);
      assert.throws(() => write(begin(), 1), BUG);
    });
  }
});

describe("a backup that keeps the states since the time 50", () => {
  const plan = ({ disk, words }, keepBytes = 0) =>
    planKeep(disk, "/saved", 80, { keepMs: 30, keepBytes })
      .map((path) => words.get(path) ?? path.split("/").at(-1)).join(" ");
  // folders.ts has the notation.
  const ROWS = [
    [["s0@5 1-2 s2@50 3-4 s4@51 5"], "s0@5 1-2"],
    [["s0@5 1 2-3 s2@25 4 s4@45 5"], "s0@5 1 s2@25 2-3 4"],
    [["s0@51 1-2 s2@52 3"], ""],
    [["s0@5 1-2 s2 3"], ""],
    [["s0@5 1-2 s2:cut@25 s3.tmp@35 3"], ""],
    [["s0 1 s1 2 to=49", "s5 from=50"], "s0 1 s1 2 covers.json"],
    [["s0 1 to=50", "s5 from=50"], ""],
    [["s0 1 to=49", "s5 from=51"], ""],
    [["s0 1 to=49", "s5"], ""],
    [["s0 1 to=49", "s5:cut from=50"], ""],
    [["", "1", "s2", "epoch=1", "s5 from=50"], "1 covers.json s2 covers.json covers.json"],
  ];
  for (const [files, removed] of ROWS) {
    it(`removes ${removed || "nothing"} of ${files}`, () =>
      assert.equal(plan(saved(files)), removed));
  }

  it("removes older states only until the files fit --keep-size", () => {
    const folder = saved(["s0@5 1 s1@15 2 s2@25 3"]);
    const sizes = [...folder.words.keys()].map((path) => folder.disk.size(path));
    const [all, rest] = [sizes, sizes.slice(2)].map((each) => each.reduce((a, b) => a + b));
    const plans = [all, all - 1, rest, rest - 1].map((size) => plan(folder, size));
    assert.deepEqual(plans, ["", "s0@5 1", "s0@5 1", "s0@5 1 s1@15 2"]);
  });

  it("keeps the logs of a snapshot that it cannot remove", () => {
    const [{ disk, words }, reasons] = [saved("s0 1 s1 2"), []];
    const remove = () => removeAll(disk, [...words.keys()], (why) => reasons.push(why));
    breakDisk(disk, "remove", /snapshot.1/, DISK_FAULT);
    remove();
    assert.deepEqual(disk.list("/saved/version-2"), ["log.2", "snapshot.1"]);
    assert.deepEqual(reasons, [DISK_FAULT.message]);
    breakDisk(disk, "remove", /snapshot/, BUG);
    assert.throws(remove, BUG);
  });
});

describe("a restored data directory", () => {
  it("never overwrites data, and accepts the newest epoch of the backup", () => {
    disk = new MemoryDisk();
    const { tree } = new Workload(2);
    const results: string[] = [];
    const put = (): void =>
      writeDataDir(disk, "/new/version-2", tree, 7n, (result) => {
        results.push(isFault(result) ? result.code : result.path);
      });
    put();
    while (disk.run() > 0);
    put();
    assert.deepEqual(results, ["/new/version-2/snapshot.0", "DATA_DIR"]);
    assert.equal(new TextDecoder().decode(disk.get("/new/version-2/acceptedEpoch")), "7");
  });

  function restore(prepare: () => void) {
    const results = [];
    disk = new MemoryDisk();
    prepare();
    writeDataDir(disk, "/new", treeAt(12), 0n, (result) => results.push(result));
    disk.run();
    assert.equal(results.length, 1);
    return results[0];
  }

  it("replaces an unfinished snapshot, and has at least the epoch of its state", () => {
    const { path } = restore(() => disk.put("/new/snapshot.100000002.tmp", new Uint8Array(9999)));
    assertEnd(path, treeAt(12));
    for (const name of ["current", "accepted"]) {
      assert.equal(text(disk.get(`/new/${name}Epoch`)), "1");
    }
  });

  it("reports the file that is in its way or cannot be written", () => {
    assert.match(restore(() => disk.put("/new/log.1", bytes(""))).message, /log.1 \(\/new\)/);
    assert.equal(restore(() => disk.failing = /accepted/).code, "DISK");
    assert.equal(restore(() => disk.failing = /snapshot/).code, "DISK");
    assert.equal(disk.size("/new/acceptedEpoch"), null);
    for (const method of ["makeDir", "replaceNow"]) {
      assert.throws(() => restore(() => breakDisk(disk, method, /new/, BUG)), BUG);
    }
  });

  it("has no membership, and a tree without one stays as it is", () => {
    const [member, standalone, old] = [treeAt(1), treeAt(1), treeAt(1)];
    const statOf = (tree: Tree) => tree.persisted(tree.get(CONFIG_PATH));
    member.setConfigNode(bytes("server.1=a:2888:3888"), 1n, 5);
    old.apply(txnOf(deletePart(CONFIG_PATH), { zxid: 2n }), false);
    for (const tree of [member, standalone, old]) forgetMembership(tree);
    assert.equal(text(member.dataOf(member.get(CONFIG_PATH))), "");
    assert.deepEqual([statOf(standalone), old.get(CONFIG_PATH)], [statOf(treeAt(1)), undefined]);
  });
});
