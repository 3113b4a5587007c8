// Each finding about a simulated ensemble is true, wherever the capture was made. One seed for each
// fault; soak/capture_test.ts runs many.

import assert from "node:assert/strict";
import { it } from "node:test";
import { falsehoodsOf } from "./sim_judge.ts";
import { FAULTS } from "./sim_run.ts";

const NAMES = Object.keys(FAULTS);
/** The first rounds have ensembles of Java, of zkpeer, and of both. */
for (const round of [0, 1, 2]) {
  for (const [i, name] of NAMES.entries()) {
    const seed = round * NAMES.length + i;
    it(`the findings about ${name === "none" ? "a sound ensemble" : name} are true (seed ${seed})`, async () => {
      assert.deepEqual(await falsehoodsOf(seed), []);
    });
  }
}

for (
  const [seed, what] of [
    [90, "a leader commits old proposals when its quorum is back"],
    [157, "followers keep their clients' writes until a new leader serves"],
    [325, "a paused leader comes back long after the election"],
    [340, "packets of an old leader arrive after a cut"],
    [480, "an old leader has missed the reset of a link"],
  ]
) {
  it(`the findings are true if ${what} (seed ${seed})`, async () => {
    assert.deepEqual(await falsehoodsOf(seed), []);
  });
}

for (const seed of [0, 3, 6, 17, 60]) {
  it(`the times of encrypted links show ${NAMES[seed % NAMES.length]} (seed ${seed})`, async () => {
    assert.deepEqual(await falsehoodsOf(seed, true), []);
  });
}
