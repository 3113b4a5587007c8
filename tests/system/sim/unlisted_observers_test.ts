// Ensembles with unlisted observers under faults: every check of other seeds holds, and so do those
// of lib/sim/unlisted_observer_checks.ts. In the end, each unlisted observer has the leader's tree.

import assert from "node:assert/strict";
import { it } from "node:test";
import { tryRun } from "../../../lib/sim/shrink.ts";

const ROWS = [
  ["members that behave as Java", { java: true }, "an unlisted observer has joined"],
  ["members that keep their clients", {}, "an unlisted observer's clients: kept"],
  [
    "members that change",
    { reconfig: true },
    "a forced change of members beside unlisted observers",
  ],
  [
    "Java members that change",
    { java: true, reconfig: true },
    "a forced change of members beside unlisted observers",
  ],
] as const;

for (const [members, options, reached] of ROWS) {
  it(`unlisted observers do no harm to ${members}`, () => {
    const isReached = [2, 3, 4, 5].some((seed) => {
      const run = { seed, members: 3, minutes: 1, profile: "chaos", guests: true };
      const result = tryRun({ ...run, ...options });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
      return result.coverage.has(reached);
    });
    assert.ok(isReached, reached);
  });
}
