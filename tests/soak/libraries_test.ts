// Real client libraries go through every bad day, at zkpeer and at Java. Prints a table for each.

import { DAYS } from "../support/libraries/days.ts";
import { testDay } from "../support/libraries/trial.ts";

for (const day of DAYS) testDay(day);
