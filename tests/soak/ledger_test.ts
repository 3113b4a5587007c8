// Apache's Java client and kazoo write to a mixed ensemble for an hour, while members are killed.
// No acknowledged write may be lost. LEDGER_MINUTES=N sets the time, and CHAOS_SEED=N the kills.
//
// Each writer prints a ledger. A line is `created PATH`, `deleting PATH` or `deleted PATH`. The data
// of PARENT/N is its path, N % 100 times. A writer ends at any answer that a lost write would cause.

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { killOne, loseQuorum } from "../support/chaos/chaos.ts";
import { scripts } from "../support/clients/install.ts";
import { installed, kazooCommand } from "../support/clients/kazoo.ts";
import { Seeded } from "../support/generate.ts";
import { launchWith } from "../support/memory/ensemble.ts";
import { startChild } from "../support/servers/child.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { digestTrouble, equalTrees, logTrouble } from "../support/servers/trees.ts";
import { eventually } from "../support/until.ts";

const JAVA = "3.9.5";
const MINUTES = Number(process.env.LEDGER_MINUTES ?? 60);
const SEED = Number(process.env.CHAOS_SEED ?? randomInt(1, 1_000_000));

async function startWriters(made) {
  const servers = made.seats.map(({ host, clientPort }) => `${host}:${clientPort}`).join();
  const java = ["java", "-Xmx128m", "-cp", (await prepare(JAVA)).classpath];
  const commands = {
    java: [...java, join(scripts, "java/LedgerWriter.java"), servers],
    kazoo: kazooCommand(installed.dir, "kazoo_ledger.py", servers),
  };
  return await Promise.all(
    Object.entries(commands).map(async ([name, command]) => {
      await made.persist(made.sids, `/${name}`);
      return startChild([...command, `/${name}`], { logFile: join(made.dir, `${name}.log`) });
    }),
  );
}

const linesOf = (writer) => [...writer.log().matchAll(/^(created|deleting|deleted) (\S+)\n/gm)];

async function allWriteAgain(writers) {
  const before = writers.map((writer) => linesOf(writer).length);
  const hasWritten = (writer, i) => linesOf(writer).length > before[i] + 3;
  const isOver = (writer, i) => writer.exit() !== null || hasWritten(writer, i);
  await eventually(() => writers.every(isOver), "writes", { limitMs: 120_000, everyMs: 1000 });
  for (const writer of writers) assert.equal(writer.exit(), null, writer.log().slice(-2000));
}

/** What the tree has against the last line about each path. */
function breaches(lines, tree) {
  return [...new Map(lines.map(([, what, path]) => [path, what]))].flatMap(([path, what]) => {
    const value = tree.get(path)?.value;
    if (value === undefined) return what === "created" ? [`${path} is lost`] : [];
    if (what === "deleted") return [`${path} is back`];
    return value === path.repeat(path.split("/")[2] % 100) ? [] : [`${path} has wrong data`];
  });
}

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
