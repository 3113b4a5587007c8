// An operator who gives zkpeer members an empty disk, or removes their files: at any moment, and at
// those in which it is most dangerous. Some voter keeps each acknowledged write, so none may be lost.
// It has its own stream of random numbers, so that runs without it do not change.

import type { Millis } from "../base/time.ts";
import type { Cluster, Node } from "./cluster.ts";
import { quorumOf } from "./config_files.ts";
import {
  bestVoter,
  hasMarkedAll,
  lateVolumes,
  LOGS,
  restoredDirectory,
  start,
} from "./late_data.ts";
import { type Story, until } from "./story.ts";
import type { SimRandom } from "./world.ts";

/** The numbers of these faults, for `--skip`. */
export const FIRST_LOST_DISK = 400_000;
/** Mean wait between two of them. */
const EVERY_TICKS = 6;

const MOMENTS = [
  "at any time",
  "of the leader",
  "beside a member that lags",
  "while an epoch is founded",
  "during its sync",
  "in part, while its member is stopped",
  "of all but one, whose name is stale",
  "of all but one, which comes late",
] as const;
/** The stories of late_data.ts. */
const LATE = ["late volumes", "a restored directory"] as const;
type Moment = (typeof MOMENTS | typeof LATE)[number];

interface Dice {
  readonly node: Node;
  readonly other: Node;
  /** From 0 to 1. */
  readonly share: number;
  /** Its `zoo.cfg` was on that disk, and is now the one from before all reconfigs. */
  readonly forgetsMembers: boolean;
  /** It names the stream of a story that draws more, so that `--skip` changes no other story. */
  readonly number: number;
}

export class LostDisks {
  /** Faults drawn so far. */
  count = 0;
  readonly #cluster: Cluster;
  readonly #random: SimRandom;
  readonly #tickMs: Millis;
  readonly #skip: Pick<ReadonlySet<number>, "has">;
  readonly #moments: readonly Moment[];
  readonly #open = new Set<Story>();
  #isStopped = false;

  constructor(
    cluster: Cluster,
    tickMs: Millis,
    skip: Pick<ReadonlySet<number>, "has">,
    isDataLate: boolean,
  ) {
    this.#moments = isDataLate ? [...MOMENTS, ...LATE, ...LATE] : MOMENTS;
    this.#cluster = cluster;
    this.#random = cluster.world.random("lost disks");
    this.#tickMs = tickMs;
    this.#skip = skip;
  }

  start(): void {
    const { world, nodes } = this.#cluster;
    const random = this.#random;
    world.after(random.below(2 * EVERY_TICKS * this.#tickMs), () => {
      if (this.#isStopped) return;
      const moment = random.pick(this.#moments);
      const [node, other] = [random.pick(nodes), random.pick(nodes)];
      const dice = {
        node,
        other,
        share: random.below(1000) / 1000,
        forgetsMembers: random.oneIn(2),
        number: this.count,
      };
      if (!this.#skip.has(FIRST_LOST_DISK + this.count++)) this.#play(this.#story(moment, dice));
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const story of this.#open) story.return();
  }

  #play(story: Story): void {
    const next = story.next();
    if (next.done === true) return void this.#open.delete(story);
    this.#open.add(story);
    this.#cluster.world.after(next.value, () => this.#play(story));
  }

  *#story(moment: Moment, dice: Dice): Story {
    const cluster = this.#cluster;
    const { node, other, share, number } = dice;
    const lose = (whose: Node): Story => this.#lose(whose, moment, dice);
    switch (moment) {
      case "at any time":
        return yield* lose(node);
      case "of the leader":
        return yield* lose(cluster.leader() ?? node);
      case "beside a member that lags":
      case "in part, while its member is stopped": {
        // Only the third has all writes then, and it is the last to come back.
        other.crash();
        yield 4 * this.#tickMs * share;
        const third = cluster.voters.find((one) => one !== node && one !== other);
        third?.crash();
        const isWhole = moment === "beside a member that lags";
        yield* isWhole ? lose(node) : this.#loseFiles(node, moment, share);
        start(other);
        yield 8 * this.#tickMs * share;
        return start(third ?? node);
      }
      case "while an epoch is founded": {
        const before = node.acceptedEpoch;
        const leader = cluster.leader();
        if (leader !== node) leader?.crash();
        yield* until(() => node.acceptedEpoch !== before);
        yield 20 * share;
        yield* lose(node);
        return start(leader ?? node);
      }
      case "during its sync":
        yield* lose(node);
        yield* until(() => (node.acceptedEpoch ?? 0n) > 0n);
        yield 20 * share;
        for (const one of [node, other]) one.crash();
        yield this.#tickMs * share;
        return [node, other].forEach(start);
      case "of all but one, whose name is stale":
      case "of all but one, which comes late":
        return yield* this.#loseAllButOne(moment, share);
      case "late volumes":
        return yield* lateVolumes(cluster, cluster.world.random(`late data ${number}`));
      case "a restored directory":
        return yield* restoredDirectory(cluster, cluster.world.random(`late data ${number}`));
    }
  }

  *#loseFiles(node: Node, moment: Moment, share: number): Story {
    const { world } = this.#cluster;
    const { storage } = node;
    node.stop();
    yield* until(() => !node.isUp);
    if (hasMarkedAll(node) && !this.#areEmptyAQuorumWith(node)) {
      world.count(`a disk is lost ${moment}`);
      const lost = share < 0.7 ? LOGS : /\/(log|snapshot)\.[^/]+$/;
      world.note(node.name, "loses files", { names: lost.source });
      storage.lose((path) => lost.test(path));
      node.lacksLogs = true;
    }
    yield this.#tickMs * share;
    start(node);
  }

  /** To the empty voters, that looks like a first start for which one voter is missing. */
  *#loseAllButOne(moment: Moment, share: number): Story {
    const cluster = this.#cluster;
    const { world, internet, voters } = cluster;
    if (cluster.files !== null || voters.some(({ isEmpty }) => isEmpty)) return;
    for (const node of voters) node.crash();
    const holder = bestVoter(cluster);
    const others = voters.filter((one) => one !== holder);
    for (const node of others.filter(({ kind }) => kind === "zkpeer")) {
      world.count(`a disk is lost ${moment}`);
      world.note(node.name, "gets an empty disk");
      cluster.emptyDisk(node);
    }
    if (moment === "of all but one, whose name is stale") {
      // All have moved. The holder is up first, but it and the others dial old addresses.
      for (const { host } of others) internet.staleNames.add(`${holder.host}>${host}`);
      for (const { host } of others) internet.staleNames.add(`${host}>${holder.host}`);
      start(holder);
      yield this.#tickMs;
    }
    others.forEach(start);
    yield 30 * this.#tickMs * share;
    internet.staleNames.clear();
    start(holder);
  }

  *#lose(node: Node, moment: Moment, { share, forgetsMembers }: Dice): Story {
    const { world, files } = this.#cluster;
    if (node.kind !== "zkpeer" || this.#areEmptyAQuorumWith(node)) return;
    world.count(`a disk is lost ${moment}`);
    world.note(node.name, "gets an empty disk");
    node.crash();
    this.#cluster.emptyDisk(node);
    if (forgetsMembers) files?.forget(node, (first) => !quorumOf(first)(this.#emptyWith(node)));
    yield this.#tickMs * share ** 4;
    start(node);
  }

  #emptyWith(node: Node): bigint[] {
    return this.#cluster.nodes.filter((one) => one === node || one.isEmpty).map(({ sid }) => sid);
  }

  /** During reconfigs, under any membership that a server may still use. */
  #areEmptyAQuorumWith(node: Node): boolean {
    const { files, nodes, isQuorum } = this.#cluster;
    const empty = this.#emptyWith(node);
    if (files === null) return isQuorum(empty);
    const known = nodes.flatMap((one) => [...one.memberships, ...files.allOnDisk(one)]);
    return [files.newest, ...known].some((membership) => quorumOf(membership)(empty));
  }
}
