// An observer admits nobody whom Java members refuse.

import { before, describe } from "node:test";
import { testAdmission } from "../support/clients/observer_admission.ts";
import { javaUnavailable, prepare, startServer } from "../support/servers/java.ts";

describe("beside a member of Java 3.9.5", { skip: javaUnavailable("3.9.5") ?? false }, () => {
  let dist;
  before(async () => void (dist = await prepare("3.9.5")));
  testAdmission((options, jvmArgs) => startServer(dist, { ...options, jvmArgs }), false);
});
