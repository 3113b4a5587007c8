// Where the memory of `zkpeer serve` comes from, through the launcher that chooses V8's flags.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { it } from "node:test";
import { procText } from "../../../lib/host/system/proc.ts";
import { startChild } from "../../support/servers/child.ts";
import { denoPath } from "../../support/servers/zkpeer.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

const OFF = /because -Xmx overrides[^]*limited by the (machine|container)/;
const ROWS = [
  [{ ZK_SERVER_HEAP: "64" }, "", /limited by ZK_SERVER_HEAP memoryMiB=200 budgetMiB=64/],
  [{ ZK_SERVER_HEAP: "1G" }, "", /limited by ZK_SERVER_HEAP memoryMiB=1280 budgetMiB=1024/],
  [{ ZK_SERVER_HEAP: "much" }, "", /WARN .*not a valid size value=much[^]*limited by the /],
  [{ ZK_SERVER_HEAP: "64", JVMFLAGS: "-ea -Xmx8g" }, "", OFF],
  [{ ZK_SERVER_HEAP: "64" }, "SERVER_JVMFLAGS=-Xmx8g", OFF],
];

for (const [variables, script, logged] of ROWS) {
  it(`a server starts and names its memory with ${JSON.stringify(variables)} ${script}`, () =>
    inPlace({}, async ({ dir, cfgFile }) => {
      writeFileSync(join(dir, "java.env"), script);
      const options = { logFile: join(dir, "log"), env: { ...variables, DENO: denoPath() } };
      const child = startChild([resolve("lib/deploy/bin/zkpeer"), "serve", cfgFile], options);
      try {
        await eventually(() => child.log().includes("listening for clients"), child.log);
        assert.match(child.log(), logged);
        const isSmall = procText(`${child.pid}/cmdline`).includes("--max-old-space-size=200\0");
        assert.equal(isSmall, child.log().includes("memoryMiB=200 "));
      } finally {
        await child.stop();
      }
    }));
}
