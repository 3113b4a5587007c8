// Decides when the next test file starts. Each core gets one file. Many files mostly wait for
// timeouts, so more files start while the processors are idle. No file has to declare its weight.

import { availableParallelism, cpus } from "node:os";
import { clearInterval, setInterval } from "node:timers";

export interface PoolLimits {
  /** This many jobs run on a busy machine too. */
  readonly least: number;
  /** Limits the load when all waiting jobs go back to work at once. */
  readonly most: number;
  readonly lookEveryMs: number;
  /** How many cores were idle, on average, since the previous call. */
  idleCores(): number;
}

const IDLE_CORES_FOR_A_JOB = 0.4;
const CORES_MAX = 8;

/** `jobs`: a fixed number of jobs at a time. */
export function limitsOfMachine(jobs: number | null): PoolLimits {
  const cores = Math.min(availableParallelism(), CORES_MAX);
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  let last = { idleMs: idleMs(), at: performance.now() };
  return {
    least: jobs ?? cores,
    most: jobs ?? 2 * cores + 1,
    lookEveryMs: 500,
    idleCores() {
      const before = last;
      last = { idleMs: idleMs(), at: performance.now() };
      return (last.idleMs - before.idleMs) / (last.at - before.at);
    },
  };
}

/** Starts the jobs in their order, and resolves when all have ended. */
export function runPool(jobs: readonly (() => Promise<void>)[], limits: PoolLimits): Promise<void> {
  const waiting = [...jobs];
  let running = 0;
  let looks: ReturnType<typeof setInterval>;
  return new Promise<void>((done, failed) => {
    const fillTo = (count: number): void => {
      for (const job of waiting.splice(0, Math.max(0, count - running))) {
        running += 1;
        job().then(() => {
          running -= 1;
          fillTo(limits.least);
        }, failed);
      }
      if (running === 0) done();
    };
    looks = setInterval(() => {
      if (limits.idleCores() >= IDLE_CORES_FOR_A_JOB) fillTo(Math.min(running + 1, limits.most));
    }, limits.lookEveryMs);
    fillTo(limits.least);
  }).finally(() => clearInterval(looks));
}
