// A holder learns that it is cut off before its session can expire, even if no close reaches it. A
// pause of the leader, or a sound day, costs it nothing (quorum.md 7.16).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CLIENT_PORT, memberLine } from "../../../lib/sim/cluster.ts";
import { UnlistedObserverMachine } from "../../../lib/sim/unlisted_observer_machine.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const TICK_MS = 2000;
const [OURS, JAVA] = ["zkpeer", "3.9"];

async function unlistedObserverOf(sim) {
  const observer = new UnlistedObserverMachine(sim.cluster, 1);
  const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
  observer.start(list, { client: { host: observer.host, port: CLIENT_PORT }, tickTimeMs: TICK_MS });
  await sim.until(() => observer.isJoined);
  return observer;
}

const [first, last] = [({ others }) => others[0], ({ others }) => others.at(-1)];
const SERVERS = {
  "a leader": [{}, ({ leader }) => leader],
  "a follower": [{}, first],
  "a follower among five": [{ voters: 5 }, first],
  "a follower of a Java leader": [{ kinds: [OURS, OURS, JAVA] }, first],
  "an observer": [{ observers: 1 }, last],
  "an observer of a follower": [{ observers: 1, settings: { observerMasterPort: "2191" } }, last],
  "an unlisted observer of zkpeers": [{}, unlistedObserverOf],
  "an unlisted observer of Java voters": [{ kinds: [JAVA, JAVA, JAVA] }, unlistedObserverOf],
};

/** Runs `story` for each timeout and several seeds. Every second client reads all the time. */
async function stories(
  [{ settings, ...options }, choose],
  timeouts,
  story,
  more = {},
  seeds = [1, 2, 3, 4],
) {
  for (const timeoutMs of timeouts) {
    for (const seed of seeds) {
      const all = { tickTime: String(TICK_MS), minSessionTimeout: "500", ...settings, ...more };
      await new HeldClients({ seed, settings: all, ...options }).run(async (sim) => {
        const server = await choose(sim);
        const zk = Object.assign(await sim.at(server, { timeoutMs }), { timeoutMs });
        await zk.create("/lock", "", { ephemeral: true });
        let reading = false;
        const read = () => {
          if (!reading && zk.state === "connected") {
            reading = true;
            zk.exists("/").catch(() => {}).then(() => reading = false);
          }
          sim.own.after(150, read);
        };
        if (seed % 2 === 0) read();
        const dice = sim.world.random(`story ${timeoutMs}`);
        await sim.sleep(timeoutMs / 3 + dice.below(timeoutMs));
        await story(sim, server, zk, dice);
      }).catch((error) => assert.fail(`${timeoutMs} ms, seed ${seed}: ${error.stack}`));
    }
  }
}

/** Waits until the others have freed the lock. Its holder must have given up by then. */
async function assertToldFirst(sim, server, zk, dice) {
  // From some moment on, nothing reaches the client any more, so not a close either.
  sim.own.after(
    dice.below(zk.timeoutMs),
    () => sim.cluster.internet.cut(server.host, sim.hostOf(zk)),
  );
  const isFree = ({ peer }) => peer.server !== null && peer.tree.get("/lock") === undefined;
  await sim.until(() => sim.cluster.nodes.some(isFree), 90_000);
  assert.equal(zk.seen[0], "suspended");
}

describe("the holder of a lock gives up before it is free, if its server is cut off", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    for (const way of ["in both directions", "and only hears"]) {
      it(`${name}: ${way}`, () =>
        stories(row, [4000, 6000, 13_000], async (sim, server, zk, dice) => {
          const { internet, nodes } = sim.cluster;
          for (const { host } of nodes) {
            internet.cut(server.host, host);
            if (way === "in both directions") internet.cut(host, server.host);
          }
          await assertToldFirst(sim, server, zk, dice);
        }, { syncLimit: "10" }));
    }
  }
});

describe("and if the others elect at once, while its server stays with the old leader", () => {
  const NAMES = [
    "a leader",
    "a follower among five",
    "an observer",
    "an unlisted observer of zkpeers",
  ];
  for (const name of NAMES) {
    it(name, () =>
      stories(SERVERS[name], [4000, 6000], async (sim, server, zk, dice) => {
        const { internet, nodes } = sim.cluster;
        const rest = nodes.filter((node) => node !== server && node !== sim.leader);
        for (const node of rest) {
          for (const { host } of [server, sim.leader]) {
            internet.cut(host, node.host);
            internet.cut(node.host, host);
          }
          node.crash();
          node.start();
        }
        await assertToldFirst(sim, server, zk, dice);
      }, { syncLimit: "10" }));
  }
});

describe("and if its observer's reports pile up at a master that is then cut off", () => {
  const [options, choose] = SERVERS["an observer of a follower"];
  const LEADERS = { "under a zkpeer": [OURS, OURS, OURS], "under Java": [OURS, OURS, JAVA] };
  for (const [name, kinds] of Object.entries(LEADERS)) {
    it(
      name,
      () =>
        stories([{ ...options, kinds: [...kinds, OURS] }, choose], [24_000, 36_000], piledUp, {
          syncLimit: "20",
        }),
    );
  }

  /** The master passes reports on only at a PING, and none comes for half of the timeout. */
  async function piledUp(sim, server, zk, dice) {
    const { internet } = sim.cluster;
    const [leader, master] = [sim.leader, sim.cluster.node(server.peer.ensemble.master)];
    assert.notEqual(master, leader);
    internet.cut(leader.host, master.host);
    await sim.sleep(zk.timeoutMs / 2);
    internet.cut(master.host, leader.host);
    internet.heal(leader.host, master.host);
    await assertToldFirst(sim, server, zk, dice);
  }
});

describe("a holder whose own packets are lost is closed before its lock is free", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    it(name, () =>
      stories(row, [4000, 13_000], async (sim, server, zk) => {
        const { internet, nodes } = sim.cluster;
        // kazoo takes its own requests for signs of life, so only the server can tell it.
        const isOpen = () => server.peer.server.inspection.connectionCount > 0;
        const cutAt = sim.world.now;
        internet.cut(sim.hostOf(zk), server.host);
        await sim.until(() => !isOpen(), 90_000);
        assert.ok(sim.world.now - cutAt > zk.timeoutMs / 2);
        await sim.sleep(zk.timeoutMs / 16 - 1);
        assert.ok(nodes.every(({ peer }) => !peer?.tree || peer.tree.get("/lock") !== undefined));
      }));
  }
});

describe("a leader's pause of a third of the timeout disconnects nobody", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    // An observer of a follower needs a tick after the pause to renew its leases.
    const timeouts = row[0].settings ? [10_000, 24_000] : [4000, 6000, 10_000, 24_000];
    it(name, () =>
      stories(row, timeouts, async (sim, _, zk) => {
        sim.leader.pause();
        await sim.sleep(zk.timeoutMs / 3 - 20);
        sim.leader.resume();
        await sim.sleep(2 * zk.timeoutMs);
        assert.deepEqual(zk.seen, []);
      }));
  }
});

it("an observer of a follower has its first receipt about half a tick after an election", () =>
  stories(SERVERS["an observer of a follower"], [2 * TICK_MS], async (sim, server) => {
    sim.leader.crash();
    await sim.until(() => server.roleName !== "observing");
    await sim.until(() => server.peer.server !== null);
    const { server: serving } = server.peer;
    let hasReceipt = false;
    const reportArrived = serving.reportArrived.bind(serving);
    serving.reportArrived = () => (hasReceipt = true, reportArrived());
    await sim.until(() => hasReceipt, 0.6 * TICK_MS);
  }));

it("a leader's pause of a third of the shortest timeout takes at most half of kazoo's patience", () =>
  stories(
    SERVERS["a follower"],
    [4000],
    async (sim, _, zk, dice) => {
      // kazoo pings after a third of its timeout less up to 400 ms, and waits as long for the answer.
      const patienceMs = 4000 / 3 - 400;
      for (let i = 0; i < 60; i++) {
        if (i % 4 === 1) {
          sim.own.after(dice.below(1333), () => {
            sim.leader.pause();
            sim.own.after(1333, () => sim.leader.resume());
          });
        }
        await sim.sleep(patienceMs + dice.below(400));
        const began = sim.world.now;
        await zk.exists("/");
        assert.ok(sim.world.now - began < patienceMs / 2, `${sim.world.now - began} ms`);
      }
    },
    {},
    [1, 3],
  ));

describe("on a sound day no read waits for a lease", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    // Members renew leases on demand, so there even a session of half a tick is served.
    const isOnDemand = !name.includes("unlisted");
    it(
      name,
      () =>
        stories(
          row,
          isOnDemand ? [1000, 4000, 12_000] : [4000, 12_000],
          async (sim, _, zk, dice) => {
            for (let i = 0; i < 20; i++) {
              await sim.sleep(dice.below(zk.timeoutMs / 2));
              const began = sim.world.now;
              await zk.exists("/");
              assert.ok(sim.world.now - began < 25, `${sim.world.now - began} ms`);
            }
            assert.deepEqual(zk.seen, []);
          },
        ),
    );
  }
});

/** From now on the holder's pings are lost, as if its library sent none. Events still reach it. */
async function fallSilent(sim, server, zk) {
  const writer = await sim.at(sim.leader);
  await zk.exists("/news", { watch: true });
  sim.cluster.internet.cut(sim.hostOf(zk), server.host);
  return writer;
}

const isFreeAt = ({ peer }) => () => peer.tree.get("/lock") === undefined;

describe("a holder that has not pinged for 3/5 of its timeout gets an event, and then dies", () => {
  const TIMEOUT_MS = 24_000;
  for (const [name, row] of Object.entries(SERVERS)) {
    const isRelayed = row[0].settings !== undefined;
    // Where less could shorten a session, the extension is a whole timeout.
    const keptMs = TIMEOUT_MS * (isRelayed || name.includes("Java") ? 3 / 5 + 1 : 4 / 3);
    const story = async (sim, server, zk) => {
      const writer = await fallSilent(sim, server, zk);
      const silentSince = sim.world.now;
      await sim.sleep(3 / 5 * TIMEOUT_MS);
      await writer.create("/news");
      await sim.until(() => zk.seen.length > 0, 50);
      sim.cutOff(zk);
      await sim.until(isFreeAt(sim.leader), silentSince + keptMs + 2 * TICK_MS - sim.world.now);
      assert.deepEqual(zk.seen.slice(0, 2), ["event 1 /news", "suspended"]);
    };
    it(name, () => stories(row, [TIMEOUT_MS], story, {}, [1, 3]));
  }
});

it("an event at the old member of a session that has moved does not shorten it under Java", () =>
  stories(
    SERVERS["a follower of a Java leader"],
    [36_000],
    async (sim, server, zk) => {
      const writer = await fallSilent(sim, server, zk);
      await sim.sleep(20_000);
      const moved = sim.client({ timeoutMs: zk.timeoutMs }, [sim.others[1]]);
      Object.assign(moved.session, { id: zk.sessionId, password: zk.session.password });
      await moved.exists("/lock");
      sim.cutOff(moved);
      await sim.sleep(TICK_MS);
      await writer.create("/news");
      await sim.sleep(zk.timeoutMs - TICK_MS - 100);
      assert.deepEqual([moved.sessionId, isFreeAt(sim.leader)()], [zk.sessionId, false]);
    },
    {},
    [1],
  ));

describe("a client gives up before its first lock is free, if its server is cut off as it gets it", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    const story = async (sim, server, zk, dice) => {
      const { internet, nodes } = sim.cluster;
      await zk.delete("/lock");
      await sim.sleep(dice.below(zk.timeoutMs / 3));
      zk.create("/lock", "", { ephemeral: true }).catch(() => {});
      await sim.until(() => nodes.every((node) => !isFreeAt(node)()));
      for (const { host } of nodes) internet.cut(server.host, host);
      await assertToldFirst(sim, server, zk, dice);
    };
    it(name, () => stories(row, [4000, 13_000], story, { syncLimit: "10" }, [1, 2]));
  }
});

it("the lock of a dead client is free within its timeout and one and a half ticks, as in Java", async () => {
  for (const name of ["a leader", "a follower", "a follower of a Java leader"]) {
    await stories(SERVERS[name], [6000], async (sim, _, zk) => {
      await zk.exists("/");
      sim.cutOff(zk);
      await sim.sleep(6000 - 50);
      const isFree = isFreeAt(sim.leader);
      assert.equal(isFree(), false);
      await sim.until(isFree, 1.5 * TICK_MS + 100);
    });
  }
});
