// Changes of the leader while requests are under way, and the rare moments in which it is dangerous
// to keep a client: its member is cut off, or it has moved and its member cannot see that. These have
// their own stream of random numbers, so a run without them does not change.

import type { SessionId } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { Peer } from "../server/peer/peer.ts";
import { expiryRequest } from "../server/requests/request.ts";
import { lateWrite } from "./client_faults.ts";
import type { Cluster, Node } from "./cluster.ts";
import { valueAt } from "./script_end.ts";
import type { SilentLeader } from "./silent_leader.ts";
import { LOOK_EVERY, type Story, until } from "./story.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

/** Number of the first change among the faults that can be left out. */
export const FIRST_CHANGE = 300_000;
/** Mean wait between two changes, in ticks. */
const CHANGE_TICKS = 4;
/** The longest time for a message or a reset to arrive. */
const SLACK: Millis = 500;

export interface LeaderChangeOptions {
  readonly tickMs: Millis;
  readonly timeoutMs: Millis;
  /** No other fault pauses a member, cuts its links, or repairs those that are cut here. */
  readonly isGentle: boolean;
  /** Null: that story is not told. */
  readonly silent: SilentLeader | null;
  readonly skip: ReadonlySet<number>;
  /** Some changes come while a proxy keeps a write. */
  readonly hasLateWrites: boolean;
  /** The run is about to end this session, whatever its client does. */
  ending(session: SessionId): void;
  violation(what: string): void;
}

export class LeaderChanges {
  isStopped = false;
  count = 0;
  readonly #cluster: Cluster;
  readonly #clients: readonly SimClient[];
  readonly #options: LeaderChangeOptions;
  readonly #random: SimRandom;

  constructor(cluster: Cluster, clients: readonly SimClient[], options: LeaderChangeOptions) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#options = options;
    this.#random = cluster.world.random("leader changes");
  }

  start(): void {
    const stories = this.#all();
    const goOn = (): void => {
      if (!this.isStopped) this.#cluster.world.after(stories.next().value, goOn);
    };
    goOn();
  }

  *#all(): Story<never> {
    for (;;) {
      yield this.#random.below(2 * CHANGE_TICKS * this.#options.tickMs);
      const number = FIRST_CHANGE + this.count++;
      const dice = this.#cluster.world.random(`leader change ${number}`);
      if (this.#options.skip.has(number)) continue;
      const { silent } = this.#options;
      if (silent !== null && dice.oneIn(3)) {
        yield* silent.story(dice);
        continue;
      }
      if (this.#options.hasLateWrites && dice.oneIn(4)) {
        this.#cluster.world.count("leader change: before a late write");
        yield* lateWrite(this.#cluster, dice.pick(this.#clients), dice, this.#replaceLeader(dice));
        continue;
      }
      const kind = dice.pick(["end", "end", "step down", "step down", "cut off", "move", "move"]);
      this.#cluster.world.count(`leader change: ${kind}`);
      if (kind === "end") yield* this.#endLeader(dice);
      else if (kind === "step down") yield* this.#stepDown(dice);
      else if (kind === "cut off") yield* this.#cutOff(dice);
      else yield* this.#moveUnseen(dice);
      if (this.#options.isGentle) yield* this.#countsReturnToZero();
    }
  }

  /** A request that is counted for ever would take its share of the limits for ever. */
  *#countsReturnToZero(): Story {
    const { nodes } = this.#cluster;
    yield* until(() => nodes.every(({ peer }) => peer === null || peer.server !== null));
    for (const node of nodes) {
      const server = node.peer?.server ?? null;
      const isBusy = (): boolean =>
        node.peer?.server === server && (server?.inspection.outstanding ?? 0) > 0;
      yield* until(() => !isBusy());
      if (isBusy()) this.#options.violation(`${node.name} always counts requests under way`);
    }
  }

  /** All clients send requests, and these get some part of their way. */
  *#bursts(dice: SimRandom): Story {
    for (const client of this.#clients) client.burst();
    yield dice.below(dice.pick([3, 10, 30]));
  }

  *#endLeader(dice: SimRandom): Story {
    if (dice.oneIn(4)) this.#expire(dice.pick(this.#clients));
    yield* this.#bursts(dice);
    const leader = this.#cluster.leader();
    if (leader === null) return;
    if (dice.oneIn(3)) leader.stop();
    else leader.crash();
    yield dice.below(4 * this.#options.tickMs);
    if (!leader.isUp) leader.start();
  }

  /** The leader ends a session whose client is connected. */
  #expire({ session }: SimClient): void {
    const { proc, peer } = this.#cluster.leader() ?? {};
    if (!peer?.tree?.sessions.has(session.id)) return;
    this.#options.ending(session.id);
    proc?.run(() => peer.server?.backend.submit(expiryRequest(session.id, { name: "expiry" })));
  }

  *#stepDown(dice: SimRandom): Story {
    const leader = this.#cluster.leader();
    const member = leader?.peer instanceof Peer ? leader.peer.ensemble : null;
    if (leader === null || member === null) return;
    const successor = dice.oneIn(2) ? null : dice.pick(this.#cluster.nodes).sid;
    let isOver = false;
    leader.proc?.run(() => member.stepDown.ask(successor, () => isOver = true));
    for (let i = 0; i < 3 && !isOver; i++) yield* this.#bursts(dice);
  }

  /** The leader lives on, and would expire the sessions of clients that wait too long. */
  *#cutOff(dice: SimRandom): Story {
    const { timeoutMs, isGentle, violation } = this.#options;
    const node = dice.pick(this.#cluster.nodes);
    if (!(node.peer instanceof Peer) || node.roleName === "leading") return;
    const server = node.peer.server;
    if (server?.role === "standalone") return;
    const rejoin = this.#isolate(node);
    yield timeoutMs / 4 + SLACK;
    // With its oracle, a member may lead alone.
    const isStuck = server !== null && node.peer?.server?.role !== "leader" &&
      this.#clients.some((client) => client.server === server);
    if (isGentle && isStuck) violation(`${node.name} is cut off, and still has its clients`);
    yield dice.below(timeoutMs);
    rejoin();
  }

  /**
   * A member is cut off with requests of a client. The client goes on elsewhere, and its member
   * does not see it leave. The leader changes before that, after it, or both. Then the member comes
   * back.
   */
  *#moveUnseen(dice: SimRandom): Story {
    const { internet } = this.#cluster;
    const client = dice.pick(this.#clients);
    const { node, server, session } = client;
    if (node === null || !(node.peer instanceof Peer) || node.roleName === "leading") return;
    const [order, epoch] = [dice.pick(["before", "after", "both"]), node.currentEpoch];
    const rejoin = this.#isolate(node);
    const marker = `/late${this.count}`;
    client.create(marker, 0, () => {});
    client.burst();
    client.isQuiet = true;
    yield 2 * LOOK_EVERY;
    internet.cut(client.host, node.host);
    if (order !== "after") yield* this.#restartLeader();
    client.move();
    yield* until(() => client.server !== null && client.server !== server);
    let wasAbsent = false;
    const isLater = (client.node?.currentEpoch ?? 0n) > (epoch ?? 0n);
    // A Java server promises nothing about a write that may still reach the same leader.
    const isPromised = client.isAtZkpeer;
    if (!(isPromised || isLater) || dice.oneIn(3)) client.burst();
    else client.syncAndRead(marker, (found) => wasAbsent = found === "absent");
    yield* until(() => client.session.pending === 0);
    const wasMissed = wasAbsent && client.session === session &&
      (isPromised || node.currentEpoch === epoch);
    if (order !== "before") yield* this.#restartLeader();
    const isHeld = node.peer instanceof Peer && node.peer.hold.server !== null;
    if (wasMissed && isHeld) this.#cluster.world.count("leader change: a held write was missed");
    rejoin();
    yield* until(() => (node.peer?.server ?? null) !== null);
    yield SLACK;
    internet.heal(client.host, node.host);
    client.isQuiet = false;
    const leader = this.#cluster.leader();
    if (!wasMissed || leader === null || valueAt(leader, marker) === null) return;
    this.#options.violation(`${marker} was created after its client had synced and not found it`);
  }

  /** Ends when all members serve again, or somewhere in the election. */
  *#replaceLeader(dice: SimRandom): Story {
    const leader = this.#cluster.leader();
    leader?.crash();
    leader?.start();
    if (dice.oneIn(3)) yield dice.below(300);
    else yield* until(() => this.#cluster.nodes.every(({ peer }) => peer?.server));
  }

  *#restartLeader(): Story {
    const leader = this.#cluster.leader();
    leader?.crash();
    leader?.start();
    yield* until(() => this.#cluster.leader() !== null);
  }

  /** Resets the links of a member to all others, and refuses new ones. Returns the repair. */
  #isolate({ host }: Node): () => void {
    const { internet, nodes } = this.#cluster;
    const others = nodes.map((other) => other.host).filter((other) => other !== host);
    for (const other of others) internet.separate(host, other);
    return () => others.forEach((other) => internet.join(host, other));
  }
}
