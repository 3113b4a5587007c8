// An observer believes only a voter of its own ensemble. tests/soak has the same beside Java.

import { testWitnesses } from "../../support/clients/observer_admission.ts";
import { startZkpeer } from "../../support/servers/zkpeer.ts";

testWitnesses((options, flags) => startZkpeer({ ...options, env: { JVMFLAGS: flags.join(" ") } }));
