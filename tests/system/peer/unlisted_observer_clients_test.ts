// An unlisted observer keeps its clients through an election as a member does, under many seeds.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  atUnlisted,
  java,
  KEPT,
  replaceLeader,
} from "../../peer/unlisted_observer_clients_story.ts";

describe("an unlisted observer keeps its clients", () => {
  const ENSEMBLES = { "zkpeers": {}, "Java 3.9": java("3.9"), "Java 3.6": java("3.6") };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    it(`and answers each request once, whenever the leader dies: ${name}`, async () => {
      for (let seed = 1; seed <= 12; seed++) {
        await atUnlisted(async (sim, observer, zk) => {
          await zk.addWatch("/a");
          const asked = [1, 2, 3].flatMap((n) => [
            zk.set("/a", `${n}`).then(({ version }) => version),
            zk.get("/a").then(({ stat }) => stat.version),
          ]);
          await sim.sleep((seed - 1) / 2);
          await replaceLeader(sim, observer);
          assert.deepEqual(await Promise.all(asked), [1, 1, 2, 2, 3, 3], `seed ${seed}`);
          assert.deepEqual([zk.seen, observer.lastHold], [Array(3).fill("event 3 /a"), KEPT]);
        }, { seed, ...options })();
      }
    });
  }
});

it("the client of an observer that is cut off gives up its lock before another can take it", async () => {
  for (const timeoutMs of [4000, 6000, 10_000, 20_000]) {
    for (let seed = 1; seed <= 6; seed++) {
      await atUnlisted(async (sim, observer) => {
        const { internet, nodes } = sim.cluster;
        const holder = await sim.at(observer, { timeoutMs });
        await holder.create("/lock", null, { ephemeral: true });
        await sim.sleep(timeoutMs * (1 + seed / 18));
        for (const { host } of nodes) {
          internet.cut(observer.host, host);
          internet.cut(host, observer.host);
        }
        await sim.until(() => sim.leader.peer.tree.get("/lock") === undefined);
        assert.equal(holder.seen[0], "suspended", `${timeoutMs} ms, seed ${seed}`);
      }, { seed, settings: { tickTime: "2000" } })();
    }
  }
});
