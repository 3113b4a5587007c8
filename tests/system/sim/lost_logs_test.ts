// What `status` says after members have lost their transaction logs while they were stopped.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { statusOf } from "../../../lib/tools/status/status.ts";
import { Monitor, TESTS_MS } from "../../../lib/tools/remote/monitor.ts";
import { Trial } from "../../sim/verdict_run.ts";

const ACCIDENTS = {
  "a new dataLogDir": [{ dataLogDir: "/logs" }, /^\/logs\//],
  "rm log.*": [{}, /\/log\./],
};

async function seen(sim) {
  const view = await new Monitor(sim.target, { testsWithin: TESTS_MS }).look();
  const { verdict, findings, notes } = statusOf(view, 0);
  return { verdict, codes: [...new Set(findings.map(({ code }) => code))], notes, findings };
}

async function isHealthy(sim) {
  const { verdict, codes, notes } = await seen(sim);
  assert.deepEqual([verdict, codes, notes], ["healthy", [], []]);
}

/** Stops the `stopped` members, takes files from the `hit` ones, and starts them one by one. */
async function strike(sim, { stopped, hit, files }) {
  const random = sim.world.random("accident");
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
}

async function serves(sim) {
  assert.ok(await sim.allServe() && await sim.writes());
  await sim.sleep(12_000);
}

async function accident(sim, what) {
  assert.ok(await sim.writes());
  await strike(sim, what);
  await serves(sim);
}

/** The `hit` members wait through a restart, until they get the file that `status` names. */
async function waitsUntilAccepted(sim, { nodes, hit, files }) {
  assert.ok(await sim.writes());
  for (const struck of [hit, []]) {
    await strike(sim, { stopped: nodes, hit: struck, files });
    await sim.sleep(12_000);
    const { verdict, findings } = await seen(sim);
    const waits = findings.filter(({ code }) => code === "member-waits");
    assert.deepEqual([verdict, waits.length], ["down", hit.length]);
    for (const { reason, advice } of waits) {
      assert.match(reason, new RegExp(`members? ${hit.map(({ sid }) => sid).join(", ")} lacks? `));
      assert.match(advice, /mount the volume .* db\.autocreate=true .* file initialize in its/);
    }
  }
  for (const { storage } of hit) storage.put("/data/initialize", "");
  await serves(sim);
  const { verdict, notes } = await seen(sim);
  assert.equal(verdict, "healthy");
  assert.match(notes[0].what, /^acknowledged writes may be missing/);
  await accident(sim, { stopped: nodes, hit: [], files });
  await isHealthy(sim);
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
        `of ${who} is down through restarts, until a person accepts the loss`,
        trials((sim, nodes) =>
          waitsUntilAccepted(sim, { nodes, hit: nodes.slice(spared(nodes)), files })
        ),
      );
    }

    it("of a sole voter is down", async () => {
      const sim = new Trial({
        seed: 1,
        settings: { ...settings, standaloneEnabled: false },
        voters: 1,
      });
      const { nodes } = sim.cluster;
      await sim.run(async () => {
        await accident(sim, { stopped: nodes, hit: [], files });
        assert.deepEqual((await seen(sim)).codes, []);
        await waitsUntilAccepted(sim, { nodes, hit: nodes, files });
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
