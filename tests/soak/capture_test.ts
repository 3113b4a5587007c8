// Each finding about many simulated ensembles is true. CAPTURE_SEEDS=N sets their number.

import assert from "node:assert/strict";
import process from "node:process";
import { it } from "node:test";
import { falsehoodsOf } from "../system/capture/sim_judge.ts";

const SEEDS = Number(process.env.CAPTURE_SEEDS ?? 420);

it(`no finding about ${SEEDS} simulated runs is false`, async () => {
  const wrong = [];
  for (let seed = 0; seed < SEEDS; seed++) wrong.push(...await falsehoodsOf(seed));
  assert.deepEqual(wrong, []);
});

/**
 * All have the fault "no quorum". Under TLS an observer looks like a follower, so the cause is
 * given as "ended", or the next term is dated too early (docs/debug/decoding.md).
 */
const MISJUDGED_UNDER_TLS = [20, 62, 104, 146];

it("no further finding about 168 runs with an encrypted quorum port is false", async () => {
  const wrong = [];
  for (let seed = 0; seed < 168; seed++) {
    if ((await falsehoodsOf(seed, true)).length > 0) wrong.push(seed);
  }
  assert.deepEqual(wrong, MISJUDGED_UNDER_TLS);
});
