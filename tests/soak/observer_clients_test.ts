// The clients of an observer notice nothing of three rolling restarts of Java voters.

import { testRollingRestarts } from "../support/clients/observer_clients.ts";

for (const kind of ["listed", "unlisted"]) {
  for (const writes of [true, false]) {
    testRollingRestarts({ kind, java: "3.9.5", rounds: 3, writes });
  }
}
