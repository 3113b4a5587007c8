// Startup reads the whole history of a data directory, or refuses it and names the position.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, test } from "node:test";
import { crc32, CRC32_START } from "../../lib/base/crc32.ts";
import { isFault } from "../../lib/base/errors.ts";
import { type Zxid, zxidOf } from "../../lib/base/ids.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { finishDigest } from "../../lib/server/tree/digest.ts";
import type { Tree } from "../../lib/server/tree/tree.ts";
import { DIGEST_VERSION, makeTxn, type Txn } from "../../lib/codec/txn/txn.ts";
import type { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { describe as describeTree, Workload } from "../support/data/store_kit.ts";
import { diskWith, feed, isCorrupt, newDisk, open, treeAfter } from "../support/data/store_open.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";

describe("recovery", () => {
  test("an empty folder becomes an empty database with snapshot.0", () => {
    const { disk, found } = open(newDisk());
    assert.deepEqual([found.lastZxid, found.trusted, found.recent], [0n, true, []]);
    assert.deepEqual(disk.list("/data/version-2"), ["snapshot.0"]);
    assert.equal(disk.size("/data/version-2/snapshot.0"), 478);
    assert.equal(open(disk.kill()).found.lastZxid, 0n);
  });

  test("with db.autocreate off, a server with an empty folder votes only if there is an initialize file", () => {
    const settings = { dbAutocreate: false };
    const { disk, found } = open(newDisk(), settings);
    assert.deepEqual([found.lastZxid, found.trusted], [-1n, false]);
    assert.deepEqual(disk.list("/data/version-2"), []);
    for (
      const [place, changes] of [
        ["/data/initialize", settings],
        ["/logs/initialize", { ...settings, dataLogDir: "/logs" }],
        ["/data/initialize", { ...settings, dataLogDir: "/logs" }],
      ] as const
    ) {
      const marked = newDisk();
      marked.put(place, new Uint8Array(0));
      const second = open(marked, changes);
      assert.deepEqual([second.found.lastZxid, second.found.trusted], [0n, true]);
      assert.equal(marked.size(place), null, "the marker is used up");
      assert.equal(marked.size("/data/version-2/snapshot.0"), 478);
    }
  });

  test("restores the tree, the sessions, the zxid and the newest transactions", () => {
    const work = new Workload(1);
    const txns = work.many(700);
    const disk = diskWith(txns);
    const { found } = open(disk);
    assert.equal(describeTree(found.tree), describeTree(work.tree));
    assert.equal(found.lastZxid, 700n);
    assert.deepEqual(found.recent, txns.slice(-500));
    assert.deepEqual(found.digest, {
      compared: 700,
      mismatches: 0,
      firstMismatch: null,
      charset: null,
    });
    assert.equal(found.fuzzyUntil, null);
  });

  test("begins a new log file after each start", () => {
    const work = new Workload(2);
    let disk = newDisk();
    for (let start = 0; start < 4; start++) {
      const opened = open(disk);
      feed(opened, work.many(10));
      opened.settle();
      disk = opened.disk.kill();
    }
    assert.deepEqual(
      disk.list("/data/version-2"),
      ["log.1", "log.15", "log.1f", "log.b", "snapshot.0", "zkpeer.mark"],
    );
    assert.equal(describeTree(open(disk).found.tree), describeTree(work.tree));
  });

  test("a snapshot that cannot be read is skipped for an older one", () => {
    const work = new Workload(3);
    const opened = open(newDisk());
    feed(opened, work.many(50));
    opened.settle();
    opened.store.takeSnapshot(false, () => {});
    opened.settle();
    feed(opened, work.many(20));
    opened.settle();
    const disk = opened.disk.kill();
    const path = "/data/version-2/snapshot.32";
    const bytes = disk.get(path).slice();
    bytes[200] ^= 1;
    disk.put(path, bytes);
    const { found, notes } = open(disk);
    assert.equal(found.snapshot?.name, "snapshot.0");
    assert.equal(describeTree(found.tree), describeTree(work.tree));
    assert.ok(notes.some(({ text }) => text.includes("next older one")));
  });

  test("a snapshot that cannot be read is skipped only if the logs cover it", () => {
    const work = new Workload(3);
    const txns = work.many(20);
    const header = (index: number): Txn["header"] => {
      const zxid = index < 10 ? zxidOf(1n, BigInt(index + 1)) : zxidOf(2n, BigInt(index - 9));
      return { ...txns[index].header, zxid };
    };
    const past = txns.map((txn, i) => makeTxn(header(i), txn.body, null));
    const bytes = diskWith(past).get("/data/version-2/snapshot.0").slice();
    const damaged = bytes.slice();
    damaged[200] ^= 1;
    const start = (zxid: Zxid, found: Uint8Array, changes = {}): Zxid | null => {
      const disk = diskWith(past);
      disk.put(`/data/version-2/snapshot.${zxid.toString(16)}`, found);
      return open(disk, changes).found.lastZxid;
    };
    const last = zxidOf(2n, 10n);
    const within = zxidOf(1n, 10n);
    assert.equal(start(within, damaged), last, "it is in the log");
    for (const place of [zxidOf(1n, 11n), zxidOf(2n, 0n), zxidOf(2n, 11n)]) {
      assert.throws(
        () => start(place, damaged),
        isCorrupt("nothing leads over it", `snapshot.${place.toString(16)}`),
      );
      assert.equal(start(place, damaged, { allowDiscontinuousProposals: true }), last);
    }
    // Incomplete: it may contain txns that a leader has truncated since.
    const half = bytes.slice(0, 300);
    for (const place of [zxidOf(1n, 11n), zxidOf(2n, 0n), zxidOf(2n, 11n)]) {
      assert.equal(start(place, half), last);
    }
  });

  test("logs without a snapshot are refused unless trusted to be from 3.4", () => {
    const work = new Workload(4);
    const disk = diskWith(work.many(30));
    disk.remove("/data/version-2/snapshot.0");
    assert.throws(
      () => open(disk),
      isCorrupt("No snapshot found, but there are log entries", "snapshot.trust.empty"),
    );
    const { found } = open(disk, { snapshotTrustEmpty: true });
    assert.equal(describeTree(found.tree), describeTree(work.tree));
  });

  test("a folder with only a damaged snapshot is not an empty database", () => {
    const disk = newDisk();
    disk.put("/data/version-2/snapshot.5", new Uint8Array(100));
    assert.throws(() => open(disk), isCorrupt("valid snapshots", "snapshot.5"));
    const first = newDisk();
    first.put("/data/version-2/snapshot.0", new Uint8Array(100)); // a first start that crashed
    assert.equal(open(first).found.lastZxid, 0n);
  });

  test("a transaction that cannot be decoded is reported with file, position and zxid", () => {
    const disk = diskWith(new Workload(5).many(3));
    const opened = open(disk);
    const bytes = new Uint8Array(40);
    bytes.fill(0x7f, 28, 32); // its type
    bytes[19] = 4; // its zxid
    const header = { clientId: 0n, cxid: 0, zxid: 4n, time: 0n, type: 0x7f7f7f7f };
    opened.store.append({
      header,
      body: { kind: "error", record: { err: 0 } },
      digest: null,
      bytes,
    });
    opened.store.commitTurn();
    opened.settle();
    assert.throws(
      () => open(opened.disk.kill()),
      isCorrupt("cannot be decoded", "/data/version-2/log.4, byte 16, zxid 0x4"),
    );
  });

  test("a wrong digest in the log is reported with the zxid where it began", () => {
    const work = new Workload(6);
    const txns = work.many(20);
    const wrong = { ...txns[9], bytes: txns[9].bytes.slice() };
    wrong.bytes[wrong.bytes.length - 1] ^= 1;
    const { found, notes } = open(diskWith([...txns.slice(0, 9), wrong, ...txns.slice(10)]));
    assert.deepEqual(found.digest, {
      compared: 20,
      mismatches: 1,
      firstMismatch: 10n,
      charset: null,
    });
    assert.equal(found.lastZxid, 20n);
    assert.ok(notes.some(({ text }) => text.includes("differs from the one its leader had")));
  });

  test("a fuzzy snapshot is compared at the zxid of its digest", () => {
    const work = new Workload(7);
    const opened = open(newDisk());
    feed(opened, work.many(2000));
    opened.settle();
    opened.store.takeSnapshot(false, () => {});
    while (opened.store.isSnapshotting) {
      feed(opened, work.many(15));
      opened.disk.run(2);
      opened.clock.run();
    }
    feed(opened, work.many(10));
    opened.settle();
    const { found } = open(opened.disk.kill());
    assert.equal(found.snapshot?.zxid, 2000n);
    assert.equal(found.digest.mismatches, 0);
    assert.ok(found.digest.compared > 10);
    assert.ok(found.digest.compared < found.replayed, "not compared while it is a mixture");
    assert.equal(describeTree(found.tree), describeTree(work.tree));
  });

  test("unfinished files of a crash are removed", () => {
    const disk = diskWith(new Workload(8).many(5));
    disk.put("/data/version-2/snapshot.4.tmp", new Uint8Array(10));
    disk.put("/data/version-2/log.6", new Uint8Array(0));
    open(disk);
    assert.deepEqual(disk.list("/data/version-2"), ["log.1", "snapshot.0", "zkpeer.mark"]);
  });
});

// A learner saves the tree of a Java leader before the txns that make it exact have come.
describe("a snapshot with the digest of a tree that mixes states", () => {
  const [NAME, AHEAD, END] = [126, 131, 260];
  const tree = treeAfter([]);
  const txns = Array.from({ length: END }, (_, at) => {
    const part = createPart(`/${at}`, { cversion: at + 1 });
    const txn = txnOf(part, { zxid: BigInt(at + 1) });
    tree.apply(txn, false);
    return makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest: tree.digest() });
  });

  for (const withDigestsFrom of [0, 200]) {
    test(`proves nothing, if the log has digests after txn ${withDigestsFrom}`, () => {
      const disk = diskWith(
        txns.map((txn, at) => at < withDigestsFrom ? makeTxn(txn.header, txn.body, null) : txn),
      );
      const mixed = Object.assign(treeAfter(txns.slice(0, AHEAD)), { lastZxid: BigInt(NAME) });
      SnapshotWriter.writeNow(disk, "/data/version-2", mixed, { digest: true, lastZxid: true });
      const { found } = open(disk);
      assert.deepEqual([found.digest.mismatches, found.tree.check.isSure], [0, true]);
      assert.deepEqual(found.tree.check.history.list(), [
        { zxid: 256n, digest: txns[255].digest.treeDigest },
      ]);
    });
  }
});

// An operator has set the zxids back, so the log never reaches the newest stat.
test("digests are checked although a stat in the snapshot is from a later epoch", () => {
  const [NAME, WRONG, END] = [100, 200, 260];
  const old = txnOf(createPart("/old", { cversion: 1 }), { zxid: zxidOf(9n, 1n) });
  const treeWithOld = () => Object.assign(treeAfter([old]), { lastZxid: 0n });
  const [tree, saved] = [treeWithOld(), treeWithOld()];
  const txns = Array.from({ length: END }, (_, at) => {
    const txn = txnOf(createPart(`/${at}`, { cversion: at + 2 }), { zxid: BigInt(at + 1) });
    tree.apply(txn, false);
    if (at < NAME) saved.apply(txn, false);
    const treeDigest = at + 1 === WRONG ? 1n : tree.digest();
    return makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest });
  });
  const disk = diskWith(txns);
  SnapshotWriter.writeNow(disk, "/data/version-2", saved, { digest: true, lastZxid: true });
  const { found } = open(disk);
  assert.deepEqual([found.digest.mismatches, found.digest.firstMismatch], [1, BigInt(WRONG)]);
  assert.deepEqual(found.tree.check.history.list().map(({ zxid }) => zxid), [128n, 256n]);
});

describe("a complete snapshot that still has its temporary name", () => {
  const work = new Workload(12);
  const before = work.many(20);
  const taken = open(diskWith(before));
  taken.store.takeSnapshot(false, () => {});
  taken.settle();
  const snapshot = taken.disk.get("/data/version-2/snapshot.14");
  work.nextEpoch();
  const after = work.many(5);
  feed(taken, after);
  taken.settle();
  const log = taken.disk.get("/data/version-2/log.100000001");

  /** The first transactions are in a log; those up to `snapshot.14` came from a leader. */
  function folder(logged: number, bytes: Uint8Array): MemoryDisk {
    const disk = diskWith(before.slice(0, logged));
    disk.put("/data/version-2/snapshot.14.tmp", bytes);
    disk.put("/data/version-2/log.100000001", log);
    return disk;
  }

  test("is used if no log leads up to it, as on a Java server", () => {
    const { disk, found } = open(folder(10, snapshot));
    assert.equal(found.snapshot?.name, "snapshot.14");
    assert.equal(describeTree(found.tree), describeTree(work.tree));
    assert.equal(disk.size("/data/version-2/snapshot.14.tmp"), null);
    assert.equal(describeTree(open(disk.kill()).found.tree), describeTree(work.tree));
  });

  test("is removed if the log contains all of it, or if it is damaged", () => {
    const damaged = snapshot.slice();
    damaged[200] ^= 1;
    for (const disk of [folder(20, snapshot), folder(20, damaged), folder(10, damaged)]) {
      assert.equal(open(disk).found.snapshot?.name, "snapshot.0");
      assert.deepEqual(
        disk.list("/data/version-2"),
        ["log.1", "log.100000001", "snapshot.0", "zkpeer.mark"],
      );
    }
  });
});

describe("a torn log end between two epochs", () => {
  const HOLE = "transactions are missing";
  const TORN = "/data/version-2/log.1";

  /**
   * Two logs of one epoch each; the first ends in half a record. `inCharset` returns the charset of
   * an epoch's digests.
   */
  function history(missing: number, inCharset: (epoch: number) => string | null): MemoryDisk {
    const work = new Workload(11);
    const told = (epoch: number, count: number): Txn[] =>
      Array.from({ length: count }, () => {
        const txn = work.next();
        const treeDigest = digestIn(inCharset(epoch), work.tree);
        return makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest });
      });
    const first = told(0, 200);
    work.nextEpoch();
    const second = told(1, 200);
    const opened = open(newDisk());
    feed(opened, first.slice(0, first.length - missing));
    opened.settle();
    const disk = opened.disk.kill();
    const reopened = open(disk);
    feed(reopened, second);
    reopened.settle();
    const after = reopened.disk.kill();
    after.put(TORN, Uint8Array.from([...after.get(TORN), 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 99, 1]));
    return after;
  }

  test("is a gap if the digests match before it and not after it", () => {
    assert.equal(open(history(0, () => null)).found.digest.mismatches, 0);
    const disk = history(3, () => null);
    assert.throws(() => open(disk), isCorrupt(HOLE, TORN, "allowDiscontinuousProposals"));
    assert.ok(open(disk, { allowDiscontinuousProposals: true }).found.digest.mismatches > 0);
  });

  test("is judged in the same way if an incomplete snapshot is there", () => {
    for (const missing of [0, 3]) {
      const disk = history(missing, () => null);
      disk.truncate(TORN, disk.get(TORN).length - 13);
      disk.put("/data/version-2/snapshot.c9", disk.get("/data/version-2/snapshot.0").slice(0, 200));
      if (missing === 0) assert.equal(open(disk).found.digest.mismatches, 0);
      else assert.throws(() => open(disk), isCorrupt(HOLE, "snapshot.c9"));
    }
  });

  test("is not a gap if the digests come from a Java server without a UTF-8 locale", () => {
    for (const charset of ["US-ASCII", "ISO-8859-1"]) {
      for (const isMeant of [() => true, (epoch) => epoch === 0, (epoch) => epoch === 1]) {
        const { found, notes } = open(history(0, (epoch) => isMeant(epoch) ? charset : null));
        assert.ok(found.digest.mismatches > 0, "these digests are not ours");
        const isLast = isMeant(1);
        assert.equal(found.digest.charset, isLast ? charset : null);
        assert.equal(notes.some(({ text }) => text.includes("locale is not UTF-8")), isLast);
      }
    }
  });

  test("is still a gap if such a server led after it", () => {
    const disk = history(3, (epoch) => epoch === 1 ? "US-ASCII" : null);
    assert.throws(() => open(disk), isCorrupt(HOLE));
  });
});

/** The digest of a Java server that encodes paths in this charset; null means UTF-8. */
function digestIn(charset: string | null, tree: Tree): bigint {
  if (charset === null) return tree.digest();
  const last = charset === "US-ASCII" ? "\x7f" : "\xff";
  let sum = 0n;
  const walk = (path: string): void => {
    const node = tree.get(path);
    if (node === undefined) return;
    const name = Buffer.from([...path].map((c) => c <= last ? c : "?").join(""), "latin1");
    const content = Buffer.concat([
      path === "/" ? Buffer.of() : name,
      tree.dataOf(node) ?? Buffer.of(),
    ]);
    sum += BigInt(finishDigest(crc32(CRC32_START, content), tree.persisted(node)));
    tree.forEachChild(node, (child) => {
      if (path !== "/zookeeper") walk(`${path === "/" ? "" : path}/${child}`);
    });
  };
  walk("/");
  return BigInt.asIntN(64, sum);
}

describe("recovery while another server works in the folder", () => {
  test("keeps files that were created while it read the folder", () => {
    const disk = diskWith(new Workload(41).many(20));
    const log = disk.get("/data/version-2/log.1").slice();
    const read = disk.read.bind(disk);
    const came = ["/data/version-2/log.15", "/data/version-2/snapshot.14.tmp"];
    disk.read = (path, from, length) => {
      if (path.endsWith("log.1")) {
        for (const name of came) disk.put(name, log.subarray(0, 16));
      }
      return read(path, from, length);
    };
    open(disk);
    for (const name of came) assert.notEqual(disk.size(name), null, name);
  });
});

describe("recovery during a purge", () => {
  test("ignores an old snapshot that is removed while it is read", () => {
    const disk = newDisk();
    const opened = open(disk);
    feed(opened, new Workload(42).many(20));
    opened.settle();
    const old = "/data/version-2/snapshot.0";
    disk.put("/data/version-2/snapshot.14", disk.get(old).slice());
    const read = disk.read.bind(disk);
    disk.read = (path, from, length) => {
      if (path === old) disk.remove(path);
      return read(path, from, length);
    };
    assert.equal(open(disk).found.snapshot?.name, "snapshot.14");
    assert.equal(disk.size(old), null);
  });
});

describe("data folders", () => {
  const isDataDir = (part: string) => (error: unknown): boolean =>
    isFault(error, "DATA_DIR") && error.message.includes(part);

  test("are reported as missing if they may not be created", () => {
    assert.throws(() => open(newDisk(), { dataDirAutocreate: false }), isDataDir("Missing"));
  });

  test("must be writable", () => {
    const disk = diskWith([]);
    disk.isReadOnly = true;
    assert.throws(() => open(disk), isDataDir("Cannot write"));
    const none = newDisk();
    none.isReadOnly = true;
    assert.throws(() => open(none), isDataDir("Unable to create"));
  });

  test("are the same if only their slashes differ", () => {
    const disk = diskWith(new Workload(27).many(3));
    const { found, store } = open(disk, { dataLogDir: "//data//" });
    assert.deepEqual([found.lastZxid, store.dirs.logs], [3n, store.dirs.snapshots]);
  });

  test("are refused if they are swapped", () => {
    const disk = diskWith(new Workload(1).many(3));
    const swapped = { dataDir: "/other", dataLogDir: "/data" };
    assert.throws(() => open(disk, swapped), isDataDir("dataLogDir has snapshot files"));
    disk.remove("/data/version-2/snapshot.0");
    assert.throws(() => open(disk, { dataLogDir: "/logs" }), isDataDir("dataDir has log files"));
  });

  test("may be separate for logs and snapshots", () => {
    const work = new Workload(9);
    const settings = { dataLogDir: "/logs" };
    const disk = diskWith(work.many(10), settings);
    assert.deepEqual(disk.list("/logs/version-2"), ["log.1"]);
    assert.deepEqual(disk.list("/data/version-2"), ["snapshot.0", "zkpeer.mark"]);
    assert.equal(describeTree(open(disk, settings).found.tree), describeTree(work.tree));
  });
});
