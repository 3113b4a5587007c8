// Makes a failing run smaller: shorter, with fewer observers and clients, and without unnecessary
// faults. The result is still a seed with a few options, so that a command can repeat it.

import { FIRST_CLIENT_FAULT } from "./client_faults.ts";
import { FIRST_SWAP } from "./kinds.ts";
import { FIRST_CHANGE } from "./leader_changes.ts";
import { FIRST_LOST_DISK } from "./lost_disks.ts";
import { FIRST_RECONFIG } from "./reconfigs.ts";
import { type RunOptions, type RunResult, runSeed } from "./run.ts";

export interface Shrunk {
  readonly options: RunOptions;
  readonly result: RunResult;
  readonly tries: number;
}

/** An exception during a run counts as a violation. */
export function tryRun(options: RunOptions): RunResult {
  try {
    return runSeed(options);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return {
      seed: options.seed,
      profile: options.profile ?? "chaos",
      members: "?",
      violations: [`it threw: ${error.stack ?? error.message}`],
      hash: "",
      virtualMs: 0,
      steps: 0,
      faultMs: 0,
      faults: 0,
      swaps: 0,
      reconfigs: 0,
      leaderChanges: 0,
      lostDisks: 0,
      clientFaults: 0,
      ops: 0,
      acknowledged: 0,
      coverage: new Map(),
      tail: [],
    };
  }
}

/** The kind of a violation, without its numbers. A smaller run must fail in the same way. */
const kindOf = ({ violations }: RunResult): string =>
  (violations[0] ?? "").replace(/0x[0-9a-f]+|\d+/g, "N").slice(0, 32);

/** Tries at most `triesMax` runs, and stops when `isEnough` returns true. */
export function shrink(
  failing: RunOptions,
  first: RunResult,
  triesMax: number,
  isEnough: () => boolean = () => false,
): Shrunk {
  let best: { options: RunOptions; result: RunResult } = {
    options: { ...failing, onTraceLine: undefined },
    result: first,
  };
  let tries = 0;
  const attempt = (change: Partial<RunOptions>): boolean => {
    if (tries >= triesMax || isEnough()) return false;
    tries += 1;
    const options = { ...best.options, ...change };
    const result = tryRun(options);
    if (result.violations.length === 0 || kindOf(result) !== kindOf(first)) return false;
    best = { options, result };
    return true;
  };
  // What came after the failure is not needed, and often much of what came before is not either.
  const untilIt = (): number => Math.ceil(best.result.faultMs / 60) / 1000;
  if (untilIt() < best.options.minutes) attempt({ minutes: untilIt() });
  for (let part = 2; part <= 16 && attempt({ minutes: failing.minutes / part }); part *= 2);
  attempt({ observers: 0 });
  for (const clients of [1, 2]) if (attempt({ clients })) break;
  const leaveOut = (first: number, count: number): void =>
    skipFaults(first, count, (skip) => attempt({ skip }), () => best.options.skip ?? new Set());
  leaveOut(FIRST_SWAP, best.result.swaps);
  leaveOut(FIRST_RECONFIG, best.result.reconfigs);
  leaveOut(FIRST_CHANGE, best.result.leaderChanges);
  leaveOut(FIRST_LOST_DISK, best.result.lostDisks);
  leaveOut(FIRST_CLIENT_FAULT, best.result.clientFaults);
  leaveOut(0, best.result.faults);
  if (untilIt() < best.options.minutes) attempt({ minutes: untilIt() });
  return { ...best, tries };
}

/** Omits faults: first half of them at a time, then a quarter, down to single ones. */
function skipFaults(
  first: number,
  count: number,
  attempt: (skip: ReadonlySet<number>) => boolean,
  skipped: () => ReadonlySet<number>,
): void {
  for (let size = Math.ceil(count / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < count; from += size) {
      const skip = new Set(skipped());
      const before = skip.size;
      for (let i = from; i < from + size && i < count; i++) skip.add(first + i);
      if (skip.size > before) attempt(skip);
    }
  }
}
