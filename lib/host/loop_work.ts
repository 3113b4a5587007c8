// What the event loop has to do soon. The epoll transport (epoll/poller.ts) holds up the runtime's
// loop while it waits for its sockets. So it runs these tasks and alarms itself, and it does not wait
// while something is expected from the runtime.

import { setImmediate } from "node:timers";
import type { Millis } from "../ports.ts";

export interface Alarm {
  readonly due: Millis;
  /** Takes the alarm out of {@link alarms}, unless it sets it again. */
  ring(): void;
}

export const loopWork = {
  /** Things whose events come through the runtime: calls on files, and sockets of node:net. */
  awaited: 0,
  /** The poller replaces this. */
  queue: (task: () => void): void => void setImmediate(task),
  /** No alarm is due before this time. */
  alarmAt: Infinity,
};

/** Runs `task` after all events that are ready now. */
export const soon = (task: () => void): void => loopWork.queue(task);

const alarms = new Set<Alarm>();

export function setAlarm(alarm: Alarm): void {
  alarms.add(alarm);
  loopWork.alarmAt = Math.min(loopWork.alarmAt, alarm.due);
}

export const clearAlarm = (alarm: Alarm): void => void alarms.delete(alarm);

export function ringAlarms(now: Millis): void {
  if (now < loopWork.alarmAt) return;
  // An alarm may clear or move a later one.
  for (const alarm of [...alarms].filter(({ due }) => due <= now).sort((a, b) => a.due - b.due)) {
    if (alarms.has(alarm) && alarm.due <= now) alarm.ring();
  }
  loopWork.alarmAt = Infinity;
  for (const alarm of alarms) setAlarm(alarm);
}

/** Counts a socket or an answer over HTTP until it is closed. */
export function awaitUntilClosed(stream: { once(event: "close", then: () => void): void }): void {
  loopWork.awaited += 1;
  stream.once("close", () => loopWork.awaited -= 1);
}
