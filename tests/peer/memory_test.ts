// Simulated ensembles at the limits of their memory.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { part } from "../../lib/client/parts.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { simulated, TIMEOUT_MS } from "../client/sim_clients.ts";

const followersOf = (cluster) => cluster.nodes.filter((node) => node !== cluster.leader());

describe("an ensemble with little memory", () => {
  it(
    "lets a burst wait at the leader, in its order",
    simulated(async (sim) => {
      const results = sim.cluster.nodes.flatMap((node, n) => {
        const zk = sim.client({}, [node]);
        return Array.from({ length: 20 }, (_, round) => {
          const paths = (of) =>
            Array.from({ length: of < 0 ? 0 : 10 }, (_, i) => `/${n}-${of}-${i}`);
          const deletions = paths(round - 1).map((path) => part.delete(path));
          const parts = [...paths(round).map((path) => part.create(path)), ...deletions];
          return Promise.all([zk.transaction(parts), zk.sync(), zk.get(paths(round)[0])]);
        });
      });
      await Promise.all(results);
      assert.equal((await sim.client().children("/")).length, 31);
    }, { memory: { heapLimit: MIB / 4 } }),
  );

  it(
    "does not count a dead voter as one with room",
    simulated(async (sim) => {
      const [full, other] = followersOf(sim.cluster);
      const zk = sim.client({}, [sim.cluster.leader()]);
      full.peer.limits.dataBytes = 1;
      await sim.sleep(1000);
      await zk.create("/a");
      other.crash();
      await sim.sleep(1000);
      await assert.rejects(zk.create("/b"), { code: ErrorCode.SYSTEMERROR });
      await zk.delete("/a");
      other.start();
      await sim.sleep(2000);
      await zk.create("/b");
    }),
  );

  it(
    "sends a DIFF from a log whose padding exceeds every limit",
    simulated(async (sim) => {
      const [zk, [late]] = [sim.client({}, [sim.cluster.leader()]), followersOf(sim.cluster)];
      await zk.create("/large", new Uint8Array(500_000));
      sim.cluster.leader().peer.store.takeSnapshot(false, () => {});
      await sim.sleep(1000);
      late.crash();
      for (let i = 0; i < 30; i++) await zk.create(`/${i}`);
      const syncs = [];
      sim.cluster.observer.syncing = (_, by) => syncs.push(by);
      late.start();
      await sim.sleep(2000);
      assert.deepEqual(syncs, ["diff"]);
    }, { settings: { commitLogCount: "8", preAllocSize: "4096" }, memory: { heapLimit: MIB } }),
  );

  for (const role of ["leader", "follower"]) {
    it(
      `goes on within its budget when a client leaks watches at a ${role}`,
      simulated(async (sim) => {
        const { cluster } = sim;
        const [follower, other] = followersOf(cluster);
        const home = role === "leader" ? cluster.leader() : follower;
        for (const { peer } of cluster.nodes) peer.limits.budgetBytes = 8 * MIB;
        const [leaker, writer] = [sim.client({}, [home]), sim.client({}, [other])];
        await assert.rejects(async () => {
          for (let i = 0;; i++) await leaker.exists(`/${i}`.padEnd(20_000, "w"), true);
        }, { code: ErrorCode.SYSTEMERROR });
        for (let i = 0; i < 60; i++) await writer.create(`/${i}`, new Uint8Array(100_000));
        const { usedBytes, watches } = home.peer.tree;
        assert.ok(usedBytes + watches.usedBytes < 11 * MIB);
      }),
    );
  }

  for (const hasRoom of [true, false]) {
    const outcome = hasRoom ? "moves on to a member with room" : "loses its lock if none has room";
    it(
      `refuses the watches of a client, which ${outcome}`,
      simulated(async (sim) => {
        const zk = sim.client();
        await zk.create("/lock", null, { ephemeral: true });
        for (let i = 0; i < 40; i++) await zk.exists(`/${i}`.padEnd(10_000, "w"), true);
        const home = sim.cluster.nodes.find(({ peer }) => peer.tree.watches.data.size > 0);
        for (const node of sim.cluster.nodes) {
          if (node !== home || !hasRoom) node.peer.limits.watchBytes = 50_000;
        }
        sim.reconnect(zk);
        await sim.sleep(2 * TIMEOUT_MS);
        assert.equal(await sim.client().exists("/lock") !== null, hasRoom);
        assert.equal(home.peer.tree.watches.data.size, hasRoom ? 40 : 0);
      }),
    );
  }
});
