// A process that runs only in fits, as on a machine that thrashes: it is stalled most of the time,
// and does a little work between two stalls.

import type { Millis } from "../base/time.ts";
import type { Process } from "./world.ts";

export interface Fits {
  readonly stallMs: Millis;
  readonly runMs: Millis;
}

/** Begins with a stall. Returns the function that lets the process run freely again. */
export function runInFits(proc: Process, { stallMs, runMs }: Fits): () => void {
  const { world } = proc;
  let isOver = false;
  const stall = (): void => {
    if (isOver || !proc.isAlive) return;
    proc.pause();
    world.after(stallMs, () => {
      if (isOver) return;
      proc.resume();
      world.after(runMs, stall);
    });
  };
  world.note(proc.name, "runs in fits", { stallMs, runMs });
  stall();
  return () => {
    isOver = true;
    proc.resume();
  };
}
