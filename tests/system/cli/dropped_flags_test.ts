// A later V8 may drop a flag. A copy of the code stands for that: it asks for flags that no V8 has.

import assert from "node:assert/strict";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { it } from "node:test";
import { procText } from "../../../lib/host/system/proc.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { startChild } from "../../support/servers/child.ts";
import { denoPath, ownRuntime } from "../../support/servers/zkpeer.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

function copyWithDroppedFlags(dir) {
  for (const name of ["lib", "mod.ts", "deno.json", "deno.lock", "package.json", "tsconfig.json"]) {
    cpSync(ownPath(name), `${dir}/${name}`, { recursive: true });
  }
  symlinkSync(ownPath("node_modules"), `${dir}/node_modules`);
  const file = `${dir}/lib/host/system/engine.ts`;
  const code = readFileSync(file, "utf8");
  writeFileSync(file, code.replace(/"--(no-allocation|max-inlined|expose-gc)/g, "$&-dropped"));
}

it("servers start when V8 lacks some flags, and keep the others", () =>
  inPlace({}, async ({ dir, cfgFile }) => {
    copyWithDroppedFlags(dir);
    const start = async (command, sign, check = (_) => {}) => {
      const options = { cwd: dir, logFile: `${dir}/${++runs}.log`, env: { DENO: denoPath() } };
      const child = startChild(command, options);
      try {
        await eventually(() => sign.test(child.log()) || child.exit(), child.log);
        assert.match(child.log(), sign);
        check(child);
      } finally {
        await child.stop();
      }
    };
    let runs = 0;
    if (ownRuntime === "node") {
      await start(["node", "lib/cli/zkpeer.mjs", "serve", cfgFile], /dropped[^]*listening for/);
      return;
    }
    await start(["lib/deploy/bin/zkpeer", "serve", cfgFile], /listening for/, ({ pid, log }) => {
      assert.equal(log().match(/^warning: .* flag --\S*-dropped/gm).length, 3);
      assert.match(procText(`${pid}/cmdline`), /--v8-flags=--invocation-count\S*,--initial-old/);
    });
    await start([denoPath(), "task", "-q", "zkpeer", "version"], /^zkpeer \d/);
    const ensemble = ["ensemble", "--members", "2", "--base-port", "0", "--dir", `${dir}/members`];
    await start(["lib/deploy/bin/zkpeer", ...ensemble], /leader/);
  }));
