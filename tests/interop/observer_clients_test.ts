// The clients of an observer notice nothing of a rolling restart. tests/soak has the long runs.

import { testRollingRestarts } from "../support/clients/observer_clients.ts";
import { rows } from "../support/rows.ts";

for (const kind of rows(["listed", "unlisted"], ["unlisted"])) {
  testRollingRestarts({ kind, java: "3.9.5", rounds: 1, writes: true });
}
