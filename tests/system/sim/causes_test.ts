// A member that knows why it does not serve says so in its log, and `status` names that cause in
// place of a guess.

import assert from "node:assert/strict";
import { it } from "node:test";
import { ELECTION_PORT, QUORUM_PORT } from "../../../lib/sim/cluster.ts";
import { Trial } from "../../sim/verdict_run.ts";

/** Starts the members one after the other, with the ids in `ids`. Returns the warnings of each. */
async function start(sim, ids = []) {
  const { cluster } = sim;
  const configOf = cluster.configOf.bind(cluster);
  cluster.configOf = (node) => {
    const sid = ids[cluster.nodes.indexOf(node)] ?? node.sid;
    return configOf(cluster.node(BigInt(sid)));
  };
  const warnings = cluster.nodes.map(() => []);
  cluster.observer.noted = (node, { level, text, detail }) => {
    if (level === "warn") warnings[node.sid - 1n].push(`${text}: ${detail.why ?? detail.hint}`);
  };
  for (const node of cluster.nodes) {
    node.start();
    await sim.sleep(50);
  }
  return warnings;
}

const textOf = ({ findings }) =>
  findings.map(({ reason, advice }) => `${reason}: ${advice}`).join("\n");

const ALL_IDS = [1, 2, 3].flatMap((a) => [1, 2, 3].flatMap((b) => [1, 2, 3].map((c) => [a, b, c])));

it("each wrong choice of three ids gets a warning, and status blames no port", async () => {
  for (const [i, ids] of ALL_IDS.filter((ids) => new Set(ids).size < 3).entries()) {
    const settings = { quorumListenOnAllIPs: "true", "4lw.commands.whitelist": i % 2 ? "*" : "" };
    await new Trial({ isStarted: false, settings }).run(async (sim) => {
      const warnings = await start(sim, ids);
      await sim.sleep(20_000);
      const twins = sim.cluster.nodes.filter((_, at) =>
        ids.indexOf(ids[at]) !== ids.lastIndexOf(ids[at])
      );
      const told = twins.flatMap(({ sid }) => warnings[sid - 1n]);
      assert.match(told.join("\n"), /has the id of this server: .*myid/, `${ids}`);
      const health = await sim.health();
      assert.equal(health.findings[0].code, "wrong-id", `${ids}: ${textOf(health)}`);
      const { reason } = health.findings.find(({ reason }) => reason.includes("the same id"));
      for (const { host } of twins) assert.ok(reason.includes(host), `${ids}: ${reason}`);
      assert.doesNotMatch(textOf(health), /(quorum|election) port/, `${ids}`);
    });
  }
});

it("status names the id of a member that has another's, while that one is down", () =>
  new Trial({ isStarted: false, settings: { quorumListenOnAllIPs: "true" } }).run(async (sim) => {
    await start(sim, [1, 1, 3]);
    sim.cluster.node(1n).crash();
    sim.cluster.node(3n).crash();
    await sim.sleep(20_000);
    assert.match((await sim.health()).reason, /address of member 2, has the id 1/);
  }));

it("status names the broken ways between members that all look for a leader", () =>
  new Trial({ isStarted: false }).run(async (sim) => {
    sim.block(sim.cluster.nodes, sim.cluster.nodes, ELECTION_PORT, "reject");
    await start(sim);
    await sim.sleep(40_000);
    assert.match(
      textOf(await sim.health()),
      /member 1: it cannot reach the election port of member 2/,
    );
  }));

it("a member that cannot dial its leader says why, also to status", () =>
  new Trial({ isStarted: false }).run(async (sim) => {
    sim.block([sim.cluster.node(1n)], sim.cluster.nodes, QUORUM_PORT, "reject");
    await start(sim);
    await sim.sleep(20_000);
    assert.match(textOf(await sim.health()), /member 1 runs.*cannot be reached: .*refused/);
  }));

it("an observer, which tests no ports, warns of those that it cannot reach", () =>
  new Trial({ isStarted: false, observers: 1 }).run(async (sim) => {
    sim.block([sim.cluster.node(4n)], sim.cluster.nodes, ELECTION_PORT, "reject");
    const warnings = await start(sim);
    await sim.sleep(50_000);
    assert.deepEqual(
      warnings[3].map((line) => /^Cannot open channel to (\d) .*refused/.exec(line)?.[1]).sort(),
      ["1", "2", "3"],
    );
  }));
