// What the event loop has to do soon. The epoll transport (epoll/poller.ts) holds up the runtime's
// loop while it waits for its sockets. So it runs these tasks and alarms itself, and it does not wait
// while something is expected from the runtime. Otherwise one timer serves all alarms.

import { performance } from "node:perf_hooks";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { type Alarm, Alarms } from "../base/alarms.ts";
import { Deque } from "../base/deque.ts";
import type { Millis } from "../base/time.ts";

/** The longest timeout of the runtime's timers. With a longer one they fire at once. */
const LONGEST_TIMER: Millis = 0x7fffffff;

export const loopWork = {
  /** Things whose events come through the runtime: calls on files, look-ups, and its own sockets. */
  awaited: 0,
  /** Open streams of the runtime above our links: TLS and HTTP. They work in microtasks. */
  streams: 0,
  /** The poller replaces this. */
  queue: (task: () => void): void =>
    void setImmediate(() => (task(), loopWork.afterWork(performance.now()))),
  /** For upkeep that only work makes necessary. Called after tasks, alarms and received bytes. */
  afterWork: (_now: Millis): void => {},
};

/** Runs `task` after all events that are ready now. */
export const soon = (task: () => void): void => loopWork.queue(task);

const ownMicrotasks = new Deque<() => void>();
let hasOwnMicrotasks = false;

/** Runs `task` when the present event or task is over, as a microtask would. */
export function afterEvent(task: () => void): void {
  if (hasOwnMicrotasks) ownMicrotasks.push(task);
  else queueMicrotask(task);
}

/**
 * Calls `work`, and then the tasks that it gave to {@link afterEvent}. At a light load, a trip through
 * the runtime's microtasks would add a twentieth to each event. Only streams need that trip.
 */
export function withOwnMicrotasks<T>(work: (argument: T) => void, argument: T): void {
  hasOwnMicrotasks = loopWork.streams === 0;
  try {
    work(argument);
    while (ownMicrotasks.size > 0) ownMicrotasks.shift()?.();
  } finally {
    hasOwnMicrotasks = false;
  }
}

/** Counts as awaited until the returned function is called, once. That function calls `then`. */
export function awaited<A extends unknown[]>(then: (...args: A) => void): (...args: A) => void {
  loopWork.awaited += 1;
  return (...args) => {
    loopWork.awaited -= 1;
    then(...args);
  };
}

const alarms = new Alarms();
let timer: ReturnType<typeof setTimeout> | undefined;
let timerAt: Millis = Infinity;
let isTimerNeeded = true;

export const nextAlarmAt = (): Millis => alarms.first?.due ?? Infinity;

export function setAlarm(alarm: Alarm, due: Millis): void {
  alarms.set(alarm, due);
  if (isTimerNeeded) needTimer(true);
}

/** False while the poller rings the alarms. A timer may fire early, and is then set again. */
export function needTimer(isNeeded: boolean): void {
  isTimerNeeded = isNeeded;
  if (!isNeeded || timerAt === nextAlarmAt()) return;
  clearTimeout(timer);
  timerAt = nextAlarmAt();
  const ms = Math.min(Math.ceil(timerAt - performance.now()), LONGEST_TIMER);
  if (timerAt < Infinity) timer = setTimeout(fired, Math.max(0, ms));
}

function fired(): void {
  timerAt = NaN;
  try {
    ringAlarms(performance.now());
    loopWork.afterWork(performance.now());
  } finally {
    needTimer(isTimerNeeded);
  }
}

/** An alarm that is set meanwhile is not due before `now`, so it waits for the next call. */
export function ringAlarms(now: Millis): void {
  while (nextAlarmAt() < now) alarms.first?.ring();
}
