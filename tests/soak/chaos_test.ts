// Chaos under load on mixed ensembles of three and five members, for ten minutes.
// interop/chaos_test.ts is the short version. CHAOS_MINUTES=N takes N minutes for each ensemble.
// CHAOS_SEED=N repeats the faults of an earlier run.

import { rmSync } from "node:fs";
import { randomInt } from "node:crypto";
import { describe, it } from "node:test";
import { chaos, summaryOf } from "../support/chaos/chaos.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";

const SEED = Number(process.env.CHAOS_SEED ?? randomInt(1, 1_000_000));
const ENSEMBLES = [
  [OURS, OURS, "3.9.5"],
  [OURS, OURS, "3.6.4"], // two of 3.6.4 may break each other (ZOOKEEPER-4394)
  ["3.4.14", OURS, "3.4.14"],
  [OURS, OURS, OURS],
  [OURS, "3.9.5", OURS, "3.6.4", OURS],
  ["3.8.6", OURS, "3.7.2", OURS, "3.5.10"],
  ["3.10.0", OURS, "3.9.7"],
];
const MINUTES = Number(process.env.CHAOS_MINUTES ?? 10 / ENSEMBLES.length);
const FOR_MS = Math.round(MINUTES * 60_000);

describe(`chaos with seed ${SEED}`, { skip: javaUnavailable() ?? false }, () => {
  for (const [at, kinds] of ENSEMBLES.entries()) {
    it(`${kinds.join(", ")} keep every guarantee`, { timeout: FOR_MS + 800_000 }, async (t) => {
      const replay = `CHAOS_SEED=${SEED} deno task soak --only chaos`;
      const plan = { kinds, seed: SEED + at, forMs: FOR_MS, replay };
      const report = await chaos(plan, (line) => t.diagnostic(line));
      t.diagnostic(summaryOf(report));
      rmSync(report.dir, { recursive: true });
    });
  }
});
