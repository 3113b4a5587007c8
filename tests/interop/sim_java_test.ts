// The simulated Java member against real Java servers: both begin with the same bytes on disk, beside
// two servers of ours, and must leave the same files, records and epochs behind.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { SimDisk } from "../../lib/sim/disk.ts";
import { CALM_WEATHER } from "../../lib/sim/network.ts";
import { prepareDisk, zxidsOf } from "../../lib/sim/script_disk.ts";
import { Process, World } from "../../lib/sim/world.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { filesOf, LOG, SNAPSHOT } from "../../lib/server/store/names.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const RELEASES = { "3.4": "3.4.14", "3.6": "3.6.4", "3.9": "3.9.5" };

/** What lies on the disks: `log` and `snapshot` as in scenarios, member 3 is the Java server. */
const SITUATIONS = [
  {
    what: "a follower that lags gets a DIFF",
    ours: { logs: ["0x1-0x6"], epoch: "0" },
    java: { logs: ["0x1-0x3"], epoch: "0" },
  },
  {
    what: "a follower has a lone write of an earlier epoch in its log",
    ours: { logs: ["0x1-0x3"], epoch: "1" },
    java: { logs: ["0x1-0x3", "0x100000001"], epoch: "1" },
  },
  {
    what: "a follower has a lone write of the same epoch, and a snapshot of it",
    ours: { logs: ["0x1-0x3"], epoch: "0" },
    java: { logs: ["0x1-0x4"], snapshots: ["0x0", "0x4"], epoch: "0" },
  },
  {
    what: "a follower began with a snapshot and has one more write than the leader",
    ours: { logs: ["0x1-0x3"], epoch: "0" },
    java: { logs: ["0x1-0x3", "0x4"], snapshots: ["0x3"], gone: "log.1", epoch: "0" },
  },
  {
    what: "it leads",
    ours: { logs: ["0x1-0x3"], epoch: "0" },
    java: { logs: ["0x1-0x5"], epoch: "0" },
    leads: true,
  },
];

function prepare(storage, { logs, snapshots = ["0x0"], gone, epoch }) {
  prepareDisk(storage, {
    logs: logs.map(zxidsOf),
    snapshots: snapshots.map(BigInt),
    creates: [],
    accepted: epoch,
    current: epoch,
  });
  if (gone !== undefined) storage.files.delete(`/data/version-2/${gone}`);
}

function folderOf(disk, dir) {
  const logs = filesOf(disk, dir, LOG).map(({ name, path }) => {
    const reader = new LogReader(disk, path);
    const zxids = [];
    for (let record = reader.next(); record !== null; record = reader.next()) {
      zxids.push(record.zxid.toString(16));
    }
    return `${name}: ${zxids.join(" ")}`;
  });
  const text = (name) => new TextDecoder().decode(disk.read(join(dir, name)));
  return {
    logs,
    snapshots: filesOf(disk, dir, SNAPSHOT).map(({ name }) => name),
    epochs: [text("acceptedEpoch"), text("currentEpoch")],
  };
}

const diskOf = (node) => new SimDisk(node.storage, new Process(node.storage.world, "look"));

function simulated(kind, { ours, java, leads }) {
  const world = new World(1);
  const kinds = ["zkpeer", "zkpeer", kind];
  const settings = { snapCount: "100000" };
  const cluster = new Cluster(world, {
    voters: 3,
    observers: 0,
    kinds,
    settings,
    weather: CALM_WEATHER,
  });
  const [one, two, three] = cluster.nodes;
  for (const node of [one, two]) prepare(node.storage, ours);
  prepare(three.storage, java);
  const before = new Map(cluster.nodes.map(({ sid, storage }) => [sid, new Map(storage.files)]));
  const bytes = new Map(
    [...before].map(([sid, files]) => [
      Number(sid),
      [...files].map(([path, file]) => [path, file.read(0, file.length)]),
    ]),
  );
  const serve = (...nodes) =>
    assert.ok(world.runFor(120_000, () => nodes.every(({ peer }) => peer?.server)));
  for (const node of leads ? [one, three] : [one, two]) node.start();
  serve(...(leads ? [one, three] : [one, two]));
  if (!leads) three.start();
  serve(three);
  three.stop();
  assert.ok(world.runFor(10_000, () => !three.isUp));
  return { bytes, folder: folderOf(diskOf(three), "/data/version-2") };
}

async function real(version, bytes, leads) {
  const made = await MixedEnsemble.lay([OURS, OURS, version]);
  try {
    for (const [sid, files] of bytes) {
      for (const [path, content] of files) {
        const to = join(made.seat(sid).dataDir, path.replace("/data/", ""));
        mkdirSync(dirname(to), { recursive: true });
        writeFileSync(to, content);
      }
    }
    const first = leads ? [1, 3] : [1, 2];
    await made.start(...first);
    await made.serving(first);
    if (!leads) {
      await made.start(3);
      await made.serving([3]);
    }
    await made.stop(3);
    return folderOf(new HostDisk(), join(made.seat(3).dataDir, "version-2"));
  } finally {
    await made.close();
  }
}

for (const [kind, version] of rows(Object.entries(RELEASES), ["3.6"], ([kind]) => kind)) {
  const skip = javaUnavailable(version) ?? false;
  describe(`the simulated Java ${kind} leaves the folder of a real ${version}`, { skip }, () => {
    for (const situation of SITUATIONS) {
      it(situation.what, async () => {
        const { bytes, folder } = simulated(kind, situation);
        assert.deepEqual(folder, await real(version, bytes, situation.leads === true));
      });
    }
  });
}
