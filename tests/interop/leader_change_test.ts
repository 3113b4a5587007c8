// Real clients do not notice a change of leader. tests/soak has the long runs.
// Runs in every third slice: it starts many servers.

import { testBesideJava, testStepDowns } from "../support/clients/leader_changes.ts";
import { sliceOf } from "../support/slice.ts";

for (const other of sliceOf(["zkpeer", "3.6.4", "3.9.5"])) {
  if (other === "zkpeer") testStepDowns(2);
  else testBesideJava(other, 1);
}
