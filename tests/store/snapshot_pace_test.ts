import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SnapshotPace } from "../../lib/store/snapshot_pace.ts";
import { ManualClock } from "../support/store_kit.ts";

/** Returns a function that writes 500 slices, and returns their share of the time. */
function snapshot() {
  const clock = new ManualClock();
  const tree = { lastZxid: 0n };
  const pace = new SnapshotPace(clock, tree);
  return (txns, turnMs) => {
    const begun = clock.mono;
    let spent = 0;
    for (let i = 0; i < 500; i++) {
      tree.lastZxid += txns;
      clock.mono += turnMs;
      pace.next((bytes) => {
        clock.mono += bytes / 200_000;
        spent += bytes / 200_000;
      });
      clock.run();
    }
    return spent / (clock.mono - begun);
  };
}

describe("a snapshot", () => {
  it("does not pause while nobody writes", () => assert.equal(snapshot()(0n, 0), 1));

  for (const turnMs of [0.1, 2, 10]) {
    it(`takes a sixth of the time while clients write in turns of ${turnMs} ms`, () => {
      assert.equal(snapshot()(1n, turnMs).toFixed(2), "0.17");
    });
  }

  it("does not make up for a long stall with one long slice", () => {
    assert.ok(snapshot()(1n, 1000) < 0.003);
  });

  it("speeds up again when the writes end", () => {
    const run = snapshot();
    run(1n, 0.1);
    assert.ok(run(0n, 0) > 0.85);
  });
});
