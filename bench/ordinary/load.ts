// The load of an ordinary day at one ensemble. 300 sessions send 500 requests a second in all, at
// random moments and whether earlier ones are answered or not. One in ten is a write, and a third of
// the reads leave a watch. Twice a second a session ends, and a new one creates an ephemeral znode.

import { setTimeout as wait } from "node:timers/promises";
import { burstOf, LoadConnection, noErrors, type Target } from "../support/load.ts";
import { createAsk, EPHEMERAL, getAsk, setAsk, times } from "../support/measures.ts";

export const RATE = 500;
const SESSIONS = 300;
const TIMEOUT_MS = 30_000;
const WRITE_SHARE = 0.1;
const NEW_SESSION_EVERY_MS = 500;

const READS = times(3000, (i) => burstOf([getAsk(`/bench/n${i % 1000}`, i % 3 === 0)]));
const WRITES = times(1000, (i) => burstOf([setAsk(`/bench/n${i}`)]));

/** The time between two requests of many independent clients. */
const randomGapMs = (): number => -Math.log(1 - Math.random()) * 1000 / RATE;

/** How long requests have waited, and when each was sent. Both in milliseconds. */
export interface Waits {
  readonly ms: number[];
  readonly sentAt: number[];
}

export class OrdinaryLoad {
  reads: Waits = { ms: [], sentAt: [] };
  writes: Waits = { ms: [], sentAt: [] };
  readonly #targets: readonly Target[];
  /** The sessions without a request under way. The first has rested longest. */
  readonly #resting: LoadConnection[] = [];
  readonly #underWay = new Set<Promise<void>>();
  #opened = 0;
  #failure: unknown = null;

  constructor(targets: readonly Target[]) {
    this.#targets = targets;
  }

  async begin(): Promise<void> {
    while (this.#opened < SESSIONS) await Promise.all(times(10, () => this.#open()));
  }

  /**
   * Sends the load for so long, `speed` times as fast as usual. {@link reads} and {@link writes} then
   * have only its waits.
   */
  async run(ms: number, speed = 1): Promise<void> {
    [this.reads, this.writes] = times(2, () => ({ ms: [], sentAt: [] }));
    const begun = performance.now();
    let [requestAt, sessionAt] = [0, 0];
    for (let now = 0; now < ms && this.#failure === null; now = performance.now() - begun) {
      for (; requestAt <= now; requestAt += randomGapMs() / speed) {
        this.#withSession((session) => this.#request(session));
      }
      for (; sessionAt <= now; sessionAt += NEW_SESSION_EVERY_MS / speed) {
        this.#withSession((session) => this.#close(session).then(() => this.#open()));
      }
      await wait(requestAt - now);
    }
    await Promise.all(this.#underWay);
    if (this.#failure !== null) throw this.#failure;
  }

  async end(): Promise<void> {
    await Promise.all(this.#resting.splice(0).map((session) => this.#close(session)));
  }

  /** If no session rests, all wait for the servers, and their waits show that. */
  #withSession(use: (session: LoadConnection) => Promise<void>): void {
    const session = this.#resting.shift();
    if (session === undefined) return;
    const used = use(session).catch((error) => void (this.#failure ??= error));
    this.#underWay.add(used);
    used.then(() => this.#underWay.delete(used));
  }

  async #request(session: LoadConnection): Promise<void> {
    const isWrite = Math.random() < WRITE_SHARE;
    const [bursts, waits] = isWrite ? [WRITES, this.writes] : [READS, this.reads];
    const sentAt = performance.now();
    waits.ms.push(await session.once(bursts[Math.floor(Math.random() * bursts.length)]));
    waits.sentAt.push(sentAt);
    this.#resting.push(session);
  }

  async #open(): Promise<void> {
    const number = this.#opened++;
    const target = this.#targets[number % this.#targets.length];
    const session = await LoadConnection.open(target, TIMEOUT_MS);
    await session.once(burstOf([createAsk(`/bench/session-${number}`, EPHEMERAL)]));
    this.#resting.push(session);
  }

  async #close(session: LoadConnection): Promise<void> {
    noErrors([session]);
    await session.close();
  }
}
