// Measures how long the disk takes for a call, without the time in which this process did not run.
//
// No clock tells the two apart: a process that is stopped or throttled also stands still inside its
// call. So the event loop is the witness. While a call is under way in another thread, the loop looks
// at the clock now and then, and the time by which it comes late is not the disk's. Without a call
// there is no timer.

import process from "node:process";
import { setTimeout } from "node:timers";
import type { Alarm } from "../../base/alarms.ts";
import type { Millis } from "../../base/time.ts";
import { setAlarm } from "../loop_work.ts";

/** At most this much of each pause counts for the disk. It is far below what `status` calls slow. */
const LOOK_MS: Millis = 20;
/** The signal that continues a process reaches its listener within this time. */
const SIGNAL_MS: Millis = 10;

const nextLook: Alarm = { due: Infinity, place: 0, ring: look };
let callsUnderWay = 0;
/** The sum of the times by which looks came late. */
let lostMs: Millis = 0;
let continuedAt: Millis = -Infinity;

/** A clock that stands still while a look is overdue. */
const witnessed = (now: Millis): Millis => Math.min(now, nextLook.due) - lostMs;

function look(): void {
  const now = performance.now();
  lostMs = now - witnessed(now);
  setAlarm(nextLook, now + LOOK_MS);
}

/**
 * Starts to time a call in another thread. Call the result once, at the end, with the time that the
 * thread has measured if there is one. It returns the time that the disk took.
 */
export function startStopwatch(): (callMs?: Millis) => Millis {
  const now = performance.now();
  if (callsUnderWay++ === 0) setAlarm(nextLook, now + LOOK_MS);
  const begun = witnessed(now);
  return (callMs = Infinity) => {
    const took = Math.min(callMs, witnessed(performance.now()) - begun);
    if (--callsUnderWay === 0) setAlarm(nextLook, Infinity);
    return took;
  };
}

/** For a process that is ours. {@link afterOwnCall} then knows when it was stopped by a signal. */
export function noteStops(): void {
  process.on("SIGCONT", () => continuedAt = performance.now());
}

/**
 * For a call that the event loop has made itself, and that therefore had no witness. `tell` gets the
 * time that the disk took, which is 0 if the process was stopped meanwhile.
 */
export function afterOwnCall(begun: Millis, ended: Millis, tell: (diskMs: Millis) => void): void {
  if (ended - begun < 10 * SIGNAL_MS) return tell(ended - begun);
  setTimeout(() => tell(continuedAt >= begun ? 0 : ended - begun), SIGNAL_MS);
}
