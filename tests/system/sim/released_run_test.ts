// A finished run must release its memory, or a long range of seeds fills the machine.
// Runs in its own process: it asks the garbage collector what is left.

import { it } from "node:test";
import { runSeed } from "../../../lib/sim/run.ts";
import { collect } from "../../support/collect.ts";
import { eventually } from "../../support/until.ts";

/** Runs a seed, and returns a reference to something that only its world keeps. */
function partOfRun(options) {
  const onTraceLine = () => {};
  runSeed({ seed: 2, members: 3, minutes: 0.3, profile: "chaos", onTraceLine, ...options });
  return new WeakRef(onTraceLine);
}

it("nothing keeps the world of a finished run", async () => {
  const parts = [partOfRun({}), partOfRun({ guests: true, java: true, reconfig: true })];
  await eventually(() => {
    collect();
    return parts.every((part) => part.deref() === undefined);
  });
});
