// An unlisted observer keeps its clients through an election as a member does, and closes them at
// once where they would wait in vain. The seeds with unlisted observers have clients that move
// (lib/sim/unlisted_observers.ts).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CLIENT_PORT, ELECTION_PORT, memberLine } from "../../lib/sim/cluster.ts";
import { UnlistedObserverMachine } from "../../lib/sim/unlisted_observer_machine.ts";
import { HeldClients } from "./held_clients.ts";
import { atUnlisted, java, KEPT, replaceLeader } from "./unlisted_observer_clients_story.ts";

const closedFor = (reason) => ({ kept: 0, closed: 1, [reason]: 1 });

describe("an unlisted observer keeps its clients", () => {
  const ENSEMBLES = { "zkpeers": {}, "Java 3.9": java("3.9"), "Java 3.6": java("3.6") };
  for (const [name, options] of Object.entries(ENSEMBLES)) {
    for (const writes of [true, false]) {
      it(
        `through ten elections in quick succession, ${writes ? "with" : "without"} writes: ${name}`,
        atUnlisted(async (sim, observer, zk) => {
          for (let i = 0; i < 10; i++) {
            await replaceLeader(sim, observer);
            if (writes) await zk.set("/a", "");
          }
          assert.deepEqual(zk.seen, []);
        }, options),
      );
    }
  }

  it(
    "after it has served them for longer than their timeout",
    atUnlisted(async (sim, observer, zk) => {
      await sim.sleep(60_000);
      await replaceLeader(sim, observer);
      assert.deepEqual([zk.seen, observer.warnings.filter((text) => /left/.test(text))], [[], []]);
    }),
  );

  it(
    "through an election that takes two seconds",
    atUnlisted(async (sim, observer, zk) => {
      sim.others[0].crash();
      sim.leader.crash();
      await sim.sleep(1700);
      sim.others[0].start();
      await zk.set("/a", "");
      assert.deepEqual(observer.lastHold, KEPT);
    }),
  );

  it(
    "when the voters replace a leader that has fallen silent",
    atUnlisted(async (sim, observer, zk) => {
      const { leader, others, cluster: { internet } } = sim;
      leader.pause();
      const write = zk.set("/a", "");
      await sim.sleep(1300);
      for (const { host } of others) internet.separate(host, leader.host);
      assert.equal((await write).version, 1);
      assert.deepEqual([zk.seen, observer.lastHold], [[], KEPT]);
    }, { settings: { tickTime: "2000" } }),
  );

  it(
    "with a leader that was only slow, and stops asking the voters",
    atUnlisted(async (sim, observer, zk) => {
      let asked = 0;
      sim.cluster.internet.tap = ({ local, remote }) => {
        if (local.host === observer.host && remote.port === ELECTION_PORT) asked += 1;
      };
      observer.bytesPerMs = 0.02;
      await sim.until(() => asked > 0);
      observer.bytesPerMs = Infinity;
      await sim.sleep(8000);
      asked = 0;
      await sim.sleep(5000);
      assert.deepEqual([asked, zk.seen, observer.lastHold], [0, [], null]);
    }),
  );
});

describe("an unlisted observer closes its clients at once", () => {
  const closes = (reason, withinMs, cause, options) =>
    atUnlisted(async (sim, observer) => {
      await cause(sim, observer);
      await sim.until(() => observer.lastHold !== null, withinMs);
      assert.deepEqual(observer.lastHold, closedFor(reason));
    }, options);
  const tell = (order) => (_, observer) =>
    observer.proc.run(() => order(observer.peer.unlistedObserver));

  it(
    "when it falls behind",
    closes("not_serving", 0, tell((observer) => observer.fellBehind("slow"))),
  );

  it(
    "when it needs a snapshot",
    closes("tree_replaced", 0, tell((observer) => observer.askSnapshot(""))),
  );

  it(
    "when it comes back to the same leader",
    closes(
      "same_epoch",
      500,
      (sim, { host }) => sim.cluster.internet.breakBetween(host, sim.leader.host),
    ),
  );

  it(
    "when the voters still follow a leader that it cannot reach",
    closes(
      "same_epoch",
      1500,
      (sim, { host }) => sim.cluster.internet.separate(host, sim.leader.host),
    ),
  );

  it(
    "when it has missed an epoch",
    closes("skipped_epoch", 500, (sim, observer) => sim.missEpoch(observer)),
  );

  it(
    "when a new member makes session ids like its own",
    closes("not_serving", 500, async (sim, observer) => {
      const [id] = observer.peer.tree.sessions.keys();
      const operator = await sim.at(sim.leader);
      await operator.reconfig({ add: [`server.${id >> 56n}=10.0.9.9:2888:3888:observer;2181`] });
    }, {
      spares: 1,
      settings: { reconfigEnabled: "true", standaloneEnabled: "false", skipACL: "yes" },
    }),
  );

  it("when the ensemble was made anew", closes("tree_replaced", 2000, (sim) => sim.loseData()));
});

describe("an unlisted observer that gets a snapshot while its clients wait", () => {
  const options = { ...java("3.9"), settings: { forceSnapshotSync: "true" } };

  it(
    "keeps them and their watches if it is its own tree",
    atUnlisted(async (sim, observer, zk) => {
      await zk.addWatch("/a");
      for (let i = 0; i < 3; i++) await replaceLeader(sim, observer);
      await zk.set("/a", "");
      assert.deepEqual([new Set(sim.syncs), zk.seen], [new Set(["snap"]), ["event 3 /a"]]);
    }, options),
  );

  const MISSED = {
    "new data": (zk) => zk.set("/a", "new"),
    "a new access list": (zk) =>
      zk.setAcl("/a", [{ perms: 1, id: { scheme: "world", id: "anyone" } }]),
    "the end of a session": (zk) => zk.close(),
    "a child that came and went below /zookeeper": async (zk) =>
      zk.delete(await zk.create("/zookeeper/b")),
    "new data in /zookeeper": (zk) => zk.set("/zookeeper", "new"),
  };
  for (const [what, write] of Object.entries(MISSED)) {
    it(
      `closes them if it has missed ${what}`,
      atUnlisted(async (sim, observer) => {
        const other = await sim.at(sim.leader);
        await sim.sleep(100);
        const repair = sim.isolate(observer);
        await write(other);
        await sim.sleep(50);
        sim.leader.crash();
        repair();
        await sim.until(() => observer.lastHold !== null);
        assert.deepEqual(observer.lastHold, closedFor("tree_replaced"));
      }, options),
    );
  }
});

it("an observer without clients joins the successor of a silent leader without a pause", () =>
  new HeldClients({ ...java("3.9"), settings: { tickTime: "2000", syncLimit: "6" } }).run(
    async (sim) => {
      const observer = new UnlistedObserverMachine(sim.cluster, 1);
      observer.start([1n, 2n, 3n].map((sid) => memberLine(sid, false)));
      await sim.until(() => observer.isJoined);
      await (await sim.at(sim.others[0])).create("/a");
      // Each time that it is behind, its pause doubles.
      for (let i = 0; i < 4; i++) {
        const [leader, { epoch }] = [sim.cluster.leader(), observer.peer.unlistedObserver];
        leader.pause();
        await sim.until(() => sim.cluster.nodes.some((node) => node.currentEpoch > epoch));
        await sim.until(() => observer.peer.unlistedObserver.epoch > epoch, 2500);
        leader.crash();
        leader.start();
        await sim.allServe();
        await (await sim.at(sim.cluster.leader())).set("/a", "");
      }
    },
  ));

describe("for ACLs of the scheme ip, an unlisted observer's client", () => {
  for (
    const [observerHost, clientHost, seenAs] of [
      ["10.0.4.1", "127.0.0.1", "10.0.4.1"],
      ["10.0.4.1", "10.0.1.7", "10.0.1.7"],
      ["127.0.0.1", "127.0.0.2", "127.0.0.2"],
    ]
  ) {
    it(`from ${clientHost} has the address ${seenAs} if the observer has ${observerHost}`, () =>
      new HeldClients().run(async (sim) => {
        const observer = new UnlistedObserverMachine(sim.cluster, 1, observerHost);
        const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
        observer.start(list, { client: { host: observer.host, port: CLIENT_PORT } });
        await sim.until(() => observer.isJoined);
        const zk = await sim.at(observer, { host: clientHost });
        for (const id of ["127.0.0.1", "127.0.0.2", "10.0.4.1", "10.0.1.7"]) {
          await zk.create(`/${id}`, null, 0, [{ perms: 31, id: { scheme: "ip", id } }]);
          const results = await Promise.allSettled([zk.get(`/${id}`), zk.set(`/${id}`, "")]);
          const wanted = id === seenAs ? "fulfilled" : "rejected";
          assert.deepEqual(results.map(({ status }) => status), [wanted, wanted], id);
        }
      }));
  }
});
