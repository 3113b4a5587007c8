// The flags of the JavaScript engine.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { DENO_ENGINE_OPTION } from "../../lib/host/engine.ts";

it("the tasks that serve give Deno the flags of a server", () => {
  const { tasks } = JSON.parse(readFileSync(new URL("../../deno.json", import.meta.url), "utf8"));
  for (const name of ["start", "zkpeer"]) {
    assert.ok(tasks[name].command.split(" ").includes(DENO_ENGINE_OPTION), name);
  }
});

describe("releaseMemory()", () => {
  /** Whether an object without references is gone after the call, in a process of its own. */
  function collects(hasFlags) {
    const engine = new URL("../../lib/host/engine.ts", import.meta.url);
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
