// One seed of the rule "after a yes, the stop does not end the writes". It plants faults that leave
// open files and links alone, asks the code of `status --may-stop`, stops the member after a yes, and
// requires a write. An ensemble without such faults must get a yes.

import { healthOf, mayStop } from "../../lib/tools/status/health.ts";
import { Monitor, TESTS_MS } from "../../lib/tools/remote/monitor.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";
import { CLIENT_PORT, ELECTION_PORT, QUORUM_PORT } from "../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../lib/sim/disk.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { Process, SimClock } from "../../lib/sim/world.ts";
import { SimClients } from "../client/sim_clients.ts";

/** Several times initLimit, so that a failed election may be repeated. */
const WRITE_WITHIN = 60_000;
const OPERATOR = "10.0.2.1";

export class Trial extends SimClients {
  constructor(options) {
    super(options);
    const proc = new Process(this.world, "client of the operator");
    const network = new SimNetwork(this.cluster.internet, proc, OPERATOR);
    const remote = {
      network,
      plainNetwork: network,
      newClock: () => new SimClock(proc, { offset: 0 }),
      random: this.world.random("operator"),
    };
    const servers = this.cluster.nodes
      .map(({ sid, host }) => `${sid}=${host}:${QUORUM_PORT}:${ELECTION_PORT};${CLIENT_PORT}`);
    this.target = findTarget(servers.join(), remote, () => null, { client: 0, admin: null });
  }

  health = async () => healthOf(await new Monitor(this.target, { testsWithin: TESTS_MS }).look());

  mayStop = async ({ sid }) =>
    mayStop(
      await new Monitor(this.target, { testsWithin: TESTS_MS, isThorough: true }).look(),
      sid,
    );

  /** Whether a new client gets a write through in time. */
  async writes(within = WRITE_WITHIN) {
    const end = this.world.now + within;
    while (this.world.now < end) {
      const zk = this.client({}, this.cluster.nodes.filter(({ isUp }) => isUp));
      const write = zk.create("/w", null, { sequential: true }).then(() => true, () => false);
      const isDone = await Promise.race([write, this.sleep(3000)]);
      zk.abandon();
      if (isDone) return true;
    }
    return false;
  }

  async until(claim, within = WRITE_WITHIN) {
    const end = this.world.now + within;
    while (!claim() && this.world.now < end) await this.sleep(50);
    return claim();
  }

  allServe = () => this.until(() => this.cluster.nodes.every(({ peer }) => peer?.server));

  /** New connections between these members fail on this port. Idle election links are lost, too. */
  block(from, to, port, how = "drop") {
    const { internet } = this.cluster;
    // A firewall that keeps all members out also does that to the operator.
    const isForAll = from === this.cluster.nodes && how === "drop";
    for (const a of isForAll ? [...from, { host: OPERATOR }] : from) {
      for (const b of to.filter((one) => one !== a)) {
        internet.block(a.host, { host: b.host, port }, how);
        if (port === ELECTION_PORT) internet.breakTo(a.host, { host: b.host, port });
      }
    }
  }
}

/** Each gets the trial, one member, and some members. */
export const FAULTS = {
  "a flush hangs": (_, node) => node.storage.hold(),
  "flushes fail": (_, node) => node.health = { ...GOOD_DISK, failOneIn: 1 },
  "no new files": (_, node) => node.health = { ...GOOD_DISK, refusesNewFiles: true },
  "election ports drop": (trial, _, some) => trial.block(trial.cluster.nodes, some, ELECTION_PORT),
  "election ports reject": (trial, node, some) =>
    trial.block(some, [node], ELECTION_PORT, "reject"),
  "no way out": (trial, node) => trial.block([node], trial.cluster.nodes, ELECTION_PORT),
  "quorum ports drop": (trial, _, some) => trial.block(trial.cluster.nodes, some, QUORUM_PORT),
  "handshakes fail": (trial, node) => {
    for (const port of [ELECTION_PORT, QUORUM_PORT]) {
      trial.block([node], trial.cluster.nodes, port, "reject");
      trial.block(trial.cluster.nodes, [node], port, "reject");
    }
  },
  "quorum ports are taken": ({ world, cluster }, _, some) => {
    for (const { host } of some) {
      const network = new SimNetwork(cluster.internet, new Process(world, "stranger"), host);
      network.listen({ host, port: QUORUM_PORT }, () => {}, () => {});
    }
  },
};

/** Of other faults of Java members, the verdict says that they were not checked. */
const SEEN_FROM_OUTSIDE = ["election ports drop", "quorum ports drop"];

/** What happens to sound ensembles, too. */
export const BLIPS = {
  "a restart": async (trial, node) => {
    node.crash();
    await trial.sleep(15_000);
    node.start();
  },
  "a pause": async (trial, node) => {
    node.pause();
    await trial.sleep(12_000);
    node.resume();
  },
  "lost probes": async (trial, node) => {
    for (const port of [ELECTION_PORT, QUORUM_PORT]) trial.block(trial.cluster.nodes, [node], port);
    await trial.sleep(4000);
    trial.cluster.internet.healAll();
  },
};

/** `violation` is null if the rule holds. */
export async function runVerdict(seed: number) {
  const settings = seed % 2 === 0 ? { "4lw.commands.whitelist": "*" } : {};
  const voters = [3, 3, 3, 4, 5, 5, 7][seed % 7];
  const hasJava = seed % 3 === 0;
  const kinds = Array.from(
    { length: voters },
    (_, i) => hasJava && (seed >> i + 1) % 2 ? "3.9" : "zkpeer",
  );
  const trial = new Trial({ seed, voters, settings, kinds });
  const { nodes } = trial.cluster;
  const dice = trial.world.random("late faults");
  const story = [];
  const anyone = () => dice.oneIn(2) && trial.cluster.leader() || dice.pick(nodes);
  const end = (outcome, violation = null) => ({
    outcome,
    violation: violation && `seed ${seed}, ${kinds}, ${story.join(", ")}: ${violation}`,
  });
  return await trial.run(async () => {
    await trial.writes();
    if (dice.oneIn(2)) {
      const [name, node] = [dice.pick(Object.keys(BLIPS)), anyone()];
      story.push(`${name} of ${node.name}`);
      await BLIPS[name](trial, node);
      await trial.sleep(200);
      await trial.allServe();
    }
    await trial.sleep(dice.below(20_000));
    const count = dice.pick([0, 1, 1, 1, 2]);
    for (let i = 0; i < count; i++) {
      const [name, node] = [dice.pick(hasJava ? SEEN_FROM_OUTSIDE : Object.keys(FAULTS)), anyone()];
      const some = nodes.filter((one) => one === node || !dice.oneIn(3));
      story.push(`${name} at ${node.name} (${some.map(({ name }) => name)})`);
      FAULTS[name](trial, node, some);
    }
    if (dice.oneIn(2)) await trial.writes(3000);
    await trial.sleep(dice.pick([0, 1000, 30_000]));
    if (count === 0) {
      const { verdict, reason } = await trial.health();
      const isHonest = /not checked/.test(reason) === kinds.includes("3.9");
      if (verdict !== "healthy" || !isHonest) return end("alarm", reason);
    }
    const node = anyone();
    const { isSafe, reason } = await trial.mayStop(node);
    if (!isSafe) return end("no", count === 0 ? `a sound ensemble gets a no: ${reason}` : null);
    story.push(`${node.name} stops`);
    if (dice.oneIn(2)) node.crash();
    else node.stop();
    const outcome = count === 0 ? "yes" : "yes despite a fault";
    await trial.sleep(100);
    return end(outcome, await trial.writes() ? null : `no write after a yes: ${reason}`);
  }, 600_000);
}
