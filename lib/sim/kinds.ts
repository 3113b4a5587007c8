// Mixed ensembles: which members behave like Apache ZooKeeper (Java) at first, and which of them
// are replaced by another kind of server on the same folder, as when an operator swaps one for the
// other. This file also makes the moments in which the kind matters most: a leader dies with writes
// that no quorum has, and a member dies while an epoch is founded. It has its own stream of random
// numbers, so that runs without Java servers do not change.

import type { Millis } from "../base/time.ts";
import type { Cluster, Kind, Node } from "./cluster.ts";
import { RELEASES } from "./java/release.ts";
import type { SimRandom, World } from "./world.ts";

/** Number of the first swap among the faults that can be left out. */
export const FIRST_SWAP = 100_000;
/** Mean wait between two swaps, in ticks. */
const SWAP_TICKS = 12;
/** How often to look for a founder, once each hundredth of a tick. */
const FOUNDING_LOOKS = 2000;
/** Most Java servers in use are of the last line. */
const JAVA: readonly Kind[] = ["3.9", "3.9", "3.9", ...RELEASES];

/** Release 3.4 has no reconfig. */
const javaKinds = (hasReconfig: boolean): readonly Kind[] =>
  JAVA.filter((kind) => !hasReconfig || kind !== "3.4");

export function drawKinds(world: World, count: number, hasReconfig: boolean): Kind[] {
  const java = javaKinds(hasReconfig);
  const dice = world.random("kinds");
  const share = dice.pick([1, 1, 2, 3]);
  const kinds = Array.from(
    { length: count },
    (): Kind => dice.below(4) < share ? dice.pick(java) : "zkpeer",
  );
  // At least one of each kind: ensembles of one kind have their own tests.
  const [a, b] = [dice.below(count), dice.below(count)];
  if (!kinds.some((kind) => kind !== "zkpeer")) kinds[a] = dice.pick(java);
  if (!kinds.some((kind) => kind === "zkpeer")) kinds[b] = "zkpeer";
  return kinds;
}

export class Swaps {
  isStopped = false;
  /** Swaps drawn so far. */
  count = 0;
  readonly #cluster: Cluster;
  readonly #random: SimRandom;
  readonly #tickMs: Millis;
  readonly #skip: Pick<ReadonlySet<number>, "has">;

  constructor(cluster: Cluster, tickMs: Millis, skip: Pick<ReadonlySet<number>, "has">) {
    this.#cluster = cluster;
    this.#random = cluster.world.random("swaps");
    this.#tickMs = tickMs;
    this.#skip = skip;
  }

  start(): void {
    const { world, nodes, files } = this.#cluster;
    const java = javaKinds(files !== null);
    world.after(this.#random.below(2 * SWAP_TICKS * this.#tickMs), () => {
      if (this.isStopped) return;
      const node = this.#random.pick(nodes);
      const kind = this.#random.oneIn(2) ? "zkpeer" : this.#random.pick(java);
      const isKilled = this.#random.oneIn(2);
      const what = this.#random.pick(["swap", "lone write", "founding"]);
      const number = FIRST_SWAP + this.count++;
      if (this.#skip.has(number)) return this.start();
      if (what === "lone write") this.#loneWrite(kind);
      else if (what === "founding") this.#killFounder(node, FOUNDING_LOOKS);
      else this.#swap(node, kind, isKilled);
      this.start();
    });
  }

  /** Cuts off what the leader sends for a moment, so that it logs alone. Then the leader dies. */
  #loneWrite(kind: Kind): void {
    const { world, internet, nodes } = this.#cluster;
    const leader = this.#cluster.leader();
    if (leader === null) return;
    world.count("lone write");
    const others = nodes.filter((node) => node !== leader);
    for (const { host } of others) internet.cut(leader.host, host);
    world.after(this.#tickMs / 2, () => {
      if (this.isStopped) return;
      leader.crash();
      for (const { host } of others) internet.heal(leader.host, host);
      this.#later(6, leader, kind);
    });
  }

  /** Waits for a leader that does not serve yet, and kills it or another member. */
  #killFounder(node: Node, looks: number): void {
    const { world, nodes } = this.#cluster;
    if (this.isStopped || looks === 0) return;
    const founder = nodes.find(({ roleName, peer }) => roleName === "leading" && !peer?.server);
    if (founder === undefined) {
      world.after(this.#tickMs / 100, () => this.#killFounder(node, looks - 1));
      return;
    }
    world.count("death while an epoch is founded");
    const victim = node.isUp ? node : founder;
    victim.crash();
    this.#later(2, victim, victim.kind);
  }

  /** Starts a member again, as the kind of server that it becomes. */
  #later(ticks: number, node: Node, kind: Kind): void {
    // An empty Java server votes, and nothing can keep the data then.
    if (!node.isEmpty) node.kind = kind;
    this.#cluster.world.after(ticks * this.#tickMs, () => {
      if (!this.isStopped && !node.isUp) node.start();
    });
  }

  #swap(node: Node, kind: Kind, isKilled: boolean): void {
    const { world } = this.#cluster;
    world.note(node.name, "becomes", { kind });
    world.count(`a ${node.lastKind} becomes a ${kind}`);
    if (isKilled) node.crash();
    else node.stop();
    this.#later(2, node, kind);
  }
}
