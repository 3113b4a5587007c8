// The best data wins, however late its member, its volume or a message is (quorum.md 9.5), in
// simulated ensembles. lib/sim/late_data.ts tells the same stories under seeds, among other faults.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ELECTION_PORT } from "../../../lib/sim/cluster.ts";
import { Ensemble, forget, INITIALIZE, LONG, stories, told } from "../../peer/empty_voters.ts";

const DATA = /\/(log|snapshot)\./;
const ORDERS = ["012", "021", "102", "120", "201", "210"].map((order) => [...order].map(Number));

const filesOf = ({ storage }, pattern) => [...storage.files].filter(([path]) => pattern.test(path));

function putBack({ storage }, files) {
  for (const [path, file] of files) storage.files.set(path, file);
  storage.touched();
}

async function stop(sim, ...nodes) {
  for (const node of nodes) node.stop();
  await sim.until(() => nodes.every(({ isUp }) => !isUp));
}

/** `holder` gets its files from before /accident back, and the other voters get empty disks. */
async function restore(sim, holder) {
  await sim.write("/a");
  await stop(sim, holder);
  const backup = filesOf(holder, DATA);
  holder.start();
  await sim.write("/accident");
  await stop(sim, holder);
  forget(holder, DATA);
  putBack(holder, backup);
  sim.empty(...sim.nodes.filter((node) => node !== holder));
}

/** Holds up all between two members for a second, after `count` writes of `from` to `to`. */
function delayAfter({ cluster: { internet, world } }, from, to, count) {
  const { tap } = internet;
  internet.tap = (link, bytes) => {
    tap?.(link, bytes);
    const { local, remote } = link;
    const isMeant = local.host === from.host && remote.host === to.host &&
      [local.port, remote.port].includes(ELECTION_PORT);
    if (!isMeant || count-- !== 0) return;
    internet.cut(from.host, to.host);
    world.after(1000, () => internet.heal(from.host, to.host));
  };
}

describe("a restored member among emptied ones", () => {
  for (const order of ORDERS) {
    it(`keeps its data, whichever message to it is late (restored, early, last: ${order})`, async () => {
      for (let count = 0; count < 5; count++) {
        await new Ensemble({ seed: count }).run(async (sim) => {
          const [holder, early, last] = order.map((at) => sim.nodes[at]);
          await restore(sim, holder);
          sim.start(holder, early);
          await sim.sleep(3000);
          delayAfter(sim, last, holder, count);
          last.start();
          await sim.nobodyServes(10_000);
          for (const node of sim.nodes) {
            assert.deepEqual(told(node), { state: "logs", sids: [holder.sid] });
          }
          holder.storage.put(INITIALIZE, "");
          await sim.allHave("/a");
          const own = sim.warnings.filter(({ node }) => node === holder);
          assert.doesNotMatch(own.map(({ text }) => text).join(), /no data|without data/);
        }, 10 * LONG);
      }
    });

    it(
      `keeps its data if the others get the file initialize first (${order})`,
      stories(async (sim) => {
        const [holder, ...others] = order.map((at) => sim.nodes[at]);
        await restore(sim, holder);
        sim.start(...sim.nodes);
        await sim.sleep(3000);
        for (const { storage } of others) storage.put(INITIALIZE, "");
        await sim.nobodyServes(20_000);
        for (const node of others) {
          assert.deepEqual(told(node), { state: "yields", sids: [holder.sid] });
        }
        holder.storage.put(INITIALIZE, "");
        await sim.allHave("/a");
      }, { seeds: 1 }),
    );
  }

  it(
    "is given up when it is frozen, and the others have the file initialize",
    stories(async (sim) => {
      const [holder, ...others] = sim.nodes;
      await restore(sim, holder);
      sim.start(...sim.nodes);
      await sim.sleep(3000);
      holder.pause();
      for (const { storage } of others) storage.put(INITIALIZE, "");
      await sim.until(() => others.every(({ peer }) => peer.server));
    }),
  );

  for (const [when, isAtStart] of [["while it runs", false], ["at its start", true]]) {
    it(`needs that file only once, whenever it dies after it has found it ${when}`, async () => {
      for (let calls = 0, isOver = false; !isOver; calls++) {
        await new Ensemble({ seed: 1, settings: { dataLogDir: "/logs" } }).run(async (sim) => {
          const [holder] = sim.nodes;
          await restore(sim, holder);
          forget(holder, /^\/logs\/.*pair/);
          sim.start(...sim.nodes);
          await sim.sleep(3000);
          if (isAtStart) holder.crash();
          holder.storage.put(INITIALIZE, "");
          holder.storage.dieAfter(calls, () => holder.crash());
          if (isAtStart) holder.start();
          await sim.until(() => !holder.isUp || holder.peer.server);
          isOver = holder.isUp;
          holder.storage.spare();
          holder.crash(), holder.start();
          await sim.allHave("/a");
        }, 10 * LONG);
      }
    });
  }
});

describe("members that start before their log volumes are mounted", () => {
  const SHAPES = [
    ["all of three", { voters: 3 }, [0, 1, 2]],
    ["two of three", { voters: 3 }, [1, 2]],
    ["three of five", { voters: 5 }, [0, 2, 4]],
    ["three of four", { voters: 4 }, [0, 1, 2]],
    ["both of two", { voters: 2 }, [0, 1]],
    ["two beside a Java member", { kinds: ["3.9", "zkpeer", "zkpeer"] }, [1, 2]],
    ["the one that an oracle favours", { voters: 2, favourite: 2n }, [1]],
    [
      "one that is a quorum by its weight",
      { settings: { "group.1": "1:2:3", "weight.1": "10", "weight.2": "1", "weight.3": "1" } },
      [0],
    ],
  ];
  for (const [who, options, places] of SHAPES) {
    it(
      `serve nothing until the volumes are there: ${who}`,
      stories(async (sim) => {
        const late = places.map((at) => sim.nodes[at]);
        await sim.write("/a");
        await sim.sleep(1000);
        await stop(sim, ...sim.nodes);
        const volumes = late.map((node) => filesOf(node, /^\/logs\//));
        for (const node of late) forget(node, /^\/logs\//);
        sim.start(...sim.nodes);
        await sim.nobodyServes(20_000);
        for (const [at, node] of late.entries()) {
          // Once a quorum has its logs, the others heal by themselves.
          if (node.peer.server) continue;
          await stop(sim, node);
          putBack(node, volumes[at]);
          node.start();
          await sim.sleep(10_000);
        }
        await sim.allHave("/a");
        assert.deepEqual(sim.nodes.filter(({ kind }) => kind === "zkpeer").map(told).join(""), "");
      }, { ...options, seeds: 2, settings: { ...options.settings, dataLogDir: "/logs" } }),
    );
  }

  it(
    "wait also on data without zkpeer's own files, as Java leaves it",
    stories(async (sim) => {
      await sim.write("/a");
      await sim.sleep(1000);
      await stop(sim, ...sim.nodes);
      for (const node of sim.nodes) forget(node, /\/zkpeer\./);
      const volumes = sim.nodes.map((node) => filesOf(node, /^\/logs\//));
      for (const node of sim.nodes) forget(node, /^\/logs\//);
      for (const _ of ["first start", "second start"]) {
        sim.start(...sim.nodes);
        await sim.nobodyServes(10_000);
        assert.deepEqual(told(sim.nodes[0]), { state: "logs", sids: [1n, 2n, 3n] });
        await stop(sim, ...sim.nodes);
      }
      sim.nodes.forEach((node, at) => putBack(node, volumes[at]));
      assert.ok(await sim.startMs(...sim.nodes.slice(1)) < 1000);
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );

  it(
    "read volumes that were mounted while they ran, before they accept a loss",
    stories(async (sim) => {
      await sim.write("/a");
      await sim.sleep(1000);
      await stop(sim, ...sim.nodes);
      const volumes = sim.nodes.map((node) => filesOf(node, /^\/logs\//));
      for (const node of sim.nodes) forget(node, /^\/logs\//);
      sim.start(...sim.nodes);
      await sim.nobodyServes(5000);
      sim.nodes.forEach((node, at) => putBack(node, volumes[at]));
      for (const { storage } of sim.nodes) storage.put(INITIALIZE, "");
      await sim.allHave("/a");
      for (const node of sim.nodes) node.crash(), node.start();
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );

  it(
    "wait beside an emptied member, although a third one has data that lacks the write",
    stories(async (sim) => {
      const [a, b, c] = sim.nodes;
      await sim.write("/old");
      await sim.loseSecondCopy(a, b);
      const volume = filesOf(a, /^\/logs\//);
      forget(a, /^\/logs\//);
      a.start();
      await sim.nobodyServes(20_000);
      assert.deepEqual([told(b), told(c)], [{ state: "logs", sids: [a.sid] }, null]);
      a.crash(), putBack(a, volume), a.start();
      await sim.allHave("/a");
    }, { settings: { dataLogDir: "/logs" } }),
  );
});

for (const order of ORDERS) {
  it(
    `the most data wins after a loss of logs is accepted, in any order of the files (${order})`,
    stories(async (sim) => {
      // Each restart begins a log. Member N keeps N of them, and its epoch file.
      for (const name of ["/1", "/2", "/3", "/lost"]) {
        await sim.write(name);
        await sim.sleep(1000);
        await stop(sim, ...sim.nodes);
        if (name !== "/lost") sim.start(...sim.nodes);
      }
      for (const [at, { storage }] of [...sim.nodes].reverse().entries()) {
        const logs = filesOf({ storage }, /\/log\./).map(([path]) => path).sort();
        storage.lose((path) => logs.slice(at + 1).includes(path));
      }
      sim.start(...sim.nodes);
      for (const at of order) {
        await sim.sleep(4000);
        sim.nodes[at].storage.put(INITIALIZE, "");
      }
      await sim.allHave("/3");
    }, { seeds: 1 }),
  );
}

it(
  "a member opens a directory of 1.4.0 that has the file lost-logs",
  stories(async (sim) => {
    await sim.write("/a");
    await stop(sim, ...sim.nodes);
    for (const { storage } of sim.nodes) {
      storage.put("/data/version-2/lost-logs", "members=1,2,3\nepoch=1\n");
    }
    sim.start(...sim.nodes);
    await sim.allHave("/a");
    assert.deepEqual([sim.nodes.map(told), sim.warnings], [[null, null, null], []]);
  }, { seeds: 1 }),
);

describe("a rollout of new pods", () => {
  const HEAVY = { "group.1": "1:2:3", "weight.1": "10", "weight.2": "1", "weight.3": "1" };
  const ROLLOUTS = [["in order, the first of which is a quorum", HEAVY, 1], [
    "two of three",
    {},
    2,
  ]];
  for (const [which, settings, count] of ROLLOUTS) {
    it(`names the setting with which it begins: ${which}`, async () => {
      const waiting = new Ensemble({ settings, isStarted: false });
      await waiting.run(async () => {
        waiting.start(...waiting.nodes.slice(0, count));
        await waiting.nobodyServes(10_000);
      });
      const [, key, value] = /set (\S+)=(\S+) until .*can lose/.exec(waiting.warnings[0].hint);
      const sim = new Ensemble({ settings: { ...settings, [key]: value }, isStarted: false });
      await sim.run(async () => {
        await sim.startMs(...sim.nodes.slice(0, count));
        await sim.write("/a");
        sim.start(...sim.nodes.slice(count));
        await sim.allHave("/a");
      });
    });
  }
});
