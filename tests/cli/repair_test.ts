// `zkpeer repair` on spoiled folders. A store must then start with a tree that the server once had.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { it } from "node:test";
import { lockFolder } from "../../lib/host/disk/folder_lock.ts";
import { closeStore, openStore } from "../support/data/data_dir.ts";
import { Workload } from "../support/data/store_kit.ts";
import { CHANGES, filesIn, inServer } from "./server_folders.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";

function recordsOf(path: string): { at: number; end: number }[] {
  const reader = new LogReader(new HostDisk(), path);
  return Array.from({ length: 16 }, () => reader.next() ?? assert.fail("a log is short"));
}

const flip = (index: number) => (path: string) => {
  const bytes = fs.readFileSync(path);
  bytes[recordsOf(path)[index].at + 14] ^= 1;
  fs.writeFileSync(path, bytes);
};

const SPOIL = {
  ...CHANGES,
  first: flip(0),
  fifth: flip(4),
  empty: (path: string) => fs.writeFileSync(path, ""),
  /** The log goes on across a snapshot, as those of Java servers do. */
  extend(path: string) {
    const next = path.replace(/11$/, "21");
    fs.truncateSync(path, recordsOf(path)[15].end);
    fs.appendFileSync(path, fs.readFileSync(next).subarray(16));
    fs.rmSync(next);
  },
};

const ROWS: [changes: string, zxid: number | null, report: RegExp][] = [
  [
    "fifth log.21",
    0x24,
    /lost: 1 transaction, 0x25: missing.*\nlost: 11 transactions, 0x26 to 0x30/,
  ],
  ["first log.21", 0x20, /lost: 15 transactions/],
  ["extend log.11, fifth log.11", 0x30, /lost: no transaction/],
  ["damage snapshot.20", 0x30, /snapshot.20 is incomplete.*lost: no transaction/s],
  ["damage snapshot.20, remove log.11", 0x10, /lost: 16 transactions, 0x11 to 0x20: missing/],
  ["cut snapshot.20, remove log.11, remove log.21", 0x10, /up to 0x20, which only a snapshot had/],
  ["empty log.31", 0x30, /log.31 is incomplete/],
  ["empty currentEpoch", 0x30, /currentEpoch does not hold a number/],
  ["cut snapshot.0, cut snapshot.10, cut snapshot.20", null, /holds: no complete state/],
];

for (const [changes, zxid, report] of ROWS) {
  it(`repair after ${changes} keeps ${zxid ?? "no"} transactions and all originals`, () =>
    inServer(async (run, dir) => {
      for (const [change, name] of changes.split(", ").map((each) => each.split(" "))) {
        SPOIL[change](`${dir}/${name.startsWith("log") ? "logs" : "data"}/version-2/${name}`);
      }
      const before = filesIn(dir);
      const said = await run("repair zoo.cfg");
      assert.match(said, /^1 damage: /);
      assert.match(said, report);
      assert.deepEqual(filesIn(dir), before);
      assert.match(await run("repair zoo.cfg --yes"), zxid === null ? /^1 / : /^0 .*repaired/s);
      const after = filesIn(dir);
      for (const [name, bytes] of Object.entries(before)) {
        assert.equal(after[name.replace("-2/", "-2/before-repair-1/")] ?? after[name], bytes, name);
      }
      if (zxid === null) return;
      assert.match(await run("repair zoo.cfg"), /^0 nothing to repair/);
      assert.equal(atob(after["data/version-2/acceptedEpoch"]), "9");
      const { store, found } = openStore(`${dir}/data`, { dataLogDir: `${dir}/logs` });
      await closeStore(store);
      const work = new Workload(3);
      work.many(zxid);
      assert.deepEqual([found.lastZxid, found.tree.digest()], [BigInt(zxid), work.tree.digest()]);
    }));
}

it("repair refuses a folder that is in use, or whose logs are elsewhere", () =>
  inServer(async (run, dir) => {
    assert.match(await run("repair data"), /^2 .*--data-log-dir/s);
    CHANGES.damage(`${dir}/data/version-2/snapshot.20`);
    assert.match(await run("repair data --yes"), /^2 .*--data-log-dir/s);
    const lock = lockFolder(`${dir}/data/version-2`);
    assert.match(await run("repair zoo.cfg --yes").finally(() => lock.close()), /^3 .*uses this/);
  }));

for (
  const [gone, zxid] of [
    [/log\.21/, "0x20"],
    [/log\./, "0x20"],
    [/(log|snapshot)\./, "0x0"],
  ] as const
) {
  it(`repair accepts the loss of the files ${gone.source}, which inspect reports`, () =>
    inServer(async (run, dir) => {
      const start = () =>
        openStore(`${dir}/data`, { dataLogDir: `${dir}/logs`, mode: "standalone" });
      await closeStore(start().store);
      assert.match(await run("inspect data zoo.cfg"), /^0 /);
      for (const name of Object.keys(filesIn(dir))) {
        if (gone.test(name)) fs.rmSync(`${dir}/${name}`);
      }
      assert.throws(start, /logs are missing/);
      if (zxid !== "0x0") assert.match(await run("inspect data zoo.cfg"), /^1 .*logs are missing/s);
      if (zxid !== "0x0") {
        assert.match(await run("restore zoo.cfg --to latest --check"), /had at least 0x30/);
      }
      assert.match(await run("repair zoo.cfg"), /^1 damage: .*up to 0x30 at least/s);
      assert.throws(start, /logs are missing/);
      assert.match(await run("repair zoo.cfg --yes"), new RegExp(`^0 .*starts at ${zxid}\n`, "s"));
      await closeStore(start().store);
    }));
}

it("repair says how to go on from a dataLogDir that is a new volume", () =>
  inServer(async (run, dir) => {
    await closeStore(openStore(`${dir}/data`, { dataLogDir: `${dir}/logs` }).store);
    fs.rmSync(`${dir}/logs/version-2`, { recursive: true });
    const [, folder] = /^2 .*mount its volume.*create the folder (\S+)/s.exec(
      await run("repair zoo.cfg"),
    );
    fs.mkdirSync(folder);
    assert.match(await run("repair zoo.cfg --yes"), /^0 .*starts at 0x20\n/s);
  }));
