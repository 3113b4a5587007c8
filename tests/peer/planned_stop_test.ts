// A planned stop keeps to its limit, and warns of what it leaves in doubt (quorum.md 7.13).
// tests/system/peer/planned_stop_test.ts stops members under load.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { STOP_WITHIN } from "../../lib/server/peer/planned_stop.ts";
import { held } from "./held_clients.ts";
import { follower, IN_DOUBT, LINGER_MS, stop } from "./stop_story.ts";

const UNREAD = "stopping with replies that clients have not read: their writes may be in doubt";

describe("a planned stop", () => {
  it(
    "does not wait when nothing is open, not even for a leader",
    held(async (sim) => {
      await sim.at(follower(sim));
      sim.isolate(follower(sim));
      await sim.until(() => follower(sim).peer.hold.server !== null);
      assert.ok((await stop(sim, follower(sim))).tookMs < 50);
    }),
  );

  it(
    "keeps to its limit when the leader is silent, and counts the writes in doubt",
    held(async (sim) => {
      const [zk, idle] = [await sim.at(follower(sim)), await sim.at(follower(sim))];
      sim.leader.pause();
      sim.others[1].pause();
      const lost = Promise.all(["/a", "/b"].map((path) => assert.rejects(zk.create(path))));
      await sim.sleep(10);
      const stopping = stop(sim, follower(sim));
      await sim.sleep(50);
      assert.deepEqual([zk.seen.length, idle.seen.length], [0, 1], "an idle client moves at once");
      const { tookMs, warnings } = await stopping;
      assert.ok(tookMs >= STOP_WITHIN && tookMs < STOP_WITHIN + 50, `${tookMs}`);
      assert.deepEqual(warnings, { [IN_DOUBT]: { writes: 2 } });
      await lost;
    }, { settings: { syncLimit: "20" } }),
  );

  it(
    "counts a write whose reply has waited in vain for the next leader",
    held(async (sim) => {
      const node = follower(sim);
      const zk = await sim.at(node);
      for (const { storage } of sim.others) storage.hold();
      const lost = assert.rejects(zk.create("/a"));
      await sim.sleep(50);
      sim.leader.crash();
      sim.others[1].crash();
      node.storage.release();
      await sim.until(() => node.peer.hold.server !== null);
      assert.deepEqual((await stop(sim, node)).warnings, { [IN_DOUBT]: { writes: 1 } });
      await lost;
    }),
  );

  it(
    "tells of the writes that a leader could not commit",
    held(async (sim) => {
      const zk = await sim.at(sim.leader);
      for (const { storage } of sim.others) storage.hold();
      const lost = assert.rejects(zk.create("/a"));
      await sim.sleep(50);
      assert.deepEqual((await stop(sim, sim.leader)).warnings, { [IN_DOUBT]: { writes: 1 } });
      await lost;
    }),
  );

  for (const [reads, wanted] of [[true, {}], [false, { [UNREAD]: { clients: 1 } }]]) {
    it(
      reads ? "waits for a client that reads late" : "gives up on a client that does not read",
      held(async (sim) => {
        const node = follower(sim);
        const zk = await sim.at(node);
        await zk.create("/large", new Uint8Array(500_000));
        sim.deafen(zk);
        const asked = Promise.all([zk.get("/large"), zk.create("/a")]);
        const isAnswered = asked.then(() => true, () => false);
        await sim.sleep(50);
        if (reads) sim.sleep(2 * LINGER_MS).then(() => sim.cluster.internet.healAll());
        const { tookMs, warnings } = await stop(sim, node);
        assert.deepEqual([await isAnswered, warnings], [reads, wanted]);
        assert.ok(tookMs < STOP_WITHIN + 50);
      }),
    );
  }

  it(
    "ends once for all who ask for it",
    held(async (sim) => {
      const node = follower(sim);
      const zk = await sim.at(node);
      sim.leader.pause();
      const create = zk.create("/a");
      await sim.sleep(10);
      let isDone = false;
      node.proc.run(() => node.peer.stop(() => isDone = true));
      sim.sleep(100).then(() => sim.leader.resume());
      await stop(sim, node);
      assert.deepEqual([await create, isDone], ["/a", true]);
    }),
  );
});
