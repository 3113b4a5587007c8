// Checks that code is fast enough, on a machine that may be busy. It counts CPU time, which
// leaves out the waits for a core. A garbage collection or a compilation counts too, but rarely in
// all trials.

import assert from "node:assert/strict";
import process from "node:process";

const TRIALS = 4;

/**
 * Fails if `trial` takes more than `limitMs` of CPU time whenever it is tried. A trial prepares
 * itself and returns the function to measure.
 */
export function isBrisk(limitMs: number, trial: () => () => void): void {
  let least = Infinity;
  for (let i = 0; i < TRIALS && least >= limitMs; i++) {
    const work = trial();
    const started = process.cpuUsage();
    work();
    const { user, system } = process.cpuUsage(started);
    least = Math.min(least, (user + system) / 1000);
  }
  assert.ok(
    least < limitMs,
    `took ${Math.round(least)} ms of CPU time in each trial, at most ${limitMs} are enough`,
  );
}
