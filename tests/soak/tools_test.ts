// The programs that judge the simulator: what it never runs, and which bugs it does not find.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { it } from "node:test";
import { denoPath } from "../support/servers/zkpeer.ts";
import { ROOT } from "../tools/project_copy.ts";

function run(tool: string, args: string[] = [], env = {}) {
  const words = ["run", "-A", "--no-check", `tests/tools/${tool}.ts`, ...args];
  return spawnSync(denoPath(), words, {
    cwd: ROOT,
    env: { ...process.env, ...env },
    encoding: "utf8",
  });
}

it("branches.ts prints the places that the simulator never runs", () => {
  const { status, stdout, stderr } = run("branches", ["--seeds", "1..1"]);
  assert.equal(status, 0, stdout + stderr);
  const directories = stdout.match(/(?<=^lib\/server\/)\w+(?=\/\S+\.ts:\d+ )/gm);
  assert.deepEqual(new Set(directories), new Set(["peer", "store", "zab"]));
  assert.match(stdout, new RegExp(`^${directories.length} places never ran `, "m"));
});

it("mutants.ts fails only for a mutant that nothing finds", () => {
  const rows: [name: string, seeds: string, row: RegExp, status: number][] = [
    ["an unlisted observer sends its list", "0", /\| none \| none of 0 \|/, 1],
    ["an unlisted observer sends its list", "20", /\| none \| \d+ \|/, 0],
    ["acknowledges before the flush", "0", /\| ahead_of_commit \| none of 0 \|/, 0],
  ];
  for (const [name, seeds, row, wanted] of rows) {
    const { status, stdout } = run("mutants", [name], { MUTANT_SEEDS: seeds });
    assert.match(stdout, row);
    assert.equal(status, wanted, stdout);
  }
});
