// Ensembles whose membership changes under faults: every check of other seeds holds, and in the end
// all servers have one membership, in memory, in /zookeeper/config and in their files.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { tryRun } from "../../../lib/sim/shrink.ts";
import { NO_STRAINS } from "../../../lib/sim/strains.ts";

/**
 * 1: a removed server heard an older membership in which it was the only voter. 22: the only voter
 * moved its quorum port and went on listening at the old one. 105: a removed server with a new file
 * won each election, and nobody could follow it. 136: a new voter that did not know that it was one
 * was in another round than the old one. 1112: the only voter moved its quorum port, and its tree
 * lacked transactions that it had proposed after that. 1540: one of two voters became an observer,
 * and the leader waited for it for ever.
 */
const SEEDS = [1, 3, 22, 105, 136, 1112, 1540];

describe("an ensemble whose membership changes", () => {
  for (const seed of SEEDS) {
    it(`keeps every guarantee (seed ${seed})`, () => {
      const result = tryRun({
        seed,
        members: null,
        minutes: 1,
        profile: null,
        reconfig: true,
        strains: NO_STRAINS,
      });
      assert.deepEqual(result.violations, [], result.tail.join("\n"));
      const done = [...result.coverage].filter(([what]) => /^reconfig: .*: done/.test(what));
      assert.ok(done.length > 0, "the membership has changed");
    });
  }
});
