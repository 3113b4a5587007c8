// The flags of the JavaScript engine.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { FLAGS } from "../../../lib/host/system/engine.ts";
import { GIB } from "../../../lib/base/memory.ts";
import { memoryLimit } from "../../../lib/host/system/memory_limit.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { denoPath } from "../../support/servers/zkpeer.ts";
import { startChild } from "../../support/servers/child.ts";
import { eventually } from "../../support/until.ts";
import { procText } from "../../../lib/host/system/proc.ts";

/** The Deno of the tests must have all flags. */
const DENO_ENGINE_OPTION = `--v8-flags=${FLAGS.join(",")}`;

it("the tasks that serve give Deno the flags of a server", async () => {
  for (const task of [["start"], ["zkpeer", "serve"]]) {
    await inPlace({}, async ({ dir, dataDir, cfgFile }) => {
      const options = { cwd: ownPath(""), logFile: `${dir}/task.log` };
      const child = startChild([denoPath(), "task", ...task, cfgFile], options);
      try {
        await eventually(() => child.log().includes("listening for clients"), child.log);
        const { pid } = JSON.parse(readFileSync(`${dataDir}/version-2/zkpeer.lock`, "utf8"));
        const words = procText(`${pid}/cmdline`).split("\0");
        const heap = /(?:,--max-semi-space-size=\d+)?(?:,--max-old-space-size=(\d+))?$/;
        const option = words.find((word) => word.startsWith("--v8-flags="));
        assert.equal(option.replace(heap, ""), DENO_ENGINE_OPTION, task[0]);
        // With less memory, V8's own choice stands.
        if (memoryLimit() >= 16 * GIB) assert.ok(heap.exec(option)[1] >= 8192, option);
        assert.equal(words.includes("--allow-all"), task[0] !== "start");
      } finally {
        child.kill("SIGTERM");
        await child.exited;
      }
    });
  }
});

describe("releaseMemory()", () => {
  /** Whether an object without references is gone after the call, in a process of its own. */
  function collects(hasFlags) {
    const engine = new URL("../../../lib/host/system/engine.ts", import.meta.url);
    const script = `
      import { releaseMemory, tuneEngine } from "${engine}";
      if (${hasFlags}) await tuneEngine();
      const garbage = new WeakRef({});
      setTimeout(() => {
        releaseMemory();
        console.log(String(garbage.deref() === undefined));
      }, 10);`;
    const args = process.versions.deno === undefined
      ? ["--import", "tsx", "--input-type=module", "--eval"]
      : ["eval", ...hasFlags ? [DENO_ENGINE_OPTION] : []];
    const ran = spawnSync(process.execPath, [...args, script], { encoding: "utf8" });
    assert.equal(ran.status, 0, ran.stderr);
    return ran.stdout.trim() === "true";
  }

  it("collects garbage with the flags of a server", () => assert.ok(collects(true)));
  it("does not fail without them", () => assert.doesNotThrow(() => collects(false)));
});
