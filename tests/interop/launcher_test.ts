// A server ends when the npm command that has started it gets SIGTERM.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { startChild } from "../support/servers/child.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";
import { eventually } from "../support/until.ts";

for (
  const line of ["npx -y deno@2 task start", "npx --no tsx lib/cli/main.ts serve", "npm start"]
) {
  it(`SIGTERM to "${line}" ends the server`, () =>
    inPlace({}, async ({ dir, dataDir, cfgFile, client }) => {
      const npm = startChild([...line.split(" "), cfgFile], {
        cwd: ownPath(""),
        logFile: `${dir}/npm.log`,
      });
      const lock = () => readFileSync(`${dataDir}/version-2/zkpeer.lock`, "utf8");
      await eventually(() => npm.log().includes("listening for clients"), npm.log);
      try {
        const zk = await client();
        await zk.create("/a", null);
        await zk.close();
        process.kill(npm.pid, "SIGTERM");
        await eventually(() => npm.log().includes("Exiting with code 143"), npm.log, {
          limitMs: 20_000,
        });
        assert.equal(lock(), "");
      } finally {
        if (lock() !== "") process.kill(JSON.parse(lock()).pid, "SIGKILL");
      }
    }));
}
