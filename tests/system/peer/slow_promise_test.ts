// A role may end while its promise of an epoch is still on its way to a slow disk.

import assert from "node:assert/strict";
import { it } from "node:test";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { HeldClients } from "../../peer/held_clients.ts";

it("a member begins no election before its last promise is on disk", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    await new HeldClients({ seed }).run(async (sim) => {
      await sim.allServe();
      const { cluster } = sim;
      const first = cluster.leader();
      const [slow, next] = cluster.nodes.filter((node) => node !== first);
      const promised = slow.peer.ensemble.epochs.accepted + 1n;
      slow.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 1500 };
      first.crash();
      await sim.sleep(600);
      assert.equal(cluster.leader(), null);

      const atElections = [];
      cluster.observer.noted = (node, { text }) => {
        if (node === slow && text === "LOOKING") atElections.push(slow.acceptedEpoch);
      };
      next.crash();
      await sim.until(() => atElections.length > 0);
      assert.deepEqual(atElections, [promised], `seed ${seed}`);
      slow.health = GOOD_DISK;
      for (const node of [first, next]) node.start();
      await sim.allServe();
    });
  }
});
