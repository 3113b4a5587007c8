// The order of the system's calls behind each promise of the disk in lib/ports.ts. The simulator
// replaces the whole disk, and a missing flush shows only after a loss of power, so only this test
// sees it.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { callsNow } from "../../lib/host/disk/calls_now.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { callsOffTheLoop } from "../../lib/host/disk/file_thread.ts";
import { SHORT_FLUSH } from "../../lib/host/disk/patience.ts";
import { pooledCallsOf } from "../../lib/host/disk/pool.ts";
import { call, runLater, runNow } from "../../lib/host/disk/steps.ts";
import { serveRequests } from "../../lib/host/disk/thread_program.ts";

const BYTE = Uint8Array.of(1);
const FOLDER = "open(folder) fsync close";

/**
 * A disk that notes its calls, in a folder that has the file `old`. A call that the event loop waits
 * for has a `!`, and a write that brings its flush has a `+`. Flushes take no time. `refuse` gives the
 * next call of a name an error.
 */
function recorded(t, mayWait, isApart = false) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-order-"));
  const [old, fresh] = [join(dir, "old"), join(dir, "new")];
  writeFileSync(old, "old");
  const [seen, refused] = [[], new Map()];
  const make = (mark, name, args) => {
    const flushes = name === "write" && args[3];
    const isFolder = name === "open" && args[0] === dir;
    seen.push(`${name}${isFolder ? "(folder)" : ""}${flushes ? "+fdatasync" : ""}${mark}`);
    const error = refused.get(name);
    if (refused.delete(name)) throw error;
    if (name === "write") return callsNow.write(...args.slice(0, 3), false);
    return name.endsWith("sync") ? undefined : callsNow[name](...args);
  };
  const calls = (name, args, ended) => {
    let outcome;
    try {
      outcome = [null, make("", name, args)];
    } catch (error) {
      outcome = [error];
    }
    turn().then(() => ended(...outcome));
  };
  const now = new Proxy({}, { get: (_, name) => (...args) => make("!", name, args) });
  const disk = new HostDisk({ mayWait, now, ...isApart ? { apart: { dir, calls } } : { calls } });
  t.after(() => {
    for (const path of [old, fresh]) disk.release(path);
    rmSync(dir, { recursive: true });
  });
  const order = () => seen.splice(0).join(" ");
  return {
    ...{ disk, dir, old, fresh, order },
    refuse: (name, code, syscall) => refused.set(name, { code, syscall }),
    /** The calls up to the moment at which `act` is told, and the fault if there is one. */
    orderOf: (act) =>
      new Promise((resolve) =>
        act((fault) => resolve(order() + (fault ? `: ${fault.message.split(":")[0]}` : "")))
      ),
  };
}

const flushOf = (name, ...lengths) => (at, done) => {
  for (const length of lengths) at.disk.write(at[name], 0, new Uint8Array(length));
  at.disk.flush(at[name], done);
};
const refusing = (name, act, syscall) => (at, done) => {
  at.refuse(name, "EIO", syscall);
  act(at, done);
};
const renaming = (at, done) => {
  at.disk.write(at.old, 0, BYTE);
  at.disk.rename(at.old, at.fresh, done);
};
const MIB = 1 << 20;

/** Each row has its acts, and the calls of the last act: for a member, and for a standalone server. */
const ASYNCHRONOUS = [
  [
    "the first flush of a new file also flushes its name",
    [flushOf("fresh", 1)],
    `open open write fdatasync ${FOLDER}`,
    `open open write! fdatasync ${FOLDER}`,
  ],
  [
    "the second flush of a new file does not flush its name again",
    [flushOf("fresh", 1), flushOf("fresh", 1)],
    "write+fdatasync",
    "write! fdatasync!",
  ],
  ["a new file without bytes gets a durable name", [flushOf("fresh")], `open open ${FOLDER}`],
  [
    "a write to an old file is flushed",
    [flushOf("old", 1)],
    "open write+fdatasync",
    "open write! fdatasync!",
  ],
  [
    "one flush follows the last of two writes",
    [flushOf("old", 1, 1)],
    "open write write+fdatasync",
    "open write! write! fdatasync!",
  ],
  ["a file that has not changed is not flushed again", [flushOf("old", 1), flushOf("old")], ""],
  [
    "a write that is told by itself does not take the flush along",
    [(at, done) => {
      at.disk.write(at.old, 0, BYTE, () => {});
      at.disk.flush(at.old, done);
    }],
    "open write fdatasync",
    "open write fdatasync!",
  ],
  [
    "a write that no call follows is made all the same",
    [(at, done) => {
      at.disk.write(at.old, 0, BYTE);
      const look = () => readFileSync(at.old)[0] === 1 ? done(null) : turn().then(look);
      look();
    }],
    "open write",
    "open write!",
  ],
  [
    "the loop waits for a flush up to its limit",
    [flushOf("old", SHORT_FLUSH + 1), flushOf("old", SHORT_FLUSH)],
    "write+fdatasync",
    "write! fdatasync!",
  ],
  [
    "the loop does not wait for a flush beyond its limit",
    [flushOf("old", SHORT_FLUSH, 1)],
    "open write write+fdatasync",
    "open write! write! fdatasync",
  ],
  [
    "the loop waits for a write of 2 MiB",
    [flushOf("old", 2 * MIB)],
    "open write+fdatasync",
    "open write! fdatasync",
  ],
  [
    "the loop does not wait for a longer write",
    [flushOf("old", 2 * MIB + 1)],
    "open write+fdatasync",
  ],
  [
    "the loop does not wait for two flushes in a row",
    [(at, done) => flushOf("old", 1)(at, () => flushOf("old", 1)(at, done))],
    "open write+fdatasync write+fdatasync",
    "open write! fdatasync! write! fdatasync",
  ],
  [
    "a new length is flushed",
    [(at, done) => {
      at.disk.resize(at.old, 9);
      at.disk.flush(at.old, done);
    }],
    "open ftruncate fdatasync",
    "open ftruncate fdatasync!",
  ],
  [
    "a rename comes between the flushes of the file and of the folder",
    [renaming],
    `open write fdatasync rename ${FOLDER} close`,
    `open write! fdatasync rename ${FOLDER} close`,
  ],
  [
    "a file whose flush fails is not renamed",
    [refusing("fdatasync", renaming)],
    "open write fdatasync close: flushing failed",
    "open write! fdatasync close: flushing failed",
  ],
  [
    "a rename that fails is told",
    [refusing("rename", (at, done) => at.disk.rename(at.old, "x", done))],
    "open rename close: renaming to x failed",
  ],
  [
    "a failed flush of a new file is not hidden by the flush of its name",
    [refusing("fdatasync", flushOf("fresh", 1))],
    "open open write fdatasync: flushing failed",
    "open open write! fdatasync: flushing failed",
  ],
  [
    "a failed flush of the folder is told",
    [refusing("fsync", flushOf("fresh"))],
    `open open ${FOLDER}: flushing the folder failed`,
  ],
  [
    "a write that has failed in its flush says so",
    [refusing("write", flushOf("old", 3 * MIB), "fdatasync")],
    "open write+fdatasync: flushing failed",
  ],
  [
    "a file that cannot be opened is not created anew",
    [refusing("open", flushOf("old", 1))],
    "open: opening failed",
  ],
  [
    "no call follows a failed one",
    [refusing("write", flushOf("old", 1)), flushOf("old", 1)],
    ": writing failed",
  ],
  [
    "a released file is closed, and its fault is forgotten",
    [refusing("write", flushOf("old", 1)), (at, done) => {
      at.disk.release(at.old);
      flushOf("old", 1)(at, done);
    }],
    "close open write+fdatasync",
    "close open write! fdatasync!",
  ],
  ["a discarded file needs no flush", [(at, done) => at.disk.discard(at.old, done)], "rm"],
];

const PLACES = [
  ["on the disk of a member", false, false],
  ["on the disk of a standalone server", true, false],
  ["in a folder that a standalone server must not wait for", true, true],
];

for (const [place, mayWait, isApart] of PLACES) {
  describe(place, () => {
    for (const [name, acts, ofMember, ofStandalone = ofMember] of ASYNCHRONOUS) {
      it(name, async (t) => {
        const at = recorded(t, mayWait, isApart);
        let order;
        for (const act of acts) order = await at.orderOf((done) => act(at, done));
        assert.equal(order, mayWait && !isApart ? ofStandalone : ofMember);
      });
    }
  });
}

const CHANGES = [
  ["remove", (at) => [at.old], `rm ${FOLDER}`],
  ["replaceNow", (at) => [at.old, BYTE], `open write fsync close rename ${FOLDER}`],
  ["makeDir", (at) => [at.fresh], FOLDER],
  ["makeDir", (at) => [join(at.fresh, "below")], `${FOLDER} open fsync close`],
  ["move", (at) => [at.old, at.fresh], `rename ${FOLDER}`],
  ["truncate", (at) => [at.old, 1], "open close open ftruncate fsync close"],
  ["rewrite", (at) => [at.old, 0, 3], `open close open read write fsync close ${FOLDER}`],
];

describe("a change is durable when its call ends", () => {
  for (const [name, argsOf, order] of CHANGES) {
    it(`${name}: ${order}`, (t) => {
      const at = recorded(t, false);
      at.disk[name](...argsOf(at));
      assert.equal(at.order().replaceAll("!", ""), order);
    });
  }

  for (const [name, argsOf, order] of CHANGES.slice(0, 2)) {
    it(`${name}, without a wait`, async (t) => {
      const at = recorded(t, true, true);
      assert.equal(await at.orderOf((done) => at.disk.later(name, argsOf(at), done)), order);
    });
  }

  for (const refused of ["rm", "fsync"]) {
    it(`or else the fault names the change: a remove whose ${refused} fails`, (t) => {
      const at = recorded(t, false);
      at.refuse(refused, "EIO");
      assert.throws(() => at.disk.remove(at.old), { code: "DISK", message: /^removing / });
    });
  }

  it("also in a file that this user may only read", (t) => {
    const at = recorded(t, false);
    at.refuse("open", "EACCES");
    at.disk.truncate(at.old, 1);
    const copy = "stat rm open open read write close fsync close";
    const order = `open ${copy} rename ${FOLDER} open ftruncate fsync close`;
    assert.equal(at.order().replaceAll("!", ""), order);
  });
});

describe("a thread for files answers two writes", () => {
  const ROWS = [
    ["after its own flushes on a fast disk", true, Infinity, "fdatasync answer write fdatasync"],
    ["with the pool after a slow flush", true, -1, "fdatasync answer write fdatasync(pool)"],
    ["without a flush if none is asked for", false, Infinity, "answer write"],
  ];
  for (const [name, flushes, slowMs, between] of ROWS) {
    it(name, async () => {
      const seen = [];
      const port = {
        on: (_, asked) =>
          [1, 2].forEach((id) => asked([id, "write", [7, BYTE.buffer, 0, flushes]])),
        postMessage: () => seen.push("answer"),
      };
      const calls = { write: () => seen.push("write"), fdatasync: () => seen.push("fdatasync") };
      const fdatasync = (_, ended) =>
        queueMicrotask(() => {
          seen.push("fdatasync(pool)");
          ended(null);
        });
      serveRequests(port, { fdatasync }, calls, null, null, slowMs);
      await turn();
      assert.equal(seen.join(" "), `write ${between} answer`);
    });
  }
});

// Linux refuses to flush the null device, so the error shows that the call has reached the system.
describe("a flush reaches the system", { skip: process.platform !== "linux" }, () => {
  const WAYS = {
    "at once": (steps) => Promise.resolve().then(() => runNow(steps)),
    "in the pool": (steps) => runLater(steps, pooledCallsOf("log")),
    "off the loop": (steps) => runLater(steps, callsOffTheLoop()),
  };
  for (const [way, run] of Object.entries(WAYS)) {
    it(way, async () => {
      const handle = await run(call("open", devNull, "w"));
      await run(call("write", handle, BYTE, 0, false));
      const flushes = [
        call("fsync", handle),
        call("fdatasync", handle),
        call("write", handle, BYTE, 0, true),
        call("write", handle, new Uint8Array(SHORT_FLUSH + 1), 0, true),
      ];
      for (const steps of flushes) await assert.rejects(run(steps), { code: "EINVAL" });
      await run(call("close", handle));
    });
  }
});
