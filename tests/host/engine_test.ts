// The flags of the JavaScript engine.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { DENO_ENGINE_OPTION } from "../../lib/host/engine.ts";

it("the tasks that serve give Deno the flags of a server", () => {
  const { tasks } = JSON.parse(readFileSync(new URL("../../deno.json", import.meta.url), "utf8"));
  for (const name of ["start", "zkpeer"]) {
    assert.ok(tasks[name].command.split(" ").includes(DENO_ENGINE_OPTION), name);
  }
});
