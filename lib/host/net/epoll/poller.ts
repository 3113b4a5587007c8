// The event loop of a server on epoll. One poller serves the whole process. It waits for its sockets,
// the bell of the log's thread and the next alarm in one call, on the main thread. Each turn is:
//
//   wait, events, alarms, the tasks of `afterEvent`, those of `soon`, again those of `afterEvent`
//
// The runtime's own loop stands still meanwhile, with its signals, timers and promises. So it gets
// a pass after `HOLD`. Streams cannot wait so long, so while one is open, each turn lets the runtime
// run its microtasks before and after the tasks of `soon`.
//
// If no further event is likely, another thread takes over the wait, which costs a further wake-up.
// An idle server rests there. And while loop_work.ts expects something from the runtime, the main
// thread does not wait at all.
//
// The events of clients are handled while their server's turn has time. The rest wait in their order.
// The sockets of members do not wait behind them: they are then tried in each turn.

import process from "node:process";
import { setImmediate } from "node:timers";
import { assert } from "../../../base/assert.ts";
import type { ClientTurns } from "../../../base/client_turns.ts";
import { copyOf } from "../../../base/copy.ts";
import { Deque } from "../../../base/deque.ts";
import type { Millis } from "../../../base/time.ts";
import {
  loopWork,
  needTimer,
  nextAlarmAt,
  ringAlarms,
  withOwnMicrotasks,
} from "../../loop_work.ts";
import { Change, Events, EVENTS_MAX, type Libc } from "./libc.ts";
import { clearSignalFlag, maySignalWait } from "./signal_flag.ts";

/** An event may be out of date, or meant for an earlier socket with the same handle. */
export type Ready = (events: number) => void;

/** A handle of `library` that another thread rings with `eventfd_write`. */
export interface Bell {
  readonly library: string;
  readonly handle: number;
  /** `heard` may also be called without a ring. */
  onRing(heard: () => void): void;
  /** While a ring is expected, the bell keeps the process alive like a socket. */
  expect(isExpected: boolean): void;
}

/** How long the runtime's loop is held up. `short` applies whenever a signal may be waiting. */
const HOLD = { short: 30, long: 200 } as const;
/** While its loop never has to wait, Deno looks for signals only in every 31st pass. */
const PASSES_FOR_SIGNAL = 32;
/** After two events within this time, a third is likely. */
const LIKELY: Millis = 35;
/** Its `then` costs less than `queueMicrotask`. */
const RESOLVED = Promise.resolve();
/** The most that one socket gives at a time. */
const READ_BYTES = 128 * 1024;
/** The same for a client of a crowded server, whose requests may have to wait in memory. */
const CROWDED_READ_BYTES = 64 * 1024;
/**
 * Short chunks share blocks, because an array with memory of its own is expensive. A chunk that is
 * kept also keeps its block, so blocks are small.
 */
const BLOCK_BYTES = 8 * 1024;
const SHARED_MAX = BLOCK_BYTES / 8;
/** Up to this length, a loop copies a chunk for less than a second view costs. */
const LOOPED_MAX = 256;

export class Poller {
  readonly libc: Libc;
  readonly #epoll: number;
  /** Ends the wait of the thread when the last socket is closed, so that the process can end. */
  readonly #bell: number;
  /** By handle. */
  readonly #watched: (Ready | undefined)[] = [];
  /** By handle, for the sockets of clients. */
  readonly #turns: (ClientTurns | undefined)[] = [];
  /** All other sockets, with the events that they want. */
  readonly #urgent = new Map<number, number>();
  /** Open sockets and expected rings. */
  #sockets = 0;
  /** The events of the latest wait, and the first one that has not been handled. */
  #count = 0;
  #next = 0;
  readonly #tasks = new Deque<() => void>();
  /** When the runtime last had a pass, and when it last had enough of them for a signal. */
  #passAt: Millis = 0;
  #signalsAt: Millis = 0;
  #eventAt: Millis = -Infinity;
  #eventsEndedAt: Millis = 0;
  /** Without an event until then, a thread takes over the wait. */
  #restAt: Millis = 0;
  /** A turn is under way, or is scheduled. */
  #isTurning = false;
  #isThreadWaiting = false;
  readonly #incoming = new Uint8Array(READ_BYTES);
  readonly #incomingHead = this.#incoming.subarray(0, CROWDED_READ_BYTES);
  /** Thousands of clients may each have to wait with what one read has brought. */
  readonly #incomingStart = this.#incoming.subarray(0, READ_BYTES / 8);
  #block = new ArrayBuffer(BLOCK_BYTES);
  #filled = 0;

  /** `epoll` and `bell` are new handles of those kinds. */
  constructor(libc: Libc, epoll: number, bell: number) {
    this.libc = libc;
    this.#epoll = epoll;
    this.#bell = bell;
    libc.change(epoll, Change.add, bell, Events.IN);
    // Without a socket, the bell must go on ringing until the thread has heard it.
    this.#watched[bell] = () => {
      if (this.#sockets > 0 || !this.#isThreadWaiting) libc.silence(bell);
    };
    loopWork.queue = (task) => {
      this.#tasks.push(task);
      this.#schedule();
    };
  }

  /** Null if the system has no handle for it. */
  newBell(): Bell | null {
    const { libc } = this;
    const handle = libc.newBell();
    if (handle < 0 || this.add(handle, Events.IN, () => {}) < 0) return null;
    this.#countSockets(-1);
    return {
      library: libc.library,
      handle,
      onRing: (heard) =>
        this.watch(handle, Events.IN, () => {
          libc.silence(handle);
          heard();
        }),
      expect: (isExpected) => this.#countSockets(isExpected ? 1 : -1),
    };
  }

  /**
   * Takes a new socket; with `turns`, one for clients. Returns minus an errno if that fails; the
   * caller must then close it.
   */
  add(handle: number, events: number, ready: Ready, turns?: ClientTurns): number {
    const result = this.libc.change(this.#epoll, Change.add, handle, atMostOnceIfNone(events));
    if (result < 0) return result;
    this.#watched[handle] = ready;
    this.#turns[handle] = turns;
    if (turns === undefined) this.#urgent.set(handle, events);
    this.#countSockets(1);
    return 0;
  }

  /** From now on, `ready` hears of these events. */
  watch(handle: number, events: number, ready: Ready): void {
    const result = this.libc.change(this.#epoll, Change.modify, handle, atMostOnceIfNone(events));
    assert(result === 0, "epoll knows each open socket");
    this.#watched[handle] = ready;
    if (this.#turns[handle] === undefined) this.#urgent.set(handle, events);
  }

  close(handle: number): void {
    // Closing alone would not remove it while a process that is being started has a copy.
    this.libc.change(this.#epoll, Change.remove, handle, 0);
    this.libc.close(handle);
    this.#watched[handle] = this.#turns[handle] = undefined;
    this.#urgent.delete(handle);
    this.#countSockets(-1);
  }

  #countSockets(change: number): void {
    this.#sockets += change;
    if (!this.#isThreadWaiting) this.#schedule();
    else if (this.#sockets === 0) this.libc.ring(this.#bell);
  }

  /** Reads once. Returns a chunk for the caller to keep, 0 at the end, or minus an errno. */
  read(handle: number): Uint8Array | number {
    const turns = this.#turns[handle];
    const usual = turns?.isCrowded === true ? this.#incomingHead : this.#incoming;
    const incoming = turns?.isShortOfMemory === true ? this.#incomingStart : usual;
    const length = this.libc.receive(handle, incoming);
    if (length <= 0) return length;
    if (length > SHARED_MAX) return copyOf(incoming.subarray(0, length));
    if (this.#filled + length > BLOCK_BYTES) {
      this.#block = new ArrayBuffer(BLOCK_BYTES);
      this.#filled = 0;
    }
    const chunk = new Uint8Array(this.#block, this.#filled, length);
    if (length > LOOPED_MAX) chunk.set(incoming.subarray(0, length));
    else for (let at = 0; at < length; at++) chunk[at] = incoming[at];
    this.#filled += length;
    return chunk;
  }

  #schedule(passes = 1): void {
    if (this.#isTurning) return;
    this.#isTurning = true;
    setImmediate(this.#hold, passes);
  }

  readonly #hold = (passes: number): void => {
    if (passes > 1) return void setImmediate(this.#hold, passes - 1);
    needTimer(false);
    this.#passAt = performance.now();
    this.#turnFrom(0);
  };

  /** Takes turns until the runtime is needed. */
  #turnFrom(waitMs: Millis | null): void {
    for (; waitMs !== null; waitMs = this.#nextWait()) {
      withOwnMicrotasks(this.#takeEvents, waitMs);
      if (loopWork.streams > 0) return void RESOLVED.then(this.#beforeTasks);
      withOwnMicrotasks(this.#runTasks, undefined);
      if (loopWork.streams > 0) return void RESOLVED.then(this.#afterTasks);
    }
  }

  readonly #takeEvents = (waitMs: Millis): void => {
    const hasOldEvents = this.#next < this.#count;
    if (!hasOldEvents) {
      this.#next = 0;
      this.#count = this.libc.wait(this.#epoll, waitMs);
    }
    if (hasOldEvents || this.#count === EVENTS_MAX) this.#tryUrgent();
    this.#handleEvents();
    const now = this.#eventsEndedAt = performance.now();
    if (this.#count > 0) {
      // An event that comes alone is not worth a wait for the next.
      if (now - this.#eventAt < LIKELY) this.#restAt = now + LIKELY;
      this.#eventAt = now;
    }
    ringAlarms(now);
  };

  /** A tick that a microtask asks for runs when no microtask is left. */
  readonly #beforeTasks = (): void => process.nextTick(this.#betweenMicrotasks);
  readonly #afterTasks = (): void => process.nextTick(this.#goOn);
  readonly #goOn = (): void => this.#turnFrom(this.#nextWait());

  readonly #betweenMicrotasks = (): void => {
    if (this.#tasks.size === 0) return this.#goOn();
    this.#runTasks();
    RESOLVED.then(this.#afterTasks);
  };

  /** Those that they add belong to the next turn. */
  readonly #runTasks = (): void => {
    for (let left = this.#tasks.size; left > 0; left--) this.#tasks.shift()?.();
  };

  /** How long the next turn may wait. Null: the runtime gets its loop back. */
  #nextWait(): Millis | null {
    loopWork.afterWork(this.#eventsEndedAt);
    const now = performance.now();
    const hasWork = this.#tasks.size > 0 || this.#next < this.#count;
    const mayHold = this.#sockets > 0 && loopWork.awaited === 0;
    const goesOn = hasWork || this.#count === EVENTS_MAX || (mayHold && now < this.#restAt);
    const signalsDue = maySignalWait() ? this.#signalsAt + HOLD.short : Infinity;
    const holdUntil = Math.min(this.#passAt + HOLD.long, signalsDue);
    if (goesOn && mayHold && now < holdUntil) {
      const waitMs = Math.ceil(Math.min(this.#restAt, holdUntil, nextAlarmAt()) - now);
      return hasWork ? 0 : Math.max(0, waitMs);
    }
    this.#isTurning = false;
    if (goesOn && now >= signalsDue) {
      this.#signalsAt = now;
      clearSignalFlag();
      this.#schedule(PASSES_FOR_SIGNAL);
    } else if (goesOn) this.#schedule();
    else {
      needTimer(true);
      this.#waitInThread();
    }
    return null;
  }

  /** The events that do not fit into this turn come first in the next, so no socket is left out. */
  #handleEvents(): void {
    while (this.#next < this.#count) {
      const handle = this.libc.handleOf(this.#next);
      if (this.#turns[handle]?.hasTime === false) return;
      const events = this.libc.eventsOf(this.#next++);
      this.#watched[handle]?.(events);
    }
  }

  /** A socket that is not ready takes this for an event that is out of date. */
  #tryUrgent(): void {
    for (const [handle, events] of [...this.#urgent]) {
      if (events !== 0) this.#watched[handle]?.(events);
    }
  }

  async #waitInThread(): Promise<void> {
    if (this.#isThreadWaiting || this.#sockets === 0) return;
    this.#isThreadWaiting = true;
    await this.libc.waitInThread(this.#epoll);
    this.#isThreadWaiting = false;
    this.#schedule();
  }
}

/** Linux reports a reset even if nothing is watched, and would do so again in every wait. */
const atMostOnceIfNone = (events: number): number => events === 0 ? Events.ONCE : events;
