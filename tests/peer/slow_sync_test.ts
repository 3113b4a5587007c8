// A bare quorum comes to serve although a sync is slow or breaks, and a leader does not wait for
// ever for a learner that is dead (quorum.md 6.13).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ACCEPTED_EPOCH, QUORUM_PORT } from "../../lib/sim/cluster.ts";
import { SimClients } from "../client/sim_clients.ts";

const INIT_MS = 5000;
const TREE_BYTES = 3e6;

/** All three voters have the same tree and are down. Of 1 and 2, server 2 will lead. */
async function stopped(kind, options = {}) {
  const sim = new SimClients({ kinds: [kind], ...options });
  await sim.run(async () => {
    await using zk = sim.client();
    for (let i = 0; i < 6; i++) await zk.create(`/${i}`, new Uint8Array(TREE_BYTES / 6));
  });
  const { world, cluster } = sim;
  world.runFor(1000, () => false);
  for (const node of cluster.nodes) node.crash();
  const syncs = [];
  cluster.observer.syncing = (_, by) => syncs.push(by);
  const [learner, leader, third] = cluster.nodes;
  return {
    cluster,
    internet: cluster.internet,
    learner,
    third,
    syncs,
    start: () => [learner, leader].forEach((node) => node.start()),
    servesWithin: (limits) => world.runFor(limits * INIT_MS, () => cluster.leader() !== null),
    copyTakes(limits) {
      learner.storage.put(ACCEPTED_EPOCH, "9");
      cluster.internet.bytesPerMs = ({ local, remote }) =>
        local.port === QUORUM_PORT && remote.host === learner.host
          ? TREE_BYTES / (limits * INIT_MS)
          : Infinity;
    },
  };
}

describe("a founding leader", () => {
  it("sends no snapshot because of a link that broke in its own last epoch", async () => {
    const { internet, start, servesWithin, syncs } = await stopped("3.9");
    internet.tap = (link) => {
      if (link.local.port !== QUORUM_PORT || syncs.length !== 1) return;
      internet.tap = null;
      link.other.hold(true);
      link.break();
    };
    start();
    assert.ok(servesWithin(3));
    assert.deepEqual(syncs, ["diff", "diff"]);
  });

  it("waits for a snapshot that is still being read", async () => {
    const { start, servesWithin, copyTakes, syncs } = await stopped("3.9");
    copyTakes(5);
    start();
    assert.ok(servesWithin(6));
    assert.deepEqual(syncs, ["snap"]);
  });

  it("waits for a disk that is slower than the link", async () => {
    const { learner, start, servesWithin, copyTakes, syncs } = await stopped("3.9");
    copyTakes(1);
    learner.storage.bytesPerMs = TREE_BYTES / (3 * INIT_MS);
    start();
    assert.ok(servesWithin(5));
    assert.deepEqual(syncs, ["snap"]);
  });

  it("waits twice as long after each snapshot that was not stored in time", async () => {
    const { learner, start, servesWithin, syncs } = await stopped("zkpeer", {
      settings: { forceSnapshotSync: "true" },
    });
    learner.storage.bytesPerMs = TREE_BYTES / (3 * INIT_MS);
    start();
    assert.ok(servesWithin(12));
    assert.deepEqual(syncs, ["snap", "snap", "snap"]);
  });

  it("keeps its quorum while voters come back for their second snapshots", async () => {
    const options = { voters: 4, kinds: ["3.9", "3.9"] };
    const { cluster, internet, servesWithin, syncs } = await stopped("3.9", options);
    for (const { storage } of cluster.nodes.slice(0, 2)) storage.put(ACCEPTED_EPOCH, "9");
    internet.bytesPerMs = ({ local }) =>
      local.port === QUORUM_PORT ? TREE_BYTES / (3 * INIT_MS) : Infinity;
    for (const node of cluster.nodes.slice(0, 3)) node.start();
    assert.ok(servesWithin(4));
    cluster.nodes[3].start();
    assert.ok(!cluster.world.runFor(8 * INIT_MS, () => cluster.leader() === null));
    assert.deepEqual(syncs, ["snap", "snap", "diff", "snap", "snap"]);
  });

  for (const [when, limits] of [["during", 2], ["after", 5.5]]) {
    it(`goes on with another voter if the learner freezes ${when} its snapshot`, async () => {
      const { learner, third, start, servesWithin, copyTakes } = await stopped("3.9");
      copyTakes(5);
      learner.storage.bytesPerMs = TREE_BYTES / (3 * INIT_MS);
      start();
      assert.ok(!servesWithin(limits));
      learner.pause();
      third.start();
      assert.ok(servesWithin(2));
    });
  }
});
