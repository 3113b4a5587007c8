// Whole ensembles under seeds: a few fixed ones, and a third of those that ever failed
// (fixtures/seeds.txt). A seed gives the same run on both runtimes.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { tryRun } from "../../../lib/sim/shrink.ts";
import { NO_STRAINS } from "../../../lib/sim/strains.ts";
import { denoPath } from "../../support/servers/zkpeer.ts";
import { readSeeds } from "./sim_seeds.ts";
import { MUTANTS, sourcesOf } from "../../tools/mutants.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const FIXED = [1, 3, 5, 7, 10, 12];
const STANDALONE = { mayStandAlone: true, troublesClients: true };
const LATE = { minutes: 0.5, strains: { losesDisks: true, isDataLate: true } };
const STRAINED = [
  [14, { java: true }, "a snapshot outlasts initLimit"],
  [16, { java: true, reconfig: true }, "an open reconfig promotes a Java observer"],
  [323, {}, "an observer brings a kept client from a deposed leader"],
  [5, { profile: "calm" }, "the holder of a lock is cut off together with its leader"],
  [2, {}, "a client moves while its write is under way, and reads at once"],
  [24, {}, "short sessions at members that are cut off"],
  [2, { members: 1, observers: 0, strains: STANDALONE }, "a standalone server flushes slowly"],
  [3143, {}, "the voter that an oracle does not favour dies after its vote"],
  [30, LATE, "the log volumes of a quorum are late"],
  [39, LATE, "a message to a restored member is late"],
  [
    7015,
    { ...LATE, java: true, reconfig: true },
    "the followers that a Java sync has asked are gone",
  ],
];

describe("an ensemble under a seed", () => {
  for (const seed of FIXED) {
    it(`keeps every guarantee (seed ${seed})`, () => {
      const result = tryRun({ seed, members: null, minutes: 0.5, profile: null });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
      assert.ok(result.acknowledged > 0, "clients were served");
    });
  }

  for (const seed of FIXED) {
    it(`keeps every promise beside members that behave as Java does (seed ${seed})`, () => {
      const result = tryRun({ seed, members: null, minutes: 0.5, profile: null, java: true });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
    });
  }

  for (const { seed, what, ...options } of readSeeds()) {
    it(`keeps every guarantee where it once did not (seed ${seed}: ${what})`, () => {
      const result = tryRun({
        seed,
        members: null,
        profile: null,
        strains: NO_STRAINS,
        ...options,
      });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
    });
  }

  for (const [seed, options, what] of STRAINED) {
    it(`keeps every guarantee under strains (seed ${seed}: ${what})`, () => {
      // Other habits would lead these seeds away from what they were chosen for.
      const strains = { hasHabits: false, badDays: [], ...options.strains };
      const result = tryRun({
        seed,
        members: null,
        minutes: 1,
        profile: null,
        ...options,
        strains,
      });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
    });
  }

  it("runs the same on Deno and on Node", () => {
    const seeds = ["2", "6"];
    const script = join(ROOT, "tests", "sim", "sim_hash.ts");
    const options = {
      cwd: ROOT,
      encoding: "utf8",
      maxBuffer: 1 << 20,
    } as const;
    const node = execFileSync("node", ["--import", "tsx", script, ...seeds], options);
    const words = ["run", "-A", "--no-check", script, ...seeds];
    const deno = execFileSync(denoPath(), words, options);
    assert.equal(deno, node);
    assert.equal(node.trim().split("\n").length, seeds.length);
  });

  it("has deliberate bugs to test it with: each still finds its place in the sources", () => {
    assert.ok(MUTANTS.length >= 15);
    for (const mutant of MUTANTS) assert.ok(sourcesOf(mutant).size > 0, mutant.name);
  });
});
