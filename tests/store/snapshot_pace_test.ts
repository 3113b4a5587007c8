import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SnapshotPace } from "../../lib/server/store/snapshot/pace.ts";
import { ManualClock } from "../support/data/store_kit.ts";

/** Returns a function that writes 500 slices, and returns their share of the time. */
function snapshot({ hasLulls = false } = {}) {
  const clock = new ManualClock();
  const tree = { lastZxid: 0n };
  const pace = new SnapshotPace(clock, tree);
  return (txns, turnMs, firstSliceMs = 0) => {
    const begun = clock.mono;
    let spent = 0;
    for (let i = 0; i < 500; i++) {
      tree.lastZxid += txns;
      clock.mono += turnMs;
      pace.next((bytes) => {
        clock.mono += bytes / 200_000 + (i === 0 ? firstSliceMs : 0);
        spent += bytes / 200_000;
      });
      if (hasLulls) pace.lull();
      else clock.run();
    }
    return spent / (clock.mono - begun);
  };
}

const assertThird = (share) => assert.ok(Math.abs(share - 1 / 3) < 0.005, `${share}`);

describe("a snapshot", () => {
  it("does not pause while nobody writes", () => assert.equal(snapshot()(0n, 0), 1));

  for (const turnMs of [0.1, 2, 10]) {
    it(`takes a third of the time while clients write in turns of ${turnMs} ms`, () => {
      assertThird(snapshot()(1n, turnMs));
    });

    it(`takes the same share after the flushes of turns of ${turnMs} ms`, () => {
      assertThird(snapshot({ hasLulls: true })(1n, turnMs));
    });
  }

  it("writes one slice after a flush, and none when its alarm comes later", () => {
    const clock = new ManualClock();
    const tree = { lastZxid: 0n };
    const pace = new SnapshotPace(clock, tree);
    let slices = 0;
    tree.lastZxid += 1n;
    pace.next(() => slices += 1);
    assert.equal(slices, 0);
    pace.lull();
    assert.equal(slices, 1);
    pace.lull();
    clock.run();
    assert.equal(slices, 1);
  });

  it("returns to its share after one slice has stalled", () => {
    const run = snapshot();
    run(1n, 1, 5000);
    assertThird(run(1n, 1));
  });

  it("does not make up for a long stall with one long slice", () => {
    assert.ok(snapshot()(1n, 1000) < 0.006);
  });

  it("speeds up again when the writes end", () => {
    const run = snapshot();
    run(1n, 0.1);
    assert.ok(run(0n, 0) > 0.85);
  });
});
