// Runs a simulated ensemble with one fault, and keeps the truth about it beside its packets.

import { CLIENT_PORT, ELECTION_PORT, QUORUM_PORT } from "../../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../../lib/sim/disk.ts";
import { SimClients } from "../../client/sim_clients.ts";
import { Recorder } from "./sim_recorder.ts";

const FAULT_MS = 9000;
const SAMPLE_MS = 5;

const part = ({ internet, nodes }, { host }, act) => {
  for (const other of nodes) {
    internet[act](host, other.host);
    internet[act](other.host, host);
  }
};
const fromOthers = ({ internet, nodes }, node, port, how) => {
  for (const { host } of nodes) {
    if (host !== node.host) internet.block(host, { host: node.host, port }, how);
  }
};
const restart = (node) => (node.crash(), node.start());

/**
 * Each fault begins at once, and may return its repair. `cause` matches the first finding at a
 * switch that sees all packets. `node` is any voter, and `follower` one that does not lead.
 */
export const FAULTS = {
  "none": { start() {} },
  "a crash": {
    cause: /^(leader change: ended|follower left)/,
    start: ({ node }) => (node.crash(), () => node.start()),
  },
  "a stop": {
    cause: /^(leader change: ended|follower left)/,
    start: ({ node }) => (node.stop(), () => node.start()),
  },
  "a pause": {
    cause: /^(leader change: silent|no answer|follower left)/,
    start: ({ node }) => (node.pause(), () => node.resume()),
  },
  "a member without a network": {
    cause: /^(leader change: cut off|not acknowledged|unreachable member)/,
    start: ({ cluster, node }) => (part(cluster, node, "cut"), () => part(cluster, node, "heal")),
  },
  "a cut in one direction": {
    cause: /^(not acknowledged|unreachable member)/,
    start({ cluster: { internet }, leader, follower, random }) {
      const [from, to] = random.oneIn(2) ? [leader, follower] : [follower, leader];
      internet.cut(from.host, to.host);
      return () => internet.healAll();
    },
  },
  "no quorum": {
    cause: /^leader change: lost its quorum/,
    start({ cluster, leader }) {
      const others = cluster.voters.filter((node) => node !== leader);
      for (const node of others) node.crash();
      return () => others.forEach((node) => node.start());
    },
  },
  "a firewall before the quorum port": {
    cause: /^unreachable member/,
    start({ cluster, leader, follower, random }) {
      fromOthers(cluster, leader, QUORUM_PORT, random.pick(["drop", "reject"]));
      restart(follower);
      return () => cluster.internet.healAll();
    },
  },
  "a firewall before the election ports": {
    cause: /^unreachable member/,
    start({ cluster, follower, random }) {
      const how = random.pick(["drop", "reject"]);
      for (const node of cluster.nodes) fromOthers(cluster, node, ELECTION_PORT, how);
      restart(follower);
      return () => cluster.internet.healAll();
    },
  },
  "a firewall before a client port": {
    cause: /^unreachable server/,
    start({ sim, cluster, node, random }) {
      const host = `10.0.1.${cluster.nodes.length + 1}`;
      cluster.internet.block(host, { ...node, port: CLIENT_PORT }, random.pick(["drop", "reject"]));
      sim.client({}, [node]).exists("/").catch(() => {});
    },
  },
  "a broken link": {
    cause: /^follower left/,
    start: ({ cluster, leader, follower }) =>
      cluster.internet.breakBetween(leader.host, follower.host),
  },
  "a slow disk": {
    cause: /^slow member/,
    start({ follower }) {
      follower.health = { ...GOOD_DISK, slowOneIn: 1, flushSlow: 600 };
      return () => follower.health = GOOD_DISK;
    },
  },
  "a paused client": {
    cause: /^expired session/,
    start: ({ sim, client }) => (sim.procOf(client).pause(), () => sim.procOf(client).resume()),
  },
  "a client without a network": {
    cause: /^(not acknowledged|unreachable server|expired session)/,
    start: ({ sim, cluster, client }) => (sim.cutOff(client), () => cluster.internet.healAll()),
  },
};

/** The state of each member, and of the links, at one moment. Times are milliseconds. */
const sampleOf = ({ world, cluster: { nodes, internet } }) => ({
  at: world.now,
  nodes: nodes.map(({ isUp, proc, peer, storage, starts }) => ({
    hasEnded: !isUp || starts > 1,
    isPaused: proc?.isPaused === true,
    isSlow: storage.health !== GOOD_DISK,
    role: peer?.server?.role ?? null,
    zxid: peer?.server?.role === "leader" ? peer.tree.lastZxid : null,
  })),
  isCut: nodes.map((a) => nodes.map((b) => internet.isCut(a.host, b.host))),
});

/** `isEncrypted`: the quorum port speaks TLS. */
export async function recordedRun(seed, isEncrypted = false) {
  const names = Object.keys(FAULTS);
  const name = names[seed % names.length];
  const sim = new SimClients({ seed, isStarted: false, ...shapeOf(seed / names.length | 0) });
  const { world, cluster } = sim;
  const random = world.random("capture");
  const recorder = new Recorder(
    cluster.internet,
    random.oneIn(3),
    isEncrypted ? QUORUM_PORT : null,
  );
  const truth = {
    name,
    seed,
    recorder,
    samples: [],
    expired: [],
    returns: [],
    nodes: cluster.nodes,
  };
  cluster.observer.noted = (_, { text }) => {
    const session = /^Expiring session (0x\w+)/.exec(text)?.[1];
    if (session !== undefined) truth.expired.push({ at: world.now, session: BigInt(session) });
  };
  for (const node of cluster.nodes) node.start();
  world.runFor(60_000, () => cluster.nodes.every(({ peer }) => peer?.server));
  const sample = () => (truth.samples.push(sampleOf(sim)), world.after(SAMPLE_MS, sample));
  sample();
  let isOver = false;
  await sim.run(async () => {
    await sim.sleep(1000);
    const early = world.now;
    const clients = cluster.nodes.map(() => sim.client({ timeoutMs: 6000 }));
    for (const [i, zk] of clients.entries()) {
      zk.onStateChange((state) => state === "connected" && truth.returns.push(world.now));
      (async () => {
        await zk.create(`/${i}`).catch(() => {});
        while (!isOver) {
          await Promise.allSettled([zk.set(`/${i}`, ""), zk.exists("/none"), zk.sync()]);
          await sim.sleep(100 + random.below(200));
        }
      })();
    }
    await sim.sleep(1000);
    truth.begin = random.oneIn(2) ? early : world.now;
    await sim.sleep(3000 + random.below(1000));
    const leader = cluster.leader();
    const follower = random.pick(cluster.voters.filter((node) => node !== leader));
    const node = random.oneIn(2) ? leader : follower;
    const client = random.pick(clients);
    const repair = FAULTS[name].start({ sim, cluster, random, leader, follower, node, client });
    await sim.sleep(FAULT_MS);
    if (typeof repair === "function" && random.oneIn(2)) repair();
    await sim.sleep(name === "none" ? 2 * FAULT_MS : 4000);
    isOver = true;
  });
  return truth;
}

function shapeOf(number) {
  const kinds = [["3.9"], ["zkpeer"], ["zkpeer", "3.9"], ["3.4"], ["3.6", "zkpeer"]][number % 5];
  const [voters, observers] = [[3, 0], [3, 1], [5, 0]][number % 3];
  return {
    ...{ voters, observers, settings: { maxClientHoldTime: number % 2 === 0 ? "0" : "5000" } },
    kinds: Array.from({ length: voters + observers }, (_, i) => kinds[i % kinds.length]),
  };
}
