// Measures several servers, or several ensembles, in turn and in short rounds, so that other load on
// the machine affects all of them. The sides that the others are compared with come last.

import { setTimeout as wait } from "node:timers/promises";
import type { Target } from "./load.ts";
import type { Measure, Scene } from "./measures.ts";
import { type Contender, processorSeconds, type Running } from "./servers.ts";
import { type Row, rowsOf, type Tuning } from "./table.ts";
import { isCompiling, watchThreads } from "./threads.ts";

/** One server or one ensemble. */
export interface Side {
  readonly label: string;
  readonly isServer: boolean;
  readonly tuning?: Tuning;
  readonly targets: readonly Target[];
  pids(): readonly number[];
}

export function sideOf({ label, isServer, tuning }: Contender, { server, target }: Running): Side {
  return { label, isServer, tuning, targets: [target], pids: () => [server.pid] };
}

export interface Rounds {
  /** These come first and are not counted: they warm up the compilers. */
  readonly warm: number;
  /** It also lasts until the last side has worked this long, or thrice that while it compiles. */
  readonly warmMs?: number;
  readonly counted: number;
}

export interface Results<T> {
  /** For each side, the result of each round. */
  readonly figures: T[][];
  /** For each side, the processor time of all counted rounds. */
  readonly seconds: number[];
}

/** Processor time is reported in steps of 10 ms. */
const QUIET_MS = 30;
const QUIET_TRIES = 100;

export const secondsOf = (side: Side): number =>
  side.pids().reduce((sum, pid) => sum + processorSeconds(pid), 0);

/**
 * After a round, a server may still compile, collect garbage or write a snapshot. That must not
 * slow down the round of the next one. Returns the processor time of the side so far.
 */
async function whenQuiet(side: Side): Promise<number> {
  let seconds = secondsOf(side);
  for (let i = 0, before = -1; i < QUIET_TRIES && seconds > before; i++) {
    before = seconds;
    await wait(QUIET_MS);
    seconds = secondsOf(side);
  }
  return seconds;
}

export async function inTurn<S extends Side, T>(
  sides: readonly S[],
  { warm, warmMs = 0, counted }: Rounds,
  prepare: (side: S) => Promise<Scene<T>>,
): Promise<Results<T>> {
  const scenes: Scene<T>[] = [];
  for (const side of sides) scenes.push(await prepare(side));
  const results: Results<T> = { figures: sides.map(() => []), seconds: sides.map(() => 0) };
  let [workedMs, compiles, isWarm] = [0, true, false];
  for (let round = 0; results.figures[0].length < counted; round++) {
    isWarm ||= round >= warm && workedMs >= (compiles ? 3 : 1) * warmMs;
    const workOfLast = watchThreads(sides[sides.length - 1].pids());
    for (const [i, scene] of scenes.entries()) {
      await scene.ready?.();
      const before = scene.ready === undefined ? secondsOf(sides[i]) : await whenQuiet(sides[i]);
      const begun = performance.now();
      const figure = await scene.round();
      if (i === scenes.length - 1) workedMs += performance.now() - begun;
      const used = await whenQuiet(sides[i]) - before;
      if (!isWarm) continue;
      results.figures[i].push(figure);
      results.seconds[i] += used;
    }
    compiles = isCompiling(workOfLast());
  }
  for (const scene of scenes) await scene.end();
  return results;
}

export async function measured(
  all: readonly Side[],
  measure: Measure,
  rounds: Rounds,
  isShort: boolean,
): Promise<Row[]> {
  const sides = all.filter(({ isServer }) => isServer || measure.needsServer !== true);
  const { figures, seconds } = await inTurn(
    sides,
    rounds,
    (side) => measure.prepare(side.targets, isShort),
  );
  return rowsOf(measure, sides, figures, seconds);
}
