// A short crash test: a few kills of each kind. tests/soak/crash_test.ts runs more of them.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { crashRounds } from "../../support/crash/rounds.ts";

test("a killed server has everything it acknowledged, once, and nothing else", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-crash-"));
  const report = await crashRounds({ dir, rounds: 5, seed: 1 });
  assert.ok(report.acknowledged > 100, `${report.acknowledged} writes are too few for this test`);
  assert.deepEqual(report.kills, { time: 2, snapshot: 1, log: 1, start: 1 });
  rmSync(dir, { recursive: true });
});
