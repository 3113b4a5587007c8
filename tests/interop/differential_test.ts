// The long differential test: 50,000 random requests a seed to Java 3.9.6 and to our server.
// ZKPEER_SEED=SEED:REQUESTS runs one seed instead, as the message of a failure says.
// Runs in some slices: it is long, and the fast set has a short form.

import process from "node:process";
import { describeLongTrials } from "../support/differential/long.ts";
import { sliceOf } from "../support/slice.ts";

const only = process.env.ZKPEER_SEED ?? "";
if (only === "") describeLongTrials(sliceOf([1001, 1002, 1003]));
else {
  const [seed, requests] = only.split(":").map(Number);
  describeLongTrials([seed], requests);
}
