// When a quiet server stops to collect its garbage. tests/soak/quiet_member_test.ts has real ones.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { GarbageWatch } from "../../lib/host/system/garbage.ts";
import { memoryLimit } from "../../lib/host/system/memory_limit.ts";

/** A process with `live` MiB in its heap. Only the watch collects its garbage. */
function watched(live) {
  const state = { live, garbage: 0, busyMs: 0, collections: 0 };
  const watch = new GarbageWatch({
    use() {
      const heap = (state.live + state.garbage) * MIB;
      return { resident: heap + 50 * MIB, heapUsed: heap, heapTotal: heap, external: 0 };
    },
    busyMs: () => state.busyMs,
    collect: () => Object.assign(state, { garbage: 0, collections: state.collections + 1 }),
  });
  /** Each period leaves 1 MiB of garbage. Returns the number of collections in them. */
  const pass = (periods, busyMs = 100) => {
    state.collections = 0;
    for (let n = 0; n < periods; n++) {
      watch.look();
      state.garbage += 1;
      state.busyMs += busyMs;
      watch.lookWhenQuiet();
    }
    return state.collections;
  };
  return { state, pass };
}

describe("the watch of garbage", () => {
  it("collects a small heap whenever a quiet server has left 12 MiB", () => {
    assert.equal(watched(10).pass(60), 5);
  });

  it("does not stop a busy server, and collects after a quiet minute", () => {
    const { pass } = watched(10);
    assert.deepEqual([pass(60, 5000), pass(5), pass(1)], [0, 0, 1]);
  });

  it("does not collect between bursts of load", () => {
    const { pass } = watched(10);
    for (let burst = 0; burst < 20; burst++) assert.equal(pass(1, 5000) + pass(4), 0);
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

  it("stops a server with many live objects only once", () => {
    assert.equal(watched(90).pass(60), 1);
  });

  it("collects again after V8 has shown that those objects are gone", () => {
    const { state, pass } = watched(90);
    pass(20);
    Object.assign(state, { live: 10, garbage: 0 });
    assert.equal(pass(60), 5);
  });
});
