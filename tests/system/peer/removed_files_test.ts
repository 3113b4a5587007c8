// Somebody takes files from a running server, on the simulated disk. The judge is the list of what
// clients were told: after a crash, that server's disk alone must give all of it. SEEDS sets the
// number of cases. tests/system/cli/removed_files_test.ts has real disks.

import assert from "node:assert/strict";
import { it } from "node:test";
import { atOnce } from "../../../lib/base/steps.ts";
import { GOOD_DISK, SimDisk } from "../../../lib/sim/disk.ts";
import {
  FILES_GONE,
  FILES_NOT_WRITTEN,
  FILES_WRITTEN,
} from "../../../lib/server/store/file_keeper.ts";
import { planPurge } from "../../../lib/server/store/retention.ts";
import { survey } from "../../../lib/server/store/survey.ts";
import { forEach, ROLES, SEEDS, Story } from "../../peer/file_story.ts";

const junk = (bytes) => bytes.map((byte, at) => at < 16 ? byte : byte ^ 0x55);

const ACCIDENTS = {
  "all logs are removed": (s) => s.remove(s.logs()),
  "the current log is removed": (s) => s.remove(s.logs().slice(-1)),
  "an older log is removed": (s) => s.remove(s.logs().slice(-2, -1)),
  "the snapshots are removed": (s) => s.remove(s.snapshots()),
  "only the oldest snapshot is left": (s) => s.remove([...s.logs(), s.snapshots().at(-1)]),
  "version-2 is removed": (s) => s.removeFolders(/\/version-2\//),
  "dataDir is emptied": (s) => s.removeFolders(/^\/data\//),
  "an older log is compressed": (s) =>
    s.replace(s.logs().at(-2), (bytes) => bytes.map(() => 7), `${s.logs().at(-2)}.gz`),
  "an older log is replaced": (s) => s.replace(s.logs().at(-2), junk),
  "the current log is replaced": (s) => s.replace(s.logs().at(-1), junk),
  "the snapshot is replaced": (s) => s.replace(s.snapshots().at(-1), junk),
  "the current log is replaced by its copy": (s) => s.replace(s.logs().at(-1), (bytes) => bytes),
  "the current log is cut to nothing": (s) => {
    const file = s.storage.files.get(s.logs().at(-1));
    file.resize(0);
    file.settled();
  },
};
const OF_MEMBERS = {
  "the epoch files are removed": (s) => s.remove(s.files(/Epoch$/)),
  "an epoch file is replaced": (s) => s.storage.put(`${s.dirs.snapshots}/acceptedEpoch`, "0"),
};

for (const [row, [name, accident]] of Object.entries({ ...ACCIDENTS, ...OF_MEMBERS }).entries()) {
  const all = name in OF_MEMBERS ? ROLES.slice(1) : ROLES;
  const roles = SEEDS > 1 ? all : all.filter((_, at) => (at + row) % 4 < 2);
  it(`a server warns once and writes its files anew when ${name}`, () =>
    forEach(name, roles, async (s) => {
      const { peer } = s.subject;
      const { server } = peer;
      accident(s);
      const broken = / log/.test(name) ? s.logs() : [];
      if (s.dice.oneIn(3)) await s.sleep(12_000);
      else await s.whileWriting(() => s.sleep(12_000));
      assert.deepEqual([s.count(FILES_GONE), s.count(FILES_WRITTEN)], [1, 1]);
      assert.deepEqual(peer.selfTest.report.failures, []);
      assert.equal(peer.server, server, "it has served all the time");
      assert.deepEqual(s.logs().filter((path) => broken.includes(path)), [], "logs with a hole");
      await s.write(s.dice.pick([0, 3]));
      await s.assertSurvivesCrash();
    }));

  it(`a server that is stopped at once keeps its data when ${name}`, () =>
    forEach(name, roles, async (s) => {
      accident(s);
      s.subject.stop();
      assert.ok(await s.until(() => !s.subject.isUp));
      await s.assertSurvivesCrash();
    }));
}

it("an exact copy in place of the open log is noticed before the next write", () =>
  forEach("copy", ["standalone", "follower"], async (s) => {
    ACCIDENTS["the current log is replaced by its copy"](s);
    await s.sleep(12_000);
    await s.write(3);
    await s.assertSurvivesCrash();
  }));

it("a server leaves a restored snapshot alone, until somebody moves it away", () =>
  forEach("restored", ROLES, async (s) => {
    const [own, restored] = [s.snapshots().at(-1), `${s.dirs.snapshots}/snapshot.3`];
    s.replace(own, (bytes) => bytes, restored);
    s.remove([...s.logs(), ...s.snapshots().filter((path) => path !== restored)]);
    await s.whileStuck(30_000);
    assert.deepEqual([s.count(FILES_NOT_WRITTEN), s.snapshots()], [1, [restored]]);
    const [{ code, why }] = s.subject.peer.selfTest.report.failures;
    assert.equal(code, "files-missing");
    assert.match(why, /data that this server did not write$/);
    s.remove([restored]);
    await s.sleep(12_000);
    assert.equal(s.count(FILES_WRITTEN), 1);
    await s.assertSurvivesCrash();
  }));

it("the new snapshot waits for a write that only the removed log has", () =>
  forEach("outstanding", ["leader"], async (s) => {
    const zk = s.client({ timeoutMs: 10_000 }, [s.subject]);
    await zk.connected();
    const followers = s.cluster.nodes.filter((node) => node !== s.subject);
    for (const { storage } of followers) storage.hold();
    const write = zk.create("/outstanding", null);
    await s.sleep(100);
    const { lastSnapshot } = s.subject.peer.store;
    s.remove(s.logs());
    await s.fromServer((done) => s.subject.peer.store.keeper.look(done));
    await s.sleep(300);
    assert.equal(s.subject.peer.store.lastSnapshot, lastSnapshot);
    for (const { storage } of followers) storage.release();
    s.acknowledged.push(await write);
    assert.ok(await s.until(() => s.count(FILES_WRITTEN) === 1));
    zk.abandon();
    await s.assertSurvivesCrash();
  }));

it("a member whose dataLogDir was emptied does not count as empty at its next start", () =>
  forEach("pair", ["leader", "follower"], async (s) => {
    s.removeFolders(/^\/logs\//);
    await s.sleep(12_000);
    await s.assertSurvivesCrash();
  }, { dataLogDir: "/logs" }));

it("the files that a start has read are watched too", () =>
  forEach("restart", ROLES.slice(1), async (s) => {
    await s.assertSurvivesCrash();
    s.remove([s.dice.pick([...s.logs(), s.snapshots().at(-1)])]);
    await s.sleep(12_000);
    assert.equal(s.count(FILES_WRITTEN), 1);
    await s.assertSurvivesCrash();
  }));

it("a server goes on when its next log finds no folder", () =>
  forEach("no folder", ROLES, async (s) => {
    await s.fromServer((done) => s.subject.peer.store.settle(done));
    ACCIDENTS["version-2 is removed"](s);
    await s.write(3);
    await s.sleep(1500);
    assert.equal(s.subject.fault, null);
    await s.assertSurvivesCrash();
  }));

it("with datadir.autocreate=false, a server makes version-2 anew, but not dataDir itself", () =>
  new Story(2, "standalone", { "datadir.autocreate": "false" }).run(async (s) => {
    const { folders } = s.cluster.nodes[0].storage;
    folders.add("/data").add(s.dirs.snapshots);
    await s.begin();
    ACCIDENTS["version-2 is removed"](s);
    folders.delete("/data");
    await s.sleep(15_000);
    assert.deepEqual([s.count(FILES_NOT_WRITTEN), s.files(/^\/data\//)], [1, []]);
    folders.add("/data");
    await s.sleep(70_000);
    assert.equal(s.count(FILES_WRITTEN), 1);
    await s.assertSurvivesCrash();
  }, Infinity));

for (
  const [trouble, health] of Object.entries({
    "is full": (s) => ({ ...GOOD_DISK, capacity: s.storage.used + 100_000 }),
    "takes no new file": () => ({ ...GOOD_DISK, refusesNewFiles: true }),
  })
) {
  it(`a server whose disk ${trouble} serves on, and is not in good order until it has its files`, () =>
    forEach(trouble, ROLES, async (s) => {
      s.remove(s.logs());
      s.subject.health = health(s);
      await s.whileStuck(15_000);
      assert.deepEqual([s.count(FILES_GONE), s.count(FILES_NOT_WRITTEN)], [1, 1]);
      const failure = s.subject.peer.selfTest.report.failures.find(({ code }) =>
        code === "files-missing"
      );
      assert.match(failure.why, /^[^/]*cannot write them anew[^/]*$/);
      if (s.role !== "standalone") {
        const { verdict, findings } = await s.health();
        assert.deepEqual([verdict, findings[0].code], ["degraded", "files-missing"]);
        for (const node of s.cluster.nodes) {
          const isSafe = s.role === "observer" && node !== s.subject;
          assert.equal((await s.mayStop(node)).isSafe, isSafe, node.name);
        }
      }
      s.subject.health = GOOD_DISK;
      await s.sleep(12_000);
      assert.deepEqual(s.subject.peer.selfTest.report.failures, []);
      await s.write(3);
      await s.assertSurvivesCrash();
    }));
}

it("a server whose disk fills up after its logs were removed outlives a new session", () =>
  forEach("no byte", ["standalone"], async (s) => {
    s.remove(s.logs());
    s.subject.health = { ...GOOD_DISK, capacity: 0 };
    await s.sleep(11_000);
    assert.equal(await s.writes(9000), false);
    assert.equal(s.subject.fault, null);
    s.subject.health = GOOD_DISK;
    s.subject.stop();
    assert.ok(await s.until(() => !s.subject.isUp));
    await s.assertSurvivesCrash();
  }));

it("removed logs, night after night, leave three sets of renamed files and no renamed snapshot", () =>
  forEach("nights", ["standalone", "follower"], async (s) => {
    for (let night = 1; night <= 5; night++) {
      await s.write(3);
      await s.fromServer((done) => s.subject.peer.store.settle(done));
      await s.write(3);
      s.remove(s.logs().slice(-1));
      await s.sleep(12_000);
      const sets = new Set(s.files(/before-sync/).map((path) => /sync-\w+/.exec(path)[0]));
      assert.equal(sets.size, Math.min(night, 3));
    }
    assert.deepEqual(s.files(/before-sync.*snapshot/), []);
    await s.assertSurvivesCrash();
  }));

it("a crash at any step of the writing leaves all data, or no less than before", async () => {
  const outcomes = new Set();
  for (const role of ["standalone", "follower"]) {
    for (const name of ["dataDir is emptied", "an older log is replaced"]) {
      for (let calls = 0, isMended = false; !isMended; calls += role === "standalone" ? 1 : 3) {
        await new Story(calls, role).run(async (s) => {
          await s.begin();
          ACCIDENTS[name](s);
          const before = s.onDisk();
          s.storage.dieAfter(calls, () => s.subject.crash());
          await s.until(() => !s.subject.isUp || s.count(FILES_WRITTEN) > 0);
          isMended = s.subject.isUp;
          s.subject.crash();
          const { damage, lost } = s.onDisk();
          const isWhole = damage === null && lost.length === 0;
          outcomes.add(isWhole);
          if (isWhole) return;
          const story = `${role}, ${name}, ${calls} calls`;
          assert.equal(isMended, false, story);
          assert.deepEqual([damage === null, lost], [before.damage === null, before.lost], story);
          if (name === "dataDir is emptied") assert.equal(s.subject.currentEpoch, null, story);
        }, Infinity);
      }
    }
  }
  assert.equal(outcomes.size, 2);
});

const ORDINARY = {
  "rolls and snapshots": (s) => s.write(60),
  "a purge"(s) {
    const { remove } = planPurge(new SimDisk(s.storage, s.own), s.dirs, 3);
    s.remove(remove.map(({ path }) => path));
  },
  async "a restore"(s) {
    if (s.role !== "standalone") return;
    const { peer, storage } = s.subject;
    const disk = new SimDisk(storage, s.own);
    const { tree } = atOnce(survey(disk, s.dirs, peer.treeOptions));
    await new Promise((done) => peer.restore(tree, tree.lastZxid, () => s.own.after(0, done)));
  },
  async "a SNAP"(s) {
    if (s.role === "standalone") return;
    s.subject.pause();
    await s.sleep(8000);
    await s.write(60, s.cluster.nodes.filter((node) => node !== s.subject));
    s.subject.resume();
  },
  async "a TRUNC"(s) {
    const leader = s.cluster.leader();
    if (leader === null) return;
    const zk = s.client({}, [leader]);
    await zk.connected();
    for (const { host } of s.cluster.nodes) s.cluster.internet.separate(leader.host, host);
    zk.create("/tail", null).catch(() => {});
    await s.sleep(8000);
    zk.abandon();
    s.cluster.internet.healAll();
  },
};

it("purges, rolls, syncs and restores raise no alarm, however often the server looks", async () => {
  const seen = new Set();
  const settings = { snapCount: "20", commitLogCount: "10", snapshotSizeFactor: "-1" };
  await forEach("ordinary", ROLES, async (s) => {
    let isOver = false;
    const look = (node) =>
      node.proc.after(s.dice.below(SEEDS > 1 ? 10 : 50), () => {
        if (!isOver) node.peer.store.keeper.look(() => look(node));
      });
    for (const node of s.cluster.nodes) look(node);
    for (const work of [...Object.values(ORDINARY), ORDINARY["a purge"]]) {
      await work(s);
      await s.sleep(1000);
      assert.ok(await s.allServe());
      await s.write(25);
    }
    isOver = true;
    assert.equal(s.count(FILES_GONE), 0);
    for (const text of s.said) seen.add(text);
  }, settings);
  for (const sign of [/^truncated files/, /renamed after the sync/, /renamed after the restore/]) {
    assert.ok([...seen].some((text) => sign.test(text)), `${sign}`);
  }
});
