// Real client libraries go through one bad day, at zkpeer and at Java. soak has all days.
// Runs first: it compiles two crates and a Go module.

import { SLOW_FLUSH } from "../support/libraries/days.ts";
import { testDay } from "../support/libraries/trial.ts";

testDay(SLOW_FLUSH);
