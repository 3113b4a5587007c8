// Users who run `zkpeer observe` during a run: with right and wrong lists, over slow and cut links,
// with slow disks and stopped processes. The busy clients of the run use them too. At the end, an operator may force fewer members on the
// ensemble while unlisted observers still know the old ones. unlisted_observer_checks.ts has the
// rules.

import type { Millis } from "../base/time.ts";
import { PAUSE_MAX } from "../server/peer/unlisted_observer/pace.ts";
import type { Checks } from "./checks.ts";
import { CLIENT_PORT, type Cluster, ELECTION_PORT, type Node, QUORUM_PORT } from "./cluster.ts";
import { UnlistedObserverChecks } from "./unlisted_observer_checks.ts";
import { UnlistedObserverMachine } from "./unlisted_observer_machine.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

const LISTS = ["right", "some", "renumbered", "one voter", "a stranger", "ports swapped"] as const;
const TROUBLES = [
  "restart",
  "restart",
  "restart",
  "none",
  "none",
  "slow link",
  "slow disk",
  "cut",
  "stop",
] as const;
/** The longest time of a trouble. Most are much shorter. */
const TROUBLE_MAX: Millis = 40_000;
const JOIN_MS: Millis = PAUSE_MAX + 60_000;
/** For how long the first member is alone with the unlisted observers after a forced change. */
const ALONE_MS: Millis = 10_000;

/** Runs the world until `claim` is true. False, and a violation, if it is not within `ms`. */
type Within = (ms: Millis, claim: () => boolean, what: string) => boolean;

export class UnlistedObservers {
  readonly machines: readonly UnlistedObserverMachine[];
  readonly #cluster: Cluster;
  readonly #random: SimRandom;
  readonly #violation: (what: string) => void;
  #clients: readonly SimClient[] = [];
  #isStopped = false;

  constructor(cluster: Cluster, checks: Checks) {
    this.#cluster = cluster;
    this.#violation = (what) => checks.violation(what);
    this.#random = cluster.world.random("guests");
    const length = this.#random.between(2, 3);
    this.machines = Array.from({ length }, (_, i) => new UnlistedObserverMachine(cluster, i + 1));
    new UnlistedObserverChecks(cluster, checks).watch(this.machines);
  }

  start(): void {
    for (const machine of this.machines) this.#trouble(machine, "restart");
  }

  /** What these clients see at an unlisted observer must pass the checks of all histories. */
  admit(clients: readonly SimClient[]): void {
    this.#clients = clients;
    for (const client of clients) client.unlistedObservers = this.machines;
  }

  /** No more troubles begin. Those under way outlast the repairs, so the clients leave. */
  stop(): void {
    this.#isStopped = true;
    for (const client of this.#clients) client.leaveUnlistedObservers();
  }

  /** After the repairs, each unlisted observer must get the leader's tree, whatever its list is. */
  finish(within: Within): void {
    const isLevel = ({ isJoined, peer }: UnlistedObserverMachine): boolean =>
      isJoined && peer?.tree?.digest() === this.#cluster.leader()?.peer?.tree?.digest();
    const isWell = within(
      JOIN_MS,
      () => this.machines.every(isLevel),
      "unlisted observers after healing",
    );
    for (const { name, faults } of this.machines) {
      for (const { message } of faults) this.#violation(`${name} ends by itself: ${message}`);
    }
    if (isWell) this.#forceMembers(within, isLevel);
  }

  /** Most servers are lost. The operator writes new files for the others, and starts one by one. */
  #forceMembers(within: Within, isLevel: (machine: UnlistedObserverMachine) => boolean): void {
    const { files, nodes, voters, world } = this.#cluster;
    if (files === null) return;
    const left = voters.slice(0, 2);
    for (const node of nodes) node.crash();
    files.force(left);
    world.count("a forced change of members beside unlisted observers");
    left[0].start();
    for (const node of left.slice(1)) world.after(ALONE_MS, () => node.start());
    const serves = ({ peer, membership }: Node): boolean =>
      Boolean(peer?.server) && membership?.members.size === left.length;
    within(
      JOIN_MS,
      () => left.every(serves) && this.machines.every(isLevel),
      "the forced members",
    );
  }

  #trouble(machine: UnlistedObserverMachine, trouble: (typeof TROUBLES)[number]): void {
    const { world } = this.#cluster;
    const random = this.#random;
    world.note(machine.name, trouble);
    world.count(`unlisted observer: ${trouble}`);
    const repair = this.#begin(machine, trouble);
    world.after(random.below(random.oneIn(3) ? TROUBLE_MAX : TROUBLE_MAX / 10), () => {
      repair();
      if (!this.#isStopped) this.#trouble(machine, random.pick(TROUBLES));
    });
  }

  /** Returns what ends the trouble. */
  #begin(machine: UnlistedObserverMachine, trouble: (typeof TROUBLES)[number]): () => void {
    const { internet, nodes } = this.#cluster;
    switch (trouble) {
      case "restart":
        machine.start(this.#list(), {
          isKept: this.#random.oneIn(2),
          client: { host: machine.host, port: CLIENT_PORT },
        });
        return () => {};
      case "none":
        return () => {};
      case "slow link":
        machine.bytesPerMs = this.#random.pick([0.2, 1, 5]);
        return () => void (machine.bytesPerMs = Infinity);
      case "slow disk":
        machine.storage.hold();
        return () => machine.storage.release();
      case "cut": {
        const { host } = this.#cluster.leader() ?? this.#random.pick(nodes);
        internet.cut(host, machine.host);
        return () => internet.heal(host, machine.host);
      }
      case "stop":
        machine.proc?.pause();
        return () => machine.proc?.resume();
    }
  }

  /** A list in which at least one address is right. */
  #list(): string[] {
    const random = this.#random;
    const { nodes, world } = this.#cluster;
    const line = (sid: bigint, host: string, ports = `${QUORUM_PORT}:${ELECTION_PORT}`): string =>
      `server.${sid}=${host}:${ports}`;
    const right = ({ sid, host }: Node): string => line(sid, host);
    const one = random.pick(nodes);
    const kind = random.pick(LISTS);
    world.count(`unlisted observer's list: ${kind}`);
    switch (kind) {
      case "right":
        return nodes.map(right);
      case "some":
        return nodes.filter((node) => node === one || random.oneIn(2)).map(right);
      case "renumbered": {
        const first = BigInt(nodes.length) + random.pick([0n, 1n, 247n, 1n << 40n]);
        return nodes.map(({ sid, host }) => line(first - sid, host));
      }
      case "one voter":
        return [right(one), `${line(one.sid + 1n, random.pick(nodes).host)}:observer`];
      case "a stranger":
        return [right(one), line(one.sid + 1n, "10.0.9.9")];
      case "ports swapped":
        return nodes.map((node) =>
          node === one ? right(node) : line(node.sid, node.host, `${ELECTION_PORT}:${QUORUM_PORT}`)
        );
    }
  }
}
