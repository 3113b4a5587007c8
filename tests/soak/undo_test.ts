// `restore --into` at full size on Java servers, and under many seeds.

import assert from "node:assert/strict";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { undoOfAccident } from "../system/undo/accident_seeds.ts";
import { undoWithGaps } from "../system/undo/gap_seeds.ts";
import { undoInJava } from "../undo/java_story.ts";
import { runUndo } from "../undo/undo_seeds.ts";

it("an undo keeps its promises under 1,000 seeds", async () => {
  for (let seed = 1; seed <= 1000; seed++) {
    assert.deepEqual((await runUndo(seed)).wrong, [], `seed ${seed}`);
  }
});

it("exit code 0 means the whole subtree, wherever the gaps are, under 3,000 seeds", async () => {
  await using server = await startServer({ settings: ["forceSync=no"] });
  for (let seed = 1; seed <= 3000; seed++) {
    assert.deepEqual(await undoWithGaps(seed, server.connectString), [], `seed ${seed}`);
  }
});

it("an undo that ends with 0 has all that an accident took, under 1,000 seeds", async () => {
  await using server = await startServer({ settings: ["forceSync=no"] });
  await using zk = connect(server.connectString);
  for (let seed = 1; seed <= 1000; seed++) {
    const { wrong } = await undoOfAccident(seed, zk, server.connectString);
    assert.deepEqual(wrong, [], `seed ${seed}`);
  }
});

const skip = javaUnavailable("3.9.5") ?? false;
it(
  "a deleteall of 10,000 znodes is undone in spite of kills",
  { skip },
  () => undoInJava("3.9.5", 10_000, 3),
);
