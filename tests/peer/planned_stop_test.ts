// A planned stop leaves no write in doubt (quorum.md 7.13). The judge is the tree of the members
// that remain: it has a znode if and only if the client that created it got an answer.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { STOP_WITHIN } from "../../lib/server/peer/planned_stop.ts";
import { held, HeldClients } from "./held_clients.ts";

const IN_DOUBT = "stopping with writes in doubt: they may still be executed";
const UNREAD = "stopping with replies that clients have not read: their writes may be in doubt";
/** `zkpeer serve` lives this long after the stop, unless its clients close. */
const LINGER_MS = 1000;
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

/** Resolves to the time that the stop took, and its warnings. The process has ended by then. */
async function stop(sim, node) {
  const warnings = {};
  sim.cluster.observer.noted = (by, { text, detail: { waitedMs: _, ...detail } }) => {
    if (by === node && text.startsWith("stopping with")) warnings[text] = detail;
  };
  const began = sim.world.now;
  let tookMs = null;
  node.proc.run(() => node.peer.stop(() => tookMs = sim.world.now - began));
  await sim.until(() => tookMs !== null);
  await sim.sleep(LINGER_MS);
  node.crash();
  return { tookMs, warnings };
}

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

const follower = (sim) => sim.others[0];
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
  const fates = `answered${closesWriters ? ", counted in a warning," : ""} or not executed`;
  it(`each write is either ${fates}, at the stop of ${name}`, async () => {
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
