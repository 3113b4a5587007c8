// However a server is stalled, it answers no client once syncLimit and a tick have passed since the
// last packet of its quorum or its leader. While it hears them, stalls cost it nothing (quorum.md 7.15).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CLIENT_PORT, memberLine } from "../../../lib/sim/cluster.ts";
import { runInFits } from "../../../lib/sim/fits.ts";
import { UnlistedObserverMachine } from "../../../lib/sim/unlisted_observer_machine.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const [TICK_MS, SYNC_MS] = [2000, 10_000];
/** The lease of such a client outlasts that of the role. */
const LONG_SESSION_MS = 120_000;
const JAVA = ["3.9", "3.9", "3.9"];

async function unlistedObserverOf(sim) {
  const observer = new UnlistedObserverMachine(sim.cluster, 1);
  const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
  observer.start(list, { client: { host: observer.host, port: CLIENT_PORT } });
  await sim.until(() => observer.isJoined);
  return observer;
}

const last = ({ others }) => others.at(-1);
/** The options of the ensemble, and which of its servers is stalled. */
const SERVERS = {
  "a leader": [{}, ({ leader }) => leader],
  "a leader of Java followers": [{ kinds: JAVA.slice(1) }, ({ leader }) => leader],
  "a follower": [{}, last],
  "a follower of a Java leader": [{ kinds: ["zkpeer", "zkpeer", "3.9"] }, last],
  "an observer": [{ observers: 1 }, last],
  "an observer of a follower": [{ observers: 1, settings: { observerMasterPort: "2191" } }, last],
  "an unlisted observer": [{ kinds: JAVA }, unlistedObserverOf],
};

async function withServer([{ settings, ...options }, choose], seed, story, timeoutMs = 40_000) {
  const sim = new HeldClients({
    seed,
    settings: { tickTime: String(TICK_MS), maxSessionTimeout: String(timeoutMs), ...settings },
    ...options,
  });
  await sim.run(async () => {
    const server = await choose(sim);
    const zk = await sim.at(server, { timeoutMs });
    await sim.sleep(sim.world.random("start").below(TICK_MS));
    await story(sim, server, zk);
  }).catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
}

/** The client sends a request every 50 ms, so one waits in the socket whenever the server wakes. */
function keepAsking(sim, zk) {
  const ask = () => {
    if (zk.state === "connected") zk.exists("/").catch(() => {});
    sim.own.after(50, ask);
  };
  ask();
}

describe("a server that is cut off and runs in fits answers no client after syncLimit and a tick", () => {
  for (const [name, row] of Object.entries(SERVERS)) {
    it(name, async () => {
      for (let seed = 1; seed <= 8; seed++) {
        await withServer(row, seed, async (sim, { host, proc }, zk) => {
          const { internet, nodes } = sim.cluster;
          const dice = sim.world.random("fits");
          const stallMs = [900, 1900, 4500, 9000, 11_500, 13_000, 20_000, 2500][seed - 1];
          let answeredAt = null;
          internet.tap = ({ local }) => {
            if (local.host === host && local.port === CLIENT_PORT) answeredAt = sim.world.now;
          };
          keepAsking(sim, zk);
          await sim.sleep(100);
          const stalledAt = sim.world.now;
          runInFits(proc, { stallMs, runMs: dice.pick([5, 500]) });
          // Packets that come until the cut wait in its sockets.
          await sim.sleep(dice.below(Math.min(stallMs, 3000)));
          const cutAt = sim.world.now;
          for (const other of nodes) internet.cut(host, other.host), internet.cut(other.host, host);
          await sim.sleep(60_000);
          assert.ok(answeredAt > stalledAt - 100, "it has answered before");
          assert.ok(answeredAt <= cutAt + SYNC_MS + TICK_MS, `${answeredAt - cutAt} ms`);
        }, LONG_SESSION_MS);
      }
    });
  }
});

describe("a server that runs in fits and is not cut off keeps its role and its clients", () => {
  const FITS = [[900, 100], [1900, 100], [4500, 500], [8000, 500], [2500, 0.01]];
  for (const [name, [options, choose]] of Object.entries(SERVERS)) {
    // Its own limit of lag decides about an unlisted observer (unlisted_observer/pace.ts).
    const fits = name === "an unlisted observer" ? FITS.slice(0, 3) : FITS;
    it(name, async () => {
      for (const [seed, [stallMs, runMs]] of fits.entries()) {
        await withServer([options, choose], seed, async (sim, node, zk) => {
          const { server } = node.peer;
          const end = runInFits(node.proc, { stallMs, runMs });
          await sim.sleep(6 * SYNC_MS);
          end();
          await zk.set("/", "");
          assert.ok(node.peer.server === server, `stalls of ${stallMs} ms have ended its role`);
          assert.deepEqual(zk.seen, []);
        });
      }
    });
  }
});

describe("a server whose lease ends in a stall goes on, if packets have come meanwhile", () => {
  for (const name of ["a leader", "a follower", "an observer"]) {
    it(name, async () => {
      for (let seed = 1; seed <= 4; seed++) {
        await withServer(SERVERS[name], seed, async (sim, node, zk) => {
          const { internet, nodes } = sim.cluster;
          const { server } = node.peer;
          keepAsking(sim, zk);
          for (const { host } of nodes) internet.cut(host, node.host);
          await sim.sleep(4000);
          const written = zk.set("/", ""); // so the others still hear this server
          await sim.sleep(1000);
          node.pause();
          await sim.sleep(1000);
          internet.healAll();
          await sim.sleep(4500);
          node.resume();
          await Promise.all([written, sim.sleep(TICK_MS)]);
          assert.ok(node.peer.server === server, "its role has ended");
          assert.deepEqual(zk.seen, []);
        });
      }
    });
  }
});

describe("a leader that needs no follower leads on after a stall of any length", () => {
  const ALONE = {
    "the only voter": { voters: 1, settings: { standaloneEnabled: "false" } },
    "the voter that the oracle favours": { voters: 2, favourite: 2n },
  };
  for (const [name, options] of Object.entries(ALONE)) {
    it(name, () =>
      withServer([options, ({ leader }) => leader], 1, async (sim, leader, zk) => {
        const { internet } = sim.cluster;
        for (const { host } of sim.others) internet.cut(host, leader.host);
        keepAsking(sim, zk);
        leader.pause();
        await sim.sleep(2 * SYNC_MS);
        leader.resume();
        await sim.sleep(2 * SYNC_MS);
        await zk.set("/", "");
        assert.deepEqual([leader.currentEpoch, zk.seen], [1n, []]);
      }));
  }
});

it("a lock has one holder when its leader is cut off and runs in fits", async () => {
  for (let seed = 1; seed <= 4; seed++) {
    await withServer(SERVERS["a leader"], seed, async (sim, leader) => {
      const { internet } = sim.cluster;
      const holder = await sim.at(leader, { timeoutMs: 18_000 });
      await holder.create("/lock", "", { ephemeral: true });
      await sim.sleep(100);
      for (const { host } of sim.others) {
        internet.cut(host, leader.host), internet.cut(leader.host, host);
      }
      runInFits(leader.proc, { stallMs: 4500, runMs: 500 });
      const isFree = ({ peer }) => peer.server !== null && peer.tree.get("/lock") === undefined;
      await sim.until(() => sim.others.some(isFree), 40_000);
      assert.notEqual(holder.state, "connected");
    });
  }
});
