// When a standalone server waits for its flushes, under virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Patience } from "../../lib/host/disk/patience.ts";

/** Flushes follow one another for ten minutes. Returns the share of time that the loop waited. */
function waitedShare(durationOf) {
  const patience = new Patience();
  let [now, waited] = [0, 0];
  for (let i = 0; now < 600_000; now += durationOf(i++)) {
    if (!patience.mayWait(now)) continue;
    patience.waited(now, now + durationOf(i));
    waited += durationOf(i);
  }
  return waited / now;
}

describe("the event loop", () => {
  it("keeps waiting for a fast device that is slow now and then", () => {
    assert.equal(waitedShare((i) => i % 10_000 === 0 ? 30 : 0.5), 1);
  });

  it("waits for a slow device a hundredth of the time", () => {
    for (const millis of [6, 50, 1000]) {
      const share = waitedShare(() => millis);
      assert.ok(share > 0.009 && share < 0.012, `${millis} ms: ${share}`);
    }
  });

  it("stops waiting after one stall, however long the device was fast before", () => {
    const patience = new Patience();
    patience.waited(1e9, 1e9 + 200);
    assert.equal(patience.mayWait(1e9 + 200), false);
    assert.equal(patience.mayWait(1e9 + 20_000), true);
  });
});
