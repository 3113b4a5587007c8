// The event queue of the simulator, where it spends most of its time. Of two events for the same
// moment, the one that was requested first runs first, so that one seed always gives one trace.
// Events that are due at once are in a separate queue: these are most of all events, and do not
// need the heap.

import { Deque } from "../base/deque.ts";
import type { Millis } from "../base/time.ts";

/** Runs its own tasks: a process that has ended runs none, and a paused one keeps them. */
export interface Runner {
  run(task: () => void): void;
}

/** A scheduled event. */
export class Due {
  readonly at: Millis;
  /** Counts all requests, to order events of the same time. */
  readonly order: number;
  readonly runner: Runner | null;
  /** Null: cancelled. */
  task: (() => void) | null;

  constructor(at: Millis, order: number, runner: Runner | null, task: () => void) {
    this.at = at;
    this.order = order;
    this.runner = runner;
    this.task = task;
  }

  cancel(): void {
    this.task = null;
  }
}

export class Agenda {
  /** A binary heap. */
  readonly #later: Due[] = [];
  readonly #atOnce = new Deque<Due>();
  #asked = 0;

  /** `now` is the time of the current event; the new event is due `delay` later. */
  push(now: Millis, delay: Millis, runner: Runner | null, task: () => void): Due {
    return this.pushAt(now, now + Math.max(0, delay), runner, task);
  }

  /**
   * Schedules an event at an instant. `now + (at - now)` may differ by a rounding error, which
   * could change the order of events.
   */
  pushAt(now: Millis, at: Millis, runner: Runner | null, task: () => void): Due {
    const due = new Due(Math.max(now, at), this.#asked++, runner, task);
    if (due.at > now) this.#rise(due);
    else this.#atOnce.push(due);
    return due;
  }

  /** The time of the next event; null when there is none. */
  nextAt(): Millis | null {
    const first = this.#atOnce.first();
    if (first === undefined) return this.#later.length === 0 ? null : this.#later[0].at;
    // An event in the heap for this same moment was requested earlier.
    return this.#later.length > 0 && this.#later[0].at <= first.at ? this.#later[0].at : first.at;
  }

  pop(): Due | null {
    const first = this.#atOnce.first();
    const later = this.#later;
    if (first !== undefined && (later.length === 0 || later[0].at > first.at)) {
      this.#atOnce.shift();
      return first;
    }
    const top = later[0];
    const last = later.pop();
    if (last === undefined) return null;
    if (later.length > 0) this.#sink(last);
    return top;
  }

  #rise(due: Due): void {
    const heap = this.#later;
    let at = heap.length;
    heap.push(due);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent];
      // A newer event never moves before an older one of the same time.
      if (above.at <= due.at) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = due;
  }

  #sink(due: Due): void {
    const heap = this.#later;
    const end = heap.length;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= end) break;
      if (child + 1 < end && isBefore(heap[child + 1], heap[child])) child += 1;
      if (!isBefore(heap[child], due)) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = due;
  }
}

const isBefore = (a: Due, b: Due): boolean => a.at < b.at || (a.at === b.at && a.order < b.order);
