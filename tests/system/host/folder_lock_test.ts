// The lock on a data directory: who gets it, who is refused, and what a crash leaves.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { Worker } from "node:worker_threads";
import { isFault } from "../../../lib/base/errors.ts";
import { lockedBy, lockFolder } from "../../../lib/host/disk/folder_lock.ts";

const FILE = "zkpeer.lock";

/** Starts one child after another, until the shared flag is set. */
const STARTS_CHILDREN = `
  import { spawnSync } from "node:child_process";
  import { parentPort, workerData as stop } from "node:worker_threads";
  parentPort.postMessage("begun");
  while (Atomics.load(stop, 0) === 0) spawnSync("true");
  parentPort.postMessage("ended");
`;

/** Locks as on a Deno that cannot try a lock. */
function lockWithoutTry(dir) {
  const files = globalThis.Deno?.FsFile.prototype ?? {};
  const { tryLockSync } = files;
  files.tryLockSync = undefined;
  try {
    return lockFolder(dir);
  } finally {
    files.tryLockSync = tryLockSync;
  }
}

/** Locks as on a machine whose system cannot be asked. */
const lockByText = (dir) => lockFolder(dir, (_, seemsUsed) => seemsUsed() ? null : { close() {} });

describe("the lock on a data directory", () => {
  let dir = "";
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-lock-"));
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  const refused = (pattern) => (error) => isFault(error, "DATA_DIR") && pattern.test(error.message);
  const owner = () => JSON.parse(readFileSync(join(dir, FILE), "utf8"));

  it("is refused while a server has it; the error names its process and the folder", () => {
    const lock = lockFolder(dir);
    assert.equal(owner().host, hostname());
    assert.throws(
      () => lockFolder(dir),
      refused(new RegExp(`process ${process.pid} uses .*${dir}`)),
    );
    assert.match(lockedBy(dir)?.message ?? "", new RegExp(`process ${process.pid} `));
    lock.close();
    assert.equal(lockedBy(dir), null);
    lockFolder(dir).close();
  });

  it("is free right after close, although another thread starts children", async () => {
    const stop = new Int32Array(new SharedArrayBuffer(4));
    const source = new URL(`data:text/javascript,${encodeURIComponent(STARTS_CHILDREN)}`);
    const worker = new Worker(source, { workerData: stop });
    await once(worker, "message");
    try {
      for (let i = 0; i < 100; i++) lockFolder(dir).close();
    } finally {
      Atomics.store(stop, 0, 1);
      await once(worker, "message");
      await worker.terminate();
    }
    assert.equal(lockedBy(dir), null);
  });

  it("is free if the text names a process that has ended", () => {
    const lock = lockFolder(dir);
    const left = owner();
    lock.close();
    const { pid } = spawnSync("true");
    writeFileSync(join(dir, FILE), JSON.stringify({ ...left, pid }));
    lockByText(dir).close();
  });

  for (const [how, take] of [["", lockFolder], [" on Deno before 2.7", lockWithoutTry]]) {
    it(`goes by the system's lock${how}, whatever the text says`, () => {
      const lock = take(dir);
      const left = owner();
      writeFileSync(join(dir, FILE), JSON.stringify({ ...left, pidSpace: "pid:[1]" }));
      assert.throws(() => take(dir), refused(/uses this data directory/));
      lock.close();
      // A killed process that nobody has reaped looks like this.
      writeFileSync(join(dir, FILE), JSON.stringify(left));
      take(dir).close();
    });
  }

  const others = {
    "another start of the same number": { started: "1" },
    "another boot": { boot: "another" },
    "another container": { pidSpace: "pid:[1]" },
  };
  for (const [what, change] of Object.entries(others)) {
    it(`is free if the process number in the text now belongs to ${what}`, () => {
      const lock = lockFolder(dir);
      const left = owner();
      lock.close();
      writeFileSync(join(dir, FILE), JSON.stringify({ ...left, ...change }));
      lockByText(dir).close();
      // The same text without the change is that of a running process.
      writeFileSync(join(dir, FILE), JSON.stringify(left));
      assert.throws(() => lockByText(dir), refused(/uses this data directory/));
    });
  }

  it("ignores the text in a copy of the folder, and damaged text", () => {
    const lock = lockFolder(dir);
    const copy = `${dir}-copy`;
    cpSync(dir, copy, { recursive: true });
    lockByText(copy).close();
    rmSync(copy, { recursive: true });
    lock.close();
    writeFileSync(join(dir, FILE), "{");
    lockFolder(dir).close();
  });
});
