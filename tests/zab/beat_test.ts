// What a packet proves that is read after a stall (quorum.md 7.15).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Beat } from "../../lib/server/zab/beat.ts";

function started() {
  const beat = new Beat(2000);
  beat.start(0);
  return beat;
}

describe("a beat", () => {
  it("rings every half tick, and keeps its rhythm when it is a little late", () => {
    const beat = started();
    assert.deepEqual([beat.ring(999), beat.ring(1000), beat.ring(3000)], [null, 0, 0]);
    assert.deepEqual([beat.deadline, beat.isAfterStall], [3000, false]);
  });

  it("reports a stall when it is more than half a tick late", () => {
    const beat = started();
    assert.deepEqual([beat.ring(2001), beat.deadline, beat.isAfterStall], [1001, 3001, true]);
  });

  it("dates a packet back to the stall, whether it is read before or after the beat rings", () => {
    const beat = started();
    assert.deepEqual([beat.arrivalOf(700), beat.arrivalOf(9000)], [700, 1000]);
    beat.ring(9000);
    assert.equal(beat.arrivalOf(9000), 1000);
  });

  it("lets such packets renew a lease until that lease would be over too", () => {
    const beat = started();
    assert.equal(beat.mayRenew(10_000, 500), false);
    beat.ring(9000);
    assert.deepEqual([10_999, 11_000].map((now) => beat.mayRenew(10_000, now)), [true, false]);
  });

  it("dates it back to the first of several stalls, until two beats were in time", () => {
    const beat = started();
    for (const now of [5000, 6000, 10_000, 11_000]) beat.ring(now);
    assert.equal(beat.arrivalOf(11_500), 1000);
    beat.ring(12_000);
    assert.equal(beat.arrivalOf(12_500), 12_500);
  });
});
