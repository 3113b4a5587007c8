// All cases of `zkpeer conform server`, on servers that lack one operation in each of the ways.

import { PLAINEST } from "../../lib/conform/blame.ts";
import { testLacking, WAYS } from "../conform/without.ts";

for (const operation of Object.keys(PLAINEST)) {
  for (const way of WAYS) testLacking(operation, way, false);
}
