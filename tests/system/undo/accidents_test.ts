// Generated accidents: accident_seeds.ts has the judge.

import assert from "node:assert/strict";
import { it } from "node:test";
import { connect, startServer } from "../../../mod.ts";
import { undoOfAccident } from "./accident_seeds.ts";

it("an undo that ends with 0 has all that repeated, recursive and looped deletions took", async () => {
  await using server = await startServer({ settings: ["forceSync=no"] });
  await using zk = connect(server.connectString);
  let restored = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const { wrong, isRestored } = await undoOfAccident(seed, zk, server.connectString);
    assert.deepEqual(wrong, [], `seed ${seed}`);
    if (isRestored) restored += 1;
  }
  assert.ok(restored >= 4, `only ${restored} undos ended with 0`);
});
