// Which files count as missing while a server runs (storage.md 8.2). Whole servers are in
// system/peer/removed_files_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { NeededFiles } from "../../lib/server/store/needed_files.ts";
import { breakDisk, DISK_FAULT } from "../backup/folders.ts";
import { newDisk } from "../support/data/store_open.ts";
import { bytes } from "../support/data/tree_txns.ts";

const DIRS = { snapshots: "/data", logs: "/logs" };
const pathOf = (name) => `${name.startsWith("log") ? DIRS.logs : DIRS.snapshots}/${name}`;
/** Each byte after the header of a log differs from the others. */
const CONTENT = Uint8Array.of(...bytes("ZKLG"), ...Array(96).keys());
const NAMES = ["log.3", "log.8", "snapshot.5", "myid", "pair", "acceptedEpoch", "currentEpoch"];

/** A member that has read snapshot.5, log.1 up to zxid 5, log.3 up to 7, and writes to log.8. */
class Folders {
  disk = newDisk();
  openLog = pathOf("log.8");
  needed = new NeededFiles(this.disk, () => this.openLog, () => [pathOf("pair")]);

  constructor() {
    for (const name of ["log.1", ...NAMES]) this.disk.put(pathOf(name), CONTENT);
    const logs = [["log.1", 5n], ["log.3", 7n], ["log.8", 9n]]
      .map(([name, lastZxid]) => ({ path: pathOf(name), size: 100, lastZxid }));
    this.needed.recovered({ path: pathOf("snapshot.5"), size: 100, zxid: 5n }, logs);
    this.needed.includeMyid("/data");
    for (const name of ["acceptedEpoch", "currentEpoch"]) {
      this.disk.put(pathOf(name), bytes("12"));
      this.needed.savingEpoch("/data", name, 12n)();
    }
  }

  remove(...names) {
    for (const name of names) this.disk.remove(pathOf(name));
  }

  takeSnapshot(zxid) {
    const path = pathOf(`snapshot.${zxid}`);
    this.disk.put(path, CONTENT);
    this.needed.snapshotTaken({ path, size: 100, tail: CONTENT.slice(-32) }, zxid);
  }

  /** `meanwhile` happens when the folders are listed, and before a file is looked at. */
  missing(meanwhile = () => {}) {
    const looks = [];
    this.needed.findMissing(DIRS, (missing, listing) => looks.push({ missing, listing }));
    this.disk.run(2);
    meanwhile(this);
    this.disk.run();
    assert.equal(looks.length, 1);
    this.listing = looks[0].listing;
    return looks[0].missing.map(({ path }) => path.split("/")[2]);
  }
}

describe("a file", () => {
  const flip = (at) => (old) => old.with(at, 255);
  const longer = (old) => Uint8Array.of(...old, 0);
  const text = (content) => () => bytes(content);
  const ROWS = [
    ["snapshot.5", "is an exact copy", (old) => old, false],
    ["snapshot.5", "is longer", longer, true],
    ["snapshot.5", "has another last byte", flip(99), true],
    ["snapshot.5", "differs 32 bytes before its end", flip(68), true],
    ["snapshot.5", "differs only before that", flip(67), false],
    ["log.3", "has padding after its last record", longer, false],
    ["log.3", "is cut", (old) => old.slice(0, -1), true],
    ["log.3", "is empty", text(""), true],
    ["log.3", "has a part of its header", text("ZKL"), true],
    ["log.3", "has zeros for its header", (old) => old.slice().fill(0, 0, 4), true],
    ["log.3", "has another last record", flip(99), true],
    ["log.1", "is empty, but the snapshot has its txns", text(""), false],
    ["currentEpoch", "has its number in a line with spaces", text(" 12 \r\n13"), false],
    ["currentEpoch", "has another number", text("1"), true],
    ["acceptedEpoch", "is empty", text(""), true],
    ["myid", "has another id", text("7"), false],
    ["pair", "has other bytes", text("7"), false],
  ];
  for (const [name, what, change, isMissing] of ROWS) {
    it(`${name} that ${what} is ${isMissing ? "missing" : "not missing"}`, () => {
      const folders = new Folders();
      folders.disk.put(pathOf(name), change(folders.disk.get(pathOf(name))));
      assert.deepEqual(folders.missing(), isMissing ? [name] : []);
    });
  }

  const FAULTS = [
    ["whose size cannot be read is not missing", "size", DISK_FAULT, []],
    ["whose bytes cannot be read is not missing", "read", DISK_FAULT, []],
    [
      "whose folder is a file is missing",
      "size",
      new Fault("DISK", "", { system: "ENOTDIR" }),
      NAMES,
    ],
  ];
  for (const [claim, call, fault, names] of FAULTS) {
    it(claim, () => {
      const folders = new Folders();
      breakDisk(folders.disk, call, /./, fault);
      assert.deepEqual(folders.missing(), names);
    });
  }
});

describe("of files that are all gone", () => {
  const without = (...names) => NAMES.filter((name) => !names.includes(name));
  const [OLD, LOGS] = [["snapshot.5", "log.3"], ["log.3", "log.8"]];
  const nothing = () => {};
  const saving = ({ needed }) => void needed.savingEpoch("/data", "currentEpoch", 13n);
  const closeAndSnap = (folders) => (folders.openLog = null, folders.takeSnapshot(9n));
  const readNothing = ({ needed }) => needed.recovered(null, []);
  const ROWS = [
    ["all that a start needs are missing", nothing, NAMES],
    [
      "a log with a txn after a new snapshot is missing",
      (f) => f.takeSnapshot(6n),
      without(OLD[0]),
    ],
    ["no file is missing that a new snapshot replaces", (f) => f.takeSnapshot(7n), without(...OLD)],
    ["the open log is missing even then", (f) => f.takeSnapshot(9n), without(...OLD)],
    ["a closed one is not", closeAndSnap, without(...OLD, ...LOGS)],
    ["no log is missing after a leader's snapshot", (f) => f.needed.forgetLogs(), without(...LOGS)],
    ["none is missing that a later recovery did not read", readNothing, without(...OLD, ...LOGS)],
    ["an epoch file is not missing while it is written", saving, without("currentEpoch")],
  ];
  for (const [claim, happen, names] of ROWS) {
    for (const isDuring of [false, true]) {
      it(`${claim}${isDuring ? ", also if that happens during the look" : ""}`, () => {
        const folders = new Folders();
        folders.remove("log.1", ...NAMES);
        if (!isDuring) happen(folders);
        assert.deepEqual(folders.missing(isDuring ? happen : nothing), names);
      });
    }
  }
});

describe("a log whose name leads to another inode", () => {
  const ROWS = [
    ["is missing if it is the open one", () => true, ["log.8"]],
    ["is not missing if it was closed meanwhile", (folders) => (folders.openLog = null, true), []],
    ["is not assumed if the disk denies it", () => false, []],
  ];
  for (const [claim, isReplaced, names] of ROWS) {
    it(claim, () => {
      const folders = new Folders();
      folders.disk.isReplaced = (path, done) => {
        assert.equal(path, pathOf("log.8"));
        done(isReplaced(folders));
      };
      assert.deepEqual(folders.missing(), names);
    });
  }
});

it("an open log with other last bytes is missing, although it has its inode", () => {
  const folders = new Folders();
  folders.disk.isReplaced = (_, done) => done(false);
  folders.disk.put(pathOf("log.8"), CONTENT.with(99, 255));
  assert.deepEqual(folders.missing(), ["log.8"]);
});

it("a server without a snapshot needs every log, also a short one, and no myid that it never had", () => {
  const disk = newDisk();
  const needed = new NeededFiles(disk, () => null, () => []);
  disk.put("/logs/log.0", CONTENT);
  needed.recovered(null, [{ path: "/logs/log.0", size: 16, lastZxid: 0n }]);
  needed.includeMyid("/data");
  const looks = [];
  for (const at of [16, 15]) {
    disk.put("/logs/log.0", CONTENT.with(at, 255));
    needed.findMissing(DIRS, (missing) => looks.push(missing.map(({ kind }) => kind)));
    disk.run();
  }
  assert.deepEqual([looks, needed.epoch("currentEpoch")], [[[], ["log"]], null]);
});

it("an epoch counts from the moment at which it is given to the disk", () => {
  const { needed } = new Folders();
  needed.savingEpoch("/data", "acceptedEpoch", 13n);
  assert.deepEqual([needed.epoch("acceptedEpoch"), needed.epoch("currentEpoch")], [13n, 12n]);
});

it("a look gives the names of both folders, or none if one cannot be read", () => {
  const folders = new Folders();
  folders.missing();
  for (const dir of Object.values(DIRS)) {
    assert.deepEqual(folders.listing.list(dir), folders.disk.list(dir));
    const broken = new Folders();
    breakDisk(broken.disk, "list", new RegExp(dir), DISK_FAULT);
    assert.deepEqual([broken.missing(), broken.listing], [[], null]);
  }
});
