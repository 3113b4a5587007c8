// Real client libraries go through one bad day, at zkpeer and at Java. soak has all days.

import { SLOW_FLUSH } from "../support/libraries/days.ts";
import { testDay } from "../support/libraries/trial.ts";

testDay(SLOW_FLUSH);
