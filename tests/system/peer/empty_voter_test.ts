// Members that start on an empty disk, in simulated ensembles (quorum.md 9.5). lib/sim/lost_disks.ts
// empties disks under seeds; these stories check who waits, for how long, and what it says.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT } from "../../../lib/sim/cluster.ts";
import { SimNetwork } from "../../../lib/sim/network.ts";
import { prepareDisk } from "../../../lib/sim/script_disk.ts";
import { Process } from "../../../lib/sim/world.ts";
import { notificationFrame } from "../../../lib/codec/wire/election.ts";
import { Ensemble, forget, INITIALIZE, stories, told } from "../../peer/empty_voters.ts";

const FIRST_VOTE = { state: 0, zxid: 0n, electionEpoch: 1n, peerEpoch: 0n, version: 2, config: "" };

function blockElections({ nodes, cluster: { internet } }, { host }) {
  for (const other of nodes) internet.block(other.host, { host, port: ELECTION_PORT }, "drop");
}

describe("a voter that has lost its disk", () => {
  for (const order of ["123", "132", "213", "231", "312", "321"]) {
    const [holder, emptied] = [...order].map((sid) => Number(sid) - 1);
    it(
      `waits for the only other member with a write (holder, emptied, lagging: ${order})`,
      stories(async (sim) => {
        const [a, b] = [sim.nodes[holder], sim.nodes[emptied]];
        await sim.loseSecondCopy(a, b);
        await sim.nobodyServes();
        assert.deepEqual(told(b), { state: "waits", sids: [a.sid] });
        assert.deepEqual(sim.warnings.map(({ node, text }) => [node, text]), [
          [b, `this server has no data, and does not vote before it hears member ${a.sid}`],
        ]);
        assert.match(sim.warnings[0].hint, /create the file \/data\/initialize$/);
        assert.ok(await sim.startMs(a) < 3000);
        await sim.allHave("/a");
        assert.equal(told(b), null);
      }, { seeds: 1 }),
    );
  }

  it(
    "does not lead by old votes for the data that it had",
    stories(async (sim) => {
      const others = sim.nodes.slice(1);
      await sim.write("/a");
      await sim.sleep(1000);
      // Two of five are no quorum, so the first member goes on voting for the last.
      sim.empty(...others.slice(0, -1));
      await sim.sleep(20_000);
      sim.empty(others.at(-1));
      assert.ok(await sim.startMs(...others) < 5000);
      await sim.allHave("/a");
    }, { voters: 5, seeds: 6 }),
  );

  it(
    "does not help an empty Java member that leads by a Java member's old vote",
    stories(async (sim) => {
      const [holder, emptied, java] = sim.nodes;
      await sim.write("/a");
      holder.crash();
      sim.empty(emptied, java);
      // The simulator's Java members would take the vote back, as zkpeer does. A real one repeats it.
      const old = { ...FIRST_VOTE, leader: java.sid, zxid: 0x100000003n, peerEpoch: 1n };
      const voter = new Process(sim.world, "voter");
      const listener = new SimNetwork(sim.cluster.internet, voter, holder.host)
        .listen({ host: holder.host, port: ELECTION_PORT }, (link) => {
          link.attach({ bytes() {}, drained() {}, closed() {} });
          for (const ms of [0, 100, 200, 400]) {
            voter.after(ms, () => link.write(notificationFrame(old, 44)));
          }
          voter.after(30_000, () => link.destroy());
        }, () => {});
      java.start();
      await sim.sleep(100); // It takes over the old vote, so nobody hears that it is empty.
      emptied.start();
      await sim.nobodyServes();
      listener.close();
      holder.start();
      await sim.allHave("/a");
    }, { kinds: ["zkpeer", "zkpeer", "3.9"] }),
  );

  // The first member has the only copy. It votes for the last, which then loses its disk.
  const OLD_VOTES = {
    "of a zkpeer": { kinds: ["zkpeer", "zkpeer", "zkpeer", "zkpeer", "3.9"], downMs: 0 },
    "of a zkpeer, if that Java is 3.4": {
      kinds: ["zkpeer", "zkpeer", "zkpeer", "zkpeer", "3.4"],
      downMs: 0,
    },
    "of a Java member": { kinds: ["3.9", "zkpeer", "zkpeer", "zkpeer", "3.9"], downMs: 3000 },
    "of a zkpeer, if empty Java members are a quorum": {
      kinds: ["zkpeer", "zkpeer", "3.9", "3.9", "3.9"],
      downMs: 3000,
      isHolderHeardFirst: true,
    },
    "of a zkpeer, if they are back before its next vote": {
      kinds: ["zkpeer", "zkpeer", "3.9", "3.9", "3.9"],
      downMs: 200,
      isHolderHeardFirst: true,
    },
  };
  for (const [whose, { kinds, downMs, isHolderHeardFirst }] of Object.entries(OLD_VOTES)) {
    it(
      `does not let an empty Java member lead by the old vote ${whose}`,
      stories(async (sim) => {
        const others = sim.nodes.slice(1);
        await sim.write("/a");
        await sim.sleep(1000);
        sim.empty(...others.slice(0, -1));
        await sim.sleep(20_000);
        sim.empty(others.at(-1));
        await sim.sleep(downMs);
        // Empty Java members that start together may elect one of them before they hear anybody.
        for (const node of others) node.start(), await sim.sleep(isHolderHeardFirst ? 100 : 0);
        await sim.allHave("/a");
      }, { voters: 5, kinds, seeds: 6 }),
    );
  }

  // A proxy accepts each dial. Java keeps its epoch, so no learner seems to be ahead of it.
  for (const [sid, downMs] of [[5, 200], [5, 3000], [3, 200], [3, 3000]]) {
    const kinds = [1, 2, 3, 4, 5].map((each) => each === sid ? "3.9" : "zkpeer");
    it(
      `does not let Java member ${sid} lead after ${downMs} ms behind a proxy, without its logs`,
      stories(async (sim) => {
        const [holder, java] = [sim.nodes[sid === 5 ? 0 : 3], sim.nodes[sid - 1]];
        const emptied = sim.nodes.filter((node) => node !== holder && node !== java);
        await sim.write("/a");
        await sim.sleep(1000);
        holder.crash();
        await sim.write("/b"); // so that Java is the candidate, also with the lower number
        sim.empty(...emptied);
        holder.start();
        await sim.sleep(20_000);
        java.crash();
        forget(java, /\/(log|snapshot)\./);
        const proxy = new Process(sim.world, "proxy");
        const listener = new SimNetwork(sim.cluster.internet, proxy, java.host)
          .listen({ host: java.host, port: ELECTION_PORT }, (link) => {
            link.attach({ bytes() {}, drained() {}, closed() {} });
            link.end();
          }, () => {});
        await sim.sleep(downMs);
        listener.close();
        sim.start(java, ...emptied);
        await sim.allHave("/a");
      }, { voters: 5, kinds, seeds: 4 }),
    );
  }

  it(
    "loses that write with db.autocreate=true, as Java does",
    stories(async (sim) => {
      const [a, b] = sim.nodes;
      await sim.loseSecondCopy(a, b);
      await sim.allServe();
      assert.equal(b.peer.tree.get("/a"), undefined);
    }, { settings: { "db.autocreate": "true" } }),
  );

  it(
    "still waits after its own restart, and after it was cut off from everybody",
    stories(async (sim) => {
      const [a, b] = sim.nodes;
      await sim.loseSecondCopy(a, b);
      await sim.sleep(5000);
      b.crash();
      const repair = sim.isolate(b);
      b.start();
      await sim.sleep(10_000);
      repair();
      await sim.nobodyServes();
      a.start();
      await sim.allHave("/a");
    }),
  );

  it(
    "does not believe the vote that a member repeats on a new link, which is from before the write",
    stories(async (sim) => {
      const [a, b] = sim.nodes;
      const { internet } = sim.cluster;
      await sim.loseSecondCopy(a, b);
      // It sends the old vote on each link, and never an answer.
      const old = { ...FIRST_VOTE, leader: a.sid };
      const network = new SimNetwork(internet, new Process(sim.world, "old"), a.host);
      network.listen({ host: a.host, port: ELECTION_PORT }, (link) => {
        link.attach({ bytes() {}, drained() {}, closed() {} });
        link.write(notificationFrame(old, 44));
      }, () => {});
      await sim.nobodyServes();
    }),
  );

  it(
    "waits if only its snapshots and logs are gone",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/a");
      for (const node of sim.nodes) node.crash();
      forget(b, /\/(log|snapshot)\./);
      sim.empty(c);
      sim.start(b, c);
      await sim.nobodyServes();
      a.start();
      await sim.nobodyServes();
      assert.deepEqual(told(c), { state: "logs", sids: [b.sid] });
      b.storage.put(INITIALIZE, "");
      await sim.allHave("/a");
    }),
  );

  it(
    "waits if only the disk of its dataLogDir is new, also after a restart",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/old");
      c.crash();
      await sim.sleep(5000);
      await sim.write("/a");
      a.crash(), b.crash();
      forget(b, /^\/logs\//);
      sim.start(b, c);
      await sim.sleep(5000);
      b.crash(), b.start();
      await sim.nobodyServes();
      a.start();
      await sim.allHave("/a");
      a.crash(), b.crash(), b.start();
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );

  it(
    "waits if it began a log of a new epoch after the loss of its dataLogDir",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/a");
      for (const node of sim.nodes) node.crash();
      await sim.startMs(a, b, c);
      await sim.sleep(3000);
      forget(c, /^\/logs\//);
      await sim.write("/b");
      for (const node of sim.nodes) node.crash();
      sim.start(c);
      await sim.sleep(5000);
      sim.start(b);
      await sim.nobodyServes();
      a.start();
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );

  it(
    "names the file that was left behind when the logs moved, and votes once it is there",
    stories(async (sim) => {
      const [, b, c] = sim.nodes;
      await sim.write("/a");
      for (const node of sim.nodes) node.crash();
      forget(b, /^\/logs\/.*zkpeer\.pair/);
      const notes = [];
      sim.cluster.observer.noted = (_, note) => notes.push(note);
      sim.start(b, c);
      await sim.nobodyServes();
      const { hint } = notes.find(({ text }) => text.includes("zkpeer.pair")).detail;
      b.crash();
      b.storage.put(/create the file (\S+)/.exec(hint)[1], "");
      b.start();
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );

  const RESTORES = {
    "by zkpeer restore": ({ storage }) => storage.put("/data/version-2/acceptedEpoch", "10001"),
    "without epoch files": (node) => forget(node, /Epoch$/),
  };
  for (const [how, restore] of Object.entries(RESTORES)) {
    it(
      `does not wait beside an empty dataLogDir with a snapshot that was restored ${how}`,
      stories(async (sim) => {
        for (const node of sim.nodes) {
          node.crash(), forget(node, /^\/logs\/|zkpeer\.pair/), restore(node);
        }
        assert.ok(await sim.startMs(...sim.nodes.slice(1)) < 1000);
      }, { settings: { dataLogDir: "/logs" } }),
    );
  }

  it(
    "goes on without a restart when an operator creates the file initialize, and says what is lost",
    stories(async (sim) => {
      const [a, b] = sim.nodes;
      await sim.write("/old");
      await sim.loseSecondCopy(a, b);
      await sim.sleep(5000);
      b.storage.put(INITIALIZE, "");
      assert.ok(await sim.startMs() < 2000);
      await sim.allHave("/old");
      assert.deepEqual(told(b), { state: "voted", sids: [1n, 2n] });
      assert.match(sim.warnings.at(-1).text, /^acknowledged writes may be missing: /);
      assert.equal(b.storage.text(INITIALIZE), null);
    }),
  );

  it(
    "removes a file initialize that came too late, so that it allows nothing later",
    stories(async (sim) => {
      const [, b] = sim.nodes;
      sim.empty(b);
      b.start();
      b.storage.put(INITIALIZE, "");
      await sim.write("/a");
      assert.equal(b.storage.text(INITIALIZE), null);
      b.storage.put(INITIALIZE, "");
      await sim.sleep(11_000);
      assert.equal(b.storage.text(INITIALIZE), null);
    }),
  );

  it(
    "names the member with the best history if that dies after it was heard",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.loseSecondCopy(a, b);
      c.crash();
      a.start();
      await sim.sleep(3000);
      a.crash();
      c.start();
      await sim.nobodyServes();
      assert.deepEqual(told(b), { state: "waits", sids: [1n] });
      b.storage.put(INITIALIZE, "");
      await sim.allServe();
      assert.deepEqual(told(b), { state: "voted", sids: [1n, 2n] });
    }),
  );

  it(
    "serves no empty tree to read-only clients",
    stories(async (sim) => {
      for (const node of sim.nodes) node.crash();
      sim.empty(sim.nodes[0]);
      sim.start(sim.nodes[0]);
      await sim.nobodyServes();
    }, { seeds: 1, settings: { "readonlymode.enabled": "true" } }),
  );

  it(
    "follows at once, and says nothing, if a quorum serves without it",
    stories(async (sim) => {
      await sim.write("/a");
      sim.nodes[0].crash();
      for (const node of sim.nodes.slice(1)) {
        sim.empty(node);
        await sim.sleep(5000);
        assert.ok(await sim.startMs(node) < 500);
      }
      await sim.allHave("/a");
      assert.deepEqual(sim.warnings, []);
    }, { voters: 5, observers: 1 }),
  );

  it(
    "votes without a member that has no weight",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/a");
      c.crash();
      sim.empty(a);
      a.start();
      await sim.allHave("/a");
      assert.deepEqual([told(a), told(b)], [null, null]);
    }, { settings: { "group.1": "1:2:3", "weight.1": "1", "weight.2": "1", "weight.3": "0" } }),
  );

  it(
    "lets the other voter lead although the oracle favours itself",
    stories(async (sim) => {
      await sim.write("/a");
      sim.empty(sim.nodes[1]);
      sim.start(sim.nodes[1]);
      await sim.allHave("/a");
    }, { voters: 2, favourite: 2n }),
  );
});

describe("a quorum of lost disks", () => {
  for (const autocreate of [{}, { "db.autocreate": "false" }]) {
    it(
      `heals from the last member, and says that writes may be missing ${
        JSON.stringify(autocreate)
      }`,
      stories(async (sim) => {
        const [a, b, c] = sim.nodes;
        a.storage.put(INITIALIZE, "");
        sim.start(a, b, c);
        await sim.write("/a");
        sim.empty(b, c);
        sim.start(b, c);
        await sim.allHave("/a");
        const voted = [told(b), told(c)].filter((one) => one !== null);
        assert.deepEqual(voted[0], { state: "voted", sids: [2n, 3n] });
      }, { isStarted: false, settings: autocreate }),
    );
  }

  it(
    "does not warn of missing writes if it joins a server that was standalone",
    stories(async (sim) => {
      const history = { logs: [[1n, 2n]], creates: [2n], snapshots: [0n] };
      prepareDisk(sim.nodes[0].storage, { ...history, accepted: null, current: null });
      sim.start(...sim.nodes);
      await sim.allHave("/0x2");
      assert.deepEqual([sim.nodes.map(told), sim.warnings], [[null, null, null], []]);
    }, { isStarted: false }),
  );

  it(
    "waits for the member with the data, however long that is silent",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/a");
      a.crash();
      sim.empty(b, c);
      sim.start(b, c);
      await sim.nobodyServes();
      for (const node of [b, c]) assert.deepEqual(told(node), { state: "waits", sids: [1n] });
      a.start();
      await sim.allHave("/a");
    }),
  );

  it(
    "waits for a zkpeer with data whose election port is behind a firewall",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/a");
      sim.empty(b, c);
      a.crash();
      blockElections(sim, a);
      sim.start(a, b, c);
      await sim.nobodyServes();
      sim.cluster.internet.healAll();
      await sim.allHave("/a");
    }),
  );
});

describe("a first start", () => {
  const STARTS = {
    "of three": [{}, (sim) => sim.nodes],
    "of five, and an observer": [{ voters: 5, observers: 1 }, (sim) => sim.nodes],
    "beside Java servers": [{ kinds: ["3.4", "zkpeer", "3.9"] }, (sim) => sim.nodes],
    "with a new member for a reconfig": [
      { spares: 1, settings: { reconfigEnabled: "true" } },
      (sim) => sim.nodes,
    ],
  };
  for (const [which, [options, started]] of Object.entries(STARTS)) {
    it(`${which} takes at most a second longer than with db.autocreate=true`, async () => {
      for (let seed = 1; seed <= 5; seed++) {
        const times = [];
        for (const more of [{}, { "db.autocreate": "true" }]) {
          const settings = { ...options.settings, ...more };
          const sim = new Ensemble({ ...options, seed, settings, isStarted: false });
          times.push(await sim.run(() => sim.startMs(...started(sim))));
          assert.deepEqual(sim.warnings, []);
        }
        assert.ok(times[0] < times[1] + 1000, `seed ${seed}: ${times}`);
      }
    });
  }

  const PARTS = {
    "of two of three": [{}, (sim) => sim.nodes.slice(1)],
    "of three of five, and an observer": [{ voters: 5, observers: 1 }, (sim) => sim.nodes.slice(2)],
    "of two of three, whose packets to the third are dropped": [{}, ({ nodes, cluster }) => {
      for (const { host } of nodes.slice(1)) cluster.internet.cut(host, nodes[0].host);
      return nodes.slice(1);
    }],
    "beside one of two Java servers": [
      { kinds: ["3.4", "zkpeer", "3.9"] },
      (sim) => sim.nodes.slice(0, 2),
    ],
  };
  for (const [which, [options, started]] of Object.entries(PARTS)) {
    const ENDS = {
      "the others come": (sim) => {
        sim.cluster.internet.healAll();
        sim.start(...sim.nodes.filter(({ isUp }) => !isUp));
      },
      "each has the file initialize": (sim) => {
        for (const node of sim.nodes) if (node.isUp) node.storage.put(INITIALIZE, "");
      },
    };
    for (const [until, end] of Object.entries(ENDS)) {
      it(
        `${which} waits until ${until}`,
        stories(async (sim) => {
          sim.start(...started(sim));
          await sim.nobodyServes();
          assert.match(sim.warnings[0].text, /does not vote before it hears members? \d/);
          end(sim);
          assert.ok(await sim.startMs() < 8000);
        }, { ...options, isStarted: false, seeds: 2 }),
      );
    }
  }

  it("goes on after a crash of all members at any moment", async () => {
    for (let ms = 0; ms < 260; ms += ms < 60 ? 1 : 15) {
      const sim = new Ensemble({ isStarted: false });
      await sim.run(async () => {
        sim.start(...sim.nodes);
        await sim.sleep(ms);
        for (const node of sim.nodes) node.crash();
        await sim.startMs(...sim.nodes);
      });
    }
  });

  it(
    "needs the file initialize with db.autocreate=false",
    stories(async (sim) => {
      sim.start(...sim.nodes);
      await sim.nobodyServes();
      assert.deepEqual(told(sim.nodes[0]), { state: "waits", sids: [] });
      assert.match(sim.warnings[0].text, /no member has data, and db.autocreate=false/);
      sim.nodes[0].storage.put(INITIALIZE, "");
      await sim.allServe();
    }, { isStarted: false, settings: { "db.autocreate": "false" } }),
  );
});
