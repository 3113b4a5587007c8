// Adds, removes and moves a member without reconfig, as ensembles.md says. The members restart in any
// order that `--may-stop` allows. The writes must go on during each stop, and the restarts must end.

import assert from "node:assert/strict";
import { it } from "node:test";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { findTarget } from "../../../lib/tools/remote/target.ts";
import { CLIENT_PORT, ELECTION_PORT, QUORUM_PORT } from "../../../lib/sim/cluster.ts";
import { Trial } from "../../sim/verdict_run.ts";

const SETTINGS = [
  "dataDir=/data",
  "tickTime=500",
  "initLimit=10",
  "syncLimit=5",
  "maxClientCnxns=0",
];

const lineOf = ({ sid, host }, shift = 0) =>
  `server.${sid}=${host}:${QUORUM_PORT + shift}:${ELECTION_PORT + shift};${CLIENT_PORT}`;

function play(seed: number, change: "add" | "remove" | "move") {
  const voters = (change === "move" ? 3 : 4) + seed % 3;
  const trial = new Trial({ seed, voters, isStarted: false });
  const { cluster } = trial;
  const dice = trial.world.random("order");
  const subject = dice.pick(cluster.nodes);
  const others = cluster.nodes.filter((node) => node !== subject);
  const before = (change === "add" ? others : cluster.nodes).map((node) => lineOf(node));
  const after = (change === "remove" ? others : cluster.nodes)
    .map((node) => lineOf(node, change === "move" && node === subject ? 5 : 0));
  const files = new Map(cluster.nodes.map((node) => [node, before]));
  cluster.configOf = (node) => {
    const text = [...SETTINGS, ...files.get(node)];
    const readFile = (path) => path === "/zoo.cfg" ? text.join("\n") : null;
    return loadConfig({ path: "/zoo.cfg", readFile, myid: `${node.sid}` }).config;
  };
  const askAt = ({ host }) =>
    trial.target = findTarget(`${host}:${CLIENT_PORT}`, trial.target, () => null, {
      client: CLIENT_PORT,
      admin: null,
    });
  const isChanged = (node) => files.get(node) === after;
  const story = [`seed ${seed}: ${change} ${subject.sid} of ${voters}`];
  const serves = async (node) => assert.ok(await trial.until(() => node.peer?.server), `${story}`);

  async function stop(node) {
    // One address is enough, but the old lines lead nobody to a new member.
    askAt(dice.pick(change === "add" ? [subject, ...others.filter(isChanged)] : others));
    const { isSafe, reason } = await trial.mayStop(node);
    story.push(`${node.sid}: ${reason}`);
    if (!isSafe) return false;
    node.crash();
    await trial.sleep(100);
    assert.ok(await trial.writes(), story.join("\n"));
    return true;
  }

  async function start(node, lines) {
    files.set(node, lines);
    node.start();
    await serves(node);
  }

  return trial.run(async () => {
    const first = change === "add" ? others : cluster.nodes;
    for (const node of first) node.start();
    for (const node of first) await serves(node);
    assert.ok(await trial.writes());
    if (change === "move" || (change === "remove" && cluster.leader() === subject)) {
      assert.ok(await stop(subject), story.join("\n"));
    }
    if (!subject.isUp) await start(subject, change === "remove" ? before : after);
    if (change !== "remove") {
      askAt(subject);
      const { findings } = await trial.health();
      assert.deepEqual(
        findings.map(({ code }) => code),
        [change === "add" ? "memberships-differ" : "addresses-differ"],
        story[0],
      );
    }
    const left = [...others];
    const mayGo = () => change === "remove" && subject.isUp && left.length <= 1;
    for (let tries = 0; left.length > 0; tries++) {
      assert.ok(tries < 40, story.join("\n"));
      if (mayGo()) assert.ok(await stop(subject), story.join("\n"));
      // The manual has the leader last. For the other changes, the answers alone must see to that.
      const node = dice.pick(left);
      if (change === "remove" && subject.isUp && node === cluster.leader()) continue;
      if (!await stop(node)) continue;
      await start(node, after);
      left.splice(left.indexOf(node), 1);
    }
    askAt(others[0]);
    const { verdict, reason } = await trial.health();
    assert.equal(verdict, "healthy", `${story.join("\n")}\n${reason}`);
  }, 2_000_000);
}

for (const change of ["add", "remove", "move"] as const) {
  it(`--may-stop leads through the restarts that ${change} a member`, async () => {
    for (let seed = 1; seed <= 12; seed++) await play(seed, change);
  });
}
