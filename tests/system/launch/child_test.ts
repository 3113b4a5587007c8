import assert from "node:assert/strict";
import { devNull } from "node:os";
import { it } from "node:test";
import { startChild } from "../../../lib/host/launch/child.ts";

it("a child can be stopped between its end and the news of it", async () => {
  const children = [1, 2].map(() => startChild(["true"], { logFile: devNull }));
  // Both end meanwhile, so the runtime collects both before it reports the first.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  await Promise.race(children.map(({ exited }) => exited));
  const exits = await Promise.all(children.map((child) => child.stop()));
  assert.equal(exits.length, children.filter((child) => child.exit() !== null).length);
});
