// Unlisted observers beside the elections of Java servers. tests/soak/unlisted_observers_test.ts
// has ten times as many.

import { it } from "node:test";
import { rows } from "../support/rows.ts";
import { joinDuringElections } from "../support/safety/unlisted_observer_joins.ts";
import { javaUnavailable } from "../support/servers/java.ts";

for (const version of rows(["3.4.14", "3.9.6", "3.10.0"], ["3.4.14"])) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `20 unlisted observers with wrong lists do no harm to Java ${version}`,
    { skip },
    () => joinDuringElections(version, 20),
  );
}
