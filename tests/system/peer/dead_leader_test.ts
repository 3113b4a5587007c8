// With the default settings, a silent leader is replaced after syncLimit, as in Java. Members that hear
// a quorum keep their clients through that election, and the others close them (quorum.md 7.12).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CLIENT_PORT, memberLine } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { UnlistedObserverMachine } from "../../../lib/sim/unlisted_observer_machine.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const SYNC_MS = 10_000;
const SESSION = { timeoutMs: 20_000 };
const [OURS, JAVA] = ["zkpeer", "3.9"];

const stories = (story, { settings, seeds = 4, ...options } = {}) => async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const sim = new HeldClients({ seed, settings: { tickTime: "2000", ...settings }, ...options });
    await sim.run(async () => {
      // The model of a Java follower first looks at its link after initLimit.
      await sim.sleep(21_000 + 237 * seed);
      await story(sim, seed);
    }).catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
};

/** Drops all packets between these machines and the other members. */
function cutOff({ cluster: { internet, nodes } }, ...behind) {
  for (const { host } of behind) {
    for (const other of nodes.filter((node) => !behind.includes(node))) {
      internet.cut(host, other.host);
      internet.cut(other.host, host);
    }
  }
}

function unplug(sim, node) {
  cutOff(sim, node);
  node.pause();
}

describe("when the leader's machine dies, the other zkpeers keep their clients", () => {
  const ENSEMBLES = {
    "three voters": {},
    "five voters": { voters: 5 },
    "a Java leader": { kinds: [OURS, OURS, JAVA] },
    "a Java follower": { kinds: [JAVA] },
    "beside two Java voters": { kinds: [OURS, JAVA, JAVA] },
    "an observer": { observers: 1 },
    "an observer of Java voters": { observers: 1, kinds: [JAVA, JAVA, JAVA] },
    "disks that need half a second for the election": { flushMs: 60 },
  };
  for (const [name, { flushMs, ...options }] of Object.entries(ENSEMBLES)) {
    it(
      name,
      stories(async (sim, seed) => {
        const ours = sim.others.filter(({ kind }) => kind === OURS);
        const [idlers, writers] = [[], []];
        for (const node of ours) {
          idlers.push(await sim.at(node, SESSION));
          writers.push(await sim.at(node, SESSION));
        }
        await sim.sleep(1700 * seed);
        for (const zk of writers) await zk.set("/", "");
        await sim.sleep(100);
        for (const node of flushMs ? ours : []) {
          node.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: flushMs };
        }
        const diedAt = sim.world.now;
        unplug(sim, sim.leader);
        // After a Java leader an open write closes its connection (moves_test.ts). If the next one
        // is Java's too, replies wait for its first PING.
        const writes = sim.leader.kind === OURS;
        const ask = (zk) => writes ? zk.set("/", "") : zk.sync();
        const stats = await Promise.all(writers.map(ask));
        const ms = sim.world.now - diedAt;
        const pingMs = sim.cluster.leader().kind === OURS ? 0 : 1000;
        assert.ok(ms > SYNC_MS - 1000 && ms < SYNC_MS + 1400 + pingMs, `${ms} ms`);
        if (writes) {
          const versions = stats.map(({ version }) => version - writers.length);
          assert.deepEqual(versions.sort(), writers.map((_, i) => i + 1), "each is executed once");
        }
        await sim.sleep(2 * SESSION.timeoutMs);
        for (const zk of writers) await zk.set("/", "");
        assert.deepEqual([...idlers, ...writers].flatMap(({ seen }) => seen), []);
      }, options),
    );
  }

  it(
    "also if one voter has heard the leader for longer than the other",
    stories(async (sim) => {
      const [first] = sim.others;
      const zk = await sim.at(first, SESSION);
      await zk.set("/", "");
      cutOff({ cluster: { ...sim.cluster, nodes: [first] } }, sim.leader);
      await sim.sleep(700);
      await (await sim.at(sim.others[1])).sync();
      unplug(sim, sim.leader);
      await sim.sleep(2 * SYNC_MS);
      assert.deepEqual([zk.seen, first.currentEpoch], [[], 2n]);
    }),
  );

  it(
    "also if a last vote reaches the winner before its quorum port is open",
    stories(async (sim) => {
      const clients = [];
      for (const node of sim.others) clients.push(await sim.at(node, SESSION));
      await clients[0].set("/", "");
      sim.cluster.internet.listenMs = 20;
      unplug(sim, sim.leader);
      await sim.sleep(2 * SYNC_MS);
      assert.deepEqual(clients.flatMap(({ seen }) => seen), []);
    }, { seeds: 12 }),
  );

  // A Java follower of 3.4 or 3.5 sleeps for a second if it dials before that port is open. The model
  // of Java does not, so slow disks take that time here.
  it(
    "also if the next leader needs one and a half seconds to be established",
    stories(async (sim) => {
      const clients = [];
      for (const node of sim.others) clients.push(await sim.at(node, SESSION));
      await clients[0].set("/", "");
      await sim.sleep(100);
      for (const node of sim.others) node.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 340 };
      unplug(sim, sim.leader);
      await Promise.all(clients.map((zk) => zk.set("/", "")));
      assert.deepEqual(clients.flatMap(({ seen }) => seen), []);
    }),
  );

  for (const kind of [OURS, JAVA]) {
    it(
      `and so does an unlisted observer of ${kind} voters`,
      stories(async (sim) => {
        const observer = new UnlistedObserverMachine(sim.cluster, 1, "127.0.0.1");
        const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
        observer.start(list, {
          client: { host: observer.host, port: CLIENT_PORT },
          tickTimeMs: 2000,
        });
        await sim.until(() => observer.isJoined);
        const zk = await sim.at(observer, { ...SESSION, host: "127.0.0.2" });
        await zk.set("/", "");
        unplug(sim, sim.leader);
        await zk.set("/", "");
        assert.deepEqual(zk.seen, []);
      }, { kinds: [kind, kind, kind] }),
    );
  }
});

describe("a member that is cut off closes its clients within 0.5 s after its role has ended", () => {
  const CUTS = {
    "a follower, from all": [{}, (sim) => [sim.others[0]]],
    "the leader": [{}, (sim) => [sim.leader]],
    "two followers of five, which hear each other": [{ voters: 5 }, (sim) => sim.others.slice(2)],
    "a follower and an observer": [{ observers: 1 }, (sim) => sim.others.slice(1)],
  };
  async function assertCloses(sim, nodes, cut) {
    const clients = [];
    for (const node of nodes) clients.push(await sim.at(node, SESSION));
    await sim.sleep(2000);
    cut();
    await Promise.all(nodes.map(async (node, i) => {
      await sim.until(() => node.peer.server === null, SYNC_MS + 1000);
      await sim.until(() => clients[i].seen.length > 0, 500);
    }));
  }
  for (const [name, [options, choose]] of Object.entries(CUTS)) {
    it(
      name,
      stories((sim) => assertCloses(sim, choose(sim), () => cutOff(sim, ...choose(sim))), options),
    );
  }

  it(
    "a follower, from its leader only, although the other one has restarted meanwhile",
    stories((sim) =>
      assertCloses(sim, [sim.others[0]], () => {
        cutOff({ cluster: { ...sim.cluster, nodes: [sim.others[0]] } }, sim.leader);
        sim.world.after(3000, () => (sim.others[1].crash(), sim.others[1].start()));
      })
    ),
  );
});

it(
  "a member that hears a quorum, but gets no leader, closes its clients after 2 s",
  stories(async (sim) => {
    const [node] = sim.others;
    const zk = await sim.at(node, SESSION);
    for (const { storage } of sim.others) storage.hold();
    unplug(sim, sim.leader);
    await sim.until(() => node.peer.server === null);
    await sim.sleep(1900);
    assert.deepEqual(zk.seen, []);
    await sim.until(() => zk.seen.length > 0, 200);
  }),
);

it(
  "a write is not forwarded after its client has given up and read elsewhere",
  stories(async (sim) => {
    const [node, other] = sim.others;
    const zk = await sim.at(node, { timeoutMs: 10_000 });
    await zk.set("/", "");
    cutOff({ cluster: { ...sim.cluster, nodes: [node] } }, sim.leader);
    const write = zk.create("/late").catch(() => {});
    await sim.sleep(100);
    // The member does not see its client leave.
    for (const { host } of node.peer.server.inspection.connections()) {
      sim.cluster.internet.cut(host, node.host);
    }
    await write;
    const reader = await sim.at(other);
    await reader.sync();
    assert.equal(await reader.exists("/late"), null);
    await sim.until(() => node.peer.server === null);
    sim.leader.crash();
    await sim.until(() => node.currentEpoch === 2n && node.peer.server);
    await sim.sleep(2000);
    assert.equal(await reader.exists("/late"), null);
  }),
);

it(
  "nor if the client has moved long before its member lost the leader",
  stories(async (sim) => {
    const [node, other] = sim.others;
    const zk = await sim.at(node, { ...SESSION, nodes: [node, other] });
    await zk.set("/", "");
    const host = sim.hostOf(zk);
    sim.cluster.internet.cut(host, node.host);
    await zk.create("/late").catch(() => {});
    assert.equal(await zk.exists("/late"), null);
    sim.leader.crash();
    await sim.until(() => node.currentEpoch === 2n && node.peer.server);
    // Whatever TCP still delivers on the old connection must find it closed.
    const hosts = [...node.peer.server.inspection.connections()].map((one) => one.host);
    assert.ok(!hosts.includes(host), "the connection is kept");
  }),
);

it(
  "a pause of the leader below syncLimit costs no election and no connection",
  stories(async (sim) => {
    const clients = [];
    for (const node of sim.cluster.nodes) clients.push(await sim.at(node, { timeoutMs: 30_000 }));
    for (const ms of [4000, 8000]) {
      sim.leader.pause();
      await sim.sleep(ms);
      sim.leader.resume();
      await sim.sleep(3000);
    }
    assert.deepEqual(sim.cluster.nodes.map((node) => node.currentEpoch), [1n, 1n, 1n]);
    assert.deepEqual(clients.flatMap(({ seen }) => seen), []);
  }),
);

it(
  "a follower that leaves for a newer leader does not delay the end of sessions",
  stories(async (sim) => {
    const [own, ...java] = sim.others;
    const zk = await sim.at(sim.leader, { timeoutMs: 4000 });
    await zk.create("/lock", "", { ephemeral: true });
    await sim.sleep(100);
    for (const { host } of java) sim.cluster.internet.separate(sim.leader.host, host);
    cutOff(sim, sim.leader);
    await sim.until(() => own.currentEpoch === 2n && own.peer.server, 4000);
    await sim.until(() => !own.peer.tree.get("/lock"), 4000 + 2000);
  }, { voters: 5, kinds: [OURS, JAVA, JAVA, JAVA, JAVA] }),
);
