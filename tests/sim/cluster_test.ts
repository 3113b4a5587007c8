// What the simulator's checks learn of a member, and what its stories do to the members. A story that
// leaves out a fault fails no seed, so the faults are counted here.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SilentLeader } from "../../lib/sim/silent_leader.ts";
import { HeldClients } from "../peer/held_clients.ts";

const OBSERVERS = [
  ["an observer of the leader is not relayed", {}, false],
  ["an observer of a follower is relayed", { observerMasterPort: "2191" }, true],
];
for (const [title, settings, isRelayed] of OBSERVERS) {
  it(title, () =>
    new HeldClients({ observers: 1, settings }).run(async (sim) => {
      await sim.allServe();
      const relayed = sim.cluster.nodes.map((node) => node.isRelayed);
      assert.deepEqual(relayed, [false, false, false, isRelayed]);
    }));
}

for (const [who, restarts] of [["nobody", 0], ["a voter", 1], ["the new leader", 1]]) {
  it(`the story of a silent leader can restart ${who}`, () =>
    new HeldClients().run(async (sim) => {
      await sim.allServe();
      const { cluster, leader } = sim;
      const lock = { holder: { node: leader }, isSound: () => false };
      const dice = {
        pick: (list) => list.includes(who) ? who : list[0],
        oneIn: () => false,
        below: () => 0,
      };
      const options = { tickMs: cluster.tickMs, violation: assert.fail };
      for (const ms of new SilentLeader(cluster, [], lock, options).story(dice)) {
        await sim.sleep(ms);
      }
      assert.equal(leader.starts, 1);
      assert.equal(cluster.nodes.filter(({ starts }) => starts === 2).length, restarts);
    }));
}
