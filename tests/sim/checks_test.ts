// The simulator's checks find what a test does to a member. What they learn comes from events and
// disks, never from the text of a log.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Checks } from "../../lib/sim/checks.ts";
import { ACCEPTED_EPOCH, Cluster, CURRENT_EPOCH } from "../../lib/sim/cluster.ts";
import { World } from "../../lib/sim/world.ts";

/** Checks that receive no log lines, as if all texts had changed. */
class DeafChecks extends Checks {
  noted() {}
}

function serving(options = {}) {
  const world = new World(1);
  const checks = new DeafChecks(world);
  const cluster = new Cluster(world, { voters: 3, observers: 0, ...options }, checks);
  checks.watch(cluster);
  for (const node of cluster.nodes) node.start();
  const isLevel = () => cluster.nodes.every(({ peer }) => peer?.server);
  assert.ok(world.runFor(60_000, isLevel), cluster.status());
  const look = (node) => {
    world.actor = node.proc;
    checks.step();
  };
  cluster.nodes.forEach(look);
  return { world, checks, cluster, look, leader: cluster.leader() };
}

describe("the checks, whatever the log lines say", () => {
  it("know who leads an epoch", () => {
    const { checks, cluster, leader } = serving();
    assert.deepEqual(checks.violations, []);
    const other = cluster.nodes.find((node) => node !== leader);
    checks.established(other, leader.currentEpoch, "leading");
    assert.deepEqual(checks.violations, [
      `epoch ${leader.currentEpoch} has two leaders: ${leader.name} and ${other.name}`,
    ]);
  });

  it("know how learners were synced and which snapshots were taken", () => {
    const { world, checks, leader } = serving();
    const modes = [...world.coverage.keys()].filter((what) => what.startsWith("sync="));
    assert.ok(modes.length > 0, [...world.coverage.keys()].join("\n"));
    const heard = [];
    checks.snapshotTaken = (node, { path }) => heard.push([node, path]);
    let written = null;
    leader.peer.store.takeSnapshot(false, ({ path }) => void (written = path));
    assert.ok(world.runFor(10_000, () => written !== null));
    assert.deepEqual(heard, [[leader, written]]);
  });

  it("know when a tree differs from its leader's", () => {
    const { world, checks, leader } = serving();
    const header = { zxid: leader.peer.tree.lastZxid + 1n };
    world.actor = leader.proc;
    leader.peer.tree.check.applied({ header, digest: { version: 2, treeDigest: 1n } });
    checks.step();
    const found = `${leader.name}: the tree differs from what the transaction says`;
    assert.deepEqual(checks.violations, [found]);
  });
});

describe("the checks look at the disks", () => {
  for (const [title, options] of [["is fixed", {}], ["may change", { spares: 0 }]]) {
    it(`and find a commit that no quorum has, if the membership ${title}`, () => {
      const { checks, look, leader } = serving(options);
      leader.peer.tree.lastZxid = (leader.currentEpoch << 32n) + 7n;
      look(leader);
      assert.equal(checks.violations.length, 1);
      assert.match(checks.violations[0], /committed 0x100000007, which only .* have on disk/);
    });
  }

  for (const path of [ACCEPTED_EPOCH, CURRENT_EPOCH]) {
    it(`and take a missing ${path} for no step back`, () => {
      const { checks, look, leader } = serving();
      assert.ok(leader.storage.files.delete(path));
      look(leader);
      assert.deepEqual(checks.violations, []);
    });
  }

  it("and find an epoch file that goes back", () => {
    const { world, checks, cluster, look, leader } = serving();
    const old = leader.storage.files.get(CURRENT_EPOCH);
    const follower = cluster.nodes.find((node) => node !== leader);
    leader.crash();
    assert.ok(world.runFor(60_000, () => follower.currentEpoch === 2n), cluster.status());
    look(follower);
    follower.storage.files.set(CURRENT_EPOCH, old);
    look(follower);
    const found = `${follower.name}: its epochs went back from 2 and 2 to 2 and 1`;
    assert.deepEqual(checks.violations, [found]);
  });
});
