// Plays one bad day with all libraries, at an ensemble of zkpeers and at one of Java. Both run at
// the same time and share the drivers, so the load of the machine delays both alike.

import { setTimeout as wait } from "node:timers/promises";
import { OURS } from "../servers/mixed_ensemble.ts";
import { within } from "../until.ts";
import { type Day, SYNC_LIMIT } from "./days.ts";
import { Driver } from "./driver.ts";
import type { Cell, Result } from "./figures.ts";
import { JAVA, type Library } from "./libraries.ts";
import { Program } from "./program.ts";
import { changesMsOf } from "./roles.ts";
import { Stage, TICK_MS } from "./stage.ts";

const STEP_LIMIT_MS = 90_000;

/** Hands the results to `judge`. The servers' logs stay if anything throws. */
export async function play(
  day: Day,
  libraries: readonly Library[],
  judge: (results: Result[]) => void,
): Promise<void> {
  const stages = [new Stage(), new Stage()];
  const drivers = libraries.map((library) => new Driver(library));
  try {
    const built = await Promise.allSettled(
      [OURS, JAVA].map((kind, at) =>
        stages[at].build(kind, day.places, day.syncLimit ?? SYNC_LIMIT)
      ),
    );
    for (const result of built) if (result.status === "rejected") throw result.reason;
    judge(await measure(day, stages, drivers));
  } catch (error) {
    console.log(`the logs are in ${stages.map(({ dir }) => dir).join(" and ")}`);
    throw error;
  } finally {
    for (const driver of drivers) driver.stop();
    await Promise.all(stages.map((stage) => stage.close()));
  }
  for (const stage of stages) stage.removeLogs();
}

/** A cell with its program at each stage. */
interface Pair {
  readonly cell: Cell;
  readonly programs: readonly Program[];
}

async function measure(day: Day, stages: Stage[], drivers: Driver[]): Promise<Result[]> {
  const pairs: Pair[] = [];
  const over = new AbortController();
  try {
    const changesMs = day.timeoutsMs.flatMap((ms) =>
      day.roles.flatMap((role) => changesMsOf(role, ms))
    );
    await Promise.all(stages.map((stage) => stage.planChanges(changesMs)));
    // Long sessions come first. They bear the time that a JVM needs to load its classes.
    for (const timeoutMs of day.timeoutsMs.toSorted((a, b) => b - a)) {
      const more = drivers.flatMap((driver) =>
        day.places.flatMap((place) =>
          day.roles.map((role) => {
            const cell = { library: driver.library, role, place, timeoutMs };
            return { cell, programs: stages.map((stage) => new Program(cell, driver, stage)) };
          })
        )
      );
      pairs.push(...more);
      await allDo(more, "prepare");
    }
    // The leader must know of a recent request, or a cut would end a session at a random time.
    await allDo(pairs, "read");
    await wait(TICK_MS / 2);
    await allDo(pairs, "lineUp");
    const start = performance.now();
    const troubles = stages.map((stage) => day.trouble(stage));
    const work = stages.map((stage) => stage.begin(over.signal));
    for (const { programs } of pairs) programs.forEach((program) => program.act());
    await Promise.race([Promise.all([wait(day.lastsMs), ...troubles]), ...work]);
    const end = performance.now();
    return pairs.map(({ cell, programs: [ours, java] }) => (
      { ...cell, ours: ours.figures(start, end), java: java.figures(start, end) }
    ));
  } finally {
    over.abort();
    for (const { programs } of pairs) programs.forEach((program) => program.stop());
    for (const driver of drivers) driver.check();
  }
}

/** A step before the day, which must succeed for every program. */
async function allDo(pairs: readonly Pair[], step: "prepare" | "read" | "lineUp"): Promise<void> {
  const open = new Map(
    pairs.flatMap(({ cell: { library, role, place }, programs }) =>
      programs.map((
        program,
        at,
      ) => [program, `${library.name}, ${role.name} at the ${place} of ${[OURS, JAVA][at]}`])
    ),
  );
  const lacking = () => `the step ${step} has failed for ${[...open.values()].join("; ")}`;
  const steps = [...open.keys()].map(async (program) => {
    if (await program[step]()) open.delete(program);
  });
  await within(Promise.all(steps), STEP_LIMIT_MS, lacking);
  if (open.size > 0) throw new Error(lacking());
}
