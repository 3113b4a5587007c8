// A client that arrives during a hold waits for the next role (quorum.md 7.12), under many seeds.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HeldClients, TIMEOUT_MS } from "../../peer/held_clients.ts";
import { arrive, connectRequest, outcomes } from "../../peer/arrival_story.ts";

describe("a client that arrives during an election", () => {
  const ENSEMBLES = {
    "zkpeers": {},
    "Java 3.9": { kinds: ["zkpeer", "3.9", "3.9"] },
    "Java 3.4": { kinds: ["zkpeer", "3.4", "3.4"] },
    "an observer of Java": { observers: 1, kinds: ["3.9", "3.9", "3.9"] },
  };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    it(`gets its session, unless it has left: ${name}`, async () => {
      for (let seed = 1; seed <= 12; seed++) {
        await new HeldClients({ seed, ...options }).run(async (sim) => {
          const dice = sim.world.random("arrivals");
          const node = sim.cluster.nodes.at(options.observers ? -1 : 0);
          const wanted = dice.oneIn(2) ? [(await sim.at(node)).sessionId] : [];
          const moving = await arrive(sim, sim.leader);
          await sim.sleep(100);
          sim.leader.crash();
          // The member may not know yet that its leader is dead.
          const moved = await arrive(sim, node, connectRequest(TIMEOUT_MS, moving.session));
          await sim.until(() => node.peer.server === null);
          const stayed = [moved];
          for (let i = 0; i < 8; i++) {
            const [request, cut] = [connectRequest(), dice.below(50)];
            const client = await arrive(sim, node, request.subarray(0, cut));
            await sim.sleep(dice.below(10));
            client.link.write(request.subarray(cut));
            const leaves = dice.pick([null, null, "end", "destroy"]);
            if (leaves === null) stayed.push(client);
            else client.link[leaves]();
          }
          await sim.allServe();
          await sim.sleep(100);
          assert.deepEqual(outcomes(stayed), stayed.map(() => "served"), `seed ${seed}`);
          assert.equal(moved.session, moving.session);
          wanted.push(...stayed.map(({ session }) => session));
          assert.deepEqual(new Set(node.peer.tree.sessions.keys()), new Set(wanted));
        });
      }
    });
  }
});

describe("a client that arrives without a leader is closed", () => {
  it("before it gives up by itself, and within the limits of the hold", async () => {
    for (let seed = 1; seed <= 12; seed++) {
      const voters = seed % 2 === 0 ? 3 : 5;
      const settings = { maxSessionTimeout: "40000" };
      await new HeldClients({ seed, voters, settings }).run(async (sim) => {
        const dice = sim.world.random("arrivals");
        const [node] = sim.others;
        const timeoutMs = dice.pick([2000, 10_000, 40_000]);
        sim.isolate(node);
        const cutAt = sim.world.now;
        await sim.sleep(5 + dice.below(100));
        const client = await arrive(sim, node, connectRequest(timeoutMs));
        await sim.until(() => client.closedAt !== null);
        assert.ok(client.closedAt - client.at > 50, "it has waited");
        assert.ok(client.closedAt - client.at < timeoutMs / voters, `seed ${seed}`);
        assert.ok(client.closedAt - cutAt < Math.min(5000, timeoutMs / 4) + 30, `seed ${seed}`);
        await sim.sleep(timeoutMs / 4);
        const again = await arrive(sim, node, connectRequest(timeoutMs));
        await sim.sleep(10);
        assert.deepEqual(outcomes([again]), ["closed"], "it does not wait a second time");
      });
    }
  });
});
