// The verdict of `status` in simulated ensembles, and a leader whose flush hangs.
// tests/soak/sim_test.ts runs more seeds.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT, QUORUM_PORT } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { BLIPS, FAULTS, runVerdict, Trial } from "../../sim/verdict_run.ts";

/** `story` gets the trial, the leader and the followers. */
const trial = (story, options = {}) => () =>
  new Trial(options).run(async (sim) => {
    assert.ok(await sim.writes());
    const leader = sim.cluster.leader();
    await story(sim, leader, sim.cluster.nodes.filter((node) => node !== leader));
  }, 2_000_000);

function logOf({ cluster }) {
  const lines = [];
  cluster.observer.noted = (node, { text, detail }) =>
    lines.push(`${node.name} ${text}: ${detail.why}`);
  return lines;
}

const alarmsOf = ({ peer }) =>
  [...peer.operator.prometheusView().gauges]
    .filter(([name, value]) => name.startsWith("self_test") && value > 0).map(([name]) => name);

describe("the verdict", () => {
  it("is true under seeds with faults that show only later", async () => {
    const outcomes = new Set();
    for (let seed = 1; seed <= 21; seed++) {
      const { outcome, violation } = await runVerdict(seed);
      assert.equal(violation, null);
      outcomes.add(outcome);
    }
    assert.deepEqual([...outcomes].sort(), ["no", "yes", "yes despite a fault"]);
  });

  const rows = [
    ["a flush hangs", "disk-hangs", "self_test_failures"],
    ["no new files", "disk-fails", "self_test_failures"],
    ["no way out", "election-port-unreachable", "self_test_unreachable_ports"],
    ["quorum ports are taken", "port-closed", "self_test_failures"],
  ];
  for (const [fault, code, gauge] of rows) {
    it(
      `and the metrics show "${fault}" on an idle follower, which alone may stop`,
      trial(async (sim, leader, [bad, good]) => {
        await sim.sleep(10_000); // the end of a session is a write
        FAULTS[fault](sim, bad, [bad]);
        await sim.sleep(30_000);
        assert.deepEqual(alarmsOf(bad), [gauge]);
        const { verdict, findings } = await sim.health();
        assert.deepEqual([verdict, findings[0].code], ["degraded", code]);
        assert.match(findings.at(-1).reason, /unable to elect and commit after a stop of member/);
        const answers = [await sim.mayStop(leader), await sim.mayStop(bad)];
        assert.deepEqual(answers.map(({ isSafe }) => isSafe), [false, true]);
        assert.deepEqual(alarmsOf(good), []);
      }, { settings: { "4lw.commands.whitelist": "*" } }),
    );
  }

  it(
    "raises no alarm for lost probes, slow flushes, or a neighbour that is back",
    trial(async (sim, _, [node]) => {
      const monitor = sim.cluster.nodes;
      node.health = { ...GOOD_DISK, slowOneIn: 3, flushSlow: 1500 };
      for (let round = 0; round < 4; round++) {
        const blip = BLIPS["lost probes"](sim, node);
        assert.equal(await sim.until(() => monitor.flatMap(alarmsOf).length > 0, 17_000), false);
        await blip;
      }
      node.health = GOOD_DISK;
      await BLIPS["a restart"](sim, node);
      await sim.allServe();
      assert.equal((await sim.health()).reason, "all 3 members serve, and any one may fail");
    }),
  );
});

describe("a leader whose flush hangs", () => {
  it(
    "steps down after 30 s, says why, and leads again only when its disk works",
    trial(async (sim, leader, followers) => {
      const log = logOf(sim);
      const began = sim.world.now;
      leader.storage.hold();
      assert.ok(await sim.writes());
      assert.equal(await sim.until(() => leader.roleName !== "leading", 3500), false);
      assert.match((await sim.health()).reason, /a flush has not ended/);
      assert.equal(
        await sim.until(() => leader.roleName !== "leading", began + 29_500 - sim.world.now),
        false,
      );
      assert.ok(await sim.until(() => leader.roleName !== "leading", 7000));
      assert.ok(log.some((line) => /stepping down as leader: a flush of the log hangs/.test(line)));
      assert.equal(await sim.until(() => leader.roleName === "leading", 30_000), false);
      assert.ok(await sim.writes());
      assert.equal(
        (await sim.health()).reason,
        `member ${leader.sid}: a flush has not ended for 2.5 s`,
      );
      followers.find((node) => node === sim.cluster.leader()).crash();
      assert.equal(await sim.until(() => leader.roleName === "leading", 30_000), false);
      leader.storage.release();
      assert.ok(await sim.writes());
    }),
  );

  it(
    "stays while the others are no quorum",
    trial(async (sim, leader, [follower]) => {
      const log = logOf(sim);
      follower.crash();
      leader.storage.hold();
      assert.equal(await sim.writes(45_000), false);
      assert.equal(leader.roleName, "leading");
      assert.equal(
        log.filter((line) => /still leads: the others are not a q/.test(line)).length,
        1,
      );
      follower.start();
      assert.ok(await sim.until(() => leader.roleName !== "leading"));
      assert.ok(await sim.writes());
    }),
  );

  for (const port of [ELECTION_PORT, QUORUM_PORT]) {
    it(
      `stays while the others cannot reach each other's port ${port}, and they commit`,
      trial(async (sim, leader, followers) => {
        sim.block(followers, followers, port);
        leader.storage.hold();
        for (let round = 0; round < 20; round++) {
          assert.ok(await sim.writes(3000));
          await sim.sleep(2000);
        }
        assert.equal(leader.roleName, "leading");
      }),
    );
  }

  it(
    "is not one whose process was paused during a flush",
    trial(async (sim, leader) => {
      const log = logOf(sim);
      leader.storage.hold();
      await sim.writes();
      for (const node of sim.cluster.nodes) node.pause();
      await sim.sleep(20_000);
      for (const node of sim.cluster.nodes) node.resume();
      await sim.sleep(10);
      leader.storage.release();
      await sim.sleep(5000);
      assert.deepEqual(log.filter((line) => /flush/.test(line)), []);
    }),
  );
});
