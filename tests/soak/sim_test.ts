// Thousands of seeds of the simulator. SIM_SEEDS=A..B chooses the seeds.

import assert from "node:assert/strict";
import process from "node:process";
import { describe, it } from "node:test";
import { tryRun } from "../../lib/sim/shrink.ts";
import { runVerdict } from "../sim/verdict_run.ts";

describe("simulated ensembles", () => {
  it("keep every guarantee under thousands of seeds", () => {
    const [from = "1", to = "5000"] = (process.env.SIM_SEEDS ?? "1..5000").split("..");
    const failed: string[] = [];
    for (let seed = Number(from); seed <= Number(to); seed++) {
      const { violations } = tryRun({ seed, members: null, minutes: 1, profile: null });
      if (violations.length === 0) continue;
      failed.push(`seed ${seed}: ${violations[0]}`);
      console.log(failed.at(-1)); // the report comes only when the file ends, an hour later
    }
    assert.deepEqual(failed, []);
  });

  it("get a true verdict under a thousand seeds", async () => {
    const failed = [];
    for (let seed = 1; seed <= 1000; seed++) failed.push((await runVerdict(seed)).violation);
    assert.deepEqual(failed.filter((violation) => violation !== null), []);
  });
});
