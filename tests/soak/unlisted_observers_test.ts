// Unlisted observers at full size: beside the elections of each line of Java releases, and in the
// simulator.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { tryRun } from "../../lib/sim/shrink.ts";
import { joinDuringElections } from "../support/safety/unlisted_observer_joins.ts";
import { javaUnavailable } from "../support/servers/java.ts";

for (const version of ["3.4.14", "3.5.10", "3.6.4", "3.8.6", "3.9.5", "3.9.7", "3.10.0"]) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `200 unlisted observers with wrong lists do no harm to Java ${version}`,
    { skip },
    () => joinDuringElections(version, 200),
  );
}

// If two trees differ under `--java`, suspect a bug of Java first: a DIFF that lacks an epoch
// (quorum.md 6.11). diff_hole_test.ts shows it among real Java servers, and the repair by a zkpeer.
it("simulated ensembles keep every guarantee beside unlisted observers", async () => {
  const failed: string[] = [];
  for (let seed = 1; seed <= 100; seed++) {
    for (const kinds of [["java"], ["reconfig"], ["java", "reconfig"]]) {
      const { violations } = tryRun({
        seed,
        members: null,
        minutes: 1,
        profile: null,
        guests: true,
        ...Object.fromEntries(kinds.map((kind) => [kind, true])),
      });
      if (violations.length > 0) {
        failed.push(`--${kinds.join(" --")} --seed ${seed}: ${violations[0]}`);
      }
      await setImmediate(); // a WeakRef keeps its run in memory until the turn ends
    }
  }
  assert.deepEqual(failed, []);
});
