// The long differential test: 50,000 random requests a seed to Java 3.9.6 and to our server.
// ZKPEER_SEED=SEED:REQUESTS runs one seed instead, as the message of a failure says.

import process from "node:process";
import { describeLongTrials } from "../support/differential/long.ts";

const only = process.env.ZKPEER_SEED ?? "";
if (only === "") describeLongTrials([1001, 1002, 1003, 1004, 1005, 1006]);
else {
  const [seed, requests] = only.split(":").map(Number);
  describeLongTrials([seed], requests);
}
