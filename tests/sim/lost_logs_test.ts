// What `status` says after members have lost their transaction logs while they were stopped.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { statusOf } from "../../lib/admin/status.ts";
import { Monitor, TESTS_MS } from "../../lib/remote/monitor.ts";
import { Trial } from "./verdict_run.ts";

const RECORD = "/data/version-2/lost-logs";
const ACCIDENTS = {
  "a new dataLogDir": [{ dataLogDir: "/logs" }, /^\/logs\//],
  "rm log.*": [{}, /\/log\./],
};

async function seen(sim) {
  const sight = await new Monitor(sim.target, { testsWithin: TESTS_MS }).look();
  const { verdict, findings, notes } = statusOf(sight, 0);
  return { verdict, codes: [...new Set(findings.map(({ code }) => code))], notes, findings };
}

async function isHealthy(sim) {
  const { verdict, codes, notes } = await seen(sim);
  assert.deepEqual([verdict, codes, notes], ["healthy", [], []]);
}

/** Stops the `stopped` members, takes files from the `hit` ones, and starts them one by one. */
async function accident(sim, { stopped, hit, files }) {
  const random = sim.world.random("accident");
  assert.ok(await sim.writes());
  await sim.sleep(1000);
  for (const node of stopped) node.crash();
  for (const { storage } of hit) {
    for (const path of [...storage.files.keys()]) if (files.test(path)) storage.files.delete(path);
  }
  const left = [...stopped];
  while (left.length > 0) {
    left.splice(random.below(left.length), 1)[0].start();
    await sim.sleep(random.pick([0, 5, 300, 8000]));
  }
  assert.ok(await sim.allServe() && await sim.writes());
  await sim.sleep(12_000);
}

for (const [how, [settings, files]] of Object.entries(ACCIDENTS)) {
  const trials = (story) => async () => {
    for (let seed = 1; seed <= 8; seed++) {
      const sim = new Trial({ seed, settings, voters: seed % 4 === 0 ? 5 : 3 });
      await sim.run(() => story(sim, sim.cluster.nodes), Infinity)
        .catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
    }
  };

  describe(`status after ${how}`, () => {
    const HIT = { "all members": () => 0, "a bare quorum": (nodes) => nodes.length >> 1 };
    for (const [who, spared] of Object.entries(HIT)) {
      it(
        `of ${who} is degraded through restarts, until a person accepts the loss`,
        trials(async (sim, nodes) => {
          await accident(sim, { stopped: nodes, hit: nodes.slice(spared(nodes)), files });
          assert.deepEqual((await seen(sim)).codes, ["logs-lost"]);
          await accident(sim, { stopped: nodes, hit: [], files });
          const { verdict, codes, findings } = await seen(sim);
          assert.deepEqual([verdict, codes], ["degraded", ["logs-lost"]]);
          assert.equal((await sim.mayStop(nodes[0])).isSafe, true);
          for (const { advice } of findings) {
            const [, sid] = /member (\d).*: remove the file version-2\/lost-logs in its/.exec(
              advice,
            );
            assert.ok(sim.cluster.node(BigInt(sid)).storage.files.delete(RECORD));
          }
          await sim.sleep(1000);
          await isHealthy(sim);
        }),
      );
    }

    it("of a sole voter is degraded", async () => {
      const sim = new Trial({
        seed: 1,
        settings: { ...settings, standaloneEnabled: false },
        voters: 1,
      });
      const { nodes } = sim.cluster;
      await sim.run(async () => {
        await accident(sim, { stopped: nodes, hit: [], files });
        assert.deepEqual((await seen(sim)).codes, []);
        await accident(sim, { stopped: nodes, hit: nodes, files });
        assert.deepEqual((await seen(sim)).codes, ["logs-lost"]);
      }, Infinity);
    });

    it(
      "of each member in turn is healthy",
      trials(async (sim, nodes) => {
        for (const node of nodes) await accident(sim, { stopped: [node], hit: [node], files });
        await isHealthy(sim);
      }),
    );

    it(
      "of a minority, while all were stopped, is healthy",
      trials(async (sim, nodes) => {
        await accident(sim, { stopped: nodes, hit: nodes.slice(0, nodes.length >> 1), files });
        await isHealthy(sim);
      }),
    );
  });
}
