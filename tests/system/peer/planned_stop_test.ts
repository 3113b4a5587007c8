// A planned stop leaves no write in doubt (quorum.md 7.13). The judge is the tree of the members
// that remain: it has a znode if and only if the client that created it got an answer.

import assert from "node:assert/strict";
import { it } from "node:test";
import { HeldClients } from "../../peer/held_clients.ts";
import { follower, IN_DOUBT, stop } from "../../peer/stop_story.ts";

const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

/** Creates znodes with `depth` requests in flight, until the connection is lost. */
function write(sim, zk, name, depth, dice) {
  const answers = new Map();
  const lanes = Array.from({ length: depth }, async () => {
    while (zk.seen.length === 0) {
      const path = `/${name}-${answers.size}`;
      answers.set(path, false);
      if (dice.oneIn(5)) (dice.oneIn(2) ? zk.sync() : zk.exists("/")).catch(() => {});
      await zk.create(path).then(() => answers.set(path, true), () => {});
      await sim.sleep(dice.below(30) / 10);
    }
  });
  return Promise.all(lanes).then(() => [...answers]);
}
const leader = (sim) => sim.leader;
const last = (sim) => sim.cluster.nodes.at(-1);
const JAVA = ["zkpeer", "3.9", "3.9"];

/** `before` runs ahead of the signal, and `after` a moment behind it. */
const CASES = {
  "a follower": { stopped: follower },
  "a follower that holds no clients": { stopped: follower, settings: { maxClientHoldTime: "0" } },
  "a follower that is throttled": { stopped: follower, settings: { globalOutstandingLimit: "4" } },
  "a follower with local sessions": {
    stopped: follower,
    settings: { localSessionsEnabled: "true" },
  },
  "a follower of Java 3.9": { stopped: follower, kinds: JAVA },
  "a follower of Java 3.4": { stopped: follower, kinds: ["zkpeer", "3.4", "3.4"] },
  "a follower whose ACKs the leader needs": {
    stopped: follower,
    before: (sim) => sim.others[1].crash(),
  },
  "a leader": { stopped: leader },
  "a leader of Java": { stopped: leader, kinds: ["3.9", "3.9", "zkpeer"] },
  "an observer": { stopped: last, observers: 1 },
  "an observer of Java": { stopped: last, observers: 1, kinds: ["3.9", "3.9", "3.9"] },
  "a follower with the clients of its observer": {
    stopped: (sim) => sim.cluster.node(last(sim).peer.ensemble.master),
    clientsAt: last,
    observers: 1,
    settings: { observerMasterPort: "2191" },
  },
  "a server that stands alone": { stopped: last, voters: 1 },
  "a follower that holds its clients": {
    stopped: follower,
    before: async (sim, dice) => {
      sim.leader.crash();
      await sim.sleep(dice.below(220));
    },
  },
  "a follower whose leader dies meanwhile": {
    stopped: follower,
    after: (sim) => sim.leader.crash(),
  },
  "a follower whose Java leader dies meanwhile": {
    stopped: follower,
    kinds: JAVA,
    after: (sim) => sim.leader.crash(),
    closesWriters: true, // as after any Java leader (quorum.md 7.17)
  },
  "a leader that steps down": {
    stopped: leader,
    idleMs: 3000,
    before: async (sim, dice) => {
      const { leaderRole } = sim.leader.peer.ensemble;
      sim.stepDown(dice.oneIn(2) ? null : 1n);
      while (!leaderRole.isPaused) await sim.sleep(0.2);
      await sim.sleep(dice.below(20) / 10);
    },
  },
};

// Deno stops early only between top-level tests. In a describe(), a planted bug would run all cases.
for (const [name, row] of Object.entries(CASES)) {
  const { stopped, clientsAt = stopped, idleMs = 0, before, after, closesWriters, ...options } =
    row;
  const outcomes = `answered${closesWriters ? ", counted in a warning," : ""} or not executed`;
  it(`each write is either ${outcomes}, at the stop of ${name}`, async () => {
    for (const seed of SEEDS) {
      await new HeldClients({ seed, ...options }).run(async (sim) => {
        const dice = sim.world.random("stop");
        await sim.sleep(idleMs);
        const node = stopped(sim);
        const clients = [];
        for (let i = 0; i < 3; i++) clients.push(await sim.at(clientsAt(sim), { moves: true }));
        const writers = clients.map((zk, i) => write(sim, zk, i, dice.pick([1, 2, 8]), dice));
        await sim.sleep(10 + dice.below(100) / 10);
        await before?.(sim, dice);
        if (after) sim.sleep(dice.below(20) / 10).then(() => after(sim));
        const { warnings } = await stop(sim, node);
        for (const other of sim.cluster.nodes) if (!other.isUp) other.start();
        const answers = (await Promise.all(writers)).flat();
        await sim.allServe();
        await sim.sleep(500);
        const found = new Set(await (await sim.at(node)).children("/"));
        const wrong = answers.filter(([path, is]) => is !== found.has(path.slice(1)));
        if (closesWriters) assert.ok(wrong.length <= (warnings[IN_DOUBT]?.writes ?? 0), `${seed}`);
        else assert.deepEqual([wrong, warnings], [[], {}], `seed ${seed}`);
        assert.ok(answers.some(([, isAnswered]) => isAnswered));
      });
    }
  });
}
