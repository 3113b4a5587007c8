// A server or an ensemble that obeys a test: the orders, and what a test can see. Each order
// changes the world around the servers and then waits until the servers have reacted. The servers
// themselves do not know that they are tested.

import { type Address, addressText } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import { hex, parseId, type SessionId } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { HostClock } from "../host/clock.ts";
import { HostHttp } from "../host/net/http.ts";
import type { Closable } from "../ports.ts";
import { expiryRequest, LOCAL } from "../server/requests/request.ts";
import { answer } from "./control.ts";
import { removeFolder } from "./folder.ts";
import type { Surroundings, TestMember } from "./member.ts";
import { haveReacted } from "./reaction.ts";
import type { Cut, Obeyed, Orders, TestbedConnection, TestbedState } from "./orders.ts";

/** How long the servers may take to react. An election on a busy machine takes seconds. */
const EFFECT_WITHIN: Millis = 120_000;
const LOOK_EVERY: Millis = 5;
/** Longest move of the time: ten years. */
const FORWARD_MAX: Millis = 3652 * 24 * 3_600_000;
const SLOW_MAX: Millis = 3_600_000;
/** Servers in one process exchange a ping and its answer in this time. */
const PING_TAKES: Millis = 2;
const PING_LOOKS_MAX = 100;
/** A connection for orders without traffic is closed after this time. */
const IDLE_MS: Millis = 60_000;
/** How long the sender of the order `end` can read the answer. */
const LAST_ANSWER_MS: Millis = 500;

export class Testbed implements Orders {
  readonly members: readonly TestMember[];
  readonly connectString: string;
  readonly ended: Promise<void>;
  readonly #around: Surroundings;
  /** Settles when the last order is obeyed: orders are obeyed one after another. */
  #last: Promise<unknown> = Promise.resolve();
  #stopped: Promise<void> | null = null;
  #tellEnd: () => void = () => {};
  readonly #controls: Closable[] = [];
  /** An order over HTTP ends this testbed. */
  #isEndOrdered = false;

  constructor(members: readonly TestMember[], around: Surroundings) {
    this.members = members;
    this.connectString = members.map((member) => member.connectString).join(",");
    this.#around = around;
    this.ended = new Promise((done) => {
      this.#tellEnd = done;
    });
  }

  /** Stops all servers and removes their temporary folder. May be called again. */
  stop(): Promise<void> {
    return this.#stopped ??= this.#stop();
  }

  async #stop(): Promise<void> {
    const stops = this.members.map((member) => member.stop());
    await Promise.allSettled(stops);
    await removeFolder(this.#around.folder);
    this.#tellEnd();
    const close = (): void => {
      for (const control of this.#controls) control.close();
    };
    if (this.#isEndOrdered) {
      const clock = new HostClock();
      clock.wakeAt(clock.now().mono + LAST_ANSWER_MS, close);
    } else close();
    await Promise.all(stops); // a member may have failed to save its data
  }

  control(port = 0): Promise<string> {
    const at = { host: "127.0.0.1", port };
    const end = (): Promise<void> => {
      this.#isEndOrdered = true;
      return this.stop();
    };
    return new Promise((done, failed) => {
      const ready = (bound: Address | Fault): void => {
        if (bound instanceof Fault) failed(bound);
        else done(`http://${addressText(bound)}`);
      };
      this.#controls.push(
        new HostHttp().listen(at, (exchange) => answer(exchange, this, end), ready, {
          idleMs: IDLE_MS,
        }),
      );
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  // ---- what a test sees ---------------------------------------------------------------------------

  state(): TestbedState {
    const connections = this.members.flatMap(connectionsOf);
    return {
      connectString: this.connectString,
      leader: this.#leader?.number ?? null,
      members: this.members.map((member) => ({
        member: member.number,
        connectString: member.connectString,
        role: member.role,
        isDiskFull: member.isDiskFull,
        slowMs: member.clients.slowMs,
      })),
      sessions: Array.from(this.#sessions(), ([id, timeoutMs]) => {
        const session = hex(id);
        const own = connections.find((connection) => connection.session === session);
        return { session, timeoutMs, member: own?.member ?? null, client: own?.client ?? null };
      }),
      connections,
      aheadMs: this.#around.time.ahead.wall,
    };
  }

  get #running(): TestMember[] {
    return this.members.filter((member) => !member.isStopped);
  }

  get #leader(): TestMember | null {
    return this.members.find(({ role }) => role === "leader" || role === "standalone") ?? null;
  }

  /** The sessions that all members know, with their timeouts. */
  #sessions(): ReadonlyMap<SessionId, Millis> {
    const source = this.#leader ?? this.#running[0];
    return source?.peer.tree?.sessions ?? new Map();
  }

  // ---- orders -------------------------------------------------------------------------------------

  expire(session: SessionId | string): Promise<Obeyed> {
    return this.#obey(async () => {
      const id = idOf(session);
      const leader = this.#leader;
      if (leader === null) {
        throw refused("without a leader no session can expire", "send heal first");
      }
      if (!this.#sessions().has(id)) {
        const known = Array.from(this.#sessions().keys(), hex).join(", ");
        throw wrong(
          `there is no session ${hex(id)}`,
          known === "" ? "no client has a session" : `the sessions are ${known}`,
        );
      }
      leader.peer.server?.backend.submit(expiryRequest(id, LOCAL));
      leader.peer.busy();
      await this.#until(
        `all members have ended session ${hex(id)}`,
        () => this.#running.every(({ peer }) => peer.tree?.sessions.has(id) !== true),
      );
      return `session ${hex(id)} has expired`;
    });
  }

  cut(which: Cut = {}): Promise<Obeyed> {
    return this.#obey(() => {
      const { client } = which;
      const session = which.session === undefined ? null : hex(idOf(which.session));
      const members = this.#chosen(which.member);
      const all = members.flatMap(connectionsOf);
      const chosen = all.filter((each) =>
        (session === null || each.session === session) &&
        (client === undefined || each.client === client)
      );
      if (chosen.length === 0 && (session !== null || client !== undefined)) {
        const known = all.map((each) => `${each.client} (${each.session ?? "no session"})`);
        throw wrong(
          `no connection of ${session === null ? `client ${client}` : `session ${session}`}`,
          known.length === 0 ? "no client is connected" : `connected are ${known.join(", ")}`,
        );
      }
      for (const { member, client } of chosen) {
        this.members[member - 1].clients.from(client)?.cut();
      }
      const count = chosen.length === 1 ? "1 connection was" : `${chosen.length} connections were`;
      return Promise.resolve(`${count} cut`);
    });
  }

  slow(ms: Millis, member?: number): Promise<Obeyed> {
    return this.#obey(() => {
      checkMillis("ms", ms, SLOW_MAX);
      const members = this.#chosen(member);
      for (const { clients } of members) clients.slowMs = ms;
      return Promise.resolve(
        ms === 0
          ? `${namesOf(members)} answers at once again`
          : `${namesOf(members)} answers ${ms} ms later`,
      );
    });
  }

  loseLeader(): Promise<Obeyed> {
    return this.#obey(async () => {
      const leader = this.#leader;
      if (leader === null) throw refused("there is no leader to lose", "send heal first");
      await leader.stop();
      await this.#settle();
      return `member ${leader.number} led and is stopped; ${this.#leaderText()}`;
    });
  }

  stopMember(member?: number): Promise<Obeyed> {
    return this.#obey(async () => {
      const members = this.#chosen(member);
      await Promise.all(members.map((each) => each.stop()));
      await this.#settle();
      return `${namesOf(members)} is stopped; ${this.#leaderText()}`;
    });
  }

  startMember(member?: number): Promise<Obeyed> {
    return this.#obey(async () => {
      const members = this.#chosen(member);
      await this.#restart(members.filter((each) => each.isStopped));
      return `${namesOf(members)} runs; ${this.#leaderText()}`;
    });
  }

  restartMember(member?: number): Promise<Obeyed> {
    return this.#obey(async () => {
      const members = this.#chosen(member);
      await this.#restart(members);
      return `${namesOf(members)} has started again; ${this.#leaderText()}`;
    });
  }

  fillDisk(member?: number): Promise<Obeyed> {
    return this.#obey(async () => {
      const members = this.#chosen(member);
      for (const each of members) each.fillDisk();
      await this.#settle();
      return `the disk of ${namesOf(members)} is full; ${this.#leaderText()}`;
    });
  }

  goReadOnly(member?: number): Promise<Obeyed> {
    return this.#obey(async () => {
      if (this.members.length === 1) {
        throw refused(
          "a single server always has its quorum, so it never becomes read-only",
          "start an ensemble, as with --members 3",
        );
      }
      const members = this.#chosen(member);
      for (const { number } of members) this.#around.links.cutOff(number);
      await this.#restart(members);
      return `${namesOf(members)} is cut off and read-only; ${this.#leaderText()}`;
    });
  }

  forward(ms: Millis): Promise<Obeyed> {
    return this.#obey(async () => {
      checkMillis("ms", ms, FORWARD_MAX);
      const { time } = this.#around;
      // After the longest timer has rung, only the calendar matters.
      const ticking = Math.min(ms, this.#longestTimerMs());
      time.jump(ms - ticking);
      for (let left = ticking; left > 0;) {
        this.#checkNotStopped();
        const step = Math.min(left, this.#stepMs());
        time.forward(step);
        left -= step;
        for (const { member, client } of this.members.flatMap(connectionsOf)) {
          this.members[member - 1].clients.from(client)?.ping();
        }
        await this.#pause(this.members.length === 1 ? 0 : PING_TAKES);
        // On a busy machine, timers can ring many times before a socket is read.
        for (let looks = 0; looks < PING_LOOKS_MAX && this.#isPingUnderWay(); looks++) {
          await this.#pause(LOOK_EVERY);
        }
      }
      await this.#settle();
      return `the time has moved forward by ${ms} ms`;
    });
  }

  heal(): Promise<Obeyed> {
    return this.#obey(async () => {
      const { links } = this.#around;
      const broken = this.members.filter(({ number, isStopped }) =>
        isStopped || links.isCutOff(number)
      );
      for (const { number } of broken) links.mend(number);
      for (const member of this.members) {
        member.isDiskFull = false;
        member.clients.slowMs = 0;
      }
      await this.#restart(broken);
      return `everything works; ${this.#leaderText()}`;
    });
  }

  // ---- how orders are obeyed ----------------------------------------------------------------------

  #obey(order: () => Promise<string>): Promise<Obeyed> {
    const obeyed = this.#last.then(async () => {
      this.#checkNotStopped();
      const done = await order();
      return { done, ...this.state() };
    });
    this.#last = obeyed.catch(() => {});
    return obeyed;
  }

  #checkNotStopped(): void {
    if (this.#stopped !== null) throw refused("the testbed has ended", "start another");
  }

  #chosen(member: number | undefined): readonly TestMember[] {
    if (member === undefined) return this.members;
    const chosen = this.members.find(({ number }) => number === member);
    if (chosen !== undefined) return [chosen];
    const count = this.members.length;
    throw wrong(
      `there is no member ${member}`,
      count === 1 ? "the only one is 1" : `use 1 to ${count}`,
    );
  }

  /**
   * Starts members, after their end if they run, and waits until all servers have reacted. A member
   * that is cut off serves read-only clients, which need local sessions.
   */
  async #restart(members: readonly TestMember[]): Promise<void> {
    await Promise.all(members.map((member) => member.stop()));
    this.#checkNotStopped();
    const readOnly = { readOnlyModeEnabled: true, localSessionsEnabled: true };
    for (const member of members) {
      member.startAgain(this.#around.links.isCutOff(member.number) ? readOnly : {});
    }
    await this.#settle();
    const failed = members.find((member) => member.isStopped);
    if (failed === undefined) return;
    throw refused(`member ${failed.number} cannot start: ${failed.failure}`, "try start again");
  }

  #leaderText(): string {
    const leader = this.#leader;
    if (leader === null) return "there is no leader";
    return this.members.length === 1 ? "it serves" : `member ${leader.number} leads`;
  }

  /** Waits until the servers have reacted to an order. */
  #settle(): Promise<void> {
    return this.#until(
      "the servers have reacted",
      () => haveReacted(this.members, this.#around.links),
    );
  }

  /**
   * Within this time, sessions without a client expire and every server looks for expired nodes.
   */
  #longestTimerMs(): Millis {
    const { containerCheckIntervalMs } = this.members[0].peer.config;
    return 2 * Math.max(containerCheckIntervalMs, ...this.#sessions().values());
  }

  /**
   * How far the timers can move at once: sessions of connected clients must not expire, and members
   * must not lose each other.
   */
  #stepMs(): Millis {
    const timeouts = [...this.#sessions().values()];
    for (const { peer: { config } } of this.members) {
      if (config.mode === "quorum") timeouts.push(config.syncLimitTicks * config.tickTimeMs);
    }
    return Math.max(1, Math.floor(Math.min(FORWARD_MAX, ...timeouts) / 4));
  }

  /** Whether a member still waits for the round of pings that its leader begins every half tick. */
  #isPingUnderWay(): boolean {
    return this.members.filter(({ isStopped }) => !isStopped).some(({ peer }) => {
      const now = peer.newClock().now().mono;
      const provedAt = peer.server?.backend.provedAt?.(now) ?? now;
      return now - provedAt > peer.config.tickTimeMs / 2;
    });
  }

  async #until(what: string, isTrue: () => boolean): Promise<void> {
    const clock = new HostClock();
    const deadline = clock.now().mono + EFFECT_WITHIN;
    while (!isTrue()) {
      this.#checkNotStopped();
      if (clock.now().mono > deadline) {
        const roles = this.members.map(({ number, role }) => `member ${number} is ${role}`);
        throw new Fault("TIMEOUT", `after ${EFFECT_WITHIN} ms it is not true that ${what}`, {
          where: roles.join(", "),
          hint: "pass `note` or --log to see what the servers do",
        });
      }
      await this.#pause(LOOK_EVERY);
    }
  }

  #pause(ms: Millis): Promise<void> {
    const clock = new HostClock();
    return new Promise((done) => clock.wakeAt(clock.now().mono + ms, done));
  }
}

function connectionsOf(member: TestMember): TestbedConnection[] {
  const connections = member.isStopped ? [] : member.peer.server?.inspection.connections() ?? [];
  return Array.from(connections, ({ host, port, session }) => ({
    client: addressText({ host, port }),
    member: member.number,
    session: session === null ? null : hex(session.id),
  }));
}

function idOf(session: SessionId | string): SessionId {
  const id = typeof session === "bigint" ? session : parseId(session);
  if (id !== null) return id;
  throw wrong(`${session} is not a session id`, "write it as a number, or as 0x and hex digits");
}

function checkMillis(name: string, ms: Millis, max: Millis): void {
  if (Number.isInteger(ms) && ms >= 0 && ms <= max) return;
  throw wrong(`${name} is ${ms}`, `it must be a whole number from 0 to ${max}`);
}

const namesOf = (members: readonly TestMember[]): string =>
  members.length === 1 ? `member ${members[0].number}` : "every member";

/** The order itself is wrong. */
const wrong = (what: string, hint: string): Fault => new Fault("CONFIG", what, { hint });
/** The order makes no sense at the moment. */
const refused = (what: string, hint: string): Fault => new Fault("PROTOCOL", what, { hint });
