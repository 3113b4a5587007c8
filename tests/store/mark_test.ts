// What the file zkpeer.mark says, and what a start makes of it (storage.md 7.6). Whole servers are in
// peer/lost_files_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Marker, readMark, shortfall } from "../../lib/server/store/mark.ts";
import { replacedFiles, trimSetAside } from "../../lib/server/store/set_aside.ts";
import { breakDisk, DISK_FAULT } from "../backup/folders.ts";
import { Workload } from "../support/data/store_kit.ts";
import { diskWith, feed, newDisk, open, treeAfter } from "../support/data/store_open.ts";
import { createPart, openPart, txnOf } from "../support/data/tree_txns.ts";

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

describe("a standalone server on a folder without a mark", () => {
  const [MYID, EPOCH] = ["/data/myid", `${DIR}/currentEpoch`];
  const of = (sid) => BigInt.asIntN(64, BigInt(sid) << 56n) + 7n;
  const opens = (sid) => [openPart(4000), of(sid)];
  const writes = (sid) => [createPart(`/by-${sid}`), of(sid)];
  for (
    const [what, logs, files, refuses] of [
      ["a session of server 2", [[opens(1), opens(2), opens(1)]], [MYID, EPOCH], true],
      ["a session of server 200", [[opens(1)], [opens(200)]], [MYID, EPOCH], true],
      ["a session of server 0", [[opens(0)]], [MYID, EPOCH], true],
      ["only sessions of server 1", [[opens(1)]], [MYID, EPOCH], false],
      ["a session of an early 3.4", [[opens(255)]], [MYID, EPOCH], false],
      ["a later log with a resumed session", [[opens(2)], [writes(2)]], [MYID, EPOCH], false],
      ["no myid, as in a copy", [[opens(2)]], [EPOCH], false],
      ["no currentEpoch", [[opens(2)]], [MYID], false],
      ["no log, as after a restore", [], [MYID, EPOCH], false],
    ]
  ) {
    it(`${refuses ? "refuses" : "starts"} with ${what}`, () => {
      const disk = diskWith([]);
      let zxid = 0n;
      for (const log of logs) {
        const opened = open(disk);
        feed(opened, log.map(([part, session]) => txnOf(part, { zxid: ++zxid, session })));
        opened.store.settle(assert.ifError);
        opened.settle();
      }
      if (disk.size(`${DIR}/zkpeer.mark`) !== null) disk.remove(`${DIR}/zkpeer.mark`);
      for (const path of files) disk.replaceNow(path, new TextEncoder().encode("0"));
      if (refuses) assert.throws(() => open(disk, ALONE), /would stand alone/);
      else assert.equal(open(disk, ALONE).found.lastZxid, zxid);
    });
  }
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

  it("counts after a crash at any step of saving a new epoch", () => {
    for (let steps = 0, isSaved = false; !isSaved; steps++) {
      const { store, disk } = open(closed(), MEMBER);
      store.saveEpoch("currentEpoch", 1n, () => isSaved = true);
      disk.run(steps);
      assert.equal(readMark(disk.kill(), DIRS)?.zxid, 20n, `after ${steps} steps`);
    }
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

const [E1, E2, E3] = [1n << 32n, 2n << 32n, 3n << 32n];

/** A folder with the identity `here`. */
function folderWith(files) {
  const disk = Object.assign(newDisk(), { identity: () => "here" });
  disk.makeDir(DIR);
  for (const [name, text] of Object.entries(files)) put(disk, name, text);
  return disk;
}

describe("the file of a mark", () => {
  const TEXT = markText(0x1f, "member", 12);
  const MARK = { zxid: 0x1fn, earlier: [], epoch: 12n, by: "member", runningIn: null };
  const LOG = { "log.1": "" };
  const ROWS = [
    ["has a zxid, an epoch and its writer", TEXT, {}, {}],
    ["may have earlier marks", `${TEXT}earlier=0x1 0x1a 0x1b\n`, {}, {
      earlier: [1n, 0x1an, 0x1bn],
    }],
    ["may have lines of a later release", `${TEXT}other=1\n`, {}, {}],
    ["does not count without its last line", TEXT.slice(0, -1), {}, null],
    ["does not count after other text", `x${TEXT}`, {}, null],
    ["does not count with an unknown writer", markText(1, "java"), {}, null],
    ["counts in its epoch", TEXT, { currentEpoch: "12" }, {}],
    ["does not count in a later epoch", TEXT, { currentEpoch: "13" }, null],
    ["counts beside a damaged epoch file", TEXT, { currentEpoch: "x" }, {}],
    ["counts beside a log", TEXT, LOG, {}],
    ["counts in the folder where it ran", `${TEXT}running=here\n`, LOG, { runningIn: "here" }],
    ["does not count in a copy with a log", `${TEXT}running=there\n`, LOG, null],
    ["counts in a copy without a log", `${TEXT}running=there\n`, {}, { runningIn: "there" }],
  ];
  for (const [claim, text, files, facts] of ROWS) {
    it(claim, () => {
      const disk = folderWith({ "zkpeer.mark": text, ...files });
      assert.deepEqual(readMark(disk, DIRS), facts && { ...MARK, ...facts });
    });
  }

  it("counts on a disk that cannot tell a copy", () => {
    for (const identity of [undefined, () => null]) {
      const disk = folderWith({ "zkpeer.mark": `${TEXT}running=there\n`, ...LOG });
      assert.equal(readMark(Object.assign(disk, { identity }), DIRS).zxid, 0x1fn);
    }
  });
});

describe("files beside a mark of zxid 9, with an earlier one of 4,", () => {
  const ROWS = [
    ["are whole if they end there", "member", 9n, null, /^null$/],
    ["are short if they end before", "member", 8n, null, /end at zxid 0x8, .* at least 0x9$/],
    ["are short if they have nothing", "standalone", null, null, /end at zxid 0x0,/],
    ["are short if they skip the mark", "member", E1, 9n, /none has zxid 0x9$/],
    ["are short if they skip the earlier one", "member", E1, 4n, /none has zxid 0x4$/],
    ["are short during a sync, wherever they end", "empty", E1, null, /no leader has replaced/],
  ];
  for (const [claim, by, lastZxid, lacked, why] of ROWS) {
    it(claim, () => {
      const found = { lastZxid, lacks: (zxid) => zxid === lacked };
      assert.match(`${shortfall({ zxid: 9n, earlier: [4n], by }, found)}`, why);
    });
  }
});

describe("a running server's mark", () => {
  /** `marks()` lets the disk work, and gives the marks that were written since its last call. */
  function running(text, by = "member", files = {}) {
    const disk = folderWith({ ...files, ...text && { "zkpeer.mark": text } });
    const [written, notes, replaceNow] = [[], [], disk.replaceNow.bind(disk)];
    disk.replaceNow = (path, bytes) => {
      written.push(new TextDecoder().decode(bytes));
      replaceNow(path, bytes);
    };
    const marker = new Marker(disk, DIRS, by, (...line) => notes.push(line));
    marker.read();
    return { disk, marker, notes, marks: () => (disk.run(), written.splice(0)) };
  }
  const member = (zxid, epoch = 0, more = "") => markText(zxid, "member", epoch) + more;
  const alone = (zxid, more = "") => markText(zxid, "standalone") + more;
  const [AT_5, EMPTY, HERE] = [member(5), markText(5, "empty"), "running=here\n"];
  const THIRD = member(E3 + 1n, 3, "earlier=0x100000004 0x200000004\n");
  const ROWS = [
    ["is not written for an empty folder", null, (m) => m.raise(0n, 0n), []],
    ["is written after the first txn", null, (m) => m.raise(1n, 9n), [member(1)]],
    ["stays if it is in the newest file", AT_5, (m) => m.raise(9n, 5n), []],
    ["stays until the newest file is durable", AT_5, (m) => m.raise(6n, 7n), []],
    ["rises when that file is durable", AT_5, (m) => m.raise(7n, 7n), [member(7)]],
    ["rises to all that is durable", AT_5, (m) => m.raise(9n, 7n), [member(9)]],
    ["has one write at a time", AT_5, (m) => [7n, 8n].map((z) => m.raise(z, z)), [member(7)]],
    ["replaces that of another kind of server", alone(5), (m) => m.raise(5n, 1n), [AT_5]],
    ["replaces it also without a txn", alone(0), (m) => m.raise(-1n, 1n), [member(0)]],
    ["gets a saved epoch", AT_5, (m) => (m.enterEpoch(2n), m.raise(5n, 1n)), [member(5, 2)]],
    ["keeps the last of an earlier epoch", AT_5, (m) => m.raise(E1, E1), [
      member(E1, 1, "earlier=0x5\n"),
    ]],
    ["keeps the earlier ones as it rises", THIRD, (m) => m.markLast(E3 + 2n), [
      THIRD.replace("01\n", "02\n"),
    ]],
    ["stays at a stop without a new txn", AT_5, (m) => m.markLast(5n), []],
    ["says that a sync is under way", AT_5, (m) => m.keepBehind(() => {}), [EMPTY]],
    ["says that only once", EMPTY, (m) => m.keepBehind(() => {}), []],
    ["is not made for a sync", null, (m) => m.keepBehind(() => {}), []],
    ["forgets all after that sync", THIRD, (m) => m.caughtUp(), [member(0)]],
    ["falls below a cut", AT_5, (m) => m.lowerTo(4n), [member(4)]],
    ["stays at a cut", AT_5, (m) => m.lowerTo(5n), []],
    ["is not made for a cut", null, (m) => m.lowerTo(5n), []],
    ["drops the earlier ones from a cut on", THIRD, (m) => m.lowerTo(E2 + 4n), [
      member(E2 + 4n, 3, "earlier=0x100000004\n"),
    ]],
    ["rises again after a cut", AT_5, (m) => (m.lowerTo(3n), m.raise(4n, 4n)), [
      member(3),
      member(4),
    ]],
    ["begins anew after its removal", THIRD, (m) => (m.remove(), m.raise(1n, 1n)), [member(1)]],
    [
      "names the folder of a standalone server",
      null,
      (m) => m.raise(1n, 1n),
      [alone(1, HERE)],
      "standalone",
    ],
    [
      "no longer names it after a stop",
      alone(5, HERE),
      (m) => m.markLast(5n),
      [alone(5)],
      "standalone",
    ],
  ];
  for (const [claim, text, act, expected, by] of ROWS) {
    it(claim, () => {
      const { marker, marks, notes } = running(text, by);
      act(marker);
      assert.deepEqual([marks(), notes], [expected, []]);
    });
  }

  it("has the epoch that the folder had at the start", () => {
    const { marker, marks } = running(null, "member", { currentEpoch: "7" });
    marker.raise(1n, 1n);
    assert.deepEqual(marks(), [member(1, 7)]);
  });

  it("keeps the marks of the last 16 epochs", () => {
    const { marker, disk } = running(null);
    const zxids = Array.from({ length: 18 }, (_, at) => BigInt(at) * E1 + 1n);
    for (const zxid of zxids) {
      marker.raise(zxid, zxid);
      disk.run();
    }
    assert.deepEqual(readMark(disk, DIRS).earlier, zxids.slice(1, -1));
    marker.remove();
    assert.equal(readMark(disk, DIRS), null);
  });

  it("lets a sync go on only when the disk has its write, which waits for an earlier one", () => {
    const { marker, marks, disk } = running(AT_5);
    const seen = [];
    marker.raise(7n, 7n);
    marker.keepBehind(() => seen.push(readMark(disk, DIRS).by));
    assert.deepEqual([marks(), seen], [[member(7), markText(7, "empty")], ["empty"]]);
  });

  it("lets nobody go on during a write that another has begun after the same wait", () => {
    const { marker, disk } = running(AT_5);
    const seen = [];
    marker.raise(7n, 7n);
    marker.caughtUp();
    marker.whenIdle(() => seen.push(readMark(disk, DIRS).zxid));
    disk.run();
    assert.deepEqual(seen, [0n]);
  });

  it("stays if it cannot be written, and leaves no temporary file", () => {
    const { marker, disk, notes } = running(AT_5, "member", { "zkpeer.mark.tmp": "" });
    const seen = [];
    breakDisk(disk, "replaceNow", /mark/, DISK_FAULT);
    marker.raise(7n, 7n);
    marker.whenIdle(() => seen.push(disk.list(DIR), readMark(disk, DIRS).zxid));
    disk.run();
    assert.deepEqual(seen, [["zkpeer.mark"], 5n]);
    assert.deepEqual(notes.map((line) => line.toSpliced(2, 1)), [["info", "store", {
      why: DISK_FAULT.message,
    }]]);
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
