// When a server stops to collect its garbage. tests/soak/quiet_member_test.ts has real ones.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { GarbageWatch } from "../../lib/host/system/garbage.ts";
import { memoryLimit } from "../../lib/host/system/memory_limit.ts";

/** A process with `live` bytes in its heap. Only the watch collects its garbage. */
function watched(live) {
  const state = { live, garbage: 0, collections: 0 };
  const watch = new GarbageWatch({
    use() {
      const heap = state.live + state.garbage;
      return { resident: heap + 50 * MIB, heapUsed: heap, heapTotal: heap, external: 0 };
    },
    collect: () => Object.assign(state, { garbage: 0, collections: state.collections + 1 }),
  });
  /** Each period leaves so many bytes of garbage. Returns the number of collections in them. */
  const pass = (periods, bytes = MIB) => {
    state.collections = 0;
    for (let n = 0; n < periods; n++) {
      watch.look();
      state.garbage += bytes;
    }
    return state.collections;
  };
  return { state, pass };
}

describe("the watch of garbage", () => {
  for (const live of [10, 90]) {
    it(`never stops a server with ${live} MiB of live objects, far from its limit`, () => {
      const { pass } = watched(live * MIB);
      assert.equal(pass(60), 0, "under a light load");
      assert.equal(pass(10, 10 * MIB), 0, "in a burst");
      assert.equal(pass(60, 0), 0, "at rest");
    });
  }

  it("collects near the limit, and no longer when the live objects are gone", () => {
    const { state, pass } = watched(0.8 * memoryLimit());
    assert.ok(pass(60, memoryLimit() / 100) > 0);
    Object.assign(state, { live: 10 * MIB, garbage: 0 });
    assert.equal(pass(60), 0);
  });

  it("lets the event loop run during long work, but only after a collection", async () => {
    const seen = [];
    let external = 0;
    const watch = new GarbageWatch({
      use: () => ({ resident: external, heapUsed: 0, heapTotal: 0, external }),
      collect: () => external = 0,
    });
    function* work() {
      for (const share of [0, 0.1, 0.9, 0.2]) {
        external = share * memoryLimit();
        yield seen.push(share);
      }
    }
    setTimeout(() => seen.push("a turn"));
    await watch.run(work());
    assert.deepEqual(seen, [0, 0.1, 0.9, "a turn", 0.2]);
  });
});

it("looks follow the work, and are the closer the less memory is spare", () => {
  const gapsAt = (resident) => {
    const times = [];
    let now = 0;
    const use = () => (times.push(now), { resident, heapUsed: 0, heapTotal: 0, external: 0 });
    const watch = new GarbageWatch({ use, collect: assert.fail });
    for (; times.length < 2; now++) watch.worked(now);
    return times[1] - times[0];
  };
  const alarming = memoryLimit() * 2 / 3;
  assert.equal(gapsAt(alarming), 50);
  assert.equal(gapsAt(Math.ceil(alarming) - 400 * MIB), 200);
});
