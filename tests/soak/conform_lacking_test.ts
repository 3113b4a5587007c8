// All cases of `zkpeer conform server`, on servers that lack one operation in each of the ways.

import assert from "node:assert/strict";
import { it } from "node:test";
import { PLAINEST } from "../../lib/tools/conform/blame.ts";
import { runCases } from "../../lib/tools/conform/run.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { testLacking, WAYS } from "../system/conform/without.ts";
import { JAVA, withJava } from "../support/applications/programs.ts";
import { javaUnavailable } from "../support/servers/java.ts";

it("Java carries out the plainest request of each operation", {
  skip: javaUnavailable(JAVA) ?? false,
}, () =>
  withJava(async (port) => {
    const cases = Object.values(PLAINEST).map((steps, at) => ({ id: `plain/${at}`, steps }));
    const address = { host: "127.0.0.1", port };
    const options = { ports: hostRemote(), address, release: JAVA, patienceMs: 60_000 };
    const { outcomes } = await runCases(cases, options);
    assert.deepEqual(
      outcomes.map(({ wrong, end }) => wrong[0] ?? end),
      cases.map(() => "passed"),
    );
  }));

for (const operation of Object.keys(PLAINEST)) {
  for (const way of WAYS) testLacking(operation, way, false);
}
