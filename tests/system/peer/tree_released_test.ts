// A member that replaces its database, by a leader's snapshot or from its disk, must release the
// old one: two of them may not fit into its memory.
// Runs in its own process: it asks the garbage collector what is left.

import assert from "node:assert/strict";
import process from "node:process";
import { describe, it } from "node:test";
import { Cluster, type Node } from "../../../lib/sim/cluster.ts";
import { World } from "../../../lib/sim/world.ts";
import type { Tree } from "../../../lib/server/tree/tree.ts";
import { collect } from "../../support/collect.ts";

const treeOf = ({ peer }: Node): WeakRef<Tree> => {
  const tree = peer?.tree ?? null;
  assert.ok(tree !== null, "it has a tree");
  return new WeakRef(tree);
};

const isFollower = ({ peer }: Node): boolean => peer?.server?.role === "follower";

describe("a member that gets a snapshot", () => {
  it("releases its old tree before the new one is complete", async () => {
    const world = new World(7);
    const until = (what: string, claim: () => boolean): void =>
      assert.ok(world.runFor(60_000, claim), what);
    const settings = {
      forceSnapshotSync: "true",
      "4lw.commands.whitelist": "*",
      "db.autocreate": "true",
    };
    const { nodes } = new Cluster(world, { voters: 3, observers: 0, settings });
    const [first, second, third] = nodes;
    for (const node of nodes) node.start();
    const ofStart = treeOf(first);
    until("it follows", () => isFollower(first));
    const ofRole = treeOf(first);
    assert.match(first.peer?.operator.word("mntr", null) ?? "", /zk_server_state\tfollower/);
    // The snapshot of the next leader must be longer than one slice.
    for (let id = 1n; id < 30_000n; id++) second.peer?.tree?.sessions.set(id, 60_000);
    third.crash();
    until("its role ends", () => !isFollower(first));
    until("the snapshot begins", () => first.peer?.replica.isStale === true);
    assert.equal(first.peer?.tree?.sessions.size, 0);
    await new Promise((done) => setTimeout(done));
    collect();
    assert.equal(ofStart.deref(), undefined, "the tree of the start");
    assert.equal(ofRole.deref(), undefined, "the tree of the role before");
    until("it follows again", () => isFollower(first));
  });
});

// A loop over seeds never lets the event loop turn, and a WeakRef keeps its target until then.
it("a simulated ensemble is released before the event loop turns", () => {
  const BALLAST_BYTES = 16_000_000;
  const heapAfter = (runs: number): number => {
    for (let seed = 0; seed < runs; seed++) {
      const world = new World(seed);
      const settings = { "4lw.commands.whitelist": "*" };
      const [node] = new Cluster(world, { voters: 1, observers: 0, settings }).nodes;
      node.start();
      assert.ok(world.runFor(60_000, () => Boolean(node.peer?.server)));
      node.peer.operator.word("mntr", null);
      node.peer.tree.ballast = new Array(BALLAST_BYTES / 8).fill(0.5);
    }
    collect();
    return process.memoryUsage().heapUsed;
  };
  const before = heapAfter(1);
  assert.ok(heapAfter(8) - before < 4 * BALLAST_BYTES);
});
