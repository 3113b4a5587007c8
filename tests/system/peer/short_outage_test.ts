// An outage below syncLimit costs no election (quorum.md 7.14). The links recover as TCP does.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { CALM_WEATHER } from "../../../lib/sim/network.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const SYNC_MS = 10_000;

const stories = (story, { seeds = 3, ...options } = {}) => async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const sim = new HeldClients({ seed, settings: { tickTime: "2000" }, ...options });
    sim.cluster.internet.backsOff = true;
    await sim.run(async () => {
      await sim.sleep(11_000 + 237 * seed);
      await story(sim);
    }, 600_000).catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
};

const epochOf = ({ cluster }) =>
  Math.max(...cluster.nodes.map((node) => Number(node.currentEpoch)));

async function outage({ cluster: { internet, nodes }, sleep }, ms, cutOff) {
  for (const { host } of cutOff) {
    for (const other of nodes) internet.cut(host, other.host), internet.cut(other.host, host);
  }
  await sleep(ms);
  internet.healAll();
}

async function pause({ sleep }, ms, node) {
  node.pause();
  await sleep(ms);
  node.resume();
}

const follower = ({ cluster }) => cluster.nodes.find((node) => node !== cluster.leader());
const TROUBLES = {
  "an outage of all links": (sim, ms) => outage(sim, ms, sim.cluster.nodes),
  "an outage of the leader's links": (sim, ms) => outage(sim, ms, [sim.cluster.leader()]),
  "an outage of a follower's links": (sim, ms) => outage(sim, ms, [follower(sim)]),
  "a pause of the leader": (sim, ms) => pause(sim, ms, sim.cluster.leader()),
  "a pause of a follower": (sim, ms) => pause(sim, ms, follower(sim)),
};

describe("no client notices troubles of 2 s or less", () => {
  const ENSEMBLES = {
    "three voters": {},
    "five voters and an observer": { voters: 5, observers: 1, seeds: 1 },
    "links with a round trip of 200 ms": {
      weather: { ...CALM_WEATHER, latencyMin: 95, latencyMax: 100 },
      seeds: 1,
    },
  };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    for (const [what, trouble] of Object.entries(TROUBLES)) {
      it(
        `${name}: ${what}`,
        stories(async (sim) => {
          const dice = sim.world.random("troubles");
          const clients = [];
          for (const node of sim.cluster.nodes) {
            clients.push(await sim.at(node, { timeoutMs: 18_000 }));
          }
          for (let i = 0; i < 12; i++) {
            const over = trouble(sim, i % 3 === 2 ? dice.below(2000) : 2000);
            await Promise.all([over, i % 2 === 0 && dice.pick(clients).set("/", "")]);
            await sim.sleep(1500 + dice.below(2000));
          }
          await sim.sleep(SYNC_MS);
          assert.deepEqual([epochOf(sim), clients.flatMap(({ seen }) => seen)], [1, []]);
        }, options),
      );
    }
  }
});

it(
  "an outage of all links causes no election however long TCP waits, as long as syncLimit is kept",
  stories(async (sim) => {
    for (const ms of [2500, 3000, 4000, 5000, 6000]) {
      await outage(sim, ms, sim.cluster.nodes);
      await sim.sleep(SYNC_MS);
    }
    assert.equal(epochOf(sim), 1);
  }),
);

it(
  "a short outage causes no election if a firewall drops new connections to the leader's election port",
  stories(async (sim) => {
    const port = { host: sim.leader.host, port: ELECTION_PORT };
    const block = () =>
      sim.others.forEach(({ host }) => sim.cluster.internet.block(host, port, "drop"));
    block();
    await sim.sleep(25_000);
    for (let i = 0; i < 4; i++) {
      await outage(sim, 2000, sim.cluster.nodes);
      block();
      await sim.sleep(5000);
    }
    assert.equal(epochOf(sim), 1);
  }),
);

it(
  "a voter whose disk has just begun to hang does not leave a paused leader",
  stories(async (sim) => {
    const { server } = sim.others[0].peer;
    sim.others[0].health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 60_000 };
    await pause(sim, 4000, sim.leader);
    await sim.sleep(1000);
    assert.ok(sim.others[0].peer.server === server, "it has left its leader");
  }),
);

describe("troubles of 4 s every 20 s cost no election, so a dead client's lock becomes free", () => {
  for (const voters of [3, 5]) {
    for (const what of ["an outage of the leader's links", "a pause of the leader"]) {
      it(
        `${voters} voters: ${what}`,
        stories(async (sim) => {
          const holder = await sim.at(sim.others[0], { timeoutMs: 18_000 });
          await holder.create("/lock", "", { ephemeral: true });
          sim.procOf(holder).pause();
          for (let i = 0; i < 6; i++) {
            await TROUBLES[what](sim, 4000);
            await sim.sleep(16_000);
            const isFree = sim.cluster.leader().peer.tree.get("/lock") === undefined;
            assert.ok(isFree || i === 0, `the lock is held after ${20 * (i + 1)} s`);
          }
          assert.equal(epochOf(sim), 1);
        }, { voters, seeds: 2 }),
      );
    }
  }
});
