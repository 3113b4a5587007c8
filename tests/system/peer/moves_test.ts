// After a reconnect, a client's first answer shows every earlier write of its session that will ever
// be executed (quorum.md 7.17). The seeds of the simulator check that under all faults.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { CLIENT_PORT } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { SimNetwork } from "../../../lib/sim/network.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { writeConnectRequest } from "../../../lib/codec/wire/client.ts";
import { createBody, frameOf } from "../../support/safety/hazards.ts";
import { HeldClients } from "../../peer/held_clients.ts";

const [OURS, JAVA] = ["zkpeer", "3.9"];
const SESSION = { timeoutMs: 30_000 };

const stories = (story, { settings, ...options }) => async () => {
  for (let seed = 1; seed <= 4; seed++) {
    await new HeldClients({ seed, settings: { tickTime: "2000", ...settings }, ...options })
      .run((sim) => story(sim, seed))
      .catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
};

describe("a client that moves while its write is being flushed finds it", () => {
  // The members by their index; the third leads.
  const WAYS = {
    "from a follower to the other": [{}, 0, 1],
    "from a follower to the leader": [{}, 0, 2],
    "from the leader to a follower": [{}, 2, 0],
    "to an observer": [{ observers: 1 }, 0, 3],
    "to an observer of a follower": [
      { observers: 1, settings: { observerMasterPort: "2191" } },
      2,
      3,
    ],
    "from a Java follower": [{ kinds: [JAVA] }, 0, 1],
    "under a Java leader": [{ kinds: [OURS, OURS, JAVA] }, 0, 1],
    "from a Java leader": [{ kinds: [OURS, OURS, JAVA] }, 2, 0],
  };
  for (const [name, [options, from, to]] of Object.entries(WAYS)) {
    it(
      name,
      stories(async (sim) => {
        const { nodes, internet } = sim.cluster;
        assert.equal(sim.leader, nodes[2]);
        const zk = await sim.at(nodes[from], { ...SESSION, nodes: [nodes[from], nodes[to]] });
        for (const { storage } of nodes) storage.hold();
        const write = zk.create("/a").catch(() => {});
        await sim.sleep(50);
        internet.separate(sim.hostOf(zk), nodes[from].host);
        await write;
        await sim.until(() => zk.seen.includes("connected"), 3000);
        const found = zk.exists("/a");
        await sim.sleep(100);
        for (const { storage } of nodes) storage.release();
        assert.notEqual(await found, null);
      }, options),
    );
  }
});

describe("a write that its client has not found is not executed after an election", () => {
  const ENSEMBLES = {
    "zkpeers": [OURS, OURS, OURS],
    "a Java follower takes the client": [OURS, JAVA, OURS],
    "a Java leader": [OURS, OURS, JAVA],
    "two Java voters": [OURS, JAVA, JAVA],
  };
  /** The write waits there until the leader is replaced. Returns the proxy's delivery. */
  const DELAYS = {
    async "between the members"({ cluster: { internet }, leader, sleep, hostOf }, node, zk, write) {
      internet.cut(node.host, leader.host);
      write();
      await sleep(50);
      return internet.delayFrom(hostOf(zk)); // the member does not see its client leave
    },
    "before the member, as in a proxy"({ cluster: { internet }, hostOf }, _, zk, write) {
      const deliver = internet.delayFrom(hostOf(zk));
      write();
      return deliver;
    },
  };
  for (const [name, kinds] of Object.entries(ENSEMBLES)) {
    for (const [where, delay] of Object.entries(DELAYS)) {
      it(
        `${name}: it waits ${where}`,
        stories(async (sim, seed) => {
          const { nodes: [node, other], internet } = sim.cluster;
          const zk = await sim.at(node, { ...SESSION, nodes: [node, other] });
          const idle = await sim.at(node, SESSION);
          let own; // the client's end of its connection
          internet.tap = (end) => own = end.local.host === sim.hostOf(zk) ? end : own;
          await zk.create("/order", "open");
          let write;
          const pay = () => write = zk.set("/order", "paid", { version: 0 }).catch(() => {});
          const deliver = await delay(sim, node, zk, pay);
          own.reset("reset by a proxy");
          await write;
          await zk.sync();
          assert.equal(await zk.getText("/order"), "open");
          sim.leader.crash();
          internet.heal(node.host, sim.leader.host);
          await sim.until(() => node.currentEpoch === 2n && node.peer.server);
          await sim.sleep(300 * (seed - 1));
          deliver();
          await sim.sleep(5000);
          assert.deepEqual([await idle.getText("/order"), idle.seen], ["open", []]);
        }, { kinds }),
      );
    }
  }
});

describe("a write behind a handshake that its client has given up is not executed", () => {
  const WAYS = {
    "at a follower": [{}, 0],
    "at the leader": [{}, 2],
    "at an observer": [{ observers: 1 }, 3],
    "under a Java leader": [{ kinds: [OURS, OURS, JAVA] }, 0],
  };
  for (const [name, [options, at]] of Object.entries(WAYS)) {
    it(
      name,
      stories(async (sim) => {
        const { nodes, internet } = sim.cluster;
        const zk = await sim.at(nodes[1], SESSION);
        const { id: sessionId, password: passwd } = zk.session;
        const out = new Output();
        const length = out.reserve();
        const hello = { protocolVersion: 0, lastZxidSeen: 0n, timeOut: 20_000, sessionId, passwd };
        writeConnectRequest(out, hello, false);
        out.patchLength(length);
        // The Java client does this with Netty: its requests do not wait for the answer.
        out.raw(frameOf(1, OpCode.create, createBody("/late")));
        nodes[at].pause();
        const network = new SimNetwork(internet, sim.own, "10.0.1.99");
        network.dial({ host: nodes[at].host, port: CLIENT_PORT }, 1000, (link) => {
          link.attach({ bytes() {}, drained() {}, closed() {} });
          link.write(out.take());
          link.end();
        });
        await sim.sleep(100);
        assert.equal(await zk.exists("/late"), null);
        nodes[at].resume();
        await sim.sleep(3000);
        assert.equal(nodes[1].peer.tree.get("/late"), undefined);
      }, options),
    );
  }
});

describe("a write that comes late through an observer master is not executed", () => {
  const options = { observers: 1, settings: { observerMasterPort: "2191" } };
  const WAYS = {
    "from the master to its observer": [(master, observer) => [master, observer]],
    "from the observer to its master": [(master, observer) => [observer, master]],
    "the same under a Java leader": [(master, observer) => [observer, master], [OURS, OURS, JAVA]],
  };
  for (const [name, [order, kinds]] of Object.entries(WAYS)) {
    it(
      name,
      stories(async (sim) => {
        const { nodes, internet } = sim.cluster;
        const master = nodes.find(({ peer }) => peer?.ensemble.observerPort?.learners().length > 0);
        const [from, to] = order(master, nodes.at(-1));
        const zk = await sim.at(from, { timeoutMs: 6000, nodes: [from, to] });
        const bystander = await sim.at(nodes.at(-1), SESSION);
        const { server } = nodes.at(-1).peer;
        const deliver = internet.delayFrom(sim.hostOf(zk));
        await zk.create("/late").catch(() => {});
        assert.equal(await zk.exists("/late"), null);
        deliver();
        await sim.sleep(5000);
        assert.equal(await zk.exists("/late"), null);
        await bystander.create("/after");
        // Only under a Java leader does the observer pay with its link.
        assert.equal(nodes.at(-1).peer.server === server, kinds === undefined);
      }, { ...options, kinds }),
    );
  }
});

it(
  "a client that has moved is kept through the next election, with its open write",
  stories(async (sim) => {
    const [from, to] = sim.others;
    const zk = await sim.at(from, { ...SESSION, nodes: [from, to] });
    for (const node of [from, to]) node.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 20 };
    sim.cluster.internet.separate(sim.hostOf(zk), from.host);
    await sim.until(() => zk.seen.includes("connected"));
    await zk.exists("/");
    zk.seen.length = 0;
    sim.leader.pause();
    const write = zk.set("/", "");
    await sim.sleep(10);
    sim.leader.crash();
    assert.deepEqual([(await write).version, zk.seen], [1, []]);
  }, {}),
);
