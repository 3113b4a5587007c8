// What members count about each other, in virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cluster } from "../../lib/sim/cluster.ts";
import { World } from "../../lib/sim/world.ts";

/** An ensemble of three that serves, and the metrics of one role. */
function serving() {
  const world = new World(5);
  const cluster = new Cluster(world, { voters: 3, observers: 0 });
  for (const node of cluster.nodes) node.start();
  const isUp = () => cluster.nodes.every((node) => node.peer?.server != null);
  assert.ok(world.runFor(60_000, isUp), "all serve");
  const leader = cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader);
  return { leader: leader.peer.operator.meters, follower: follower.peer.operator.meters };
}

describe("a leader", () => {
  it("counts the syncs in progress when one begins or ends", () => {
    const { leader } = serving();
    const syncs = leader.tally("inflight_diff_count");
    assert.deepEqual([syncs.count, syncs.min], [4, 0]);
    assert.ok(syncs.max >= 1);
  });

  it("counts the packets that wait for each learner", () => {
    const { leader, follower } = serving();
    const keys = (metrics, name) => [...metrics.sets.get(name).byKey.keys()].length;
    assert.equal(keys(leader, "learner_handler_qp_size"), 2);
    assert.equal(keys(follower, "learner_handler_qp_size"), 0);
    for (const [, size] of leader.sets.get("learner_handler_qp_size").byKey) {
      assert.ok(size.count > 0);
      assert.equal(size.max, 0, "these learners keep up");
    }
  });
});
