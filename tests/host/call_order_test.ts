// The order of the system's calls behind each promise of the disk in lib/ports.ts. The simulator
// replaces the whole disk, and a missing flush shows only after a loss of power, so only this test
// sees it.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { pooledCalls } from "../../lib/host/disk/file_calls.ts";

const BYTE = Uint8Array.of(1);
const FOLDER = "open(folder) fsync close";

/** A disk that notes its calls, in a folder that has the file `old`. */
function recorded(t, mayWait) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-order-"));
  const [old, fresh] = [join(dir, "old"), join(dir, "new")];
  writeFileSync(old, "old");
  const seen = [];
  const note = (name, args) => {
    seen.push(name === "open" && args[0] === dir ? "open(folder)" : name);
    if (name === "write" && args[3]) seen.push("fdatasync");
  };
  const calls = (name, args, ended) => {
    note(name, args);
    pooledCalls(name, args, ended);
  };
  const disk = new HostDisk({ mayWait, calls });
  t.after(() => {
    for (const path of [old, fresh]) disk.release(path);
    rmSync(dir, { recursive: true });
  });
  return { disk, dir, old, fresh, order: () => seen.splice(0).join(" ") };
}

const ASYNCHRONOUS = [
  ["the first write of a new file", `open open write fdatasync ${FOLDER}`, (at, done) => {
    at.disk.write(at.fresh, 0, BYTE);
    at.disk.flush(at.fresh, done);
  }],
  ["a write to an old file", "open write fdatasync", (at, done) => {
    at.disk.write(at.old, 0, BYTE);
    at.disk.flush(at.old, done);
  }],
  ["a new file without bytes", `open open ${FOLDER}`, (at, done) => at.disk.flush(at.fresh, done)],
  ["a new length", "open ftruncate fdatasync", (at, done) => {
    at.disk.resize(at.old, 9);
    at.disk.flush(at.old, done);
  }],
  ["a rename", `open write fdatasync rename ${FOLDER}`, (at, done) => {
    at.disk.write(at.old, 0, BYTE);
    at.disk.rename(at.old, at.fresh, done);
  }],
  ["a later removal", `rm ${FOLDER}`, (at, done) => at.disk.later("remove", [at.old], done)],
  [
    "a later replacement",
    `open write fsync close rename ${FOLDER}`,
    (at, done) => at.disk.later("replaceNow", [at.old, BYTE], done),
  ],
];

describe("the disk of a member makes durable", () => {
  for (const [name, order, act] of ASYNCHRONOUS) {
    it(name, async (t) => {
      const at = recorded(t, false);
      const [fault, seen] = await new Promise((done) =>
        act(at, (fault) => done([fault, at.order()]))
      );
      // After a rename, the handle is closed without a wait.
      assert.deepEqual([fault ?? null, seen.replace("close close", "close")], [null, order]);
    });
  }
});
