// A healthy ensemble with all that is unusual at once gets no alarm from `status`, and true alarms
// still come. tests/soak/healthy_setups_test.ts draws many combinations, also with slow answers.

import { it } from "node:test";
import { drawSetup, trySetup } from "../support/healthy_setup.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";

const JAVA = "3.10.0";
const skip = javaUnavailable(JAVA) ?? false;

for (const isIpv6 of rows([false, true], [false])) {
  it(`status tells the truth about only TLS and certificates for a day, on IPv${isIpv6 ? 6 : 4}`, {
    skip,
  }, () =>
    trySetup({
      ...drawSetup(1, [JAVA]),
      kinds: [OURS, JAVA, OURS],
      words: null,
      hasAdmin: false,
      clients: "only TLS",
      hasMemberTls: true,
      isIpv6,
      days: 1,
      isSlow: false,
      given: "zoo.cfg",
    }));
}

it(
  "all checks for a stop can run with the default words and an AdminServer",
  { skip },
  () =>
    trySetup({
      ...drawSetup(1, [JAVA]),
      kinds: [JAVA, OURS, JAVA],
      words: null,
      hasAdmin: true,
      clients: "plain",
      hasMemberTls: false,
      isIpv6: false,
      isSlow: false,
      given: "one address",
    }),
);
