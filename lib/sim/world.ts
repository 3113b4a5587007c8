// Virtual time: a queue of events, seeded randomness with a separate stream for each purpose (so
// that an additional draw in one does not change the others), and a running hash of everything that
// happens. The same seed gives the same hash on every runtime.

import type { Random } from "../base/random.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { Level, Trace } from "../base/trace.ts";
import type { Clock } from "../ports.ts";
import { Agenda, type Due } from "./agenda.ts";

/** sfc32: small, fast, and the same on every runtime. */
export class SimRandom implements Random {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  constructor(seed: number, stream: string) {
    const mixed = hashText(hashText(0x811c9dc5, `${seed}`), stream);
    this.#a = mixed;
    this.#b = Math.imul(mixed ^ 0x9e3779b9, 0x85ebca6b);
    this.#c = Math.imul(seed | 0, 0xc2b2ae35) ^ 0x27d4eb2f;
    for (let i = 0; i < 12; i++) this.#next();
  }

  below(n: number, _why = ""): number {
    return Math.floor(this.#next() / 0x100000000 * n);
  }

  bytes(n: number, why = ""): Uint8Array {
    return Uint8Array.from({ length: n }, () => this.below(256, why));
  }

  /** True once in `n` on average. */
  oneIn(n: number): boolean {
    return n > 0 && this.below(n) === 0;
  }

  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)];
  }

  #next(): number {
    const t = (this.#a + this.#b + this.#counter++) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = ((this.#c << 21) | (this.#c >>> 11)) + t | 0;
    return t >>> 0;
  }
}

function hashText(hash: number, text: string): number {
  let h = hash;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193);
  return h >>> 0;
}

/** Number of trace lines that are kept for a report. */
const LINES_KEPT = 4000;

export class World {
  readonly seed: number;
  /** Virtual milliseconds since the start. */
  now: Millis = 0;
  /** Number of events run so far. */
  steps = 0;
  /** Receives every line of the trace, if set. */
  onTraceLine: ((line: string) => void) | null = null;
  /** The process that acted last. */
  actor: Process | null = null;
  /** How often each kind of event happened. */
  readonly coverage = new Map<string, number>();
  readonly #agenda = new Agenda();
  readonly #streams = new Map<string, SimRandom>();
  readonly #lines: string[] = [];
  #hashHigh = 0x811c9dc5;
  #hashLow = 0x9e3779b9;

  constructor(seed: number) {
    this.seed = seed;
  }

  random(concern: string): SimRandom {
    let stream = this.#streams.get(concern);
    if (stream === undefined) {
      stream = new SimRandom(this.seed, concern);
      this.#streams.set(concern, stream);
    }
    return stream;
  }

  /** Runs `task` after `delay` ms, in a process if one is given. */
  after(delay: Millis, task: () => void, proc: Process | null = null): Due {
    return this.#agenda.push(this.now, delay, proc, task);
  }

  /** Runs `task` at an instant, or at once if that has passed. */
  at(instant: Millis, task: () => void): Due {
    return this.#agenda.pushAt(this.now, instant, null, task);
  }

  /** Runs the next event; false when there is none. */
  step(): boolean {
    const due = this.#agenda.pop();
    if (due === null) return false;
    const { task, runner } = due;
    if (task === null) return true;
    this.now = due.at;
    this.steps += 1;
    if (runner === null) task();
    else runner.run(task);
    return true;
  }

  runUntil(time: Millis): void {
    for (;;) {
      const next = this.#agenda.nextAt();
      if (next === null || next > time) break;
      this.step();
    }
    this.now = Math.max(this.now, time);
  }

  /** Runs until `claim` is true, at most `within` ms; returns false if it did not become true. */
  runFor(within: Millis, claim: () => boolean): boolean {
    const end = this.now + within;
    while (!claim()) {
      const next = this.#agenda.nextAt();
      if (next === null || next > end) return claim();
      this.step();
    }
    return true;
  }

  count(what: string): void {
    this.coverage.set(what, (this.coverage.get(what) ?? 0) + 1);
  }

  /** Adds numbers to the hash that are not in any line of the trace. */
  mix(a: number, b: number): void {
    this.#hashHigh = Math.imul(this.#hashHigh ^ a, 0x01000193);
    this.#hashLow = Math.imul(this.#hashLow ^ b ^ (this.#hashHigh >>> 15), 0x85ebca6b);
  }

  note(who: string, what: string, detail: Readonly<Record<string, unknown>> = {}): void {
    let line = `${Math.round(this.now * 1000)} ${who} ${what}`;
    for (const key in detail) line += ` ${key}=${String(detail[key])}`;
    this.#hashHigh = hashText(this.#hashHigh, line);
    this.#hashLow = hashText(this.#hashLow ^ this.#hashHigh, what);
    this.#lines.push(line);
    if (this.#lines.length > 2 * LINES_KEPT) this.#lines.splice(0, LINES_KEPT);
    this.onTraceLine?.(line);
  }

  /** The newest lines of the trace. */
  tail(count: number): string[] {
    return this.#lines.slice(-count);
  }

  /** Sixteen hex digits that identify the whole run so far. */
  hash(): string {
    const part = (word: number): string => (word >>> 0).toString(16).padStart(8, "0");
    return part(this.#hashHigh) + part(this.#hashLow);
  }
}

/** Stops the current call of a process that has died. */
export class ProcessEnded extends Error {
  override readonly name = "ProcessEnded";
}

/**
 * One process of a server, from its start to its crash or stop. Every event for it goes through
 * this class. So a process that has ended receives nothing, and a paused one receives its events
 * when it continues.
 */
export class Process {
  readonly world: World;
  readonly name: string;
  isAlive = true;
  /** When its latest pause ended. */
  resumedAt: Millis = -Infinity;
  /**
   * Called with an uncaught error, before the process would end; returns false to throw it again.
   */
  uncaught: (error: unknown) => boolean = () => false;
  #paused: (() => void)[] | null = null;
  /** The tasks that follow the current event; null between events. */
  #afterEvent: (() => void)[] | null = null;

  constructor(world: World, name: string) {
    this.world = world;
    this.name = name;
  }

  get isPaused(): boolean {
    return this.#paused !== null;
  }

  /** Runs `task` in this process after `delay`. */
  after(delay: Millis, task: () => void): Due {
    return this.world.after(delay, task, this);
  }

  /** Runs `task` before any other event, as a runtime runs a microtask. */
  afterEvent(task: () => void): void {
    if (this.#afterEvent === null) this.after(0, task);
    else this.#afterEvent.push(task);
  }

  run(task: () => void): void {
    if (this.#afterEvent !== null) return this.#call(task);
    const tasks = this.#afterEvent = [task];
    try {
      for (const next of tasks) this.#call(next);
    } finally {
      this.#afterEvent = null;
    }
  }

  #call(task: () => void): void {
    if (!this.isAlive) return;
    if (this.#paused !== null) {
      this.#paused.push(task);
      return;
    }
    this.world.actor = this;
    try {
      task();
    } catch (error) {
      if (error instanceof ProcessEnded && !this.isAlive) return;
      if (!this.uncaught(error)) throw error;
    }
  }

  pause(): void {
    this.#paused ??= [];
  }

  resume(): void {
    const waiting = this.#paused ?? [];
    if (this.isPaused) this.resumedAt = this.world.now;
    this.#paused = null;
    // In order but separately, because one of them may end or pause this process again.
    for (const task of waiting) this.after(0, task);
  }

  end(): void {
    this.isAlive = false;
    this.#paused = null;
  }
}

/**
 * The wall clock of one server. It has an offset and may jump. Monotonic time is that of the world.
 */
export interface WallClock {
  offset: Millis;
}

/** 2026-01-01, so that times in traces look like normal times. */
const WALL_START: Millis = 1_767_225_600_000;

export class SimClock implements Clock {
  lateMs: Millis = 0;
  readonly #proc: Process;
  readonly #wall: WallClock;
  #wanted: Millis | null = null;
  #wake: () => void = () => {};
  /** The event of the alarm. It may be too early, and is then scheduled again. */
  #due: Due | null = null;

  constructor(proc: Process, wall: WallClock) {
    this.#proc = proc;
    this.#wall = wall;
  }

  now(): Instant {
    const { now } = this.#proc.world;
    return { mono: now, wall: Math.floor(WALL_START + now + this.#wall.offset) };
  }

  wakeAt(mono: Millis | null, wake: () => void): void {
    this.#wanted = mono === null ? null : Math.max(mono, this.#proc.world.now);
    this.#wake = wake;
    if (mono === null) return;
    // Alarms are often postponed. The existing event is kept, and finds out when it runs.
    if (this.#due !== null && this.#due.at <= mono) return;
    this.#due?.cancel();
    this.#arm(Math.max(mono, this.#proc.world.now));
  }

  soon(task: () => void): void {
    this.#proc.after(0, task);
  }

  afterEvent(task: () => void): void {
    this.#proc.afterEvent(task);
  }

  #arm(at: Millis): void {
    this.#due = this.#proc.after(at - this.#proc.world.now, this.#ring);
  }

  readonly #ring = (): void => {
    this.#due = null;
    const wanted = this.#wanted;
    if (wanted === null) return;
    if (wanted > this.#proc.world.now) return this.#arm(wanted);
    this.#wanted = null;
    this.lateMs = this.#proc.world.now - wanted;
    this.#wake();
  };
}

/** A server's own trace. Its lines are part of the world's trace. */
export class SimTrace implements Trace {
  readonly #proc: Process;
  readonly #isLogged: boolean;

  constructor(proc: Process, isLogged = true) {
    this.#proc = proc;
    this.#isLogged = isLogged;
  }

  note(
    level: Level,
    area: string,
    text: string,
    detail: Readonly<Record<string, unknown>> = {},
  ): void {
    if (!this.#isLogged || level === "debug") return;
    this.#proc.world.note(this.#proc.name, `${level} ${area}: ${text}`, detail);
  }
}
