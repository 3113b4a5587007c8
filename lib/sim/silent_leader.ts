// The trap of a silent leader (quorum.md 7.12 and 7.14). It is cut off without a reset, together
// with some followers and their clients. One of those clients holds the lock, and its pings are
// answered until syncLimit. The others then elect a leader, and a rival wants the lock.
// The old leader may run only in fits, which must not make it answer for longer (quorum.md 7.15).

import type { Millis } from "../base/time.ts";
import { Peer } from "../server/peer/peer.ts";
import type { Cluster, Node } from "./cluster.ts";
import { runInFits } from "./fits.ts";
import type { Lock } from "./lock.ts";
import { type Story, until } from "./story.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

/** Such a session could expire while the old leader still serves it. */
export const SHORT_SESSION_TICKS = 3;
/** For the election and the syncs, on links that are sometimes slow. */
const ELECTED_WITHIN: Millis = 3000;

export interface SilentLeaderOptions {
  readonly tickMs: Millis;
  violation(what: string): void;
}

export class SilentLeader {
  /**
   * Other faults must wait. If they ended the links of a quorum, it would elect at once, and two
   * clients could hold the lock, as with Java servers.
   */
  isUnderWay = false;
  #endFits: (() => void) | null = null;
  readonly #cluster: Cluster;
  readonly #clients: readonly SimClient[];
  readonly #lock: Lock;
  readonly #tickMs: Millis;
  readonly #violation: (what: string) => void;

  constructor(
    cluster: Cluster,
    clients: readonly SimClient[],
    lock: Lock,
    { tickMs, violation }: SilentLeaderOptions,
  ) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#lock = lock;
    this.#tickMs = tickMs;
    this.#violation = violation;
  }

  *story(dice: SimRandom): Story {
    this.isUnderWay = this.#lock.isKept = true;
    yield* until(() => this.#isCalm() && this.#lock.holder !== null, 10 * this.#tickMs);
    // The holder's pings reach the leader.
    yield this.#tickMs;
    const leader = this.#cluster.leader();
    const behind = leader !== null && this.#isCalm() ? this.#choose(leader, dice) : null;
    if (leader !== null && behind !== null) yield* this.#cutOff(leader, behind, dice);
    this.isUnderWay = this.#lock.isKept = false;
  }

  /** The faults of a run may end in the middle of the story, and no repair ends the fits. */
  endFits(): void {
    this.#endFits?.();
    this.#endFits = null;
  }

  #isCalm(): boolean {
    const { nodes } = this.#cluster;
    const leader = this.#cluster.leader();
    return nodes.every((node) =>
      !node.isStopping && node.peer?.server && node.leader === leader?.sid
    );
  }

  /** The members that stay with the leader; null if the others would be no quorum. */
  #choose(leader: Node, dice: SimRandom): Set<Node> | null {
    const behind = new Set([leader]);
    if (!this.#isQuorum((node) => node !== leader)) return null;
    for (const node of [this.#lock.holder?.node, dice.pick(this.#cluster.nodes)]) {
      if (node && this.#isQuorum((other) => other !== node && !behind.has(other))) behind.add(node);
    }
    return behind;
  }

  *#cutOff(leader: Node, behind: ReadonlySet<Node>, dice: SimRandom): Story {
    const { world, nodes, syncLimit } = this.#cluster;
    const others = nodes.filter((node) => !behind.has(node));
    const next = (): Node | undefined => others.find(({ peer }) => peer?.server?.role === "leader");
    // Of two voters with an oracle, only the oracle's favourite may go on alone.
    const isTimed = leader.peer instanceof Peer && this.#cluster.voters.length > 2 &&
      this.#isQuorum((node) => !behind.has(node) && node.peer instanceof Peer);
    // A stall may already outlast the patience of a client with a short session.
    const expecting = this.#clients.filter((client) => client.expectsAnswers);
    for (const client of expecting) client.expectsAnswers = false;
    if (leader.peer instanceof Peer && dice.oneIn(2)) yield* this.#beginFits(leader, dice);
    const limitMs = syncLimit * this.#tickMs + ELECTED_WITHIN;
    // The lock is free by then.
    const end = world.now + (syncLimit + SHORT_SESSION_TICKS + 2) * this.#tickMs;
    this.#part(behind, others);
    // A member that restarts knows nothing of the old leader, and may be the next leader.
    const restarted = dice.pick(["nobody", "a voter", "the new leader"]);
    if (restarted === "a voter") this.#restart(dice.pick(others));
    yield* until(() => next() !== undefined, limitMs);
    if (next() !== undefined) world.count("silent leader: replaced");
    else if (isTimed && restarted !== "a voter" && this.#cluster.files === null) {
      this.#violation(`${leader.name} was silent, and not replaced within ${limitMs} ms`);
    }
    yield dice.below(this.#tickMs);
    if (restarted === "the new leader") this.#restart(next());
    yield* until(() => !this.#lock.isSound(), end - world.now);
    this.endFits();
    this.#cluster.internet.healAll();
    for (const client of expecting) client.expectsAnswers = true;
    yield* until(() => this.#isCalm(), 10 * this.#tickMs);
  }

  /** Packets of the followers may wait in its sockets when the cut comes. */
  *#beginFits({ proc }: Node, dice: SimRandom): Story {
    if (proc === null) return;
    this.#cluster.world.count("silent leader: in fits");
    const stallMs = this.#tickMs * dice.pick([0.8, 1.2, 1.6]);
    this.#endFits = runInFits(proc, { stallMs, runMs: this.#tickMs / 10 });
    yield dice.below(stallMs);
  }

  #restart(node: Node | undefined): void {
    if (node === undefined || this.#isQuorum((other) => other === node)) return;
    node.crash();
    node.start();
  }

  /** Each client stays on the side of its member. */
  #part(behind: ReadonlySet<Node>, others: readonly Node[]): void {
    const { internet } = this.#cluster;
    for (const { host } of behind) {
      for (const other of others) {
        internet.cut(host, other.host);
        internet.cut(other.host, host);
      }
    }
    const refused = this.#clients.flatMap((client) => {
      const isRival = this.#lock.competes(client) && client !== this.#lock.holder;
      const stays = !isRival && client.node !== null && behind.has(client.node);
      return [...stays ? others : behind].map(({ host }) => [client.host, host] as const);
    });
    for (const [client, host] of refused) internet.separate(client, host);
  }

  #isQuorum(counts: (node: Node) => boolean): boolean {
    const { voters, isQuorum, files } = this.#cluster;
    const sids = voters.filter(counts).map(({ sid }) => sid);
    return files === null ? isQuorum(sids) : 2 * sids.length > voters.length;
  }
}
