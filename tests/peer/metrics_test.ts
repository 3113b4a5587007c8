// What members count about each other, and which metrics they show, in virtual time.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { OWN_METRICS } from "../../lib/server/admin/metric_names.ts";
import { prometheusText } from "../../lib/server/admin/prometheus.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../lib/sim/disk.ts";
import { SimClient } from "../../lib/sim/workload.ts";
import { World } from "../../lib/sim/world.ts";

/** An ensemble that serves. */
function started(observers = 0, settings = {}) {
  const world = new World(5);
  const cluster = new Cluster(world, { voters: 3, observers, settings });
  for (const node of cluster.nodes) node.start();
  const isUp = () => cluster.nodes.every((node) => node.peer?.server != null);
  assert.ok(world.runFor(60_000, isUp), "all serve");
  return cluster;
}

/** The metrics of each role in an ensemble of three. */
function serving() {
  const cluster = started();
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

  it("measures the latency of an ACK once, though a PING has the same zxid", () => {
    const cluster = started(0, { "leader.ackLoggingFrequency": "1" });
    const { world, nodes } = cluster;
    const leader = cluster.leader();
    const workload = { clients: 1, registers: 1, timeoutMs: 20_000, thinkMs: 1000, burst: 1 };
    const client = new SimClient(1, cluster, workload, { violation: (what) => assert.fail(what) });
    client.stop(); // it only asks what the test wants
    client.start();
    assert.ok(world.runFor(60_000, () => client.isConnected));
    world.runFor(1000, () => false);
    const [slow, stuck] = nodes.filter((node) => node !== leader);
    const latency = leader.peer.operator.meters.keyed("ack_latency", String(slow.sid));
    const before = latency.count;
    for (const { storage } of [slow, stuck]) storage.hold();
    let isMade = false;
    client.make("/late", null, () => void (isMade = true));
    const tick = cluster.configOf(leader).tickTimeMs;
    assert.equal(world.runFor(tick, () => isMade), false);
    slow.storage.release();
    assert.ok(world.runFor(tick, () => isMade));
    assert.equal(latency.count - before, 1);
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

describe("the rows of own metrics", () => {
  it("name exactly what members show and Java 3.9 does not", () => {
    const recorded = new URL("../../fixtures/java_metrics.txt", import.meta.url);
    const java = new Set(readFileSync(recorded, "utf8").split("\n"));
    const { nodes, world } = started(1);
    // A server shows its free bytes only after it has looked at a disk with an end.
    for (const node of nodes) node.health = { ...GOOD_DISK, capacity: 2 ** 40 };
    const knowsSpace = (node) => node.peer.store.freeBytes() !== null;
    assert.ok(world.runFor(60_000, () => nodes.every(knowsSpace)));
    const shown = nodes.flatMap((node) => {
      const text = prometheusText(node.peer.operator.prometheusView(), "3.9", new Set());
      return [...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name);
    });
    assert.deepEqual(
      [...new Set(shown)].filter((name) => !java.has(name)).sort(),
      OWN_METRICS.flatMap(({ names }) => names).sort(),
    );
  });
});
