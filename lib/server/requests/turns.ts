// Decides what a turn does next for clients. A turn is one pass of the event loop. The packets of
// members, the disk and the timers have no allowance: they are handled in every turn, so they wait
// for one turn at most.
//
//   1. what arrives         at once, while the turn has time and the client has credit (flow.ts)
//   2. the light queue      small requests that came when the turn had no time left
//   3. a slice of the lanes heavy clients, long replies, events for many, handshakes, admin pages
//
// While work is left, the next turn follows at once. So heavy work gets all the time that others
// leave, and a small request waits for one slice. The lanes share the slices evenly. A step is never
// cut, so one long step makes a long turn.
//
// Work is counted by estimates (costs.ts), so that a seed repeats its order. A step that the clock
// shows to be longer counts with its real time. The simulator's clock stands still during a step.

import { Deque } from "../../base/deque.ts";
import type { ClientTurns, Lane } from "../../base/client_turns.ts";
import type { Instant } from "../../base/time.ts";
import { Cost, type Micros } from "./costs.ts";
import { HeavyClients } from "./heavy_clients.ts";

export interface Allowances {
  /** For what arrives in one turn, and again for the light queue. */
  readonly turn: Micros;
  /** For one step of a heavy client, and the shortest slice. */
  readonly step: Micros;
  /** For one client in one turn, while heavier work waits. */
  readonly little: Micros;
}

/** A longer turn shares its flush among more writes. A shorter step lets others in sooner. */
export const ALLOWANCES: Allowances = { turn: 5000, step: 600, little: 40 };

/** A slice has room for a step of each waiting client, up to this number. */
const STEPS_MAX = 4;
/** A step in which the process was stalled must not keep its lane waiting for as long again. */
const DEBT_MAX: Micros = 20_000;

type Task = () => void;

export interface TurnsClock {
  now(): Instant;
  /** Runs `task` after the events that are ready now. */
  soon(task: Task): void;
}

interface Share {
  readonly tasks: { readonly size: number; shift(): Task | undefined };
  /** The work that it has got. The lane with the least is next. */
  used: Micros;
}

export class Turns implements ClientTurns {
  readonly allowances: Allowances;
  /** Changes with each turn. */
  number = 0;
  /** All work so far. */
  total: Micros = 0;
  /** Set by flow.ts. */
  isShortOfMemory = false;
  readonly #clock: TurnsClock;
  readonly #inOwnTurn: (work: Task) => void;
  readonly #light = new Deque<Task>();
  readonly #heavy: HeavyClients;
  readonly #lanes: Readonly<Record<Lane, Deque<Task>>> = {
    sending: new Deque(),
    events: new Deque(),
    handshakes: new Deque(),
    logins: new Deque(),
    pages: new Deque(),
  };
  readonly #shares: readonly Share[];
  /** Tasks in all lanes, with the heavy clients. */
  #waiting = 0;
  /** The total when this turn began, and when the lanes last had a slice or were empty. */
  #atTurn: Micros = 0;
  #atSlice: Micros = 0;
  #isScheduled = false;

  /** `inOwnTurn` calls the work, and then sends what that has written. */
  constructor(
    clock: TurnsClock,
    inOwnTurn: (work: Task) => void,
    allowances = ALLOWANCES,
  ) {
    this.allowances = allowances;
    this.#clock = clock;
    this.#inOwnTurn = inOwnTurn;
    this.#heavy = new HeavyClients(clock, allowances.step);
    this.#shares = [this.#heavy, ...Object.values(this.#lanes)]
      .map((tasks) => ({ tasks, used: 0 }));
  }

  get hasTime(): boolean {
    return this.total - this.#atTurn < this.allowances.turn;
  }

  /** Whether this turn has done so little that heavier work need not wait for a slice. */
  get isYoung(): boolean {
    return this.total - this.#atTurn < STEPS_MAX * this.allowances.step;
  }

  get isCrowded(): boolean {
    return this.#waiting > 0;
  }

  /** Tasks that wait for a later turn. */
  get queued(): number {
    return this.#light.size + this.#waiting;
  }

  /** The work that a client may have at once, if it begins now. */
  get credit(): Micros {
    return this.#waiting === 0 && this.isYoung ? this.allowances.step : this.allowances.little;
  }

  spend(cost: Micros): void {
    this.total += cost;
    if (!this.hasTime) this.#schedule();
  }

  /** The replies of a turn have left, and the next one begins. */
  renew(): void {
    this.number += 1;
    this.#atTurn = this.total;
  }

  queueLight(task: Task): void {
    this.#light.push(task);
    this.#schedule();
  }

  /** `weight`: what the client has used lately, with the cost of its next request. */
  queueHeavy(weight: Micros, task: Task): void {
    this.#heavy.push(weight, task);
    this.#queued();
  }

  later(lane: Lane, task: Task): void {
    this.#lanes[lane].push(task);
    this.#queued();
  }

  run(lane: Lane, task: Task): void {
    if (this.#waiting === 0 && this.isYoung) this.#step(task);
    else this.later(lane, task);
  }

  #queued(): void {
    if (this.#waiting === 0) this.#atSlice = this.total;
    this.#waiting += 1;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#next);
  }

  readonly #next = (): void => {
    if (this.queued > 0) this.#inOwnTurn(this.#serve);
    this.renew();
    this.#isScheduled = false;
    if (this.queued > 0) this.#schedule();
  };

  readonly #serve = (): void => {
    this.renew();
    while (this.#light.size > 0 && this.hasTime) this.#light.shift()?.();
    const end = this.total + this.#slice;
    while (this.#waiting > 0 && this.total < end) this.#serveLane();
    this.#atSlice = this.total;
  };

  /** If small requests alone fill the turns, the lanes still get a third of the time. */
  get #slice(): Micros {
    const { turn, step } = this.allowances;
    const besides = Math.min(turn, this.total - this.#atSlice);
    return Math.max(step * Math.min(this.#waiting, STEPS_MAX), besides / 2);
  }

  #serveLane(): void {
    let next: Share | null = null;
    for (const share of this.#shares) {
      if (share.tasks.size > 0 && (next === null || share.used < next.used)) next = share;
    }
    const task = next?.tasks.shift();
    if (next === null || task === undefined) return;
    // A lane that was empty has saved nothing meanwhile.
    const { used } = next;
    for (const share of this.#shares) share.used = Math.max(0, share.used - used);
    next.used = Math.min(this.#step(task), DEBT_MAX);
    this.#waiting -= 1;
  }

  /** Returns the cost of the task. */
  #step(task: Task): Micros {
    const [before, began] = [this.total, this.#clock.now().mono];
    task();
    const took = Math.max(Cost.socket, 1000 * (this.#clock.now().mono - began));
    this.spend(Math.max(0, before + took - this.total));
    return this.total - before;
  }
}
