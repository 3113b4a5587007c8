// Days on which one thing goes wrong in an ensemble that was sound, with clients of every library
// (habits.ts). The stories only cause the trouble. answer_check.ts judges how long the clients wait,
// and lock.ts and session_judge.ts that none of them believes in its lock for too long.

import type { Millis } from "../base/time.ts";
import { Peer } from "../server/peer/peer.ts";
import type { Cluster, Node } from "./cluster.ts";
import { type Habit, HABITS, NOTICING_HABITS, OUR_HABIT } from "./habits.ts";
import { EPHEMERAL, Lock } from "./lock.ts";
import { type Story, until } from "./story.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

export const BAD_DAYS = [
  "a slow flush",
  "a lagging learner",
  "a paused leader",
  "idle clients get events",
  "a reconnect while all disks stall",
  "a first ephemeral as its member is cut off",
  "a first ephemeral as its client is cut off",
] as const;
export type BadDay = (typeof BAD_DAYS)[number];

/** Short sessions have the least time to spare. */
const TIMEOUT_TICKS = [2, 2, 3, 4, 6, 10, 15];
/** The trouble of the day before must be over, also in the eyes of answer_check.ts. */
const REST_TICKS = 3;
/** For an election, and a slow copy of the tree. */
const RECOVERY_MS: Millis = 60_000;

export interface BadDayOptions {
  /** Starts a client that only pings, and connects to that member. */
  newClient(timeoutMs: Millis, habit: Habit, home: Node): SimClient;
  violation(what: string): void;
}

export class BadDays {
  readonly #cluster: Cluster;
  readonly #options: BadDayOptions;
  readonly #dice: SimRandom;
  /** The clients of the present day, and their timeout. */
  #clients: SimClient[] = [];
  #timeoutMs: Millis = 0;

  constructor(cluster: Cluster, options: BadDayOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#dice = cluster.world.random("bad days");
  }

  *story(day: BadDay): Story {
    const { world, tickMs } = this.#cluster;
    yield* until(() => this.#running.every(({ peer }) => peer?.server), RECOVERY_MS);
    yield REST_TICKS * tickMs;
    if (this.#zkpeers.length === 0) return;
    this.#timeoutMs = this.#dice.pick(TIMEOUT_TICKS) * tickMs;
    world.note("world", day, { timeoutMs: this.#timeoutMs });
    yield* this.#trouble(day);
    for (const client of this.#clients.splice(0)) client.quit();
  }

  #trouble(day: BadDay): Story {
    switch (day) {
      case "a slow flush":
        return this.#slowFlush();
      case "a lagging learner":
        return this.#laggingLearner();
      case "a paused leader":
        return this.#pausedLeader();
      case "idle clients get events":
        return this.#idleEvents();
      case "a reconnect while all disks stall":
        return this.#reconnectInStall();
      case "a first ephemeral as its member is cut off":
        return this.#firstEphemeral("member");
      case "a first ephemeral as its client is cut off":
        return this.#firstEphemeral("client");
    }
  }

  // ---- days on which no client may be worse off than on Java --------------------------------------

  /** The read before each write lets a client wait for all of the flush. */
  *#slowFlush(): Story {
    const clients = yield* this.#gather(this.#zkpeers, 3 / 4);
    for (const client of clients) readOnce(client);
    yield* until(() => clients.every(({ session }) => session.pending === 0));
    const release = this.#stallDisks();
    for (const client of clients) client.write();
    this.#count("a slow flush");
    yield this.#timeoutMs / 2;
    release();
    yield this.#timeoutMs / 2;
  }

  /** The lag grows slowly, so the learner hears its leader all the time, and stays in its role. */
  *#laggingLearner(): Story {
    const { internet, tickMs } = this.#cluster;
    if (this.#learners.length === 0) return;
    const observers = this.#learners.filter(({ isObserver }) => isObserver);
    const learner = this.#dice.pick(observers.length > 0 ? observers : this.#learners);
    const clients = yield* this.#gather([learner], 1 / 4);
    const writer = yield* this.#newWriter(this.#cluster.leader() ?? learner);
    for (const client of clients) if (this.#dice.oneIn(2)) client.watchWrites();
    this.#count("a lagging learner");
    for (let lagMs = 0; lagMs < this.#timeoutMs; lagMs += tickMs / 4) {
      for (const { host } of this.#running) internet.lags.set(`${host}>${learner.host}`, lagMs);
      if (this.#dice.oneIn(3)) writer.write();
      yield* this.#readFor(clients, tickMs / 2);
    }
    internet.lags.clear();
    yield* this.#readFor(clients, this.#timeoutMs);
  }

  *#pausedLeader(): Story {
    const { tickMs, syncLimit } = this.#cluster;
    if (this.#learners.length === 0) return;
    const clients = yield* this.#gather(this.#learners, 1 / 4);
    const leader = this.#cluster.leader();
    leader?.pause();
    this.#count("a paused leader");
    yield* this.#readFor(clients, this.#dice.pick([1 / 2, 1]) * (syncLimit - 3 / 4) * tickMs);
    leader?.resume();
    yield* this.#readFor(clients, tickMs);
  }

  /** Events come alone or in pairs, because the first puts off the ping of some libraries. */
  *#idleEvents(): Story {
    const clients = yield* this.#gather(this.#zkpeers, 3 / 4);
    const writer = yield* this.#newWriter(this.#dice.pick(this.#running));
    for (const client of clients) client.watchWrites();
    this.#count("idle clients get events");
    for (let i = 0; i < 3; i++) {
      yield this.#timeoutMs / 3 + this.#dice.below(this.#timeoutMs / 2);
      writer.writeWatched();
      yield this.#dice.below(this.#timeoutMs / 3);
      if (this.#dice.oneIn(2)) writer.writeWatched();
    }
    yield this.#timeoutMs / 2;
  }

  /** A stall beyond syncLimit would end the roles, also on Java. */
  *#reconnectInStall(): Story {
    const { world, tickMs, syncLimit } = this.#cluster;
    const clients = yield* this.#gather(this.#running, 1 / 2);
    // These set their watches again, and their pings are behind that request.
    for (const client of clients) if (this.#dice.oneIn(2)) client.watchWrites();
    yield* until(() => clients.every(({ session }) => session.pending === 0));
    const release = this.#stallDisks();
    for (const client of clients) {
      client.home = this.#dice.pick(this.#zkpeers);
      client.move();
    }
    this.#count("a reconnect while all disks stall");
    const end = world.now + Math.min(5 / 4 * this.#timeoutMs, (syncLimit - 1 / 2) * tickMs);
    yield* until(() => clients.every(({ isConnected }) => isConnected), end - world.now);
    // A read waits for the move, and some libraries do not ping meanwhile.
    for (const client of clients) if (this.#dice.oneIn(3)) readOnce(client);
    yield Math.max(0, end - world.now);
    release();
    yield this.#timeoutMs;
  }

  // ---- days on which a lock must not get a second holder ------------------------------------------

  /**
   * Until its create is applied, the session needs no lease. So the create is sent just before the
   * cut, and its reply may be ready only when the session has little time left.
   */
  *#firstEphemeral(cutOff: "member" | "client"): Story {
    const { world, internet, tickMs, syncLimit } = this.#cluster;
    const [dice, timeoutMs] = [this.#dice, this.#timeoutMs];
    const member = dice.pick(this.#zkpeers);
    const others = this.#running.filter((node) => node !== member);
    if (cutOff === "member" && others.length === 0) return;
    const holders = NOTICING_HABITS.map((habit) => this.#newClient(habit, member));
    const rival = yield* this.#newWriter(cutOff === "member" ? dice.pick(others) : member);
    yield* until(() => holders.every(({ isConnected }) => isConnected));
    for (const holder of holders) if (dice.oneIn(2)) holder.watchWrites();
    yield tickMs + dice.below(timeoutMs);

    const locks = holders.map((holder) => this.#newLock(holder));
    const release = dice.oneIn(3) ? () => {} : this.#stallDisks();
    holders.forEach((holder, i) => locks[i].take(holder));
    yield dice.below(dice.pick([5, 15, 30]));
    const [near, far] = cutOff === "member" ? [[member], others] : [holders, [member]];
    const cut = (from: readonly Host[], to: readonly Host[]): void =>
      from.forEach((a) => to.forEach((b) => internet.cut(a.host, b.host)));
    cut(near, far);
    this.#count(`a first ephemeral as its ${cutOff} is cut off`);
    yield dice.below(timeoutMs * 2 / 3);
    release();
    yield dice.below(30);
    if (dice.oneIn(2)) cut(far, near);

    for (const lock of locks) lock.compete(rival);
    // By then another leader has been elected if need be, and has let the sessions expire.
    const end = world.now + (syncLimit + 2) * tickMs + 2 * timeoutMs;
    const isOver = (): boolean => locks.every((lock) => lock.holder === rival || !lock.isSound());
    while (world.now < end && !isOver()) {
      rival.writeWatched();
      yield dice.below(timeoutMs / 2);
    }
    if (isOver()) world.count("bad day: a rival has got the locks");
    for (const lock of locks) lock.isStopped = true;
    internet.healAll();
  }

  #newLock({ number }: SimClient): Lock {
    const { violation } = this.#options;
    const lock = new Lock(this.#cluster.world, `/lock${number}`, this.#timeoutMs, violation);
    lock.isKept = true;
    return lock;
  }

  // ---- what the days share ------------------------------------------------------------------------

  /** After a forced change of members, some stay down. */
  get #running(): Node[] {
    return this.#cluster.nodes.filter(({ isUp }) => isUp);
  }

  get #zkpeers(): Node[] {
    return this.#running.filter(({ peer }) => peer instanceof Peer);
  }

  get #learners(): Node[] {
    return this.#zkpeers.filter(({ roleName }) =>
      roleName === "following" || roleName === "observing"
    );
  }

  #count(day: BadDay): void {
    this.#cluster.world.count(`bad day: ${day}`);
  }

  #newClient(habit: Habit, home: Node): SimClient {
    const client = this.#options.newClient(this.#timeoutMs, habit, home);
    this.#cluster.world.note(`c${client.number}`, "starts", { as: habit.name, at: home.name });
    this.#clients.push(client);
    return client;
  }

  *#newWriter(home: Node): Story<SimClient> {
    const writer = this.#newClient(OUR_HABIT, home);
    yield* until(() => writer.isConnected);
    return writer;
  }

  /** Connects one client of each library. About that share of them get an ephemeral. */
  *#gather(homes: readonly Node[], holderShare: number): Story<SimClient[]> {
    const clients = HABITS.map((habit) => this.#newClient(habit, this.#dice.pick(homes)));
    yield* until(() => clients.every(({ isConnected }) => isConnected));
    for (const client of clients) {
      if (this.#dice.below(100) >= 100 * holderShare || !client.isConnected) continue;
      client.create(`/held${client.number}`, EPHEMERAL, () => {});
    }
    yield this.#cluster.tickMs / 2 + this.#dice.below(this.#timeoutMs / 2);
    return clients;
  }

  /** Some of the clients read now and then, and the others only ping. */
  *#readFor(clients: readonly SimClient[], ms: Millis): Story {
    const stepMs = this.#cluster.tickMs / 4;
    for (let leftMs = ms; leftMs > 0; leftMs -= stepMs) {
      for (const client of clients) if (this.#dice.oneIn(8)) readOnce(client);
      yield Math.min(stepMs, leftMs);
    }
  }

  /** Returns the repair. */
  #stallDisks(): () => void {
    const disks = this.#running.map(({ storage }) => storage);
    for (const disk of disks) disk.hold();
    return () => disks.forEach((disk) => disk.release());
  }
}

interface Host {
  readonly host: string;
}

function readOnce(client: SimClient): void {
  if (client.isConnected) client.read("/r0", () => {});
}
