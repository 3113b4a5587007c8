// zkpeer starts where Java starts, on the same folder: each trait of a site alone, and in seeded
// mixes. ZKTEST_ONLY is a pattern for the titles to run.

import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { output, unpackedArchive } from "../support/servers/archive.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import {
  prepareHomes,
  TRAITS,
  traitsOf,
  trial,
  whyNoTrials,
} from "../support/surroundings/trial.ts";

const SEEDS = 3 * TRAITS.length;
const only = new RegExp(process.env.ZKTEST_ONLY ?? "");

describe("zkpeer serves as Java does", { skip: javaUnavailable() ?? whyNoTrials }, () => {
  let dir, homes;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-surroundings-"));
    homes = await prepareHomes(dir, await unpackedArchive(dir));
  });
  after(() => output("rm", "-rf", dir));

  const check = (title, work) => only.test(title) && it(title, work);
  for (const [at, trait] of TRAITS.entries()) {
    check(`alone, of ${trait.group}: ${trait.name}`, async () => {
      assert.ok(await trial(homes, SEEDS + at, [trait]), "Java does not serve");
    });
  }
  const withoutJava = [];
  for (let seed = 0; seed < SEEDS; seed++) {
    check(`seed ${seed}: ${traitsOf(seed).map(({ name }) => name).join("; ")}`, async () => {
      if (!await trial(homes, seed)) withoutJava.push(seed);
    });
  }
  it("Java has served for nineteen of twenty seeds", (test) => {
    test.diagnostic(`seeds without Java: ${withoutJava}`);
    assert.ok(withoutJava.length <= SEEDS / 20);
  });
});
