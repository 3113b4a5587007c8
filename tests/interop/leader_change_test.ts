// Real clients do not notice a change of leader. tests/soak has the long runs.

import { testBesideJava, testStepDowns } from "../support/clients/leader_changes.ts";
import { rows } from "../support/rows.ts";

for (const other of rows(["zkpeer", "3.6.4", "3.9.5"], ["zkpeer", "3.9.5"])) {
  if (other === "zkpeer") testStepDowns(2);
  else testBesideJava(other, 1);
}
