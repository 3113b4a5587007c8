// The steps by which a running server writes missing files anew (storage.md 8.2), on a store that
// only records them. Whole servers are in system/peer/removed_files_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { FileKeeper } from "../../lib/server/store/file_keeper.ts";
import { snapshotBytes } from "../../lib/server/store/space_watch.ts";
import { BUG, DISK_FAULT } from "../backup/folders.ts";
import { newDisk, treeAfter } from "../support/data/store_open.ts";
import { bytes } from "../support/data/tree_txns.ts";

const ROOM = snapshotBytes(treeAfter([])) + (1 << 20);
const LOG_BYTES = 1000;
const SNAPSHOT_STEPS = "foreign folders probe close snapshot";

function neededOf(name) {
  const kind = name.endsWith("Epoch") ? "epoch" : name.split(".")[0];
  return { kind, name, path: `/d/${name}`, end: { size: LOG_BYTES }, bytes: bytes("7") };
}

/** A server at zxid 9, whose open log is log.8. A step that ends well brings its files back. */
class Server {
  disk = newDisk();
  steps = [];
  notes = [];
  /** By the name of a step: its fault, or `waits` if the test ends it by `waiting`. */
  outcomes = {};
  waiting = null;
  listing = {};
  seenWhole = 0;
  history = {
    dirs: { snapshots: "/d", logs: "/d" },
    tree: Object.assign(treeAfter([]), { lastZxid: 9n }),
    commit: { path: "/d/log.8", appended: 9n, finishFile: (done) => this.step("close", done) },
    epochs: { writeAgain: (name, epoch, done) => this.step(`${name}=${epoch}`, done, name) },
  };
  store = {
    foreignFiles: {
      find: (_disk, _dirs, spoiled) => (this.stepNow("foreign"), this.foreignFile?.(spoiled)),
      seenWhole: () => this.seenWhole++,
    },
    history: () => this.history,
    claimFolders: () => this.stepNow("folders"),
    takeSnapshot: (done) =>
      this.step(
        "snapshot",
        (fault) => {
          if (fault === null) this.disk.put("/d/snapshot.9", bytes(""));
          done(fault ?? { path: "/d/snapshot.9", zxid: 9n });
        },
        "snapshot",
        "log",
      ),
    trimSetAside: (zxid) => this.stepNow(`trim=${zxid}`),
    pauseLog: () => (this.steps.push("pause"), () => this.steps.push("resume")),
  };

  constructor(missing, present = "") {
    const { disk } = this;
    this.lose(missing);
    disk.makeDir("/d");
    for (const name of present.match(/\S+/g) ?? []) disk.put(`/d/${name}`, bytes(""));
    const [flush, replaceNow] = [disk.flush.bind(disk), disk.replaceNow.bind(disk)];
    disk.flush = (path, done) => flush(path, () => this.step("probe", done));
    disk.replaceNow = (path, content) => {
      this.stepNow(path.slice(3), path.slice(3));
      replaceNow(path, content);
    };
    const needed = {
      findMissing: (_, done) => disk.later("list", ["/d"], () => done(this.missing, this.listing)),
      epoch: (name) => ({ acceptedEpoch: 4n, currentEpoch: 3n })[name],
    };
    const note = (level, area, _, facts) => this.notes.push({ line: `${level} ${area}`, ...facts });
    this.keeper = new FileKeeper({ disk, note }, needed, this.store);
  }

  lose(names) {
    this.missing = (names.match(/\S+/g) ?? []).map(neededOf);
  }

  step(name, done, ...mends) {
    const end = (fault = null) => {
      const isBack = (file) => fault === null && mends.some((start) => file.name.startsWith(start));
      this.missing = this.missing.filter((file) => !isBack(file));
      done(fault);
    };
    this.steps.push(name);
    if (this.outcomes[name] === "waits") this.waiting = end;
    else end(this.outcomes[name]);
  }

  stepNow(name, ...mends) {
    this.step(name, (fault) => {
      if (fault !== null) throw fault;
    }, ...mends);
  }

  /** Lets the disk work, and returns the steps since the last call. */
  settle() {
    this.disk.run();
    return this.steps.splice(0).join(" ");
  }

  look() {
    this.calls = [];
    this.keeper.look(() => this.calls.push("looked"), () => this.calls.push("ended"));
    return this.settle();
  }

  lines = () => this.notes.splice(0).map(({ line }) => line).join(", ");
}

describe("a server writes", () => {
  const ROWS = [
    ["a snapshot for a missing one", "snapshot.5", `${SNAPSHOT_STEPS} trim=9`],
    ["a snapshot for a missing log", "log.3", `${SNAPSHOT_STEPS} trim=9`],
    ["only myid for that file", "myid", "folders myid"],
    ["only the pair for that file", "pair", "folders pair"],
    ["only the accepted epoch for that file", "acceptedEpoch", "folders acceptedEpoch=4"],
    ["only the current epoch for that file", "currentEpoch", "folders currentEpoch=3"],
    [
      "myid first, and the epochs and the pair last",
      "pair currentEpoch acceptedEpoch log.8 myid",
      "foreign folders myid probe close snapshot trim=9 acceptedEpoch=4 currentEpoch=3 pair",
    ],
  ];
  for (const [what, missing, steps] of ROWS) {
    it(what, () => {
      const server = new Server(missing);
      const { keeper } = server;
      assert.deepEqual([server.look(), server.lines()], [steps, "warn store, info store"]);
      assert.deepEqual([keeper.problem, keeper.attempts, keeper.areLogsBroken], [null, 0, false]);
      assert.deepEqual(server.calls, ["looked", "ended"]);
      assert.deepEqual([server.look(), server.lines()], ["", ""]);
    });
  }

  it("the former bytes into myid, and none into the pair", () => {
    const server = new Server("myid pair");
    server.look();
    assert.deepEqual([server.disk.get("/d/myid"), server.disk.size("/d/pair")], [bytes("7"), 0]);
  });
});

describe("a look", () => {
  const ROWS = [
    ["that misses nothing tells which files are ours", "", () => {}, 1],
    ["that could not list the folders does not", "", (server) => server.listing = null, 0],
    ["does not count without a history", "log.3", (server) => server.history = null, 0],
    ["does not count after an interruption", "log.3", ({ keeper }) => keeper.interrupt(), 0],
  ];
  for (const [claim, missing, meanwhile, seenWhole] of ROWS) {
    it(claim, () => {
      const [server, calls] = [new Server(missing), []];
      server.keeper.look(() => calls.push("looked"), () => calls.push("ended"));
      meanwhile(server);
      assert.deepEqual([server.settle(), server.lines(), server.seenWhole], ["", "", seenWhole]);
      assert.deepEqual([calls, server.keeper.problem], [["looked", "ended"], null]);
    });
  }

  it("ends at once while the store has no history", () => {
    const server = Object.assign(new Server("log.3"), { history: null });
    assert.deepEqual([server.look(), server.calls], ["", ["looked", "ended"]]);
  });

  it("begins no second attempt beside one that is under way", () => {
    const server = Object.assign(new Server("log.3"), { outcomes: { snapshot: "waits" } });
    for (const _ of [1, 2]) server.keeper.look(() => {});
    assert.deepEqual([server.settle(), server.look()], [SNAPSHOT_STEPS, ""]);
    assert.deepEqual([server.calls, server.keeper.attempts], [["looked", "ended"], 1]);
    assert.match(server.keeper.problem, /, and it is writing them anew$/);
  });

  it("names ten missing files, and counts all", () => {
    const names = Array.from({ length: 11 }, (_, at) => `log.${at}`);
    const server = new Server(names.join(" "));
    server.look();
    const [{ files, count }] = server.notes;
    assert.deepEqual([files.split(" "), count], [names.slice(0, 10).map((n) => `/d/${n}`), 11]);
  });

  it("follows when a new log has found no folder, if that can be made", () => {
    const server = Object.assign(new Server("pair"), { outcomes: { folders: DISK_FAULT } });
    assert.deepEqual([server.keeper.makeFolders(), server.settle()], [false, "folders"]);
    server.outcomes = {};
    assert.deepEqual([server.keeper.makeFolders(), server.settle()], [
      true,
      "folders folders pair",
    ]);
  });
});

describe("the room for a snapshot", () => {
  const [WRITES, REFUSES] = [`${SNAPSHOT_STEPS} trim=9`, "foreign folders pause"];
  const UNPROBED = WRITES.replace("probe ", "");
  const ROWS = [
    ["is assumed if the disk does not tell", "log.3", null, WRITES],
    ["is there with one more MiB for the log", "log.3", ROOM, WRITES],
    ["is not there with a byte less", "log.3", ROOM - 1, REFUSES],
    ["includes the removed open log, without a probe", "log.3 log.8", ROOM - LOG_BYTES, UNPROBED],
    ["includes no more than that log", "log.8", ROOM - LOG_BYTES - 1, REFUSES],
    ["does not include that log from another folder", "log.8", ROOM - 1, REFUSES, "/logs"],
  ];
  for (const [claim, missing, freeBytes, steps, logs = "/d"] of ROWS) {
    it(claim, () => {
      const server = new Server(missing);
      server.disk.free = (dir) => dir === "/d" ? freeBytes : Infinity;
      server.history.dirs.logs = logs;
      assert.equal(server.look(), steps);
      assert.equal(/a snapshot needs about [^(;]*$/.test(server.keeper.problem), steps === REFUSES);
      assert.equal(server.disk.size("/d/.zkpeer-room"), null);
    });
  }
});

describe("an attempt", () => {
  const ALL = "log.3 myid pair acceptedEpoch currentEpoch";
  const STEPS = "folders myid probe close snapshot trim=9 acceptedEpoch=4 currentEpoch=3 pair";
  for (const step of STEPS.split(" ")) {
    it(`ends when the step ${step} fails, and pauses the log`, () => {
      const server = Object.assign(new Server(ALL), { outcomes: { [step]: DISK_FAULT } });
      assert.equal(server.look(), `foreign ${STEPS.split(step)[0]}${step} pause`);
      assert.deepEqual([server.lines(), server.seenWhole], ["warn store, error store", 0]);
      assert.deepEqual([server.keeper.isLogPaused, server.calls.length], [true, 2]);
      assert.match(server.keeper.problem, /cannot write them anew: input\/output error$/);
    });
  }

  it("writes nothing over another's data, and names that file only in the log", () => {
    const server = new Server("log.3");
    server.foreignFile = ([path]) => ({ path });
    assert.equal(server.look(), "foreign pause");
    assert.match(server.notes[1].why, /did not write \(\/d\/log\.3\); a restart begins/);
    assert.match(server.keeper.problem, /: the folder has data that this server did not write$/);
  });

  it("goes on if it cannot look for another's data", () => {
    const server = Object.assign(new Server("log.3"), { outcomes: { foreign: DISK_FAULT } });
    assert.equal(server.look(), `${SNAPSHOT_STEPS} trim=9`);
  });

  it("does not take a bug for a fault of the disk", () =>
    assert.throws(
      () => Object.assign(new Server("pair"), { outcomes: { folders: BUG } }).look(),
      BUG,
    ));

  it("is repeated at each look, and logs each kind of failure once", () => {
    const server = new Server("log.3");
    const full = new Fault("DISK_FULL", "no room for /d/probe here");
    const looks = [DISK_FAULT, DISK_FAULT, full].map((probe) => {
      server.outcomes = { probe };
      return [server.look().endsWith("pause"), server.lines(), server.keeper.attempts];
    });
    assert.deepEqual(looks, [[true, "warn store, error store", 1], [false, "", 2], [
      false,
      "error store",
      3,
    ]]);
    assert.match(server.keeper.problem, /: no room for a file here$/);
    server.outcomes = {};
    assert.equal(server.look(), "foreign folders probe resume close snapshot trim=9");
    assert.deepEqual([server.lines(), server.keeper.isLogPaused], ["info store", false]);
  });

  it("has not failed if the end of a role cancels its snapshot", () => {
    const server = new Server("log.3");
    server.outcomes = { snapshot: new Fault("PROTOCOL", "cancelled") };
    assert.deepEqual([server.look(), server.lines()], [SNAPSHOT_STEPS, "warn store"]);
    assert.match(server.keeper.problem, /it is writing them anew$/);
  });

  it("takes its snapshot only when the tree has all txns of the closed log", () => {
    const server = new Server("log.3");
    const { keeper, history: { tree } } = server;
    tree.lastZxid = 7n;
    assert.equal(keeper.awaitsTree, false);
    assert.deepEqual([server.look(), server.calls], ["foreign folders probe close", ["looked"]]);
    tree.lastZxid = 8n;
    keeper.goOn();
    assert.deepEqual([server.settle(), keeper.awaitsTree], ["", true]);
    [tree.lastZxid, server.outcomes.snapshot] = [9n, "waits"];
    assert.deepEqual([server.look(), keeper.awaitsTree, server.look()], ["snapshot", false, ""]);
  });

  for (const step of ["probe", "snapshot"]) {
    it(`takes no further step if it is interrupted during its ${step}`, () => {
      const server = Object.assign(new Server(ALL), { outcomes: { [step]: "waits" } });
      server.look();
      server.keeper.interrupt();
      server.waiting();
      assert.deepEqual([server.settle(), server.calls], ["", ["looked", "ended"]]);
    });
  }
});

describe("after a failure", () => {
  function failed(missing) {
    const server = Object.assign(new Server(missing), { outcomes: { folders: DISK_FAULT } });
    server.look();
    server.lines();
    server.lose("");
    return Object.assign(server, { outcomes: {} });
  }

  it("a snapshot that is back ends the problem, and the pause of the log", () => {
    const server = failed("snapshot.5");
    assert.deepEqual([server.look(), server.lines()], ["resume", "info store"]);
    assert.equal(server.keeper.problem, null);
  });

  it("a hole in the logs is mended even if no log is needed any more", () => {
    const server = failed("log.3");
    assert.equal(server.keeper.areLogsBroken, true);
    assert.equal(server.look(), "foreign folders probe resume close snapshot trim=9");
  });

  it("a leader's data ends that need, and the attempt", () => {
    const server = failed("log.3");
    server.keeper.reset();
    assert.deepEqual([server.settle(), server.look(), server.keeper.problem], ["resume", "", null]);
    server.lose("log.3");
    server.outcomes = { snapshot: "waits" };
    server.look();
    assert.match(server.keeper.problem, /it is writing them anew$/);
    server.keeper.reset();
    assert.deepEqual(server.calls, ["looked", "ended"]);
  });

  it("a member's log goes on", () => {
    const server = Object.assign(new Server("pair"), { outcomes: { folders: DISK_FAULT } });
    server.store.pauseLog = () => null;
    assert.deepEqual([server.look(), server.keeper.isLogPaused], ["folders", false]);
  });
});

describe("beside the new snapshot", () => {
  // Meanwhile, the server has begun a log, and appended up to zxid 0xb.
  const ROWS = [
    ["a spoiled snapshot is renamed", "snapshot.5", "snapshot.5", true],
    ["a spoiled snapshot is renamed beside other losses", "snapshot.5 log.3", "snapshot.5", true],
    ["an older snapshot stays", "snapshot.5 log.3", "snapshot.2", false],
    ["a log stays if none is missing", "snapshot.5", "log.3", false],
    ["a log beside a hole is renamed", "log.3", "log.8", true],
    ["a log that begins with the last closed txn is renamed", "log.3", "log.9", true],
    ["the log that was begun meanwhile stays", "log.3", "log.a", false],
    ["a log that begins with the newest txn stays", "log.3", "log.b", false],
    ["a log from beyond that txn is renamed", "log.3", "log.c", true],
    ["a copy of the new log is renamed", "log.3", "log.a.bak", true],
  ];
  for (const [claim, missing, name, isRenamed] of ROWS) {
    it(claim, () => {
      const server = Object.assign(new Server(missing, name), { outcomes: { snapshot: "waits" } });
      server.look();
      server.history.commit.appended = 0xbn;
      server.waiting();
      const names = [isRenamed ? `before-sync-9.${name}` : name, "snapshot.9"];
      assert.deepEqual(server.disk.list("/d"), names);
    });
  }
});
