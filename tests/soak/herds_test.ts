// Herds at real servers with little memory or little processor time. interop/herds_test.ts has the
// first of them.

import { testHerdInMemory, testWave } from "../support/servers/herds.ts";

testHerdInMemory("deno", "herd of readers", "secure");
testHerdInMemory("deno", "herd of different readers", "plain");
testHerdInMemory("deno", "herd of different readers", "secure");
for (const port of ["plain", "secure"]) testHerdInMemory("node", "herd of readers", port);

testWave("deno", {});
for (const runtime of ["deno", "node"]) {
  testWave(runtime, { tickTime: 1000, syncLimit: 4, initLimit: 20, maxSessionTimeout: 40_000 });
}
