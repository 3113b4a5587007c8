// A member keeps its clients through an election, and closes them when in doubt (quorum.md 7.12),
// whenever that happens. tests/peer/keeping_test.ts has the single stories.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HeldClients, LOST, OBSERVER_OF_FOLLOWER } from "../../peer/held_clients.ts";

describe("a member whose leader dies", () => {
  const ENSEMBLES = {
    "zkpeers": {},
    "a Java 3.9 that follows it": { kinds: ["zkpeer", "3.9", "zkpeer"] },
    "a Java 3.6 that follows it": { kinds: ["zkpeer", "3.6", "zkpeer"] },
    "a Java 3.4 that follows it": { kinds: ["zkpeer", "3.4", "zkpeer"] },
    "an observer of zkpeers": { observers: 1 },
    "local sessions": { settings: { localSessionsEnabled: "true" } },
  };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    it(`answers each request once and in order, whenever that happens: ${name}`, async () => {
      for (let seed = 1; seed <= 12; seed++) {
        await new HeldClients({ seed, ...options }).run(async (sim) => {
          const node = sim.cluster.nodes.at(options.observers ? -1 : 0);
          assert.notEqual(node, sim.leader);
          const zk = await sim.at(node);
          await zk.create("/a");
          await zk.addWatch("/a");
          const asked = [1, 2, 3].flatMap((n) => [
            zk.set("/a", `${n}`).then(({ version }) => version),
            zk.get("/a").then(({ stat }) => stat.version),
            zk.sync().then(() => "sync"),
          ]);
          await sim.sleep((seed - 1) / 2);
          sim.leader.crash();
          const wanted = [1, 2, 3].flatMap((n) => [n, n, "sync"]);
          assert.deepEqual(await Promise.all(asked), wanted, `seed ${seed}`);
          await sim.sleep(1000);
          assert.deepEqual(zk.seen, Array(3).fill("event 3 /a"), `seed ${seed}`);
          assert.equal((await zk.set("/a", "")).version, 4);
          assert.equal(node.peer.server.inspection.outstanding, 0);
        });
      }
    });
  }

  const JAVA_LEADERS = {
    "Java 3.9": { kinds: ["zkpeer", "3.9", "3.9"] },
    "Java 3.6": { kinds: ["zkpeer", "3.6", "3.6"] },
    "Java 3.4": { kinds: ["zkpeer", "3.4", "3.4"] },
    "an observer of Java": { observers: 1, kinds: ["3.9", "3.9", "3.9"] },
  };
  for (const [name, options] of Object.entries(JAVA_LEADERS)) {
    it(`answers in order, or closes a writer, and keeps a reader: ${name}`, async () => {
      const outcomes = new Set();
      for (let seed = 1; seed <= 12; seed++) {
        await new HeldClients({ seed, ...options }).run(async (sim) => {
          const node = sim.cluster.nodes.at(options.observers ? -1 : 0);
          const [zk, reader] = [await sim.at(node), await sim.at(node)];
          await zk.create("/a");
          await reader.addWatch("/a");
          const asked = [1, 2, 3].flatMap((n) => [
            zk.set("/a", `${n}`).then(({ version }) => version),
            zk.get("/a").then(({ stat }) => stat.version),
            zk.sync().then(() => "sync"),
          ]).map((answer) => answer.catch(({ code }) => code));
          await sim.sleep((seed - 1) / 2);
          sim.leader.crash();
          const answers = await Promise.all(asked);
          const lostAt = answers.includes(LOST.code) ? answers.indexOf(LOST.code) : answers.length;
          const wanted = [1, 2, 3].flatMap((n) => [n, n, "sync"]).fill(LOST.code, lostAt);
          assert.deepEqual(answers, wanted, `seed ${seed}`);
          outcomes.add(lostAt === answers.length ? "answered" : "closed");
          const { version } = await zk.exists("/a");
          await sim.sleep(1000);
          assert.deepEqual(reader.seen, Array(version).fill("event 3 /a"), `seed ${seed}`);
          assert.equal(node.peer.server.inspection.outstanding, 0);
        });
      }
      assert.deepEqual(outcomes, new Set(["closed", "answered"]));
    });
  }
});

describe("a member closes a client", () => {
  it("in time for it to move, whenever the member is cut off", async () => {
    for (let seed = 1; seed <= 20; seed++) {
      await new HeldClients({ seed, settings: { tickTime: "2000" } }).run(async (sim) => {
        const zk = await sim.at(sim.others[0], { moves: true, timeoutMs: 4000 });
        await zk.create("/lock", "", { ephemeral: true });
        await sim.sleep(211 * seed);
        sim.isolate(sim.others[0]);
        await sim.sleep(20_000);
        assert.deepEqual(zk.seen, ["suspended", "connected"], `seed ${seed}`);
        assert.ok(await zk.exists("/lock"));
      });
    }
  });

  it("with a write at an observer of a follower, and keeps those that only read", async () => {
    for (let seed = 1; seed <= 6; seed++) {
      await new HeldClients({ seed, ...OBSERVER_OF_FOLLOWER }).run(async (sim) => {
        const node = sim.cluster.nodes.at(-1);
        const [early, late, reader] = [await sim.at(node), await sim.at(node), await sim.at(node)];
        sim.leader.pause();
        const open = assert.rejects(early.create("/a"), LOST);
        await sim.sleep(10);
        sim.leader.crash();
        await sim.until(() => node.peer.server === null);
        const unread = assert.rejects(late.create("/b"), LOST);
        await Promise.all([open, unread, reader.exists("/"), reader.sync()]);
        assert.deepEqual(sim.holds.get(node), { kept: 2, closed: 1, unsafe_request: 1 });
        assert.deepEqual([await reader.children("/"), reader.seen], [["zookeeper"], []]);
      });
    }
  });
});
