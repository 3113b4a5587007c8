// The test of one bad day: it plays the day, prints the table and the allowed differences, and fails
// for every other difference.

import assert from "node:assert/strict";
import { it } from "node:test";
import type { Day } from "./days.ts";
import type { Result } from "./figures.ts";
import { verdictsOf } from "./judge.ts";
import { installLibraries } from "./libraries.ts";
import { play } from "./play.ts";
import { lineOf, statesOf, tableOf } from "./table.ts";

const { libraries, why } = await installLibraries();

export function testDay(day: Day): void {
  const title = `no library is worse off than at Java when ${day.name}`;
  it(title, { skip: why ?? false }, () => play(day, libraries, (results) => judge(day, results)));
}

function judge(day: Day, results: Result[]): void {
  const lines = [`When ${day.name}:`, tableOf(results)];
  const failures: string[] = [];
  for (const result of results) {
    for (const verdict of verdictsOf(day, result)) {
      if (verdict.exception === null) {
        failures.push(`${lineOf(result, verdict)} (${statesOf(result)})`);
      } else lines.push(`allowed (${verdict.exception}): ${lineOf(result, verdict)}`);
    }
  }
  console.log(`${lines.join("\n")}\n`);
  const missed = results.filter(({ java }) => java.hasHeld && java.lockFreeAfterMs === Infinity);
  assert.ok(
    !day.cutsClients || missed.length === 0,
    "the rival takes the lock of each dead holder",
  );
  assert.ok(failures.length === 0, `worse at zkpeer than at Java:\n${failures.join("\n")}`);
}
