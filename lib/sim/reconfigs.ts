// An operator who changes the membership during a run: servers join, leave, change their role or
// their quorum port, the leader removes itself, and two requests come at the same time. It has its
// own stream of random numbers, so that runs without it do not change.

import type { Sid, Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import type { ReconfigAsked } from "../server/requests/request.ts";
import { errorName } from "../codec/txn/opcodes.ts";
import { type Cluster, memberLine, MOVED_QUORUM_PORT, type Node, QUORUM_PORT } from "./cluster.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom, World } from "./world.ts";

/** The numbers of reconfigs, for `--skip`. */
export const FIRST_RECONFIG = 200_000;
/** Mean time between two reconfigs. */
const EVERY_TICKS = 5;

const CHANGES = [
  ...["join", "join", "join", "leave", "leave", "role", "role"],
  ...["the leader leaves", "the leader observes", "the leader moves", "another list"],
] as const;
type Change = (typeof CHANGES)[number];

const NOTHING: ReconfigAsked = {
  joiningServers: null,
  leavingServers: null,
  newMembers: null,
  curConfigId: -1n,
};

/** Settings that let the membership change. With groups, most changes would be refused. */
export function changeable(
  world: World,
  settings: Readonly<Record<string, string>>,
): { settings: Readonly<Record<string, string>>; spares: number } {
  const plain = Object.entries(settings).filter(([key]) => !/^(group|weight)\./.test(key));
  return {
    settings: {
      ...Object.fromEntries(plain),
      reconfigEnabled: "true",
      standaloneEnabled: "false",
      skipACL: "yes",
    },
    spares: world.random("spares").between(1, 2),
  };
}

export class Reconfigs {
  isStopped = false;
  /** Reconfigs drawn so far. */
  count = 0;
  /** The versions of the memberships that were acknowledged to the operator. */
  readonly acknowledged: Zxid[] = [];
  readonly #cluster: Cluster;
  readonly #client: SimClient;
  readonly #random: SimRandom;
  readonly #tickMs: Millis;
  readonly #skip: ReadonlySet<number>;

  constructor(cluster: Cluster, client: SimClient, tickMs: Millis, skip: ReadonlySet<number>) {
    this.#cluster = cluster;
    this.#client = client;
    this.#random = cluster.world.random("reconfigs");
    this.#tickMs = tickMs;
    this.#skip = skip;
  }

  start(): void {
    const wait = this.#random.below(2 * EVERY_TICKS * this.#tickMs);
    this.#cluster.world.after(wait, () => {
      if (this.isStopped) return;
      const change = this.#random.pick(CHANGES);
      const dice = this.#random.below(1 << 20);
      const another = this.#random.oneIn(4) ? this.#random.pick(CHANGES) : null;
      const isConditional = this.#random.oneIn(3);
      const number = FIRST_RECONFIG + this.count++;
      if (!this.#skip.has(number)) {
        this.#ask(change, dice, isConditional);
        if (another !== null) this.#ask(another, dice >> 3, false);
      }
      this.start();
    });
  }

  /**
   * Replaces a voter by an observer that is down. All servers die when only the leader has logged
   * that, and one voter returns late. So the next epoch may need the observer.
   */
  promoteLaggard(): void {
    const { files, internet, nodes, voters, world } = this.#cluster;
    const leader = this.#cluster.leader();
    const observer = nodes.find((node) => node.isObserver && files?.newest.members.has(node.sid));
    const [leaving, late] = voters.filter((node) => node !== leader);
    if (leader === null || observer === undefined || late === undefined) return;
    const after = (ticks: number, act: () => void): void =>
      void world.after(ticks * this.#tickMs, () => this.isStopped || act());
    observer.crash();
    after(0.5, () => {
      if (!this.#client.isConnected) return;
      world.count("a reconfig promotes an observer that is behind");
      for (const { host } of voters) internet.cut(leader.host, host);
      const joiningServers = memberLine(observer.sid, false);
      this.#send("role", { ...NOTHING, joiningServers, leavingServers: String(leaving.sid) });
    });
    after(1, () => {
      for (const node of nodes) {
        node.crash();
        internet.heal(leader.host, node.host);
        after(node === late ? 6 : 0, () => void (node.isUp || node.start()));
      }
    });
  }

  #ask(change: Change, dice: number, isConditional: boolean): void {
    const { files } = this.#cluster;
    if (files === null || !this.#client.isConnected) return;
    const curConfigId = isConditional ? files.newest.version : -1n;
    this.#send(change, { ...NOTHING, curConfigId, ...this.#requestOf(change, dice) });
  }

  #send(change: Change, asked: ReconfigAsked): void {
    const { world } = this.#cluster;
    world.note("operator", change, { ...asked });
    this.#client.reconfigure(asked, (result) => {
      const text = typeof result === "bigint"
        ? "done"
        : result === null
        ? "lost"
        : errorName(result);
      world.count(`reconfig: ${change}: ${text}`);
      world.note("operator", `${change}: ${text}`);
      if (typeof result === "bigint") this.acknowledged.push(result);
    });
  }

  #requestOf(change: Change, dice: number): Partial<ReconfigAsked> {
    const cluster = this.#cluster;
    const members = cluster.files?.newest.members ?? new Map<Sid, never>();
    const one = (nodes: readonly Node[]): Node => nodes[dice % nodes.length] ?? cluster.nodes[0];
    const inside = cluster.nodes.filter(({ sid }) => members.has(sid));
    const leader = cluster.leader() ?? one(inside);
    const as = (node: Node, isObserver: boolean, port?: number): Partial<ReconfigAsked> => ({
      joiningServers: memberLine(node.sid, isObserver, port),
    });
    switch (change) {
      case "join":
        return as(one(cluster.nodes.filter(({ sid }) => !members.has(sid))), dice % 4 === 3);
      case "leave":
        return { leavingServers: String(one(inside).sid) };
      case "role": {
        const node = one(inside);
        return as(node, !node.isObserver);
      }
      case "the leader leaves":
        return { leavingServers: String(leader.sid) };
      case "the leader observes":
        return as(leader, true);
      case "the leader moves": {
        const port = members.get(leader.sid)?.addresses[0].quorumPort;
        return as(leader, false, port === QUORUM_PORT ? MOVED_QUORUM_PORT : QUORUM_PORT);
      }
      case "another list": {
        const chosen = cluster.nodes.filter(({ sid }) => (dice >> Number(sid)) % 2 === 0);
        const lines = chosen.map(({ sid }) => memberLine(sid, (dice >> Number(sid)) % 8 === 4));
        return { newMembers: lines.join(",") };
      }
    }
  }
}
