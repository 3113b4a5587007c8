// Chaos under load on mixed ensembles of three and five members, for half a minute each.
// soak/chaos_test.ts runs longer. CHAOS_SEED=N gives other faults.

import { rmSync } from "node:fs";
import { describe, it } from "node:test";
import { chaos, summaryOf } from "../support/chaos/chaos.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";

const SEED = Number(process.env.CHAOS_SEED ?? 1);
const FOR_MS = 24_000;
const ENSEMBLES = [
  [OURS, OURS, "3.9.6"],
  [OURS, OURS, "3.6.4"], // two of 3.6.4 may break each other (ZOOKEEPER-4394)
  ["3.4.14", OURS, "3.4.14"],
  [OURS, OURS, OURS],
  [OURS, "3.9.6", OURS, "3.9.6", OURS],
];

describe(`chaos with seed ${SEED}`, { skip: javaUnavailable() ?? false }, () => {
  for (const [at, kinds] of rows([...ENSEMBLES.entries()], [0], ([at]) => at)) {
    it(`${kinds.join(", ")} keep every guarantee`, { timeout: 900_000 }, async (t) => {
      const replay = `CHAOS_SEED=${SEED} deno task interop --only chaos --all-rows`;
      const plan = { kinds, seed: SEED + at, forMs: FOR_MS, replay };
      const report = await chaos(plan, (line) => t.diagnostic(line));
      t.diagnostic(summaryOf(report));
      rmSync(report.dir, { recursive: true });
    });
  }
});
