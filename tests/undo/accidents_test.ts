// The first offer of the finder is the state before the whole accident.

import assert from "node:assert/strict";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { undoOfAccident } from "./accident_seeds.ts";

it("the first offer brings back all that repeated, parallel and looped deletions took", async () => {
  await using server = await startServer({ settings: ["forceSync=no"] });
  await using zk = connect(server.connectString);
  let restored = 0;
  for (let seed = 1; seed <= 24; seed++) {
    const { wrong, isRestored } = await undoOfAccident(seed, zk, server.connectString);
    assert.deepEqual(wrong, [], `seed ${seed}`);
    if (isRestored) restored += 1;
  }
  assert.ok(restored >= 22, `only ${restored} undos ended with 0`);
});
