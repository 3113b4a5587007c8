// Faults between a client and its server: a reset that only the client sees, bytes that a proxy delivers
// late, a move while a write is under way, and cuts in one or both directions. They have their own
// stream of random numbers, so a run without them does not change.

import type { Millis } from "../base/time.ts";
import type { Cluster, Node } from "./cluster.ts";
import { GOOD_DISK } from "./disk.ts";
import { type Story, until } from "./story.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

/** The numbers of these faults, for `--skip`. */
export const FIRST_CLIENT_FAULT = 500_000;
/** Mean wait between two of them. */
const EVERY_TICKS = 2;

const KINDS = [
  "a late write",
  "a move during a slow flush",
  "a move while the member's packets wait",
  "the client is cut off",
  "its member is cut off",
] as const;

export class ClientFaults {
  isStopped = false;
  /** Faults drawn so far. */
  count = 0;
  readonly #cluster: Cluster;
  readonly #clients: readonly SimClient[];
  readonly #tickMs: Millis;
  readonly #skip: Pick<ReadonlySet<number>, "has">;

  constructor(
    cluster: Cluster,
    clients: readonly SimClient[],
    tickMs: Millis,
    skip: Pick<ReadonlySet<number>, "has">,
  ) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#tickMs = tickMs;
    this.#skip = skip;
  }

  start(): void {
    const { world } = this.#cluster;
    const stories = this.#all();
    const goOn = (): void => {
      if (!this.isStopped) world.after(stories.next().value, goOn);
    };
    if (this.#clients.length > 0) goOn();
  }

  *#all(): Story<never> {
    const { world } = this.#cluster;
    for (;;) {
      yield world.random("client faults").below(2 * EVERY_TICKS * this.#tickMs);
      const number = FIRST_CLIENT_FAULT + this.count++;
      const dice = world.random(`client fault ${number}`);
      const [kind, client] = [dice.pick(KINDS), dice.pick(this.#clients)];
      if (this.#skip.has(number) || !client.isConnected) continue;
      world.note(`c${client.number}`, kind, { number, server: client.serverHost });
      world.count(`client fault: ${kind}`);
      yield* this.#story(kind, client, dice);
    }
  }

  *#story(kind: (typeof KINDS)[number], client: SimClient, dice: SimRandom): Story {
    const { nodes } = this.#cluster;
    const server = client.serverHost;
    const others = nodes.map(({ host }) => host).filter((host) => host !== server);
    switch (kind) {
      case "a late write":
        return yield* lateWrite(this.#cluster, client, dice, this.#wait(dice));
      case "a move during a slow flush":
        return yield* this.#slowFlush(client, dice);
      case "a move while the member's packets wait": {
        const heal = this.#cut(server, others, dice);
        yield* moveDuringWrite(this.#cluster, client, dice);
        yield* this.#wait(dice);
        return heal();
      }
      case "the client is cut off":
        return yield* this.#cutClient(client, dice);
      case "its member is cut off": {
        const heal = this.#cut(server, others, dice);
        yield dice.below(2 * client.session.timeoutMs);
        return heal();
      }
    }
  }

  /** Events may still reach a client that its server no longer hears. */
  *#cutClient(client: SimClient, dice: SimRandom): Story {
    const { timeoutMs } = client.session;
    if (dice.oneIn(2)) client.watchWrites();
    yield 50;
    const heal = this.#cut(client.serverHost, [client.host], dice);
    const writer = dice.pick(this.#clients);
    for (let left = dice.below(16); left > 0; left--) {
      if (writer !== client) writer.write();
      yield timeoutMs / 8;
    }
    heal();
  }

  *#wait(dice: SimRandom): Story {
    yield dice.below(dice.pick([20, 300, 2 * this.#tickMs]));
  }

  *#slowFlush(client: SimClient, dice: SimRandom): Story {
    const slow = { ...GOOD_DISK, slowOneIn: 1, flushSlow: dice.pick([30, 100, this.#tickMs / 2]) };
    const withHealth = (health: object): Node[] =>
      this.#cluster.nodes.filter(({ storage }) => storage.health === health);
    for (const node of withHealth(GOOD_DISK)) node.health = slow;
    yield* moveDuringWrite(this.#cluster, client, dice);
    yield 2 * slow.flushSlow;
    for (const node of withHealth(slow)) node.health = GOOD_DISK;
  }

  /** Cuts one direction between a host and the others, or both. Returns the repair. */
  #cut(host: string, others: readonly string[], dice: SimRandom): () => void {
    const { internet } = this.#cluster;
    const way = dice.pick(["out", "in", "both"]);
    const pairs = others.flatMap((other) => [
      ...way === "in" ? [] : [[host, other]],
      ...way === "out" ? [] : [[other, host]],
    ]);
    for (const [from, to] of pairs) internet.cut(from, to);
    return () => pairs.forEach(([from, to]) => internet.heal(from, to));
  }
}

/**
 * A proxy keeps the writes of a client, and resets only the client's side. The client moves and reads.
 * After `meanwhile`, the proxy delivers the writes, and closes the server's side much later.
 */
export function* lateWrite(
  { internet }: Cluster,
  client: SimClient,
  dice: SimRandom,
  meanwhile: Story,
): Story {
  const deliver = internet.delayFrom(client.host);
  client.write();
  yield 1;
  client.moveAndRead();
  // A later write of the session would show the server that its client has moved.
  client.isQuiet = !dice.oneIn(4);
  yield* until(() => client.isConnected && client.session.pending === 0);
  yield* meanwhile;
  deliver();
  yield dice.below(500);
  client.isQuiet = false;
}

/** A write gets some part of its way. The old server may see the client leave, or not. */
function* moveDuringWrite({ internet }: Cluster, client: SimClient, dice: SimRandom): Story {
  client.write();
  yield 1 + dice.below(10);
  const showClose = dice.oneIn(2) ? internet.delayFrom(client.host) : null;
  client.moveAndRead();
  yield dice.below(100);
  showClose?.();
}
