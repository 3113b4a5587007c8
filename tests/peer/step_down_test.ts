// A leader hands over on purpose: when an operator asks, and when it is stopped (quorum.md 7.13).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT, QUORUM_PORT } from "../../lib/sim/cluster.ts";
import { CALM_WEATHER } from "../../lib/sim/network.ts";
import { held, HeldClients } from "./held_clients.ts";

/** Few writes fit into the seconds of the leader's checks. */
const SLOW = { ...CALM_WEATHER, latencyMin: 5, latencyMax: 15 };

/** Writes with three requests under way until it is stopped. Each version must come once. */
function keepWriting(zk, path) {
  let [isOver, version] = [false, 0];
  const write = async () => {
    while (!isOver) assert.equal((await zk.set(path, "")).version, ++version);
  };
  const done = zk.create(path).then(() => Promise.all([write(), write(), write()]));
  return () => {
    isOver = true;
    return done;
  };
}

describe("a leader that is asked to step down", () => {
  const ENSEMBLES = [
    ["zkpeer", "zkpeer", "zkpeer"],
    ["3.9", "3.9", "zkpeer"],
    ["3.4", "3.6", "zkpeer"],
    ["zkpeer", "3.9", "zkpeer", "3.9", "zkpeer"],
  ];
  for (const kinds of ENSEMBLES) {
    it(`makes any follower the leader, and keeps its clients: ${kinds.join(", ")}`, async () => {
      for (let to = 1n; to < kinds.length; to++) {
        // The last member must lead at first, so it votes without asking the others.
        const settings = { "db.autocreate": "true" };
        const options = { seed: Number(to), voters: kinds.length, kinds, weather: SLOW, settings };
        await new HeldClients(options).run(async (sim) => {
          await sim.sleep(3000);
          const zk = await sim.at(sim.leader);
          const stop = keepWriting(zk, "/a");
          await sim.sleep(20);
          sim.syncs.length = 0;
          assert.equal(await sim.stepDown(to), null);
          await sim.allServe();
          await sim.sleep(20);
          await stop();
          assert.deepEqual([sim.cluster.leader().sid, zk.seen], [to, []]);
          assert.deepEqual(sim.syncs.filter((by) => by !== "diff"), []);
        });
      }
    });
  }

  it(
    "lets another member lead each time, however quickly it is asked again",
    held(async (sim) => {
      const clients = await Promise.all(sim.cluster.nodes.map((node) => sim.at(node)));
      for (let i = 0; i < 10; i++) {
        const before = sim.cluster.leader();
        assert.equal(await sim.stepDown(), null);
        const began = sim.world.now;
        await Promise.all(clients.map((zk) => zk.set("/", "")));
        assert.ok(sim.world.now - began < 100, `writes waited ${sim.world.now - began} ms`);
        assert.notEqual(sim.cluster.leader(), before);
      }
      assert.deepEqual(clients.flatMap(({ seen }) => seen), []);
    }),
  );

  /** Nothing has changed after the refusal. */
  const refuses = (why, prepare, options) =>
    held(async (sim) => {
      const zk = await sim.at(sim.leader);
      const epoch = sim.leader.currentEpoch;
      await sim.sleep(3000);
      const successor = await prepare(sim, zk);
      assert.match(await sim.stepDown(successor), why);
      await zk.create("/after");
      assert.deepEqual([sim.cluster.leader(), sim.leader.currentEpoch], [sim.leader, epoch]);
    }, options);

  it("refuses an unknown successor", refuses(/server 9 has no vote/, () => 9n));
  it("refuses an observer", refuses(/server 4 has no vote/, () => 4n, { observers: 1 }));

  const crashFirst = (successor) => async (sim) => {
    sim.others[0].crash();
    await sim.sleep(100);
    return successor;
  };
  it(
    "refuses a successor that is down",
    refuses(/1 does not follow/, crashFirst(1n), { voters: 5 }),
  );
  it("refuses when the others are no quorum", refuses(/not a quorum/, crashFirst(null)));

  it(
    "refuses when the others cannot reach each other",
    refuses(/member \d: .*election port/, ({ cluster: { internet }, others: [a, b] }) => {
      internet.block(a.host, { host: b.host, port: ELECTION_PORT }, "reject");
      internet.block(b.host, { host: a.host, port: ELECTION_PORT }, "reject");
      return null;
    }),
  );

  it(
    "goes on when its successor does not acknowledge in time",
    refuses(
      /server 1 did not acknowledge/,
      async ({ others, cluster: { internet }, leader }, zk) => {
        // Its tests pass, but the proposal does not reach it.
        internet.bytesPerMs = ({ local, remote }) =>
          local.host === leader.host && remote.host === others[0].host && local.port === QUORUM_PORT
            ? 100
            : Infinity;
        await zk.create("/big", new Uint8Array(600_000));
        return 1n;
      },
      { settings: { tickTime: "2000" } },
    ),
  );

  it(
    "refuses a second request, and a follower refuses any",
    held(async (sim) => {
      assert.match(await sim.stepDown(null, sim.others[0]), /does not lead/);
      const [first, second] = await Promise.all([sim.stepDown(), sim.stepDown()]);
      assert.deepEqual([first, second], [null, "another step-down is under way"]);
    }),
  );

  it(
    "leaves an ensemble that elects, if the successor dies at the last moment",
    held(async (sim) => {
      const zk = await sim.at(sim.leader);
      assert.equal(await sim.stepDown(1n), null);
      sim.others[0].crash();
      await sim.until(() => sim.cluster.leader() !== null, 3000);
      await zk.create("/a");
    }),
  );
});

describe("a leader that is stopped", () => {
  it(
    "answers the writes that it has proposed",
    held(async (sim) => {
      const zk = await sim.at(sim.leader);
      for (const { storage } of sim.others) storage.hold();
      const create = zk.create("/a");
      await sim.sleep(50);
      // The process lives on, as `zkpeer serve` does, because its end could overtake the reply.
      let isStopped = false;
      sim.leader.proc.run(() => sim.leader.peer.stop(() => isStopped = true));
      await sim.sleep(500);
      for (const { storage } of sim.others) storage.release();
      assert.equal(await create, "/a");
      await sim.until(() => isStopped, 100);
    }),
  );

  it(
    "waits for them for a second at most",
    held(async (sim) => {
      const zk = await sim.at(sim.leader);
      for (const { storage } of sim.others) storage.hold();
      const create = assert.rejects(zk.create("/a"));
      await sim.sleep(50);
      sim.leader.stop();
      await sim.until(() => !sim.leader.isUp, 1100);
      await create;
    }),
  );
});
