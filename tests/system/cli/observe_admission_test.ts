// An observer admits nobody whom zkpeer members refuse. tests/soak has the same beside Java.

import { testAdmission } from "../../support/clients/observer_admission.ts";
import { startZkpeer } from "../../support/servers/zkpeer.ts";

testAdmission(
  (options, flags) => startZkpeer({ ...options, env: { JVMFLAGS: flags.join(" ") } }),
  true,
);
