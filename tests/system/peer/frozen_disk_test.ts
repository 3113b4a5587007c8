// A member whose disk is frozen, in virtual time: what the others and its learners get, what it keeps
// in memory, and what it has on disk afterwards. tests/interop/frozen_disk_test.ts has real processes.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../../lib/base/memory.ts";
import { SimDisk } from "../../../lib/sim/disk.ts";
import { Trial } from "../../sim/verdict_run.ts";

const SETTINGS = { snapCount: "200", snapshotSizeFactor: "0" };

const trial = (story, options = {}) => () =>
  new Trial({ settings: SETTINGS, ...options }).run(async (sim) => {
    const leader = sim.cluster.leader();
    const syncs = [];
    sim.cluster.observer.syncing = (_, by) => syncs.push(by);
    const followers = sim.cluster.nodes.filter((node) => node !== leader);
    const zk = sim.client({}, [followers[0]]);
    await zk.create("/a");
    const write = (count, bytes = 10) =>
      Promise.all(Array.from({ length: count }, () => zk.set("/a", new Uint8Array(bytes))));
    await story({ sim, leader, followers, zk, write, syncs });
  }, 2_000_000);

const stateOf = ({ peer }) => `${peer.tree.get("/a") && peer.tree.digest()}`;

async function assertSameEverywhere(sim, state) {
  const { nodes } = sim.cluster;
  assert.ok(await sim.until(() => nodes.every((node) => node.peer?.server)));
  assert.ok(await sim.until(() => nodes.every((node) => stateOf(node) === state)));
}

describe("a learner that lacks more than the leader has in memory", () => {
  const rows = [
    ["works", null, "diff"],
    ["thaws soon", 300, "diff"],
    ["stays frozen", 1e4, "snap"],
  ];
  for (const [does, frozenMs, by] of rows) {
    for (const seed of [1, 2, 3]) {
      it(
        `gets a ${by} during writes, if the leader's disk ${does} (seed ${seed})`,
        trial(async ({ sim, leader, followers, write, syncs }) => {
          const learner = followers.at(-1);
          await write(20);
          learner.stop();
          await write(300, 3000 * seed);
          if (frozenMs !== null) leader.storage.freeze();
          await write(600);
          if (frozenMs !== null) sim.sleep(frozenMs).then(() => leader.storage.release());
          learner.start();
          while (learner.peer.server === null) await Promise.all([write(5), sim.sleep(20)]);
          assert.deepEqual([syncs, leader.storage.isFrozen], [[by], by === "snap"]);
          const state = stateOf(leader);
          await assertSameEverywhere(sim, state);
          // Its snapshot was being written when the disk froze.
          await sim.until(() => !leader.storage.isFrozen);
          await sim.sleep(500);
          assert.equal(leader.roleName, "leading");
          leader.crash();
          leader.start();
          assert.equal(stateOf(leader), state);
        }, { seed, voters: 5 }),
      );
    }
  }
});

for (const role of ["leader", "follower"]) {
  it(
    `a ${role} whose disk is frozen leaves before its unwritten txns fill the memory`,
    trial(async ({ sim, leader, followers, write }) => {
      const frozen = role === "leader" ? leader : followers[1];
      const { store } = frozen.peer;
      const before = store.appended;
      frozen.storage.freeze();
      // A sixteenth of the memory holds 400 such txns.
      for (let round = 0; round < 100; round++) {
        await Promise.all([write(10, 10_400).catch(() => {}), sim.sleep(100)]);
        if (round === 35) assert.notEqual(frozen.peer.server, null, "it serves until then");
      }
      assert.equal(frozen.roleName, "looking");
      assert.ok(store.appended - before < 420, `${store.appended - before} txns wait`);
      assert.ok(await sim.writes(3000));
      frozen.storage.release();
      await sim.sleep(100);
      await assertSameEverywhere(sim, stateOf(followers[0]));
    }, { memory: { memoryLimit: 64 * MIB }, settings: { syncLimit: "40" } }),
  );
}

it("a member acknowledges no reconfig before its file is written, and serves meanwhile", (t) => {
  // The folder of the configuration is frozen on all members, and that of the log is not.
  let waiting = null;
  const { later } = SimDisk.prototype;
  t.after(() => SimDisk.prototype.later = later);
  SimDisk.prototype.later = function (...call) {
    if (call[0] === "replaceNow" && waiting !== null) waiting.push(() => later.apply(this, call));
    else later.apply(this, call);
  };
  return trial(async ({ sim, leader, zk }) => {
    waiting = [];
    const reconfig = zk.reconfig({ add: ["server.9=10.0.0.9:2888:3888:observer;2181"] });
    assert.equal(await Promise.race([reconfig, sim.sleep(1500)]), undefined);
    assert.ok(sim.cluster.nodes.every(({ peer: { store } }) => store.durable < store.appended));
    assert.ok(sim.cluster.nodes.every(({ peer }) => peer.server !== null));
    const calls = waiting;
    waiting = null;
    for (const call of calls) call();
    await reconfig;
    assert.ok(leader.peer.ensemble.membership.members.has(9n));
  }, { settings: { reconfigEnabled: "true", skipACL: "yes" } })();
});
