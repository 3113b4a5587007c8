// Ensembles with guests under faults: every check of other seeds holds, and so do those of
// lib/sim/guest_checks.ts. In the end, each guest has the leader's tree.

import assert from "node:assert/strict";
import { it } from "node:test";
import { tryRun } from "../../../lib/sim/shrink.ts";

const ROWS = [
  ["members that behave as Java", { java: true }, "a guest has joined"],
  ["members that keep their clients", {}, "a guest's clients: kept"],
  ["members that change", { reconfig: true }, "a forced change of members beside guests"],
  [
    "Java members that change",
    { java: true, reconfig: true },
    "a forced change of members beside guests",
  ],
] as const;

for (const [members, options, reached] of ROWS) {
  it(`guests do no harm to ${members}`, () => {
    const isReached = [2, 3, 4, 5].some((seed) => {
      const run = { seed, members: 3, minutes: 1, profile: "chaos", guests: true };
      const result = tryRun({ ...run, ...options });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
      return result.coverage.has(reached);
    });
    assert.ok(isReached, reached);
  });
}
