// The disk of a dry run reads real files and changes none (swapping.md, "Rehearse").

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { untouchedDisk } from "../../lib/host/disk/untouched_disk.ts";
import { filesIn } from "../cli/server_folders.ts";

const top = fs.mkdtempSync(join(tmpdir(), "zkpeer-untouched-"));
after(() => fs.rmSync(top, { recursive: true }));

const BYTES = new TextEncoder().encode("new");
const never = () => assert.fail("an asynchronous call has ended");

/** Runs `work` in a new folder, and checks that it has left no trace there, not even a time. */
async function unchangedBy(work) {
  const dir = fs.mkdtempSync(join(top, "data-"));
  const at = (name) => join(dir, name);
  fs.writeFileSync(at("log"), "old bytes");
  for (const name of ["folder", "epoch.tmp"]) fs.mkdirSync(at(name));
  const paths = () => ["", ...fs.readdirSync(dir, { recursive: true }).sort()].map(at);
  for (const path of paths()) fs.utimesSync(path, 1000, 1000);
  const state = () => [filesIn(dir), paths().map((path) => [path, fs.statSync(path).mtimeMs])];
  const before = state();
  work(untouchedDisk(), at);
  // A real write that was begun by mistake gets as much time as this one takes.
  const real = new HostDisk();
  real.write(`${dir}.new`, 0, BYTES);
  await new Promise((done) => real.rename(`${dir}.new`, `${dir}.done`, done));
  assert.deepEqual(state(), before);
}

const CALLS = {
  list(disk, at) {
    assert.deepEqual(disk.list(at("")), ["epoch.tmp", "folder", "log"]);
    assert.equal(disk.list(at("new")), null);
  },
  size: (disk, at) => assert.deepEqual([disk.size(at("log")), disk.size(at("new"))], [9, null]),
  read: (disk, at) => assert.equal(new TextDecoder().decode(disk.read(at("log"), 4, 2)), "by"),
  identity(disk, at) {
    assert.equal(disk.identity(at("folder")), new HostDisk().identity(at("folder")));
    assert.notEqual(disk.identity(at("folder")), disk.identity(at("epoch.tmp")));
  },
  free: (disk, at) => assert.ok(disk.free(at("new/version-2")) > 0),
  obstacle: (disk, at) => assert.equal(disk.obstacle(at("")), null),
  isWritable(disk, at) {
    const answers = ["", "new/version-2", "log/version-2"].map((name) => disk.isWritable(at(name)));
    assert.deepEqual(answers, [true, true, false]);
  },
  makeDir(disk, at) {
    disk.makeDir(at("new/version-2"));
    assert.deepEqual(disk.list(at("new/version-2")), []);
  },
  replaceNow: (disk, at) => ["log", "new"].forEach((name) => disk.replaceNow(at(name), BYTES)),
  remove: (disk, at) => ["log", "new"].forEach((name) => disk.remove(at(name))),
  move: (disk, at) => disk.move(at("log"), at("new")),
  truncate: (disk, at) => disk.truncate(at("log"), 3),
  rewrite: (disk, at) => disk.rewrite(at("log"), 0, 9),
  write: (disk, at) => ["log", "new"].forEach((name) => disk.write(at(name), 0, BYTES, never)),
  resize: (disk, at) => disk.resize(at("log"), 100),
  flush: (disk, at) => disk.flush(at("log"), never),
  rename: (disk, at) => disk.rename(at("log"), at("new"), never),
  release: (disk, at) => disk.release(at("log")),
  discard: (disk, at) => disk.discard(at("log"), never),
  isReplaced: (disk, at) => disk.isReplaced(at("log"), never),
  later(disk, at) {
    disk.later("remove", [at("log")], never);
    disk.later("replaceNow", [at("new"), BYTES], never);
  },
};

describe("the disk of a dry run", () => {
  it("has a row here for each of its methods, and for each of the real disk", () => {
    const real = Object.getOwnPropertyNames(HostDisk.prototype).filter((one) =>
      one !== "constructor"
    );
    for (const names of [Object.keys(untouchedDisk()), real]) {
      assert.deepEqual(names.sort(), Object.keys(CALLS).sort());
    }
  });

  for (const [name, call] of Object.entries(CALLS)) {
    it(`changes nothing for ${name}`, () => unchangedBy(call));
  }

  const BLOCKED = {
    "a file that is to be replaced": (disk, at) => disk.replaceNow(at("folder"), BYTES),
    "its temporary file": (disk, at) => disk.replaceNow(at("epoch"), BYTES),
    "a file that is to be removed": (disk, at) => disk.remove(at("folder")),
    "a file that is to be written": (disk, at) => disk.write(at("folder"), 0, BYTES),
    "a renamed file": (disk, at) => disk.rename(at("log"), at("folder"), never),
  };
  for (const [what, call] of Object.entries(BLOCKED)) {
    it(`refuses a folder with the name of ${what}`, () =>
      unchangedBy((disk, at) => assert.throws(() => call(disk, at), { code: "DISK" })));
  }

  it("makes no folder behind a link without a target", () => {
    fs.symlinkSync(join(top, "gone"), join(top, "link"));
    assert.throws(
      () => untouchedDisk().makeDir(join(top, "link", "version-2")),
      /following the link/,
    );
  });
});
