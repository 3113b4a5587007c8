// A program with one session of a library. It acts a role (roles.ts), repeats what fails, and notes
// what it is told and when. It stops when it is told that its session has expired.

import { setTimeout as wait } from "node:timers/promises";
import type { Ask, Driver, State, Verb } from "./driver.ts";
import { changesMsOf, type Role } from "./roles.ts";
import { changePath, DATA, type Stage } from "./stage.ts";
import type { Cell, Figures } from "./figures.ts";

/** The pause between two requests, as a share of the timeout. */
const PAUSE_SHARE = 1 / 12;
const RETRY_MS = 100;

export class Program {
  readonly #role: Role;
  readonly #timeoutMs: number;
  readonly #changesMs: readonly number[];
  readonly #stage: Stage;
  readonly #lock: string;
  readonly #ask: Ask;
  readonly #states: { readonly state: State; readonly at: number }[] = [];
  readonly #eventsAt = new Map<string, number>();
  readonly #requests: { readonly askedAt: number; answeredAt: number | null }[] = [];
  readonly #connected: Promise<void>;
  #heldAt: number | null = null;
  #isOver = false;

  constructor({ role, place, timeoutMs }: Cell, driver: Driver, stage: Stage) {
    this.#role = role;
    this.#timeoutMs = timeoutMs;
    this.#changesMs = changesMsOf(role, timeoutMs);
    this.#stage = stage;
    this.#lock = stage.rival.newLock();
    let connected: () => void;
    this.#connected = new Promise((done) => connected = done);
    this.#ask = driver.open(stage.addressOf(place), timeoutMs, {
      state: (state) => {
        if (this.#isOver || state === (this.#states.at(-1)?.state ?? "disconnected")) return;
        this.#states.push({ state, at: performance.now() });
        if (state === "connected") connected();
        if (state === "expired") this.#isOver = true;
      },
      event: (path) => {
        if (this.#isOver) return;
        this.#eventsAt.set(path, performance.now());
        if (!role.isPassive) this.#insist("read", path);
      },
    });
  }

  /** Resolves to whether it has its session, its watches and its early lock. */
  async prepare(): Promise<boolean> {
    await this.#connected;
    const results = [];
    for (const ms of this.#changesMs) results.push(await this.#ask("watch", changePath(ms)));
    if (this.#role.takes === "early") results.push(await this.#take());
    return !results.includes(false);
  }

  read(): Promise<boolean> {
    return this.#ask("read", DATA);
  }

  /** Its last request before the day. Resolves to whether all has gone well so far. */
  async lineUp(): Promise<boolean> {
    const isOk = await (this.#role.takes === "last" ? this.#take() : this.read());
    return isOk && this.#states.length === 1;
  }

  async act(): Promise<void> {
    const { takes, repeats, isBusy } = this.#role;
    if (takes === "first") await this.#take();
    while (repeats !== undefined && !this.#isOver) {
      if (isBusy) this.#ask(repeats, DATA);
      else await this.#insist(repeats, DATA);
      await wait(PAUSE_SHARE * this.#timeoutMs);
    }
  }

  stop(): void {
    this.#isOver = true;
  }

  /** What has happened between these times. */
  figures(start: number, end: number): Figures {
    const losses = this.#states.filter((_, at) => this.#states[at - 1]?.state === "connected");
    const takenAt = this.#stage.rival.takenAt(this.#lock);
    const waits = this.#requests.map(({ askedAt, answeredAt }) => (answeredAt ?? end) - askedAt);
    return {
      states: this.#states.slice(1).map(({ state, at }) => ({ state, afterMs: at - start })),
      disconnects: losses.length,
      isExpired: this.#states.at(-1)?.state === "expired",
      longestWaitMs: Math.max(0, ...waits),
      eventDelaysMs: this.#changesMs.map((ms) =>
        (this.#eventsAt.get(changePath(ms)) ?? Infinity) - start - ms
      ),
      hasHeld: this.#heldAt !== null,
      lockFreeAfterMs: takenAt - start,
      twoHoldersMs: this.#connectedMs(Math.max(takenAt, this.#heldAt ?? Infinity), end),
    };
  }

  /** For how much of this time the library has said that it is connected. */
  #connectedMs(from: number, to: number): number {
    return this.#states.reduce((sum, { state, at }, index) => {
      const until = this.#states[index + 1]?.at ?? to;
      return state === "connected" ? sum + Math.max(0, until - Math.max(at, from)) : sum;
    }, 0);
  }

  /** One attempt only: after a second one, the program could not tell whose the znode is. */
  async #take(): Promise<boolean> {
    if (!await this.#ask("take", this.#lock)) return false;
    this.#heldAt = performance.now();
    this.#stage.rival.want(this.#lock);
    return true;
  }

  /** Libraries differ in whether a request survives a disconnect, so a wait ends with a success. */
  async #insist(verb: Verb, path: string): Promise<void> {
    const request = { askedAt: performance.now(), answeredAt: null };
    this.#requests.push(request);
    while (!this.#isOver && !await this.#ask(verb, path)) await wait(RETRY_MS);
    if (!this.#isOver) request.answeredAt = performance.now();
  }
}
