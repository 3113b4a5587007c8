// Voters replace a silent leader after syncLimit. Before that, a learner only asks who leads, and
// leaves only for a newer leader (quorum.md 7.14). The seeds of the simulator have the lock that is cut
// off with its leader (lib/sim/silent_leader.ts).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT, QUORUM_PORT } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { ServerState } from "../../../lib/server/zab/election/election.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const SETTINGS = { tickTime: "2000" };
const SYNC_MS = 10_000;
const [OURS, JAVA] = ["zkpeer", "3.9"];

/** Runs a story with several seeds, in an ensemble that has served for a while. */
const stories = (story, { settings, seeds = 4, ...options } = {}) => async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const sim = new HeldClients({ seed, settings: { ...SETTINGS, ...settings }, ...options });
    await sim.run(async () => {
      await sim.sleep(3000 + 237 * seed);
      await story(sim, seed);
    }).catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
};

const epochs = (sim) => sim.cluster.nodes.map((node) => node.currentEpoch);
const nextLeader = (sim) => sim.others.find(({ peer }) => peer?.server?.role === "leader");

/** Drops all packets between these members and the others. */
function cutOff({ cluster: { internet, nodes } }, ...behind) {
  for (const { host } of behind) {
    for (const other of nodes.filter((node) => !behind.includes(node))) {
      internet.cut(host, other.host);
      internet.cut(other.host, host);
    }
  }
}

async function pause(sim, ms, ...nodes) {
  for (const node of nodes) node.pause();
  await sim.sleep(ms);
  for (const node of nodes) node.resume();
}

async function timeOf(sim, wait) {
  const began = sim.world.now;
  await wait;
  return sim.world.now - began;
}

describe("a silent leader is replaced after syncLimit, and the others keep their clients", () => {
  const ENSEMBLES = {
    "three voters": {},
    "five voters": { voters: 5 },
    "a Java follower among five": { voters: 5, kinds: [JAVA] },
    "an observer": { observers: 1 },
    "an observer of a follower": { observers: 1, settings: { observerMasterPort: "2191" } },
  };
  const SILENCES = {
    "frozen": (sim) => sim.leader.pause(),
    "cut off": (sim) => cutOff(sim, sim.leader),
    "it hears, but is not heard": ({ cluster, leader, others }) =>
      others.forEach(({ host }) => cluster.internet.cut(leader.host, host)),
  };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    for (const [how, silence] of Object.entries(SILENCES)) {
      it(
        `${name}: ${how}`,
        stories(async (sim) => {
          const zk = await sim.at(sim.others.at(-1), { timeoutMs: 20_000 });
          await zk.create("/a");
          await sim.sleep(sim.world.now % 700);
          silence(sim);
          // An observer of a follower keeps only the clients that have no write open.
          const request = options.settings ? zk.sync() : zk.set("/a", "");
          const ms = await timeOf(sim, request);
          // It also needs two PINGs of its master to know that its report has reached the leader.
          const reportMs = options.settings ? 2000 : 0;
          assert.ok(ms > SYNC_MS - 1000 && ms < SYNC_MS + 1000 + reportMs, `${ms} ms`);
          assert.deepEqual(zk.seen, []);
        }, options),
      );
    }
  }

  it(
    "the link of one voter was reset",
    stories(async (sim) => {
      sim.cluster.internet.separate(sim.leader.host, sim.others[0].host);
      cutOff(sim, sim.leader);
      assert.ok(await timeOf(sim, sim.until(() => nextLeader(sim))) < SYNC_MS + 1000);
    }),
  );

  it(
    "the followers have no election link yet",
    stories(async (sim) => {
      sim.cluster.internet.breakBetween(sim.others[0].host, sim.others[1].host);
      sim.leader.pause();
      assert.ok(await timeOf(sim, sim.until(() => nextLeader(sim))) < SYNC_MS + 1000);
    }),
  );

  it(
    "the old leader follows the new one when it wakes",
    stories(async (sim) => {
      sim.leader.pause();
      await sim.sleep(SYNC_MS + 1500);
      sim.leader.resume();
      await sim.until(() => sim.leader.peer.server?.role === "follower", 4000);
      assert.deepEqual(epochs(sim), [2n, 2n, 2n]);
    }),
  );
});

for (const writes of [false, true]) {
  it(
    `overloaded leaders that stall again and again, and ever longer, cost no election${
      writes ? ", under load" : ""
    }`,
    stories(async (sim) => {
      const dice = sim.world.random("stalls");
      const zk = await sim.at(sim.others[0], { timeoutMs: 30_000 });
      for (let longestMs = 500; longestMs < 6000; longestMs += 100) {
        if (writes) await zk.set("/", "");
        const leader = sim.cluster.nodes.findLast((n) => n.roleName === "leading") ?? sim.leader;
        await pause(sim, longestMs / 2 + dice.below(longestMs / 2), leader);
        await sim.sleep(100 + dice.below(3000));
      }
      await sim.sleep(SYNC_MS);
      assert.deepEqual(epochs(sim), [1n, 1n, 1n]);
    }, { seeds: 4 }),
  );
}

describe("no member leaves its leader", () => {
  const undisturbed = (trouble, options) =>
    stories(async (sim) => {
      const ended = [];
      sim.cluster.observer.roleEnded = ({ name }, why) => ended.push(`${name}: ${why}`);
      await trouble(sim);
      await sim.sleep(2 * SYNC_MS);
      assert.deepEqual(ended, []);
    }, options);
  const deafen = async (sim, ms, ...nodes) => {
    for (const { host } of nodes) sim.cluster.internet.cut(sim.leader.host, host);
    await sim.sleep(ms);
    sim.cluster.internet.healAll();
  };
  const leaderPauses = (sim) => pause(sim, 7000, sim.leader);

  it("when the leader pauses for 7 s", undisturbed(leaderPauses));

  it(
    "when the leader is silent on its quorum port",
    undisturbed(async (sim) => {
      const { internet } = sim.cluster;
      // The first packet of each link takes several seconds, and the others wait behind it.
      internet.bytesPerMs = ({ local }) => local.port === QUORUM_PORT ? 20 / 5000 : Infinity;
      await sim.sleep(1500);
      internet.bytesPerMs = () => Infinity;
    }),
  );

  it("when it is alone in its suspicion", undisturbed((sim) => deafen(sim, 7000, sim.others[0])));

  it(
    "when two of five suspect the leader",
    undisturbed((sim) => deafen(sim, 7000, ...sim.others.slice(2)), { voters: 5 }),
  );

  it(
    "when one voter and an observer suspect the leader",
    undisturbed((sim) => deafen(sim, 7000, ...sim.others.slice(1)), { observers: 1 }),
  );

  it(
    "when the followers suspect the leader one after the other",
    undisturbed(async (sim) => {
      for (const node of [...sim.others, ...sim.others]) await deafen(sim, 2600, node);
    }),
  );

  it(
    "when all followers were paused themselves",
    undisturbed((sim) => pause(sim, 7000, ...sim.others)),
  );

  it(
    "when the whole machine was paused, and the leader wakes last",
    undisturbed(async (sim) => {
      await Promise.all([pause(sim, 5000, ...sim.others), pause(sim, 6000, sim.leader)]);
    }),
  );

  it(
    "when every disk is slow",
    undisturbed(async (sim) => {
      const zk = await sim.at(sim.leader, { timeoutMs: 30_000 });
      for (const node of sim.cluster.nodes) {
        node.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 3000 };
      }
      for (let i = 0; i < 5; i++) await zk.create(`/${i}`);
    }),
  );

  const SLOW_DISK = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 300 };

  it(
    "for a short pause on slow disks",
    undisturbed(async (sim) => {
      const zk = await sim.at(sim.leader);
      for (const node of sim.cluster.nodes) node.health = SLOW_DISK;
      for (let i = 0; i < 3; i++) await zk.create(`/${i}`);
      await pause(sim, 3000, sim.leader);
    }),
  );

  it(
    "for a short pause while a voter waits for its disk",
    undisturbed(async (sim) => {
      const zk = await sim.at(sim.leader);
      sim.others[1].health = { ...SLOW_DISK, flushSlow: 6000 };
      await zk.create("/a");
      sim.others[1].health = GOOD_DISK;
      await pause(sim, 3000, sim.leader);
    }),
  );

  it(
    "for a voter whose quorum port it cannot reach",
    stories(async (sim) => {
      const [first, second] = sim.others;
      sim.cluster.internet.block(first.host, { host: second.host, port: QUORUM_PORT }, "drop");
      await sim.sleep(40_000);
      const zk = await sim.at(first);
      await pause(sim, 3000, sim.leader);
      await zk.create("/a");
      assert.deepEqual([epochs(sim), zk.seen], [[1n, 1n, 1n], []]);
    }),
  );

  it("when a Java leader pauses", undisturbed(leaderPauses, { kinds: [OURS, OURS, JAVA] }));

  it(
    "when the leader pauses beside a Java follower",
    undisturbed(leaderPauses, { kinds: [JAVA] }),
  );

  it(
    "when a voter restarts while another is alone in its suspicion",
    stories(async (sim) => {
      const deaf = deafen(sim, 7000, sim.others[0]);
      await sim.sleep(3000);
      sim.others[1].crash();
      sim.others[1].start();
      const { server } = sim.others[0].peer;
      await deaf;
      assert.deepEqual(epochs(sim), [1n, 1n, 1n]);
      assert.equal(sim.others[0].peer.server, server);
    }),
  );
});

it(
  "a healthy Java leader gets no probes of a quiet link, and its voters get no questions",
  stories(async ({ cluster: { internet }, leader, sleep }) => {
    const sent = [];
    internet.tap = ({ local, remote }, bytes) => {
      const isElection = [local.port, remote.port].includes(ELECTION_PORT);
      // The self-tests greet as a server without an id.
      if (isElection && bytes[0] === 0 && bytes[7] === ServerState.looking) sent.push("LOOKING");
      if (remote.host === leader.host && remote.port === QUORUM_PORT) sent.push(bytes[3]);
    };
    await sleep(SYNC_MS);
    assert.deepEqual(new Set(sent), new Set([5])); // answers to PINGs
  }, { kinds: [OURS, OURS, JAVA] }),
);

describe("a leader that was frozen and is cut off stops serving before its clients' locks are free", () => {
  for (const frozenMs of [3000, 7000, 9500, 11_000, 13_000, 20_000]) {
    it(
      `frozen for ${frozenMs} ms`,
      stories(async (sim) => {
        const { leader, others } = sim;
        const zk = await sim.at(leader, { timeoutMs: 4000 });
        await zk.create("/lock", "", { ephemeral: true });
        await sim.sleep(100);
        leader.pause();
        await sim.sleep(1000); // the followers' last packets now wait in its sockets
        cutOff(sim, leader);
        await sim.sleep(frozenMs - 1000);
        leader.resume();
        await sim.sleep(1);
        await sim.until(() => others.some(({ peer }) => peer.server && !peer.tree.get("/lock")));
        assert.ok(leader.peer.server === null, "the old leader still serves");
      }),
    );
  }
});

describe("a session of a leader that is cut off expires after syncLimit and its timeout", () => {
  /** The time from the cut to the end of the session of a client that stays with the old leader. */
  async function expiry(sim, { meanwhile = () => {}, behind = [] }) {
    const zk = await sim.at(sim.leader, { timeoutMs: 4000 });
    await zk.create("/lock", "", { ephemeral: true });
    await sim.sleep(100);
    cutOff(sim, sim.leader, ...behind);
    const survivors = sim.others.filter((node) => !behind.includes(node));
    const isGone = () => survivors.some(({ peer }) => peer?.server && !peer.tree.get("/lock"));
    const ms = timeOf(sim, sim.until(isGone));
    await meanwhile();
    // The followers count the silence from the last PING, up to half a tick before the cut.
    assert.ok(await ms >= SYNC_MS - 1000 + 4000, `it expired after ${await ms} ms`);
    assert.ok(await ms <= SYNC_MS + 4000 + 5000, `it expired only after ${await ms} ms`);
  }
  const restart = async (sim, node, kind) => {
    node.crash();
    await sim.sleep(100);
    node.kind = kind;
    node.start();
  };

  it("under the next leader", stories((sim) => expiry(sim, {})));

  it(
    "beside a Java follower that stays with the old leader",
    stories((sim) => expiry(sim, { behind: [sim.others[0]] }), { voters: 5, kinds: [JAVA] }),
  );

  for (const kind of [OURS, JAVA]) {
    for (const [role, index] of [["follower", 0], ["leader", 1]]) {
      it(
        `when the new ${role} restarts as ${kind}`,
        stories((sim) =>
          expiry(sim, {
            async meanwhile() {
              await sim.until(() => nextLeader(sim), SYNC_MS + 1000);
              await restart(sim, sim.others[index], kind);
              await sim.until(() => sim.others.every(({ peer }) => peer.server), 4000);
              assert.equal(nextLeader(sim), sim.others[1]);
            },
          })
        ),
      );
    }
  }

  it(
    "but the sessions of the silent leader's clients can move to the new one",
    stories(async (sim) => {
      const zk = await sim.at(sim.leader, { timeoutMs: 6000, moves: true });
      await zk.create("/lock", "", { ephemeral: true });
      sim.leader.pause();
      await sim.sleep(3 * SYNC_MS);
      assert.equal((await zk.exists("/lock")).ephemeralOwner, zk.sessionId);
    }),
  );
});

describe("a learner leaves its silent leader when a quorum has a newer one", () => {
  it(
    "a follower beside Java voters which have elected",
    stories(async (sim) => {
      const [own, ...java] = sim.others;
      assert.equal(sim.leader.kind, JAVA);
      for (const { host } of java) sim.cluster.internet.separate(sim.leader.host, host);
      cutOff(sim, sim.leader);
      await sim.until(() => own.currentEpoch === 2n && own.peer.server, 4000);
    }, { voters: 5, kinds: [OURS, JAVA, JAVA, JAVA, JAVA] }),
  );

  it(
    "an observer whose leader freezes before it has answered the greeting",
    stories(async (sim) => {
      const observer = sim.others.at(-1);
      sim.cluster.internet.tap = ({ local, remote }) => {
        if (local.host === observer.host && remote.port === QUORUM_PORT) sim.leader.pause();
      };
      observer.crash();
      observer.start();
      await sim.until(() => observer.peer.server, SYNC_MS + 2500);
      assert.equal(observer.currentEpoch, 2n);
    }, { observers: 1 }),
  );
});
