// The folders of a server with a dataLogDir, for tests of the commands that work on them.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { main } from "../../lib/cli/main.ts";
import { MARK } from "../../lib/server/store/mark.ts";
import { Workload } from "../support/data/store_kit.ts";
import { feed, newDisk, open } from "../support/data/store_open.ts";
import { bytes } from "../support/data/tree_txns.ts";
import { fakeIo } from "../support/fakes/io.ts";

/** Snapshots 0, 10, 20… and logs 1, 11, 21… with sixteen transactions each. */
function writeServer(dir: string, rounds: number): bigint {
  const work = new Workload(3);
  const opened = open(newDisk(), { dataLogDir: "/logs" });
  const { store, disk, found, settle } = opened;
  found.tree.setConfigNode(bytes("server.1=production:1:2\nversion=900000000"), 0x900000000n, 1);
  for (let round = 0; round < rounds; round++) {
    if (round > 0) store.takeSnapshot(false, () => {});
    settle();
    feed(opened, work.many(16));
    store.settle(assert.ifError);
    settle();
  }
  for (const folder of ["/data/version-2", "/logs/version-2"]) {
    fs.mkdirSync(dir + folder, { recursive: true });
    for (const name of disk.list(folder) ?? []) {
      if (name === MARK) continue; // as in Java's folders, so that a test can end them anywhere
      fs.writeFileSync(join(dir, folder, name), disk.get(`${folder}/${name}`));
    }
  }
  fs.writeFileSync(join(dir, "data/version-2/acceptedEpoch"), "9");
  fs.writeFileSync(
    join(dir, "zoo.cfg"),
    "dataDir=data\ndataLogDir = logs\nextendedTypesEnabled=true\nserver.1=a:1:2\n",
  );
  return work.tree.digest();
}

export async function inServer(work, rounds = 3): Promise<void> {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-restore-"));
  const run = async (line: string): Promise<string> => {
    const io = fakeIo({}, dir);
    return `${await main(line.split(" "), io)} ${io.out()}${io.err()}`;
  };
  try {
    await work(run, dir, writeServer(dir, rounds));
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}

export const CHANGES = {
  remove: (path: string) => fs.rmSync(path),
  cut: (path: string) => fs.truncateSync(path, 100),
  copy: (path: string) => fs.copyFileSync(path, `${path}.bak`),
  rename: (path: string) => fs.renameSync(path, `${path}-old`),
  empty: (path: string) => fs.truncateSync(path),
  damage: (path: string) => fs.writeFileSync(path, fs.readFileSync(path).fill(0xee, 300, 304)),
};

/** The content of every file below a folder. */
export const filesIn = (dir: string): Record<string, string> =>
  Object.fromEntries(
    fs.readdirSync(dir, { recursive: true }).map(String).sort()
      .filter((name) => fs.statSync(join(dir, name)).isFile())
      .map((name) => [name, fs.readFileSync(join(dir, name), "base64")]),
  );
