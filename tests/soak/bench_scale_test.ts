// Runs `bench scale` at its smallest size. It checks that every part measures, and not how fast.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { javaUnavailable } from "../support/servers/java.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";

const STEP_DOWN = {
  ours: { figures: 2, notes: [] },
  java: { figures: 0, notes: ["a Java leader cannot step down"] },
};
const OTHER_PARTS = { figures: 3, notes: [] };

function scale(...args: string[]) {
  const script = fileURLToPath(new URL("../../bench/scale.ts", import.meta.url));
  const [command, ...words] = zkpeerCommand(undefined, [], undefined, script);
  return spawnSync(command, [...words, "--shrink", "1000", ...args], { encoding: "utf8" });
}

describe("bench scale", { skip: javaUnavailable() ?? false }, () => {
  it("reports a zkpeer that fails, goes on, and exits with 1", () => {
    const { status, stdout } = scale("--only", "watches", "--no-java", "--runtime-args=--wrong");
    assert.equal(stdout.match(/FAILED: .* does not serve/g)?.length, 2, stdout);
    assert.equal(status, 1);
  });

  it("measures every part for zkpeer and for Java", () => {
    const { status, stdout, stderr } = scale("--json");
    assert.equal(status, 0, stdout + stderr);
    const parts = stdout.trim().split("\n").map((line) => JSON.parse(line));
    assert.deepEqual(
      parts.map(({ outcomes }) => outcomes.map(({ isJava }) => isJava)),
      Array(9).fill([false, true]),
    );
    for (const { part, outcomes } of parts) {
      for (const { isJava, failure, notes, figures } of outcomes) {
        const wanted = part === "step-down" ? STEP_DOWN[isJava ? "java" : "ours"] : OTHER_PARTS;
        assert.deepEqual({ part, failure, notes }, { part, failure: null, notes: wanted.notes });
        assert.ok(figures.length >= wanted.figures, `${part} has ${figures.length} figures`);
        for (const { title, value } of figures) assert.ok(Number.isFinite(value), title);
      }
    }
  });
});
