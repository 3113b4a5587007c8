// The folder of an observer or of a backup: who may use it, and who may read it.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { claimedFolder } from "../../lib/host/disk/claimed_folder.ts";

describe("a claimed folder", () => {
  let dir = "";
  beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "zkpeer-claim-"))));
  afterEach(() => rmSync(dir, { recursive: true }));
  const claim = (path = dir) => claimedFolder(path, { owner: "backup.pid", whose: "a backup" });

  it("is refused while it is in use, also by a process with the same number", () => {
    const first = claim();
    assert.throws(() => claim(), new RegExp(`process ${process.pid} uses this folder`));
    first.release();
    const second = claim();
    first.release();
    assert.equal(readFileSync(join(dir, "backup.pid"), "utf8"), String(process.pid));
    second.release();
  });

  it("is free although another program has the number of its last process", () => {
    writeFileSync(join(dir, "backup.pid"), "1");
    claim().release();
    assert.equal(readFileSync(join(dir, "backup.pid"), "utf8"), "");
  });

  it("is private if it is new, and keeps its mode otherwise", () => {
    const path = join(dir, "new/backup");
    claim(path).release();
    assert.equal(statSync(path).mode & 0o777, 0o700);
    chmodSync(path, 0o750);
    claim(path).release();
    assert.equal(statSync(path).mode & 0o777, 0o750);
  });
});
