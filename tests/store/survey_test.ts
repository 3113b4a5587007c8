// What operators and tools leave in a data directory never leads to an older state in silence.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { gzipSync } from "node:zlib";
import { atOnce } from "../../lib/base/steps.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { mend } from "../../lib/server/store/mend.ts";
import { planPurge } from "../../lib/server/store/retention.ts";
import { survey } from "../../lib/server/store/survey.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import {
  describe as describeTree,
  silent,
  treeOptions,
  Workload,
} from "../support/data/store_kit.ts";
import { diskWith, feed, isCorrupt, newDisk, open } from "../support/data/store_open.ts";

const DIR = "/data/version-2";
const DIRS = { snapshots: DIR, logs: DIR };
const LOG = `${DIR}/log.1`;
const work = new Workload(1);
const txns = work.many(40);
const logOf = (count: number): Uint8Array =>
  diskWith(txns.slice(0, count), { preAllocSizeKb: 0 }).get(LOG);

/** snapshot.0, snapshot.a, and one log with all transactions. */
function folder(extra: Record<string, Uint8Array> = {}) {
  const opened = open(newDisk());
  feed(opened, txns.slice(0, 10));
  opened.store.takeSnapshot(false, () => {});
  opened.settle();
  const disk = opened.disk.kill();
  const files = { "log.1": logOf(40), ...extra };
  for (const [name, bytes] of Object.entries(files)) disk.put(`${DIR}/${name}`, bytes);
  return disk;
}

function warnedFiles(disk): unknown[] {
  const files: unknown[] = [];
  atOnce(survey(disk, DIRS, treeOptions((_l, _a, _t, detail) => files.push(detail?.file))));
  return files;
}

describe("a copy beside a log", () => {
  for (const name of ["log.1.bak", "log.1.fixed", "log.1.tmp", "log.01", "log.1~", "log.1.gz"]) {
    test(`${name} is named and left alone`, () => {
      const bytes = name.endsWith("gz") ? new Uint8Array(gzipSync(logOf(15))) : logOf(15);
      const disk = folder({ [name]: bytes });
      assert.equal(describeTree(open(disk).found.tree), describeTree(work.tree));
      assert.deepEqual(warnedFiles(disk), [`${DIR}/${name}`]);
      assert.deepEqual(disk.get(`${DIR}/${name}`), bytes);
    });
  }

  test("stops the start if it has more than the log, or may have", () => {
    const disk = folder({ "log.1": logOf(15), "log.1.bak": logOf(40) });
    assert.throws(() => open(disk), isCorrupt("log.1.bak", "0x10"));
    const packed = folder({ "log.1.gz": gzipSync(logOf(40)) });
    packed.remove(LOG);
    assert.throws(() => open(packed), isCorrupt("log.1.gz"));
  });

  test("is not sent in a DIFF", () => {
    const { store } = open(folder({ "log.1.bak": logOf(15) }), { snapshotSizeFactor: 0 });
    const read = [];
    store.readLog(12n, store.durable, 0, (log) => {
      for (let txn = log.next(); txn !== null; txn = log.next()) read.push(txn);
    });
    assert.deepEqual(read, txns.slice(11));
  });

  test("leaves the history at a TRUNC and at a SNAP", () => {
    for (const last of [20n, 40n]) {
      const { store, disk, settle } = open(folder({ "log.1.bak": logOf(40) }));
      if (last === 20n) store.truncate(last, assert.ifError);
      else store.install("sync", assert.ifError);
      settle();
      assert.equal(open(disk.kill()).found.lastZxid, last);
      assert.deepEqual(disk.get(`${DIR}/before-sync-${last.toString(16)}.log.1.bak`), logOf(40));
    }
  });

  test("does not make a purge remove the original", () => {
    const disk = folder({ "log.1.bak": logOf(15) });
    const snapshot = disk.get(`${DIR}/snapshot.a`);
    for (const end of ["b", "c", "c.bak", "0.bak"]) disk.put(`${DIR}/snapshot.${end}`, snapshot);
    const names = planPurge(disk, DIRS, 3).remove.map(({ name }) => name);
    assert.deepEqual(names, ["snapshot.0"]);
  });
});

describe("a survey", () => {
  test("warns of an empty dataLogDir beside a snapshot with data", () => {
    const disk = folder();
    const warned = (): unknown[] => {
      const folders: unknown[] = [];
      const options = treeOptions((_l, _a, _t, detail) => folders.push(detail?.in));
      atOnce(survey(disk, { snapshots: DIR, logs: "/logs" }, options));
      return folders;
    };
    assert.deepEqual(warned(), ["/logs"]);
    disk.remove(`${DIR}/snapshot.a`);
    assert.deepEqual(warned(), []);
  });

  test("reads the log before an empty one", () => {
    assert.equal(open(folder({ "log.5": new Uint8Array(0) })).found.lastZxid, 40n);
  });

  test("refuses a log with too high a name, which a start would remove as empty", () => {
    const disk = folder();
    disk.move(LOG, `${DIR}/log.fff`);
    assert.throws(() => open(disk), isCorrupt("log.fff", "name it log.1"));
  });

  test("names an incomplete snapshot that it passes over", () => {
    const disk = folder({ "snapshot.20": new Uint8Array(50) });
    assert.deepEqual(warnedFiles(disk), [`${DIR}/snapshot.20`]);
  });

  test("proposes repairs, which only mend carries out", () => {
    const torn = logOf(40).slice(0, -3);
    const disk = folder({ "log.1": torn, "snapshot.20.tmp": new Uint8Array(5) });
    const { repairs } = atOnce(survey(disk, DIRS, treeOptions()));
    assert.deepEqual(repairs.map(({ kind }) => kind), ["cut", "remove", "rewrite"]);
    assert.deepEqual(disk.get(LOG), torn);
    mend(disk, repairs, silent);
    assert.deepEqual([disk.get(LOG), disk.size(`${DIR}/snapshot.20.tmp`)], [logOf(39), null]);
  });

  test("proposes only to remove a log whose first record is torn", () => {
    const disk = folder({ "log.1": logOf(1).slice(0, -3) });
    disk.remove(`${DIR}/snapshot.a`);
    const { repairs } = atOnce(survey(disk, DIRS, treeOptions()));
    assert.deepEqual(repairs.map(({ kind, file }) => [kind, file.path]), [["remove", LOG]]);
  });

  test("gives the tree before a damage, and no repairs", () => {
    const bytes = logOf(40);
    bytes[logOf(25).length + 20] ^= 1;
    const found = atOnce(survey(folder({ "log.1": bytes }), DIRS, treeOptions()));
    assert.deepEqual([found.lastZxid, found.repairs], [25n, []]);
    assert.ok(isCorrupt(LOG)(found.damage));
  });
});

test("a log that grows while it is read is not damaged, wherever its writer was", () => {
  const whole = logOf(5);
  for (const padding of [0, 2000]) {
    for (let written = 0; written < whole.length; written++) {
      const disk = newDisk();
      const early = new Uint8Array(Math.max(written, padding));
      early.set(whole.subarray(0, written));
      disk.put(LOG, early);
      const read = disk.read.bind(disk);
      disk.read = (...args) => {
        const bytes = read(...args);
        disk.put(LOG, whole);
        return bytes;
      };
      const reader = new LogReader(disk, LOG);
      while (reader.next() !== null);
      assert.notEqual(reader.end?.kind, "damaged", `after ${written} bytes`);
    }
  }
});

test("a standalone server's zxids go on beyond 32 bits, also with a copy of the log", () => {
  const tree = new Tree(treeOptions());
  tree.lastZxid = 0xfffffff0n;
  const disk = newDisk();
  disk.makeDir(DIR);
  SnapshotWriter.writeNow(disk, DIR, tree, { digest: true, lastZxid: true });
  const opened = open(disk);
  feed(opened, new Workload(2, tree).many(40));
  opened.settle();
  disk.put(`${DIR}/log.fffffff1.bak`, disk.get(`${DIR}/log.fffffff1`));
  assert.equal(describeTree(open(disk.kill()).found.tree), describeTree(tree));
});
