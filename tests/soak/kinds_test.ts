// Ten minutes of chaos under load in which members also change between zkpeer and a Java release, on
// the same data. After each round all members must hold the same tree, with each acknowledged write,
// and no Java server may have printed "Digests are not matching", except as Java servers among
// themselves do. CHAOS_MINUTES=N takes N minutes for each ensemble, and 20 gives the long run.
// CHAOS_SEED=N repeats an earlier run's faults.

import { randomInt } from "node:crypto";
import { rmSync } from "node:fs";
import { describe, it } from "node:test";
import process from "node:process";
import { chaos, summaryOf } from "../support/chaos/chaos.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { logTrouble } from "../support/servers/trees.ts";

const SEED = Number(process.env.CHAOS_SEED ?? randomInt(1, 1_000_000));
/**
 * Not releases from 3.5.10 to 3.9.2: followers of these under a leader of these log transactions
 * twice (ZOOKEEPER-4394), and so they differ without us.
 */
const ENSEMBLES = [
  { changeTo: "3.9.5", kinds: [OURS, OURS, "3.9.5"] },
  { changeTo: "3.9.5", kinds: ["3.9.5", OURS, "3.9.5", OURS, OURS] },
  {
    changeTo: "3.4.14",
    kinds: [OURS, "3.4.14", OURS],
    settings: { "snapshot.trust.empty": "true" }, // 3.4 writes its first snapshot late
  },
  { changeTo: "3.10.0", kinds: ["3.10.0", OURS, "3.10.0"] },
];
const MINUTES = Number(process.env.CHAOS_MINUTES ?? 10 / ENSEMBLES.length);

describe(
  `chaos and changes of kind with seed ${SEED}`,
  { skip: javaUnavailable() ?? false },
  () => {
    for (const [at, ensemble] of ENSEMBLES.entries()) {
      const timeout = (MINUTES + 10) * 60_000;
      it(`${ensemble.kinds.join(", ")} keep every guarantee`, { timeout }, async (t) => {
        const replay = `CHAOS_SEED=${SEED} deno task soak --only kinds`;
        // Which other errors are ordinary in Java's logs is a matter of chaos_test.ts.
        const logs = (made) => logTrouble(made);
        const plan = { ...ensemble, logs, seed: SEED + at, forMs: MINUTES * 60_000, replay };
        const report = await chaos(plan, (line) => t.diagnostic(line));
        t.diagnostic(summaryOf(report));
        rmSync(report.dir, { recursive: true });
      });
    }
  },
);
