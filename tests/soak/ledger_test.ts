// Apache's Java client and kazoo write to a mixed ensemble for ten minutes, while members are killed.
// No acknowledged write may be lost. LEDGER_MINUTES=60 gives the long run, and CHAOS_SEED=N repeats
// the kills of an earlier one.

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { rmSync } from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { killOne, loseQuorum } from "../support/chaos/chaos.ts";
import { installed } from "../support/clients/kazoo.ts";
import { allWriteAgain, breaches, linesOf, startWriters } from "../support/clients/ledger.ts";
import { Seeded } from "../support/generate.ts";
import { launchWith } from "../support/memory/ensemble.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { digestTrouble, equalTrees, logTrouble } from "../support/servers/trees.ts";

const JAVA = "3.9.5";
const MINUTES = Number(process.env.LEDGER_MINUTES ?? 10);
const SEED = Number(process.env.CHAOS_SEED ?? randomInt(1, 1_000_000));

it(`real clients lose no write while members are killed (seed ${SEED})`, {
  skip: javaUnavailable(JAVA) ?? installed.why ?? false,
}, async (t) => {
  const made = await MixedEnsemble.lay([OURS, JAVA, OURS], {
    ...launchWith(128),
    settings: { snapCount: "2000", "autopurge.purgeInterval": "1" },
  });
  t.after(() => made.close());
  await made.startAll();
  const writers = await startWriters(made);
  t.after(() => Promise.all(writers.map((writer) => writer.stop())));
  const random = new Seeded(SEED);
  const leaders = { [JAVA]: 0, [OURS]: 0 };
  for (const last = performance.now() + MINUTES * 60_000; performance.now() < last;) {
    await allWriteAgain(writers);
    await wait(random.below(15_000));
    leaders[made.seat(await made.leader()).kind] += 1;
    const { end } = await random.pick([killOne, killOne, killOne, loseQuorum])(made, random);
    await wait(random.below(10_000));
    await end();
    await made.serving();
  }
  await allWriteAgain(writers);
  await Promise.all(writers.map((writer) => writer.stop()));
  const lines = writers.flatMap(linesOf);
  const tree = await equalTrees(made);
  const wrong = [...breaches(lines, tree), ...await digestTrouble(made), ...logTrouble(made)];
  assert.deepEqual(wrong.slice(0, 20), [], `logs and data: ${made.dir}`);
  const acknowledged = lines.filter(([, what]) => what !== "deleting").length;
  console.log(`# ${acknowledged} acknowledged writes; kills by leader: ${JSON.stringify(leaders)}`);
  await made.close();
  rmSync(made.dir, { recursive: true });
});
